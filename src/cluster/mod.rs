//! Models a cluster's desired and probed state, and decides how to recover it.
//!
//! Everything here is pure: `crate::probe` reads the hosts and fills the status.
//! `docs/reference/rules.md` explains the safety rules.

pub mod assess;
pub mod backup_source;
pub(crate) mod chain;
mod data_time;
pub mod decide;
pub mod decision;
mod diagnosis;
mod directory;
pub(crate) mod discovered;
mod etcd_view;
pub mod goal;
pub mod groups;
pub(crate) mod guard;
pub mod kube;
pub(crate) mod kube_view;
pub mod layout;
pub(crate) mod outcome;
pub mod paths;
pub mod quorum;
mod quorum_options;
mod replica;
pub(crate) mod served;
pub mod status;
mod syntax;
mod unit;
pub(crate) mod unsafe_settings;
pub mod url;
pub mod verify;
pub mod version;
pub mod wanted;
mod warning;
mod words;

pub use crate::old_paths::cluster::*;
pub use assess::assess;
#[doc(hidden)]
pub use backup_source as spare;
pub use decide::decide;
pub use verify::verify;
