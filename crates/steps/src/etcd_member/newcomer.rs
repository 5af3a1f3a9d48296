//! Tracks the progress of a joining member on its host, and explains why it has stalled.

use crate::host_script::HostScript;
use crate::{Args, Context, ModuleError};
use rrecover_clients::etcdctl::{self, pause};
use rrecover_formats::log;
use rrecover_ssh::Output;
use std::time::Duration;
use tokio::time::Instant;

/// How long to wait for a member that makes no progress.
pub(super) const STILL: Duration = Duration::from_secs(30);

/// How much longer to wait for a kubelet that has not started the pod yet. The host's API server hangs without its
/// etcd, and the kubelet starts no pod until its requests to that server have timed out.
const FOR_KUBELET: Duration = Duration::from_secs(90);

/// The assumed rate at which a member reads its database, in bytes per second.
const READ_RATE: u64 = 50_000_000;

/// A shell line that exits unless etcd is still starting, that is, running but not yet serving clients.
const STARTING: &str = "service_state | grep -q '^ActiveState=activating' || exit 1";

/// Lists snapshot files. A snapshot from the leader is `*.snap.db` until it is applied; `*.snap` is its metadata.
const SNAPSHOTS: &str = "ls \"$(setting ETCD_DATA_DIR)/member/snap\" 2>/dev/null || :";

/// A joining member, monitored through commands on its host.
pub(super) struct Newcomer {
    host: Context,
    /// The script prefix that locates etcd on the host.
    on_host: HostScript,
    /// How long the member may go without progress.
    patience: Duration,
    /// Extra time that the member is allowed for loading its database.
    reading: Duration,
    /// The last observed progress, and when it was first seen.
    seen: Option<(String, Instant)>,
    complaint: Option<String>,
    /// Whether `wake` has already restarted the member.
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

    /// Allows extra time for a database of this size: a member shows no progress while it reads its database.
    pub(super) fn reads(&mut self, bytes: u64) {
        self.reading = self.reading.max(Duration::from_secs(bytes / READ_RATE));
    }

    /// Probes the member, and returns an error message if it has stalled. `progress` is the state that peers report.
    pub(super) async fn stands_still(&mut self, progress: &str) -> Option<String> {
        let script = self.on_host.clone().then(include_str!("newcomer.sh"));
        // If the probe itself fails, etcd's state is unknown, so do not report a stall.
        let output = script.output(&self.host).await.ok()?.stdout_text();
        let value =
            |name: &str| output.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        self.complaint = complaint_in(&output);
        let awaits_kubelet = value("awaits").is_some();
        let now = format!("{progress} {awaits_kubelet} {}", value("kilobytes").unwrap_or_default());
        let limit = self.patience + if awaits_kubelet { FOR_KUBELET } else { self.reading };
        match &self.seen {
            Some((before, since)) if *before == now => (since.elapsed() >= limit)
                .then(|| self.reason(value("state").unwrap_or_default(), limit)),
            _ => {
                self.seen = Some((now, Instant::now()));
                None
            }
        }
    }

    /// Returns whether etcd's unit has finished starting, and so serves clients. Waits until `end` at most, and stops
    /// waiting shortly after the member has applied the leader's snapshot.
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

    /// Restarts an etcd that is stuck starting, at most once. A learner only serves clients after applying the entry
    /// that publishes its name. If that entry is inside the initial snapshot, etcd misses it and retries after 15 s.
    pub(super) async fn wake(&mut self) {
        if std::mem::replace(&mut self.woken, true) {
            return;
        }
        let restart = "[ \"$deployment$pod\" != host ] || systemctl --no-block restart \"$unit\"";
        // If the restart fails, etcd still retries by itself.
        drop(self.on_host.clone().then(STARTING).then(restart).output(&self.host).await);
    }

    fn reason(&self, state: &str, waited: Duration) -> String {
        let host = self.host.connection.host();
        let still = format!("no progress for {} s", waited.as_secs());
        match &self.complaint {
            Some(complaint) => format!("{still}; etcd on {host} logs: {complaint}"),
            None if state == "active" => format!("{still}; etcd is running on {host}"),
            None => format!("{still}; etcd is not running on {host}"),
        }
    }
}

/// Returns the problem that kubeadm's etcd reports in its log on the task's host, if any.
pub(crate) async fn complaint_of_pod(context: &Context, args: &Args) -> Option<String> {
    let script = etcdctl::on_host(context, args).await.ok()?;
    let script = script.then("[ \"$deployment\" = kubeadm ] || exit 0");
    let output = script.then(include_str!("newcomer.sh")).output(context).await.ok()?;
    complaint_in(&output.stdout_text())
}

fn complaint_in(output: &str) -> Option<String> {
    let log: Vec<&str> = output.lines().filter_map(|line| line.strip_prefix("log ")).collect();
    log::complaint(&log.join("\n"))
}
