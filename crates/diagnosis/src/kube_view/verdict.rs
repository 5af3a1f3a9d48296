//! Defines the diagnosis of Kubernetes, as `diagnose` prints it.

use crate::severity::Severity;
use serde::{Deserialize, Serialize};

/// The diagnosis of Kubernetes: the second part of what `diagnose` prints.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeDiagnosis {
    /// The verdict on the whole cluster.
    pub verdict: KubeVerdict,
    /// The severity of the verdict.
    #[serde(default)]
    pub severity: Severity,
    /// The verdict in one sentence.
    pub sentence: String,
    /// One finding for each inventory host, then one for each node that is missing from the inventory.
    pub findings: Vec<KubeFinding>,
    /// What a working cluster does, each with its evidence.
    #[serde(default)]
    pub capabilities: Vec<CapabilityFinding>,
    /// The UID of the namespace `kube-system`, the cluster's identity.
    pub cluster_uid: Option<String>,
    /// The hosts whose API server answers and is ready.
    pub api_servers: Vec<String>,
    /// The recommended next step; empty if everything is healthy.
    pub next: String,
}

/// One thing that a working cluster does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Capability {
    /// It takes writes.
    Writes,
    /// Its controllers act.
    Controllers,
    /// Pods are scheduled, start, and get a network.
    Pods,
    /// Clients reach the API through its endpoint and its Service.
    Access,
    /// A node can join, and renew its certificate.
    Joining,
    /// etcd keeps up.
    Datastore,
}

/// What is known about a capability.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CapabilityState {
    /// There is evidence that the cluster has it.
    Shown,
    /// There is evidence that the cluster lacks it.
    Failed,
    /// There is no evidence either way.
    NotChecked,
    /// The cluster is built without it.
    NotApplicable,
}

/// The diagnosis of one capability.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CapabilityFinding {
    /// The capability.
    pub capability: Capability,
    /// What is known about it.
    pub state: CapabilityState,
    /// What shows that state, or what is unknown.
    pub evidence: String,
}

/// The state of Kubernetes as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KubeVerdict {
    /// Every API server answers and every node is ready.
    Ok,
    /// The API answers, but something is broken or was not checked. The severity says whether the cluster works.
    Degraded,
    /// No API server answers.
    ApiDown,
    /// No control plane host could be probed.
    Unknown,
}

/// The diagnosis of one host or node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeFinding {
    /// The host's inventory name; `None` for a node that is not in the inventory.
    pub host: Option<String>,
    /// The node's name.
    pub node: String,
    /// Whether the node is a control plane, according to the inventory or the API server.
    pub control_plane: bool,
    /// The verdict on this host.
    pub verdict: NodeVerdict,
    /// Whether the host is in the group `broken_kube_control_plane`.
    pub declared_broken: bool,
    /// The reasons for the verdict, one sentence each.
    pub reasons: Vec<String>,
}

/// The state of Kubernetes on one host. The variants are checked in order, because earlier problems cause later ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeVerdict {
    /// The host is unreachable over SSH, and its kubelet does not report to the API. It may be off or partitioned.
    HostDown,
    /// The host is unreachable over SSH, but its kubelet still reports to the API.
    ServingWithoutSsh,
    /// The host answers over SSH, but could not be probed.
    Denied,
    /// The host is not a node of any cluster.
    Fresh,
    /// A file system is full.
    DiskFull,
    /// A certificate expired.
    CertExpired,
    /// The container runtime does not run.
    RuntimeDown,
    /// The kubelet does not run.
    KubeletDown,
    /// The API server keeps crashing.
    ApiServerCrash,
    /// The API server is running or should be, but does not answer or is not ready.
    ApiServerDown,
    /// The kubelet is running, but the host cannot reach any API server.
    CutOff,
    /// The kubelet is running, but its node is not registered with the API server.
    NotJoined,
    /// The node is not ready, and no more specific verdict applies.
    NotReady,
    /// The node is ready and has no known problem.
    Healthy,
    /// The node is in the cluster, but not in the inventory.
    Unlisted,
    /// The probe returned too little information for a verdict.
    Unknown,
}
