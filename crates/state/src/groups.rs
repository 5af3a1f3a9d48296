//! Names Kubespray's inventory groups across its releases. A host may be in several groups.
//!
//! The newest name comes first. Up to Kubespray 2.15, names had dashes and control planes were called masters.

/// The group of control plane hosts.
pub const CONTROL_PLANE: [&str; 2] = ["kube_control_plane", "kube-master"];
/// The group of worker nodes.
pub const WORKERS: [&str; 2] = ["kube_node", "kube-node"];
/// The group of control plane hosts that the operator has marked as broken.
pub const BROKEN_CONTROL_PLANE: [&str; 2] = ["broken_kube_control_plane", "broken_kube-master"];
/// The group of etcd hosts. It has the same name in every Kubespray release.
pub const ETCD: &str = "etcd";
/// The group of load balancers in front of the API servers.
pub const BALANCERS: &str = "lb";
/// The group of etcd hosts that the operator has marked as broken.
pub const BROKEN_ETCD: &str = "broken_etcd";
