//! Kubernetes on the hosts and behind its API: what was seen, and what it means.
//!
//! `crate::probe` fills the status.

pub mod certificates;
pub mod decision;
pub mod judge;
pub mod paths;
mod signs;
pub mod status;

pub use crate::old_paths::kube::*;

#[cfg(test)]
pub(in crate::cluster) mod tests;
