//! Defines checkpoints: the number and hash of a journal record, stored outside the journal. A rewritten or truncated
//! journal can have a valid hash chain, but is detected because it lacks the checkpoint's record.

use super::error::JournalError;
use super::{FILE, chain};
use serde::{Deserialize, Serialize};
use std::path::Path;

/// A record of a journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Checkpoint {
    /// The run's id.
    pub run: String,
    /// Which record it is, from 1.
    pub record: u64,
    /// Its hash, or the first characters of it.
    pub hash: String,
}

/// The hash of each record of a run's journal, as it stands there.
pub fn hashes(directory: &Path) -> Result<Vec<String>, JournalError> {
    let path = directory.join(FILE);
    let text = std::fs::read_to_string(&path).map_err(|error| JournalError::read(&path, &error))?;
    Ok(text.lines().filter_map(chain::hash).map(str::to_owned).collect())
}
