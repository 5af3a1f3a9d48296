//! Salvages a server's SQLite database, in which the table `kine` has one row for each revision of a key.
//!
//! SQLite rewrites pages in place, so there is no earlier commit to return to. The witnesses are the indexes, each of
//! which lists every row, and the IDs, which are consecutive after the last compaction.

mod btree;
mod pages;
mod rows;
#[cfg(test)]
mod tests;

use self::btree::Node;
use self::pages::Pages;
use self::rows::{COMPACTION, Columns, Index, Row, Rows, is_complete};
use crate::value::Quality;
use crate::{Certainty, Damage, Error, Options, Report, Salvaged, count};
use rrecover_formats::sqlite::Writer;
use std::io;
use std::path::Path;

/// What the table's rows are judged by.
struct Evidence<'a> {
    rows: &'a Rows,
    /// The highest ID that anything names.
    last: i64,
    /// The indexes that are intact, and have every ID after the last compaction.
    witnesses: Vec<&'a Index>,
    /// The highest ID whose row may be lost.
    lost: i64,
    /// The quality that a value needs to be certain.
    needs: Quality,
}

/// Writes the current rows of `database` and its write-ahead `log` into the new database `into`.
///
/// # Errors
/// No row is left, or a file on this machine cannot be read or written.
pub fn salvage(
    database: &Path,
    log: &Path,
    into: &Path,
    options: Options<'_>,
) -> Result<Salvaged, Error> {
    let pages = Pages::open(database, log)?;
    let rows = Rows::of(&pages, options.progress)?;
    let evidence = Evidence::of(&rows);
    let (damage, doubt) = (evidence.damage(&pages), evidence.doubt(&pages));
    let (current, unreadable) = evidence.current();
    let (mut report, mut chosen) = (Report::default(), Vec::new());
    for (name, key) in rows.names.iter().filter(|(name, _)| name.starts_with(b"/")) {
        let row = current[*key].filter(|row| !row.is_deletion);
        match row {
            Some(row) if doubt.is_none() || !options.omits(name) => {
                let is_certain =
                    doubt.is_none() || (!pages.lacks_commits && evidence.is_certain(row));
                report
                    .add(name, if is_certain { Certainty::Certain } else { Certainty::Uncertain });
                chosen.push(row);
            }
            _ if doubt.is_some() && (row.is_some() || unreadable[*key]) => {
                report.add(name, Certainty::Missing);
            }
            _ => {}
        }
    }
    if chosen.is_empty() {
        return Err(Error::Nothing(damage));
    }
    let others =
        rows.names.iter().filter(|(name, _)| !name.starts_with(b"/") && ***name != *COMPACTION);
    chosen.extend(others.filter_map(|(_, key)| current[*key]).filter(|row| !row.is_deletion));
    chosen.sort_by_key(|row| (row.id, !row.is_reached));
    // A free page may have a row that was rolled back, and whose ID was given out again.
    chosen.dedup_by_key(|row| row.id);
    let writer = Writer::create(into).map_err(io::Error::other)?;
    for row in chosen {
        let payload = payload(&pages, row)?;
        let columns =
            Columns::parse(&payload).ok_or_else(|| io::Error::other("the copy has changed"))?;
        writer
            .insert(row.id, columns.name, columns.numbers, columns.value)
            .map_err(io::Error::other)?;
        (options.progress)(payload.len() as u64);
        if doubt.is_some() {
            report.relate(columns.name, columns.value);
        }
    }
    writer.finish(evidence.last + 1).map_err(io::Error::other)?;
    let source = if doubt.is_none() {
        "the table's rows, which an index confirms"
    } else {
        "the readable pages"
    };
    let doubt = doubt.map(str::to_owned);
    Ok(Salvaged {
        damage,
        source: source.to_owned(),
        doubt,
        revision: evidence.last,
        last_entry: (0, 0),
        report,
    })
}

/// Reads a row again; empty if it is no longer there.
fn payload(pages: &Pages, row: &Row) -> io::Result<Vec<u8>> {
    let cells = Node::parse(row.page, &pages.read(row.page)?).map_or_default(|it| it.cells);
    let Some(cell) = cells.iter().find(|cell| cell.id == row.id) else { return Ok(Vec::new()) };
    Ok(cell.payload(pages, &mut { usize::MAX })?.unwrap_or_default())
}

impl<'a> Evidence<'a> {
    fn of(rows: &'a Rows) -> Self {
        let indexed = rows.indexes.iter().filter_map(|index| index.ids.last().copied());
        let named = indexed.chain(rows.all.last().map(|row| row.id)).chain(rows.sequence);
        let last = named.fold(rows.compacted, i64::max).min(1 << 60);
        let is_witness = |index: &&Index| {
            index.holes.ids.is_empty()
                && !index.ids.is_empty()
                && is_complete(&index.ids, rows.compacted + 1..=last)
        };
        let usable = rows.all.iter().rev().filter(|row| row.quality > Quality::Malformed);
        let lost = usable.fold(last, |next, row| if row.id == next { next - 1 } else { next });
        let is_mixed = rows.holes.is_stale
            || rows
                .indexes
                .iter()
                .any(|it| it.holes.is_stale || !is_witness(&it) && it.holes.ids.is_empty());
        Self {
            rows,
            last,
            witnesses: rows.indexes.iter().filter(is_witness).collect(),
            lost: lost.max(rows.compacted),
            needs: if is_mixed { Quality::Good } else { Quality::Opaque },
        }
    }

