//! Reads every page of a database once, whether or not a tree still reaches it. Free pages hold earlier commits.

use super::page::{self, Element, HEADER, Node};
use super::store::{KeyValue, Place, Record, RecordId, Revision, Store, digest};
use crate::value::{Quality, SECTOR, quality};
use crate::{Input, is_zero};
use bytes::Bytes;
use prost::Message as _;
use rrecover_formats::snapshot_file::bolt;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::io;
use std::ops::Range;
use std::path::Path;

/// The page size if no meta page is left, in bytes.
const USUAL_PAGE: usize = 4096;
/// The most bytes that are read of one node, or of all buckets but `key`. A request has 1.5 MiB by default.
const MOST_BYTES: usize = 64 << 20;
/// Added to the number of a root page, it names the leaf of a bucket `key` that is inside that page.
const INLINE: u64 = 1 << 63;

/// The keys and values of all buckets but `key`, by the bucket's name.
pub(super) type Buckets = BTreeMap<Vec<u8>, BTreeMap<Vec<u8>, Vec<u8>>>;

/// An intact node of the bucket `key`.
pub(super) enum KeyNode {
    /// The first revision and the page of each child.
    Branch(Vec<(Revision, u64)>),
    Leaf(Range<RecordId>),
}

/// A page that lists the buckets, and so is the root of one commit.
pub(super) struct Root {
    pub(super) page: u64,
    /// The root node of the bucket `key`.
    pub(super) keys: u64,
    /// The Raft index of the last entry that was applied.
    pub(super) index: u64,
    /// The revision up to which history may have been removed.
    pub(super) compacting: i64,
    /// The revision up to which it has been removed.
    pub(super) compacted: i64,
}

/// What the pages of one file hold.
pub(super) struct Scan {
    pub(super) start: Place,
    page_size: usize,
    /// The root pages that valid meta pages name, newest first.
    pub(super) committed: Vec<u64>,
    /// All root pages, the highest Raft index first.
    pub(super) roots: Vec<Root>,
    pub(super) nodes: HashMap<u64, KeyNode>,
    /// The pages that start with zeros, or whose node has a sector of zeros where its structure should be.
    blank: HashSet<u64>,
    /// All valid records, also those of damaged leaves.
    pub(super) records: Range<RecordId>,
}

impl Scan {
    pub(super) fn of(store: &mut Store, path: &Path, progress: &dyn Fn(u64)) -> io::Result<Self> {
        let start = store.open(path)?;
        let input = store.file(start);
        let metas = input.file.iter().flat_map(|file| bolt::metas(file, input.bytes));
        let (sizes, committed): (Vec<u32>, _) = metas.map(|it| (it.page_size, it.root)).unzip();
        let mut scan = Self {
            start,
            page_size: sizes.first().map_or(USUAL_PAGE, |size| *size as usize),
            committed,
            roots: Vec::new(),
            nodes: HashMap::new(),
            blank: HashSet::new(),
            records: store.records.len()..0,
        };
        let (mut page, pages) = (2, input.bytes.div_ceil(scan.page_size as u64));
        while page < pages {
            let bytes = scan.node(store.file(start), page)?;
            scan.add(store, page, &bytes)?;
            progress(bytes.len() as u64);
            page += (bytes.len() / scan.page_size) as u64;
        }
        scan.records.end = store.records.len();
        scan.roots.sort_by_key(|root| std::cmp::Reverse(root.index));
        scan.compare_copies(store);
        Ok(scan)
    }

    /// Whether a page was lost, as opposed to holding the bytes of another time.
    pub(super) fn is_blank(&self, store: &Store, page: u64) -> bool {
        self.blank.contains(&page) || page >= store.file(self.start).bytes / self.page_size as u64
    }

    pub(super) fn root(&self, page: u64) -> Option<&Root> {
        self.roots.iter().find(|root| root.page == page)
    }

    /// Reads a page, and those that it overflows into until one of them is a node of its own.
    fn node(&self, input: &Input, page: u64) -> io::Result<Bytes> {
        let read =
            |page: u64| input.read(page.saturating_mul(self.page_size as u64), self.page_size);
        let mut bytes = read(page.min(input.bytes))?;
        for next in (page..=page.saturating_add(page::overflow(&bytes, page).unwrap_or(0))).skip(1)
        {
            let more = read(next)?;
            let is_past_end = next * self.page_size as u64 >= input.bytes;
            if is_past_end || bytes.len() >= MOST_BYTES || page::overflow(&more, next).is_some() {
                break;
            }
            bytes.extend(more);
        }
        Ok(bytes.into())
    }

