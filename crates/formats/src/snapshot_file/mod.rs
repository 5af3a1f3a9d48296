//! Validates a snapshot file on this machine before it is used.
//!
//! etcd's own `snapshot status` misses flipped bytes, so the trailing digest is recomputed here. The content is read
//! with a small bbolt reader that treats its input as untrusted.

pub mod bolt;
mod look_alike;
mod passing;
pub mod zipped;

#[cfg(test)]
mod tests;

pub use passing::Digests;
pub use passing::PassingDigest;
pub use rrecover_base::etcd_data::SnapshotFile;

use rrecover_base::etcd_data::DataTime;
use std::fs::File;
use std::io::{ErrorKind, Read};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// SHA-256's length: what `etcdctl snapshot save` appends to the database.
const DIGEST_BYTES: u64 = 32;
/// A database is whole pages; a rest of exactly [`DIGEST_BYTES`] means that the digest is there.
const ALIGNMENT: u64 = 512;

/// Why a file cannot be restored from. [`SnapshotError::way_out`] says what to do about it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// There is no such file.
    #[error("there is no snapshot `{path}`")]
    Missing {
        /// The path.
        path: String,
    },
    /// It begins like a snapshot and ends too early.
    #[error("`{path}` is only the first part of a snapshot: the file ends after {bytes} bytes{}", needs(*.needed))]
    Truncated {
        /// The path.
        path: String,
        /// Its size.
        bytes: u64,
        /// The size that the database in it should have, when it says so.
        needed: Option<u64>,
    },
    /// Its bytes are not those that were written.
    #[error(
        "the snapshot `{path}` is damaged: the stored digest is {expected}, but the content hashes to {found}"
    )]
    Digest {
        /// The path.
        path: String,
        /// The digest at its end, hexadecimal.
        expected: String,
        /// The digest of what stands before, hexadecimal.
        found: String,
    },
    /// It is something else.
    #[error("`{path}` is not an etcd snapshot: {reason}")]
    NotASnapshot {
        /// The path.
        path: String,
        /// What gives it away.
        reason: String,
        /// What to do with such a file, where that is known.
        way_out: Option<String>,
    },
    /// It cannot be read.
    #[error("cannot read the snapshot `{path}`: {reason}")]
    Unreadable {
        /// The path.
        path: String,
        /// What the system said.
        reason: String,
    },
}

fn needs(needed: Option<u64>) -> String {
    needed.map_or_default(|bytes| format!(", but the database needs {bytes}"))
}

impl SnapshotError {
    /// What to do next.
    pub fn way_out(&self) -> String {
        match self {
            Self::Missing { .. } => "check the path: the file must be on this machine".to_owned(),
            Self::Truncated { .. } => {
                "copy or upload the whole file again; this copy cannot be restored".to_owned()
            }
            Self::Digest { .. } => {
                "copy the file again from where it was saved, or use another snapshot".to_owned()
            }
            Self::NotASnapshot { way_out: Some(way_out), .. } => way_out.clone(),
            Self::NotASnapshot { .. } => {
                "use a file that `etcdctl snapshot save` wrote, or one from a backup: see \
                 `rrecover backup fetch --help`"
                    .to_owned()
            }
            Self::Unreadable { .. } => "check the file's permissions".to_owned(),
        }
    }
}

/// Looks at a snapshot file: size, digests, and what is inside. Reads the file twice, in constant
/// memory; blocks meanwhile.
///
/// A raw copy of `member/snap/db` has no digest: it comes back with `has_digest: false`. Every page of
/// its database is looked at, which finds a torn copy, but no flipped byte in a value. A digest that is
/// there and wrong is an error.
pub fn inspect(path: &Path) -> Result<SnapshotFile, SnapshotError> {
    let name = path.display().to_string();
    let unreadable = |error: std::io::Error| match error.kind() {
        ErrorKind::NotFound => SnapshotError::Missing { path: name.clone() },
        _ => SnapshotError::Unreadable { path: name.clone(), reason: error.to_string() },
    };
    let file = File::open(path).map_err(unreadable)?;
    let metadata = file.metadata().map_err(unreadable)?;
    let not_a_snapshot =
        |reason: String| SnapshotError::NotASnapshot { path: name.clone(), reason, way_out: None };
    if !metadata.is_file() {
        return Err(not_a_snapshot("the path is not a regular file".to_owned()));
    }
    let bytes = metadata.len();
    if bytes == 0 {
        return Err(not_a_snapshot("the file is empty".to_owned()));
    }
    if let Some((what, way_out)) = look_alike::recognize(path, &file).map_err(unreadable)? {
        let (path, way_out) = (name, Some(way_out));
        return Err(SnapshotError::NotASnapshot { path, reason: what, way_out });
    }
    let digests = digests(&file).map_err(unreadable)?;
    let has_digest = has_digest(bytes);
    let database_bytes = if has_digest { bytes - DIGEST_BYTES } else { bytes };

    let mut database = bolt::Database::open(&file, database_bytes)
        .map_err(|error| not_a_snapshot(error.to_string()))?;
    let needed = database.bytes();
    if needed > database_bytes || !(has_digest || bytes % ALIGNMENT == 0) {
        return Err(SnapshotError::Truncated { path: name, bytes, needed: Some(needed) });
    }
    if has_digest && digests.stored != digests.computed {
        return Err(SnapshotError::Digest {
            path: name,
            expected: digests.stored,
            found: digests.computed,
        });
    }
    let content = database.content().map_err(|error| not_a_snapshot(error.to_string()))?;
    if !has_digest {
        let torn = |error| format!("the file is a damaged copy of etcd's database: {error}");
        database.check().map_err(|error| not_a_snapshot(torn(error)))?;
    }
    let renewed = database.last_renewal().ok().flatten();
    let time =
        DataTime { at: renewed.unwrap_or(metadata.mtime()), from_content: renewed.is_some() };
    let members = database.member_records().unwrap_or_default().into_iter();
    Ok(SnapshotFile {
        peer_urls: members.filter(|(_, removed)| !removed).flat_map(|it| it.0.peer_urls).collect(),
        time: Some(time),
        path: name,
        bytes,
        sha256: digests.whole,
        has_digest,
        revision: content.revision,
        total_keys: content.records,
        cluster_version: content.cluster_version,
    })
}

/// Reads a file once, to its end, and computes its digests.
pub fn digests(mut file: &File) -> std::io::Result<Digests> {
    let (mut digest, mut buffer) = (PassingDigest::default(), vec![0; 256 * 1024]);
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(digest.finish()),
            read => digest.add(&buffer[..read]),
        }
    }
}

/// Whether a file of this size ends with a digest; a copied database does not.
pub fn has_digest(bytes: u64) -> bool {
    bytes % ALIGNMENT == DIGEST_BYTES
}

/// The revision of a snapshot, read from a few pages and without checking its digest; `None` if it cannot be read.
pub fn revision_of(path: &Path) -> Option<i64> {
    let file = File::open(path).ok()?;
    let mut database = bolt::Database::open(&file, file.metadata().ok()?.len()).ok()?;
    Some(database.progress().ok()?.revision)
}
