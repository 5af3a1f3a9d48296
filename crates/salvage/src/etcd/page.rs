//! Parses one node of a bbolt database: a page, the pages that it overflows into, or a bucket inside a value.

use crate::is_zero;
use std::ops::Range;

/// The size of a page's header, of an element, and of a bucket's header, in bytes.
pub(super) const HEADER: usize = 16;
pub(super) const BRANCH: u16 = 1;
pub(super) const LEAF: u16 = 2;

fn number<const N: usize>(bytes: &[u8], at: usize) -> Option<u64> {
    let field: &[u8; N] = bytes.get(at..)?.first_chunk()?;
    Some(field.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

fn size<const N: usize>(bytes: &[u8], at: usize) -> Option<usize> {
    number::<N>(bytes, at)?.try_into().ok()
}

/// Returns how many pages follow in the node that starts with these bytes; `None` unless it is node `page`.
pub(super) fn overflow(bytes: &[u8], page: u64) -> Option<u64> {
    let is_node = [BRANCH, LEAF].map(u64::from).contains(&number::<2>(bytes, 8)?);
    (is_node && number::<8>(bytes, 0)? == page).then(|| number::<4>(bytes, 12))?
}

/// An element of a leaf, as ranges of the node's bytes. They may reach past the bytes that are left of it.
pub(super) struct Element {
    pub(super) is_bucket: bool,
    pub(super) key: Range<usize>,
    pub(super) value: Range<usize>,
}

pub(super) enum Node<'a> {
    /// The first key and the page of each child.
    Branch(Vec<(&'a [u8], u64)>),
    Leaf(Vec<Element>),
}

impl<'a> Node<'a> {
    /// bbolt writes keys and values one after the other, which makes the positions redundant. They have to agree.
    pub(super) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let elements = (1..=size::<2>(bytes, 10)?).map(|index| index * HEADER);
        let mut next = HEADER * (elements.clone().count() + 1);
        let mut take = |start: usize, length: usize| {
            (start == next).then_some(())?;
            next = start.checked_add(length)?;
            Some(start..next)
        };
        let field = |at| size::<4>(bytes, at);
        if number::<2>(bytes, 8)? == u64::from(BRANCH) {
            let child = |at: usize| {
                let key = take(at + field(at)?, field(at + 4)?)?;
                Some((bytes.get(key)?, number::<8>(bytes, at + 8)?))
            };
            return elements.map(child).collect::<Option<_>>().map(Self::Branch);
        }
        let element = |at: usize| {
            let key = take(at + field(at + 4)?, field(at + 8)?)?;
            let value = take(key.end, field(at + 12)?)?;
            Some(Element { is_bucket: field(at)? == 1, key, value })
        };
        elements.map(element).collect::<Option<_>>().map(Self::Leaf)
    }
}

/// Whether only zeros follow a leaf's last value, as in every page that bbolt writes.
pub(super) fn ends_cleanly(bytes: &[u8], elements: &[Element]) -> bool {
    bytes.get(elements.last().map_or(HEADER, |last| last.value.end)..).is_some_and(is_zero)
}

/// Returns the root page in a bucket's header. It is 0 if the bucket's only leaf follows the header.
pub(super) fn bucket_root(value: &[u8]) -> Option<u64> {
    number::<8>(value.get(..HEADER)?, 0)
}
