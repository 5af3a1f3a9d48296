//! Notices that etcd, or the kubelet that should start it, has exited, so that a wait for etcd can end early.

use super::Etcdctl;
use rrecover_playbook::modules::ModuleError;
use rrecover_probe::crash::{ETCD_EXIT, last_crash};
use std::time::Duration;
use tokio::time::Instant;

/// The time between two checks. A start that succeeds quickly costs no check.
const INTERVAL: Duration = Duration::from_secs(2);

const SCRIPT: &str = r#"
echo "|$bin_dir"
if [ -n "$pod" ] && [ "$(systemctl is-active "$kubelet_unit")" = activating ]; then
	printf '|%s\n' 'the kubelet' "unit $kubelet_unit"
else
	state=$(service_state)
	case $state in *ActiveState=failed*) echo '|given up' ;; esac
	etcd_exit "$state"
fi
"#;

/// Watches one host during a wait.
pub struct ExitWatch {
    began: Instant,
    checked: Instant,
    /// The start attempt that had failed at the first check, or an empty string. That failure may predate the wait.
    first: Option<String>,
}

impl Default for ExitWatch {
    fn default() -> Self {
        Self { began: Instant::now(), checked: Instant::now(), first: None }
    }
}

impl ExitWatch {
    /// Checks the host, unless the last check was very recent.
    ///
    /// # Errors
    /// The process has exited since the first check, or systemd no longer restarts it. The error quotes its log.
    pub(super) async fn check(&mut self, etcdctl: &Etcdctl<'_>) -> Result<(), ModuleError> {
        if self.checked.elapsed() < INTERVAL {
            return Ok(());
        }
        let script =
            etcdctl.script(&[&rrecover_probe::server_layout(), ETCD_EXIT, SCRIPT].concat());
        let text = script.output(etcdctl.context).await?.stdout_text();
        let lines: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix('|')).collect();
        let (connection, run_as) = (&*etcdctl.context.connection, etcdctl.context.run_as.clone());
        let bin_dir = lines.first().copied().unwrap_or_default();
        let crash = Box::pin(last_crash(connection, run_as, bin_dir, &lines)).await?;
        self.checked = Instant::now();
        let attempt = crash.as_ref().map_or("", |it| &it.attempt);
        let differs = self.first.get_or_insert_with(|| attempt.to_owned()) != attempt;
        let Some(crash) = crash else { return Ok(()) };
        // A container's log has an age. A unit's failure is new only if another attempt has failed since the first check.
        let is_new = crash.age.map_or(differs, |age| age < self.began.elapsed().as_secs());
        if !is_new && !lines.contains(&"given up") {
            return Ok(());
        }
        let process = if lines.contains(&"the kubelet") { "the kubelet" } else { "etcd" };
        Err(ModuleError::Failed(format!("{process} has exited: {}", crash.error)))
    }
}
