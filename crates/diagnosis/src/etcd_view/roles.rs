//! Relates the members to the roles of their hosts.

use super::view::{EtcdNode, EtcdView};

impl EtcdView<'_> {
    /// Whether the member's etcd is a static pod with kubeadm's manifest. One without a known host is like the others.
    pub fn has_pod(&self, node: &EtcdNode<'_>) -> bool {
        let has_pod = |host| self.roles.has_pod(host);
        node.host.map_or_else(|| self.roles.members().any(has_pod), has_pod)
    }

    /// Whether the member is added and removed with a control plane. One without a known host is like the others.
    pub fn is_stacked(&self, node: &EtcdNode<'_>) -> bool {
        let is_stacked = |host| self.roles.is_stacked(host);
        node.host.map_or_else(|| self.roles.members().any(is_stacked), is_stacked)
    }

    /// Returns the inventory group that marks the hosts of these members as broken.
    pub fn broken_group(&self, nodes: &[&EtcdNode<'_>]) -> &'static str {
        let are_stacked = nodes.iter().all(|node| self.is_stacked(node));
        if are_stacked { "broken_kube_control_plane" } else { "broken_etcd" }
    }
}
