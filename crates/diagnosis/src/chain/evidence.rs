//! Tells a probe what to record of healthy hosts, and what else to collect about broken ones.

use super::finding::{Fault, Link, Pod};
use super::links::Chain;
use super::reference::Origin;
use super::repair::{encryption_configuration, is_ours};
use super::subject::{Host, Node};
use super::{capabilities, network};
use crate::etcd_view::EtcdView;
use crate::kube_view::{CapabilityState, KubeView};
use indexmap::{IndexMap, IndexSet};
use rrecover_state::kube::adapt::{is_pem, other_half};
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::last_ran::{File, RanPod, Record};
use rrecover_state::kube::status::ROUNDED;
use rrecover_state::paths::Deployment;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

/// The most components that are compared with references which have to be fetched.
const MOST_SUSPECTS: usize = 20;

/// What the repairs of one host need beyond a regular probe.
#[derive(Debug, Default)]
pub struct Gap {
    /// Whether the cluster's objects may tell more about what the host last ran.
    pub objects: bool,
    /// If the host has to be searched for etcd's data, the directories that its configuration names.
    pub data: Option<Vec<String>>,
    /// The directory that etcd last ran on, if its configuration is lost and the probe has inspected another.
    pub data_dir: Option<String>,
    /// Whether a static pod has to be compared with what kubeadm generates.
    pub manifests: bool,
    /// Whether the kubelet has to be compared with the cluster's configuration, and with its package.
    pub kubelet: bool,
    /// If the host's firewall has to be read, the hosts that have to try its other ports.
    pub firewall: Option<Vec<String>>,
}

/// Returns the hosts about which more has to be known before they are repaired.
pub fn gaps(wanted: &WantedCluster, status: &ClusterStatus) -> IndexMap<String, Gap> {
    let (cluster, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
    let chain = Chain::of(&cluster, &etcd);
    // While a run restores etcd or adds members, pods exit without any fault of their settings.
    let is_at_rest = wanted.progress.baseline.is_none() || !wanted.progress.repaired.is_empty();
    let is_open = |fault: &Fault| {
        fault.repairs.is_empty() || fault.repairs.iter().any(|it| it.consent.is_some())
    };
    let unexplained = chain.causes().map(|it| &it.fault).filter(|it| is_at_rest && is_open(it));
    let suspects = unexplained.flat_map(|it| &it.suspects).map(|it| (&it.host, it.pod.is_some()));
    let suspects: IndexSet<_> = suspects.take(MOST_SUSPECTS).collect();
    let gap = |host: &Host<'_>| {
        let own = chain.of_host.get(&Some(host.name.clone())).map_or(&[][..], Vec::as_slice);
        let [manifests, kubelet] =
            [true, false].map(|is_pod| suspects.contains(&(&host.name, is_pod)));
        let firewall = host.node().and_then(|node| network::needs_firewall(&node));
        let of_cluster =
            chain.causes().filter(|it| it.host.is_none()).flat_map(|it| &it.fault.repairs);
        let starts_etcd = of_cluster.into_iter().any(|it| it.host == host.name && it.starts_etcd);
        (!own.is_empty() || manifests || kubelet || starts_etcd || firewall.is_some())
            .then_some(())?;
        let causes = || own.iter().map(|at| &chain.broken[*at]).filter(|it| it.cause.is_none());
        // The server of another distribution has a few repairs too.
        (is_ours(host) || causes().any(|it| !it.fault.repairs.is_empty())).then_some(())?;
        let is_lost = is_ours(host) && has_lost_etcd(host);
        let searches = is_lost
            || starts_etcd
            || causes().flat_map(|it| &it.fault.repairs).any(|it| it.starts_etcd);
        let objects = host.node().is_some_and(|node| {
            let lost = is_lost.then_some(Link::Manifest(Pod::Etcd)).filter(|_| has_pod(host));
            causes().map(|it| it.link).chain(lost).any(|link| needs_objects(&node, link))
        });
        let probed = host.etcd.and_then(|(_, it)| it.etcd()).map(|etcd| etcd.data.path.clone());
        let files =
            host.facts().flat_map(|it| it.pods.manifests.iter().chain(&it.pods.moved_manifests));
        let named = files.filter_map(|it| it.spec.as_ref()?.data_dir());
        let last = host.last_data_dir();
        let data = (searches || objects)
            .then(|| named.chain(probed.clone()).chain(last.clone()).collect());
        let data_dir = last.filter(|last| is_lost && Some(last) != probed.as_ref());
        Some((
            host.name.clone(),
            Gap {
                objects,
                data: data.filter(|_| probed.is_some()),
                data_dir,
                manifests,
                kubelet,
                firewall,
            },
        ))
    };
    Host::all(&cluster, &etcd).values().filter_map(gap).collect()
}

fn has_pod(host: &Host<'_>) -> bool {
    host.etcd.is_some_and(|(_, it)| it.is_run(Deployment::Kubeadm))
}

/// Whether a host that was a member has no readable configuration of etcd.
fn has_lost_etcd(host: &Host<'_>) -> bool {
    let Some(etcd) = host.etcd.and_then(|(_, it)| it.etcd()) else { return false };
    if !has_pod(host) {
        let has_lost_file =
            etcd.facts.etcd.needs.iter().any(|it| etcd.facts.inputs.damaged.contains_key(it));
        return has_lost_file && etcd.layout.as_ref().is_some_and(|it| !it.has_member());
    }
    host.node().is_some_and(|node| {
        let facts = &node.kube.facts;
        facts.pods.static_pod_path.is_some()
            && !facts.pods.etcd_stopped
            && node.specs(Pod::Etcd).next().is_none()
    })
}

