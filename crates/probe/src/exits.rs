//! Parses the output of `exits.sh`: how a unit or container last exited, and the log message that says why.

use crate::scrubber::redact_quote;
use rrecover_formats::log;
use rrecover_state::kube::service::{
    AT_MEMORY_LIMIT, Exit, HOST_OUT_OF_MEMORY, KILLED, OUT_OF_MEMORY,
};
use serde_json::Value;

pub const EXITS: &str = include_str!("exits.sh");
/// Defines the shell function `etcd_exit`. It must follow [`EXITS`].
pub const ETCD_EXIT: &str = include_str!("etcd_exit.sh");

/// systemd's messages that begin a run of a unit.
const STARTS: [&str; 3] = ["Starting ", "Started ", RESTART];
const RESTART: &str = "Scheduled restart job";
/// systemd's messages that do not say why a unit failed.
const ROUTINE: [&str; 9] = [
    "process exited, code=",
    "Failed with result",
    "Failed to start ",
    "Start request repeated too quickly",
    "Referenced but unset environment variable",
    "Found left-over process",
    "This usually indicates unclean termination",
    "remains running after unit stopped",
    ": Consumed ",
];

/// Returns the value of the first line `NAME VALUE`.
pub fn value<'a>(lines: &[&'a str], name: &str) -> Option<&'a str> {
    values(lines, name).next()
}

/// Returns the values of all lines `NAME VALUE`.
pub(super) fn values<'a>(lines: &[&'a str], name: &str) -> impl Iterator<Item = &'a str> {
    lines.iter().filter_map(move |line| line.strip_prefix(name)?.strip_prefix(' '))
}

fn log_of<'a>(lines: &[&'a str]) -> Vec<&'a str> {
    lines.iter().filter_map(|line| line.strip_prefix('-')).collect()
}

/// Parses the output of `unit_log`, and returns the last failure; `None` if the log shows none.
pub(super) fn of_unit(lines: &[&str]) -> Option<Exit> {
    let log = log_of(lines);
    let is_start = |line: &&str| STARTS.iter().any(|start| systemd(line).starts_with(start));
    let has = |run: &[&str], text: &str| run.iter().any(|line| line.contains(text));
    // journald may store a process's last lines after systemd's message about its exit, so whole runs are examined.
    let mut failed = log.split_inclusive(is_start).rev().filter(|run| {
        has(run, "Failed with result") && !has(run, "Start request repeated too quickly")
    });
    let run = failed.next()?;
    // Or even after the next start. So a run without any output has that of the runs that systemd has repeated.
    let repeated = failed.take_while(|run| has(run, RESTART));
    let is_own = |line: &&&str| !is_start(line) && !ROUTINE.iter().any(|text| line.contains(text));
    let own = std::iter::once(run)
        .chain(repeated)
        .map(|run| run.iter().filter(is_own).map(|line| systemd(line)).collect::<Vec<_>>())
        .find(|own| !own.is_empty());
    let error = log::exit_reason(&own.unwrap_or_default());
    let exited = run.iter().find_map(|line| line.split_once("process exited, code="));
    let status = exited.and_then(|(_, status)| status.split_once(", status="));
    let status = status.and_then(|(how, status)| Some((how, status.split_once('/')?)));
    let status = match status {
        _ if has(run, "result 'oom-kill'") => Some(OUT_OF_MEMORY.to_owned()),
        _ if has(run, "result 'timeout'") => Some(TIMEOUT.to_owned()),
        Some(("exited", (code, _))) => Some(format!("exit code {code}")),
        Some((_, (_, signal))) => Some(format!("signal {signal}")),
        None => None,
    };
    Some(with_killer(lines, Exit { status, error: error.map(|error| redact_quote(&error.text)) }))
}

/// Adds the kernel's reason to the exit of a process that was killed. Its last error is then not the cause.
fn with_killer(lines: &[&str], exit: Exit) -> Exit {
    let is_killed = exit.status.as_deref().is_some_and(|it| [KILLED, OUT_OF_MEMORY].contains(&it));
    let Some(report) = value(lines, "oom").filter(|_| is_killed) else { return exit };
    let cgroup = |key: &str| report.split(',').find_map(|it| it.strip_prefix(key));
    // The cgroup of all pods, or of all units, has what the host can spare.
    let is_own = |full: &str| {
        let name = full.rsplit(['/', '-']).next().unwrap_or_default();
        Some(full) == cgroup("task_memcg=") || name.starts_with("pod")
    };
    let is_limit = cgroup("oom_memcg=").is_some_and(is_own);
    let status = if is_limit { AT_MEMORY_LIMIT } else { HOST_OUT_OF_MEMORY };
    Exit { status: Some(status.to_owned()), error: None }
}

const TIMEOUT: &str = "start timed out";

/// Strips the unit's name from a message of systemd.
fn systemd(line: &str) -> &str {
    line.split_once(".service: ").filter(|(unit, _)| !unit.contains(' ')).map_or(line, |it| it.1)
}

/// Returns the runtime's status in the output of `container_log`.
fn status(lines: &[&str]) -> Option<Value> {
    serde_json::from_str(value(lines, "status")?).ok()
}

/// Returns whether the runtime has the container's exit on record; `None` if it gave no status.
pub(super) fn has_exited(lines: &[&str]) -> Option<bool> {
    let status = status(lines)?;
    Some(
        status["ExitCode"].as_i64()? != 0
            || status["Reason"].as_str().is_some_and(|it| !it.is_empty()),
    )
}

