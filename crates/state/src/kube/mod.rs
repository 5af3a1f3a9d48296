//! Defines the probed Kubernetes state and the Kubernetes part of a decision.
//!
//! `rrecover_probe` fills in the status, and `kube_view` evaluates it.

pub mod activity;
pub mod adapt;
pub mod by_hand;
pub mod ca_key;
pub mod certificates;
pub mod edge;
pub mod encryption;
pub mod endpoint;
pub mod facts;
pub mod firewall;
pub mod interface;
pub mod keepalived;
pub mod kubeconfig;
pub mod last_ran;
pub mod layout;
pub mod manifest;
pub mod own_state;
pub mod paths;
pub mod permissions;
pub mod saved;
pub mod server;
pub mod service;
pub mod status;
pub mod translation;
