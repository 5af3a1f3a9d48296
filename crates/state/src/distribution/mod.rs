//! Registers the distributions. Each has a folder here with its [`Conventions`] and [`Strategy`], and folders of the
//! same name in `crates/shell/src/` for its scripts and in `playbooks/parts/` for its plays.
//!
//! Other code queries the detected distribution and never names a specific one.

mod conventions;
mod deployment;
mod k0s;
mod k3s;
pub mod kubespray;
mod microshift;
mod okd3;
mod openshift4;
mod registry;
mod rke1;
mod rke2;
mod strategy;
pub mod support;
#[cfg(test)]
mod tests;

pub use conventions::Conventions;
pub use deployment::Deployment;
pub use openshift4::NAME as OPENSHIFT4;
pub use registry::Distribution;
pub use strategy::{Advice, Manager, Strategy, Topic};

/// The values of `etcd_restore`'s parameter `tool`: etcd's own, and each distribution that has a restore script.
pub const RESTORE_TOOLS: &[&str] = &["etcdctl", "etcdutl", k0s::CONVENTIONS.name];
