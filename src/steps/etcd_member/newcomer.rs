//! Whether a member that joins gets on, and what its host says when it does not.

use crate::clients::etcdctl::{self, pause};
use crate::formats::etcd_log;
use crate::steps::host_script::HostScript;
use crate::steps::{Args, Context, ModuleError};
use crate::transport::Output;
use std::time::Duration;
use tokio::time::Instant;

/// A member that shows no progress for so long is not waited for any more.
pub(super) const STILL: Duration = Duration::from_secs(30);

/// How fast a member may be expected to read its database, in bytes a second.
const READ_RATE: u64 = 50_000_000;

/// Ends the script unless etcd runs and serves nobody yet.
const STARTING: &str = "service_state | grep -q '^ActiveState=activating' || exit 1";

/// The leader's snapshot arrives as `*.snap.db`, is recorded as `*.snap`, and then becomes the database.
const SNAPSHOTS: &str = "ls \"$(setting ETCD_DATA_DIR)/member/snap\" 2>/dev/null || :";

/// The new member, as seen on its own host.
pub(super) struct Newcomer {
    host: Context,
    /// The script that finds etcd there.
    on_host: HostScript,
    /// How long it may stand still.
    patience: Duration,
    /// How much longer for the size of its database.
    reading: Duration,
    /// What was seen last, and since when.
    seen: Option<(String, Instant)>,
    /// What etcd complains of in its log.
    complaint: Option<String>,
    /// Whether its etcd was restarted.
    woken: bool,
}

impl Newcomer {
    pub(super) async fn on(
        context: &Context,
        args: &Args,
        host: &str,
        patience: Duration,
    ) -> Result<Self, ModuleError> {
        let host = context.on(host).await?;
        Ok(Self {
            on_host: etcdctl::on_host(&host, args).await?,
            host,
            patience,
            reading: Duration::ZERO,
            seen: None,
            complaint: None,
            woken: false,
        })
    }

    /// Nothing shows of a member while it reads a database of so many bytes, so it may stand still for longer.
    pub(super) fn reads(&mut self, bytes: u64) {
        self.reading = self.reading.max(Duration::from_secs(bytes / READ_RATE));
    }

    /// Looks at it. `progress` is what its peers see of it. Says why it is not waited for any more.
    pub(super) async fn stands_still(&mut self, progress: &str) -> Option<String> {
        let script = self.on_host.clone().then(include_str!("newcomer.sh"));
        // A look that fails says nothing about etcd.
        let output = script.output(&self.host).await.ok()?.stdout_text();
        let value =
            |name: &str| output.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        self.complaint = complaint_in(&output);
        let now = format!("{progress} {}", value("kilobytes").unwrap_or_default());
        match &self.seen {
            Some((before, since)) if *before == now => (since.elapsed()
                >= self.patience + self.reading)
                .then(|| self.reason(value("state").unwrap_or_default())),
            _ => {
                self.seen = Some((now, Instant::now()));
                None
            }
        }
    }

    /// Whether its unit says that it has started, which etcd does when it serves clients. Waits for that until `end`,
    /// or until a moment after it has taken the leader's snapshot.
    pub(super) async fn serves(&self, end: Instant) -> bool {
        let starts = self.on_host.clone().then(STARTING).then(SNAPSHOTS);
        let (begun, mut has_data) = (Instant::now(), false);
        while let Some(output) = starts.output(&self.host).await.ok().filter(Output::success) {
            if has_data || Instant::now() >= end {
                return false;
            }
            let files = output.stdout_text();
            has_data = files.contains(".snap\n") && !files.contains(".snap.db\n");
            pause(begun).await;
        }
        true
    }

    /// Restarts etcd once when it waits for its own word. A learner tells the others its name, and serves clients when it
    /// hears that back. Where it came with the first data instead, etcd waits 15 s and tells it again.
    pub(super) async fn wake(&mut self) {
        if std::mem::replace(&mut self.woken, true) {
            return;
        }
        let restart = "[ \"$deployment$pod\" != host ] || systemctl --no-block restart \"$unit\"";
        // Where that fails, the wait is as long as etcd's own.
        drop(self.on_host.clone().then(STARTING).then(restart).output(&self.host).await);
    }

    fn reason(&self, state: &str) -> String {
        let host = self.host.connection.host();
        let still = format!("no progress for {} s", (self.patience + self.reading).as_secs());
        match &self.complaint {
            Some(complaint) => format!("{still}; etcd on {host} logs: {complaint}"),
            None if state == "active" => format!("{still}; etcd runs on {host}"),
            None => format!("{still}; etcd does not run on {host}"),
        }
    }
}

/// What kubeadm's own etcd on the task's host complains of in its log.
pub(in crate::steps) async fn complaint_of_pod(context: &Context, args: &Args) -> Option<String> {
    let script = etcdctl::on_host(context, args).await.ok()?;
    let script = script.then("[ \"$deployment\" = kubeadm ] || exit 0");
    let output = script.then(include_str!("newcomer.sh")).output(context).await.ok()?;
    complaint_in(&output.stdout_text())
}

fn complaint_in(output: &str) -> Option<String> {
    let log: Vec<&str> = output.lines().filter_map(|line| line.strip_prefix("log ")).collect();
    etcd_log::complaint(&log.join("\n"))
}
