//! Runs playbooks in rounds: probe, decide, plan, confirm, act, verify.
//!
//! A [`Session`] holds the inventory and each host's SSH route. A [`Run`] executes playbooks in a session and talks to
//! an [`Operator`]. The CLI implements that trait for a terminal, and the tests implement it with scripted answers.

mod active_run;
mod claim;
mod consent;
mod copies;
mod cost;
mod events;
mod evidence;
mod exclusive;
mod extra_vars;
mod fence;
mod goals;
mod guarded;
mod integrity;
pub mod journal;
mod keys;
mod last_run;
mod live;
mod magic;
mod observe;
mod operator;
mod origin;
mod overruled;
mod play;
mod preflight;
mod prompts;
mod records;
mod rounds;
mod routes;
mod run;
mod selection;
pub mod session;
mod settling;
pub(crate) mod shared;
mod standstill;
mod targets;
#[cfg(test)]
mod tests;
pub(crate) mod undo;
mod variables;
mod wanted;

pub use events::EVENTS;
pub(crate) use observe::Patience;
pub use operator::{Answer, Operator};
pub(crate) use overruled::Given;
pub use run::{Run, RunOptions};
pub use selection::Selection;
pub use session::Session;
