//! Derives the cluster's members from Raft's snapshot and the changes of the membership in the write-ahead log.
//!
//! In doubt a member counts: a removal has to be committed, while an addition only has to be logged.

use super::log::Log;
use super::request::Entry;
use super::store::Store;
use bytes::Bytes;
use crc_fast::{CrcAlgorithm, checksum};
use prost::Message;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

/// The kind of entry that has a [`ConfChange`], and the kind of that which removes a member.
const CONF_CHANGE: i32 = 1;
const REMOVE: i32 = 1;

/// The peer URLs of each member ID.
type Members = BTreeMap<u64, Vec<String>>;

/// Raft's `ConfChange`.
#[derive(Message)]
struct ConfChange {
    #[prost(int32, tag = "2")]
    kind: i32,
    #[prost(uint64, tag = "3")]
    member: u64,
    /// JSON with [`Attributes`], except in a removal.
    #[prost(bytes = "bytes", tag = "4")]
    context: Bytes,
}

/// etcd's `RaftAttributes`. A promotion has no URLs.
#[derive(Deserialize)]
struct Attributes {
    #[serde(rename = "peerURLs")]
    peer_urls: Option<Vec<String>>,
}

/// etcd's `snappb.Snapshot`, the content of a `.snap` file.
#[derive(Message)]
struct SnapFile {
    #[prost(uint32, tag = "1")]
    crc: u32,
    #[prost(bytes = "bytes", tag = "2")]
    data: Bytes,
}

/// Raft's `Snapshot`.
#[derive(Message)]
struct Snapshot {
    /// The store of etcd's API v2, as JSON.
    #[prost(bytes = "bytes", tag = "1")]
    store: Bytes,
    #[prost(message, required, tag = "2")]
    metadata: Metadata,
}

#[derive(Message)]
struct Metadata {
    #[prost(uint64, tag = "2")]
    index: u64,
}

/// Returns the members' peer URLs at the end of `log`, given the `.snap` files in `directory`; `None` if the files leave
/// a gap.
pub(super) fn peer_urls(
    store: &Store,
    log: &Log,
    directory: &Path,
) -> io::Result<Option<Vec<String>>> {
    let entries = &log.entries;
    let paths = directory.read_dir()?.flatten().map(|entry| entry.path());
    let paths = paths.filter(|path| path.extension().is_some_and(|it| it == "snap"));
    let snapshots = paths.filter_map(|path| of_snapshot(std::fs::read(path).ok()?.into()));
    let start = (entries.first == 1 && !entries.is_restored).then(|| (0, Members::new()));
    let base = snapshots.chain(start).max_by_key(|(index, _)| *index);
    let base = base.filter(|(index, _)| index + 1 >= entries.first && log.lost_end.is_none());
    let Some((base, mut members)) = base else { return Ok(None) };
    for index in log.indexes().filter(|index| *index > base) {
        let entry = Entry::decode(log.entry(store, index)?.bytes).unwrap_or_default();
        if entry.kind != CONF_CHANGE {
            continue;
        }
        let Ok(change) = ConfChange::decode(entry.data) else { return Ok(None) };
        if change.kind != REMOVE {
            let Some(urls) = urls_in(&change.context) else { return Ok(None) };
            members.entry(change.member).or_default().extend(urls);
        } else if index <= entries.commit {
            members.remove(&change.member);
        }
    }
    Ok(Some(members.into_values().flatten().collect()))
}

/// Returns the Raft index and the members of a `.snap` file; `None` if it is damaged.
fn of_snapshot(file: Bytes) -> Option<(u64, Members)> {
    let SnapFile { crc, data } = SnapFile::decode(file).ok()?;
    (checksum(CrcAlgorithm::Crc32Iscsi, &data) == u64::from(crc)).then_some(())?;
    let Snapshot { store, metadata } = Snapshot::decode(data).ok()?;
    let store: Value = serde_json::from_slice(&store).ok()?;
    let nodes = store.pointer("/Root/Children/0/Children/members/Children")?.as_object()?;
    let member = |(id, node): (&String, &Value)| {
        let attributes = node.pointer("/Children/raftAttributes/Value")?.as_str()?;
        Some((u64::from_str_radix(id, 16).ok()?, urls_in(attributes.as_bytes())?))
    };
    Some((metadata.index, nodes.iter().map(member).collect::<Option<_>>()?))
}

fn urls_in(json: &[u8]) -> Option<Vec<String>> {
    Some(serde_json::from_slice::<Attributes>(json).ok()?.peer_urls.unwrap_or_default())
}
