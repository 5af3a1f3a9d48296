//! Describes what a host last ran, which is the reference for every repair.
//!
//! A static pod is a [`PodSpec`]. A unit is the [`File`]s that it reads, and the version of its binary. The probe
//! collects [`Evidence`] of both, and `chain::reference` chooses among its sources.

pub mod damaged;
pub mod edit;
mod file;
mod harmless;
pub(super) mod pod;
pub mod secrets;
#[cfg(test)]
mod tests;

pub use file::{File, Identity, settings_of};
use indexmap::IndexMap;
pub use pod::{Container, Mirror, PodSpec, RanPod, flags};
use rrecover_base::etcd_data::DataTime;
pub use secrets::digest;
use serde::{Deserialize, Serialize};

/// What a healthy host ran, without secrets. It is stored in the state directory, and in each backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The version of the format.
    pub version: u32,
    /// When the host was probed, in seconds since 1970 by its clock.
    pub at: i64,
    /// The static pods of the control plane, by name.
    pub pods: IndexMap<String, RanPod>,
    /// The files that the units and pods read, by path.
    pub files: IndexMap<String, File>,
    /// The versions of the units' binaries, by file name.
    pub versions: IndexMap<String, String>,
    /// etcd's data directory.
    pub data_dir: Option<String>,
}

impl Record {
    pub const VERSION: u32 = 1;

    /// Parses a stored record, and masks what an earlier release did not; `None` if it is damaged, or has another version.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let mut record: Self = serde_json::from_slice(bytes).ok()?;
        for (path, file) in &mut record.files {
            let masked = file.masked(path);
            if masked.text != file.text {
                *file = masked;
            }
        }
        for pod in record.pods.values_mut() {
            pod.spec = pod.spec.masked();
        }
        (record.version == Self::VERSION).then_some(record)
    }
}

/// A directory with etcd's data, whether or not a member uses it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DataDirectory {
    pub path: String,
    /// `None` if the database is unreadable.
    pub revision: Option<i64>,
    pub written: Option<DataTime>,
}

impl DataDirectory {
    /// Returns the readable directory that was written last.
    pub fn newest(all: &[Self]) -> Option<&Self> {
        let readable = all.iter().filter(|it| it.revision.is_some());
        readable.max_by_key(|it| (it.written.map(|time| time.at), it.revision))
    }
}

/// What the cluster's own objects show about its hosts.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Objects {
    /// The mirror pods of the control plane, newest first. etcd also has deleted ones until it is compacted.
    pub mirrors: Vec<Mirror>,
    /// Whether a webhook or admission policy may change pods. It would change a mirror pod, but not the pod that runs.
    pub mutates_pods: bool,
    /// The versions of the kubelet and the container runtime, by node and file name.
    pub versions: IndexMap<String, IndexMap<String, String>>,
    /// The keys with which stored objects are encrypted, as `PROVIDER:NAME`; `None` if etcd's data was not read.
    pub encryption_keys: Option<Vec<String>>,
    /// kubeadm's `ClusterConfiguration`. It may have secrets.
    pub cluster_configuration: Option<String>,
    /// The `KubeletConfiguration` that kubeadm gives to each node.
    pub kubelet_configuration: Option<String>,
}

/// What is known about a host's past. All but the record is collected only for a host that needs a repair.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Evidence {
    /// The record in the state directory.
    pub record: Option<Record>,
    pub objects: std::sync::Arc<Objects>,
    /// `None` if the host was not searched, or the search timed out.
    pub data_directories: Option<Vec<DataDirectory>>,
    /// When the kubelet last renewed its Lease, in seconds since 1970 by the host's clock; 0 if it has none.
    pub heartbeat: Option<i64>,
    /// The manifests that the host's kubeadm generates from the cluster's configuration.
    pub generated: Vec<PodSpec>,
    /// The files of the kubelet's and the runtime's packages that differ from what was installed.
    pub modified: Vec<String>,
}