    fn add(&mut self, store: &mut Store, page: u64, bytes: &Bytes) -> io::Result<()> {
        match page::overflow(bytes, page).and_then(|_| Node::parse(bytes)) {
            Some(Node::Branch(children)) => {
                let child = |(key, page): &(&[u8], u64)| Some((Revision::parse(key)?.0, *page));
                let children = children.iter().map(child).collect::<Option<_>>();
                self.nodes.extend(children.map(|it| (page, KeyNode::Branch(it))));
            }
            Some(Node::Leaf(elements)) if elements.first().is_some_and(|it| it.is_bucket) => {
                self.add_root(store, page, bytes, &elements)?;
            }
            Some(Node::Leaf(elements)) => {
                let at = Place { offset: page * self.page_size as u64, ..self.start };
                self.add_leaf(store, (page, at), bytes, &elements);
            }
            None => {}
        }
        if !self.nodes.contains_key(&page) {
            let used = match page::overflow(bytes, page).and_then(|_| Node::parse(bytes)) {
                Some(Node::Leaf(all)) => all.last().map_or(HEADER, |last| last.value.end),
                _ => SECTOR,
            };
            let end = page * self.page_size as u64 + used as u64;
            let is_lost = bytes[..used.min(bytes.len())].chunks(SECTOR).any(is_zero);
            self.blank.extend((is_lost || end > store.file(self.start).bytes).then_some(page));
        }
        Ok(())
    }

    /// Adds the valid records of a leaf. The leaf is intact if all are valid, and in order.
    fn add_leaf(
        &mut self,
        store: &mut Store,
        (page, at): (u64, Place),
        bytes: &Bytes,
        all: &[Element],
    ) {
        let first = store.records.len();
        for (number, element) in all.iter().enumerate() {
            let Some((revision, is_deletion, stored)) = decode(bytes, element) else { continue };
            let value = at.of(&stored.value, bytes);
            let page_of = |offset: usize| offset / self.page_size;
            // The key of the next element would show that the value's last page is outdated.
            let later = page_of(element.value.end - 1) - page_of(element.key.start);
            let is_blind = later + usize::from(number + 1 == all.len()) > 1;
            let in_sector = usize::try_from(value.offset % SECTOR as u64).unwrap_or_default();
            let mut quality = quality(&stored.value, in_sector, is_blind);
            // The key of a revision inside a value is left from an earlier leaf.
            if quality == Quality::Opaque
                && stored.value.windows(7).any(|it| it == b"_\0\0\0\0\0\0")
            {
                quality = Quality::Suspect;
            }
            let record = Record {
                key: store.key(&stored.key),
                revision,
                create_revision: stored.create_revision,
                version: stored.version,
                lease: stored.lease,
                value,
                digest: digest(&stored.key, &stored.value, stored.lease),
                quality,
                is_deletion,
            };
            store.add(record);
        }
        let records = &mut store.records[first..];
        let is_sorted = records.is_sorted_by(|one, next| one.revision < next.revision);
        if records.len() == all.len() && is_sorted && page::ends_cleanly(bytes, all) {
            self.nodes.insert(page, KeyNode::Leaf(first..first + all.len()));
        } else {
            for record in records {
                record.quality = record.quality.min(Quality::Suspect);
            }
        }
    }

    fn add_root(
        &mut self,
        store: &mut Store,
        page: u64,
        bytes: &Bytes,
        all: &[Element],
    ) -> io::Result<()> {
        let named = |name: &[u8]| {
            let element = all.iter().find(|it| bytes.get(it.key.clone()) == Some(name))?;
            bytes.get(element.value.clone()).map(|value| bytes.slice_ref(value))
        };
        let Some((keys, meta)) = named(b"key").zip(named(b"meta")) else { return Ok(()) };
        let meta = self.bucket(store.file(self.start), &meta, &mut { self.page_size })?;
        let Some((root, meta)) = page::bucket_root(&keys).zip(meta) else { return Ok(()) };
        let number = |name: &[u8]| meta.get(name).and_then(|it| it.first_chunk().copied());
        let revision =
            |name| number(name).map_or(0, i64::from_be_bytes).clamp(0, Revision::END.main);
        let compacted = revision(b"finishedCompactRev");
        self.roots.push(Root {
            page,
            keys: if root == 0 { page | INLINE } else { root },
            index: number(b"consistent_index").map_or(0, u64::from_be_bytes),
            compacting: revision(b"scheduledCompactRev").max(compacted),
            compacted,
        });
        let leaf = keys.slice(HEADER..);
        if let (0, Some(Node::Leaf(elements))) = (root, Node::parse(&leaf)) {
            let at = Place { offset: page * self.page_size as u64, ..self.start }.of(&leaf, bytes);
            self.add_leaf(store, (page | INLINE, at), &leaf, &elements);
        }
        Ok(())
    }

