//! What was concluded and what is to be done. Serialized, [`EtcdDecision`] is what playbooks read
//! as `cluster.etcd`.

use super::kube::decision::KubeDecision;
use super::layout::Layout;
use super::status::{DataCopy, RunMark};
use crate::distribution::{Advice, Distribution};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use std::fmt;

mod etcd;
mod restore;
mod severity;
mod wanted;

pub use etcd::*;
pub use restore::*;
pub use severity::Severity;
pub use wanted::*;

/// The state of the whole cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// All voters healthy, and nothing that the inventory wants is missing.
    Ok,
    /// Quorum, but members are not healthy or missing.
    DegradedQuorumKept,
    /// No quorum, but starting or fixing members with intact data brings it back. No disaster.
    QuorumLostRecoverable,
    /// No quorum and no way back to it; at least one member's data is intact.
    QuorumLostSurvivor,
    /// No quorum and no data on any host.
    QuorumLostNoData,
    /// Members see each other only in part.
    SplitPartition,
    /// Two clusters, both with quorum.
    SplitBrain,
    /// Too little could be seen to say.
    Unknown,
}

/// The state of one member or host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberVerdict {
    /// Answers, has a leader, no alarms.
    Healthy,
    /// A learner.
    Learner,
    /// Answers and its data is fine, but it has no leader.
    NoQuorumSurvivor,
    /// The host is fine, etcd is stopped or failed, the data is there.
    EtcdDown,
    /// Its data is gone, damaged or cannot be read.
    StorageLost,
    /// CORRUPT alarm, corrupt backend, or other data than the majority.
    Corrupt,
    /// NOSPACE alarm or full disk.
    NoSpace,
    /// An expired certificate keeps it out.
    CertExpired,
    /// A certificate that the others refuse keeps it out.
    CertMismatch,
    /// Its clock is off by more than two seconds.
    ClockSkew,
    /// In the member list, but never started.
    Unstarted,
    /// Runs with data of a cluster that removed it, or of another cluster.
    ForeignCluster,
    /// Unreachable: no sign of life over SSH, and no other member hears it. It may be off, or cut off.
    HostDown,
    /// No SSH, but other members hear it: counted as healthy.
    ServingWithoutSsh,
    /// It answers over SSH but does not let us look.
    Denied,
    /// Wanted by the inventory, but no member yet.
    NotAMember,
    /// Too little was seen.
    Unknown,
}

/// The voters, and how many of them are a quorum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quorum {
    /// Voting members of the member list, never of the inventory.
    pub voters: usize,
    /// ⌊voters/2⌋+1.
    pub needed: usize,
    /// Healthy voters.
    pub healthy: usize,
    /// Whether quorum was proved: enough healthy voters that agree on a leader, and a linearizable
    /// read.
    pub present: bool,
}

/// One member or wanted host, judged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// The inventory's name, when the member could be matched to a host.
    pub host: Option<String>,
    /// The member id in hexadecimal, when it is a member.
    pub id: Option<String>,
    /// The member's name.
    pub name: String,
    /// Its peer URLs.
    pub peer_urls: Vec<String>,
    /// The judgement.
    pub verdict: MemberVerdict,
    /// Whether it stands in `broken_etcd`.
    pub declared_broken: bool,
    /// The evidence, one sentence each.
    pub reasons: Vec<String>,
    /// Whether its member was removed from this cluster, and has left its data behind.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub removed: bool,
}

impl Finding {
    /// Whether it holds data that the cluster does not have: another cluster's.
    pub fn has_other_data(&self) -> bool {
        self.verdict == MemberVerdict::ForeignCluster && !self.removed
    }
}

/// The state of etcd, judged: what `diagnose` prints.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Diagnosis {
    /// The judgement on the cluster.
    pub verdict: Verdict,
    /// How urgent that is.
    #[serde(default)]
    pub severity: Severity,
    /// The verdict in one sentence.
    pub sentence: String,
    /// The count.
    pub quorum: Quorum,
    /// Each member, then each wanted host that is no member.
    pub findings: Vec<Finding>,
    /// The authoritative cluster's id in hexadecimal.
    pub cluster_id: Option<String>,
    /// The host whose member leads.
    pub leader: Option<String>,
    /// The highest revision that was seen.
    pub revision: Option<i64>,
    /// The server version of the authoritative members.
    pub version: Option<String>,
    /// What to do next: the first of `ways`.
    pub next: String,
    /// Every way on, the one that loses the least first. Empty when all is well.
    #[serde(default)]
    pub ways: Vec<Remedy>,
    /// The last run that changed the cluster, if it has not finished.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unfinished_run: Option<RunMark>,
    /// Every known copy of the data, the newest first; only listed if no member has data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<DataCopy>,
    /// The checks that could not be made on members that answer, one phrase each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unchecked: Vec<String>,
}

/// One way out of a state that is not as it should be.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remedy {
    /// What to do, or when to take this way; empty when the command says it all.
    pub what: String,
    /// What to type. One that begins with `-` is an option for the command that was typed. Empty when
    /// it is not done with a single command.
    pub command: String,
    /// What may be lost by it; empty when nothing is.
    pub loses: String,
}

