//! Turns the state of the chain into one verdict, its causes, and the next steps.

use super::clocks::RENEW;
use super::finding::{Fault, Link, Pod, State};
use super::health::Overall;
use super::links::{Broken, Chain};
use super::messages::{fill, remedies, summaries};
use super::{api, capabilities, pod_state};
use crate::etcd_view::EtcdView;
use crate::kube_view::{
    CapabilityFinding, CapabilityState, KubeDiagnosis, KubeFinding, KubeView, NodeVerdict,
};
use crate::remedy::Remedy;
use crate::verdict::Diagnosis;
use indexmap::IndexSet;
use rrecover_state::goal::Goal;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::{WantedCluster, WantedNode};
use serde::Serialize;

/// A broken link that no earlier link explains.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Cause {
    /// `None` for a link of the whole cluster.
    pub host: Option<String>,
    pub link: Link,
    pub summary: String,
    pub evidence: Vec<String>,
    /// What happened on the host that may have broken the link.
    pub changes: Vec<String>,
    pub remedy: Remedy,
}

/// The result of `diagnose` for etcd and Kubernetes together.
#[derive(Debug, Clone, Default)]
pub struct Conclusion {
    /// The verdict in one sentence.
    pub sentence: String,
    pub causes: Vec<Cause>,
    /// The summaries of the broken links that the causes explain.
    pub consequences: Vec<String>,
    /// Why links were not checked, apart from those that a cause explains.
    pub unchecked: Vec<String>,
    /// The next steps, in the order in which to try them.
    pub next: Vec<String>,
}

/// Combines the chain with etcd's diagnosis, which has the advice that follows from planning a recovery.
pub fn conclude(wanted: &WantedCluster, status: &ClusterStatus, etcd: &Diagnosis) -> Conclusion {
    let summary = Summary::new(wanted, status);
    let Summary { cluster, chain, .. } = &summary;
    let of_etcd = || chain.broken.iter().filter(|broken| broken.link.is_etcd());
    // etcd's sentence and advice also cover a host that is down or new, if the host should have a member.
    let covered = |broken: &Broken| {
        broken.link.is_etcd()
            || (broken.link == Link::Access && of_etcd().any(|it| it.host == broken.host))
    };
    let own: Vec<&Broken> = summary.causes().filter(|broken| !covered(broken)).collect();
    let explained = of_etcd().next().is_some()
        && of_etcd().all(|it| it.cause.is_some_and(|at| !covered(&chain.broken[at])));
    let mut sentence = vec![summary.sentence(&own)];
    if !explained && !chain.is_broken(Link::Objects) {
        sentence.push(etcd.sentence.clone());
    }
    // etcd's log calls a certificate expired also if it is not valid yet, or if the clock is wrong.
    let of_clock = own.iter().any(|it| {
        it.link == Link::Clock || (it.link == Link::Certificates && it.fault.verdict.is_none())
    });
    let of_members = || etcd.ways.iter().filter(|way| !of_clock || way.command != RENEW);
    let ways = of_members().map(ToString::to_string);
    let repairs = own.iter().any(|broken| !broken.fault.repairs.is_empty());
    let mut of_own = remedies(own, cluster);
    of_own.retain(|remedy| *remedy != Remedy::default());
    // A cause that keeps a member from starting is already among etcd's remedies.
    let is_new = |remedy: &Remedy| {
        remedy.command.is_empty() || of_members().all(|way| way.command != remedy.command)
    };
    // etcd's advice treats a symptom if it lacks the repair of the cause, or if no member is at fault.
    let members_wait = of_etcd().all(|it| it.link == Link::Quorum);
    let repairs_first =
        explained && (repairs || members_wait || of_clock) && of_own.iter().all(is_new);
    let steps =
        of_own.into_iter().filter(is_new).map(|remedy| remedy.to_string()).chain(summary.upkeep());
    let etcd_first = of_etcd().next().is_some() && !repairs_first && !chain.is_broken(Link::Mounts);
    // Other changes are refused until the report of a salvage is confirmed.
    let is_held = status.unconfirmed_salvage().is_some() && cluster.has_api();
    let next: IndexSet<String> = if etcd_first || is_held {
        ways.chain(steps).collect()
    } else {
        steps.chain(ways).collect()
    };
    let cause = |broken: &Broken| {
        let own = remedies([broken], cluster).into_iter().find(|own| *own != Remedy::default());
        Cause {
            host: broken.host.clone(),
            link: broken.link,
            summary: summaries([broken], cluster).concat(),
            evidence: broken.fault.evidence.clone(),
            changes: broken.fault.changes.clone(),
            remedy: own.or_else(|| etcd.ways.first().cloned()).unwrap_or_default(),
        }
    };
    Conclusion {
        sentence: sentence.join("; "),
        causes: summary.causes().map(cause).collect(),
        consequences: summaries(effects(chain, cluster), cluster),
        unchecked: summary.unchecked().collect(),
        next: next.into_iter().collect(),
    }
}

