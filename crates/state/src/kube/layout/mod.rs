//! Determines where Kubernetes is on one host, from the units, processes and files that `probe::kube_layout` has read.

mod control_plane;
mod endpoints;
mod kube_layout;
mod kubeconfig_mounts;
mod kubelet;
mod located;
mod runtime;
mod sources;
#[cfg(test)]
mod tests;

pub use kube_layout::KubeLayout;
pub use located::{Located, Origin};
pub use sources::{Sources, documents, unit_variables};
