//! Writes an etcd snapshot: a bbolt database with the current record of each key, and its SHA-256 digest.

use super::page::{BRANCH, HEADER, LEAF};
use super::scan::Buckets;
use super::store::{KeyValue, Revision, Store, Table};
use bytes::Bytes;
use prost::Message as _;
use rrecover_formats::snapshot_file::bolt;
use sha2::{Digest as _, Sha256};
use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::os::unix::fs::FileExt as _;

const PAGE: usize = 4096;
/// The buckets that etcd's tools expect, besides `key`.
const BUCKETS: [&str; 9] = [
    "alarm",
    "auth",
    "authRoles",
    "authUsers",
    "cluster",
    "lease",
    "members",
    "members_removed",
    "meta",
];

/// What a snapshot holds.
pub(super) struct Content {
    pub(super) table: Table,
    pub(super) revision: i64,
    pub(super) buckets: Buckets,
}

/// A key with its value, or with the number of its child's page.
type Pair = (Vec<u8>, Vec<u8>);

struct Pages<'a> {
    file: BufWriter<&'a File>,
    next: u64,
}

impl Content {
    /// Writes the snapshot into the empty `file`, and gives each key and value to `each`.
    ///
    /// It has no history, so its last revision is marked as compacted, and clients list the keys again.
    pub(super) fn write(
        mut self,
        store: &Store,
        file: &File,
        mut each: impl FnMut(&[u8], &[u8]),
    ) -> io::Result<()> {
        let mut pages = Pages { file: BufWriter::with_capacity(1 << 20, file), next: 2 };
        pages.file.write_all(&[0; 2 * PAGE])?;
        let current = store
            .keys
            .iter()
            .filter_map(|(name, key)| Some((&store.records[self.table[*key]?], name)));
        let mut current: Vec<_> = current.collect();
        current.sort_unstable_by_key(|(record, _)| record.revision);
        let last = Revision { main: self.revision, sub: 0 };
        // Like a restore, it marks the last revision with an empty record if no key has it.
        let is_marked = current.last().is_none_or(|(it, _)| it.revision < last);
        let records = current.iter().map(|(record, name)| {
            let stored = KeyValue {
                key: Bytes::copy_from_slice(name),
                create_revision: record.create_revision,
                mod_revision: record.revision.main,
                version: record.version,
                value: store.read(record.value)?,
                lease: record.lease,
            };
            each(name, &stored.value);
            Ok((record.revision.encode(), stored.encode_to_vec()))
        });
        let marker = is_marked.then(|| Ok((last.encode(), Vec::new())));
        let mut roots = vec![(b"key".to_vec(), pages.tree(records.chain(marker), 0)?)];
        self.buckets.remove(&b"alarm"[..]);
        for name in BUCKETS {
            let mut bucket = self.buckets.remove(name.as_bytes()).unwrap_or_default();
            if name == "meta" {
                bucket.extend(
                    ["finishedCompactRev", "scheduledCompactRev"]
                        .map(|it| (it.into(), last.encode())),
                );
            }
            roots.push((name.into(), pages.tree(bucket.into_iter().map(Ok), 0)?));
        }
        roots.sort();
        let header =
            |(name, root): (Vec<u8>, u64)| Ok((name, [root, 0].map(u64::to_le_bytes).concat()));
        let root = pages.tree(roots.into_iter().map(header), 1)?;
        pages.finish(root)
    }
}

impl Pages<'_> {
    /// Writes a tree of sorted pairs, whose elements have these `flags`, and returns its root page.
    fn tree(
        &mut self,
        pairs: impl Iterator<Item = io::Result<Pair>>,
        flags: u32,
    ) -> io::Result<u64> {
        let (mut children, mut leaf, mut bytes) = (Vec::new(), Vec::new(), HEADER);
        for pair in pairs {
            let pair = pair?;
            let (more, room) = (HEADER + pair.0.len() + pair.1.len(), bytes.next_multiple_of(PAGE));
            // Full leaves keep the database below the size of the old one, which may be near its quota.
            if bytes + more > room && bytes >= room / 8 * 7 {
                children.push(self.node(LEAF, flags, &leaf)?);
                (leaf, bytes) = (Vec::new(), HEADER);
            }
            leaf.push(pair);
            bytes += more;
        }
        children.push(self.node(LEAF, flags, &leaf)?);
        while children.len() > 1 {
            // Equal shares, because a branch needs two children.
            let (count, branches) = (children.len(), children.len().div_ceil(100));
            let share = |number: usize| {
                &children[number * count / branches..(number + 1) * count / branches]
            };
            children = (0..branches)
                .map(|it| self.node(BRANCH, 0, share(it)))
                .collect::<Result<_, _>>()?;
        }
        Ok(children
            .first()
            .and_then(|(_, page)| page.first_chunk())
            .map_or(0, |it| u64::from_le_bytes(*it)))
    }

    /// Writes one node, and returns the element for its parent.
    fn node(&mut self, kind: u16, flags: u32, pairs: &[Pair]) -> io::Result<Pair> {
        let size =
            |bytes: usize| u32::try_from(bytes).map(u32::to_le_bytes).map_err(io::Error::other);
        let (mut elements, mut data) = (Vec::new(), Vec::new());
        for (number, (key, value)) in pairs.iter().enumerate() {
            let (position, length) =
                (size((pairs.len() - number) * HEADER + data.len())?, size(key.len())?);
            data.extend(key);
            if kind == LEAF {
                elements
                    .extend([flags.to_le_bytes(), position, length, size(value.len())?].concat());
                data.extend(value);
            } else {
                elements.extend([&position[..], &length, value].concat());
            }
        }
        let pages = (HEADER + elements.len() + data.len()).div_ceil(PAGE);
        let count = u16::try_from(pairs.len()).map_err(io::Error::other)?.to_le_bytes();
        let page = self.next.to_le_bytes();
        let mut node =
            [&page[..], &kind.to_le_bytes(), &count, &size(pages - 1)?, &elements, &data].concat();
        node.resize(pages * PAGE, 0);
        self.file.write_all(&node)?;
        self.next += pages as u64;
        Ok((pairs.first().map_or_default(|(key, _)| key.clone()), page.to_vec()))
    }

    /// Writes the meta pages, and appends the digest.
    fn finish(self, root: u64) -> io::Result<()> {
        let mut file = self.file.into_inner().map_err(io::IntoInnerError::into_error)?;
        for page in 0..2 {
            let meta = bolt::Meta { page_size: 4096, root, pages: self.next, transaction: page };
            file.write_all_at(&meta.encode(), page * PAGE as u64)?;
        }
        let (mut digest, mut buffer) = (Sha256::new(), vec![0; 256 * PAGE]);
        for first in (0..self.next).step_by(256) {
            let part =
                &mut buffer[..usize::try_from(self.next - first).unwrap_or(256).min(256) * PAGE];
            file.read_exact_at(part, first * PAGE as u64)?;
            digest.update(part);
        }
        file.write_all(&digest.finalize())
    }
}
