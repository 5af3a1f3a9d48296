//! Defines the status that etcd members report about themselves and each other.

use super::sample::DataSample;
use rrecover_base::etcd_data::Member;
use serde::{Deserialize, Serialize};

/// A group of keys with a common prefix, such as the objects of one kind in one namespace.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directory {
    /// The common prefix, such as `/registry/configmaps/default/`.
    pub path: String,
    /// The number of keys.
    pub keys: u64,
    /// The approximate total size of the keys' data, in bytes.
    pub bytes: u64,
}

/// The status that one member reports about itself and its cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberView {
    /// The ID of the member's cluster.
    pub cluster_id: u64,
    /// The member's ID.
    pub member_id: u64,
    /// The member's local copy of the member list; `None` if the request failed.
    pub members: Option<Vec<Member>>,
    /// The ID of the leader that the member follows; `None` without quorum.
    pub leader: Option<u64>,
    /// The raft term.
    pub raft_term: u64,
    /// The last log index.
    pub raft_index: u64,
    /// The last applied log index.
    pub raft_applied_index: u64,
    /// The key-value store's revision.
    pub revision: i64,
    /// The database size in bytes, including the free pages that `etcdctl defrag` would release.
    pub db_size: i64,
    /// The bytes of the database that are in use; 0 if unknown.
    #[serde(default)]
    pub db_size_in_use: i64,
    /// The space quota in bytes, at which etcd raises `NOSPACE` and rejects writes; 0 if unknown. Members before 3.6 do
    /// not report it, so it is read from the configuration on their host.
    #[serde(default)]
    pub db_size_quota: i64,
    /// The key prefix that takes the most space. Only queried on the leader, when the database is nearly full.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fullest: Option<Directory>,
    /// The sample for comparing members' data; `None` for a learner, a sole responding member, or without quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sample: Option<DataSample>,
    /// The server's version.
    pub version: String,
    /// Whether the member is a learner.
    pub learner: bool,
    /// Whether a linearizable read through this member succeeded, which confirms quorum.
    pub linearizable_read: bool,
    /// The cluster's active alarms, as (member ID, alarm).
    pub alarms: Vec<(u64, Alarm)>,
    /// The errors in the member's status response.
    pub errors: Vec<String>,
}

/// The result of connecting to a member's peer port with another member's configured certificate and CA. `reason` is
/// phrased to follow "its certificate is not accepted: ".
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum PeerAnswer {
    /// Each member accepts the other's certificate.
    Accepted,
    /// The connecting member rejects the certificate of the member that it connects to.
    Distrusted {
        /// The problem with the certificate.
        reason: String,
        /// Whether the only problem is that the certificate has expired.
        expired: bool,
    },
    /// The contacted member rejects the certificate of the connecting member.
    Refused {
        /// The problem with the certificate, as far as the contacted member reports it.
        reason: String,
        /// Whether the only problem is that the certificate has expired.
        expired: bool,
    },
    /// The connection could not be tested.
    NotChecked {
        /// Why the connection could not be tested.
        reason: String,
    },
}

impl PeerAnswer {
    /// The reason of [`Self::NotChecked`] if the peer port cannot be connected to.
    pub const UNREACHABLE: &str = "the peer port is unreachable";

    pub fn is_unreachable(&self) -> bool {
        matches!(self, Self::NotChecked { reason } if reason == Self::UNREACHABLE)
    }
}

/// The member list that a member serves on its peer port, from its local data.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerList {
    /// The ID of the member's cluster.
    pub cluster_id: u64,
    /// All members of the cluster.
    pub members: Vec<Member>,
}

/// An etcd alarm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Alarm {
    /// The space quota is used up.
    NoSpace,
    /// The member's database differs from those of the other members.
    Corrupt,
}

impl Alarm {
    /// Returns etcd's name for the alarm.
    pub fn word(self) -> &'static str {
        match self {
            Self::NoSpace => "NOSPACE",
            Self::Corrupt => "CORRUPT",
        }
    }
}
