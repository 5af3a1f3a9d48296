//! Judges whether a run may exit with 0: its job is done, and nothing that worked is worse.
//!
//! The judge knows the request, the inventory, and the cluster before and after the run. It never reads a decision or a
//! plan, so that a wrong plan cannot verify itself.

mod job;
#[cfg(test)]
mod tests;

pub use self::job::left_out;

use indexmap::{IndexMap, IndexSet};
use job::is_given_up;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::goal::Goal;
use rrecover_state::kube::edge::{BrokenEdge, OPERATOR};
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::wanted::WantedCluster;
use rrecover_state::words::listed;

/// A kubelet renews its Lease every 10 seconds. One that is older than this many seconds has missed a renewal.
const FRESH_LEASE: i64 = 15;

/// The Leases of all nodes, as an API server has listed them.
#[derive(Debug, Clone, Default)]
pub struct NodeLeases {
    /// When they were listed, in seconds since 1970 by the clock of the API server's host.
    pub at: i64,
    /// When each node's kubelet last renewed its Lease, in seconds since 1970 by its own clock.
    pub renewed: IndexMap<String, i64>,
}

/// What worked before a run, without what the operator has given up by name.
#[derive(Debug, Default)]
pub struct Judge {
    /// The names of the ready nodes, also those outside the inventory.
    nodes: IndexSet<String>,
    /// The hosts with a ready API server.
    api_servers: Vec<String>,
    /// The healthy members of etcd, also those outside the inventory.
    members: Vec<String>,
    /// The host and the kubeconfig of each client that could use the API.
    clients: IndexSet<(String, String)>,
    /// Whether `nodes` has only those that were seen to renew their Leases.
    knows_leases: bool,
}

impl Judge {
    /// Takes the state of a run's first probe.
    pub fn new(wanted: &WantedCluster, status: &ClusterStatus) -> Self {
        let (kube, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
        let stays = |host: &str| !is_given_up(wanted, host);
        let all = wanted.nodes.iter().chain(&wanted.others).chain(&wanted.servers);
        let leaving: Vec<_> = all.filter(|it| !stays(&it.host)).map(|it| kube.name(it)).collect();
        let nodes = kube.node_names().filter(|it| kube.is_ready(it) && stays(it));
        let members = etcd.voters().filter(|it| it.healthy()).map(EtcdNode::label);
        let hosts = status.hosts.iter().filter(|(host, _)| stays(host));
        let clients =
            hosts.filter_map(|(host, it)| Some((host, it.kube()?))).flat_map(|(host, it)| {
                it.facts.edges.working_edges.iter().map(|file| (host.clone(), file.clone()))
            });
        Self {
            nodes: nodes.map(str::to_owned).filter(|it| !leaving.contains(it)).collect(),
            api_servers: kube.ready_apis().filter(|it| stays(it)).map(str::to_owned).collect(),
            members: members.filter(|it| stays(it)).collect(),
            clients: clients.collect(),
            knows_leases: false,
        }
    }

    /// Whether any node has to stay ready.
    pub fn watches_nodes(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Takes the Leases from before the first change. A node stays `Ready` for a while after its kubelet has stopped,
    /// and the run is not to blame for that one.
    pub fn note_leases(&mut self, leases: &NodeLeases) {
        let is_fresh = |at: &i64| leases.at - at <= FRESH_LEASE;
        self.nodes.retain(|node| leases.renewed.get(node).is_some_and(is_fresh));
        self.knows_leases = true;
    }

    /// Whether the nodes have to show with their Leases that they still work.
    pub fn expects_leases(&self) -> bool {
        self.knows_leases && self.watches_nodes()
    }

    /// Describes the nodes that worked before the run, and have not renewed their Leases between the `earlier` listing,
    /// which follows the last change, and the `later` one. The Lease of a deleted node goes with it.
    pub fn silent_nodes(&self, earlier: &NodeLeases, later: &NodeLeases) -> Option<String> {
        let is_silent = |node: &&String| {
            later.renewed.get(*node).is_some_and(|at| earlier.renewed.get(*node) == Some(at))
        };
        let silent: Vec<String> = self.nodes.iter().filter(is_silent).cloned().collect();
        let (its, names) = match silent.len() {
            0 => return None,
            1 => ("has not renewed its Lease", format!("node {}", silent[0])),
            _ => ("have not renewed their Leases", format!("nodes {}", listed(&silent, "and"))),
        };
        Some(format!("{names} worked before the run, but {its} since the last change"))
    }

    /// Describes what worked before the run, and no longer does.
    pub fn worse(&self, wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
        let (kube, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
        let mut findings = self.broken_clients(status);
        let is_healthy =
            |name: &String| etcd.members().any(|it| it.healthy() && it.label() == *name);
        let members = self.members.iter().filter(|it| !is_healthy(it) && !etcd.operated());
        findings.extend(
            members.map(|it| format!("the member {it} was healthy before the run, and is not now")),
        );
        let api_servers = self.api_servers.iter().filter(|host| !kube.serves(host));
        findings.extend(
            api_servers.map(|it| {
                format!("the API server of {it} was ready before the run, and is not now")
            }),
        );
        findings.extend(self.nodes.iter().filter_map(|name| unready(&kube, name)));
        let served = kube.ready_apis().filter(|host| !is_given_up(wanted, host));
        let clusters = served.filter_map(|host| kube.api(host)?.cluster_uid.as_ref());
        if clusters.collect::<IndexSet<_>>().len() > 1 {
            findings.push("the API servers serve different clusters".to_owned());
        }
        findings
    }

    /// Leaves out the kubeconfigs in users' homes, which a run does not maintain, and the API servers' connections to
    /// single members.
    fn broken_clients(&self, status: &ClusterStatus) -> Vec<String> {
        let hosts =
            status.hosts.iter().filter_map(|(host, it)| Some((host, HostStatus::kube(it)?)));
        let of_host = hosts.flat_map(|(host, kube)| {
            let worked = |file: &String| self.clients.contains(&(host.clone(), file.clone()));
            let counts = |edge: &&BrokenEdge| {
                edge.client != "kube-apiserver"
                    && (edge.client != OPERATOR || edge.file == kube.layout.admin_conf())
                    && worked(&edge.file)
            };
            // A request that times out is no broken edge, but a server that accepts no connection is unreachable.
            let unreachable = kube.kubeconfigs.iter().filter_map(|(file, url)| {
                let error = kube.facts.edges.unreachable.get(url).filter(|_| worked(file))?;
                Some((file, format!("{url} in {file} is unreachable: {error}")))
            });
            let broken = kube.facts.edges.broken_edges.iter().filter(counts);
            let faults: IndexMap<_, _> =
                unreachable.chain(broken.map(|edge| (&edge.file, edge.describe()))).collect();
            faults.into_values().map(move |fault| {
                format!("{host} could use the API before the run, and cannot now: {fault}")
            })
        });
        of_host.collect()
    }
}

/// Describes a node that is no longer ready. Nodes outside the inventory come and go, as with an autoscaler, and a
/// snapshot may be older than a node.
fn unready(kube: &KubeView<'_>, name: &str) -> Option<String> {
    let Some(node) = kube.node(name) else {
        let is_listed = kube.hosts().iter().any(|it| kube.name(it) == name);
        let is_restored = kube.wanted.snapshot.is_some() || kube.wanted.goal == Goal::RollBack;
        return (kube.lists_nodes() && is_listed && !is_restored)
            .then(|| format!("node {name} was ready before the run, and is gone"));
    };
    (node.ready != "True")
        .then(|| format!("node {name} was ready before the run, and is not now: {}", node.message))
}
