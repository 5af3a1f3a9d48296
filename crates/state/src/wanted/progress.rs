//! Defines what a run remembers from one round to the next.

use crate::repair::HostRepair;
use serde::{Deserialize, Serialize};

/// What a run has done so far, and what it found at its start.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunProgress {
    /// The hosts on which this run, or the run that it resumes, has already started etcd or added a member. etcd is not
    /// started there again, so a member that keeps crashing causes a refusal instead of a loop. A listed host that is
    /// now healthy stays a member even if it is still marked broken.
    #[serde(default)]
    pub started: Vec<String>,
    /// Hosts that this run has already rebuilt from a backup. Rebuilding them again would change nothing.
    #[serde(default)]
    pub rebuilt: Vec<String>,
    /// The repairs that this run has tried. None is tried twice.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub repaired: Vec<HostRepair>,
    /// Whether this run resumes an interrupted run, whose final steps may still be pending.
    #[serde(default)]
    pub resumes: bool,
    /// The ID of the interrupted earlier run, if the hosts have a record of it.
    #[serde(default)]
    pub interrupted_run: Option<String>,
    /// Whether this run has repeated the steps that follow the interrupted run's reset of a k3s or RKE2 server.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_completed_reset: bool,
    /// The Kubernetes components that were already failing before the run; `None` skips verifying components.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baseline: Option<Baseline>,
}

/// The Kubernetes components that were already failing when a run started.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Baseline {
    /// The start of the run, in seconds since the Unix epoch.
    pub at: i64,
    /// The names of the components that did not work.
    pub outages: Vec<String>,
}
