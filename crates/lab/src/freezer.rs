//! Lets a killed host exit although some of its processes are frozen.
//!
//! runc freezes a container while it configures its cgroup. If the host is killed at that moment, nothing thaws the
//! container. With cgroup v1, SIGKILL has no effect on it, so Docker can neither stop nor remove the host.

use super::process::Process;

/// Thaws the cgroups of a container that Docker has failed to kill. Returns whether one was frozen and the container
/// has now exited. That needs root on the engine's machine.
pub(super) async fn release(container: &str) -> bool {
    let inspect = Process::docker().args(["inspect", "--format", "{{.Id}}", container]);
    let Ok(id) = inspect.output().await else { return false };
    let pattern = format!("*{}*/freezer.state", id.trim());
    // `find` fails if any other cgroup disappears meanwhile, so its status is ignored.
    let find = Process::new("find").args(["/sys/fs/cgroup/freezer", "-path", &pattern]);
    let Ok(found) = find.finish().await else { return false };
    let mut has_thawed = false;
    for path in found.stdout.lines() {
        let is_frozen = std::fs::read_to_string(path).is_ok_and(|state| state.trim() != "THAWED");
        has_thawed |= is_frozen && std::fs::write(path, "THAWED").is_ok();
    }
    has_thawed && Process::docker().args(["wait", container]).output().await.is_ok()
}
