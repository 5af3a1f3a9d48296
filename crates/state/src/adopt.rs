//! Corrects the inventory's paths, ports and addresses by the layouts of the cluster's hosts.

use crate::goal::Goal;
use crate::layout::{KubeLayout, Origin};
use crate::status::ClusterStatus;
use crate::url::{bracketed, host_of};
use crate::wanted::{WantedCluster, WantedNode};
use std::net::IpAddr;

impl ClusterStatus {
    /// Gives each host that is not a node yet the directories and the port of a control plane.
    #[must_use]
    pub fn with_inherited_layouts(mut self) -> Self {
        let mut layouts =
            self.hosts.iter().filter_map(|(name, host)| Some((name, &host.kube()?.layout)));
        let Some((name, peer)) = layouts.find(|(_, it)| it.api_manifest.is_found()) else {
            return self;
        };
        let (name, peer) = (name.clone(), peer.clone());
        let all = self.hosts.values_mut().filter_map(|host| host.kube.as_mut()?.as_mut().ok());
        all.filter(|kube| !kube.is_node()).for_each(|kube| kube.layout.inherit(&name, &peer));
        self
    }
}

impl WantedCluster {
    /// Takes each API server's port from its host or a peer. A node gets the address that the cluster uses in place of
    /// that of SSH, unless `has_address` says that the inventory sets it. A server that is configured to have no member
    /// is no longer an etcd host. Returns whether anything has changed.
    pub fn adopt_layouts(
        &mut self,
        status: &ClusterStatus,
        has_address: impl Fn(&str) -> bool,
    ) -> bool {
        let layout = |node: &WantedNode| Some(&*status.hosts.get(&node.host)?.kube()?.layout);
        let planes: Vec<&KubeLayout> =
            self.nodes.iter().filter(|it| it.control_plane).filter_map(layout).collect();
        // An address that several control planes advertise is a load balancer's.
        let is_shared =
            |address: &str| planes.iter().filter(|it| it.node_address.value == address).count() > 1;
        let network = planes.iter().find_map(|it| it.node_address.parse().ok());
        let config = |host: &str| status.hosts.get(host)?.etcd.as_ref()?.config.as_ref();
        let peers_at = |host: &str, address: &str| {
            Some(config(host)?.peer_urls.iter().any(|url| host_of(url) == address))
        };
        let etcd_follows = self.nodes.iter().any(|node| {
            layout(node).and_then(|it| peers_at(&node.host, &it.node_address)) == Some(true)
        });
        let mut changed = self.drop_servers_without_etcd(status);
        for node in &mut self.nodes {
            let (own, before) = (layout(node), (node.address.clone(), node.api_server.clone()));
            let found = own.and_then(|own| cluster_address(own, node.address.as_deref(), network));
            if let Some(found) = found
                .filter(|it| !is_shared(it) && self.goal != Goal::Move && !has_address(&node.host))
            {
                // etcd may use another network than the nodes.
                let follows = peers_at(&node.host, &found).unwrap_or(etcd_follows);
                let member = self.hosts.iter_mut().filter(|it| it.host == node.host && follows);
                for url in member.flat_map(|it| [&mut it.peer_url, &mut it.client_url]) {
                    if node.address.as_deref() == Some(host_of(url)) {
                        *url = url.replacen(&bracketed(host_of(url)), &bracketed(&found), 1);
                    }
                }
                node.address = Some(found);
            }
            let server = own
                .into_iter()
                .chain(planes.iter().copied())
                .find(|it| it.api_port.origin >= Origin::Peer);
            if let Some((address, server)) =
                node.address.as_ref().zip(server).filter(|_| node.control_plane)
            {
                node.api_server = Some(format!("{}:{}", bracketed(address), server.api_port));
            }
            changed |= (&node.address, &node.api_server) != (&before.0, &before.1);
        }
        changed
    }

    /// Returns whether any was dropped. One host always stays: the variables of the whole cluster are read from it.
    fn drop_servers_without_etcd(&mut self, status: &ClusterStatus) -> bool {
        let (before, without) = (self.hosts.len(), status.servers_without_etcd());
        if self.hosts.iter().any(|it| !without.contains(&it.host)) {
            self.hosts.retain(|it| !without.contains(&it.host));
        }
        self.hosts.len() < before
    }
}

/// Returns the address of a host in the cluster, if it is not `known`. That is its node's address while the host still
/// has it. An empty host uses the one that is closest to `network`, the address of a control plane.
fn cluster_address(
    layout: &KubeLayout,
    known: Option<&str>,
    network: Option<IpAddr>,
) -> Option<String> {
    let found = if layout.api_port.origin == Origin::Peer {
        let closeness = |address: &str| match (address.parse().ok()?, network?) {
            (IpAddr::V4(a), IpAddr::V4(b)) => {
                Some((a.to_bits() ^ b.to_bits()).leading_zeros().min(24))
            }
            (IpAddr::V6(a), IpAddr::V6(b)) => {
                Some((a.to_bits() ^ b.to_bits()).leading_zeros().min(64))
            }
            _ => None,
        };
        let least = known.and_then(closeness).max(Some(15));
        layout
            .addresses
            .iter()
            .rev()
            .filter(|it| closeness(it) > least)
            .max_by_key(|it| closeness(it))
    } else {
        layout.addresses.iter().find(|it| **it == layout.node_address.value)
    };
    found.filter(|it| Some(it.as_str()) != known).cloned()
}
