//! What members of etcd say of themselves, and of each other.

use super::DataSample;
use serde::{Deserialize, Serialize};

/// Keys that begin alike, as those of one kind and namespace do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directory {
    /// What they begin with: `/registry/configmaps/default/`.
    pub path: String,
    /// How many there are.
    pub keys: u64,
    /// About how many bytes they take.
    pub bytes: u64,
}

/// What one member says of itself and of its cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberView {
    /// The cluster it belongs to.
    pub cluster_id: u64,
    /// Its own id.
    pub member_id: u64,
    /// The member list as it knows it, served locally; `None` when it would not say.
    pub members: Option<Vec<Member>>,
    /// The leader it follows; `None` without quorum.
    pub leader: Option<u64>,
    /// The raft term.
    pub raft_term: u64,
    /// The last log index.
    pub raft_index: u64,
    /// The last applied log index.
    pub raft_applied_index: u64,
    /// The key-value store's revision.
    pub revision: i64,
    /// The backend's size in bytes: with the pages that `etcdctl defrag` would give back.
    pub db_size: i64,
    /// How much of it is in use, in bytes; 0 where it is not known.
    #[serde(default)]
    pub db_size_in_use: i64,
    /// The space quota in bytes, at which etcd raises `NOSPACE` and takes no more writes; 0 where it
    /// is not known. Members before 3.6 do not say it: theirs is read from the settings on their host.
    #[serde(default)]
    pub db_size_quota: i64,
    /// Where most of the database is, if that is nearly full; only the leader is asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fullest: Option<Directory>,
    /// What its data is compared by; `None` for a learner, for the only member that answers, and without quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sample: Option<DataSample>,
    /// The server's version.
    pub version: String,
    /// Whether it is a learner.
    pub learner: bool,
    /// Whether a linearizable read through it succeeded: the proof of quorum.
    pub linearizable_read: bool,
    /// Alarms that are raised, by member id.
    pub alarms: Vec<(u64, Alarm)>,
    /// What it complains of itself.
    pub errors: Vec<String>,
}

/// What one member's peer port answers another member that comes with the certificate and the
/// authority in its settings. `reason` follows on "its certificate is not accepted: ".
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum PeerAnswer {
    /// It answers: each accepts the other's certificate.
    Accepted,
    /// The member that asks does not accept the certificate of the one that is asked.
    Distrusted {
        /// What is wrong with it.
        reason: String,
        /// Whether it is only that it has expired.
        expired: bool,
    },
    /// The member that is asked does not accept the certificate of the one that asks.
    Refused {
        /// What is wrong with it, as far as the other one tells.
        reason: String,
        /// Whether it is only that it has expired.
        expired: bool,
    },
    /// Nothing is known: it could not be tried.
    NotChecked {
        /// Why.
        reason: String,
    },
}

/// The member list that a member tells its peers, from its own data.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerList {
    /// The cluster it belongs to.
    pub cluster_id: u64,
    /// Every member.
    pub members: Vec<Member>,
}

/// One entry of the member list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The id. On command lines it is hexadecimal without a prefix.
    pub id: u64,
    /// Empty for a member that never started.
    pub name: String,
    /// Where peers reach it: the member's identity together with the id.
    pub peer_urls: Vec<String>,
    /// Where clients reach it; empty for a member that never started.
    pub client_urls: Vec<String>,
    /// Whether it is a learner; learners do not vote.
    pub learner: bool,
}

impl Member {
    /// Whether the member ever started.
    pub fn started(&self) -> bool {
        !self.name.is_empty()
    }

    /// The id as etcdctl takes it.
    pub fn hex_id(&self) -> String {
        format!("{:x}", self.id)
    }
}

/// An etcd alarm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum Alarm {
    /// The space quota is used up.
    NoSpace,
    /// The backend differs from the others'.
    Corrupt,
}

impl Alarm {
    /// As etcd calls it.
    pub fn word(self) -> &'static str {
        match self {
            Self::NoSpace => "NOSPACE",
            Self::Corrupt => "CORRUPT",
        }
    }
}