/// Returns the broken links that a cause explains. While other API servers work, one that is down stands for the clients
/// on its host.
fn effects<'a>(
    chain: &'a Chain,
    cluster: &KubeView<'_>,
) -> impl Iterator<Item = &'a Broken> + Clone + use<'a> {
    let has_api = cluster.has_api();
    chain.broken.iter().filter(move |broken| {
        let is_server = |it: &Broken| it.link == Link::ApiServer && it.host == broken.host;
        let is_client = matches!(
            broken.link,
            Link::Edge(Pod::ControllerManager | Pod::Scheduler) | Link::Endpoint
        );
        broken.cause.is_some_and(|at| chain.broken[at].fault.summary != broken.fault.summary)
            && !(has_api && is_client && chain.broken.iter().any(is_server))
    })
}

/// Diagnoses Kubernetes; `None` if the inventory has no nodes. Pure: the time of the probe serves as the current time.
pub fn judge(wanted: &WantedCluster, status: &ClusterStatus) -> Option<KubeDiagnosis> {
    if KubeView::new(wanted, status).hosts().is_empty() {
        return None;
    }
    let summary = Summary::new(wanted, status);
    let causes: Vec<&Broken> = summary.causes().filter(|broken| !broken.link.is_etcd()).collect();
    let of_causes = remedies(causes.iter().copied(), &summary.cluster);
    let mut steps: Vec<String> =
        of_causes.iter().map(ToString::to_string).chain(summary.upkeep()).collect();
    steps.retain(|step| !step.is_empty());
    let needs_etcd = |broken: &Broken| {
        broken.link == Link::ApiServer
            && broken.cause.is_some_and(|at| summary.chain.broken[at].link.is_etcd())
    };
    if summary.chain.broken.iter().any(needs_etcd) {
        steps.insert(0, "repair etcd first: the API server depends on etcd".to_owned());
    }
    let (verdict, severity) = summary.state.verdict(&steps);
    Some(KubeDiagnosis {
        verdict,
        severity,
        sentence: summary.sentence(&causes),
        next: steps.join("; "),
        cluster_uid: summary.cluster.cluster_uid(),
        api_servers: summary.cluster.ready_apis().map(str::to_owned).collect(),
        findings: summary.findings,
        capabilities: summary.capabilities,
    })
}

/// Returns the hosts that are unreachable over SSH but still have a ready node, among those being removed or marked
/// broken. Such a host was either powered off moments ago, or is unreachable only from this machine.
pub fn maybe_off(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
    let kube_view = KubeView::new(wanted, status);
    let leaves = |host: &String| match &wanted.goal {
        Goal::Remove(removal) | Goal::Replace(removal) => removal.hosts.contains(host),
        _ => false,
    };
    let nodes = wanted.nodes.iter().filter(|node| node.declared_broken || leaves(&node.host));
    let silent = nodes.filter(|node| kube_view.judged(node).0 == NodeVerdict::ServingWithoutSsh);
    silent.map(|node| node.host.clone()).collect()
}

struct Summary<'a> {
    cluster: KubeView<'a>,
    chain: Chain,
    findings: Vec<KubeFinding>,
    capabilities: Vec<CapabilityFinding>,
    state: Overall,
}

