//! Defines a cluster's desired and probed state, the distributions, and the parsers of hosts' configuration.
//!
//! Everything here is pure: `rrecover_probe` reads the hosts and fills the status.
#![expect(missing_docs, reason = "some older items have none")]

mod adopt;
pub mod backup_source;
pub mod ca_keys;
pub mod departure;
mod detect;
mod directory;
pub mod discovered;
pub mod distribution;
pub mod env_file;
pub mod goal;
pub mod groups;
pub mod kube;
pub mod layout;
pub mod paths;
pub mod quorum;
pub mod repair;
pub mod replica;
pub mod roles;
pub mod served;
pub mod status;
mod syntax;
#[cfg(test)]
#[expect(dead_code, reason = "each crate's tests use only a part")]
mod testing;
mod unit;
pub mod unsafe_settings;
pub mod upstreams;
pub mod url;
pub mod version;
pub mod wanted;
pub mod warning;
pub mod words;

#[cfg(test)]
extern crate self as rrecover_state;
