//! Reads the pages of a SQLite database as its write-ahead log leaves them.

use crate::{Input, is_zero};
use std::collections::HashMap;
use std::io;
use std::path::Path;

const MAGIC: &[u8] = b"SQLite format 3\0";
/// SQLite's default page size, in bytes.
const USUAL_PAGE: usize = 4096;
/// The sizes of the log's header and of a frame's, in bytes.
const LOG_HEADER: usize = 32;
const FRAME_HEADER: usize = 24;

/// Returns the big-endian number of `N` bytes at this offset; 0 past the end.
pub(super) fn number<const N: usize>(bytes: &[u8], at: usize) -> usize {
    let field = bytes.get(at..).and_then(<[u8]>::first_chunk::<N>);
    field.into_iter().flatten().fold(0, |number, byte| number << 8 | usize::from(*byte))
}

/// A database and its log.
pub(super) struct Pages {
    pub(super) database: Input,
    log: Input,
    pub(super) size: usize,
    /// The number of the last page.
    pub(super) last: usize,
    /// The offset in the log of the last committed version of a page.
    frames: HashMap<usize, u64>,
    pub(super) has_header: bool,
    /// Whether the log has a commit that cannot be used.
    pub(super) lacks_commits: bool,
}

impl Pages {
    pub(super) fn open(database: &Path, log: &Path) -> io::Result<Self> {
        let (database, log) = (Input::open(database)?, Input::open(log)?);
        let (header, log_header) = (database.read(0, 100)?, log.read(0, LOG_HEADER)?);
        let has_header = header.starts_with(MAGIC);
        let own = Some(number::<2>(&header, 16)).map(|size| if size == 1 { 65_536 } else { size });
        let sizes = own.filter(|_| has_header).into_iter().chain([number::<4>(&log_header, 8)]);
        let mut sizes =
            sizes.filter(|size| (512..=65_536).contains(size) && size.is_power_of_two());
        let size = sizes.next().unwrap_or(USUAL_PAGE);
        let last = usize::try_from(database.bytes.div_ceil(size as u64)).unwrap_or_default();
        let frames = HashMap::new();
        let mut pages =
            Self { database, log, size, last, frames, has_header, lacks_commits: false };
        pages.read_log(&log_header)?;
        pages.has_header = pages.read(1)?.starts_with(MAGIC);
        Ok(pages)
    }

    /// Each frame's checksum continues that of the one before. Frames of an earlier generation have other salts.
    fn read_log(&mut self, header: &[u8]) -> io::Result<()> {
        let is_big_endian = header[3] & 1 == 1;
        let stored = |bytes: &[u8], at| {
            [at, at + 4].map(|at| u32::try_from(number::<4>(bytes, at)).unwrap_or(0))
        };
        let mut sum = checksum([0; 2], &header[..24], is_big_endian);
        let has_header = header.starts_with(&[0x37, 0x7f, 0x06]) && sum == stored(header, 24);
        let (mut is_intact, mut pending) = (has_header, Vec::new());
        let bytes = FRAME_HEADER + self.size;
        for offset in (LOG_HEADER as u64..self.log.bytes).step_by(bytes) {
            let frame = self.log.read(offset, bytes)?;
            let (is_own, is_commit) = (frame[8..16] == header[16..24], number::<4>(&frame, 4) > 0);
            sum = checksum(
                checksum(sum, &frame[..8], is_big_endian),
                &frame[FRAME_HEADER..],
                is_big_endian,
            );
            is_intact &= is_own && sum == stored(&frame, 16);
            if !is_intact {
                self.lacks_commits |=
                    if has_header { is_own && is_commit } else { !is_zero(&frame) };
                continue;
            }
            pending.push((number::<4>(&frame, 0), offset + FRAME_HEADER as u64));
            if is_commit {
                self.frames.extend(pending.drain(..));
            }
        }
        Ok(())
    }

    /// Returns the numbers of all pages that the files have.
    pub(super) fn numbers(&self) -> Vec<usize> {
        let later = self.frames.keys().copied().filter(|page| *page > self.last);
        (1..=self.last).chain(later).collect()
    }

    /// Pages count from 1. One that does not exist is zeros.
    pub(super) fn read(&self, page: usize) -> io::Result<Vec<u8>> {
        match (self.frames.get(&page), page.checked_sub(1)) {
            (Some(offset), _) => self.log.read(*offset, self.size),
            (None, Some(before)) => self.database.read(before as u64 * self.size as u64, self.size),
            (None, None) => Ok(vec![0; self.size]),
        }
    }
}

fn checksum(sum: [u32; 2], bytes: &[u8], is_big_endian: bool) -> [u32; 2] {
    let word = if is_big_endian { u32::from_be_bytes } else { u32::from_le_bytes };
    bytes.as_chunks::<4>().0.as_chunks::<2>().0.iter().fold(sum, |[one, two], [first, second]| {
        let one = one.wrapping_add(word(*first)).wrapping_add(two);
        [one, two.wrapping_add(word(*second)).wrapping_add(one)]
    })
}
