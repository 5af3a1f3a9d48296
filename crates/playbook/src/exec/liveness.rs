//! Checks whether the local process that took a lock or a lease has exited.

use jiff::{SignedDuration, Timestamp};

/// Milliseconds in a clock tick of `/proc`, whatever the kernel's timer frequency.
const TICK: i64 = 10;

/// Whether the process that had `pid` at the time `since` (RFC 3339) has ended. When in doubt, it has not.
pub(super) fn has_ended(pid: u32, since: &str) -> bool {
    !is_alive(pid) || is_reused(pid, since).unwrap_or(false)
}

/// Whether a process of this machine is there. `/proc` may hide those of other users (hidepid), so
/// it is asked by a signal that is not sent: only "no such process" is a no. One that ended and that
/// nobody has waited for still takes signals: its state tells.
fn is_alive(pid: u32) -> bool {
    let state = status(pid, "State:").and_then(|state| state.chars().next());
    let pid = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw);
    !matches!(state, Some('Z' | 'X'))
        && pid.is_some_and(|pid| {
            rustix::process::test_kill_process(pid) != Err(rustix::io::Errno::SRCH)
        })
}

/// Whether `pid` now belongs to a thread, or to another binary that started after `since`; `None` if unknown.
///
/// The start time alone proves nothing: when the clock is set forward, the start time of every process moves with it.
fn is_reused(pid: u32, since: &str) -> Option<bool> {
    let is_thread = status(pid, "Tgid:")? != pid.to_string();
    let is_other_binary = status(pid, "Name:")? != status(std::process::id(), "Name:")?;
    Some(is_thread || (is_other_binary && start_time(pid)? > since.parse().ok()?))
}

/// When a process started. The result is up to a second early, and never late.
fn start_time(pid: u32) -> Option<Timestamp> {
    let boot = Timestamp::from_second(field("/proc/stat", "btime")?.parse().ok()?).ok()?;
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // Field 22. Field 2 is the name in parentheses, and can contain spaces.
    let ticks: i64 = stat.rsplit_once(") ")?.1.split(' ').nth(19)?.parse().ok()?;
    boot.checked_add(SignedDuration::from_millis(ticks.checked_mul(TICK)?)).ok()
}

/// A field of a process's status file.
fn status(pid: u32, key: &str) -> Option<String> {
    field(&format!("/proc/{pid}/status"), key)
}

/// The rest of the first line of a file that starts with `key`.
fn field(path: &str, key: &str) -> Option<String> {
    let text = std::fs::read_to_string(path).ok()?;
    text.lines().find_map(|line| line.strip_prefix(key)).map(|value| value.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use rustix::process::{Pid, WaitId, WaitIdOptions, waitid};

    #[test]
    fn a_process_that_ended_is_dead_before_anybody_waits_for_it() {
        let mut child = std::process::Command::new("true").spawn().unwrap();
        let pid = WaitId::Pid(Pid::from_child(&child));
        waitid(pid, WaitIdOptions::EXITED | WaitIdOptions::NOWAIT).unwrap();
        assert!(!is_alive(child.id()));
        child.wait().unwrap();
    }

    #[test]
    fn only_a_process_that_is_not_there_is_dead() {
        assert!(is_alive(std::process::id()));
        assert!(is_alive(1), "another user's process is alive too");
        assert!(!is_alive(5_000_000), "above the kernel's limit");
        assert!(!is_alive(0) && !is_alive(u32::MAX), "no process has these numbers");
    }
}
