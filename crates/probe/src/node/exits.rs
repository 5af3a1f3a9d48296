//! Finds how a unit or container last exited, and the log message that says why.

use super::processes::Clock;
use super::shortened;
use crate::collector::{Answers, Asked, Log, Run, Status, all};
use crate::scrubber::redact_quote;
use regex::regex;
use rrecover_formats::log;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::service::{
    AT_MEMORY_LIMIT, Exit, HOST_OUT_OF_MEMORY, KILLED, OUT_OF_MEMORY,
};
use rrecover_state::layout::parent;
use serde_json::Value;

/// Where the kubelet links each container's log, under a name that ends with the container's ID.
pub(crate) const CONTAINER_LINKS: &str = "/var/log/containers";

const TIMEOUT: &str = "start timed out";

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

/// Returns the end of a log without the runtime's prefix, stack traces and usage texts, which would displace the error.
fn essential(log: &[String]) -> Vec<String> {
    let noise = regex!(r"^(goroutine |created by |  |$|[\t ].*\.(go|s):[0-9]+|[^ ]*\(.*\)$)");
    let lines = log.iter().rev().map(|line| {
        let line = regex!("^[^ ]* std[a-z]* [FP] ").replace(line, "");
        line.split_once(r#","stacktrace":""#).map_or(line.to_string(), |it| format!("{}}}", it.0))
    });
    let lines = lines.filter(|it| !noise.is_match(it)).take(60);
    let mut lines: Vec<String> = lines.map(|it| shortened(&it, 1000).to_owned()).collect();
    lines.reverse();
    lines
}

fn borrowed(lines: &[String]) -> Vec<&str> {
    lines.iter().map(String::as_str).collect()
}

/// Returns the last failure of a unit; `None` if its log shows none.
pub(crate) fn of_unit(host: &Answers, name: &str) -> Asked<Option<Exit>> {
    let log = Run::new("journalctl -n 2000 --no-pager -o cat -u").with([name]);
    let information =
        r#"&Container[{]|^(I[0-9][0-9][0-9][0-9] |time="[^"]*" level=info|[{]"level":"info")"#;
    let log = essential(host.run(log.log(Log { drop: information, ..Log::ALL }))?.lines);
    let exit = in_unit_log(&borrowed(&log));
    exit.map(|it| with_killer(host, it, &format!("/{name}.service,"))).transpose()
}

fn in_unit_log(log: &[&str]) -> Option<Exit> {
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
    Some(Exit { status, error: error.map(|error| redact_quote(&error.text)) })
}

/// Strips the unit's name from a message of systemd.
fn systemd(line: &str) -> &str {
    line.split_once(".service: ").filter(|(unit, _)| !unit.contains(' ')).map_or(line, |it| it.1)
}

/// Adds the kernel's reason to the exit of a killed process, whose cgroup's name contains `cgroup`. Its last error is
/// then not the cause.
fn with_killer(host: &Answers, exit: Exit, cgroup: &str) -> Asked<Exit> {
    if !exit.has_status(KILLED) && !exit.has_status(OUT_OF_MEMORY) {
        return Ok(exit);
    }
    let logs = ["dmesg", "journalctl -k -n 2000 --no-pager -o cat"];
    let logs = all(logs.map(|it| host.run(Run::new(it).log(Log::matching("oom-kill:")))))?;
    let is_own = |report: &&String| {
        field(report, "task_memcg=").is_some_and(|it| format!("{it},").contains(cgroup))
    };
    let report = logs.iter().find_map(|it| it.lines.iter().rfind(is_own));
    Ok(report.map_or(exit, |it| Exit { status: Some(killer(it).to_owned()), error: None }))
}

fn field<'a>(report: &'a str, key: &str) -> Option<&'a str> {
    report.split(',').find_map(|it| it.strip_prefix(key))
}

/// Returns the status for the kernel's report of a kill. The cgroup of all pods, or of all units, has what the host can spare.
fn killer(report: &str) -> &'static str {
    let is_own = |full: &str| {
        let name = full.rsplit(['/', '-']).next().unwrap_or_default();
        Some(full) == field(report, "task_memcg=") || name.starts_with("pod")
    };
    if field(report, "oom_memcg=").is_some_and(is_own) {
        AT_MEMORY_LIMIT
    } else {
        HOST_OUT_OF_MEMORY
    }
}

/// Where the exit status of a container is found.
#[derive(Clone)]
pub(crate) struct Runtime<'a> {
    /// containerd's directory, which has a file for each container.
    pub(crate) root: &'a str,
    /// The client that asks any other runtime.
    pub(crate) crictl: Option<Run>,
}

/// One run of a pod's container.
#[derive(Debug, Clone, Default)]
pub(crate) struct Attempt {
    /// The path of its log: `NAMESPACE_POD_UID/CONTAINER/NUMBER.log`.
    pub(crate) log: String,
    /// When the log was last written, in seconds since 1970.
    pub(super) written: i64,
    /// The seconds since then.
    pub(crate) age: i64,
    /// Whether the runtime has its exit on record; `None` if it gave no status.
    pub(super) has_exited: Option<bool>,
    /// `None` unless it has failed.
    pub(crate) exit: Option<Exit>,
}

