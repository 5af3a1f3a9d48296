//! Combines the probes of all hosts into one view of Kubernetes, and defines the diagnosis that `chain` derives from it.

mod components;
pub(super) mod endpoint;
#[cfg(test)]
pub(super) mod tests;
mod unlisted_etcd;
mod upkeep;

pub(crate) use unlisted_etcd::unlisted_etcd;

use super::decision::{Baseline, Severity, WantedCluster, WantedNode};
use super::kube::status::{ApiView, NodeView};
use super::status::{ClusterStatus, HostStatus, Unit};
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};

/// The diagnosis of Kubernetes: the second part of what `diagnose` prints.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeDiagnosis {
    /// The verdict on the whole cluster.
    pub verdict: KubeVerdict,
    /// The severity of the verdict.
    #[serde(default)]
    pub severity: Severity,
    /// The verdict in one sentence.
    pub sentence: String,
    /// One finding for each inventory host, then one for each node that is missing from the inventory.
    pub findings: Vec<KubeFinding>,
    /// The UID of the namespace `kube-system`, the cluster's identity.
    pub cluster_uid: Option<String>,
    /// The hosts whose API server answers and is ready.
    pub api_servers: Vec<String>,
    /// The recommended next step; empty if everything is healthy.
    pub next: String,
}

/// The state of Kubernetes as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KubeVerdict {
    /// Every API server answers and every node is ready.
    Ok,
    /// The API answers, but something is broken or was not checked. The severity says whether the cluster works.
    Degraded,
    /// No API server answers.
    ApiDown,
    /// No control plane host could be probed.
    Unknown,
}

/// The diagnosis of one host or node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeFinding {
    /// The host's inventory name; `None` for a node that is not in the inventory.
    pub host: Option<String>,
    /// The node's name.
    pub node: String,
    /// Whether the node is a control plane, according to the inventory or the API server.
    pub control_plane: bool,
    /// The verdict on this host.
    pub verdict: NodeVerdict,
    /// Whether the host is in the group `broken_kube_control_plane`.
    pub declared_broken: bool,
    /// The reasons for the verdict, one sentence each.
    pub reasons: Vec<String>,
}

/// The state of Kubernetes on one host. The variants are checked in order, because earlier problems cause later ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeVerdict {
    /// The host is unreachable over SSH, and its kubelet does not report to the API. It may be off or partitioned.
    HostDown,
    /// The host is unreachable over SSH, but its kubelet still reports to the API.
    ServingWithoutSsh,
    /// The host answers over SSH, but could not be probed.
    Denied,
    /// The host is not a node of any cluster.
    Fresh,
    /// A file system is full.
    DiskFull,
    /// A certificate expired.
    CertExpired,
    /// The container runtime does not run.
    RuntimeDown,
    /// The kubelet does not run.
    KubeletDown,
    /// The API server keeps crashing.
    ApiServerCrash,
    /// The API server is running or should be, but does not answer or is not ready.
    ApiServerDown,
    /// The kubelet is running, but the host cannot reach any API server.
    CutOff,
    /// The kubelet is running, but its node is not registered with the API server.
    NotJoined,
    /// The node is not ready, and no more specific verdict applies.
    NotReady,
    /// The node is ready and has no known problem.
    Healthy,
    /// The node is in the cluster, but not in the inventory.
    Unlisted,
    /// The probe returned too little information for a verdict.
    Unknown,
}

/// Returns the outages that already exist when a run starts.
pub fn baseline(wanted: &WantedCluster, status: &ClusterStatus) -> Baseline {
    KubeView::new(wanted, status).baseline()
}

/// The kubelet's longest back-off before it restarts an API server, in seconds. API servers exit while etcd is down.
pub const LONGEST_PAUSE: u32 = 300;

