//! Parses the pages of SQLite's tables and indexes, and walks a tree around the pages that are damaged.

use super::pages::{Pages, number};
use crate::is_zero;
use std::collections::HashSet;
use std::io;
use std::ops::RangeInclusive;

/// The most bytes of one row. It has a value and the one before, each of 1.5 MiB at most.
const LARGEST_ROW: usize = 16 << 20;

/// A column of a row.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Column<'a> {
    Null,
    Integer(i64),
    Bytes(&'a [u8]),
}

/// Removes a variable-length integer from the start of `bytes`.
fn varint(bytes: &mut &[u8]) -> Option<i64> {
    let mut number = 0_i64;
    for position in 0..9 {
        let byte = i64::from(*bytes.split_off_first()?);
        number = if position == 8 { number << 8 | byte } else { number << 7 | byte & 0x7f };
        if byte < 0x80 {
            break;
        }
    }
    Some(number)
}

/// Decodes a record; `None` unless its columns fill it exactly.
pub(super) fn columns(payload: &[u8]) -> Option<Vec<Column<'_>>> {
    let (mut header, mut body) =
        payload.split_at_checked(varint(&mut &*payload)?.try_into().ok()?)?;
    varint(&mut header)?;
    let mut all = Vec::new();
    while !header.is_empty() {
        let kind = usize::try_from(varint(&mut header)?).ok()?;
        all.push(match kind {
            0 => Column::Null,
            1..=6 => {
                let bytes = body.split_off(..[1, 2, 3, 4, 6, 8][kind - 1])?;
                let sign = -i64::from(bytes[0] >> 7);
                Column::Integer(
                    bytes.iter().fold(sign, |number, byte| number << 8 | i64::from(*byte)),
                )
            }
            8 | 9 => Column::Integer(i64::from(kind == 9)),
            12.. => Column::Bytes(body.split_off(..(kind - 12) / 2)?),
            _ => return None,
        });
    }
    body.is_empty().then_some(all)
}

/// An entry of a page.
pub(super) struct Cell {
    /// In a table, the row's ID, or the highest one below `child`.
    pub(super) id: i64,
    child: Option<usize>,
    /// The part of the record that is on the page.
    pub(super) local: Vec<u8>,
    bytes: usize,
    overflow: usize,
}

impl Cell {
    /// Reads the whole record; `None` unless its chain of pages ends where it does. Each page costs one of `budget`.
    pub(super) fn payload(&self, pages: &Pages, budget: &mut usize) -> io::Result<Option<Vec<u8>>> {
        let (mut payload, mut next) = (self.local.clone(), self.overflow);
        while payload.len() < self.bytes && next != 0 && *budget > 0 {
            let page = pages.read(next)?;
            payload.extend(&page[4..pages.size.min(4 + self.bytes - payload.len())]);
            (next, *budget) = (number::<4>(&page, 0), *budget - 1);
        }
        Ok((payload.len() == self.bytes && next == 0).then_some(payload))
    }
}

/// A page of a table or of an index.
pub(super) struct Node {
    pub(super) is_table: bool,
    pub(super) cells: Vec<Cell>,
    /// The last child; `None` in a leaf.
    pub(super) right: Option<usize>,
}

impl Node {
    pub(super) fn parse(page: usize, bytes: &[u8]) -> Option<Self> {
        let start = if page == 1 { 100 } else { 0 };
        let (is_table, is_leaf) = match bytes.get(start)? {
            2 => (false, false),
            5 => (true, false),
            10 => (false, true),
            13 => (true, true),
            _ => return None,
        };
        let pointers = start + if is_leaf { 8 } else { 12 };
        let count = number::<2>(bytes, start + 3);
        let mut used = pointers + 2 * count;
        let cell = |index: usize| {
            let at = Some(number::<2>(bytes, pointers + 2 * index))
                .filter(|at| *at >= pointers + 2 * count)?;
            let mut rest = bytes.get(at..)?;
            let child = if is_leaf { None } else { Some(number::<4>(rest.split_off(..4)?, 0)) };
            let size = if is_table && !is_leaf { 0 } else { varint(&mut rest)? };
            let size = usize::try_from(size).ok().filter(|size| *size <= LARGEST_ROW)?;
            let id = if is_table { varint(&mut rest)? } else { 0 };
            let local = rest.split_off(..local_bytes(size, bytes.len(), is_table))?;
            let overflow = if local.len() < size { number::<4>(rest, 0) } else { 0 };
            used += local.len();
            (used <= bytes.len()).then(|| Cell {
                id,
                child,
                local: local.to_vec(),
                bytes: size,
                overflow,
            })
        };
        let cells: Vec<Cell> = (0..count).map(cell).collect::<Option<_>>()?;
        let right = (!is_leaf).then(|| number::<4>(bytes, start + 8));
        (!is_table || cells.is_sorted_by(|one, next| one.id < next.id)).then_some(Self {
            is_table,
            cells,
            right,
        })
    }
}

/// Returns how many bytes of a record are on its page.
fn local_bytes(size: usize, page: usize, is_table: bool) -> usize {
    let most = if is_table { page - 35 } else { (page - 12) * 64 / 255 - 23 };
    let least = (page - 12) * 32 / 255 - 23;
    if size <= most {
        return size;
    }
    Some(least + (size - least) % (page - 4)).filter(|fitting| *fitting <= most).unwrap_or(least)
}

/// The pages of a tree that could not be used.
#[derive(Default)]
pub(super) struct Holes {
    /// For each, the IDs that a table has below it.
    pub(super) ids: Vec<RangeInclusive<i64>>,
    /// Whether one has the bytes of another time, rather than none.
    pub(super) is_stale: bool,
}

/// Gives each cell that has a record to `visit`, with its page. `visit` returns whether the record is valid.
pub(super) fn walk(
    pages: &Pages,
    (root, is_table): (usize, bool),
    mut visit: impl FnMut(usize, &Cell) -> io::Result<bool>,
) -> io::Result<Holes> {
    let (mut pending, mut seen, mut holes) =
        (vec![(root, 0..=i64::MAX)], HashSet::new(), Holes::default());
    while let Some((page, ids)) = pending.pop() {
        let bytes = pages.read(page)?;
        let fits = |node: &Node| {
            node.is_table == is_table
                && (page == root || !node.cells.is_empty())
                && (!is_table || node.cells.iter().all(|cell| ids.contains(&cell.id)))
        };
        let node = Node::parse(page, &bytes).filter(|node| fits(node) && seen.insert(page));
        let (mut first, mut is_intact) = (*ids.start(), node.is_some());
        for cell in node.iter().flat_map(|node| &node.cells) {
            pending.extend(cell.child.map(|child| (child, first..=cell.id)));
            first = cell.id.saturating_add(1);
            if cell.child.is_none() || !is_table {
                is_intact &= visit(page, cell)?;
            }
        }
        pending.extend(node.and_then(|node| node.right).map(|right| (right, first..=*ids.end())));
        if !is_intact {
            holes.is_stale |= Node::parse(page, &bytes).is_some() || is_table && !is_zero(&bytes);
            holes.ids.push(ids);
        }
    }
    Ok(holes)
}
