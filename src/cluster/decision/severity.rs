//! How urgently a diagnosis needs an operator.

use serde::{Deserialize, Serialize};

/// What monitoring alerts on. Ordered by urgency, so the severity of several parts is their maximum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Nothing is to be done.
    Ok,
    /// The cluster serves, but something is to be done.
    Warning,
    /// Too little was seen to tell whether it serves.
    #[default]
    Unknown,
    /// It does not serve, serves wrong data, or is about to stop.
    Critical,
}
