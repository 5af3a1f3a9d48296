//! Defines the probed Kubernetes state and the Kubernetes part of a decision.
//!
//! `crate::probe` fills in the status, and `kube_view` evaluates it.

pub(crate) mod adapt;
pub(crate) mod by_hand;
pub mod certificates;
pub mod decision;
pub(crate) mod edge;
pub(crate) mod encryption;
pub(crate) mod endpoint;
pub(crate) mod facts;
pub(crate) mod keepalived;
pub(crate) mod last_ran;
pub(super) mod layout;
pub mod paths;
pub(crate) mod saved;
pub(crate) mod server;
pub mod status;
pub(crate) mod translation;

pub use crate::old_paths::kube::*;
