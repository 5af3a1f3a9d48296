//! Kubernetes on the hosts and behind its API: what was seen, and what is to be done.
//!
//! `crate::probe` fills the status, and `kube_view` judges it.

pub mod certificates;
pub mod decision;
pub mod paths;
pub mod status;

pub use crate::old_paths::kube::*;
