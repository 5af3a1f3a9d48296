//! Defines the view of Kubernetes, with the questions that it answers.

use super::verdict::{KubeFinding, NodeVerdict};
use rrecover_state::kube::activity::Waiting;
use rrecover_state::kube::status::{ApiView, NodeView};
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::wanted::{WantedCluster, WantedNode};
use std::collections::{HashMap, HashSet};

/// The combined results of all Kubernetes probes.
pub struct KubeView<'a> {
    pub wanted: &'a WantedCluster,
    pub status: &'a ClusterStatus,
    /// The responding API servers, each with the name of its host.
    pub(super) apis: Vec<(&'a str, &'a ApiView)>,
    /// The nodes, from the first API server that could list them.
    pub(super) nodes: Option<&'a [NodeView]>,
    pub(super) named: HashMap<&'a str, &'a NodeView>,
    /// The addresses of all nodes in the inventory.
    pub(super) addresses: HashSet<&'a str>,
    /// When the probe started, in seconds since 1970.
    pub(super) now: i64,
}

impl<'a> KubeView<'a> {
    pub fn new(wanted: &'a WantedCluster, status: &'a ClusterStatus) -> Self {
        let mut apis: Vec<(&str, &ApiView)> = Vec::new();
        for (name, host) in &status.hosts {
            if let Some(Ok(api)) = host.kube().and_then(|kube| kube.api.as_ref())
                && !status.is_second_cluster(name)
            {
                apis.push((name, api));
            }
        }
        // Prefer the answers of ready API servers, and then hosts that can also change the cluster.
        let only_reads =
            |host: &str| status.hosts[host].kube().is_some_and(|it| !it.layout.has_administrator());
        apis.sort_by_key(|(host, api)| (!api.failing.is_empty(), only_reads(host)));
        let nodes = apis.iter().find_map(|(_, api)| api.nodes.as_deref());
        let now =
            status.observed_at.parse::<jiff::Timestamp>().map_or(0, jiff::Timestamp::as_second);
        let named = nodes.into_iter().flatten().map(|node| (node.name.as_str(), node)).collect();
        let addresses = wanted.nodes.iter().filter_map(|node| node.address.as_deref()).collect();
        Self { wanted, status, apis, nodes, named, addresses, now }
    }

    /// Returns the inventory's hosts that the chain checks: its nodes, or else its servers if any was probed as one.
    pub fn hosts(&self) -> &'a [WantedNode] {
        if self.has_servers() { &self.wanted.servers } else { &self.wanted.nodes }
    }

    /// Whether servers run the control plane. Their agents are not probed, and count as the API reports them.
    pub(crate) fn has_servers(&self) -> bool {
        let is_probed =
            |it: &WantedNode| self.status.hosts.get(&it.host).is_some_and(|it| it.kube.is_some());
        self.wanted.nodes.is_empty() && self.wanted.servers.iter().any(is_probed)
    }

    /// Returns when the probe started, in seconds since 1970.
    pub fn now(&self) -> i64 {
        self.now
    }

    pub fn api(&self, host: &str) -> Option<&'a ApiView> {
        self.apis.iter().find(|(name, _)| *name == host).map(|(_, api)| *api)
    }

    /// The hosts whose API server answers and is ready.
    pub fn ready_apis(&self) -> impl Iterator<Item = &'a str> {
        self.apis.iter().filter(|(_, api)| api.failing.is_empty()).map(|(host, _)| *host)
    }

    /// Whether this host's API server is ready.
    pub fn serves(&self, host: &str) -> bool {
        self.ready_apis().any(|ready| ready == host)
    }

    /// Whether any API server is ready.
    pub fn has_api(&self) -> bool {
        self.ready_apis().next().is_some()
    }

    /// Returns a host's node name: from the kubelet's certificate, or else from the inventory.
    pub fn name(&self, wanted: &WantedNode) -> String {
        let kube = self.status.hosts.get(&wanted.host).and_then(HostStatus::kube);
        kube.and_then(|kube| kube.node.clone()).unwrap_or_else(|| wanted.node.clone())
    }

    pub fn node(&self, name: &str) -> Option<&'a NodeView> {
        self.named.get(name).copied()
    }

    /// Returns all nodes, also those outside the inventory.
    pub fn nodes(&self) -> &'a [NodeView] {
        self.nodes.unwrap_or_default()
    }

    /// Returns the objects that wait for the cluster, as the first API server that knows has listed them.
    pub(crate) fn waiting(&self) -> &'a [Waiting] {
        self.apis.iter().find_map(|(_, api)| api.activity.waiting.as_deref()).unwrap_or_default()
    }

    /// Returns the names of all nodes, also those outside the inventory.
    pub fn node_names(&self) -> impl Iterator<Item = &'a str> {
        self.nodes.unwrap_or_default().iter().map(|node| node.name.as_str())
    }

    pub fn is_ready(&self, name: &str) -> bool {
        self.node(name).is_some_and(|node| node.ready == "True")
    }

    pub fn lists_nodes(&self) -> bool {
        self.nodes.is_some()
    }

    /// The UID of the namespace `kube-system`, the cluster's identity.
    pub fn cluster_uid(&self) -> Option<String> {
        self.apis.iter().find_map(|(_, api)| api.cluster_uid.clone())
    }

    /// Returns a finding for each node that is in the cluster but not in the inventory.
    pub fn unlisted(&self) -> impl Iterator<Item = KubeFinding> {
        let hosts = self.status.hosts.values().filter_map(HostStatus::kube);
        let own = hosts.filter_map(|kube| kube.node.as_ref());
        let listed: HashSet<&String> =
            own.chain(self.hosts().iter().map(|one| &one.node)).collect();
        self.nodes.unwrap_or_default().iter().filter(move |node| !listed.contains(&node.name)).map(
            |node| KubeFinding {
                host: None,
                node: node.name.clone(),
                control_plane: node.control_plane,
                verdict: NodeVerdict::Unlisted,
                declared_broken: false,
                reasons: vec![format!(
                    "node `{}` ({}) is in the cluster and not in the inventory",
                    node.name,
                    if node.ready == "True" { "ready" } else { "not ready" }
                )],
            },
        )
    }
}
