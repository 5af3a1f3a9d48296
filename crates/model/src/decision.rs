//! Defines the diagnosis of a cluster and the decision that follows from it. Playbooks read the serialized
//! [`EtcdDecision`] as `cluster.etcd`.

use super::kube::decision::KubeDecision;
use super::layout::Layout;
use super::status::{DataCopy, RunMark};
use crate::distribution::{Advice, Distribution};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use std::fmt;

mod consent;
mod etcd;
mod progress;
mod repair;
mod restore;
mod severity;
mod wanted;

pub use consent::Consent;
pub use etcd::*;
pub use progress::{Baseline, RunProgress};
pub use repair::HostRepair;
pub use repair::{REPAIR, Regeneration, RepairAction, Source};
pub use restore::*;
pub use severity::Severity;
pub use wanted::*;

/// The state of the whole cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// All voters are healthy, and no member that the inventory lists is missing.
    Ok,
    /// etcd has quorum, but some members are unhealthy or missing.
    DegradedQuorumKept,
    /// Quorum is lost, but starting or fixing members with intact data brings it back without a restore.
    QuorumLostRecoverable,
    /// Quorum is lost, and only a restore can bring it back. At least one member's data is intact, or can be salvaged.
    QuorumLostSurvivor,
    /// There is no quorum, and no host has data.
    QuorumLostNoData,
    /// A network partition separates some members from the others.
    SplitPartition,
    /// Two separate clusters each have quorum.
    SplitBrain,
    /// The probe returned too little information for a verdict.
    Unknown,
}

/// The state of one member or host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberVerdict {
    /// The member responds, has a leader, and has no alarms.
    Healthy,
    /// The member is a learner: it replicates the log but does not vote.
    Learner,
    /// The member responds and its data is intact, but it has no leader.
    NoQuorumSurvivor,
    /// The host is up and has its data, but etcd is stopped or has failed.
    EtcdDown,
    /// The member's data is missing, damaged or unreadable.
    StorageLost,
    /// The member has a CORRUPT alarm, a corrupt backend, or data that differs from the majority's.
    Corrupt,
    /// The member has a NOSPACE alarm or a full disk.
    NoSpace,
    /// An expired certificate keeps the member out of the cluster.
    CertExpired,
    /// The other members reject this member's certificate.
    CertMismatch,
    /// The host's clock is off by more than two seconds.
    ClockSkew,
    /// The member is in the member list, but has never started.
    Unstarted,
    /// The host runs etcd with the data of a removed member, or of another cluster.
    ForeignCluster,
    /// Neither SSH nor the other members can reach the host. It may be powered off or partitioned.
    HostDown,
    /// The host is unreachable over SSH, but other members reach its etcd, so it counts as healthy.
    ServingWithoutSsh,
    /// The host responds over SSH, but denies the access needed to probe it.
    Denied,
    /// The inventory lists the host for etcd, but it is not a member yet.
    NotAMember,
    /// The probe returned too little information for a verdict.
    Unknown,
}

/// The number of etcd voters, and whether they have quorum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quorum {
    /// The number of voters, taken from etcd's member list and never from the inventory.
    pub voters: usize,
    /// The number of voters that form a quorum: ⌊voters/2⌋+1.
    pub needed: usize,
    /// The number of healthy voters.
    pub healthy: usize,
    /// Whether quorum was verified: enough healthy voters agree on a leader, and a linearizable read succeeded.
    pub present: bool,
}

/// The diagnosis of one etcd member, or of a host that should be a member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The host's inventory name, if the member could be matched to a host.
    pub host: Option<String>,
    /// The member ID in hexadecimal; `None` if the host is not a member.
    pub id: Option<String>,
    /// The member's name.
    pub name: String,
    /// The member's peer URLs.
    pub peer_urls: Vec<String>,
    /// The state of the member or host.
    pub verdict: MemberVerdict,
    /// Whether the host is in the inventory group `broken_etcd`.
    pub declared_broken: bool,
    /// The observations that led to the verdict, each as a sentence.
    pub reasons: Vec<String>,
    /// Whether the host's member was removed from this cluster, but its data is still on the host.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub removed: bool,
}

impl Finding {
    /// Returns whether the host holds the data of a different cluster.
    pub fn has_other_data(&self) -> bool {
        self.verdict == MemberVerdict::ForeignCluster && !self.removed
    }
}

/// The evaluated state of etcd, as `diagnose` prints it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The state of the whole cluster.
    pub verdict: Verdict,
    /// How urgently the cluster needs human attention.
    #[serde(default)]
    pub severity: Severity,
    /// The verdict in one sentence.
    pub sentence: String,
    /// The voter counts, and whether quorum is present.
    pub quorum: Quorum,
    /// One finding for each member, then one for each inventory host that is not a member.
    pub findings: Vec<Finding>,
    /// The etcd cluster ID in hexadecimal. With several clusters, the ID of the one treated as the real cluster.
    pub cluster_id: Option<String>,
    /// The host of the etcd leader.
    pub leader: Option<String>,
    /// The highest etcd revision that the probe found.
    pub revision: Option<i64>,
    /// The oldest etcd version among the responding members of the cluster `cluster_id`.
    pub version: Option<String>,
    /// The recommended next step: the first entry of `ways`.
    pub next: String,
    /// All remediations, ordered from least to most data loss. Empty if the cluster is healthy.
    #[serde(default)]
    pub ways: Vec<Remedy>,
    /// The last run that changed the cluster, if it has not finished.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished_run: Option<RunMark>,
    /// Every known copy of the data, the newest first; only listed if no member has data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<DataCopy>,
    /// Short descriptions of the checks that could not be run on responding members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unchecked: Vec<String>,
}

impl Diagnosis {
    /// Whether the cluster has an etcd. If not, `sentence` names its datastore.
    pub fn has_etcd(&self) -> bool {
        self.quorum.present || self.verdict != Verdict::Ok
    }
}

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
}

impl Decision {
    /// Returns whether all members are restored together.
    pub fn is_at_once(&self) -> bool {
        self.etcd.restore.as_ref().is_some_and(|restore| restore.at_once)
    }
}

/// The kind of operation that a round performs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// The cluster already matches the inventory.
    Nothing,
    /// Start stopped members or repair hosts, then probe and decide again.
    Start,
    /// Rebuild a lost host on a new machine from a backup, then probe and decide again.
    Rebuild,
    /// etcd has quorum: remove dead members and add replacements.
    Repair,
    /// Quorum is permanently lost: restore all members, or restore one and add the others.
    Restore,
    /// Permanently remove nodes and etcd members.
    Remove,
    /// Update the addresses that clients use for etcd members and API servers. No member or node is added or removed.
    Follow,
    /// Join hosts to Kubernetes, or update the clients of its API servers, without changing etcd.
    Join,
    /// Renew certificates.
    Renew,
    /// Reissue all Kubernetes certificates from a new CA.
    ReplaceAuthority,
    /// Stop trusting the old CA.
    RetireAuthority,
    /// Approve the nodes' certificate signing requests.
    Approve,
    /// Stop pods that the API server does not know, and reconcile the Node objects with the running hosts.
    Tidy,
}

impl Action {
    /// Returns whether the action is an intermediate step, after which the run probes and decides again.
    pub fn looks_again(self) -> bool {
        matches!(self, Self::Start | Self::Rebuild)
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
    pub ca_keys: Vec<crate::kube::ca_key::CaKey>,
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
