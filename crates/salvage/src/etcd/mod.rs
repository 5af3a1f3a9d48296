//! Salvages an etcd member's database and write-ahead log into a snapshot.
//!
//! `scan` and `log` read the files. `exact` tries each commit that is left, the log alone, and older copies. If none of
//! them can be shown to yield every write, `holes` collects what is readable.

mod audit;
mod exact;
mod holes;
mod log;
mod members;
mod page;
mod replay;
mod request;
mod revision;
mod scan;
mod store;
#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests;
mod tree;
mod write;

pub use self::revision::raise_revision;

use self::log::Log;
use self::scan::{Root, Scan};
use self::store::Store;
use self::tree::Tree;
use self::write::Content;
use crate::{Certainty, Damage, Error, Options, Report, Salvaged, count};
use rrecover_base::etcd_data;
use std::fs::File;
use std::io;
use std::path::Path;

/// How many commits of a file are tried. Each costs a pass over the keys, and older ones are mostly overwritten.
const MOST_ROOTS: usize = 8;

/// A copy of a member's files that has been read.
pub struct Member {
    store: Store,
    scan: Scan,
    log: Log,
    /// The exact content with its source, or why there is none so far.
    exact: Result<(Content, String), String>,
}

impl Member {
    /// Reads a `database`, which may be missing, and the log's segments in the directory `log`.
    ///
    /// # Errors
    /// A file on this machine cannot be read.
    pub fn read(database: &Path, log: &Path, options: Options<'_>) -> io::Result<Self> {
        let mut store = Store::default();
        let scan = Scan::of(&mut store, database, options.progress)?;
        let mut log = Log::of(&mut store, log, options.progress)?;
        if scan
            .roots
            .iter()
            .any(|root| scan.committed.contains(&root.page) && root.index > log.entries.last())
        {
            log.lost_end.get_or_insert("the write-ahead log ends before the database".to_owned());
        }
        let lost = "no commit of the database is left, and the write-ahead log does not go back to the start";
        let mut exact = Err(log.lost_end.clone().unwrap_or(lost.to_owned()));
        if log.lost_end.is_none() {
            let known = store.records.len();
            if log.entries.first == 1 && !log.entries.is_restored {
                exact = exact::from_nothing(&mut store, &log, &scan)?
                    .map(|it| (it, "the write-ahead log, which goes back to the start".to_owned()));
            }
            if exact.is_err() {
                store.records.truncate(known);
                let found = first_exact(&mut store, &log, &scan, &scan)?;
                let source = "the database's intact pages and the write-ahead log";
                exact = found.map_or(exact, |it| it.map(|it| (it, source.to_owned())));
            }
        }
        Ok(Self { store, scan, log, exact })
    }

    /// Returns the cluster's members; `None` if the log and the `.snap` files in `directory` do not show them.
    ///
    /// # Errors
    /// A file on this machine cannot be read.
    pub fn members(&self, directory: &Path) -> io::Result<Option<Vec<etcd_data::Member>>> {
        members::of_log(&self.store, &self.log, directory)
    }

    /// Whether an older copy of the database could make the salvage exact.
    pub fn needs_copy(&self) -> bool {
        self.exact.is_err() && self.log.lost_end.is_none()
    }

    /// Uses a snapshot or a copy of the database, if the log continues it. `name` describes it to the operator.
    ///
    /// # Errors
    /// The file cannot be read. It has to stay until [`Self::write`] returns.
    pub fn try_copy(&mut self, path: &Path, name: &str, options: Options<'_>) -> io::Result<()> {
        if self.needs_copy() {
            let known = self.store.records.len();
            let copy = Scan::of(&mut self.store, path, options.progress)?;
            match first_exact(&mut self.store, &self.log, &self.scan, &copy)? {
                Some(Ok(content)) => {
                    self.exact = Ok((content, format!("{name} and the write-ahead log")));
                }
                _ => self.store.records.truncate(known),
            }
        }
        Ok(())
    }

