//! Describes the hosts' files in the newest backup, which a diagnosis compares with and a repair restores from.

use super::facts::PodManifest;
use crate::cluster::kube::last_ran::{File, Record};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

/// The decrypted files of one backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedFiles {
    /// When the backup started, in seconds since 1970.
    pub(crate) taken_at: i64,
    /// The archives by inventory name.
    pub(crate) hosts: IndexMap<String, HostArchive>,
    /// The binaries of a control plane. They are large, so they are decrypted only if a host lacks a binary or image.
    pub(crate) programs: Vec<HostArchive>,
    /// The path of the archive with its images, on the same condition.
    pub(crate) images: Option<String>,
}

/// The files of one host in a backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HostArchive {
    /// The path of the tar file on this machine.
    pub(crate) path: String,
    /// The host's address at the time of the backup.
    pub(crate) address: Option<String>,
    /// The absolute paths of the links, and of the files that are not empty.
    pub(crate) files: Vec<String>,
    /// The static pod manifests among `files`.
    pub(crate) manifests: Vec<PodManifest>,
    /// The small ones among `files`, by path. A link has the content of its target.
    #[serde(skip)]
    pub(crate) contents: IndexMap<String, File>,
    /// What the host last ran before the backup.
    #[serde(skip)]
    pub(crate) record: Option<Record>,
}
