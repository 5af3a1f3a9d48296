//! Defines the errors of stores, keys and backups.

/// What is wrong with a store, a key or a backup.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BackupError {
    /// The store cannot be used.
    #[error("the store `{place}` cannot be used: {reason}")]
    Store {
        /// What the operator named, without secrets.
        place: String,
        /// What it said.
        reason: String,
    },
    /// The storage does not answer, or no longer does.
    #[error("the store `{place}` does not answer: {reason}")]
    Away {
        /// What the operator named, without secrets.
        place: String,
        /// What was tried, for how long, and what the system said.
        reason: String,
    },
    /// A key cannot be used.
    #[error("cannot use the key `{key}`: {reason}")]
    Key {
        /// The file, or the public key.
        key: String,
        /// What is wrong.
        reason: String,
    },
    /// There is nothing to choose from.
    #[error("there is no complete backup of `{cluster}`")]
    None {
        /// The cluster.
        cluster: String,
    },
    /// There is no such backup, or it was never finished.
    #[error("there is no backup `{id}`: no manifest was found")]
    NoManifest {
        /// The backup.
        id: String,
    },
    /// The manifest cannot be read.
    #[error("the manifest of `{id}` cannot be read: {reason}")]
    Manifest {
        /// The backup.
        id: String,
        /// What is wrong.
        reason: String,
    },
    /// The manifest is not what somebody trusted has signed.
    #[error("the manifest of `{id}` can't be trusted: {reason}")]
    Signature {
        /// The backup.
        id: String,
        /// Who signed it, or what is wrong.
        reason: String,
    },
    /// The manifest belongs to something else.
    #[error("the manifest in `{id}` belongs to `{found}`, not `{wanted}`")]
    Foreign {
        /// Where it lies.
        id: String,
        /// What it says.
        found: String,
        /// What it should say.
        wanted: String,
    },
    /// A part is not what the manifest says.
    #[error("the part `{name}` {reason}")]
    Part {
        /// The object.
        name: String,
        /// What is wrong.
        reason: String,
    },
    /// A part cannot be written here; the backup may be good.
    #[error("the part `{name}` cannot be written on this machine: {reason}")]
    Unwritten {
        /// The object.
        name: String,
        /// What the system said.
        reason: String,
    },
    /// No key opens a part.
    #[error("the part `{name}` is not encrypted for the given key")]
    WrongKey {
        /// The object.
        name: String,
    },
    /// What was to be saved did not come.
    #[error("{what} of `{host}` could not be saved: {reason}")]
    Source {
        /// The host.
        host: String,
        /// What of it.
        what: &'static str,
        /// What went wrong.
        reason: String,
    },
}

impl BackupError {
    /// Whether the store is at fault: nothing is known of the backup then.
    pub fn is_of_store(&self) -> bool {
        matches!(self, Self::Store { .. } | Self::Away { .. })
    }

    /// Whether it proves that a backup was cut off or is damaged. One that this version cannot read is neither.
    pub fn is_damage(&self) -> bool {
        matches!(self, Self::NoManifest { .. } | Self::Signature { .. } | Self::Part { .. })
    }
}