/// Returns the logs that match, the newest first.
pub(crate) fn logs<'a>(host: &'a Answers, patterns: &[String]) -> Asked<Vec<(&'a str, Status)>> {
    let mut logs = all(patterns.iter().map(|it| host.statuses(it)))?.concat();
    logs.sort_by_key(|(_, status)| status.recency());
    logs.reverse();
    Ok(logs)
}

/// Returns the container's ID in the name of one of [`CONTAINER_LINKS`].
pub(crate) fn container_id(link: &str) -> &str {
    link.rsplit('-').next().unwrap_or(link).trim_end_matches(".log")
}

impl Attempt {
    /// Returns `None` if the log does not exist.
    pub(crate) fn read(host: &Answers, runtime: &Runtime<'_>, path: &str) -> Asked<Option<Self>> {
        let links =
            host.statuses(&format!("{CONTAINER_LINKS}/*_{}-*.log", file_name(parent(path))));
        let clock = Clock::read(host);
        let Some(file) = host.status(path)? else { return Ok(None) };
        let id = links?.into_iter().find(|it| it.1.id == file.id).map(|it| container_id(it.0));
        let status = id.map_or(Ok(Value::Null), |id| runtime.status(host, id));
        let log = host.run(Run::tail(2000).with([path]).log(Log::ALL));
        let status = status?;
        let exit = in_container_log(&status, &borrowed(&essential(log?.lines)));
        let has_reason = status["Reason"].as_str().is_some_and(|it| !it.is_empty());
        Ok(Some(Self {
            log: path.to_owned(),
            written: file.written,
            age: (clock?.now - file.written).max(0),
            has_exited: status["ExitCode"].as_i64().map(|code| code != 0 || has_reason),
            exit: exit.map(|it| with_killer(host, it, id.unwrap_or_default())).transpose()?,
        }))
    }
}

impl Runtime<'_> {
    /// Returns the `ExitCode` and the `Reason` of a container, or null.
    fn status(&self, host: &Answers, id: &str) -> Asked<Value> {
        let file = host.first_line(&format!(
            "{}/io.containerd.grpc.v1.cri/containers/{id}/status",
            self.root
        ))?;
        let line = match (file, self.crictl.clone()) {
            (None, Some(crictl)) => {
                let template = r#"{"ExitCode":{{.status.exitCode}},"Reason":"{{.status.reason}}"}"#;
                let inspect =
                    crictl.with(["inspect", "-o", "go-template", "--template", template, id]);
                host.run(inspect)?.lines.first().map(String::as_str)
            }
            _ => file,
        };
        Ok(line.and_then(|it| serde_json::from_str(it).ok()).unwrap_or_default())
    }
}

fn in_container_log(status: &Value, log: &[&str]) -> Option<Exit> {
    let status = match (status["Reason"].as_str(), status["ExitCode"].as_i64()) {
        (Some("OOMKilled"), _) => Some(OUT_OF_MEMORY.to_owned()),
        // The runtime reports `Unknown` for containers that were running when the host went down.
        (Some("Unknown"), _) | (_, None | Some(0)) => None,
        (_, Some(137)) => Some(KILLED.to_owned()),
        (_, Some(code)) => Some(format!("exit code {code}")),
    };
    let error = log::exit_reason(log).filter(|error| error.fatal || status.is_some());
    let error = error.map(|error| redact_quote(&error.text));
    (status.is_some() || error.is_some()).then_some(Exit { status, error })
}

/// Describes a crash. Returns `None` if the process was killed from outside, or gave up waiting for its peers: neither
/// shows that a start would fail again.
pub(crate) fn crash(exit: &Exit) -> Option<String> {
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
    use serde_json::json;

    fn crash_of(log: &str) -> Option<String> {
        crash(&in_unit_log(&log.lines().map(str::trim_start).collect::<Vec<_>>())?)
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
        assert_eq!(crash_of(log).unwrap(), "cannot log in with password=*** (exit code 1)");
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
        let repeated = crash_of(&format!("{first}{restart}{silent}")).unwrap();
        assert_eq!(repeated, "invalid configuration (exit code 1)");
        let by_hand = crash_of(&format!("{first}{silent}")).unwrap();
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
            assert_eq!(crash_of(&log), None);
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
            assert_eq!(killer(&format!("oom-kill:constraint=X,{full},{task}")), expected);
        }
    }

    #[test]
    fn a_container_has_crashed_only_with_a_failure_status_or_a_fatal_error() {
        let of = |status, line| crash(&in_container_log(&status, &[line])?);
        let error = r#"{"level":"error","msg":"slow disk"}"#;
        assert_eq!(of(json!({"ExitCode": 255, "Reason": "Unknown"}), error), None);
        assert_eq!(
            of(json!({"ExitCode": 137, "Reason": "OOMKilled"}), "").unwrap(),
            "no error was logged (out of memory)"
        );
        assert_eq!(of(Value::Null, "panic: bad page").unwrap(), "panic: bad page");
    }

    #[test]
    fn a_long_stack_trace_does_not_displace_the_error() {
        let trace = ["goroutine 1 [running]:", "main.main()", "\t/src/main.go:31 +0x1"].repeat(100);
        let error = r#"{"level":"panic","msg":"bad page","stacktrace":"main.main"}"#;
        let log: Vec<_> = [error]
            .iter()
            .chain(&trace)
            .map(|it| format!("2027-01-09T10:00:00Z stderr F {it}"))
            .collect();
        assert_eq!(essential(&log), [r#"{"level":"panic","msg":"bad page"}"#]);
    }
}
