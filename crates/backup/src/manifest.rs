//! Defines the manifest, which lists a backup's parts, their origin and their checksums.

use super::BackupError;
use rrecover_state::status::Member;
use serde::{Deserialize, Serialize};

/// The version of the manifest's format.
pub const VERSION: u32 = 1;
/// The version of a manifest with a SQLite database, which earlier releases must not take for a snapshot of etcd.
pub(super) const WITH_SQLITE: u32 = 2;
/// The end of the name of the [`Content::EtcdSnapshot`] that is a SQLite database.
pub(super) const SQLITE: &str = ".sqlite.tar.zst.age";
/// The manifest's object.
pub const MANIFEST: &str = "manifest.json";
/// The signature's object; `ssh-keygen -Y verify` reads it too.
pub const SIGNATURE: &str = "manifest.json.sig";
/// The file next to a backup that holds the result of a successful rehearsal.
pub const REHEARSED: &str = "rehearsed.json";

/// One backup. It names hosts and addresses, and no secret: it can be read without a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    /// [`VERSION`].
    pub version: u32,
    /// The backup's own name, which tells when it was begun.
    pub id: String,
    /// The cluster, as the operator calls it.
    pub cluster: String,
    /// When its snapshot was complete, so that it has no later write; RFC 3339, UTC. Without a snapshot, and in the backups
    /// of earlier releases, when it was begun.
    pub taken_at: String,
    /// The version of the tool that took it.
    pub tool: String,
    /// The UID of its namespace `kube-system`, where an API server said it.
    pub cluster_uid: Option<String>,
    /// Who its hosts were, those that gave nothing included.
    pub hosts: Vec<SavedHost>,
    /// Where the snapshot of etcd is from; `None` when there is none in it.
    pub etcd: Option<EtcdSource>,
    /// Every part.
    pub parts: Vec<Part>,
    /// What should be in it and is not.
    pub missing: Vec<Missing>,
}

/// A host as it was called then: a new one may have another address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedHost {
    /// The inventory's name.
    pub host: String,
    /// Its node's name in Kubernetes, when it was to be one.
    pub node: Option<String>,
    /// Where others reached it, when the inventory said so.
    pub address: Option<String>,
}

/// The member that was saved, and its cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EtcdSource {
    /// The member's host.
    pub host: String,
    /// etcd's version, which has to restore it.
    pub version: String,
    /// The cluster's id, hexadecimal.
    pub cluster_id: String,
    /// The revision just before; the snapshot has this one or a later one.
    pub revision: i64,
    /// Whether there was a quorum. Without one, the last writes of others may be missing.
    pub quorum: bool,
    /// Who the members were.
    pub members: Vec<Member>,
}

/// One object of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Part {
    /// The object's name.
    pub name: String,
    /// The host that it was saved from.
    pub host: String,
    /// What it is.
    pub content: Content,
    /// Its size when it is open.
    pub bytes: u64,
    /// SHA-256 of that, hexadecimal.
    pub sha256: String,
    /// Its size in the store.
    pub stored_bytes: u64,
    /// SHA-256 of that, hexadecimal: damage is found without a key.
    pub stored_sha256: String,
}

/// What a part is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Content {
    /// A snapshot as `etcdctl snapshot save` writes it; for a server with SQLite, a `tar` of its database.
    EtcdSnapshot,
    /// What etcd holds for its old API, a `tar` of a data directory.
    EtcdV2,
    /// A `tar` of the host's files, from its root.
    Files,
    /// The host's packages with their versions, one a line.
    Packages,
    /// How its containers were started that no kubelet starts, as `docker inspect` tells it.
    Containers,
    /// A `tar` of the programs, units and settings that make a host a node and a member.
    Programs,
    /// The images of the host's containers.
    Images,
}

impl Content {
    /// How an object of it is called.
    pub fn object(self, host: &str) -> String {
        let kind = match self {
            Self::EtcdSnapshot => "etcd.db",
            Self::EtcdV2 => "etcd-v2.tar",
            Self::Files => "files.tar",
            Self::Packages => "packages.txt",
            Self::Containers => "containers.json",
            Self::Programs => "programs.tar",
            Self::Images => "images.tar",
        };
        format!("{host}.{kind}.zst.age")
    }

    /// In words.
    pub fn words(self) -> &'static str {
        match self {
            Self::EtcdSnapshot => "etcd's snapshot",
            Self::EtcdV2 => "etcd's v2 data",
            Self::Files => "the files",
            Self::Packages => "the package list",
            Self::Containers => "the container definitions",
            Self::Programs => "the binaries",
            Self::Images => "the container images",
        }
    }
}

/// A host that gave nothing, or not all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Missing {
    /// The host.
    pub host: String,
    /// Why.
    pub reason: String,
}

