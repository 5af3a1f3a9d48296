//! The `rrecover` binary.

mod cli;

use std::process::ExitCode;

/// The version, and the commit if git knows it.
const VERSION: &str = git_version::git_version!(
    args = ["--always", "--exclude=*", "--dirty=-modified"],
    prefix = concat!(env!("CARGO_PKG_VERSION"), " ("),
    suffix = ")",
    fallback = env!("CARGO_PKG_VERSION"),
);

fn main() -> ExitCode {
    cli::main(VERSION)
}
