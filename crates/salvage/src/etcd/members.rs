//! Derives the cluster's members from Raft's snapshot and the changes of the membership in the write-ahead log.
//!
//! In doubt a member counts: a removal has to be committed, while an addition only has to be logged.

use super::log::Log;
use super::request::Entry;
use super::store::Store;
use bytes::Bytes;
use crc_fast::{CrcAlgorithm, checksum};
use prost::Message;
use rrecover_base::etcd_data::Member;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

/// The kind of entry that has a [`ConfChange`], and the kinds of those that add a voter and remove a member.
const CONF_CHANGE: i32 = 1;
const ADD_VOTER: i32 = 0;
const REMOVE: i32 = 1;

/// The members by their IDs.
type Members = BTreeMap<u64, Member>;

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

/// etcd's `RaftAttributes` and `Attributes`. A promotion has no URLs, and a member that is added has no name yet.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Attributes {
    #[serde(rename = "peerURLs")]
    peer_urls: Option<Vec<String>>,
    #[serde(rename = "isLearner")]
    is_learner: bool,
    name: String,
}

impl Attributes {
    fn of(json: &[u8]) -> Option<Self> {
        serde_json::from_slice(json).ok()
    }

    fn member(self, id: u64) -> Member {
        let peer_urls = self.peer_urls.unwrap_or_default();
        Member { id, name: self.name, peer_urls, client_urls: Vec::new(), learner: self.is_learner }
    }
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

/// Returns the members at the end of `log`, given the `.snap` files in `directory`; `None` if the files leave a gap.
/// Only the snapshot has the name of a member that was added later.
pub(super) fn of_log(
    store: &Store,
    log: &Log,
    directory: &Path,
) -> io::Result<Option<Vec<Member>>> {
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
            let Some(attributes) = Attributes::of(&change.context) else { return Ok(None) };
            let changed = attributes.member(change.member);
            let member = members.entry(change.member).or_insert_with(|| changed.clone());
            member.learner &= change.kind != ADD_VOTER;
            // An update may have failed, so the earlier URLs stay, after its own.
            member.peer_urls.retain(|url| !changed.peer_urls.contains(url));
            member.peer_urls.splice(..0, changed.peer_urls);
        } else if index <= entries.commit {
            members.remove(&change.member);
        }
    }
    // What is left of the promotion of a member that was removed has no URLs.
    Ok(Some(members.into_values().filter(|it| !it.peer_urls.is_empty()).collect()))
}

/// Returns the Raft index and the members of a `.snap` file; `None` if it is damaged.
fn of_snapshot(file: Bytes) -> Option<(u64, Members)> {
    let SnapFile { crc, data } = SnapFile::decode(file).ok()?;
    (checksum(CrcAlgorithm::Crc32Iscsi, &data) == u64::from(crc)).then_some(())?;
    let Snapshot { store, metadata } = Snapshot::decode(data).ok()?;
    let store: Value = serde_json::from_slice(&store).ok()?;
    let nodes = store.pointer("/Root/Children/0/Children/members/Children")?.as_object()?;
    let member = |(id, node): (&String, &Value)| {
        let of = |name| Attributes::of(node["Children"][name]["Value"].as_str()?.as_bytes());
        let name = of("attributes").map_or_default(|it| it.name);
        let id = u64::from_str_radix(id, 16).ok()?;
        Some((id, Member { name, ..of("raftAttributes")?.member(id) }))
    };
    Some((metadata.index, nodes.iter().map(member).collect::<Option<_>>()?))
}
