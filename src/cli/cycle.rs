//! Provides the deprecated type names of version 0.1.

/// A run of playbooks.
#[deprecated(note = "use `recovery::Run`")]
pub type Cycle = crate::recovery::Run;

/// How far the operator lets a run go.
#[deprecated(note = "use `recovery::RunOptions`")]
pub type Say = crate::recovery::RunOptions;