/// Returns the control planes whose API server may still become ready: the kubelet runs, and etcd started recently.
pub fn apis_to_come(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
    let members = status.hosts.values().filter_map(|host| host.etcd.as_ref());
    let youngest = members.filter_map(|etcd| etcd.running_for).min();
    if youngest.is_none_or(|seconds| seconds >= u64::from(LONGEST_PAUSE)) {
        return Vec::new();
    }
    let kube_view = KubeView::new(wanted, status);
    let comes = |node: &&WantedNode| {
        let kube = status.hosts.get(&node.host).and_then(HostStatus::kube);
        let runs = kube.is_some_and(|kube| kube.is_node() && kube.kubelet == Unit::Active);
        runs && !kube_view.serves(&node.host)
    };
    let planes = wanted.nodes.iter().filter(|node| node.control_plane);
    planes.filter(comes).map(|node| node.host.clone()).collect()
}

/// The combined results of all Kubernetes probes.
pub(super) struct KubeView<'a> {
    pub(super) wanted: &'a WantedCluster,
    pub(super) status: &'a ClusterStatus,
    /// The responding API servers, each with the name of its host.
    apis: Vec<(&'a str, &'a ApiView)>,
    /// The nodes, from the first API server that could list them.
    nodes: Option<&'a [NodeView]>,
    named: HashMap<&'a str, &'a NodeView>,
    /// The addresses of all nodes in the inventory.
    addresses: HashSet<&'a str>,
    /// When the probe started, in seconds since 1970.
    now: i64,
}

impl<'a> KubeView<'a> {
    pub(super) fn new(wanted: &'a WantedCluster, status: &'a ClusterStatus) -> Self {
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
    pub(super) fn hosts(&self) -> &'a [WantedNode] {
        if self.has_servers() { &self.wanted.servers } else { &self.wanted.nodes }
    }

    /// Whether servers run the control plane. Their agents are not probed, and count as the API reports them.
    pub(super) fn has_servers(&self) -> bool {
        let is_probed =
            |it: &WantedNode| self.status.hosts.get(&it.host).is_some_and(|it| it.kube.is_some());
        self.wanted.nodes.is_empty() && self.wanted.servers.iter().any(is_probed)
    }

    /// Returns when the probe started, in seconds since 1970.
    pub(super) fn now(&self) -> i64 {
        self.now
    }

    pub(super) fn api(&self, host: &str) -> Option<&'a ApiView> {
        self.apis.iter().find(|(name, _)| *name == host).map(|(_, api)| *api)
    }

    /// The hosts whose API server answers and is ready.
    pub(super) fn ready_apis(&self) -> impl Iterator<Item = &'a str> {
        self.apis.iter().filter(|(_, api)| api.failing.is_empty()).map(|(host, _)| *host)
    }

    /// Whether this host's API server is ready.
    pub(super) fn serves(&self, host: &str) -> bool {
        self.ready_apis().any(|ready| ready == host)
    }

    /// Whether any API server is ready.
    pub(super) fn has_api(&self) -> bool {
        self.ready_apis().next().is_some()
    }

    /// Returns a host's node name: from the kubelet's certificate, or else from the inventory.
    pub(super) fn name(&self, wanted: &WantedNode) -> String {
        let kube = self.status.hosts.get(&wanted.host).and_then(HostStatus::kube);
        kube.and_then(|kube| kube.node.clone()).unwrap_or_else(|| wanted.node.clone())
    }

    pub(super) fn node(&self, name: &str) -> Option<&'a NodeView> {
        self.named.get(name).copied()
    }

    /// Returns the names of all nodes, also those outside the inventory.
    pub(super) fn node_names(&self) -> impl Iterator<Item = &'a str> {
        self.nodes.unwrap_or_default().iter().map(|node| node.name.as_str())
    }

    pub(super) fn is_ready(&self, name: &str) -> bool {
        self.node(name).is_some_and(|node| node.ready == "True")
    }

    pub(super) fn lists_nodes(&self) -> bool {
        self.nodes.is_some()
    }

    /// The UID of the namespace `kube-system`, the cluster's identity.
    pub(super) fn cluster_uid(&self) -> Option<String> {
        self.apis.iter().find_map(|(_, api)| api.cluster_uid.clone())
    }

    /// Returns a finding for each node that is in the cluster but not in the inventory.
    pub(super) fn unlisted(&self) -> impl Iterator<Item = KubeFinding> {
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
