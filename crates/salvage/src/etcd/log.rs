//! Indexes the write-ahead log. Its records have checksums, so it is the witness for the database's pages.

use super::request::{Op, Put, Request};
use super::store::{Place, Record, Revision, Store, digest};
use crate::value::Quality;
use bytes::Bytes;
use rrecover_formats::wal::{Entries, MAX_BYTES};
use std::collections::HashMap;
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

/// The readable end of a log.
pub(super) struct Log {
    pub(super) entries: Entries,
    /// The start of each segment.
    segments: Vec<Place>,
    /// The digests of all puts. Each has the index of its entry, if it is the only write there and no other is equal.
    pub(super) puts: HashMap<u64, Option<u64>>,
    /// The highest revision that an entry compacts.
    pub(super) compacting: i64,
    /// The index and the revision of each entry that compacts.
    pub(super) compactions: Vec<(u64, i64)>,
    /// Why entries may have followed the last one.
    pub(super) lost_end: Option<String>,
}

/// One entry of the log.
pub(super) struct Entry {
    pub(super) index: u64,
    pub(super) request: Request,
    place: Place,
    pub(super) bytes: Bytes,
}

impl Entry {
    /// Returns the record that one of its puts writes, without revisions.
    pub(super) fn record(&self, store: &mut Store, put: &Put) -> Record {
        Record {
            key: store.key(&put.key),
            revision: Revision::default(),
            create_revision: 0,
            version: 1,
            lease: put.lease,
            value: self.place.of(&put.value, &self.bytes),
            digest: digest(&put.key, &put.value, put.lease),
            quality: Quality::Good,
            is_deletion: false,
        }
    }
}

impl Log {
    /// Reads the segments in `directory`.
    pub(super) fn of(
        store: &mut Store,
        directory: &Path,
        progress: &dyn Fn(u64),
    ) -> io::Result<Self> {
        let listed = directory.read_dir()?.map(|entry| entry.map(|it| it.path()));
        let mut paths = listed.collect::<io::Result<Vec<PathBuf>>>()?;
        paths.sort();
        let named =
            |end| paths.iter().filter(move |path| path.extension().is_some_and(|it| it == end));
        let mut read = |path: &Path, entries: &mut Entries| {
            let start = store.open(path)?;
            // A segment ends with the first write past its nominal size.
            let bytes = store.file(start).bytes.min(2 * MAX_BYTES as u64);
            entries.read(&store.read(Place { bytes: bytes.try_into().unwrap_or(0), ..start })?);
            progress(bytes);
            Ok::<_, io::Error>(start)
        };
        let mut entries = Entries::default();
        let segments =
            named("wal").map(|path| read(path, &mut entries)).collect::<Result<_, _>>()?;
        let mut lost_end = match entries.places[..] {
            [] => Some("the write-ahead log has no readable entry"),
            _ => entries.lacks_end().then_some("the end of the write-ahead log is lost"),
        };
        // etcd takes a gap for the end of its log, truncates the segment there, and keeps a copy.
        for path in named("broken") {
            let mut copy = Entries::default();
            read(path, &mut copy)?;
            let (last, term) = (copy.last(), copy.term(copy.last()));
            // etcd never deletes such a copy, which may be from an earlier crash than any entry that is left.
            let is_recent = copy.places.is_empty() || last + 1 >= entries.first;
            if is_recent && copy.damaged > 0 && (copy.lacks_end() || entries.term(last) != term) {
                lost_end = Some("etcd has cut off a damaged part of the write-ahead log");
            }
        }
        let lost_end = lost_end.map(str::to_owned);
        let mut log = Self {
            entries,
            segments,
            puts: HashMap::new(),
            compacting: 0,
            compactions: Vec::new(),
            lost_end,
        };
        for index in log.indexes() {
            log.note(store, index)?;
        }
        Ok(log)
    }

    fn note(&mut self, store: &mut Store, index: u64) -> io::Result<()> {
        let Some(request) = Request::parse(store.read(self.place(index))?) else {
            self.lost_end =
                Some(format!("entry {index} of the write-ahead log has an unknown format"));
            return Ok(());
        };
        let compacting = request.compaction.map_or(0, |it| it.value.min(Revision::END.main));
        self.compacting = self.compacting.max(compacting);
        self.compactions.extend((compacting > 0).then_some((index, compacting)));
        let writes = request.txn.as_ref().map_or_default(super::request::Txn::writes);
        for write in &writes {
            let Op::Put(put) = write else { continue };
            store.key(&put.key);
            let known = self.puts.entry(digest(&put.key, &put.value, put.lease));
            known.and_modify(|it| *it = None).or_insert((writes.len() == 1).then_some(index));
        }
        Ok(())
    }

    pub(super) fn indexes(&self) -> RangeInclusive<u64> {
        self.entries.first.max(1)..=self.entries.last()
    }

    fn place(&self, index: u64) -> Place {
        let number = usize::try_from(index - self.entries.first).unwrap_or_default();
        let entry = self.entries.places[number];
        let bytes = entry.bytes.try_into().unwrap_or_default();
        Place { offset: entry.offset as u64, bytes, ..self.segments[entry.segment] }
    }

    /// Reads the entry with one of the [`Self::indexes`].
    pub(super) fn entry(&self, store: &Store, index: u64) -> io::Result<Entry> {
        let place = self.place(index);
        let bytes = store.read(place)?;
        Ok(Entry {
            index,
            request: Request::parse(bytes.clone()).unwrap_or_default(),
            place,
            bytes,
        })
    }

    /// Whether an entry writes this record.
    pub(super) fn has(&self, record: &Record) -> bool {
        !record.is_deletion && self.puts.contains_key(&record.digest)
    }

    /// Returns a revision after which the log has every write; `None` if it has none of these records.
    ///
    /// An old record may equal a later put by chance, so several of the earliest entries are considered.
    pub(super) fn covers(&self, records: &[Record]) -> Option<i64> {
        let logged = |it: &Record| Some(((*self.puts.get(&it.digest)?)?, it.revision.main));
        let mut matches: Vec<(u64, i64)> = records.iter().filter_map(logged).collect();
        matches.sort_unstable();
        matches.dedup();
        matches.iter().take(4).map(|(_, revision)| *revision).max()
    }
}
