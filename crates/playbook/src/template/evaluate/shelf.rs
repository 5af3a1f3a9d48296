//! Provides an append-only store whose items can stay borrowed while more are added.

use std::cell::OnceCell;

/// Keeps values until the end.
pub(super) struct Shelf<T> {
    first: Slot<T>,
}

type Slot<T> = OnceCell<Box<Entry<T>>>;

struct Entry<T> {
    value: T,
    next: Slot<T>,
}

impl<T> Default for Shelf<T> {
    fn default() -> Self {
        Self { first: OnceCell::new() }
    }
}

impl<T> Shelf<T> {
    /// Puts a value at the end.
    pub(super) fn keep(&self, value: T) -> &T {
        let mut slot = &self.first;
        while let Some(entry) = slot.get() {
            slot = &entry.next;
        }
        &slot.get_or_init(|| Box::new(Entry { value, next: OnceCell::new() })).value
    }
}
