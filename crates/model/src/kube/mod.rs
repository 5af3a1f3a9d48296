//! Defines the probed Kubernetes state and the Kubernetes part of a decision.
//!
//! `rrecover_probe` fills in the status, and `kube_view` evaluates it.

pub mod adapt;
pub mod by_hand;
pub mod ca_key;
pub mod certificates;
pub mod decision;
pub mod edge;
pub mod encryption;
pub mod endpoint;
pub mod facts;
pub mod keepalived;
pub mod last_ran;
pub(super) mod layout;
pub mod own_state;
pub mod paths;
pub mod saved;
pub mod server;
pub mod status;
pub mod translation;