/// Parses the output of `container_log`; `None` unless the container failed.
pub(super) fn of_container(lines: &[&str]) -> Option<Exit> {
    let status = status(lines).unwrap_or_default();
    let status = match (status["Reason"].as_str(), status["ExitCode"].as_i64()) {
        (Some("OOMKilled"), _) => Some(OUT_OF_MEMORY.to_owned()),
        // The runtime reports `Unknown` for containers that were running when the host went down.
        (Some("Unknown"), _) | (_, None | Some(0)) => None,
        (_, Some(137)) => Some(KILLED.to_owned()),
        (_, Some(code)) => Some(format!("exit code {code}")),
    };
    let error = log::exit_reason(&log_of(lines)).filter(|error| error.fatal || status.is_some());
    let error = error.map(|error| redact_quote(&error.text));
    (status.is_some() || error.is_some()).then(|| with_killer(lines, Exit { status, error }))
}

/// Parses the output of `etcd_exit`, and describes the crash. Returns `None` if the process was killed from outside, or
/// gave up waiting for its peers: neither shows that a start would fail again.
pub fn crash(lines: &[&str]) -> Option<String> {
    let is_container = value(lines, "age").is_some();
    let exit = if is_container { of_container(lines) } else { of_unit(lines) }?;
    // A wrapper such as `docker run` exits with 128 plus the number of the signal.
    let from_outside = [TIMEOUT, "signal", "exit code 137", "exit code 143"];
    let killed =
        exit.status.iter().any(|status| from_outside.iter().any(|it| status.starts_with(it)));
    let waited = exit.error.as_ref().is_some_and(|it| it.contains("cannot fetch cluster info"));
    (!killed && !waited).then(|| exit.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(head: &[&str], log: &str) -> Vec<String> {
        let log = log.lines().map(|line| format!("-{}", line.trim_start()));
        head.iter().map(ToString::to_string).chain(log).collect()
    }

    fn crash_of(head: &[&str], log: &str) -> Option<String> {
        crash(&printed(head, log).iter().map(String::as_str).collect::<Vec<_>>())
    }

    #[test]
    fn a_unit_that_reached_its_start_limit_shows_the_last_real_failure() {
        let log = "Starting etcd.service...
            etcd.service: Main process exited, code=exited, status=1/FAILURE
            etcd.service: Failed with result 'exit-code'.
            cannot log in with password=hunter2
            etcd.service: Scheduled restart job, restart counter is at 5.
            etcd.service: Start request repeated too quickly.
            etcd.service: Failed with result 'exit-code'.";
        assert_eq!(crash_of(&[], log).unwrap(), "cannot log in with password=*** (exit code 1)");
    }

    #[test]
    fn an_error_that_was_stored_after_the_next_start_is_found() {
        let run = |output: &str| {
            format!(
                "Starting etcd.service...{output}
                etcd.service: Main process exited, code=exited, status=1/FAILURE
                etcd.service: Failed with result 'exit-code'.\n"
            )
        };
        let (first, silent) = (run("\ninvalid configuration"), run(""));
        let restart = "etcd.service: Scheduled restart job, restart counter is at 1.\n";
        let repeated = crash_of(&[], &format!("{first}{restart}{silent}")).unwrap();
        assert_eq!(repeated, "invalid configuration (exit code 1)");
        let by_hand = crash_of(&[], &format!("{first}{silent}")).unwrap();
        assert_eq!(by_hand, "no error was logged (exit code 1)");
    }

    #[test]
    fn a_member_that_was_killed_or_waited_for_quorum_has_not_crashed() {
        for (status, result) in
            [("killed, status=9/KILL", "signal"), ("exited, status=1/FAILURE", "timeout")]
        {
            let log = format!(
                "etcd.service: Main process exited, code={status}\netcd.service: Failed with result '{result}'."
            );
            assert_eq!(crash_of(&[], &log), None);
        }
    }

    #[test]
    fn the_kernel_tells_a_memory_limit_from_the_memory_of_the_host() {
        let task = "task_memcg=/kubepods/burstable/pod12/ab,task=etcd";
        for (full, expected) in [
            ("oom_memcg=/kubepods/burstable/pod12/ab", AT_MEMORY_LIMIT),
            ("oom_memcg=/kubepods/burstable/pod12", AT_MEMORY_LIMIT),
            ("oom_memcg=/kubepods.slice/kubepods-burstable-pod12.slice", AT_MEMORY_LIMIT),
            ("oom_memcg=/kubepods", HOST_OUT_OF_MEMORY),
            ("global_oom", HOST_OUT_OF_MEMORY),
        ] {
            let report = format!("oom oom-kill:constraint=X,{full},{task}");
            let head = ["age 1", r#"status {"ExitCode":137,"Reason":"Error"}"#, &report];
            assert_eq!(crash_of(&head, r#"{"level":"error","msg":"slow"}"#).unwrap(), expected);
        }
    }

    #[test]
    fn a_container_has_crashed_only_with_a_failure_status_or_a_fatal_error() {
        let of = |status: &str, log| crash_of(&["age 1", &format!("status {status}")], log);
        let error = r#"{"level":"error","msg":"slow disk"}"#;
        assert_eq!(of(r#"{"ExitCode":255,"Reason":"Unknown"}"#, error), None);
        assert_eq!(
            of(r#"{"ExitCode":137,"Reason":"OOMKilled"}"#, "").unwrap(),
            "no error was logged (out of memory)"
        );
        assert_eq!(of("", "panic: bad page").unwrap(), "panic: bad page");
    }
}
