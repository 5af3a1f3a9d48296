//! The files of etcd and of SQLite, as a salvage reads them. Whatever they hold, the result is a sound database or none.
//!
//! A database is larger than an input, so the input is a list of edits to the files in `fuzz/samples/`, eight bytes
//! each: what to do, a page, an offset in it, and four bytes to write.

use rrecover_formats::snapshot_file::inspect;
use rrecover_salvage::etcd::Member;
use rrecover_salvage::{Error, Options};
use std::fs::{self, File};
use std::io;

const ETCD: [&[u8]; 2] =
    [include_bytes!("../samples/etcd.db"), include_bytes!("../samples/etcd.wal")];
const SQLITE: [&[u8]; 2] =
    [include_bytes!("../samples/state.db"), include_bytes!("../samples/state.db-wal")];

/// Returns the database and the log after the edits.
fn edited(samples: [&[u8]; 2], page: usize, edits: &[u8]) -> [Vec<u8>; 2] {
    let mut files = samples.map(<[u8]>::to_vec);
    for &[what, number, high, low, ref bytes @ ..] in edits.as_chunks::<8>().0 {
        let file = &mut files[usize::from(what % 8 >= 6)];
        let Some(start) = usize::from(number).checked_rem(file.len() / page).map(|it| it * page)
        else {
            continue;
        };
        let at = start + usize::from(u16::from_be_bytes([high, low])) % (page - 3);
        match what % 8 {
            0 => file[start..start + page].fill(0),
            1 => {
                let other = usize::from(bytes[0]) % (file.len() / page) * page;
                file.copy_within(other + 8..other + page, start + 8);
            }
            2 if what >= 128 => file.truncate(at),
            3 | 6 => file[at] = bytes[0],
            _ => file[at..at + 4].copy_from_slice(bytes),
        }
    }
    files
}

/// etcd's `walpb.Record`.
#[derive(prost::Message)]
struct Record {
    #[prost(int64, tag = "1")]
    kind: i64,
    #[prost(uint32, required, tag = "2")]
    crc: u32,
    #[prost(bytes = "vec", tag = "3")]
    data: Vec<u8>,
}

/// Gives the records of a log valid checksums, so that edited entries are replayed.
fn sealed(mut log: &[u8]) -> Vec<u8> {
    use prost::Message as _;
    let (mut sealed, mut crc) =
        (Vec::new(), crc_fast::Digest::new(crc_fast::CrcAlgorithm::Crc32Iscsi));
    while let Some(&[low, high, ..]) = log.split_off(..8) {
        let length = usize::from(u16::from_le_bytes([low, high]));
        let frame = log.split_off(..length.next_multiple_of(8)).filter(|_| length > 0);
        let Some(Ok(record)) = frame.map(|it| Record::decode(&it[..length])) else { break };
        crc.update(&record.data);
        let record =
            Record { crc: crc.finalize().try_into().unwrap_or_default(), ..record }.encode_to_vec();
        let padding = record.len().next_multiple_of(8) - record.len();
        sealed.extend((record.len() as u64 | (0x80 | padding as u64) << 56).to_le_bytes());
        sealed.extend(record.into_iter().chain(std::iter::repeat_n(0, padding)));
    }
    sealed
}

fn must_be_sound(salvage: impl FnOnce(&std::path::Path) -> Result<(), Error>) {
    let result = tempfile::tempdir().map_err(Error::from).and_then(|it| salvage(it.path()));
    assert!(matches!(result, Ok(()) | Err(Error::Nothing(_))), "{result:?}");
}

pub fn etcd(data: &[u8]) {
    must_be_sound(|directory| {
        let [database, log] = edited(ETCD, 4096, data);
        let [path, segment, into] = ["db", "0-0.wal", "snapshot"].map(|it| directory.join(it));
        fs::write(&path, database)?;
        // Without its start, the log needs the database.
        let log = if data.len().is_multiple_of(2) { sealed(&log) } else { log };
        fs::write(segment, &log[log.len().min(data.len() % 3 * 8000)..])?;
        let file = File::options().read(true).write(true).create_new(true).open(&into)?;
        Member::read(&path, directory, Options::default())?.write(&file, Options::default())?;
        Ok(inspect(&into).map(drop).map_err(io::Error::other)?)
    });
}

pub fn sqlite(data: &[u8]) {
    must_be_sound(|directory| {
        let [path, log, into] = ["db", "log", "new"].map(|it| directory.join(it));
        for (path, bytes) in [&path, &log].into_iter().zip(edited(SQLITE, 512, data)) {
            fs::write(path, bytes)?;
        }
        rrecover_salvage::sqlite::salvage(&path, &log, &into, Options::default()).map(drop)
    });
}