    fn table(&self) -> impl Iterator<Item = &'a Row> {
        self.rows.all.iter().filter(|row| row.is_reached)
    }

    fn damage(&self, pages: &Pages) -> Damage {
        let rows = self.rows;
        let log = pages.lacks_commits.then(|| "the write-ahead log is damaged".to_owned());
        if rows.all.is_empty() {
            return Damage {
                database: Some(pages.database.is_no_database("a server's SQLite")),
                log,
            };
        }
        let (holes, indexes) = (rows.holes.ids.len(), rows.indexes.len() - self.witnesses.len());
        let found = [
            (pages.database.bytes == 0, "the database is missing or empty".to_owned()),
            (!pages.has_header, "the database's header is lost".to_owned()),
            (holes > 0, format!("the table has {} that cannot be read", count(holes, "page"))),
            (
                indexes > 0,
                format!("{indexes} of the table's {} indexes are damaged", rows.indexes.len()),
            ),
        ];
        let found: Vec<_> =
            found.into_iter().filter_map(|(holds, text)| holds.then_some(text)).collect();
        Damage { database: (!found.is_empty()).then(|| found.join(", and ")), log }
    }

    /// Returns why the table may lack a committed write.
    fn doubt(&self, pages: &Pages) -> Option<&'static str> {
        let ids: Vec<i64> = self.table().map(|row| row.id).collect();
        let is_listed = |index: &&Index| ids.iter().all(|id| index.ids.binary_search(id).is_ok());
        if pages.lacks_commits {
            Some("commits in the write-ahead log are lost")
        } else if !self.rows.holes.ids.is_empty()
            || !is_complete(&ids, self.rows.compacted + 1..=self.last)
        {
            Some("rows of the table are lost")
        } else if !self.witnesses.iter().any(|index| index.ids == ids)
            || !self.witnesses.iter().all(is_listed)
        {
            Some("no index confirms the table's rows")
        } else {
            let mut newest = vec![Quality::Good; self.rows.names.len()];
            self.table()
                .filter(|row| !row.is_deletion)
                .for_each(|row| newest[row.name] = row.quality);
            newest.iter().any(|it| *it < self.needs).then_some("values may be damaged")
        }
    }

    /// Returns the newest usable row of each key, and whether the key has a later one that cannot be read.
    ///
    /// A compaction removes a deletion, while the deleted rows may stay on free pages. So an older row counts only if the
    /// indexes list it or, without one that is intact, if the table reaches it or has a hole there.
    fn current(&self) -> (Vec<Option<&'a Row>>, Vec<bool>) {
        let rows = self.rows;
        let mut holes = rows.holes.ids.clone();
        holes.sort_by_key(|ids| *ids.start());
        let in_hole = |id| {
            holes[..holes.partition_point(|it| *it.start() <= id)]
                .last()
                .is_some_and(|it| it.contains(&id))
        };
        let (mut current, mut newest) =
            (vec![None::<&Row>; rows.names.len()], vec![0; rows.names.len()]);
        for row in &rows.all {
            let counts = if self.witnesses.is_empty() {
                row.id > rows.compacted || row.is_reached || in_hole(row.id)
            } else {
                self.witnesses.iter().any(|index| index.ids.binary_search(&row.id).is_ok())
            };
            if row.is_deletion || (counts && row.quality > Quality::Malformed) {
                current[row.name] = Some(row);
            }
            newest[row.name] = if counts { row.id } else { newest[row.name] };
        }
        for index in &rows.indexes {
            newest.iter_mut().zip(&index.newest).for_each(|(known, id)| *known = *id.max(known));
        }
        let unreadable =
            current.iter().zip(newest).map(|(row, id)| row.map_or(0, |it| it.id) < id).collect();
        (current, unreadable)
    }

    /// Whether a row is the last of its key: all later rows are readable, or the indexes have none of that key.
    fn is_certain(&self, row: &Row) -> bool {
        let mut by_name = self.witnesses.iter().filter(|index| !index.newest.is_empty()).peekable();
        let is_listed = by_name.peek().is_some()
            && by_name.all(|index| index.newest.get(row.name) == Some(&row.id))
            && self.witnesses.iter().all(|index| index.ids.binary_search(&row.id).is_ok());
        let knows_end = self.rows.sequence == Some(self.last);
        let needs = if row.is_reached { self.needs } else { Quality::Good };
        knows_end && row.quality >= needs && (row.id > self.lost || is_listed)
    }
}
