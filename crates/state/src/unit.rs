//! Defines the states of a systemd service.

use serde::{Deserialize, Serialize};

/// The state of a service, systemd's `ActiveState`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Unit {
    /// The service is running.
    Active,
    /// The service is starting. Without quorum, etcd's unit stays in this state although the process is running.
    Activating,
    /// The service is stopped.
    Inactive,
    /// The service exited with an error.
    Failed,
    /// There is no such unit.
    #[default]
    Absent,
}

impl Unit {
    /// Returns the state's name for messages.
    pub fn word(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Activating => "activating",
            Self::Inactive => "inactive",
            Self::Failed => "failed",
            Self::Absent => "absent",
        }
    }
}