impl<'a> Summary<'a> {
    fn new(wanted: &'a WantedCluster, status: &'a ClusterStatus) -> Self {
        let cluster = KubeView::new(wanted, status);
        let mut chain = Chain::of(&cluster, &EtcdView::new(wanted, status));
        let mut findings: Vec<KubeFinding> =
            cluster.hosts().iter().map(|node| finding(&cluster, node)).collect();
        for mut other in cluster.unlisted() {
            let fault = other_node(&cluster, &mut other);
            chain.add(Some(&other.node), Link::Node, &[], fault.map(State::from));
            findings.push(other);
        }
        if status.unconfirmed_salvage().is_some() {
            chain.broken.iter_mut().for_each(explain_hold);
        }
        let capabilities = capabilities::of(&cluster, &chain);
        let state = Overall::of(&cluster, &chain, &findings, &capabilities);
        Self { cluster, chain, findings, capabilities, state }
    }

    fn causes(&self) -> impl Iterator<Item = &Broken> {
        self.chain.causes()
    }

    /// Returns why links were not checked. Without a ready API server the nodes never are, so that is left out. So
    /// are the manifests of a broken kubelet, and the connections of a host with a cause.
    fn unchecked(&self) -> impl Iterator<Item = String> {
        let unchecked = self.chain.unchecked.iter().filter(|(host, link, _)| match link {
            Link::Manifest(_) => {
                self.causes().all(|it| it.link != Link::Kubelet || it.host != *host)
            }
            Link::Endpoint => self.causes().all(|it| it.host != *host),
            link => *link != Link::Node,
        });
        let links = unchecked.map(|(host, _, why)| {
            host.as_ref().map_or_else(|| why.clone(), |host| format!("{host}: {why}"))
        });
        // Without the API or one of its lists, the reason is known.
        let is_explained =
            self.chain.unchecked.iter().any(|it| it.0.is_none() && it.1 != Link::Canary);
        let is_due = self.state == Overall::Unconfirmed && self.cluster.has_api() && !is_explained;
        let open =
            self.capabilities.iter().filter(|it| is_due && it.state == CapabilityState::NotChecked);
        let open: Vec<_> = open.map(|it| it.evidence.clone()).collect();
        links.chain((!open.is_empty()).then(|| open.join("; ")))
    }

    /// Describes Kubernetes in one sentence that names `causes`.
    fn sentence(&self, causes: &[&Broken]) -> String {
        let cluster = &self.cluster;
        let wanted = cluster.hosts().iter().filter(|node| node.control_plane).count();
        let count = format!("{} of {wanted} API servers ready", cluster.ready_apis().count());
        let is_lost =
            |one: &&KubeFinding| matches!(one.verdict, NodeVerdict::HostDown | NodeVerdict::Fresh);
        let lost = self.findings.iter().zip(cluster.hosts()).filter(|(one, _)| is_lost(one));
        let lost: Vec<&String> = lost.flat_map(|(_, node)| &node.api_server).collect();
        let mut told = summaries(causes.iter().copied(), cluster);
        told.extend(cluster.clients_of(&lost));
        let marked: Vec<String> = self.marked().cloned().collect();
        let state = match self.state {
            Overall::Healthy => {
                let which =
                    if cluster.unready_unlisted().is_empty() { "" } else { " of the inventory" };
                return format!("Kubernetes is healthy: {count}, every node{which} is ready");
            }
            Overall::Degraded
                if self.causes().all(|it| it.link.is_etcd()) && !marked.is_empty() =>
            {
                let but = fill("but WHO ARE still marked broken", &marked, cluster);
                return format!("Kubernetes is healthy: {count}, {but}");
            }
            Overall::Degraded => format!("Kubernetes works ({count}), but is degraded"),
            Overall::Limited => format!("Kubernetes does not fully work ({count})"),
            Overall::Unconfirmed => format!("cannot confirm that Kubernetes works ({count})"),
            Overall::Unusable => format!("Kubernetes does not work ({count})"),
            Overall::ApiDown => format!("the Kubernetes API is down ({count})"),
            Overall::Unseen => {
                return "the state of Kubernetes is unknown: no control-plane host can be probed"
                    .to_owned();
            }
        };
        if told.is_empty() { state } else { format!("{state}: {}", told.join("; ")) }
    }

