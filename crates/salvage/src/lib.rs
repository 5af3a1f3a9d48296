//! Builds a sound database from a copy of a datastore's damaged files, and says what it may lack.
//!
//! The input is untrusted and is never written to. Values stay in their files, so memory grows with the number of keys
//! and revisions, and not with their size. `docs/decisions/0039-salvage.md` explains the evidence.

pub mod etcd;
mod report;
pub mod sqlite;
#[cfg(test)]
mod testing;
mod value;

pub use report::{Certainty, Report};

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

/// What is damaged, and what the new database is made of.
#[derive(Debug, Default)]
pub struct Salvaged {
    /// The damage that was found.
    pub damage: Damage,
    /// The sources of the new database, such as `the write-ahead log`.
    pub source: String,
    /// Why acknowledged writes may be missing; `None` if the salvage is exact.
    pub doubt: Option<String>,
    /// The last revision that the files show.
    pub revision: i64,
    /// The Raft term and index of the log's last entry; zeros for SQLite.
    pub last_entry: (u64, u64),
    /// The objects of the new database, and those that are known to be missing.
    pub report: Report,
}

/// What is wrong with a datastore's files, each as a clause; `None` if nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Damage {
    /// What is wrong with the database.
    pub database: Option<String>,
    /// What is wrong with its write-ahead log.
    pub log: Option<String>,
}

/// What the caller chooses.
#[derive(Clone, Copy)]
pub struct Options<'a> {
    /// The prefixes of keys that a salvage with holes leaves out.
    pub omit: &'a [String],
    /// Receives the number of bytes that were read or written since its last call.
    pub progress: &'a dyn Fn(u64),
}

impl Default for Options<'_> {
    fn default() -> Self {
        Self { omit: &[], progress: &|_| () }
    }
}

impl Options<'_> {
    fn omits(&self, key: &[u8]) -> bool {
        self.omit.iter().any(|prefix| key.starts_with(prefix.as_bytes()))
    }
}

/// Why no database was written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The files have no key.
    #[error("nothing can be salvaged: {}", .0.database.as_deref().unwrap_or("there is no key"))]
    Nothing(Damage),
    /// A failure on this machine, which says nothing about the files.
    #[error(transparent)]
    Local(#[from] std::io::Error),
}

/// An open file that reads as zeros past its end, like the part of a file that was never written.
struct Input {
    file: Option<File>,
    bytes: u64,
}

impl Input {
    /// A file that does not exist is empty.
    fn open(path: &Path) -> std::io::Result<Self> {
        match File::open(path) {
            Ok(file) => Ok(Self { bytes: file.metadata()?.len(), file: Some(file) }),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                Ok(Self { file: None, bytes: 0 })
            }
            Err(error) => Err(error),
        }
    }

    fn read(&self, offset: u64, length: usize) -> std::io::Result<Vec<u8>> {
        let mut buffer = vec![0; length];
        let left = usize::try_from(self.bytes.saturating_sub(offset)).unwrap_or(length);
        if let Some(file) = &self.file {
            file.read_exact_at(&mut buffer[..length.min(left)], offset)?;
        }
        Ok(buffer)
    }

    /// Describes a file in which no page of a database was found.
    fn is_no_database(&self, kind: &str) -> String {
        match self.bytes {
            0 => "the database is missing or empty".to_owned(),
            bytes => format!("the database file has {bytes} bytes, but no readable page of {kind}"),
        }
    }
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.chunks(512).all(|part| *part == [0; 512][..part.len()])
}

/// Returns `1 page` or `2 pages`.
fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
