//! Recognizes a control plane that was set up again as a cluster of its own, while the others still serve the old one.

use super::cluster::{ClusterStatus, HostStatus};
use crate::kube::status::ApiView;
use crate::paths::Deployment;
use crate::url::share_url;
use rrecover_base::etcd_data::Member;

impl ClusterStatus {
    /// Whether `host` is the only member and node of its cluster, and another cluster with quorum still lists its
    /// address. etcd's IDs do not tell them apart: a second `kubeadm init` derives the same ones.
    pub fn is_second_cluster(&self, host: &str) -> bool {
        let Some(([only], api)) = self.hosts.get(host).and_then(served) else { return false };
        let lists_it = |(members, other): (&[Member], &ApiView)| {
            let is_listed = members.iter().any(|it| share_url(&it.peer_urls, &only.peer_urls));
            other.cluster_uid != api.cluster_uid && members.len() > 2 && is_listed
        };
        api.nodes.as_ref().is_some_and(|all| all.len() < 2)
            && self.hosts.values().filter_map(served).any(lists_it)
    }
}

/// Returns the members of a host's stacked etcd with quorum, and the answer of an API server that knows its cluster.
fn served(host: &HostStatus) -> Option<(&[Member], &ApiView)> {
    let etcd = host.etcd.as_ref().filter(|it| it.deployment == Some(Deployment::Kubeadm))?;
    let view = etcd.own_view.as_ref().ok().filter(|it| it.linearizable_read)?;
    let api = host.kube()?.api.as_ref()?.as_ref().ok().filter(|it| it.cluster_uid.is_some())?;
    Some((view.members.as_deref()?, api))
}
