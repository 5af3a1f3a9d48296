//! Reads bbolt databases, the format of etcd's backend.
//!
//! A database consists of equally sized pages. Pages 0 and 1 each hold the metadata; the valid copy with the higher
//! transaction ID is used. Other pages are addressed by number: branches point to pages, leaves hold keys and values,
//! and a bucket is a tree whose root is stored in a leaf of another bucket. The input is untrusted: every offset is
//! checked against the file, a walk visits no more pages than exist, and only one window of bytes is kept in memory.

mod keys;
mod meta;
mod progress;
mod time;

pub use meta::{Meta, metas};

use rrecover_base::etcd_data::{Member, StoredMember};
use serde::Deserialize;
use std::fs::File;
use std::os::unix::fs::FileExt;

pub(super) const MAGIC: u32 = 0xED0C_DAED;
const PAGE_HEADER: u64 = 16;
const ELEMENT: u64 = 16;
const IS_BRANCH: u16 = 0x01;
const IS_LEAF: u16 = 0x02;
const IS_BUCKET: u32 = 0x01;
const BUCKET_HEADER: u64 = 16;
/// Deeper than any tree of 2^64 keys can be.
const DEEPEST: usize = 64;
/// How much is read at a time: a few pages, as most pages are read whole.
const WINDOW: u64 = 16 * 1024;
/// No name of a bucket and no key that matters here is longer.
const LONGEST_KEY: u64 = 64;

/// Where a database's bytes come from.
pub trait Bytes {
    /// Fills the buffer from that offset on.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> std::io::Result<()>;
}

impl Bytes for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> std::io::Result<()> {
        self.read_exact_at(buffer, offset)
    }
}

/// Why the bytes are no database of etcd's.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BoltError {
    #[error("the file does not start like an etcd database")]
    NoMeta,
    #[error("database page {page} {problem}")]
    Page { page: u64, problem: &'static str },
    #[error("the database has no bucket `{0}`")]
    NoBucket(&'static str),
    #[error("the database's bucket `key` has a key that is not a revision")]
    NotARevision,
    #[error("the database's bucket `members` has a value that is not a member")]
    NotAMember,
    #[error("the file cannot be read: {0}")]
    Read(String),
}

/// What is asked of a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Content {
    /// Records in the bucket `key`: one for every change that was not compacted away.
    pub(super) records: u64,
    /// The highest revision among them.
    pub(super) revision: i64,
    /// `clusterVersion` of the bucket `cluster`.
    pub(super) cluster_version: Option<String>,
}

/// A member as the bucket `members` has it.
#[derive(Deserialize)]
struct Record {
    id: u64,
    #[serde(default)]
    name: String,
    #[serde(default, rename = "isLearner")]
    learner: bool,
    #[serde(default, rename = "peerURLs")]
    peer_urls: Vec<String>,
    #[serde(default, rename = "clientURLs")]
    client_urls: Vec<String>,
}

/// An open database.
pub struct Database<'a> {
    window: Window<'a>,
    page_size: u64,
    /// The number of pages in use, bbolt's high water mark.
    pages: u64,
    /// The root page of the bucket that holds the buckets.
    root: u64,
}

/// A node of a tree: a page of its own, or bytes inside a leaf's value (a small bucket).
#[derive(Debug, Clone, Copy)]
struct Node {
    /// Where its page header stands in the file.
    offset: u64,
    /// Where its bytes end.
    end: u64,
    /// The page it stands on, for messages.
    page: u64,
}

/// A key of a leaf and where its value stands.
struct Entry {
    key: Vec<u8>,
    is_bucket: bool,
    value: std::ops::Range<u64>,
    page: u64,
}

impl<'a> Database<'a> {
    /// Reads the meta pages of the first `bytes` bytes of a file.
    pub fn open(file: &'a dyn Bytes, bytes: u64) -> Result<Self, BoltError> {
        let window = Window { file, bytes, start: 0, held: Vec::new() };
        let meta = metas(file, bytes).into_iter().next().ok_or(BoltError::NoMeta)?;
        let page_size = u64::from(meta.page_size);
        Ok(Self { window, page_size, pages: meta.pages, root: meta.root })
    }

