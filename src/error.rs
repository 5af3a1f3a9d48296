//! Exports the error that every command returns, [`Failure`], and its [`Kind`], which is the exit code.
//!
//! Both are defined in the lowest crate, in `crates/ssh/src/error.rs`, because all three crates report errors.

pub use rrecover_ssh::error::*;