fn needs_objects(node: &Node<'_>, link: Link) -> bool {
    let (host, facts) = (node.host, &node.kube.facts);
    let objects = &facts.evidence.objects;
    let pod = match link {
        Link::Runtime | Link::Kubelet => {
            let mut needed = facts.kubelet.needs.iter().chain(&facts.runtime.needs);
            return objects.versions.is_empty()
                && needed.any(|it| facts.is_binary(it) && facts.inputs.damaged.contains_key(it));
        }
        Link::Manifest(Pod::Etcd) | Link::EtcdPod if facts.pods.etcd_stopped => return false,
        Link::Manifest(pod) | Link::Controller(pod) | Link::Edge(pod) => pod,
        Link::EtcdPod => Pod::Etcd,
        Link::ApiServer => Pod::ApiServer,
        _ => return false,
    };
    if encryption_configuration(node).is_some_and(|path| facts.inputs.damaged.contains_key(&path)) {
        return objects.encryption_keys.is_none();
    }
    let (last, own) = (node.last_ran(pod), node.specs(pod).collect::<Vec<_>>());
    let wanted = host.cluster.wanted;
    let is_suspect = match own[..] {
        // While a run restores etcd or adds members, pods exit without any fault of their manifests.
        [only] => {
            (wanted.progress.baseline.is_none() || !wanted.progress.repaired.is_empty())
                && super::pods::error(node, pod).is_some()
                && last.as_ref().is_none_or(|last| last.spec.settings() != only.settings())
        }
        _ => true,
    };
    is_suspect && !last.is_some_and(|last| last.is_latest())
}

/// Returns a record of each host whose units and pods all work. There is none of a node while its cluster lacks a
/// capability, because any of them may have the setting that is at fault.
pub fn records(wanted: &WantedCluster, status: &ClusterStatus) -> IndexMap<String, Record> {
    let (cluster, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
    let all = capabilities::of(&cluster, &Chain::of_cluster(&cluster, &etcd));
    let works = all
        .iter()
        .all(|it| matches!(it.state, CapabilityState::Shown | CapabilityState::NotApplicable));
    let record = |host: &Host<'_>| {
        (works || host.wanted.is_none()).then_some(())?;
        let at = host.facts().map(|facts| facts.system.now).max().filter(|now| *now > 0)?;
        let is_healthy = host.etcd.is_none_or(|(_, member)| member.healthy())
            && host.node().is_none_or(|node| node.object.is_some())
            && Chain::of_one(host).broken.iter().all(|it| it.link == Link::AdminKubeconfig);
        is_healthy.then_some(())?;
        let record = Record {
            version: Record::VERSION,
            at,
            pods: host.node().map_or(Some(IndexMap::new()), |node| pods(&node))?,
            files: host.facts().flat_map(|facts| files(host, facts)).collect(),
            versions: host.versions(),
            data_dir: host.etcd.and_then(|(_, it)| Some(it.etcd()?.data.path.clone())),
        };
        Some((host.name.clone(), record))
    };
    Host::all(&cluster, &etcd).values().filter_map(record).collect()
}

/// Returns the pods that run; `None` if one of them does not run its manifest yet.
fn pods(node: &Node<'_>) -> Option<IndexMap<String, RanPod>> {
    let ran = |pod: Pod| {
        let spec = node.last_ran(pod).filter(|it| it.origin == Origin::Container)?.spec.masked();
        let uid = node.kube.facts.pods.containers.get(pod.name()).and_then(|it| it.uid.clone());
        Some((pod.name().to_owned(), RanPod { spec, uid }))
    };
    Pod::ALL.into_iter().filter(|pod| node.specs(*pod).next().is_some()).map(ran).collect()
}

/// Returns the files that the host's units and pods read. A configuration that was edited after its unit started has
/// not run yet, so the earlier record of that process is kept.
fn files(host: &Host<'_>, facts: &NodeFacts) -> IndexMap<String, File> {
    let units = [&facts.runtime, &facts.kubelet, &facts.etcd]
        .into_iter()
        .chain(facts.server.iter().map(|it| &it.service));
    let of_units = units
        .flat_map(|it| it.needs.iter().chain(&it.reads).map(|path| (path.clone(), it.started)));
    let of_pods = facts
        .pods
        .manifests
        .iter()
        .flat_map(|it| it.inputs().filter_map(|(_, path)| it.on_host(path)));
    let others = facts
        .inputs
        .files
        .iter()
        .filter(|(path, it)| it.server.is_some() || other_half(path).is_some());
    let others = of_pods.chain(others.map(|(path, _)| path.clone())).map(|path| (path, None));
    let recorded = |(path, started): (String, Option<i64>)| {
        let now = host.file(&path);
        // A file that is moved into place keeps its modification time.
        let changed = facts.inputs.changed.get(&path).copied().max(now.map(|it| it.written));
        let is_unread =
            |at: &i64| !is_pem(&path) && (now.is_none() || changed > Some(at + ROUNDED));
        let (unread, now) = (started.filter(is_unread), now.map(|it| it.masked(&path)));
        let file = match unread.map(|at| host.record().filter(|it| it.at + ROUNDED >= at)) {
            None => now?,
            Some(None) => File { written: changed?, ..now? },
            Some(Some(earlier)) => {
                let then = earlier.files.get(&path)?;
                let same = now.filter(|now| now.digest == then.digest);
                same.map_or_else(|| then.clone(), |now| File { written: then.written, ..now })
            }
        };
        Some((path, file))
    };
    others.chain(of_units).filter_map(recorded).collect()
}
