//! Exports the error that every command returns, [`Failure`], and its [`Kind`], which is the exit code.
//!
//! They are defined in `crates/ssh/src/error.rs`: that is the lowest crate, and all three crates report errors.

pub use rrecover_ssh::error::*;
