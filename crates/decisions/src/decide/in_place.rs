//! Decides whether a lost member of stacked etcd is replaced without its control plane.
//!
//! `kubeadm join` needs a host that was reset, and writes kubeadm's configuration. A control plane that has lost only
//! etcd's data keeps its node, manifests, addresses and data directory instead.

use super::endpoints::{kube, runs_api_server};
use crate::decision::JoiningMember;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::goal::Goal;
use rrecover_state::status::EtcdHost;
use rrecover_state::url::host_of;

/// Returns the member that the host's own manifest describes; `None` if its control plane has to join again. `members`
/// are those that the cluster has by then, starting with one that stays.
pub(super) fn member(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    members: &[JoiningMember],
) -> Option<JoiningMember> {
    let recovers = matches!(view.wanted.goal, Goal::Recover | Goal::RollBack);
    let host = node.host.filter(|_| view.is_stacked(node) && recovers)?;
    let (etcd, kube) = (node.etcd()?, kube(view.status, host)?);
    let config = etcd.config.as_ref()?;
    let member = JoiningMember {
        host: host.to_owned(),
        name: config.name.clone(),
        peer_url: config.peer_urls.first()?.clone(),
        client_url: config.client_urls.first()?.clone(),
        learner: false,
    };
    let cluster = KubeView::new(view.wanted, view.status);
    let name = cluster.name(view.wanted.nodes.iter().find(|it| it.host == host)?);
    let is_node = !kube.joining && (!cluster.lists_nodes() || cluster.node(&name).is_some());
    let peer = view.status.hosts.get(&members.first()?.host)?.etcd.as_ref()?;
    let is_valid = etcd.certificates.len() > 1
        && etcd.certificates.iter().all(|it| it.not_after > cluster.now());
    let is_trusted = is_valid && !node.is_refused() && ca(etcd)? == ca(peer)?;
    let is_own = kube.facts.system.addresses.iter().any(|it| it == host_of(&member.peer_url))
        && members.iter().all(|other| other.name != member.name);
    (is_node && runs_api_server(view.status, host) && is_trusted && is_own).then_some(member)
}

/// Returns the fingerprint of the CA that the member trusts for its peers.
fn ca(etcd: &EtcdHost) -> Option<&String> {
    etcd.certificates.iter().rev().find_map(|it| it.authority.as_ref())
}
