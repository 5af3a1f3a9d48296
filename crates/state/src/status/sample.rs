//! Compares samples of members' key-value stores to detect diverged data.

use serde::{Deserialize, Serialize};

/// One member's revisions and hashes, sampled at the same time as those of the other members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataSample {
    /// The member's sampled revisions, oldest first.
    pub revisions: Vec<RevisionSample>,
    /// The member's sampled hashes, oldest first. There are several if the members' first samples did not match.
    pub hashes: Vec<HashSample>,
    /// Why the probe skipped the hash; `None` if the hash was requested, even if the request failed.
    pub hash_skipped: Option<String>,
    /// Whether the hash was skipped only because the database is large. A probe with more time can then get the hash.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hash_postponed: bool,
}

/// A revision, with the raft indexes read before and after it. etcd does not read revision and index atomically, so
/// during writes a single status response may pair a revision with the wrong index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevisionSample {
    /// The revision of the member's key-value store.
    pub revision: i64,
    /// The applied index before the revision was read: the revision includes all entries up to it.
    pub applied_index: u64,
    /// The committed index after the revision was read: the revision includes no entry after it.
    pub committed_index: u64,
}

/// The response to etcd's `HashKV`. Two hashes are comparable only if `revision` and `compact_revision` both match.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HashSample {
    /// The revision up to which the store was hashed.
    pub revision: i64,
    /// The store's compaction revision at the time of hashing.
    pub compact_revision: i64,
    /// The hash of the key-value store.
    pub hash: u64,
}

impl RevisionSample {
    /// Whether this sample has a lower revision than `other`, although it has applied every entry that `other` has.
    fn lacks_writes_of(&self, other: &Self) -> bool {
        self.applied_index >= other.committed_index && self.revision < other.revision
    }
}

impl DataSample {
    /// Describes how this member's data differs from that of the member `name`; `None` if no difference is certain.
    pub fn difference(&self, other: &Self, name: &str) -> Option<String> {
        let mut pairs =
            self.revisions.iter().flat_map(|own| other.revisions.iter().map(move |it| (own, it)));
        if let Some((own, theirs)) =
            pairs.find(|(own, theirs)| own.lacks_writes_of(theirs) || theirs.lacks_writes_of(own))
        {
            let (own, theirs) = (own.revision, theirs.revision);
            return Some(format!(
                "the same log entries gave this member revision {own}, and {name} revision {theirs}"
            ));
        }
        let (own, theirs) = self.comparable(other).filter(|(own, theirs)| own != theirs)?;
        Some(format!(
            "at revision {} this member has the hash {}, and {name} has {}",
            own.revision, own.hash, theirs.hash
        ))
    }

    pub fn differs(&self, other: &Self) -> bool {
        self.difference(other, "").is_some()
    }

    /// Whether the two members have the same hash at the same revision.
    pub fn same_hash(&self, other: &Self) -> bool {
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
