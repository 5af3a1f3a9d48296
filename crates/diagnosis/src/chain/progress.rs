//! Tells a recovery which repairs are due, when they have taken effect, and what is still broken.

use super::finding::{Link, Pod};
use super::known_errors::NO_API;
use super::links::{Broken, Chain};
use super::messages::summaries;
use super::subject::{Host, Node};
use super::{containers, pod_state, pods, services};
use crate::etcd_view::EtcdView;
use crate::kube_view::{KubeView, NodeVerdict};
use rrecover_state::kube::status::KubeHost;
use rrecover_state::repair::{HostRepair, RepairAction};
use rrecover_state::status::{ClusterStatus, Unit};
use rrecover_state::wanted::WantedCluster;

/// How many seconds a server may take from its start until its node and controllers work.
pub const SERVER_START: u32 = 60;

/// Returns the repairs of all causes, in the order of the chain, without those that the run has tried.
pub fn repairs(view: &EtcdView<'_>) -> Vec<HostRepair> {
    let chain = Chain::of(&KubeView::new(view.wanted, view.status), view);
    let mut all: Vec<HostRepair> = Vec::new();
    for repair in chain.causes().flat_map(|broken| &broken.fault.repairs) {
        if all.iter().all(|known| (&known.host, &known.fix) != (&repair.host, &repair.fix)) {
            all.push(repair.clone());
        }
    }
    all
}

/// Whether the run has repaired the host of this fault. What the operator has chosen, and not confirmed, does not count.
fn was_repaired(wanted: &WantedCluster, broken: &Broken) -> bool {
    let is_left =
        |it: &HostRepair| it.is_choice && !it.is_confirmed(&wanted.consent.confirmed_repairs);
    let is_for_it = |repair: &HostRepair| match &broken.host {
        Some(host) => *host == repair.host,
        None if broken.link == Link::Authorization => {
            repair.pod.is_some() || repair.leaves.is_some()
        }
        None => {
            broken.fault.suspects.iter().any(|it| it.host == repair.host && repair.leaves.is_some())
        }
    };
    !broken.fault.repairs.iter().any(is_left) && wanted.progress.repaired.iter().any(is_for_it)
}

