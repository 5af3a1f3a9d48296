//! `rrecover` brings a broken Kubernetes control plane back over SSH.
//!
//! A run observes, decides, plans, acts and verifies; `docs/architecture.md` has a diagram. The SSH transport is in
//! `rrecover_ssh` and the playbook engine in `rrecover_playbook`; this crate re-exports their modules.
//!
//! ```text
//! cli -> recovery -> steps, backup -> clients -> probe -> formats -> cluster
//! report -> cluster, plan          lab -> transport
//! ```
#![cfg_attr(
    all(test, not(feature = "test-hosts")),
    allow(dead_code, unused_imports, reason = "some helpers serve only the tests on hosts")
)]

pub mod backup;
pub mod cli;
mod clients;
pub mod cluster;
mod distribution;
pub mod error;
mod etcd_api;
mod formats;
pub mod inventory;
pub mod lab;
pub mod modules;
mod monitoring;
mod old_paths;
pub mod playbook;
mod probe;
pub mod recovery;
pub mod report;
mod scrubber;
mod steps;
#[cfg(test)]
mod testing;
mod units;

pub use rrecover_playbook::{event, exec, journal, plan, program, template, vault, yaml};
pub use rrecover_ssh::{self as transport, redact, text};
