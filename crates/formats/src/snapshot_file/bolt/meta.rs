//! Reads and writes the meta pages of a bbolt database, each of which names the root of one commit.

use super::{Bytes, MAGIC, PAGE_HEADER};

const FORMAT_VERSION: u32 = 2;
const META_BYTES: usize = 64;
/// The checksum is over everything in the meta data before itself.
const META_CHECKED: usize = 56;
/// Page sizes that operating systems have; bbolt takes theirs.
const PAGE_SIZES: [u32; 7] = [1024, 2048, 4096, 8192, 16_384, 32_768, 65_536];

/// What a meta page says.
pub struct Meta {
    /// In bytes.
    pub page_size: u32,
    /// The root page of the bucket that holds the buckets.
    pub root: u64,
    /// The number of pages in use.
    pub pages: u64,
    /// The commit's number, whose parity is that of the meta page.
    pub transaction: u64,
}

/// Returns the valid meta pages in the first `bytes` bytes of a file, the newest first.
pub fn metas(file: &dyn Bytes, bytes: u64) -> Vec<Meta> {
    let read = |offset: u32| {
        let (mut buffer, start) = ([0; META_BYTES], u64::from(offset) + PAGE_HEADER);
        (start + META_BYTES as u64 <= bytes).then_some(())?;
        file.read_at(&mut buffer, start).ok()?;
        Meta::decode(&buffer).filter(|meta| offset == 0 || meta.page_size == offset)
    };
    // Where the second one stands depends on the page size, which only the first one says.
    let mut found: Vec<Meta> = [0].into_iter().chain(PAGE_SIZES).filter_map(read).collect();
    found.sort_by_key(|meta| std::cmp::Reverse(meta.transaction));
    found
}

impl Meta {
    /// `None` unless the checksum is right.
    fn decode(bytes: &[u8]) -> Option<Self> {
        let u32_at = |at: usize| Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
        let u64_at = |at: usize| Some(u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
        let page_size = u32_at(8)?;
        let valid = u32_at(0)? == MAGIC
            && u32_at(4)? == FORMAT_VERSION
            && u64_at(META_CHECKED)? == fnv_1a(bytes.get(..META_CHECKED)?)
            && PAGE_SIZES.contains(&page_size);
        valid.then_some(())?;
        Some(Self { page_size, root: u64_at(16)?, pages: u64_at(40)?, transaction: u64_at(48)? })
    }

    /// Returns the start of the meta page. As in etcd's databases, the list of free pages is not stored.
    pub fn encode(&self) -> Vec<u8> {
        const IS_META: u64 = 0x04;
        let header = [self.transaction % 2, IS_META].map(u64::to_le_bytes).concat();
        let mut meta = [MAGIC, FORMAT_VERSION, self.page_size, 0].map(u32::to_le_bytes).concat();
        meta.extend(
            [self.root, 0, u64::MAX, self.pages, self.transaction].map(u64::to_le_bytes).concat(),
        );
        [&header[..], &meta, &fnv_1a(&meta).to_le_bytes()].concat()
    }
}

/// FNV-1a with 64 bits.
fn fnv_1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3)
    })
}
