//! Collects the newest readable record of each key, adds what the log has, and works out which keys are certain.
//!
//! A compaction removes a deletion, while the deleted values stay on free pages. So a record from before the last
//! compaction counts only if a commit reaches it, or if it falls into a hole.

use super::audit::{Audit, Trace};
use super::log::Log;
use super::replay::depends_on_users;
use super::scan::{Buckets, KeyNode, Root, Scan};
use super::store::{KeyId, Record, RecordId, Revision, Store, Table};
use super::tree::{Hole, Tree};
use super::write::Content;
use crate::Certainty;
use crate::value::Quality;
use std::collections::HashSet;
use std::io;

/// Added to the highest known revision, because clients may have seen later ones whose records are lost.
const MARGIN: i64 = 1_000_000;

/// What decides about the records of a damaged file.
struct Evidence<'a> {
    log: &'a Log,
    tree: Tree,
    /// Whether the commit reaches a record, by its [`RecordId`].
    reached: Vec<bool>,
    /// The revision up to which a hole may hide a later write of the same key that the log does not have.
    doubted: i64,
    /// The revision after which the log has every write.
    covered: i64,
    /// The revision up to which an outdated page may hide a write that the log does not have. etcd can start on such a
    /// page, and then lets writes succeed that had failed.
    outdated: i64,
    /// Whether the log's last entry is the cluster's last write, and its entries can be taken at their word.
    is_log_complete: bool,
    /// The keys that the database has deleted after the log's last readable entry.
    deleted_later: HashSet<KeyId>,
}

/// Returns the content, and the certainty of each key that has existed as far as is known.
pub(super) fn salvage(
    store: &mut Store,
    log: &Log,
    (scan, roots): (&Scan, &[&Root]),
) -> io::Result<(Content, Vec<Option<Certainty>>)> {
    let trees = roots.iter().rev().map(|root| (Tree::of(store, scan, root), *root));
    let best = trees
        .max_by_key(|(tree, root)| (!tree.records.is_empty(), root.compacting, tree.records.len()));
    let (tree, root) = best.map_or((Tree::default(), None), |(tree, root)| (tree, Some(root)));
    let mut buckets = Buckets::new();
    for root in roots.iter().rev().copied().chain(root) {
        buckets.extend(scan.buckets(store, root)?.0);
    }
    let evidence = Evidence::of(store, log, scan, (tree, root), &buckets)?;
    let (mut table, unreadable) = evidence.newest(store, scan);
    let audit = Audit::of(store, log, &buckets, &table)?;
    let seen = store.records[scan.records.clone()].iter().map(|it| it.revision.main);
    let revision = seen.fold(log.compacting, i64::max) + MARGIN;
    let mut revision = revision + i64::try_from(log.entries.places.len()).unwrap_or_default();
    let mut certainties = Vec::new();
    for ((own, trace), is_unreadable) in table.iter_mut().zip(&audit.traces).zip(unreadable) {
        let digest = |id: Option<RecordId>| id.map(|id| store.records[id].digest);
        let is_unchanged =
            trace.last == *own || (own.is_some() && digest(trace.last) == digest(*own));
        // If the log's end is lost, its last write of a key may be older than the database's.
        let is_newer = own.is_some_and(|id| store.records[id].revision.main > evidence.covered)
            && !trace.is_logged;
        certainties.push(match (*own, trace.last) {
            (Some(id), _)
                if is_unchanged && !is_unreadable && evidence.is_certain(store, id, trace) =>
            {
                Some(Certainty::Certain)
            }
            (Some(_), _) if is_unchanged || is_newer => Some(Certainty::Uncertain),
            (None, Some(id)) if evidence.deleted_later.contains(&store.records[id].key) => None,
            (_, Some(id)) => {
                revision += 1;
                let record = &mut store.records[id];
                (record.revision, record.create_revision) =
                    (Revision { main: revision, sub: 0 }, revision);
                *own = Some(id);
                Some(Certainty::Uncertain)
            }
            (_, None) => {
                *own = None;
                (is_unreadable && !trace.is_deleted).then_some(Certainty::Missing)
            }
        });
    }
    buckets.insert(b"lease".to_vec(), audit.conditions.bucket(store, &table));
    Ok((Content { table, revision, buckets }, certainties))
}