    /// How many bytes the pages in use take.
    pub(super) fn bytes(&self) -> u64 {
        self.pages.saturating_mul(self.page_size)
    }

    /// Walks through the buckets that matter.
    pub(super) fn content(&mut self) -> Result<Content, BoltError> {
        let mut keys = None;
        let mut cluster = None;
        let root = self.page(self.root)?;
        self.walk(root, |_, entry| {
            match (entry.is_bucket, entry.key.as_slice()) {
                (true, b"key") => keys = Some(entry),
                (true, b"cluster") => cluster = Some(entry),
                _ => {}
            }
            Ok(())
        })?;
        let keys = self.bucket(&keys.ok_or(BoltError::NoBucket("key"))?)?;
        let (mut records, mut revision) = (0, 0);
        self.walk(keys, |_, entry| {
            records += 1;
            revision = revision.max(revision_of(&entry.key).ok_or(BoltError::NotARevision)?);
            Ok(())
        })?;
        let mut cluster_version = None;
        if let Some(cluster) = cluster {
            let cluster = self.bucket(&cluster)?;
            self.walk(cluster, |window, entry| {
                if entry.key == b"clusterVersion" && !entry.is_bucket {
                    cluster_version = version_text(window, &entry)?;
                }
                Ok(())
            })?;
        }
        Ok(Content { records, revision, cluster_version })
    }

    /// The members that it has, in the order of their ids' hexadecimal digits.
    pub fn members(&mut self) -> Result<Vec<StoredMember>, BoltError> {
        let stored = |(Member { id, name, peer_urls, learner, .. }, removed)| StoredMember {
            id,
            name,
            peer_urls,
            learner,
            removed,
        };
        Ok(self.member_records()?.into_iter().map(stored).collect())
    }

    /// Returns the members with their URLs, each with whether it is also listed as removed.
    pub fn member_records(&mut self) -> Result<Vec<(Member, bool)>, BoltError> {
        let (mut bucket, mut gone) = (None, None);
        let root = self.page(self.root)?;
        self.walk(root, |_, entry| {
            match entry.key.as_slice() {
                b"members" if entry.is_bucket => bucket = Some(entry),
                b"members_removed" if entry.is_bucket => gone = Some(entry),
                _ => {}
            }
            Ok(())
        })?;
        let mut removed = Vec::new();
        if let Some(gone) = gone {
            let gone = self.bucket(&gone)?;
            self.walk(gone, |_, entry| {
                removed.push(entry.key);
                Ok(())
            })?;
        }
        let bucket = self.bucket(&bucket.ok_or(BoltError::NoBucket("members"))?)?;
        let mut members = Vec::new();
        self.walk(bucket, |window, entry| {
            let bytes = entry.value.end - entry.value.start;
            let text = window.get(entry.value.start, bytes, &entry.value, entry.page)?;
            let Record { id, name, learner, peer_urls, client_urls } =
                serde_json::from_slice(text).map_err(|_| BoltError::NotAMember)?;
            let removed = removed.contains(&format!("{id:x}").into_bytes());
            members.push((Member { id, name, peer_urls, client_urls, learner }, removed));
            Ok(())
        })?;
        Ok(members)
    }

