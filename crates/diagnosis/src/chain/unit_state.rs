//! Has what the checks of systemd units share.

/// A kubelet that is younger than this, in seconds, has not yet shown that it survives its start.
pub(super) const JUST_STARTED: i64 = 5;

pub(super) fn log(unit: &str) -> String {
    format!("journalctl -u {unit} -n 50 --no-pager")
}