impl<'a> Evidence<'a> {
    fn of(
        store: &Store,
        log: &'a Log,
        scan: &Scan,
        (mut tree, root): (Tree, Option<&Root>),
        buckets: &Buckets,
    ) -> io::Result<Self> {
        let mut reached = vec![false; store.records.len()];
        tree.records.iter().for_each(|id| reached[*id] = true);
        // The last leaf may be outdated without any sign.
        let from = tree.records.last().map_or(0, |id| store.records[*id].revision.main);
        tree.holes.push(Hole { from, to: i64::MAX, is_stale: false });
        tree.holes.sort_by_key(|hole| hole.from);
        let records = &store.records[scan.records.clone()];
        let puts = records.iter().filter(|it| it.version > 0 && it.quality > Quality::Suspect);
        let is_ahead = puts.max_by_key(|it| it.revision).is_some_and(|it| !log.has(it));
        let mut is_log_complete = log.lost_end.is_none() && !is_ahead;
        for index in log.indexes() {
            let request = log.entry(store, index)?.request;
            is_log_complete &= request.auth.is_some() || !depends_on_users(buckets, &request);
        }
        let covered = log.covers(records).unwrap_or(i64::MAX);
        // A compaction has left one record of each key, unless its own pages are among the outdated ones.
        let hides = |hole: &Hole| match root {
            Some(root) if !hole.is_stale && hole.to < root.compacted => 0,
            Some(root) if hole.is_stale && hole.from <= root.compacting => i64::MAX,
            _ if hole.from <= covered => hole.to,
            _ => 0,
        };
        let doubted = tree.holes.iter().map(hides).max().unwrap_or_default();
        let stale = tree.holes.iter().filter(|hole| hole.is_stale && hole.from <= covered);
        let outdated = stale.map(|hole| hole.to.min(covered)).max().unwrap_or_default();
        let logged = records.iter().filter(|it| log.has(it)).map(|it| it.revision).max();
        let later = records.iter().filter(|it| is_ahead && Some(it.revision) > logged);
        let deleted_later = later.filter(|it| it.is_deletion).map(|it| it.key).collect();
        Ok(Self { log, tree, reached, doubted, covered, outdated, is_log_complete, deleted_later })
    }

    /// Returns the newest usable record of each key, and whether the key has a newer one that is damaged.
    fn newest(&self, store: &Store, scan: &Scan) -> (Table, Vec<bool>) {
        let compacting =
            scan.roots.iter().map(|it| it.compacting).fold(self.log.compacting, i64::max);
        let (sorted, mut unreadable) = (scan.sorted(store), vec![false; store.keys.len()]);
        let copies: Vec<_> = sorted
            .chunk_by(|a, b| store.records[*a].revision == store.records[*b].revision)
            .collect();
        let (mut holes, mut hole_end) = (self.tree.holes.iter().peekable(), -1);
        let mut chosen = Vec::new();
        for (ids, is_removed) in copies.iter().zip(removed(store, scan, &copies)) {
            let rank = |id: &&RecordId| {
                let record = &store.records[**id];
                (self.log.has(record), record.quality, self.reached[**id])
            };
            let Some(&id) = ids.iter().max_by_key(rank) else { continue };
            let record = &store.records[id];
            let main = record.revision.main;
            while let Some(hole) = holes.next_if(|hole| hole.from <= main) {
                hole_end = hole_end.max(hole.to);
            }
            let counts =
                ids.iter().any(|id| self.reached[*id]) || main > compacting || main <= hole_end;
            let should_be_logged = self.is_log_complete && main > self.covered;
            let is_damaged = !self.log.has(record)
                && (record.quality == Quality::Malformed
                    || (should_be_logged && record.quality < Quality::Good));
            if record.is_deletion || (counts && !is_removed && !is_damaged) {
                chosen.push(id);
                unreadable[record.key] = false;
            } else {
                unreadable[record.key] |= counts && !is_removed;
            }
        }
        (store.table(chosen.into_iter()), unreadable)
    }

    /// Whether no write can have followed a record that the log does not change.
    fn is_certain(&self, store: &Store, id: RecordId, trace: &Trace) -> bool {
        let Record { revision: Revision { main, .. }, quality, .. } = store.records[id];
        let may_have_failed = trace.expected.is_some_and(|revision| revision < self.outdated);
        if !self.is_log_complete || trace.is_unsure || trace.is_contested || may_have_failed {
            return false;
        }
        if main >= self.covered {
            return trace.is_logged;
        }
        self.reached[id] && (quality == Quality::Good || trace.is_logged) && main > self.doubted
    }
}

/// Returns for each revision whether a compaction has removed it: a leaf spans it, and does not have it.
fn removed(store: &Store, scan: &Scan, copies: &[&[RecordId]]) -> Vec<bool> {
    let revision = |id: RecordId| store.records[id].revision;
    let position = |id| copies.partition_point(|ids| revision(ids[0]) < revision(id));
    // The changes in the number of leaves that lack a revision.
    let mut steps = vec![0_i64; copies.len() + 1];
    for node in scan.nodes.values() {
        let KeyNode::Leaf(ids) = node else { continue };
        for id in ids.clone().skip(1) {
            steps[position(id - 1) + 1] += 1;
            steps[position(id)] -= 1;
        }
    }
    let sums = steps.iter().scan(0, |sum, step| {
        *sum += step;
        Some(*sum > 0)
    });
    sums.collect()
}
