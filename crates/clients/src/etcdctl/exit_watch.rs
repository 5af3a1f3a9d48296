//! Notices that etcd, or the kubelet that should start it, has exited, so that a wait for etcd can end early.

use rrecover_playbook::modules::{Context, ModuleError};
use rrecover_probe::collector::{Answers, Asked};
use rrecover_probe::member::{self, Crash};
use rrecover_probe::with_layout;
use rrecover_state::layout::Layout;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::Unit;
use std::time::Duration;
use tokio::time::Instant;

/// The time between two checks. A start that succeeds quickly costs no check.
const INTERVAL: Duration = Duration::from_secs(2);

/// Watches one host during a wait.
pub struct ExitWatch {
    declared: EtcdPaths,
    began: Instant,
    checked: Instant,
    /// The start attempt that had failed at the first check, or an empty string. That failure may predate the wait.
    first: Option<String>,
}

impl ExitWatch {
    /// Begins to watch the etcd that has these paths in the inventory.
    pub fn new(declared: EtcdPaths) -> Self {
        Self { declared, began: Instant::now(), checked: Instant::now(), first: None }
    }

    /// Returns which process should be watched, whether systemd has given up on it, and its last crash.
    fn read(&self, host: &Answers, layout: &Layout) -> Asked<(&'static str, bool, Option<Crash>)> {
        let (etcd, state) = (&layout.installation, member::state(host, &layout.installation));
        if etcd.is_pod && host.unit(&etcd.kubelet_unit)?.state() == Unit::Activating {
            return Ok(("the kubelet", false, member::crash_of_unit(host, &etcd.kubelet_unit)?));
        }
        let crash = member::crash(host, etcd, &layout.kubernetes_or(&self.declared), state?)?;
        Ok(("etcd", state?.unit == Unit::Failed, crash))
    }

    /// Checks the host, unless the last check was very recent.
    ///
    /// # Errors
    /// The process has exited since the first check, or systemd no longer restarts it. The error quotes its log.
    pub(super) async fn check(&mut self, context: &Context) -> Result<(), ModuleError> {
        if self.checked.elapsed() < INTERVAL {
            return Ok(());
        }
        let reader = |host: &Answers, layout: &Layout| self.read(host, layout);
        let read = with_layout(
            &*context.connection,
            context.run_as.clone(),
            &self.declared,
            "exit",
            reader,
        );
        let (_, (process, has_given_up, crash)) = read.await?;
        self.checked = Instant::now();
        let attempt = crash.as_ref().map_or("", |it| &it.attempt);
        let differs = self.first.get_or_insert_with(|| attempt.to_owned()) != attempt;
        let Some(crash) = crash else { return Ok(()) };
        // A container's log has an age. A unit's failure is new only if another attempt has failed since the first check.
        let is_new = crash.age.map_or(differs, |age| age < self.began.elapsed().as_secs());
        if !is_new && !has_given_up {
            return Ok(());
        }
        Err(ModuleError::Failed(format!("{process} has exited: {}", crash.error)))
    }
}
