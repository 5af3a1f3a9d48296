//! Encodes and decodes one record of a write-ahead log, as etcd's package `wal` does.
//!
//! A frame is an 8-byte length field, whose highest byte gives the padding size, and a protobuf message padded to a
//! multiple of eight bytes. Each record has the CRC-32C of all data in the log so far.

use crc_fast::{CrcAlgorithm, Digest};
use prost::Message;

/// The size of a frame's length field, and the alignment of frames, in bytes.
pub(super) const WORD: usize = 8;

/// Record types. Metadata (1) only counts for the CRC.
pub(super) const ENTRY: i64 = 2;
pub(super) const STATE: i64 = 3;
/// The first record of a segment, which carries over the CRC of the previous one.
pub(super) const CRC: i64 = 4;
pub(super) const SNAPSHOT: i64 = 5;

/// etcd's `walpb.Record`.
#[derive(Message)]
pub(super) struct Record {
    #[prost(int64, tag = "1")]
    pub(super) kind: i64,
    #[prost(uint32, required, tag = "2")]
    pub(super) crc: u32,
    #[prost(bytes = "vec", tag = "3")]
    pub(super) data: Vec<u8>,
}

/// Raft's `Entry`, without its payload.
#[derive(Message)]
pub(super) struct Entry {
    #[prost(uint64, tag = "2")]
    pub(super) term: u64,
    #[prost(uint64, required, tag = "3")]
    pub(super) index: u64,
}

/// Raft's `HardState`.
#[derive(Message)]
pub(super) struct HardState {
    #[prost(uint64, optional, tag = "1")]
    pub(super) term: Option<u64>,
    #[prost(uint64, optional, tag = "2")]
    pub(super) vote: Option<u64>,
    #[prost(uint64, tag = "3")]
    pub(super) commit: u64,
}

impl Record {
    /// The record that follows one with the CRC `previous`.
    pub(super) fn after(previous: u32, kind: i64, data: Vec<u8>) -> Self {
        Self { kind, crc: crc32c(previous, &data), data }
    }

    /// The bytes of the record in the log.
    pub(super) fn frame(&self) -> Vec<u8> {
        let length = self.encoded_len();
        let padding = length.next_multiple_of(WORD) - length;
        let flag = if padding == 0 { 0 } else { (0x80 | padding as u64) << 56 };
        let mut frame = (length as u64 | flag).to_le_bytes().to_vec();
        frame.extend(self.encode_to_vec());
        frame.resize(WORD + length + padding, 0);
        frame
    }
}

/// The bytes of the message and of the padding that a length field announces.
pub(super) fn lengths(field: [u8; WORD]) -> (usize, usize) {
    let length = u64::from_le_bytes(field) & !(0xff << 56);
    let padding = if field[7] & 0x80 == 0 { 0 } else { field[7] & 7 };
    (usize::try_from(length).unwrap_or(usize::MAX), usize::from(padding))
}

/// Continues a CRC-32C (Castagnoli) over `data`.
pub(super) fn crc32c(previous: u32, data: &[u8]) -> u32 {
    let mut crc = Digest::new_with_init_state(CrcAlgorithm::Crc32Iscsi, u64::from(!previous));
    crc.update(data);
    crc.finalize().try_into().unwrap_or_default()
}
