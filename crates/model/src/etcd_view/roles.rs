//! Relates the members to the roles of their hosts.

use super::{EtcdNode, EtcdView};
use crate::kube_view::KubeView;
use crate::status::EtcdHost;
use crate::url::{host_of, is_local};
use indexmap::IndexSet;

impl EtcdView<'_> {
    /// Whether the member's etcd is a static pod with kubeadm's manifest. One without a known host is like the others.
    pub(crate) fn has_pod(&self, node: &EtcdNode<'_>) -> bool {
        let has_pod = |host| self.roles.has_pod(host);
        node.host.map_or_else(|| self.roles.members().any(has_pod), has_pod)
    }

    /// Whether the member is added and removed with a control plane. One without a known host is like the others.
    pub(crate) fn is_stacked(&self, node: &EtcdNode<'_>) -> bool {
        let is_stacked = |host| self.roles.is_stacked(host);
        node.host.map_or_else(|| self.roles.members().any(is_stacked), is_stacked)
    }

    /// Returns the inventory group that marks the hosts of these members as broken.
    pub(crate) fn broken_group(&self, nodes: &[&EtcdNode<'_>]) -> &'static str {
        let are_stacked = nodes.iter().all(|node| self.is_stacked(node));
        if are_stacked { "broken_kube_control_plane" } else { "broken_etcd" }
    }

    /// Returns the hosts in the API servers' `--etcd-servers`, if etcd is there and not on the inventory's etcd hosts.
    /// The inventory's hosts then have no data, and either an API server is ready, or they are only control planes.
    pub(crate) fn unlisted_etcd(&self) -> Option<Vec<String>> {
        let has_data = |node: &EtcdNode<'_>| node.etcd().is_some_and(EtcdHost::has_data);
        if !self.clusters.is_empty() || self.nodes.iter().any(has_data) {
            return None;
        }
        let kubes = self.status.hosts.values().filter_map(|host| host.kube());
        let servers = kubes.filter_map(|kube| kube.manifests.get("kube-apiserver"));
        let urls: Vec<&String> = servers.flat_map(|server| &server.etcd_servers).collect();
        let is_listed = |url: &&String| {
            is_local(url)
                || self.wanted.hosts.iter().any(|it| host_of(&it.client_url) == host_of(url))
        };
        let is_elsewhere = KubeView::new(self.wanted, self.status).has_api()
            || self.roles.members().all(|host| self.roles.is_stacked(host));
        let hosts: IndexSet<String> = urls.iter().map(|url| host_of(url).to_owned()).collect();
        (!urls.is_empty() && !urls.iter().any(is_listed) && is_elsewhere)
            .then(|| Vec::from_iter(hosts))
    }
}
