//! Reads all entries of a write-ahead log, also those that follow a damaged record.

use super::record::{CRC, ENTRY, Entry, HardState, Record, SNAPSHOT, STATE, WORD, crc32c, lengths};
use super::{SECTOR, is_torn};
use prost::Message;

/// The size to which etcd preallocates a segment, in bytes. It starts the next one once that is exceeded.
const SEGMENT_BYTES: usize = 64_000_000;

/// etcd's `walpb.Snapshot`.
#[derive(Message)]
struct Snapshot {
    #[prost(uint64, tag = "1")]
    index: u64,
    #[prost(uint64, tag = "2")]
    term: u64,
}

/// Where an encoded Raft entry is.
#[derive(Debug, Clone, Copy)]
pub struct Place {
    pub term: u64,
    /// The number of its segment, in the order in which they were read.
    pub segment: usize,
    pub offset: usize,
    pub bytes: usize,
}

/// The consecutive entries at the end of a log.
#[derive(Debug, Default)]
pub struct Entries {
    /// The Raft index of the first of `places`.
    pub first: u64,
    pub places: Vec<Place>,
    /// The Raft index of the newest snapshot, before which etcd does not read the log.
    pub snapshot: u64,
    /// Whether the log starts with a restore, whose data it does not have.
    pub is_restored: bool,
    /// How many damaged places an interrupted last write does not explain.
    pub damaged: usize,
    /// Whether such a place follows the last entry.
    is_cut: bool,
    /// Whether the last segment is blank or full.
    lacks_segment: bool,
    /// The Raft index up to which the entries are known to be committed.
    pub commit: u64,
    segments: usize,
}

impl Entries {
    /// The Raft index of the last entry; 0 if there is none.
    pub fn last(&self) -> u64 {
        (self.first + self.places.len() as u64).saturating_sub(1)
    }

    /// The term of the entry with this index, if the log has it.
    pub fn term(&self, index: u64) -> Option<u64> {
        Some(self.places.get(usize::try_from(index.checked_sub(self.first)?).ok()?)?.term)
    }

    /// Whether there is evidence of entries after the last readable one.
    pub fn lacks_end(&self) -> bool {
        self.is_cut || self.lacks_segment || self.commit > self.last()
    }

    /// Adds the next segment.
    pub fn read(&mut self, segment: &[u8]) {
        let blank = segment.rchunks(SECTOR).take_while(|it| **it == [0; SECTOR][..it.len()]);
        let end = segment.len() - blank.map(<[u8]>::len).sum::<usize>();
        let (mut offset, mut crc, mut follows_gap) = (0, 0, false);
        while offset < end {
            let record = frame(segment, offset).filter(|(record, ..)| {
                (offset == 0 && record.kind == CRC) || record.crc == crc32c(crc, &record.data)
            });
            if let Some((record, data, next)) = record {
                self.add(&record, data, &mut follows_gap);
                (offset, crc) = (next, record.crc);
                continue;
            }
            let later = (offset..end).step_by(WORD).skip(1).find_map(|at| frame(segment, at));
            if later.is_some() || !is_interrupted(segment, offset) {
                (self.damaged, self.is_cut) = (self.damaged + 1, true);
            }
            // Nothing verifies the first record after a gap, so only its CRC is used.
            let Some((record, _, next)) = later else { break };
            (offset, crc, follows_gap) = (next, record.crc, true);
        }
        // A segment is synced before it gets its name, and a full one has a successor.
        self.lacks_segment = offset == 0 || offset >= SEGMENT_BYTES;
        self.segments += 1;
    }

    /// `data` is the offset of the record's data.
    fn add(&mut self, record: &Record, data: usize, follows_gap: &mut bool) -> Option<()> {
        match record.kind {
            ENTRY => {
                let Entry { term, index } = Entry::decode(&*record.data).ok()?;
                (1..1 << 62).contains(&index).then_some(())?;
                // A new leader overwrites entries, and may have done so in a gap.
                let may_differ = *follows_gap && self.term(index - 1) != Some(term);
                if may_differ || !(self.first..=self.last() + 1).contains(&index) || self.first == 0
                {
                    self.first = index;
                }
                self.places.truncate(usize::try_from(index - self.first).ok()?);
                let bytes = record.data.len();
                self.places.push(Place { term, segment: self.segments, offset: data, bytes });
                (self.is_cut, *follows_gap) = (false, false);
            }
            STATE => self.commit = HardState::decode(&*record.data).ok()?.commit,
            SNAPSHOT => {
                let Snapshot { index, term } = Snapshot::decode(&*record.data).ok()?;
                self.snapshot = self.snapshot.max(index);
                // No leader has the first term.
                self.is_restored |= term == 1;
            }
            _ => {}
        }
        Some(())
    }
}

/// Returns what looks like a record at `offset`, the offset of its data, and that of the next record.
fn frame(segment: &[u8], offset: usize) -> Option<(Record, usize, usize)> {
    let (field, rest) = segment.get(offset..)?.split_first_chunk()?;
    let (length, padding) = lengths(*field);
    let message = rest.get(..length).filter(|_| (length + padding) % WORD == 0)?;
    // The first field is the type.
    matches!(message, [8, 1..=5, ..]).then_some(())?;
    let (record, end) = (Record::decode(message).ok()?, offset + WORD + length);
    let data = end - record.data.len();
    Some((record, data, end + padding))
}

/// Whether the invalid record at `offset` looks like a write that was not finished, and so not acknowledged.
fn is_interrupted(segment: &[u8], offset: usize) -> bool {
    let Some((field, rest)) = segment[offset..].split_first_chunk() else { return false };
    let (length, padding) = lengths(*field);
    length == 0 || rest.get(..length + padding).is_some_and(|body| is_torn(offset + WORD, body))
}
