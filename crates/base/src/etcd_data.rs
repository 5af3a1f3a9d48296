//! Defines what etcd's files say about a member. The readers of files fill these types, and the model evaluates them.

use serde::{Deserialize, Serialize};

/// One entry of the member list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The member ID. Command lines take it in hexadecimal without a prefix.
    pub id: u64,
    /// The member's name; empty if the member never started.
    pub name: String,
    /// The peer URLs, which identify the member together with its ID.
    pub peer_urls: Vec<String>,
    /// The member's client URLs; empty if the member never started.
    pub client_urls: Vec<String>,
    /// Whether the member is a learner. Learners do not vote.
    pub learner: bool,
}

impl Member {
    /// Whether the member ever started.
    pub fn started(&self) -> bool {
        !self.name.is_empty()
    }

    /// Returns the ID in hexadecimal, as etcdctl expects it.
    pub fn hex_id(&self) -> String {
        format!("{:x}", self.id)
    }
}

/// A member as recorded in an etcd database.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredMember {
    /// The member ID.
    pub id: u64,
    /// The member's name; empty if the member never started. etcd 3.5 may also fail to store it.
    pub name: String,
    /// The member's peer URLs.
    #[serde(default)]
    pub peer_urls: Vec<String>,
    /// Whether the database records the member as a learner.
    pub learner: bool,
    /// Whether the database also lists the member as removed.
    #[serde(default)]
    pub removed: bool,
}

/// The revision and raft position of a database. The WAL may hold a few more writes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The revision of the key-value store.
    pub revision: i64,
    /// The index of the last raft entry that was applied.
    pub index: u64,
    /// The term of the last applied raft entry; 0 before etcd 3.5, which does not store it.
    pub term: u64,
    /// The IDs of the members that the database lists as removed.
    pub removed: Vec<u64>,
}

/// When etcd's data was last written to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataTime {
    /// The time in Unix seconds.
    pub at: i64,
    /// Whether `at` is a timestamp that Kubernetes stored in etcd. Otherwise it is the file's time, which may be later.
    pub from_content: bool,
}

/// A local snapshot file, with the properties that can be read without restoring it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotFile {
    /// The file's path.
    pub path: String,
    /// The file's size in bytes.
    pub bytes: u64,
    /// SHA-256 of the whole file, hexadecimal.
    pub sha256: String,
    /// Whether the file ends with a digest. A file with a wrong digest is rejected earlier.
    pub has_digest: bool,
    /// The snapshot's etcd revision.
    pub revision: i64,
    /// The number of keys in the snapshot.
    pub total_keys: u64,
    /// The `clusterVersion` stored in the snapshot, such as `3.5.0`.
    pub cluster_version: Option<String>,
    /// The time of the last write to the snapshot's data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<DataTime>,
    /// The peer URLs of the members that etcd had when the snapshot was taken.
    #[serde(skip)]
    pub peer_urls: Vec<String>,
}

impl SnapshotFile {
    /// Returns the warning that is shown before a file without a digest is restored.
    pub fn without_digest(&self) -> String {
        format!(
            "`{}` is a copy of etcd's database file, not a snapshot: it has no digest, so damage may go \
             unnoticed, and the last writes before the copy may be missing",
            self.path
        )
    }
}

/// The values of etcd's configuration that a recovery needs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdConfig {
    /// `ETCD_NAME`.
    pub name: String,
    /// `ETCD_INITIAL_ADVERTISE_PEER_URLS`.
    pub peer_urls: Vec<String>,
    /// `ETCD_ADVERTISE_CLIENT_URLS`.
    pub client_urls: Vec<String>,
    /// `ETCD_INITIAL_CLUSTER` as (name, peer URL), in the file's order.
    pub initial_cluster: Vec<(String, String)>,
    /// `ETCD_INITIAL_CLUSTER_STATE`.
    pub initial_cluster_state: String,
    /// The cluster token: the one that a restore recorded on the host, or else `ETCD_INITIAL_CLUSTER_TOKEN`.
    pub token: String,
    /// `ETCD_DATA_DIR`; empty when not set.
    #[serde(default)]
    pub data_dir: String,
    /// `ETCD_WAL_DIR` or `--wal-dir`; empty if unset, in which case the write-ahead log is in the data directory.
    #[serde(default)]
    pub wal_dir: String,
}
