//! Finds the rows of the table `kine` on all pages, and reads what its indexes say about them.

use super::btree::{Cell, Column, Holes, Node, columns, walk};
use super::pages::Pages;
use crate::value::{Quality, quality};
use std::collections::{BTreeMap, HashSet};
use std::io;
use std::ops::RangeInclusive;

/// The row whose `prev_revision` is the revision of the last compaction.
pub(super) const COMPACTION: &[u8] = b"compact_rev_key";

/// The columns of a row. Each row is one revision of a key.
pub(super) struct Columns<'a> {
    pub(super) name: &'a [u8],
    /// `created`, `deleted`, `create_revision`, `prev_revision` and `lease`.
    pub(super) numbers: [i64; 5],
    pub(super) value: &'a [u8],
}

impl<'a> Columns<'a> {
    pub(super) fn parse(payload: &'a [u8]) -> Option<Self> {
        use Column::{Bytes, Integer, Null};
        let [
            Null,
            Bytes(name),
            Integer(created @ 0..=1),
            Integer(deleted @ 0..=1),
            Integer(first),
            Integer(previous),
            Integer(lease),
            value,
            _,
        ] = columns(payload)?[..]
        else {
            return None;
        };
        Some(Self {
            name,
            numbers: [created, deleted, first, previous, lease],
            value: if let Bytes(value) = value { value } else { &[] },
        })
    }
}

/// Where a row is, and what decides whether it is used.
pub(super) struct Row {
    pub(super) id: i64,
    /// The number of its key in [`Rows::names`].
    pub(super) name: usize,
    pub(super) page: usize,
    pub(super) quality: Quality,
    pub(super) is_deletion: bool,
    /// Whether the table reaches its page.
    pub(super) is_reached: bool,
}

/// What is readable of one index.
pub(super) struct Index {
    /// The IDs of its rows, sorted.
    pub(super) ids: Vec<i64>,
    /// The highest ID of each key, by its number; empty unless the index starts with the name.
    pub(super) newest: Vec<i64>,
    pub(super) holes: Holes,
}

/// The root pages of the table, of SQLite's counter of its IDs, and of its indexes.
struct Schema(usize, usize, Vec<usize>);

/// What a database has of the table.
#[derive(Default)]
pub(super) struct Rows {
    pub(super) names: BTreeMap<Box<[u8]>, usize>,
    /// In the order of their IDs. Of several copies of a row, the best comes last.
    pub(super) all: Vec<Row>,
    pub(super) holes: Holes,
    pub(super) indexes: Vec<Index>,
    /// The revision of the last compaction.
    pub(super) compacted: i64,
    /// The highest ID that was given out; `None` if SQLite's counter is lost.
    pub(super) sequence: Option<i64>,
}

impl Rows {
    pub(super) fn of(pages: &Pages, progress: &dyn Fn(u64)) -> io::Result<Self> {
        let (Schema(table, sequence, indexes), mut rows) = (schema(pages)?, Self::default());
        let numbers = pages.numbers();
        // Rows on free pages may share the pages that they overflow into, but not without bound.
        let (mut budget, mut reached) = (4 * numbers.len(), HashSet::new());
        rows.holes = walk(pages, (table, true), |page, cell| {
            if reached.insert(page) {
                progress(pages.size as u64);
            }
            rows.add(pages, (page, true), cell, &mut budget)
        })?;
        for page in numbers.into_iter().filter(|page| !reached.contains(page)) {
            let node = Node::parse(page, &pages.read(page)?)
                .filter(|it| it.is_table && it.right.is_none());
            for cell in node.iter().flat_map(|node| &node.cells) {
                rows.add(pages, (page, false), cell, &mut budget)?;
            }
            progress(pages.size as u64);
        }
        rows.all.sort_unstable_by_key(|row| (row.id, row.is_reached, row.quality));
        walk(pages, (sequence, true), |_, cell| {
            if let Some([Column::Bytes(b"kine"), Column::Integer(last)]) =
                columns(&cell.local).as_deref()
            {
                rows.sequence = Some(*last);
            }
            Ok(true)
        })?;
        for root in indexes {
            let index = rows.index(pages, root, &mut budget)?;
            rows.indexes.push(index);
        }
        Ok(rows)
    }

