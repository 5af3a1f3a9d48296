//! Runs playbooks in rounds: probe, decide, plan, confirm, act, verify.
//!
//! A [`Session`] holds the inventory and each host's SSH route. A [`Run`] executes playbooks in a session and talks to
//! an [`Operator`]. The CLI implements that trait for a terminal, and the tests implement it with scripted answers.
#![expect(missing_docs, reason = "some older items have none")]

mod active_run;
mod canary;
pub mod catalog;
mod changed_hosts;
mod claim;
mod consent;
mod copies;
mod decryption_check;
mod events_etcd;
mod evidence;
mod exclusive;
mod extra_vars;
mod fence;
mod file_restore;
mod goals;
mod guarded;
mod integrity;
pub mod journal;
mod judged;
mod last_run;
mod live;
mod magic_variables;
mod node_leases;
mod observe;
mod operator;
mod overruled;
mod play;
mod preflight;
mod records;
mod references;
mod restore_loss;
mod rounds;
mod routes;
mod run;
mod salvage;
mod same_cluster;
mod selection;
mod session;
mod settling;
pub mod shared;
mod standstill;
mod targets;
#[cfg(test)]
mod tests;
pub mod undo;
mod variables;
mod vars_prompt;
mod wanted;

pub use events_etcd::EVENTS;
pub use operator::{Answer, Operator};
pub use overruled::Given;
pub use run::{Run, RunOptions};
pub use salvage::{logged_members, write_snapshot};
pub use selection::Selection;
pub use session::{Session, SessionOptions};
