//! Finds the causes of a failure by checking, in order, everything that a working Kubernetes API depends on.
//!
//! `links` has that list. Each link holds, is broken, or was not checked. A broken link is a cause, unless a link that
//! it depends on is broken too: then it is a consequence. `summary` turns the result into a verdict and advice, and
//! `repair` finds the change that repairs a cause. Repairs go back to what `reference` says that the host last ran,
//! or revert what `edits` finds. `capabilities` has the evidence without which the cluster is not called working.

mod api;
mod authorization;
mod capabilities;
mod changes;
mod clocks;
mod containers;
mod copies;
pub mod disks;
mod edges;
mod edits;
mod etcd;
mod evidence;
pub mod finding;
pub(crate) mod health;
mod host;
mod kills;
mod known_errors;
mod links;
mod messages;
mod network;
mod obstacles;
mod own_state;
mod pod_state;
mod pods;
mod progress;
mod reference;
mod reloaded;
pub mod repair;
mod server;
mod services;
mod shared_keys;
mod stale;
pub mod subject;
mod summary;
#[cfg(test)]
mod tests;
mod transaction;
mod unit_files;
mod unit_state;
mod unread;
mod workloads;
#[cfg(test)]
mod workloads_tests;

pub use api::{original_data, started_empty};
pub use disks::unmounted;
pub use etcd::log_command;
pub use evidence::{Gap, gaps, records};
pub use finding::Link;
pub use obstacles::obstacles;
pub use progress::{
    SERVER_START, cannot_start, is_settling, is_starting, is_stuck, repairs, unrepaired,
};
pub use repair::{FileObjection, confirming, lacks_programs, objections_to_files};
pub use summary::{Cause, Conclusion, conclude, does_not_work, judge, maybe_off};
pub use transaction::Transaction;
pub use unread::{Unread, unread_files, unstartable_members};
