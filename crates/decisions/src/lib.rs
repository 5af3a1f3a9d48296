//! Decides how to reach a run's goal, guards that decision, and verifies the result. Everything here is pure.
//!
//! `docs/reference/rules.md` explains the safety rules.
#![expect(missing_docs, reason = "some older items have none")]

pub mod assess;
pub mod before;
pub mod decide;
pub mod decision;
pub mod guard;
pub mod judge;
pub mod outcome;
#[cfg(test)]
#[expect(dead_code, reason = "each crate's tests use only a part")]
#[path = "../../state/src/testing.rs"]
mod testing;
pub mod verify;

pub use assess::assess;
pub use decide::decide;
pub use verify::verify;
