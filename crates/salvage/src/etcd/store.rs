//! Holds the index of all keys and records that a salvage has seen. Their values stay in the files.

use crate::Input;
use crate::value::Quality;
use bytes::Bytes;
use prost::Message;
use std::collections::BTreeMap;
use std::io;
use std::ops::Bound;
use std::path::Path;

/// The number of a key in a [`Store`].
pub(super) type KeyId = usize;
/// The number of a record in a [`Store`].
pub(super) type RecordId = usize;

/// A transaction's revision, and the number of one of its changes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Revision {
    pub(super) main: i64,
    pub(super) sub: u32,
}

impl Revision {
    /// Higher than any revision of etcd, and low enough to add to.
    pub(super) const END: Self = Self { main: 1 << 60, sub: 0 };

    /// Parses a key of the bucket `key`. Also returns whether it marks a deletion.
    pub(super) fn parse(key: &[u8]) -> Option<(Self, bool)> {
        let (main, rest) = key.split_first_chunk()?;
        let (sub, mark) = rest.strip_prefix(b"_")?.split_first_chunk()?;
        let (main, sub) = (i64::from_be_bytes(*main), u64::from_be_bytes(*sub));
        let is_valid = (1..Self::END.main).contains(&main) && sub < 1 << 31;
        (is_valid && matches!(mark, b"" | b"t")).then_some(())?;
        Some((Self { main, sub: sub.try_into().ok()? }, !mark.is_empty()))
    }

    pub(super) fn encode(self) -> Vec<u8> {
        [&self.main.to_be_bytes()[..], b"_", &u64::from(self.sub).to_be_bytes()].concat()
    }
}

/// etcd's `mvccpb.KeyValue`.
#[derive(Message)]
pub(super) struct KeyValue {
    #[prost(bytes = "bytes", tag = "1")]
    pub(super) key: Bytes,
    #[prost(int64, tag = "2")]
    pub(super) create_revision: i64,
    #[prost(int64, tag = "3")]
    pub(super) mod_revision: i64,
    #[prost(int64, tag = "4")]
    pub(super) version: i64,
    #[prost(bytes = "bytes", tag = "5")]
    pub(super) value: Bytes,
    #[prost(int64, tag = "6")]
    pub(super) lease: i64,
}

/// Where a value is.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Place {
    pub(super) file: u32,
    pub(super) bytes: u32,
    pub(super) offset: u64,
}

impl Place {
    /// Returns the place of `part`, which was decoded without a copy from `whole`, the bytes at this place.
    pub(super) fn of(self, part: &[u8], whole: &[u8]) -> Self {
        let skipped = part.as_ptr().addr().wrapping_sub(whole.as_ptr().addr());
        let offset = if part.is_empty() { 0 } else { self.offset + skipped as u64 };
        Self { file: self.file, bytes: part.len().try_into().unwrap_or(u32::MAX), offset }
    }
}

/// One change of one key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Record {
    pub(super) key: KeyId,
    pub(super) revision: Revision,
    pub(super) create_revision: i64,
    pub(super) version: i64,
    pub(super) lease: i64,
    pub(super) value: Place,
    /// The result of [`digest`].
    pub(super) digest: u64,
    pub(super) quality: Quality,
    pub(super) is_deletion: bool,
}

/// Identifies what a write stores, so that a record can be found in the log.
pub(super) fn digest(key: &[u8], value: &[u8], lease: i64) -> u64 {
    let mut digest = crc_fast::Digest::new(crc_fast::CrcAlgorithm::Crc64Nvme);
    for part in [&key.len().to_le_bytes()[..], key, &lease.to_le_bytes(), value] {
        digest.update(part);
    }
    digest.finalize()
}

/// The keys, records and files of one salvage.
#[derive(Default)]
pub(super) struct Store {
    pub(super) keys: BTreeMap<Box<[u8]>, KeyId>,
    pub(super) records: Vec<Record>,
    pub(super) files: Vec<Input>,
}

impl Store {
    /// Opens a file, and returns the place of its start.
    pub(super) fn open(&mut self, path: &Path) -> io::Result<Place> {
        let file = self.files.len().try_into().map_err(io::Error::other)?;
        self.files.push(Input::open(path)?);
        Ok(Place { file, ..Place::default() })
    }

    pub(super) fn file(&self, place: Place) -> &Input {
        &self.files[place.file as usize]
    }

    pub(super) fn read(&self, place: Place) -> io::Result<Bytes> {
        self.file(place).read(place.offset, place.bytes as usize).map(Bytes::from)
    }

    /// Returns the number of a key, and adds the key if it is new.
    pub(super) fn key(&mut self, name: &[u8]) -> KeyId {
        self.keys.get(name).copied().unwrap_or_else(|| {
            self.keys.insert(name.into(), self.keys.len());
            self.keys.len() - 1
        })
    }

    /// Returns the keys of a request. As in etcd, an empty `end` means one key, and a zero means no upper bound.
    pub(super) fn range(&self, key: &[u8], end: &[u8]) -> Vec<KeyId> {
        let end = match end {
            [] => Bound::Included(key),
            [0] => Bound::Unbounded,
            _ if end <= key => return Vec::new(),
            _ => Bound::Excluded(end),
        };
        self.keys.range::<[u8], _>((Bound::Included(key), end)).map(|(_, id)| *id).collect()
    }

    pub(super) fn add(&mut self, record: Record) -> RecordId {
        self.records.push(record);
        self.records.len() - 1
    }

    /// Returns the state after these records, which are in the order of their revisions.
    pub(super) fn table(&self, records: impl Iterator<Item = RecordId>) -> Table {
        let mut table = vec![None; self.keys.len()];
        for id in records {
            let record = &self.records[id];
            table[record.key] = (!record.is_deletion).then_some(id);
        }
        // A restore marks its revision with a record that has no key.
        if let Some(marker) = self.keys.get(&[][..]) {
            table[*marker] = None;
        }
        table
    }
}

/// The current record of each key, by [`KeyId`]; `None` if the key does not exist.
pub(super) type Table = Vec<Option<RecordId>>;
