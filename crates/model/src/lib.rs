//! Models a cluster's desired and probed state, and decides how to recover it.
//!
//! Everything here is pure: `rrecover_probe` reads the hosts and fills the status.
//! `docs/reference/rules.md` explains the safety rules.
#![expect(missing_docs, reason = "some older items have none")]

mod adopt;
pub mod assess;
pub mod backup_source;
mod ca_keys;
pub mod chain;
pub mod decide;
pub mod decision;
pub mod departure;
mod detect;
mod diagnosis;
mod directory;
pub mod discovered;
pub mod distribution;
pub mod env_file;
mod etcd_view;
pub mod goal;
pub mod groups;
pub mod guard;
pub mod judge;
pub mod kube;
pub mod kube_view;
pub mod layout;
pub mod outcome;
pub mod paths;
pub mod quorum;
mod quorum_options;
mod replica;
mod roles;
pub mod script;
pub mod served;
pub mod status;
mod syntax;
mod unit;
pub mod unsafe_settings;
pub mod upstreams;
pub mod url;
pub mod verify;
pub mod version;
pub mod warning;
pub mod words;

pub use assess::assess;
pub use decide::decide;
pub use verify::verify;
