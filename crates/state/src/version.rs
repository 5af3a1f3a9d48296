//! Parses etcd versions, and determines which features a version supports.

use std::fmt;

/// The version of an etcd binary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Version {
    /// The major version: 3 in `3.5.16`.
    pub major: u32,
    /// The minor version: 5 in `3.5.16`.
    pub minor: u32,
    /// The patch version: 16 in `3.5.16`; 0 if it is omitted.
    pub patch: u32,
}

impl Version {
    /// Parses `3.5.16`, ignoring a suffix such as `-rc.1`; `None` if the text is not a version.
    pub fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.trim().trim_start_matches('v').splitn(3, '.');
        let major = numbers.next()?.parse().ok()?;
        let minor = numbers.next()?.parse().ok()?;
        let patch = match numbers.next() {
            None => 0,
            Some(text) => {
                let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
                text[..end].parse().ok()?
            }
        };
        Some(Self { major, minor, patch })
    }

    /// Whether two versions have the same major and minor number. Data is never restored across minor versions.
    pub fn same_minor(self, other: Self) -> bool {
        (self.major, self.minor) == (other.major, other.minor)
    }

    /// Whether members can safely join as learners. True from 3.4 on, except for 3.5.1 to 3.5.19. Those versions do not
    /// persist a learner's promotion, which breaks the upgrade to 3.6. Later versions repair an affected database,
    /// regardless of how new members join.
    pub fn promotes_learners(self) -> bool {
        let forgets = (self.major, self.minor) == (3, 5) && (1..=19).contains(&self.patch);
        (self.major, self.minor) >= (3, 4) && !forgets
    }

    /// Whether the member list in the database may be wrong in this version. etcd 3.6 relies on that list. A 3.4
    /// restore leaves old members in it, and 3.5.1 to 3.5.19 do not persist learner promotions. From 3.5.26 on, etcd
    /// repairs the list at each start, but may leave a member listed as removed.
    pub fn may_store_others(self) -> bool {
        matches!((self.major, self.minor), (3, 4 | 5))
    }

    /// Whether this version can bump the revision during a restore.
    pub fn bumps_revision(self) -> bool {
        match (self.major, self.minor) {
            (3, 4) => self.patch >= 27,
            (3, 5) => self.patch >= 10,
            newer => newer >= (3, 6),
        }
    }

    /// Whether this version's `etcdctl` can still restore snapshots.
    pub fn etcdctl_restores(self) -> bool {
        (self.major, self.minor) < (3, 6)
    }

    /// Whether this version comes with `etcdutl`.
    pub fn has_etcdutl(self) -> bool {
        (self.major, self.minor) >= (3, 5)
    }

    /// Returns the major and minor version, such as `3.5`.
    pub fn short(self) -> String {
        format!("{}.{}", self.major, self.minor)
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}