    /// Walks through every bucket and checks that keys are in order: in a copy that was made while etcd
    /// wrote, pages of different times point to each other.
    pub fn check(&mut self) -> Result<(), BoltError> {
        let mut buckets = vec![self.page(self.root)?];
        // By where they stand: small buckets share a page, so there may be more buckets than pages.
        let mut seen = std::collections::HashSet::new();
        while let Some(node) = buckets.pop() {
            if !seen.insert(node.offset) {
                return Err(BoltError::Page { page: node.page, problem: "is part of a loop" });
            }
            let (mut inside, mut last) = (Vec::new(), None::<Vec<u8>>);
            self.walk(node, |_, entry| {
                let whole = entry.key.len() < usize::try_from(LONGEST_KEY).unwrap_or(usize::MAX);
                if last
                    .as_ref()
                    .is_some_and(|last| *last > entry.key || (whole && *last == entry.key))
                {
                    return Err(BoltError::Page {
                        page: entry.page,
                        problem: "has keys out of order",
                    });
                }
                last = Some(entry.key.clone());
                if entry.is_bucket {
                    inside.push(entry);
                }
                Ok(())
            })?;
            for entry in &inside {
                buckets.push(self.bucket(entry)?);
            }
        }
        Ok(())
    }

    /// The root node of the bucket that stands in a leaf.
    fn bucket(&mut self, entry: &Entry) -> Result<Node, BoltError> {
        let root = self.window.u64(entry.value.start, &entry.value, entry.page)?;
        if root != 0 {
            return self.page(root);
        }
        // A small bucket has no page of its own: it stands behind its header in the value.
        let offset = entry.value.start + BUCKET_HEADER;
        Ok(Node { offset, end: entry.value.end, page: entry.page })
    }

    /// The node on page `page`, with the pages that it flows over into.
    fn page(&mut self, page: u64) -> Result<Node, BoltError> {
        let problem = |problem| BoltError::Page { page, problem };
        if page < 2 || page >= self.pages {
            return Err(problem("does not exist, but another page points to it"));
        }
        let offset = page * self.page_size;
        let all = 0..self.window.bytes;
        if self.window.u64(offset, &all, page)? != page {
            return Err(problem("has the number of another page"));
        }
        let overflow = u64::from(self.window.u32(offset + 12, &all, page)?);
        if overflow >= self.pages - page {
            return Err(problem("continues past the end of the database"));
        }
        Ok(Node { offset, end: offset + (overflow + 1) * self.page_size, page })
    }

    /// Gives every entry below `root` to `visit`, in order.
    fn walk(
        &mut self,
        root: Node,
        mut visit: impl FnMut(&mut Window<'a>, Entry) -> Result<(), BoltError>,
    ) -> Result<(), BoltError> {
        // Each step of the path is a node and the number of its next element.
        let mut path = vec![(root, 0)];
        let mut visited = 1;
        while let Some((node, next)) = path.last_mut() {
            let node = *node;
            let problem = |problem| BoltError::Page { page: node.page, problem };
            let within = node.offset..node.end;
            let flags = self.window.u16(node.offset + 8, &within, node.page)?;
            let count = self.window.u16(node.offset + 10, &within, node.page)?;
            if *next == count {
                path.pop();
                continue;
            }
            let element = node.offset + PAGE_HEADER + ELEMENT * u64::from(*next);
            *next += 1;
            match flags {
                IS_LEAF => {
                    let entry = self.entry(element, &within, node.page)?;
                    visit(&mut self.window, entry)?;
                }
                IS_BRANCH => {
                    let child = self.window.u64(element + 8, &within, node.page)?;
                    let child = self.page(child)?;
                    visited += (child.end - child.offset) / self.page_size;
                    if path.len() == DEEPEST || visited > self.pages {
                        return Err(problem("is part of a loop"));
                    }
                    path.push((child, 0));
                }
                _ => return Err(problem("is neither a branch nor a leaf")),
            }
        }
        Ok(())
    }

    /// The leaf element at `element`.
    fn entry(
        &mut self,
        element: u64,
        within: &std::ops::Range<u64>,
        page: u64,
    ) -> Result<Entry, BoltError> {
        let mut field =
            |index: u64| self.window.u32(element + 4 * index, within, page).map(u64::from);
        let (flags, position) = (field(0)?, field(1)?);
        let (key_bytes, value_bytes) = (field(2)?, field(3)?);
        let key = element + position;
        let value = key + key_bytes..key + key_bytes + value_bytes;
        if value.end > within.end {
            return Err(BoltError::Page { page, problem: "has a value that reaches past its end" });
        }
        let kept = key_bytes.min(LONGEST_KEY);
        let key = self.window.get(key, kept, within, page)?.to_vec();
        Ok(Entry { key, is_bucket: flags & u64::from(IS_BUCKET) != 0, value, page })
    }
}

/// The main revision in a key of the bucket `key`: 8 bytes, `_`, 8 bytes, and `t` for a tombstone.
fn revision_of(key: &[u8]) -> Option<i64> {
    let (main, rest) = key.split_first_chunk::<8>()?;
    let shaped = match rest {
        [b'_', sub @ ..] => sub.len() == 8 || (sub.len() == 9 && sub[8] == b't'),
        _ => false,
    };
    let main = i64::from_be_bytes(*main);
    (shaped && main >= 0).then_some(main)
}

/// A version that is digits and dots, as it goes into messages.
fn version_text(window: &mut Window<'_>, entry: &Entry) -> Result<Option<String>, BoltError> {
    let bytes = (entry.value.end - entry.value.start).min(LONGEST_KEY);
    let text = window.get(entry.value.start, bytes, &entry.value, entry.page)?;
    let text = std::str::from_utf8(text).unwrap_or_default();
    let plain = |c: char| c.is_ascii_alphanumeric() || ".-+".contains(c);
    Ok((!text.is_empty() && text.chars().all(plain)).then(|| text.to_owned()))
}

/// The only way to the file: a few pages of it in memory, every access checked.
struct Window<'a> {
    file: &'a dyn Bytes,
    /// The database ends here, whatever the file holds behind it.
    bytes: u64,
    start: u64,
    held: Vec<u8>,
}

