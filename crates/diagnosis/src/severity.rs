//! Defines the severity of a diagnosis: how urgently the cluster needs human attention.

use serde::{Deserialize, Serialize};

/// The alert level for monitoring. Ordered by urgency, so that severities can be combined with `max`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// No action is needed.
    Ok,
    /// The cluster serves requests, but needs attention.
    Warning,
    /// The probe returned too little information to tell whether the cluster serves requests.
    #[default]
    Unknown,
    /// The cluster is down, serves wrong data, or is about to stop.
    Critical,
}
