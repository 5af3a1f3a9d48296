//! Classifies the state of a run in one word.

use rrecover_base::error::Kind;
use rrecover_playbook::journal::Run;
use std::fmt;

/// The state of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standing {
    /// Its process is still running.
    Running,
    /// It was stopped, or its process is gone: it can be resumed.
    Interrupted,
    /// A safety rule, another run or the operator said no.
    Refused,
    /// It ended with this exit code.
    Failed(u8),
    /// It finished with exit code 0.
    Succeeded,
    /// Its journal is unreadable or damaged.
    Unreadable,
}

impl Standing {
    /// Returns the state of `run`.
    pub(crate) fn of(run: &Run) -> Self {
        let Ok(state) = &run.state else { return Self::Unreadable };
        match state.finished.as_ref().map(|(_, code)| *code) {
            Some(0) => Self::Succeeded,
            Some(code) if code == Kind::Interrupted.exit_code() => Self::Interrupted,
            Some(code) if code == Kind::Refused.exit_code() => Self::Refused,
            Some(code) => Self::Failed(code),
            None if run.is_running() => Self::Running,
            None => Self::Interrupted,
        }
    }

    /// The state in one word. Scripts read it.
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::Interrupted => "interrupted",
            Self::Refused => "refused",
            Self::Failed(_) => "failed",
            Self::Succeeded => "succeeded",
            Self::Unreadable => "unreadable",
        }
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Failed(code) => write!(f, "failed (exit code {code})"),
            other => f.write_str(other.word()),
        }
    }
}