impl Manifest {
    /// Whether a host was only a load balancer. No other host may get its binaries, which would serve the API's port.
    /// It was neither a node nor a member, and its binaries never come first.
    pub(super) fn is_balancer(&self, host: &str) -> bool {
        let first = self.parts.iter().find(|part| part.content == Content::Programs);
        first.is_some_and(|part| part.host != host)
            && self
                .hosts
                .iter()
                .any(|it| it.host == host && it.node.is_none() && it.address.is_none())
    }

    /// Reads the manifest that lies in the backup `id` of `cluster`; that of another is refused.
    pub fn read(text: &[u8], id: &str, cluster: &str) -> Result<Self, BackupError> {
        let manifest = Self::parse(text, id)?;
        for (found, wanted) in [(&manifest.cluster, cluster), (&manifest.id, id)] {
            if found != wanted {
                return Err(BackupError::Foreign {
                    id: id.to_owned(),
                    found: found.clone(),
                    wanted: wanted.to_owned(),
                });
            }
        }
        Ok(manifest)
    }

    /// Reads a manifest, whosever it is. `id` is where it lies, for errors.
    pub(super) fn parse(text: &[u8], id: &str) -> Result<Self, BackupError> {
        let wrong = |reason: String| BackupError::Manifest { id: id.to_owned(), reason };
        let value: serde_json::Value =
            serde_json::from_slice(text).map_err(|error| wrong(error.to_string()))?;
        if value["version"] != VERSION && value["version"] != WITH_SQLITE {
            let reason = format!(
                "the format version is {}, but this rrecover reads up to version {WITH_SQLITE}",
                value["version"]
            );
            return Err(wrong(reason));
        }
        let manifest: Self =
            serde_json::from_value(value).map_err(|error| wrong(error.to_string()))?;
        // Parts are opened into files of their names.
        let leads_out =
            |name: &&String| name.starts_with('/') || name.split('/').any(|one| one == "..");
        match manifest.parts.iter().map(|part| &part.name).find(leads_out) {
            Some(name) => {
                Err(wrong(format!("the path of part `{name}` points outside the backup")))
            }
            None => Ok(manifest),
        }
    }

    /// When it was taken, in seconds since 1970.
    pub fn taken(&self) -> i64 {
        self.taken_at.parse().map_or(0, jiff::Timestamp::as_second)
    }

    /// Why parts that were asked for are not in the backup; `None` if it is complete.
    pub fn gaps(&self) -> Option<String> {
        let reasons: Vec<&str> = self.missing.iter().map(|one| one.reason.as_str()).collect();
        (!reasons.is_empty()).then(|| reasons.join("; "))
    }

    /// The manifest as it is signed and kept.
    pub fn text(&self) -> Result<Vec<u8>, BackupError> {
        serde_json::to_vec_pretty(self).map_err(|error| BackupError::Manifest {
            id: self.id.clone(),
            reason: error.to_string(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest() -> Manifest {
        Manifest {
            version: VERSION,
            id: "01J".to_owned(),
            cluster: "prod".to_owned(),
            taken_at: "2030-01-01T00:00:00Z".to_owned(),
            tool: "0".to_owned(),
            cluster_uid: None,
            hosts: Vec::new(),
            etcd: None,
            parts: Vec::new(),
            missing: Vec::new(),
        }
    }

    #[test]
    fn what_was_written_is_read_where_it_belongs_and_nowhere_else() {
        let text = manifest().text().unwrap();
        assert_eq!(Manifest::read(&text, "01J", "prod").unwrap(), manifest());
        let error = Manifest::read(&text, "01J", "dev").unwrap_err().to_string();
        assert_eq!(error, "the manifest in `01J` belongs to `prod`, not `dev`");
        assert!(matches!(Manifest::read(&text, "01K", "prod"), Err(BackupError::Foreign { .. })));
    }

    #[test]
    fn a_part_whose_name_leads_out_of_the_backup_is_refused() {
        let read = |name: &str| {
            let mut value = serde_json::to_value(manifest()).unwrap();
            value["parts"] = serde_json::json!([{
                "name": name, "host": "a", "content": "etcd_snapshot",
                "bytes": 0, "sha256": "", "stored_bytes": 0, "stored_sha256": "",
            }]);
            Manifest::read(value.to_string().as_bytes(), "01J", "prod")
        };
        read("a.etcd.db.zst.age").unwrap();
        for name in ["../.profile", "/etc/cron.d/a", "a/../../b"] {
            assert!(read(name).unwrap_err().to_string().contains("points outside"), "{name}");
        }
    }

    #[test]
    fn another_format_and_unknown_keys_are_refused() {
        let newer = Manifest { version: WITH_SQLITE + 1, ..manifest() }.text().unwrap();
        let error = Manifest::read(&newer, "01J", "prod").unwrap_err().to_string();
        assert!(
            error.contains("the format version is 3, but this rrecover reads up to version 2"),
            "{error}"
        );
        let mut value = serde_json::to_value(manifest()).unwrap();
        value["surprise"] = true.into();
        let error = Manifest::read(value.to_string().as_bytes(), "01J", "prod").unwrap_err();
        assert!(error.to_string().contains("surprise"), "{error}");
    }
}
