//! Checkouts of other projects, which tests in a module `needs_checkout_of_NAME` read.

use std::path::PathBuf;

/// The directory that `RRECOVER_NAME` names. Without it the test fails: it would have checked nothing.
pub(crate) fn of(name: &str) -> PathBuf {
    let variable = format!("RRECOVER_{}", name.to_uppercase());
    let directory = PathBuf::from(std::env::var_os(&variable).unwrap_or_default());
    assert!(directory.is_dir(), "set {variable} to a checkout; CONTRIBUTING.md says of what");
    directory.canonicalize().unwrap()
}