    /// Returns the healthy hosts that are still marked broken.
    fn marked(&self) -> impl Iterator<Item = &String> {
        let marked = self
            .findings
            .iter()
            .filter(|one| one.declared_broken && one.verdict == NodeVerdict::Healthy);
        marked.filter_map(|one| one.host.as_ref())
    }

    /// Returns the advice that no cause gives: for nodes that work but need attention, and for checks without an answer.
    fn upkeep(&self) -> Vec<String> {
        let fill = |text: &str, hosts: &[String]| fill(text, hosts, &self.cluster);
        let mut steps = Vec::new();
        let unmark = "WHO is healthy, but still marked broken: `rrecover inventory unmark WHO`";
        steps.extend(self.marked().map(|host| fill(unmark, std::slice::from_ref(host))));
        match self.state {
            Overall::Healthy => {
                steps.extend(self.cluster.upkeep().iter().map(|(step, hosts)| fill(step, hosts)));
            }
            Overall::Unconfirmed if self.causes().next().is_none() => {
                steps.push(
                    "run this again; if the hosts are slow, add `--probe-timeout 60`".to_owned(),
                );
            }
            _ => {}
        }
        steps.extend(self.cluster.single_endpoint());
        steps
    }
}

/// A controller manager that a salvage keeps stopped needs no repair of its own.
fn explain_hold(broken: &mut Broken) {
    use Link::{Controller, Leases, Manifest};
    if let Manifest(Pod::ControllerManager) | Controller(Pod::ControllerManager) | Leases =
        broken.link
    {
        let fault = Fault::new("the controller manager is kept stopped", Remedy::default());
        broken.fault = Fault { fatal: broken.fault.fatal, ..fault };
    }
}

/// Returns the fault of a node that was not probed. An agent of servers gets the verdict that the API reports.
/// Other workers may come and go without the inventory, for example with an autoscaler.
fn other_node(cluster: &KubeView<'_>, node: &mut KubeFinding) -> Option<Fault> {
    let fault = if cluster.has_servers() {
        let unready = cluster.node(&node.node).filter(|it| it.ready != "True");
        node.reasons = Vec::from_iter(unready.map(pod_state::not_ready));
        node.verdict = unready.map_or(NodeVerdict::Healthy, |_| NodeVerdict::NotReady);
        unready
            .map(|_| Fault::new("WHO ARE not ready", "see why with `kubectl describe node NODES`"))
    } else {
        let remedy = "add WHO to the inventory, or delete the node: `kubectl delete node NODES`";
        node.control_plane
            .then(|| Fault::new("WHO ARE in the cluster, but not in the inventory", remedy))
    };
    Some(fault?.seen(node.reasons.clone()))
}

fn finding(cluster: &KubeView<'_>, wanted: &WantedNode) -> KubeFinding {
    let name = cluster.name(wanted);
    let (verdict, reasons) = cluster.judged(wanted);
    KubeFinding {
        host: Some(wanted.host.clone()),
        control_plane: wanted.control_plane
            || cluster.node(&name).is_some_and(|one| one.control_plane),
        node: name,
        verdict,
        declared_broken: wanted.declared_broken,
        reasons,
    }
}

/// Returns the verdict if an API server is ready, but a client would fail anyway; or if no server's API is ready.
pub fn does_not_work(wanted: &WantedCluster, status: &ClusterStatus) -> Option<String> {
    let summary = Summary::new(wanted, status);
    let fails = match summary.state {
        Overall::ApiDown => summary.cluster.has_servers(),
        state => state == Overall::Unusable && !summary.cluster.hosts().is_empty(),
    };
    fails.then(|| summary.sentence(&summary.causes().collect::<Vec<_>>()))
}

impl KubeView<'_> {
    /// Describes why an API that is ready cannot be called usable: the cluster is empty, or admitted no write.
    pub fn unusable(&self, etcd: &EtcdView<'_>) -> Vec<String> {
        // `verify` reports a missing list of nodes itself.
        let objects = api::objects(self, etcd).filter(|state| matches!(state, State::Broken(_)));
        let describe = |state| match state {
            State::Broken(fault) => format!("{}: {}", fault.summary, fault.evidence.join("; ")),
            State::NotChecked(why) => why,
        };
        objects.into_iter().chain(api::admission(self, etcd)).map(describe).collect()
    }
}