impl From<Advice> for Remedy {
    fn from(Advice { what, command }: Advice) -> Self {
        Self { what, command, loses: String::new() }
    }
}

impl Remedy {
    /// Adds what to type.
    #[must_use]
    pub fn by(mut self, command: impl Into<String>) -> Self {
        self.command = command.into();
        self
    }

    /// Adds what may be lost.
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

/// As people read it. A command that stands alone is bare, so that it can be copied as a line.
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

/// What is to be done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    /// What it rests on.
    pub diagnosis: Diagnosis,
    /// The way.
    pub action: Action,
    /// The name of the cluster's distribution, which playbooks read as `cluster.distribution`.
    #[serde(default)]
    pub distribution: String,
    /// The details, which playbooks read as `cluster.etcd`.
    pub etcd: EtcdDecision,
    /// The details that playbooks read as `cluster.kube`; `None` where there is no Kubernetes to be
    /// changed.
    #[serde(default)]
    pub kube: Option<KubeDecision>,
    /// New hosts that are made from a backup, which playbooks read as `cluster.rebuild`.
    #[serde(default)]
    pub rebuild: Vec<Rebuilt>,
    /// The layout of each etcd host and control plane that was probed, which playbooks read as `cluster.layout`.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub layout: IndexMap<String, Layout>,
    /// What the operator should know and need not confirm.
    pub warnings: Vec<String>,
    /// What the operator has to say yes to, one sentence each.
    pub confirm: Vec<String>,
    /// What it may lose beyond `expected_loss` of a restore, one phrase each. A run fills this in; `decide` does not.
    #[serde(default)]
    pub losses: Vec<String>,
    /// What a later round of the run may lose, one sentence each. A run fills this in, too.
    #[serde(default)]
    pub may_follow: Vec<String>,
    /// What is left to the operator after the run. Each is among the `warnings` too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub afterwards: Vec<String>,
    /// A way that needs no run and loses nothing, if there may be one. It is among the `warnings` or in `confirm` too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alternative: Option<String>,
    /// For lines of `warnings` and `confirm`, what is left to say below the hosts, phases and losses of a summary.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub abridged: IndexMap<String, String>,
}

impl Decision {
    /// The cluster's distribution.
    pub(crate) fn distribution(&self) -> Distribution {
        Distribution::named(&self.distribution).unwrap_or_default()
    }

    /// Whether all members are restored together.
    pub fn is_at_once(&self) -> bool {
        self.etcd.restore.as_ref().is_some_and(|restore| restore.at_once)
    }
}

/// The ways of a recovery.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// All is as the inventory wants it.
    Nothing,
    /// Start stopped members, then look and decide again.
    Start,
    /// Make a new host what a backup has of an old one, then look and decide again.
    Rebuild,
    /// Quorum is there: remove dead members, grow back.
    Repair,
    /// Quorum is lost for good: restore all members, or one and grow back.
    Restore,
    /// Nodes and members leave for good.
    Remove,
    /// Nobody comes or goes: those who count on others are told who is there.
    Follow,
    /// etcd is left as it is: hosts join Kubernetes, or who counts on its API servers follows.
    Join,
    /// Certificates are renewed.
    Renew,
    /// A new authority (CA) signs all certificates of Kubernetes.
    ReplaceAuthority,
    /// The old authority is trusted no more.
    RetireAuthority,
    /// Nodes get the certificates that they ask for.
    Approve,
    /// What runs is made what the API server has.
    Tidy,
}

impl Action {
    /// Whether it only leads to a state that has to be looked at and decided on again.
    pub fn looks_again(self) -> bool {
        matches!(self, Self::Start | Self::Rebuild)
    }
}

/// A new host that is made from a backup. Paths are those of this machine.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rebuilt {
    /// The inventory's name of the host.
    pub host: String,
    /// The archive of its files.
    pub files: String,
    /// Archives of programs.
    pub programs: Vec<String>,
    /// Archives of container images.
    pub images: Vec<String>,
    /// Whether it becomes a node, and not only a host of etcd.
    pub node: bool,
    /// Its member of the second etcd, which begins anew with it alone.
    #[serde(default)]
    pub events: Option<WantedHost>,
    /// Its old address and its new one, where they differ.
    pub addresses: IndexMap<String, String>,
}

/// Whether what a run promised holds, seen in a new observation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verification {
    /// Whether everything that was promised is so. Success is printed only from this.
    pub holds: bool,
    /// What does not hold, one sentence each; empty when all does.
    pub findings: Vec<String>,
    /// What the new observation shows.
    pub diagnosis: Diagnosis,
}

/// Why nothing is done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// What it rests on.
    pub diagnosis: Diagnosis,
    /// The rule's code, `I-02`; `docs/reference/rules.md` explains each.
    pub rule: String,
    /// The reason in one sentence.
    pub reason: String,
    /// What was seen that leads to it.
    pub evidence: Vec<String>,
    /// What the operator can do or type, the way that loses the least first.
    pub way_out: Vec<String>,
}
