//! Backups: what a dead control plane needs, off the cluster, encrypted and signed.
//!
//! A backup is a directory of a [`Store`] with an object for each part and one, the manifest, that
//! names them all with their digests. The manifest is signed and is written last: without it there
//! is no backup. A part is `zstd` in `age`, so that it can be opened without this tool:
//! `age -d -i KEY PART | zstd -d`.

mod archive;
mod aws;
mod changes;
mod console;
mod containers;
mod download;
mod error;
mod failure;
mod found;
mod host;
mod keys;
mod manifest;
mod objects;
mod opened;
mod place;
mod prune;
mod rehearsal;
mod seal;
pub(crate) mod settings;
mod signature;
mod store;
mod taking;
mod temporary;
mod trial;
mod twin;
mod upload;
mod verify;

pub use archive::Archive;
pub(crate) use changes::{Entry, Follower, Log, Point, Replay, moment, recorded};
pub(crate) use console::{Console, newest};
pub use containers::commands;
pub(crate) use download::download;
pub use error::BackupError;
pub use found::Backup;
pub use host::Host;
pub(crate) use keys::NewKeys;
pub use keys::{Identities, Recipients};
pub use manifest::{
    Content, EtcdSource, MANIFEST, Manifest, Missing, Part, REHEARSED, SIGNATURE, SavedHost,
    VERSION,
};
pub(crate) use objects::ObjectRestore;
pub use objects::{
    Api, Chosen, Comparison, Difference, Inventory, Kind, Living, Object, ReadError, Selection,
    kinds,
};
pub use opened::opened;
pub(crate) use opened::{manifest_in, manifest_of};
pub use place::Access;
pub use prune::{Listed, Pruned, list, prune};
pub(crate) use prune::{Retention, prune_by};
pub(crate) use rehearsal::Rehearsal;
pub(crate) use settings::Settings;
pub use signature::{Signer, Trusted, sign};
pub use store::Store;
pub(crate) use taking::{Tag, Taking};
pub(crate) use temporary::Temporary;
pub(crate) use twin::{ControlPlane, Source};
pub use twin::{Material, Twin, TwinError};
pub(crate) use verify::{Verification, check_parts, inspect};

#[cfg(test)]
mod tests;
