//! Describes the hosts' files in the newest backup, which a diagnosis compares with and a repair restores from.

use super::manifest::PodManifest;
use crate::kube::ca_key::CaKey;
use crate::kube::last_ran::{File, Record};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use std::path::{Component, Path, PathBuf};

/// How many links a path may lead through, as in Linux.
const MOST_LINKS: usize = 40;

/// The decrypted files of one backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedFiles {
    /// When the backup started, in seconds since 1970.
    pub taken_at: i64,
    /// The archives by inventory name.
    pub hosts: IndexMap<String, HostArchive>,
    /// The binaries of a control plane. They are large, so they are decrypted only if a host lacks a binary or image.
    pub programs: Vec<HostArchive>,
    /// The paths of the archives of images by their hosts, on the same condition. A control plane's is the first.
    pub images: IndexMap<String, String>,
    /// The CA keys among the hosts' files.
    #[serde(skip)]
    pub ca_keys: Vec<CaKey>,
}

/// The files of one host in a backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostArchive {
    /// The path of the tar file on this machine.
    pub path: String,
    /// The host's address at the time of the backup.
    pub address: Option<String>,
    /// The absolute paths of the links, and of the files that are not empty.
    pub files: Vec<String>,
    /// The static pod manifests among `files`.
    pub manifests: Vec<PodManifest>,
    /// The small ones among `files`, by path. A link has the content of its target.
    #[serde(skip)]
    pub contents: IndexMap<String, File>,
    /// Every entry, with its target if it is a symbolic link.
    #[serde(skip)]
    pub entries: IndexMap<PathBuf, Option<PathBuf>>,
    /// What the host last ran before the backup.
    #[serde(skip)]
    pub record: Option<Record>,
    /// The architecture of its binaries, as `uname -m` prints it; `None` if that is not known.
    #[serde(skip)]
    pub machine: Option<String>,
}

impl HostArchive {
    /// Returns the manifest of each static pod. Copies of a manifest or its directory have longer paths.
    pub fn pods(&self) -> impl Iterator<Item = &PodManifest> {
        let pods = || self.manifests.iter().filter(|it| it.error.is_none());
        let first = pods().min_by_key(|it| (it.name != "kube-apiserver", it.path.len()));
        let directory = first.and_then(|it| Path::new(&it.path).parent());
        let own = pods().filter(move |it| Path::new(&it.path).parent() == directory);
        own.clone().filter(move |pod| {
            own.clone().all(|it| it.name != pod.name || it.path.len() >= pod.path.len())
        })
    }

    /// Whether the host's etcd was a static pod with kubeadm's manifest.
    pub fn has_etcd_pod(&self) -> bool {
        let mut manifests = self.pods().filter(|pod| pod.name == "etcd");
        manifests.any(|etcd| etcd.flags.contains_key("data-dir"))
            || self.record.as_ref().is_some_and(|record| record.pods.contains_key("etcd"))
    }

    /// Whether `path` exists on a host that has only this archive.
    pub fn has(&self, path: &str) -> bool {
        self.real_path(path).is_some_and(|path| self.entries.contains_key(&path))
    }

    /// Returns a path without the archive's links; `None` if they form a loop.
    pub fn real_path(&self, path: &str) -> Option<PathBuf> {
        self.resolve(Path::new(path), MOST_LINKS)
    }

    /// Follows up to so many of the archive's `links`.
    fn resolve(&self, path: &Path, links: usize) -> Option<PathBuf> {
        let (mut real, mut rest) = (PathBuf::new(), path.components());
        while let Some(part) = rest.next() {
            if part == Component::ParentDir {
                real.pop();
            } else if let Some(Some(target)) = self.entries.get(&real.join(part)) {
                return self.resolve(&real.join(target).join(rest), links.checked_sub(1)?);
            } else {
                real.push(part);
            }
        }
        Some(real)
    }
}
