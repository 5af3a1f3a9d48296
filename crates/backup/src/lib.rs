//! Creates, stores and opens encrypted, signed backups of everything that is needed to rebuild a control plane.
//!
//! A backup is a directory of a [`Store`] with one object for each part, and a manifest that lists
//! all parts with their checksums. The manifest is signed and is written last: without it there is
//! no backup. A part is compressed with `zstd` and encrypted with `age`, so it can be read without rrecover:
//! `age -d -i KEY PART | zstd -d`.
#![expect(missing_docs, reason = "some older items have none")]
#![cfg_attr(all(test, not(feature = "test-hosts")), allow(dead_code, unused_imports))]

mod archive;
mod aws;
mod binaries;
mod ca_keys;
mod changes;
mod console;
mod containers;
mod create;
mod datastore;
mod download;
mod encryption;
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
mod roles;
mod sandbox;
mod saved_files;
pub mod settings;
mod signature;
mod store;
mod stored;
mod sufficiency;
mod survey;
mod temporary;
mod trial_restore;
mod upload;
mod verify;

pub use self::object_store::Access;
pub use archive::Archive;
pub use binaries::{BorrowedEtcd, binaries_next_to};
pub use ca_keys::fetch_older_keys;
pub use changes::{
    Burst, Entry, EtcdHosts, Follower, Log, Point, Replay, Shown, recorded, time, utc,
};
pub use console::{Console, Meter, Silent, newest};
pub use containers::commands;
pub use create::{BackupCreator, Tag};
pub use download::{complete, download};
pub use error::BackupError;
pub use failure::is_wrong_key;
pub use host::Host;
pub use key_file::KeyFile;
pub use keys::NewKeys;
pub use keys::{Identities, Recipients};
pub use manifest::{
    Content, EtcdSource, MANIFEST, Manifest, Missing, Part, REHEARSED, SIGNATURE, SavedHost,
    VERSION,
};
pub use objects::ObjectRestore;
pub use objects::{
    Api, Chosen, Comparison, Difference, Inventory, Kind, Living, Object, ReadError, Selection,
    kinds,
};
pub use opened::opened;
pub use opened::{manifest_in, manifest_of};
pub use prune::{Listed, Pruned, list, prune};
pub use prune::{Retention, merge, prune_by};
pub use rehearsal::Rehearsal;
pub use sandbox::{ControlPlane, Replayed, Source};
pub use sandbox::{Material, Twin, TwinError};
pub use saved_files::{RepairSource, files_in, list as archive_of};
pub use settings::Settings;
pub use signature::{ManifestAuthor, Trusted, sign};
pub use store::Store;
pub use stored::Backup;
pub use survey::Survey;
pub use temporary::{Remover, Temporary};
pub use trial_restore::TrialError;
pub use verify::{Verification, check_parts, inspect};

#[cfg(test)]
mod tests;
