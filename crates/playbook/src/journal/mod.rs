//! Records each step of a run on disk: the intent before the step, and the result afterwards.
//!
//! This is an intent log for crash recovery, not a debug log: `step_started` is on disk before a command is sent, and
//! its result before the next step. Records are chained by hashes, so that a changed or lost record is detected. Only a
//! half-written last line, which a crash can leave, is tolerated.
//!
//! ```text
//! $XDG_STATE_HOME/rrecover/runs/<ULID>/   0700
//!     invocation.json  plan.json  journal.jsonl   0600
//! ```

mod chain;
mod checkpoint;
mod error;
mod invocation;
mod record;
mod runs;
mod state;
mod writer;

pub use checkpoint::{Checkpoint, hashes};
pub use error::JournalError;
pub use invocation::{Invocation, STRUCK_OUT, clean_arguments, clean_variables};
pub use record::{Line, Record, Step, VERSION};
pub use runs::{Run, TaskNames, latest, list, new_id, root};
pub use state::{State, StepState};
pub use writer::{Journal, Replica};

/// The journal's file in a run's directory.
pub const FILE: &str = "journal.jsonl";

#[cfg(test)]
mod tests;
