//! Finds an etcd that the API servers use, and whose hosts the inventory lacks.

use super::view::KubeView;
use crate::etcd_view::{EtcdNode, EtcdView};
use indexmap::IndexSet;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::status::{EtcdHost, HostStatus, Unit};
use rrecover_state::url::{host_of, is_local};

/// Returns the hosts in the API servers' `--etcd-servers`, if etcd is there and not on the inventory's etcd hosts.
/// The inventory's hosts then have no member with data, and either an API server is ready, or they are only control planes.
pub fn unlisted_etcd(view: &EtcdView<'_>) -> Option<Vec<String>> {
    let has_data = |node: &EtcdNode<'_>| {
        let is_left = |etcd: &EtcdHost| {
            etcd.unit == Unit::Absent
                && node.status.and_then(HostStatus::kube).is_some_and(KubeHost::uses_remote_etcd)
        };
        node.etcd().is_some_and(|etcd| etcd.has_data() && !is_left(etcd))
    };
    if !view.clusters.is_empty() || view.nodes.iter().any(has_data) {
        return None;
    }
    let kubes = view.status.hosts.values().filter_map(|host| host.kube());
    let servers = kubes.filter_map(|kube| kube.manifests.get("kube-apiserver"));
    let urls: Vec<&String> = servers.flat_map(|server| &server.etcd_servers).collect();
    let is_listed = |url: &&String| {
        is_local(url) || view.wanted.hosts.iter().any(|it| host_of(&it.client_url) == host_of(url))
    };
    let is_elsewhere = KubeView::new(view.wanted, view.status).has_api()
        || view.roles.members().all(|host| view.roles.is_stacked(host));
    let hosts: IndexSet<String> = urls.iter().map(|url| host_of(url).to_owned()).collect();
    (!urls.is_empty() && !urls.iter().any(is_listed) && is_elsewhere).then(|| Vec::from_iter(hosts))
}
