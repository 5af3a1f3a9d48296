//! Recognizes errors about a full disk.

/// Whether the text of an I/O error is that of `ENOSPC` or `EDQUOT`.
pub fn is_out_of_space(reason: &str) -> bool {
    reason.contains("No space left") || reason.to_lowercase().contains("quota exceeded")
}
