//! Defines the advice that is offered to the operator.

use rrecover_state::distribution::Advice;
use serde::{Deserialize, Serialize};
use std::fmt;

/// One remediation that is offered to the operator.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remedy {
    /// The action to take, or the condition for running `command`; empty if the command needs no explanation.
    pub what: String,
    /// The command to run. If it starts with `-`, it is an option to add to the original command. Empty if no single
    /// command does the job.
    pub command: String,
    /// The data that this remediation may lose; empty if none.
    pub loses: String,
}

impl From<Advice> for Remedy {
    fn from(Advice { what, command }: Advice) -> Self {
        Self { what, command, loses: String::new() }
    }
}

impl Remedy {
    /// Sets the command to run.
    #[must_use]
    pub fn by(mut self, command: impl Into<String>) -> Self {
        self.command = command.into();
        self
    }

    /// Sets the data that may be lost.
    #[must_use]
    pub fn losing(mut self, what: impl Into<String>) -> Self {
        self.loses = what.into();
        self
    }
}

impl From<String> for Remedy {
    fn from(what: String) -> Self {
        Self { what, ..Self::default() }
    }
}

impl From<&str> for Remedy {
    fn from(what: &str) -> Self {
        what.to_owned().into()
    }
}

/// Formats the remedy for the operator. A command on its own has no backticks, so that the line can be copied.
impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { what, command, loses } = self;
        match (what.as_str(), command.as_str()) {
            (what, "") => f.write_str(what)?,
            ("", command) if loses.is_empty() => f.write_str(command)?,
            ("", command) => write!(f, "`{command}`")?,
            (what, command) => write!(f, "{what}: `{command}`")?,
        }
        if loses.is_empty() { Ok(()) } else { write!(f, ", which loses {loses}") }
    }
}
