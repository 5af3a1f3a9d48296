//! Replays the log on the intact part of a commit, and shows that the result has every acknowledged write.
//!
//! The Raft index in a commit is not trusted, because its page may be older or newer than the keys. The replay starts
//! at a record that only one entry can have written. Its result has to agree with every record that is left in the
//! damaged file, and with the audit of the whole log.

use super::audit::Audit;
use super::log::Log;
use super::replay::{Conditions, Replay, depends_on_users};
use super::scan::{Buckets, KeyNode, Root, Scan};
use super::store::{RecordId, Store};
use super::tree::Tree;
use super::write::Content;
use crate::value::Quality;
use std::io;

/// Exact content, or the reason why it could not be shown to be that.
pub(super) type Attempt = io::Result<Result<Content, String>>;

/// The state from which the log is replayed.
struct Base {
    buckets: Buckets,
    replay: Replay,
    /// The Raft index of the last entry that the keys have.
    index: u64,
    /// The same for the other buckets.
    applied: u64,
    /// The quality that a value needs if the log does not have it.
    needs: Quality,
}

/// Replays a log that goes back to the creation of the cluster.
pub(super) fn from_nothing(store: &mut Store, log: &Log, damaged: &Scan) -> Attempt {
    let mut buckets = Buckets::new();
    if let Some(root) = damaged.roots.first() {
        buckets = damaged.buckets(store, root)?.0;
        buckets.retain(|name, _| name == b"meta" || name == b"cluster");
    }
    let table = store.table([].into_iter());
    let replay = Replay {
        table,
        revision: 1,
        compacted: 0,
        conditions: Conditions::default(),
        changes: Vec::new(),
    };
    finish(
        store,
        log,
        damaged,
        Base { buckets, replay, index: 0, applied: 0, needs: Quality::Good },
    )
}

/// Replays the log on a commit of `scan`, which is the `damaged` file or a copy.
pub(super) fn from_commit(
    store: &mut Store,
    log: &Log,
    damaged: &Scan,
    (scan, root): (&Scan, &Root),
) -> Attempt {
    if !(log.entries.first - 1..=log.entries.last()).contains(&root.index) {
        return Ok(Err("the write-ahead log does not continue the database".to_owned()));
    }
    let tree = Tree::of(store, scan, root);
    let prefix = tree.prefix(store);
    let (buckets, is_intact) = scan.buckets(store, root)?;
    let at_put = anchor(store, log, root, prefix);
    let at_put = at_put
        .map(|(end, index)| (&prefix[..=end], store.records[prefix[end]].revision.main, index));
    let start = at_put
        .or_else(|| Some((prefix, root.compacting, last_compaction(store, log, root, &tree)?)));
    let Some((records, revision, index)) = start.filter(|_| is_intact) else {
        let what = "pages are lost whose content is older than the write-ahead log";
        let other = "the write-ahead log has none of the database's last writes";
        return Ok(Err(if tree.holes.is_empty() && is_intact { other } else { what }.to_owned()));
    };
    // The compacted part has gaps anyway, so an outdated page there can lack its last records without any sign.
    if root.compacting > 0 && tree.holes.iter().any(|it| it.is_stale) {
        return Ok(Err(
            "pages are outdated, and those older than the write-ahead log may be too".to_owned()
        ));
    }
    let table = store.table(records.iter().copied());
    let mut conditions = Conditions::of(store, &buckets, &table);
    for earlier in *log.indexes().start()..=index {
        conditions.apply(&log.entry(store, earlier)?.request);
    }
    conditions.raise(&buckets);
    let replay =
        Replay { table, revision, compacted: root.compacting, conditions, changes: Vec::new() };
    let needs = needs(store, scan, &tree);
    finish(store, log, damaged, Base { buckets, replay, index, applied: root.index, needs })
}

/// Returns the quality that a value needs if the log does not have it.
///
/// A page inside a value can be outdated without any sign. A power cut damages one of the two last commits at most. Any
/// other damage shows that the disk has lost writes that were synced, so such a value is then not trusted.
fn needs(store: &Store, scan: &Scan, tree: &Tree) -> Quality {
    let is_damaged = |page: &u64| {
        let commit = scan.root(*page).map_or_default(|it| Tree::of(store, scan, it));
        commit.records.is_empty() || !commit.holes.is_empty()
    };
    if !tree.holes.is_empty() || scan.committed.iter().all(is_damaged) {
        Quality::Good
    } else if scan.committed.first().is_some_and(is_damaged) {
        // The torn commit's copy of a value says nothing against this one.
        Quality::Disputed
    } else {
        Quality::Opaque
    }
}

