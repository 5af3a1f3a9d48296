//! Merges older segments into larger objects, so that months of history can be listed.
//!
//! A merged object is a one-line JSON index, and the segments byte for byte. Each keeps its own signature and encryption, so
//! merging needs no key. The object is written before its segments are deleted, and its name has a digest of its content, so
//! that it never replaces another. Readers ignore revisions that occur twice.

use super::segment::Name;
use super::timeline::{Object, Timeline};
use crate::{BackupError, Store};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use object_store::{ObjectStoreExt as _, PutPayload};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::num::NonZeroU64;

/// The version of the store's layout that has merged objects. The segments in them still have version 1.
const VERSION: u32 = 2;
/// The segments of a period of so many milliseconds are merged, once it is over.
pub(super) const PERIOD: i64 = 600_000;
/// An object is closed once it has this many bytes.
const BYTES: usize = 2 << 20;
/// How many segments are read at once.
const AHEAD: usize = 8;

#[derive(Serialize, Deserialize)]
struct Index {
    version: u32,
    /// Each with its length in bytes.
    segments: Vec<(Name, usize)>,
}

/// Returns the unverified segments of a merged object; the error says what is wrong with it.
pub(super) fn split(object: &Bytes) -> Result<Vec<(Name, Bytes)>, String> {
    let line = object.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let index: serde_json::Value = serde_json::from_slice(line).map_err(|_| "has no index")?;
    if index["version"] != VERSION {
        return Err(format!(
            "has format version {}, but this rrecover reads version {VERSION}",
            index["version"]
        ));
    }
    let index = Index::deserialize(index).map_err(|error| format!("cannot be read: {error}"))?;
    let mut rest = object.slice(object.len().min(line.len() + 1)..);
    // A truncated object still has its first segments, and the others fail their checksums.
    Ok(index
        .segments
        .into_iter()
        .map(|(name, length)| (name, rest.split_to(length.min(rest.len()))))
        .collect())
}

impl Timeline {
    /// Merges the segments of all periods that ended before `now` (milliseconds since 1970), and returns their number.
    /// The last segment stays, because it marks the timeline's end.
    pub(crate) async fn merge(self, store: &Store, now: i64) -> Result<usize, BackupError> {
        let mut names = self.single_segments(store).await?;
        names.pop();
        names.retain(|name| name.closed / PERIOD < now / PERIOD);
        names.sort_by_key(|name| (name.closed / PERIOD, *name));
        let mut merged = 0;
        // An object's name promises all revisions between its first and its last.
        let continues = |one: &Name, next: &Name| {
            one.closed / PERIOD == next.closed / PERIOD && next.first <= one.last + 1
        };
        for period in names.chunk_by(continues) {
            let read = |name: Name| async move { Ok((name, self.get(store, name.into()).await?)) };
            let mut segments = stream::iter(period.iter().copied()).map(read).buffered(AHEAD);
            let (mut group, mut bytes) = (Vec::new(), 0);
            while let Some((name, segment)) = segments.try_next().await? {
                // Another process has just merged or pruned it.
                let Some(segment) = segment else { return Ok(merged) };
                bytes += segment.len();
                group.push((name, segment));
                if bytes >= BYTES || Some(&name) == period.last() {
                    merged += group.len();
                    self.replace(store, std::mem::take(&mut group)).await?;
                    bytes = 0;
                }
            }
        }
        Ok(merged)
    }

    async fn replace(self, store: &Store, segments: Vec<(Name, Bytes)>) -> Result<(), BackupError> {
        let (names, contents): (Vec<Name>, Vec<Bytes>) = segments.into_iter().unzip();
        let span = |one: Name, other: Name| Name {
            first: one.first.min(other.first),
            last: one.last.max(other.last),
            closed: one.closed.max(other.closed),
        };
        let Some(name) = names.iter().copied().reduce(span) else { return Ok(()) };
        let segments = names.iter().copied().zip(contents.iter().map(Bytes::len)).collect();
        let index = format!("{}\n", serde_json::json!(Index { version: VERSION, segments }));
        let parts: Vec<Bytes> = std::iter::once(index.into()).chain(contents).collect();
        let hash = parts.iter().fold(Sha256::new(), Sha256::chain_update).finalize();
        let digest = NonZeroU64::MIN
            | hash[..8].iter().fold(0, |digest, byte| digest << 8 | u64::from(*byte));
        let path = self.path(Object { name, digest: Some(digest) });
        let written = store.changes().put(&path, PutPayload::from_iter(parts)).await;
        written.map_err(|error| store.failed(&error))?;
        self.delete(store, names.into_iter().map(Object::from).collect()).await
    }
}