/// Whether what was just repaired may still be starting, and no further repair is certain to be needed.
///
/// A process's last error stays on record until it runs again. A repair that such an error suggests, and that the
/// operator would have to confirm, is therefore no reason to stop waiting.
pub fn is_settling(wanted: &WantedCluster, status: &ClusterStatus) -> bool {
    let (cluster, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
    let (chain, hosts) = (Chain::of(&cluster, &etcd), Host::all(&cluster, &etcd));
    let stays_down = |broken: &Broken| {
        let etcd = broken.host.as_ref().and_then(|host| status.hosts.get(host)?.etcd.as_ref());
        broken.link.is_etcd()
            && etcd.is_some_and(|etcd| etcd.unit == Unit::Inactive || etcd.damaged().is_some())
    };
    let cannot_pull = |broken: &Broken| {
        let node = broken.host.as_ref().and_then(|host| hosts.get(host)?.node());
        node.is_some_and(|node| lacks_images(&node))
    };
    let may_heal = |broken: &Broken| match broken.link {
        Link::Runtime if cannot_pull(broken) => false,
        Link::Quorum | Link::Admission | Link::Leases => true,
        Link::Server if broken.fault.verdict == Some(NodeVerdict::ApiServerCrash) => false,
        Link::Access
        | Link::Database
        | Link::Address
        | Link::Hostname
        | Link::Clock
        | Link::Disks
        | Link::Certificates => false,
        _ => was_repaired(wanted, broken) && broken.fault.file.is_none() && !stays_down(broken),
    };
    let is_due = |broken: &Broken| {
        was_repaired(wanted, broken)
            && broken
                .fault
                .repairs
                .iter()
                .any(|it| it.is_confirmed(&wanted.consent.confirmed_repairs))
    };
    // A host that was reset starts nothing until it joins.
    let was_reset = wanted
        .progress
        .repaired
        .last()
        .is_some_and(|it| matches!(it.fix, RepairAction::Reset { .. }));
    !was_reset && chain.causes().any(may_heal) && !chain.causes().any(is_due)
}

/// Whether a server has just started and already answers, and all causes may end with that start.
pub fn is_starting(wanted: &WantedCluster, status: &ClusterStatus) -> bool {
    let is_young = |kube: &KubeHost| {
        let service =
            kube.facts.server.as_ref().map(|it| &it.service).filter(|it| it.restarts == 0);
        matches!(kube.api, Some(Ok(_)))
            && service
                .and_then(|it| it.started)
                .is_some_and(|at| kube.facts.system.now - at < SERVER_START.into())
    };
    if !status.hosts.values().filter_map(|host| host.kube()).any(is_young) {
        return false;
    }
    let chain = Chain::of(&KubeView::new(wanted, status), &EtcdView::new(wanted, status));
    let may_end = |it: &Broken| {
        !it.fault.independent && matches!(it.link, Link::ApiServer | Link::Leases | Link::Node)
    };
    !chain.broken.is_empty() && chain.causes().all(may_end)
}

/// Whether the control plane fails for a cause that no waiting ends: a damaged file, a disk, or an empty etcd. If
/// the run has changed nothing, also a clock, a certificate, the runtime, or a crash loop.
pub fn is_stuck(wanted: &WantedCluster, status: &ClusterStatus) -> bool {
    let (cluster, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
    let (chain, hosts) = (Chain::of(&cluster, &etcd), Host::all(&cluster, &etcd));
    let down =
        chain.broken.iter().filter(|it| matches!(it.link, Link::ApiServer | Link::Controller(_)));
    let stays = |it: &Broken| {
        let cause = it.cause.map_or(it, |at| &chain.broken[at]);
        let node = cause.host.as_ref().and_then(|host| hosts.get(host)?.node());
        node.is_some_and(|node| stays_broken(&node, cause))
    };
    if wanted.progress.repaired.is_empty()
        && wanted.progress.started.is_empty()
        && down.clone().any(stays)
    {
        return true;
    }
    let mut causes = down.filter_map(|it| chain.broken.get(it.cause?));
    // A server with peers may have exited for lack of a quorum that has just returned.
    let mut servers = status.hosts.values().filter_map(|host| host.server());
    let keeps_exiting = wanted.servers.len() == 1
        && servers.any(|it| it.service.restarts > 2 && it.service.started.is_none());
    let is_final = |it: &Broken| {
        it.fault.independent || keeps_exiting || matches!(it.link, Link::Database | Link::Objects)
    };
    (!wanted.servers.is_empty() && chain.causes().any(is_final))
        || causes.any(|it| matches!(it.link, Link::Mounts | Link::Disks) || it.fault.file.is_some())
        || status
            .hosts
            .values()
            .filter_map(|host| host.kube())
            .any(|kube| kube.facts.kubeadm.lacks_kubeadm_config)
}

fn lacks_images(node: &Node<'_>) -> bool {
    !containers::missing_images(node).is_empty()
}

/// Whether the runtime lacks something without which it starts no static pod.
fn starts_nothing(node: &Node<'_>) -> bool {
    lacks_images(node) || !containers::lost_helpers(node).is_empty()
}

/// Whether the running kubelet of a host cannot start etcd's pod, so that a recovery cannot either.
pub fn cannot_start(view: &EtcdView<'_>, name: &str) -> bool {
    let cluster = KubeView::new(view.wanted, view.status);
    let hosts = Host::all(&cluster, view);
    let node = hosts.get(name).and_then(Host::node).filter(|_| view.roles.has_pod(name));
    node.is_some_and(|node| node.kube.kubelet == Unit::Active && starts_nothing(&node))
}

/// Whether a cause stays until something on its host is changed.
fn stays_broken(node: &Node<'_>, cause: &Broken) -> bool {
    let facts = &node.kube.facts;
    let pod = match cause.link {
        Link::Address | Link::Clock | Link::Certificates => return true,
        Link::Runtime => {
            return facts.runtime.restarts > 2 || starts_nothing(node);
        }
        Link::Kubelet => return facts.kubelet.restarts > 2 && services::exits(node),
        Link::EtcdPod => Pod::Etcd,
        Link::ApiServer if cause.fault.independent || !pods::waits_for_etcd(node) => Pod::ApiServer,
        Link::Controller(pod) => pod,
        _ => return false,
    };
    let Some(exit) = facts.pods.exits.get(pod.name()).map(|it| it.to_string().to_lowercase())
    else {
        return false;
    };
    // The kubelet may not have tried an edit yet.
    let mut files =
        facts.manifests_of(pod.name()).flat_map(|it| it.inputs_on_host().chain([it.path.clone()]));
    let is_edited = facts.pods.logged_pods.get(pod.name()).is_some_and(|(_, logged)| {
        files.any(|path| facts.inputs.changed.get(&path).is_some_and(|at| at > logged))
    });
    let repeats = node.kube.logs.get(pod.name()).is_some_and(|it| it.restarts > 1)
        && !pod_state::runs(node, pod)
        && !NO_API.iter().any(|part| exit.contains(part));
    !is_edited && (cause.fault.independent || repeats)
}

/// Describes the causes that remain on repaired hosts.
pub fn unrepaired(view: &EtcdView<'_>) -> Vec<String> {
    let cluster = KubeView::new(view.wanted, view.status);
    let chain = Chain::of(&cluster, view);
    let left = chain.causes().filter(|broken| was_repaired(view.wanted, broken));
    let describe = |broken: &Broken| {
        format!("{}: {}", summaries([broken], &cluster).concat(), broken.fault.evidence.join("; "))
    };
    left.map(describe).collect()
}