    fn name(&mut self, name: &[u8]) -> usize {
        self.names.get(name).copied().unwrap_or_else(|| {
            self.names.insert(name.into(), self.names.len());
            self.names.len() - 1
        })
    }

    /// Adds a row, and returns whether the cell is one.
    fn add(
        &mut self,
        pages: &Pages,
        (page, is_reached): (usize, bool),
        cell: &Cell,
        budget: &mut usize,
    ) -> io::Result<bool> {
        let payload = cell.payload(pages, budget)?.unwrap_or_default();
        let Some(row) = Columns::parse(&payload).filter(|_| (1..1 << 60).contains(&cell.id)) else {
            return Ok(false);
        };
        if row.name == COMPACTION {
            self.compacted = self.compacted.max(row.numbers[3].min(1 << 60));
        }
        // Only the end of an object's encoding would show that the last page is outdated.
        let checked = if row.value.starts_with(b"k8s\0") { pages.size - 4 } else { 0 };
        let is_blind = payload.len() > cell.local.len() + checked;
        let (name, quality) = (self.name(row.name), quality(row.value, 0, is_blind));
        self.all.push(Row {
            id: cell.id,
            name,
            page,
            quality,
            is_deletion: row.numbers[1] == 1,
            is_reached,
        });
        Ok(true)
    }

    fn index(&mut self, pages: &Pages, root: usize, budget: &mut usize) -> io::Result<Index> {
        let (mut ids, mut newest, mut shape) = (Vec::new(), Vec::new(), None);
        let holes = walk(pages, (root, false), |_, cell| {
            let payload = cell.payload(pages, budget)?.unwrap_or_default();
            let all = columns(&payload).unwrap_or_default();
            let [first, .., Column::Integer(id @ 1..0x1000_0000_0000_0000)] = all[..] else {
                return Ok(false);
            };
            if let Column::Bytes(name) = first {
                let name = self.name(name);
                newest.resize(self.names.len(), 0);
                newest[name] = id.max(newest[name]);
            }
            ids.push(id);
            let own = (all.len(), matches!(first, Column::Bytes(_)));
            Ok(*shape.get_or_insert(own) == own)
        })?;
        ids.sort_unstable();
        Ok(Index { ids, newest, holes })
    }
}

/// Whether sorted `ids` have each of `all` exactly once, and none after them.
pub(super) fn is_complete(ids: &[i64], all: RangeInclusive<i64>) -> bool {
    ids[ids.partition_point(|id| id < all.start())..].iter().copied().eq(all)
}

/// Reads the schema. If it is lost, returns the pages on which the server creates the trees.
fn schema(pages: &Pages) -> io::Result<Schema> {
    let mut schema = Schema(2, 3, Vec::new());
    walk(pages, (1, true), |_, cell| {
        use Column::{Bytes, Integer};
        if let Some([_, Bytes(name), Bytes(table), Integer(root), Bytes(sql)]) =
            columns(&cell.local).as_deref()
        {
            let root = usize::try_from(*root & 0xffff_ffff).unwrap_or_default();
            match (*name, *table) {
                (b"kine", _) => schema.0 = root,
                (b"sqlite_sequence", _) => schema.1 = root,
                // A partial index does not list every row.
                (_, b"kine") if !sql.windows(5).any(|word| word == b"WHERE") => schema.2.push(root),
                _ => {}
            }
        }
        Ok(true)
    })?;
    if schema.2.is_empty() {
        schema.2.extend(4..=8);
    }
    schema.2.truncate(8);
    Ok(schema)
}
