//! Walks the bucket `key` of one commit, and finds its holes.
//!
//! An outdated page looks valid by itself. It shows in that its first key is not the one in its parent, that revisions
//! after the compaction are not consecutive, or that it has history which the compaction has removed.

use super::scan::{KeyNode, Root, Scan};
use super::store::{RecordId, Revision, Store};

/// Deeper than any tree of bbolt.
const DEEPEST: usize = 32;

/// Revisions of which records may be missing or wrong.
pub(super) struct Hole {
    /// The first such revision.
    pub(super) from: i64,
    /// The last one.
    pub(super) to: i64,
    /// Whether a page has the bytes of another time, rather than none.
    pub(super) is_stale: bool,
}

/// The records that a commit reaches.
#[derive(Default)]
pub(super) struct Tree {
    /// In the order of their revisions.
    pub(super) records: Vec<RecordId>,
    pub(super) holes: Vec<Hole>,
}

struct Walk<'a> {
    store: &'a Store,
    scan: &'a Scan,
    root: &'a Root,
    tree: Tree,
    /// The revision of the last record, unless a hole follows it.
    last: Option<Revision>,
    /// Whether a key has a record in the compacted part, where it can have only one.
    seen: Vec<bool>,
}

impl Tree {
    pub(super) fn of(store: &Store, scan: &Scan, root: &Root) -> Self {
        let (last, seen) = (Some(Revision::default()), vec![false; store.keys.len()]);
        let mut walk = Walk { store, scan, root, tree: Self::default(), last, seen };
        walk.node(root.keys, None, Revision::END, 0);
        walk.tree
    }

    /// Returns the records before the first hole.
    pub(super) fn prefix(&self, store: &Store) -> &[RecordId] {
        let end = self.holes.iter().map(|hole| hole.from).min().unwrap_or(i64::MAX);
        &self.records[..self.records.partition_point(|id| store.records[*id].revision.main < end)]
    }
}

impl Walk<'_> {
    /// Visits a node that has to start at `first`, and to end before `end`.
    fn node(&mut self, page: u64, first: Option<Revision>, end: Revision, depth: usize) {
        let (scan, records) = (self.scan, &self.store.records);
        let fits = |start: Option<Revision>, last: Option<Revision>| {
            first.is_none_or(|_| start == first) && last.is_none_or(|last| last < end)
        };
        match scan.nodes.get(&page).filter(|_| depth < DEEPEST) {
            Some(KeyNode::Branch(all))
                if all.is_sorted_by(|one, next| one.0 < next.0)
                    && !all.is_empty()
                    && fits(all.first().map(|it| it.0), all.last().map(|it| it.0)) =>
            {
                let ends = all.iter().skip(1).map(|next| next.0).chain([end]);
                for ((first, child), end) in all.iter().zip(ends) {
                    self.node(*child, Some(*first), end, depth + 1);
                }
            }
            Some(KeyNode::Leaf(ids))
                if fits(
                    ids.clone().next().map(|id| records[id].revision),
                    ids.clone().next_back().map(|id| records[id].revision),
                ) =>
            {
                ids.clone().for_each(|id| self.record(id));
            }
            _ => {
                let from = first.map_or(0, |it| it.main);
                let is_stale = !scan.is_blank(self.store, page);
                self.tree.holes.push(Hole { from, to: end.main, is_stale });
                self.last = None;
            }
        }
    }

    fn record(&mut self, id: RecordId) {
        let (record, root) = (&self.store.records[id], self.root);
        let Revision { main, sub } = record.revision;
        let mut stale = |from| self.tree.holes.push(Hole { from, to: main, is_stale: true });
        if let Some(last) = self.last.filter(|_| main > root.compacting) {
            // The first write has revision 2.
            let next = last.main.max(root.compacting).max(1) + 1;
            if (main, sub) != (next, 0) && (main, sub) != (last.main, last.sub + 1) {
                stale(if main == last.main { main } else { next });
            }
        } else if main < root.compacted {
            let is_marker = record.version == 0 && !record.is_deletion;
            let was_seen = std::mem::replace(&mut self.seen[record.key], true);
            if record.is_deletion || (was_seen && !is_marker) {
                stale(main);
            }
        }
        self.last = Some(record.revision);
        self.tree.records.push(id);
    }
}