/// Returns the position of the last record from which a replay can start, and the index of its entry. It precedes any
/// record that the log should have and lacks, because that record is damaged.
fn anchor(store: &Store, log: &Log, root: &Root, records: &[RecordId]) -> Option<(usize, u64)> {
    let records = records.iter().map(|id| &store.records[*id]).enumerate();
    let records = records.filter(|(_, it)| it.revision.main >= root.compacting && !it.is_deletion);
    // A record from before the log may equal a later put by chance. It then precedes the record of an earlier put.
    let logged = records.clone().filter_map(|(at, it)| Some(((*log.puts.get(&it.digest)?)?, at)));
    let (_, first) = logged.min()?;
    let mut anchor = None;
    for (position, record) in records.skip_while(|(at, _)| *at < first) {
        match log.puts.get(&record.digest) {
            Some(Some(index)) => anchor = Some((position, *index)),
            None if anchor.is_some() => break,
            _ => {}
        }
    }
    anchor
}

/// Returns the index of the entry that compacted an intact commit, if nothing was written to that commit since. A replay
/// can start there, although no record is left to start from.
fn last_compaction(store: &Store, log: &Log, root: &Root, tree: &Tree) -> Option<u64> {
    let is_compacted = |id: &RecordId| store.records[*id].revision.main <= root.compacting;
    (tree.holes.is_empty() && tree.records.iter().all(is_compacted)).then_some(())?;
    let is_applied =
        |(index, revision): &&(u64, i64)| *revision == root.compacting && *index <= root.index;
    log.compactions.iter().rfind(is_applied).map(|(index, _)| *index)
}

fn finish(store: &mut Store, log: &Log, damaged: &Scan, mut base: Base) -> Attempt {
    let start = base.replay.revision;
    for index in base.index + 1..=log.entries.last() {
        let entry = log.entry(store, index)?;
        if entry.index > base.applied && depends_on_users(&base.buckets, &entry.request) {
            return Ok(Err("the last writes depend on etcd's users and roles".to_owned()));
        }
        base.replay.apply(store, &entry)?;
    }
    let Replay { table, revision, conditions, mut changes, .. } = base.replay;
    changes.sort_unstable();
    let leaves = damaged.nodes.values().filter_map(|node| match node {
        KeyNode::Leaf(ids) => Some(&store.records[ids.clone()]),
        KeyNode::Branch(_) => None,
    });
    let mut later = leaves.flatten().filter(|it| it.revision.main > start);
    if later.any(|it| changes.binary_search(&(it.revision.main, it.key, it.is_deletion)).is_err()) {
        return Ok(Err(
            "the database has writes that the write-ahead log does not explain".to_owned()
        ));
    }
    let covered = log.covers(&store.records[damaged.records.clone()]).unwrap_or(i64::MAX);
    let mut stored: Vec<u64> =
        store.records[damaged.records.clone()].iter().map(|it| it.digest).collect();
    stored.sort_unstable();
    let audit = Audit::of(store, log, &base.buckets, &table)?;
    for (own, trace) in table.iter().zip(&audit.traces) {
        let [own, last] = [own, &trace.last].map(|id| id.map(|id| &store.records[id]));
        // Such a write is taken to have failed, unless a page has it or others are outdated.
        let has_failed = trace.is_guess
            && base.needs < Quality::Good
            && last.is_some_and(|it| stored.binary_search(&it.digest).is_err());
        if !trace.is_unsure && !has_failed && own.map(|it| it.digest) != last.map(|it| it.digest) {
            return Ok(Err("the database lacks writes of the write-ahead log".to_owned()));
        }
        let should_be_logged = own.is_some_and(|it| it.revision.main > covered) && !trace.is_unsure;
        if !trace.is_logged && (should_be_logged || own.is_some_and(|it| it.quality < base.needs)) {
            return Ok(Err(
                "values may be damaged, and the write-ahead log does not have them".to_owned()
            ));
        }
    }
    base.buckets.insert(b"lease".to_vec(), conditions.bucket(store, &table));
    Ok(Ok(Content { table, revision, buckets: base.buckets }))
}
