//! Tests the WAL reader. Each file `etcd-VERSION.wal` was written by that etcd version: a single member, six writes, a
//! clean stop. Trailing zeros are removed.

mod properties;

use super::record::{CRC, ENTRY, Entry, HardState, Record, STATE, crc32c};
use super::{Commit, Error, Tail};
use prost::Message as _;

const STOPPED: [&[u8]; 4] = [
    include_bytes!("etcd-3.4.wal"),
    include_bytes!("etcd-3.5.wal"),
    include_bytes!("etcd-3.6.wal"),
    include_bytes!("etcd-3.7.wal"),
];
/// From a follower that was killed right after its leader acknowledged entry 15. Its last state commits entry 14.
const KILLED: &[u8] = include_bytes!("etcd-3.7-killed.wal");

const NAME: &str = "0000000000000001-0000000000000010.wal";

type Found = Result<Option<Commit>, Error>;

/// The result for the tail from `start` of a preallocated segment.
fn commit_from(log: &[u8], start: usize) -> Found {
    let written = log.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    Tail { name: NAME, size: 64_000_000, start, bytes: &log[start..written.max(start)] }.commit()
}

/// Where the log ends, and the index that the new record commits.
fn summary(found: Found) -> (usize, u64) {
    let Commit { offset, frame } = found.unwrap().unwrap();
    let tail = Tail { name: NAME, size: frame.len(), start: 0, bytes: &frame };
    let (record, _) = tail.unverified(0).unwrap();
    (offset, HardState::decode(&*record.data).unwrap().commit)
}

/// Writes a segment as etcd does.
#[derive(Clone)]
struct Log {
    bytes: Vec<u8>,
    crc: u32,
}

impl Log {
    fn new() -> Self {
        let first = Record { kind: CRC, crc: 0x1234_5678, data: Vec::new() };
        Self { bytes: first.frame(), crc: first.crc }.record(1, b"metadata".to_vec())
    }

    fn record(mut self, kind: i64, data: Vec<u8>) -> Self {
        let record = Record::after(self.crc, kind, data);
        self.bytes.extend(record.frame());
        Self { crc: record.crc, ..self }
    }

    fn entry(self, index: u64, payload: &[u8]) -> Self {
        let mut data = Entry { term: 0, index }.encode_to_vec();
        prost::encoding::bytes::encode(4, &payload.to_vec(), &mut data);
        self.record(ENTRY, data)
    }

    fn state(self, commit: u64) -> Self {
        self.record(STATE, HardState { term: Some(2), vote: Some(7), commit }.encode_to_vec())
    }
}

#[test]
fn the_crc_is_crc_32c() {
    assert_eq!(crc32c(crc32c(0, b"1234"), b"56789"), 0xe306_9283);
}

#[test]
fn the_record_is_byte_for_byte_the_one_that_etcd_writes_next() {
    for log in STOPPED {
        assert_eq!(summary(commit_from(log, 0)), (log.len(), 10));
        let (before, last_state) = log.split_at(log.len() - 32);
        let expected = Commit { offset: before.len(), frame: last_state.to_vec() };
        assert_eq!(commit_from(before, 0), Ok(Some(expected)));
    }
}

#[test]
fn the_last_entry_of_a_killed_follower_is_committed() {
    assert_eq!(summary(commit_from(KILLED, 0)), (1480, 15));
}

#[test]
fn each_tail_of_a_real_log_gives_the_same_record_or_is_too_short() {
    for log in STOPPED.into_iter().chain([&KILLED[..1480]]) {
        for start in (8..log.len()).step_by(8) {
            let found = commit_from(log, start);
            if found != Err(Error::TailTooShort) || log.len() - start > 500 {
                assert_eq!(found, commit_from(log, 0), "from {start}");
            }
        }
    }
}

#[test]
fn a_torn_last_record_is_dropped() {
    let before = Log::new().entry(16, b"kept").state(15);
    let torn = &before.clone().entry(17, &[1; 2000]).bytes[..1024];
    let expected = (before.bytes.len(), 16);
    assert_eq!(summary(commit_from(torn, 0)), expected, "its last sectors are zeros");
    let truncated = Tail { name: NAME, size: torn.len(), start: 0, bytes: torn };
    assert_eq!(summary(truncated.commit()), expected, "the file ends in it");
}

#[test]
fn zeros_in_a_value_are_not_a_torn_write() {
    let log = Log::new().state(15).entry(16, &[0; 2000]).bytes;
    assert_eq!(summary(commit_from(&log, 0)), (log.len(), 16));
}

#[test]
fn an_entry_that_a_new_leader_overwrote_is_not_committed() {
    let log = Log::new().entry(16, b"a").entry(17, b"b").state(15).entry(16, b"c");
    assert_eq!(summary(commit_from(&log.bytes, 0)).1, 16);
}

#[test]
fn the_commit_index_never_decreases() {
    let after_a_snapshot = Log::new().entry(16, b"old").state(900);
    assert_eq!(summary(commit_from(&after_a_snapshot.bytes, 0)).1, 900);
}

#[test]
fn a_new_segment_commits_the_last_entry_of_the_previous_one() {
    let log = Log::new().state(14).bytes;
    assert_eq!(summary(commit_from(&log, 0)).1, 15);
    let renamed = Tail { name: "copy.wal", size: log.len(), start: 0, bytes: &log };
    assert_eq!(renamed.commit(), Err(Error::Name));
}

#[test]
fn an_unreadable_log_differs_from_one_with_nothing_to_commit() {
    assert_eq!(commit_from(&[0; 64], 0), Ok(None));
    assert_eq!(commit_from(&Log::new().bytes, 0), Ok(None));
    assert_eq!(commit_from(&[0xff; 4096], 0), Err(Error::Damaged(0)));
    assert_eq!(commit_from(&Log::new().entry(16, b"a").bytes, 0), Err(Error::NoState));
    let empty = Tail { name: NAME, size: 0, start: 0, bytes: &[] };
    assert_eq!(empty.commit(), Err(Error::Damaged(0)));
}

#[test]
fn a_lost_sector_before_synced_records_is_damage() {
    let write = |log: Log, index| log.entry(index, &[1; 300]).state(index);
    let mut log = (16..30).fold(Log::new(), write).bytes;
    log[1024..1536].fill(0);
    assert!(matches!(commit_from(&log, 0), Err(Error::Damaged(_))));
}