impl Window<'_> {
    /// `length` bytes at `offset`, which have to be inside `within` and inside the database.
    fn get(
        &mut self,
        offset: u64,
        length: u64,
        within: &std::ops::Range<u64>,
        page: u64,
    ) -> Result<&[u8], BoltError> {
        let outside = BoltError::Page { page, problem: "points outside itself" };
        let Some(end) = offset.checked_add(length) else { return Err(outside) };
        if offset < within.start || end > within.end || end > self.bytes || length > WINDOW / 2 {
            return Err(outside);
        }
        if offset < self.start || end > self.start + self.held.len() as u64 {
            self.move_to(offset)?;
        }
        let from = usize::try_from(offset - self.start).unwrap_or(usize::MAX);
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        self.held.get(from..).and_then(|rest| rest.get(..length)).ok_or(outside)
    }

    fn move_to(&mut self, offset: u64) -> Result<(), BoltError> {
        let start = offset - offset % (WINDOW / 4);
        let length = WINDOW.min(self.bytes - start);
        self.held.resize(usize::try_from(length).unwrap_or_default(), 0);
        self.start = start;
        self.file.read_at(&mut self.held, start).map_err(|error| {
            self.held.clear();
            BoltError::Read(error.to_string())
        })
    }

    fn u16(&mut self, at: u64, within: &std::ops::Range<u64>, page: u64) -> Result<u16, BoltError> {
        self.array(at, within, page).map(u16::from_le_bytes)
    }

    fn u32(&mut self, at: u64, within: &std::ops::Range<u64>, page: u64) -> Result<u32, BoltError> {
        self.array(at, within, page).map(u32::from_le_bytes)
    }

    fn u64(&mut self, at: u64, within: &std::ops::Range<u64>, page: u64) -> Result<u64, BoltError> {
        self.array(at, within, page).map(u64::from_le_bytes)
    }

    fn array<const N: usize>(
        &mut self,
        at: u64,
        within: &std::ops::Range<u64>,
        page: u64,
    ) -> Result<[u8; N], BoltError> {
        let bytes = self.get(at, N as u64, within, page)?;
        let outside = BoltError::Page { page, problem: "points outside itself" };
        bytes.first_chunk().copied().ok_or(outside)
    }
}
