//! Counts the bytes that this process's commands have sent and received over SSH, for progress displays.

use std::sync::atomic::{AtomicU64, Ordering};

static BYTES: AtomicU64 = AtomicU64::new(0);

/// The bytes of standard input and standard output so far, of all commands together.
pub fn bytes_transferred() -> u64 {
    BYTES.load(Ordering::Relaxed)
}

pub(crate) fn count(bytes: usize) {
    BYTES.fetch_add(bytes as u64, Ordering::Relaxed);
}
