//! Defines the parameters of an etcd restore, and the locations of etcd's files.

use rrecover_base::etcd_data::SnapshotFile;
use rrecover_state::status::{DataTime, EtcdHost};
use serde::{Deserialize, Serialize};

/// The parameters of an etcd restore.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restore {
    /// The host on which the restore runs.
    pub host: String,
    /// The restored member's name.
    pub name: String,
    /// The restored member's peer URL.
    pub peer_url: String,
    /// The restored member's client URL.
    pub client_url: String,
    /// The etcd data directory on `host`.
    pub data_dir: String,
    /// The directory with the data to restore: `data_dir`, or the directory to which an interrupted run moved the data.
    /// Empty if only a snapshot is restored.
    #[serde(default)]
    pub source_dir: String,
    /// The new cluster's token, which prevents members of the old cluster from joining.
    pub token: String,
    /// The snapshot that the operator supplied; `None` restores the data that is on `host`.
    pub snapshot: Option<SnapshotFile>,
    /// The restore tool: `etcdutl` if it exists, otherwise an `etcdctl` old enough to support restores.
    pub tool: String,
    /// Where etcd's binaries are copied from, if this host lacks some.
    #[serde(default)]
    pub tool_from: Option<ToolSource>,
    /// The amount by which the revision is bumped; 0 if the tool does not support that.
    pub bump_revision: u64,
    /// The highest revision seen before the restore. The restored cluster's revision must not be lower.
    pub revision_before: i64,
    /// The old cluster's ID in hexadecimal, if known. The new cluster's ID must differ.
    pub cluster_id_before: Option<String>,
    /// Bytes that must be free on the host before anything is stopped.
    pub needs_free_bytes: u64,
    /// Whether all members of `promised` start together from the same snapshot. Otherwise the members of `joining` join
    /// the restored member one at a time.
    #[serde(default)]
    pub at_once: bool,
    /// The new cluster's `initial-cluster` value: `NAME=PEER_URL,…`.
    #[serde(default)]
    pub initial_cluster: String,
    /// The data that may be lost, such as `writes after revision 7 of node1, if any`; empty if none.
    pub expected_loss: String,
    /// The time of the last write in the data to restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<DataTime>,
    /// Hosts on which an interrupted run already installed the restored data. They are not restored again.
    #[serde(default)]
    pub in_place: Vec<String>,
}

/// Where a host gets those of etcd's binaries that it lacks: from another host, or from a backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToolSource {
    /// The other host's inventory name; empty for a backup.
    pub host: String,
    /// The path of `etcdutl` on that host; empty if it has none outside an image.
    pub path: String,
    /// The backup's archives of binaries and images, on this machine.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub archives: Vec<String>,
    /// The version of etcd on the host that gets the binaries.
    #[serde(default)]
    pub version: String,
    /// The image that etcd runs, if the host lacks that too.
    #[serde(default)]
    pub image: Option<String>,
}

/// The locations of etcd's files on one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdPlaces {
    /// The path of etcd's data directory, with a symbolic link resolved to its target.
    pub data_dir: String,
    /// Whether the data directory is a mount point.
    pub mount_point: bool,
    /// The static pod manifest directory; `None` if etcd is not a static pod.
    pub manifest_dir: Option<String>,
}

impl EtcdPlaces {
    /// Returns the locations found by probing the host.
    pub fn of(etcd: &EtcdHost) -> Self {
        let manifest = etcd.manifest.as_deref().and_then(|path| path.rsplit_once('/'));
        Self {
            data_dir: etcd.data.directory().to_owned(),
            mount_point: etcd.data.mount_point,
            manifest_dir: manifest.map(|(directory, _)| directory.to_owned()),
        }
    }
}
