//! Finds the end of etcd's write-ahead log, and builds the record that marks all of its entries as committed.
//!
//! Only the tail of the last segment is read. Frames have no marker, so the reader tries each aligned offset until the
//! CRCs of consecutive records agree. That is not enough: a power loss can leave a gap in the last write, etcd stops at
//! the gap, and the records after it do not count. But etcd writes entries, then the state, and syncs before it writes
//! more. So no gap can precede the sequence "entry, state, any record", and the tail must contain that sequence.

mod entries;
mod record;
#[cfg(test)]
mod tests;

pub use entries::Entries;

use prost::Message as _;
use record::{CRC, ENTRY, Entry, HardState, Record, STATE, WORD, crc32c, lengths};

/// The most bytes that a tail or a record may have. etcd starts a new segment after 64 MB.
pub const MAX_BYTES: usize = 64 << 20;
/// The unit in which a disk loses a write, in bytes.
const SECTOR: usize = 512;

/// The last written bytes of a log's last segment. It has no `Debug`, because entries hold Secrets.
pub struct Tail<'a> {
    /// The segment's file name, `SEQUENCE-INDEX.wal`.
    pub name: &'a str,
    /// The size of the file in bytes, including the preallocated zeros.
    pub size: usize,
    /// The offset of `bytes` in the file: a multiple of eight.
    pub start: usize,
    /// The content from `start` on. The rest of the file is zeros.
    pub bytes: &'a [u8],
}

/// A record that marks all entries as committed. Neither field holds anything of an entry's payload.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Commit {
    /// Where the last complete record ends. The segment is truncated there, and `frame` is appended.
    pub offset: usize,
    /// The encoded record.
    pub frame: Vec<u8>,
}

/// Why a tail does not tell how to commit the log.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A longer tail is needed. This is never the result for a tail that starts at offset 0.
    #[error("no complete write was found at the end of the WAL")]
    TailTooShort,
    /// The record at this offset is invalid, and an interrupted write does not explain that.
    #[error("the record at byte {0} is damaged")]
    Damaged(usize),
    /// There are entries, but no term and vote to commit them with.
    #[error("the WAL has entries but no Raft state")]
    NoState,
    /// The index of the last entry is only in the file name, which is not one of etcd's.
    #[error("the WAL file name has no index")]
    Name,
}

/// Consecutive valid records.
#[derive(Default)]
struct Chain {
    /// The offset behind the last of them.
    end: usize,
    crc: u32,
    last_index: Option<u64>,
    state: Option<HardState>,
    /// Whether a state follows an entry.
    has_write: bool,
    /// Whether another record follows that state, so that everything before the chain was synced.
    synced: bool,
    /// Whether a damaged record is at `end`, as opposed to zeros or a torn record.
    damaged: bool,
}

impl Tail<'_> {
    /// The record to append, or `None` if the member has not logged anything yet. A torn last record is dropped, as etcd
    /// drops it. If all entries are committed already, the record repeats the last state.
    pub fn commit(&self) -> Result<Option<Commit>, Error> {
        let chain = match self.start {
            0 => self.follow(0, 0),
            start => self.find_synced(start).ok_or(Error::TailTooShort)?,
        };
        let is_blank = self.size > 0 && self.bytes.iter().all(|byte| *byte == 0);
        // Synced records behind an apparently torn one show that it was complete once.
        if chain.damaged || (chain.end == 0 && !is_blank) || self.find_synced(chain.end).is_some() {
            return Err(Error::Damaged(chain.end));
        }
        let Some(mut state) = chain.state else {
            return if chain.last_index.is_some() { Err(Error::NoState) } else { Ok(None) };
        };
        let last_index = chain.last_index.or_else(|| self.index_before()).ok_or(Error::Name)?;
        state.commit = state.commit.max(last_index);
        let frame = Record::after(chain.crc, STATE, state.encode_to_vec()).frame();
        Ok(Some(Commit { offset: chain.end, frame }))
    }

    /// The index of the last entry before this segment.
    fn index_before(&self) -> Option<u64> {
        let (_, first) = self.name.strip_suffix(".wal")?.split_once('-')?;
        Some(u64::from_str_radix(first, 16).ok()?.saturating_sub(1))
    }

    /// The first synced chain at or behind `offset`.
    fn find_synced(&self, mut offset: usize) -> Option<Chain> {
        while offset < self.start + self.bytes.len() {
            // Nothing verifies the first record, so only its CRC is used.
            let chain = self.unverified(offset).map(|(record, end)| self.follow(end, record.crc));
            match chain {
                Some(chain) if chain.synced => return Some(chain),
                Some(chain) if chain.last_index.is_some() || chain.state.is_some() => {
                    offset = chain.end;
                }
                _ => offset += WORD,
            }
        }
        None
    }

    /// What looks like a record at `offset`, and where it ends.
    fn unverified(&self, offset: usize) -> Option<(Record, usize)> {
        let (field, rest) = self.bytes.get(offset - self.start..)?.split_first_chunk()?;
        let (length, padding) = lengths(*field);
        let message =
            rest.get(..length).filter(|_| length > 0 && (length + padding) % WORD == 0)?;
        Some((Record::decode(message).ok()?, offset + WORD + length + padding))
    }

    /// Reads records from `offset` until the log ends. `crc` is that of the record before.
    fn follow(&self, offset: usize, crc: u32) -> Chain {
        let mut chain = Chain { end: offset, crc, ..Chain::default() };
        loop {
            let (length, padding) =
                lengths(self.read(chain.end, WORD).try_into().unwrap_or_default());
            let (body, padded) = (chain.end + WORD, length.saturating_add(padding));
            if padded == 0 || body.saturating_add(padded) > self.size {
                return chain;
            }
            if padded > MAX_BYTES || padded % WORD != 0 {
                return Chain { damaged: true, ..chain };
            }
            let bytes = self.read(body, padded);
            if chain.add(&bytes[..length]).is_none() {
                return Chain { damaged: !is_torn(body, &bytes), ..chain };
            }
            chain.end = body + padded;
        }
    }

    /// `length` bytes of the file from `offset`.
    fn read(&self, offset: usize, length: usize) -> Vec<u8> {
        let known = self.bytes.get(offset - self.start..).unwrap_or_default();
        let mut bytes = known[..length.min(known.len())].to_vec();
        bytes.resize(length, 0);
        bytes
    }
}

impl Chain {
    /// Adds an encoded record. Returns `None`, with nothing changed, if it is invalid.
    fn add(&mut self, message: &[u8]) -> Option<()> {
        let record = Record::decode(message).ok()?;
        let is_first = record.kind == CRC && self.end == 0;
        if !is_first && record.crc != crc32c(self.crc, &record.data) {
            return None;
        }
        match record.kind {
            ENTRY => self.last_index = Some(Entry::decode(&*record.data).ok()?.index),
            STATE => self.state = Some(HardState::decode(&*record.data).ok()?),
            _ => {}
        }
        self.synced = self.has_write;
        self.has_write |= record.kind == STATE && self.last_index.is_some();
        self.crc = record.crc;
        Some(())
    }
}

/// etcd's test for an interrupted write: the part of an invalid record in one sector is all zeros.
fn is_torn(offset: usize, bytes: &[u8]) -> bool {
    let (first, rest) = bytes.split_at(bytes.len().min(SECTOR - offset % SECTOR));
    std::iter::once(first).chain(rest.chunks(SECTOR)).any(|part| part.iter().all(|byte| *byte == 0))
}
