//! Executes a plan: runs its plays and tasks on the hosts, and synchronizes the hosts between tasks.
//!
//! By default, each task finishes on every host before the next one starts. Up to `forks` hosts run in parallel, and
//! `serial` splits them into batches. A failed host goes to the enclosing `rescue`, or else leaves the run, as does an
//! unreachable host. A command whose outcome is unknown stops the run, so that no step relies on a guess.
//!
//! ```text
//! Runner -> play -> batch -> steps -> task -> (hosts in parallel) -> item -> attempt -> module
//!                                                                               |
//!                        journal: started, on disk  <-  Journaled connection  <-+-> host
//! ```

mod add_host;
mod attempt;
mod background;
mod batch;
mod cancel;
mod conditions;
mod delegation;
mod handlers;
mod including;
mod journaled;
mod keywords;
mod liveness;
pub mod lock;
mod meta;
mod outcome;
mod result;
mod runner;
mod search;
mod services;
mod state;
mod step;
mod task;
mod task_context;
mod variables;

pub use cancel::{Cancel, Level};
pub use outcome::RunOutcome;
pub use runner::Runner;
pub use services::{EventSink, Hosts, Options, Services, TaskRoute};
pub use variables::{NewHost, Variables};

#[cfg(test)]
mod tests;