    /// Describes the damage for which etcd would fail on the files.
    fn damage(&self) -> Damage {
        let (scan, entries) = (&self.scan, &self.log.entries);
        let database = match scan.committed.first().map(|page| scan.root(*page)) {
            None if scan.nodes.is_empty() => {
                Some(self.store.file(scan.start).is_no_database("etcd"))
            }
            None => Some("both meta pages of the database are damaged".to_owned()),
            Some(None) if scan.records.is_empty() => Some("the database has no keys".to_owned()),
            Some(None) => Some("the root page of the database is lost or outdated".to_owned()),
            Some(Some(root)) => match Tree::of(&self.store, scan, root).holes.len() {
                0 if root.index < entries.snapshot => Some(format!(
                    "the database ends at Raft index {}, before Raft's snapshot at {}",
                    root.index, entries.snapshot
                )),
                0 if scan.buckets(&self.store, root).is_ok_and(|it| it.1) => None,
                holes => Some(format!(
                    "the database has lost or outdated pages in {}",
                    count(holes.max(1), "place")
                )),
            },
        };
        let log = (entries.damaged > 0).then(|| {
            format!("the write-ahead log is damaged in {}", count(entries.damaged, "place"))
        });
        Damage { database, log: log.or(self.log.lost_end.clone()) }
    }

    /// Writes the snapshot into `file`, which is empty and open for reading too.
    ///
    /// # Errors
    /// No key is left, or a file on this machine cannot be read or written.
    pub fn write(mut self, file: &File, options: Options<'_>) -> Result<Salvaged, Error> {
        let (damage, mut report) = (self.damage(), Report::default());
        let store = &mut self.store;
        let (content, source, doubt) = match self.exact {
            Ok((content, source)) => (content, source, None),
            Err(doubt) => {
                let (mut content, certainties) =
                    holes::salvage(store, &self.log, (&self.scan, &roots(&self.scan)))?;
                for (name, key) in &store.keys {
                    let Some(certainty) = certainties[*key] else { continue };
                    let is_omitted = options.omits(name);
                    content.table[*key].take_if(|_| is_omitted);
                    report.add(name, if is_omitted { Certainty::Missing } else { certainty });
                }
                (content, "the readable pages and the write-ahead log".to_owned(), Some(doubt))
            }
        };
        if content.table.iter().all(Option::is_none) {
            return Err(Error::Nothing(damage));
        }
        let seen = store.records[self.scan.records.clone()].iter().map(|it| it.revision.main).max();
        let revision = if doubt.is_none() { content.revision } else { seen.unwrap_or_default() };
        content.write(store, file, |key, value| {
            (options.progress)(value.len() as u64);
            match doubt {
                None => report.add(key, Certainty::Certain),
                Some(_) => report.relate(key, value),
            }
        })?;
        let index = self.log.entries.last();
        let last_entry = (self.log.entries.term(index).unwrap_or_default(), index);
        Ok(Salvaged { damage, source, doubt, revision, last_entry, report })
    }
}

/// Returns the commits to try, in order. The one before the last was synced before the last was written.
fn roots(scan: &Scan) -> Vec<&Root> {
    let committed = scan.committed.iter().rev().filter_map(|page| scan.root(*page));
    let others = scan.roots.iter().filter(|root| !scan.committed.contains(&root.page));
    committed.chain(others).take(MOST_ROOTS).collect()
}

/// Tries the commits of `scan`. Returns the first exact content, or else the first reason; `None` without a commit.
fn first_exact(
    store: &mut Store,
    log: &Log,
    damaged: &Scan,
    scan: &Scan,
) -> io::Result<Option<Result<Content, String>>> {
    let (known, mut reason) = (store.records.len(), None);
    for root in roots(scan) {
        match exact::from_commit(store, log, damaged, (scan, root))? {
            Ok(content) => return Ok(Some(Ok(content))),
            Err(why) => reason = reason.or(Some(why)),
        }
        store.records.truncate(known);
    }
    Ok(reason.map(Err))
}
