//! Evaluates a probed cluster: what is broken, why, and what would repair it. Everything here is pure.
#![expect(missing_docs, reason = "some older items have none")]

pub mod chain;
pub mod etcd_diagnosis;
pub mod etcd_view;
pub mod kube_view;
pub mod quorum_options;
pub mod remedy;
pub mod repair_guard;
pub mod severity;
#[cfg(test)]
#[path = "../../state/src/testing.rs"]
mod testing;
pub mod verdict;
