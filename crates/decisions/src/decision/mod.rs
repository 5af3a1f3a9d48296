//! Defines the decision that follows from a diagnosis. Playbooks read the serialized [`EtcdDecision`] as `cluster.etcd`.

use indexmap::IndexMap;
use kube::KubeDecision;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_state::distribution::Distribution;
use rrecover_state::layout::Layout;
use rrecover_state::repair::HostRepair;
use rrecover_state::wanted::WantedHost;
use serde::{Deserialize, Serialize};

mod action;
mod etcd;
pub mod kube;
mod restore;

pub use action::Action;
pub use etcd::*;
pub use restore::*;

/// The changes that one round (probe, decide, apply) of a run will make to the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// The diagnosis that the decision is based on.
    pub diagnosis: Diagnosis,
    /// The kind of operation to perform.
    pub action: Action,
    /// The cluster's distribution, which playbooks read as `cluster.distribution`.
    #[serde(default)]
    pub distribution: Distribution,
    /// The changes to etcd, which playbooks read as `cluster.etcd`.
    pub etcd: EtcdDecision,
    /// The changes to Kubernetes, which playbooks read as `cluster.kube`; `None` if there are none.
    #[serde(default)]
    pub kube: Option<KubeDecision>,
    /// New hosts to rebuild from a backup, which playbooks read as `cluster.rebuild`.
    #[serde(default)]
    pub rebuild: Vec<Rebuilt>,
    /// The repairs of hosts, which playbooks read as `cluster.repairs`. A round that has any does nothing else.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub repairs: Vec<HostRepair>,
    /// The layout of each etcd host and control plane that was probed, which playbooks read as `cluster.layout`.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub layout: IndexMap<String, Layout>,
    /// Messages that are shown to the operator and need no confirmation.
    pub warnings: Vec<String>,
    /// The sentences that the operator must confirm before the round starts.
    pub confirm: Vec<String>,
    /// The data that this round may lose in addition to a restore's `expected_loss`. The caller of `decide` sets it.
    #[serde(default)]
    pub losses: Vec<String>,
    /// The data that a later round may lose. The caller of `decide` sets it.
    #[serde(default)]
    pub may_follow: Vec<String>,
    /// Manual steps for the operator after the run. Each is also in `warnings`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub afterwards: Vec<String>,
    /// A lossless fix that the operator can try instead of this run. The text also appears in `warnings` or `confirm`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alternative: Option<String>,
    /// Maps lines of `warnings` and `confirm` to shortened versions, so that the plan's summary repeats no fact.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub abridged: IndexMap<String, String>,
    /// Whether the run ends with a canary.
    #[serde(skip)]
    pub has_canary: bool,
}

impl Decision {
    /// Returns whether all members are restored together.
    pub fn is_at_once(&self) -> bool {
        self.etcd.restore.as_ref().is_some_and(|restore| restore.at_once)
    }
}

/// A new host that is rebuilt from a backup. Paths refer to the machine that runs rrecover.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rebuilt {
    /// The host's inventory name.
    pub host: String,
    /// The path of the archive with the old host's files.
    pub files: String,
    /// The paths of the archives with binaries.
    pub programs: Vec<String>,
    /// The paths of the archives with container images.
    pub images: Vec<String>,
    /// Whether the host becomes a Kubernetes node, rather than only an etcd host.
    pub node: bool,
    /// Whether the host runs a kubelet: as a node, or for etcd's pod.
    #[serde(default)]
    pub kubelet: bool,
    /// Whether the host is a load balancer, and has no other role.
    #[serde(default)]
    pub balancer: bool,
    /// The image of etcd's pod on a host that is no node. Older backups lack it.
    #[serde(default)]
    pub etcd_image: Option<String>,
    /// The host's member in the separate etcd cluster for Kubernetes events, which is recreated with only this member.
    #[serde(default)]
    pub events: Option<WantedHost>,
    /// Maps the host's old address to its new one, if they differ.
    pub addresses: IndexMap<String, String>,
    /// One key of each CA in the backup, with which its certificates get that address.
    #[serde(default)]
    pub ca_keys: Vec<rrecover_state::kube::ca_key::CaKey>,
}

/// The result of probing the cluster again to check that a run reached its goal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verification {
    /// Whether all checks passed. A run reports success only if this is true.
    pub holds: bool,
    /// The failed checks, one sentence each.
    pub findings: Vec<String>,
    /// The diagnosis from the new probe.
    pub diagnosis: Diagnosis,
}

/// Explains why a safety rule stopped the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// The diagnosis that the refusal is based on.
    pub diagnosis: Diagnosis,
    /// The rule's code, such as `I-02`. `docs/reference/rules.md` explains each code.
    pub rule: String,
    /// The reason in one sentence.
    pub reason: String,
    /// The observations that led to the refusal.
    pub evidence: Vec<String>,
    /// The operator's options, ordered from least to most data loss.
    pub way_out: Vec<String>,
}
