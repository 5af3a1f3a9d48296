//! Finds out why etcd, or the kubelet that should start it, has crashed.

use crate::collector::{Answers, Asked, Collector};
use crate::node::exits::{self, Attempt, Runtime};
use crate::node::runtime::crictl_at;
use crate::sections::value;
use crate::{LookError, ProbeLimits};
use rrecover_ssh::{Connection, RunAs};

/// Defines the shell function `etcd_exit`. Its lines, without their `|`, say which log to read.
pub const ETCD_EXIT: &str = include_str!("etcd_exit.sh");

/// An exit after which the next start would probably fail too.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Crash {
    /// The error and the exit status.
    pub error: String,
    /// What tells it from the crash before: a unit's restart count, or the path of a container's log.
    pub attempt: String,
    /// The seconds since a container's last output.
    pub age: Option<u64>,
}

/// Returns the last crash in the log that the `lines` of `etcd_exit` name. Binaries are searched in `bin_dir` first.
///
/// # Errors
/// The host did not answer.
pub async fn last_crash(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    bin_dir: &str,
    lines: &[&str],
) -> Result<Option<Crash>, LookError> {
    Collector::new(connection, run_as, &ProbeLimits::patient(), bin_dir)
        .read(|host| read(host, lines))
        .await
}

/// The reader of [`last_crash`].
pub(crate) fn read(host: &Answers, lines: &[&str]) -> Asked<Option<Crash>> {
    let text = |name| value(lines, name).unwrap_or_default();
    if let Some(name) = value(lines, "unit").or(value(lines, "restarted_unit")) {
        let (exit, restarts) = (exits::of_unit(host, name), host.unit(name)?.restarts());
        let error = exit?
            .filter(|_| restarts > 0 || value(lines, "unit").is_some())
            .as_ref()
            .and_then(exits::crash);
        return Ok(error.map(|error| Crash { error, attempt: restarts.to_string(), age: None }));
    }
    let Some(log) = value(lines, "container") else { return Ok(None) };
    let crictl =
        Some(text("crictl")).filter(|it| !it.is_empty()).map(|it| crictl_at(it, text("socket")));
    let attempt = Attempt::read(host, &Runtime { root: text("root"), crictl }, log);
    Ok(attempt?.and_then(|it| {
        Some(Crash {
            error: exits::crash(&it.exit?)?,
            attempt: it.log,
            age: it.age.try_into().ok(),
        })
    }))
}
