//! Tracks the progress of a joining member on its host, and explains why it has stalled.

use crate::{Args, Context, ModuleError};
use rrecover_clients::etcdctl::{self, pause};
use rrecover_formats::log;
use rrecover_probe::collector::Answers;
use rrecover_probe::member;
use rrecover_state::layout::Layout;
use rrecover_state::paths::Deployment;
use rrecover_state::status::Unit;
use std::time::Duration;
use tokio::time::Instant;

/// How long to wait for a member that makes no progress.
pub(super) const STILL: Duration = Duration::from_secs(30);

/// How much longer to wait for a kubelet that has not started the pod yet. The host's API server hangs without its
/// etcd, and the kubelet starts no pod until its requests to that server have timed out.
const FOR_KUBELET: Duration = Duration::from_secs(90);

/// The assumed rate at which a member reads its database, in bytes per second.
const READ_RATE: u64 = 50_000_000;

/// A joining member, monitored through commands on its host.
pub(super) struct Newcomer {
    host: Context,
    args: Args,
    /// The host's layout at the last look.
    layout: Layout,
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
            layout: etcdctl::layout(&host, args).await?,
            args: args.clone(),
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
        // If the probe itself fails, etcd's state is unknown, so do not report a stall.
        let (layout, seen) =
            etcdctl::with_layout(&self.host, &self.args, "progress", member::progress)
                .await
                .ok()?;
        (self.layout, self.complaint) = (layout, log::complaint(&seen.log));
        let awaits_kubelet = seen.awaits_kubelet;
        let now = format!("{progress} {awaits_kubelet} {}", seen.size);
        let limit = self.patience + if awaits_kubelet { FOR_KUBELET } else { self.reading };
        match &self.seen {
            Some((before, since)) if *before == now => {
                (since.elapsed() >= limit).then(|| self.reason(seen.state.unit, limit))
            }
            _ => {
                self.seen = Some((now, Instant::now()));
                None
            }
        }
    }

    /// Returns whether etcd's unit has finished starting, and so serves clients. Waits until `end` at most, and stops
    /// waiting shortly after the member has applied the leader's snapshot.
    pub(super) async fn serves(&self, end: Instant) -> bool {
        let read = |host: &Answers| {
            let has_data = member::has_applied_snapshot(host, &self.layout);
            Ok((member::state(host, &self.layout.installation)?.unit, has_data?))
        };
        let (begun, mut has_data) = (Instant::now(), false);
        while let Ok((Unit::Activating, has_applied)) =
            etcdctl::read(&self.host, &self.args, "starting", read).await
        {
            if has_data || Instant::now() >= end {
                return false;
            }
            has_data = has_applied;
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
        let (etcd, state) =
            (&self.layout.installation, etcdctl::state(&self.host, &self.args, &self.layout));
        if etcd.is(Deployment::Host)
            && !etcd.is_pod
            && state.await.is_ok_and(|it| it.unit == Unit::Activating)
            && let Ok(script) = etcdctl::script_of(&self.layout, &self.host, &self.args)
        {
            let restart = script.then(r#"systemctl --no-block restart "$unit""#);
            // If the restart fails, etcd still retries by itself.
            drop(restart.output(&self.host).await);
        }
    }

    fn reason(&self, state: Unit, waited: Duration) -> String {
        let host = self.host.connection.host();
        let still = format!("no progress for {} s", waited.as_secs());
        match &self.complaint {
            Some(complaint) => format!("{still}; etcd on {host} logs: {complaint}"),
            None if state == Unit::Active => format!("{still}; etcd is running on {host}"),
            None => format!("{still}; etcd is not running on {host}"),
        }
    }
}

/// Returns the problem that kubeadm's etcd reports in its log on the task's host, if any.
pub(crate) async fn complaint_of_pod(context: &Context, args: &Args) -> Option<String> {
    let (layout, seen) =
        etcdctl::with_layout(context, args, "progress", member::progress).await.ok()?;
    log::complaint(&seen.log).filter(|_| layout.installation.is(Deployment::Kubeadm))
}
