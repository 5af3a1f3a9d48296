//! How a lost etcd is restored, and where its files are.

use super::SnapshotFile;
use crate::cluster::status::{DataTime, EtcdHost};
use serde::{Deserialize, Serialize};

/// How etcd is restored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restore {
    /// The host it happens on.
    pub host: String,
    /// The restored member's name.
    pub name: String,
    /// Its peer URL.
    pub peer_url: String,
    /// Its client URL.
    pub client_url: String,
    /// The data directory on that host.
    pub data_dir: String,
    /// Where the survivor's data lies: `data_dir`, or where an earlier run that was cut off left
    /// it. Empty when only a snapshot is restored.
    #[serde(default)]
    pub source_dir: String,
    /// The new cluster's token, which keeps members of the old one out.
    pub token: String,
    /// The operator's snapshot; `None` restores the survivor's own data.
    pub snapshot: Option<SnapshotFile>,
    /// `etcdutl` where it exists, `etcdctl` where it still restores.
    pub tool: String,
    /// Where the tool is brought from, when the host has none.
    #[serde(default)]
    pub tool_from: Option<ToolSource>,
    /// By how much the revision is raised; 0 when the tool can't do that.
    pub bump_revision: u64,
    /// The highest revision seen before: the restored cluster must not fall behind it.
    pub revision_before: i64,
    /// The old cluster's id in hexadecimal, when known: the new one must differ.
    pub cluster_id_before: Option<String>,
    /// Bytes that must be free on the host before anything is stopped.
    pub needs_free_bytes: u64,
    /// Whether all of `promised` begin together from the same snapshot. Else those of `joining` join the
    /// restored member one after the other.
    #[serde(default)]
    pub at_once: bool,
    /// Who is in the new cluster when it starts, as etcd reads it: `NAME=PEER_URL,…`.
    #[serde(default)]
    pub initial_cluster: String,
    /// What may be lost, `writes after revision 7 of node1, if any`; empty where
    /// nothing can be.
    pub expected_loss: String,
    /// When the data that is restored was last written to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<DataTime>,
    /// Hosts on which an interrupted run has put this restore in place. It is not made again there.
    #[serde(default)]
    pub in_place: Vec<String>,
}

/// A program on another host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToolSource {
    /// The inventory's name of the host.
    pub host: String,
    /// The program's path there.
    pub path: String,
}

/// Where etcd's files are on one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdPlaces {
    /// The data directory itself, not a link to it.
    pub data_dir: String,
    /// Whether the data directory is a mount point.
    pub mount_point: bool,
    /// The kubelet's directory with etcd's manifest; `None` where it is no static pod.
    pub manifest_dir: Option<String>,
}

impl EtcdPlaces {
    /// What was seen on the host.
    pub fn of(etcd: &EtcdHost) -> Self {
        let manifest = etcd.manifest.as_deref().and_then(|path| path.rsplit_once('/'));
        Self {
            data_dir: etcd.data.directory().to_owned(),
            mount_point: etcd.data.mount_point,
            manifest_dir: manifest.map(|(directory, _)| directory.to_owned()),
        }
    }
}
