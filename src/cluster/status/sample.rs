//! Compares samples of members' key-value stores to detect diverged data.

use serde::{Deserialize, Serialize};

/// One member's revisions and hashes, sampled at the same time as those of the other members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataSample {
    /// Its revisions, oldest first.
    pub revisions: Vec<RevisionSample>,
    /// Its hashes, oldest first. There are several if the members did not agree at once.
    pub hashes: Vec<HashSample>,
    /// Why the hash was not requested; `None` if it was, even if the request failed.
    pub hash_skipped: Option<String>,
    /// Whether the hash was skipped only because of the database's size, so that a longer probe can get it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hash_postponed: bool,
}

/// A revision and the log indexes that enclose it. etcd does not read revision and index atomically, so under writes
/// a single status may pair a revision with the wrong index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevisionSample {
    /// The revision.
    pub revision: i64,
    /// The applied index before the revision was read: the revision includes all entries up to it.
    pub applied_index: u64,
    /// The committed index after the revision was read: the revision includes no entry after it.
    pub committed_index: u64,
}

/// The answer to `HashKV`. Hashes are comparable only if both revisions are equal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashSample {
    /// The revision up to which the store was hashed.
    pub revision: i64,
    /// The store's compaction revision at the time of hashing.
    pub compact_revision: i64,
    /// The hash.
    pub hash: u64,
}

impl RevisionSample {
    /// Whether it has a lower revision than `other`, although it includes every log entry that `other` can include.
    fn lacks_writes_of(&self, other: &Self) -> bool {
        self.applied_index >= other.committed_index && self.revision < other.revision
    }
}

impl DataSample {
    /// Describes how this member's data differs from that of the member `name`; `None` if no difference is certain.
    pub(in crate::cluster) fn difference(&self, other: &Self, name: &str) -> Option<String> {
        let mut pairs =
            self.revisions.iter().flat_map(|own| other.revisions.iter().map(move |it| (own, it)));
        if let Some((own, theirs)) =
            pairs.find(|(own, theirs)| own.lacks_writes_of(theirs) || theirs.lacks_writes_of(own))
        {
            let (own, theirs) = (own.revision, theirs.revision);
            return Some(format!(
                "the same log entries gave it revision {own}, and {name} revision {theirs}"
            ));
        }
        let (own, theirs) = self.comparable(other).filter(|(own, theirs)| own != theirs)?;
        Some(format!(
            "at revision {} it has the hash {}, and {name} has {}",
            own.revision, own.hash, theirs.hash
        ))
    }

    pub(in crate::cluster) fn differs(&self, other: &Self) -> bool {
        self.difference(other, "").is_some()
    }

    /// Whether the two members have the same hash at the same revision.
    pub(crate) fn same_hash(&self, other: &Self) -> bool {
        self.comparable(other).is_some_and(|(own, theirs)| own == theirs)
    }

    /// Returns the newest pair of hashes, one from each member, that cover the same revisions.
    fn comparable(&self, other: &Self) -> Option<(HashSample, HashSample)> {
        let range = |one: &HashSample| (one.revision, one.compact_revision);
        self.hashes.iter().rev().find_map(|own| {
            Some((*own, *other.hashes.iter().rfind(|theirs| range(theirs) == range(own))?))
        })
    }
}
