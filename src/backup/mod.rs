//! Creates, stores and opens encrypted, signed backups of everything that is needed to rebuild a control plane.
//!
//! A backup is a directory of a [`Store`] with one object for each part, and a manifest that lists
//! all parts with their checksums. The manifest is signed and is written last: without it there is
//! no backup. A part is compressed with `zstd` and encrypted with `age`, so it can be read without rrecover:
//! `age -d -i KEY PART | zstd -d`.

mod archive;
mod aws;
mod changes;
mod console;
mod containers;
mod create;
mod datastore;
mod download;
mod endpoint;
mod error;
mod failure;
mod host;
mod images;
mod key_file;
mod keys;
mod manifest;
mod object_store;
mod objects;
mod opened;
mod prune;
mod rehearsal;
mod sandbox;
mod saved_files;
mod seal;
pub(crate) mod settings;
mod signature;
mod store;
mod stored;
mod sufficiency;
mod survey;
mod temporary;
mod trial;
mod upload;
mod verify;

pub use self::object_store::Access;
pub use archive::Archive;
pub(crate) use changes::{
    Burst, Entry, EtcdHosts, Follower, Log, Point, Replay, Shown, recorded, time, utc,
};
pub(crate) use console::{Console, newest};
pub use containers::commands;
pub(crate) use create::{BackupCreator, Tag};
pub(crate) use download::{complete, download};
pub use error::BackupError;
pub(crate) use failure::is_wrong_key;
pub use host::Host;
pub(crate) use key_file::KeyFile;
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
pub use prune::{Listed, Pruned, list, prune};
pub(crate) use prune::{Retention, merge, prune_by};
pub(crate) use rehearsal::Rehearsal;
pub(crate) use sandbox::{ControlPlane, Source};
pub use sandbox::{Material, Twin, TwinError};
pub(crate) use saved_files::{RepairSource, files_in};
pub(crate) use settings::Settings;
pub use signature::{Signer, Trusted, sign};
pub use store::Store;
pub use stored::Backup;
pub(crate) use survey::Survey;
pub(crate) use temporary::{Remover, Temporary};
pub(crate) use verify::{Verification, check_parts, inspect};

#[cfg(test)]
mod tests;
