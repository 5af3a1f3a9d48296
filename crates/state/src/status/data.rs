//! Defines a member's data directory, and what earlier runs have left next to it.

use serde::{Deserialize, Serialize};

/// The data directory on one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataDir {
    /// The path of the data directory.
    pub path: String,
    /// The target of `path`, if that is a symbolic link.
    #[serde(default)]
    pub target: Option<String>,
    /// What the data directory contains.
    pub content: DataContent,
    /// Whether the directory is a mount point (a dedicated disk). A mount point cannot be renamed or removed.
    pub mount_point: bool,
    /// Whether the directory's file system is mounted read-only.
    pub read_only: bool,
    /// The free space on the directory's file system, in bytes; `None` if `df` has failed.
    pub free_bytes: Option<u64>,
    /// The size of that file system, in bytes.
    #[serde(default)]
    pub size_bytes: Option<u64>,
}

impl DataDir {
    /// Whether the file system is known to have this many bytes free.
    pub fn has_free(&self, bytes: u64) -> bool {
        self.free_bytes.is_some_and(|free| free >= bytes)
    }

    /// Returns the free bytes and the size of the file system, if both are known. Earlier releases stored an unknown
    /// size as 0.
    pub fn space(&self) -> Option<(u64, u64)> {
        self.free_bytes.zip(self.size_bytes.filter(|size| *size > 0))
    }

    /// Returns the directory that a recovery moves: `path`, or its target if `path` is a symbolic link.
    pub fn directory(&self) -> &str {
        self.target.as_deref().unwrap_or(&self.path)
    }
}

/// The directories that a run creates for etcd's data: each one's variable in the scripts, and the label in its name.
pub const WORKING_DIRECTORIES: [(&str, &str); 5] = [
    ("aside", "rrecover"),
    ("new", "new"),
    ("trial", "trial"),
    ("scratch", "scratch"),
    ("undone", "undone"),
];

/// Returns the path of a run's working directory. It is next to the data directory, or inside a data directory that is
/// a mount point and so cannot be renamed. Both places are on the data's disk, so every move is a rename.
pub fn beside_data(directory: &str, mount_point: bool, what: &str, run: &str) -> String {
    let joint = if mount_point { '/' } else { '.' };
    format!("{directory}{joint}{what}-{run}")
}

/// What a data directory holds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum DataContent {
    /// There is no such directory.
    #[default]
    Missing,
    /// The directory exists, but has no member data.
    Empty,
    /// The directory has `member/snap/db` and the write-ahead log.
    Present {
        /// The size of `member/snap/db` in bytes.
        db_bytes: u64,
        /// The revision in the database file. `None` if the member answers, or if the file could not be read in time.
        #[serde(default)]
        revision: Option<i64>,
    },
    /// The member data is incomplete or unreadable.
    Damaged {
        /// What is missing or wrong.
        reason: String,
    },
}

/// A directory that an earlier run left on a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leftover {
    /// The path of the directory.
    pub path: String,
    /// Whether the directory holds old data that was moved aside, or restored data that is not installed yet.
    pub kind: LeftoverKind,
    /// The ID of the run that left the directory.
    pub run: String,
}

/// The record that a restore writes on its host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreRecord {
    /// The restored cluster's token, which contains the run's ID.
    pub token: String,
    /// When the restored data was moved into place, in seconds since 1970 by the host's clock.
    pub at: i64,
    /// The hexadecimal SHA-256 of the restored snapshot file; `None` if the restore used the host's own data.
    pub snapshot: Option<String>,
    /// Whether the member was restored as the only member. Otherwise it needs the others for quorum.
    #[serde(default = "yes")]
    pub alone: bool,
    /// The members that the restored cluster starts with, as (name, peer URL); empty if they are not recorded.
    #[serde(default)]
    pub members: Vec<(String, String)>,
    /// The amount added to the revision; `None` if it was not recorded, or the snapshot is no longer on the host.
    #[serde(default)]
    pub bump_revision: Option<u64>,
}

fn yes() -> bool {
    true
}

/// The kinds of [`Leftover`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeftoverKind {
    /// `<dir>.rrecover-<run>`: the old data, which a run moved aside and kept.
    Aside,
    /// `<dir>.new-<run>`: fully restored data that is not yet installed as the data directory.
    Restored,
}

impl LeftoverKind {
    /// Returns the suffix for this kind in the names that [`beside_data`] builds.
    pub fn word(self) -> &'static str {
        match self {
            Self::Aside => "rrecover",
            Self::Restored => "new",
        }
    }
}