    /// Reads all buckets of a commit but `key`. Those that are damaged are left out, and the second result is false.
    pub(super) fn buckets(&self, store: &Store, root: &Root) -> io::Result<(Buckets, bool)> {
        let (input, mut budget) = (store.file(self.start), MOST_BYTES);
        let bytes = self.node(input, root.page)?;
        let (mut buckets, mut is_intact) = (Buckets::new(), true);
        let Some(Node::Leaf(all)) = Node::parse(&bytes) else { return Ok((buckets, false)) };
        for element in all {
            let part = |range| bytes.get(range).unwrap_or_default();
            let (name, value) = (part(element.key), part(element.value));
            if name != b"key" {
                let bucket = self.bucket(input, value, &mut budget)?;
                is_intact &= bucket.is_some();
                buckets.extend(bucket.map(|it| (name.to_vec(), it)));
            }
        }
        Ok((buckets, is_intact))
    }

    /// Reads the bucket with this header; `None` if it is damaged, or exceeds the `budget` of bytes.
    fn bucket(
        &self,
        input: &Input,
        header: &[u8],
        budget: &mut usize,
    ) -> io::Result<Option<BTreeMap<Vec<u8>, Vec<u8>>>> {
        let Some(root) = page::bucket_root(header) else { return Ok(None) };
        let (mut pending, mut found) = (vec![(None::<Vec<u8>>, root)], Vec::new());
        while let Some((first, page)) = pending.pop() {
            let is_inline = page == 0 && first.is_none();
            let bytes =
                if is_inline { header[HEADER..].to_vec().into() } else { self.node(input, page)? };
            let is_node = is_inline || page::overflow(&bytes, page).is_some();
            let Some(left) = budget.checked_sub(bytes.len()).filter(|_| is_node) else {
                return Ok(None);
            };
            *budget = left;
            let start = match Node::parse(&bytes) {
                Some(Node::Branch(children)) => {
                    pending.extend(
                        children.iter().rev().map(|(key, page)| (Some(key.to_vec()), *page)),
                    );
                    children.first().map(|(key, _)| *key)
                }
                Some(Node::Leaf(all)) if page::ends_cleanly(&bytes, &all) => {
                    let part = |range: &Range<usize>| bytes[range.clone()].to_vec();
                    found.extend(all.iter().map(|it| (part(&it.key), part(&it.value))));
                    all.first().map(|it| &bytes[it.key.clone()])
                }
                _ => return Ok(None),
            };
            if first.is_some_and(|first| start != Some(&first)) {
                return Ok(None);
            }
        }
        // Keys of revisions show a page that the bucket `key` has since used.
        let is_own = found.iter().all(|(key, _)| !key.is_empty() && Revision::parse(key).is_none());
        let is_sorted = found.is_sorted_by(|one, next| one.0 < next.0);
        Ok((is_own && is_sorted).then(|| found.into_iter().collect()))
    }

    /// Returns the records in the order of their revisions.
    pub(super) fn sorted(&self, store: &Store) -> Vec<RecordId> {
        let mut ids: Vec<RecordId> = self.records.clone().collect();
        ids.sort_unstable_by_key(|id| (store.records[*id].revision, store.records[*id].quality));
        ids
    }

    /// A record is copied whenever its leaf is rewritten. Equal copies confirm each other, and different ones do not.
    fn compare_copies(&self, store: &mut Store) {
        let mut ids = self.sorted(store);
        ids.retain(|id| store.records[*id].quality > Quality::Suspect);
        let mut rest = &ids[..];
        while let Some(first) = rest.first().map(|id| store.records[*id]) {
            let is_copy = |id: &&RecordId| store.records[**id].revision == first.revision;
            let copies;
            (copies, rest) = rest.split_at(rest.iter().take_while(is_copy).count());
            let agree = copies.iter().all(|id| store.records[*id].digest == first.digest);
            for id in copies.iter().filter(|_| copies.len() > 1) {
                store.records[*id].quality = if agree { Quality::Good } else { Quality::Disputed };
            }
        }
    }
}

/// Decodes an element of the bucket `key`: its revision, whether it is a deletion, and what it stores.
fn decode(bytes: &Bytes, element: &Element) -> Option<(Revision, bool, KeyValue)> {
    let (revision, is_deletion) = Revision::parse(bytes.get(element.key.clone())?)?;
    let encoded = bytes.slice_ref(bytes.get(element.value.clone())?);
    let stored = KeyValue::decode(encoded.clone()).ok()?;
    let is_valid = if is_deletion || encoded.is_empty() {
        stored.mod_revision == 0 && stored.value.is_empty()
    } else {
        let created = (1..=revision.main).contains(&stored.create_revision);
        stored.mod_revision == revision.main
            && created
            && (1..=revision.main).contains(&stored.version)
    };
    (is_valid && stored.encoded_len() == encoded.len()).then_some((revision, is_deletion, stored))
}
