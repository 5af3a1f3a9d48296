//! The `rrecover` binary.

use std::process::ExitCode;

/// The version, and the commit if git knows it. It is read here so that a commit does not rebuild the library.
const VERSION: &str = git_version::git_version!(
    args = ["--always", "--exclude=*", "--dirty=-modified"],
    prefix = concat!(env!("CARGO_PKG_VERSION"), " ("),
    suffix = ")",
    fallback = env!("CARGO_PKG_VERSION"),
);

fn main() -> ExitCode {
    rrecover::cli::main(VERSION)
}
