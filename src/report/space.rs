//! Formats sizes, and recognizes errors about a full disk.

/// A size with its unit: KiB below half a MiB, else MiB.
#[expect(clippy::cast_precision_loss, reason = "for people")]
pub(crate) fn mebibytes(bytes: u64) -> String {
    // A small cluster's snapshot must not be shown as 0.0 MiB.
    if bytes < 1 << 19 {
        return format!("{} KiB", bytes.div_ceil(1024));
    }
    format!("{:.1} MiB", bytes as f64 / 1_048_576.0)
}

/// Whether the text of an I/O error is that of `ENOSPC` or `EDQUOT`.
pub(crate) fn is_out_of_space(reason: &str) -> bool {
    reason.contains("No space left") || reason.to_lowercase().contains("quota exceeded")
}
