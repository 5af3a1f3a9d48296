//! Names Kubespray's inventory groups across its releases. A host may be in several groups.
//!
//! The newest name comes first. Up to Kubespray 2.15, names had dashes and control planes were called masters.

/// Control planes.
pub const CONTROL_PLANE: [&str; 2] = ["kube_control_plane", "kube-master"];
/// Workers.
pub const WORKERS: [&str; 2] = ["kube_node", "kube-node"];
/// Control planes that are declared broken.
pub const BROKEN_CONTROL_PLANE: [&str; 2] = ["broken_kube_control_plane", "broken_kube-master"];
/// The etcd hosts. The name is the same in every release.
pub const ETCD: &str = "etcd";
/// etcd hosts that are declared broken.
pub const BROKEN_ETCD: &str = "broken_etcd";
