//! Defines the diagnosis of etcd, as `diagnose` prints it.

use crate::remedy::Remedy;
use crate::severity::Severity;
use rrecover_state::quorum::Quorum;
use rrecover_state::status::{DataCopy, RunMark};
use serde::{Deserialize, Serialize};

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
    /// Whether the cluster has another datastore, which `sentence` names. The verdict is then `Ok`, without quorum.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_etcd: bool,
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
    /// The next step if every check has passed.
    pub const ALL_IS_WELL: &str = "nothing: all is well";
    /// The next step if no check has failed, but some could not be made.
    pub const PARTLY_CHECKED: &str = "nothing (some checks did not run)";
}
