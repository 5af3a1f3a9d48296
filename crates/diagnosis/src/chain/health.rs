//! Decides whether etcd and Kubernetes are healthy. Every verdict and severity of a diagnosis comes from here.

use super::finding::{Link, Pod};
use super::links::Chain;
use crate::etcd_view::{EtcdNode, EtcdView, may_salvage};
use crate::kube_view::{
    CapabilityFinding, CapabilityState, KubeFinding, KubeVerdict, KubeView, NodeVerdict,
};
use crate::quorum_options::{QuorumOptions, with_data};
use crate::remedy::Remedy;
use crate::severity::Severity;
use crate::verdict::Verdict;

/// The state of etcd as a whole.
pub(crate) fn verdict(view: &EtcdView<'_>, options: &QuorumOptions<'_, '_>) -> Verdict {
    if view.split_brain() {
        return Verdict::SplitBrain;
    }
    if view.quorum.present {
        return if view.cut_off().next().is_some() {
            Verdict::SplitPartition
        } else if all_well(view) {
            Verdict::Ok
        } else {
            Verdict::DegradedQuorumKept
        };
    }
    if crate::kube_view::unlisted_etcd(view).is_some() {
        return Verdict::Unknown;
    }
    if options.start_suffices(view) {
        return Verdict::QuorumLostRecoverable;
    }
    if view.quorum.voters > 0 && options.answering >= view.quorum.needed {
        return Verdict::SplitPartition;
    }
    if options.fixing_suffices(view) {
        return Verdict::QuorumLostRecoverable;
    }
    let seen = view.nodes.iter().any(EtcdNode::reached);
    let denied = view.nodes.iter().any(|node| node.denied().is_some());
    if !seen || denied || !options.unknown(view).is_empty() {
        return Verdict::Unknown;
    }
    if with_data(view).is_empty() && view.nodes.iter().all(|node| may_salvage(node).is_none()) {
        Verdict::QuorumLostNoData
    } else {
        Verdict::QuorumLostSurvivor
    }
}

/// How urgent etcd's state is. `ways` are the remedies that the diagnosis advises.
pub(crate) fn severity(view: &EtcdView<'_>, verdict: Verdict, ways: &[Remedy]) -> Severity {
    let diverged = view.nodes.iter().any(|node| !node.differs_from.is_empty());
    let endangered =
        diverged || view.is_emptied() || !view.alarms().is_empty() || !view.full_disks().is_empty();
    match verdict {
        Verdict::Unknown if may_have_quorum(view) => Severity::Unknown,
        _ if endangered || !view.quorum.present || view.split_brain() => Severity::Critical,
        Verdict::Ok if ways.is_empty() => Severity::Ok,
        _ => Severity::Warning,
    }
}

/// Whether etcd matches the inventory: every etcd host has a healthy member.
fn all_well(view: &EtcdView<'_>) -> bool {
    let well = |node: &EtcdNode<'_>| match &node.member {
        Some(_) => node.healthy(),
        None => !node.in_etcd(),
    };
    view.nodes.iter().all(well) && view.stale_alarms().is_none()
}

/// Whether the voters that could not be probed might have a quorum among themselves.
pub(crate) fn may_have_quorum(view: &EtcdView<'_>) -> bool {
    let unseen = view.voters().filter(|node| !node.reached() && node.view.is_none());
    !view.membership_seen || unseen.count() >= view.quorum.needed
}

/// The state of Kubernetes as a whole.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Overall {
    Healthy,
    /// The evidence shows that the cluster works, but something is broken or missing.
    Degraded,
    /// The cluster runs what it has, but lacks a capability.
    Limited,
    /// No link shows that the cluster is unusable, but a capability has no evidence.
    Unconfirmed,
    /// An API server is ready, but a client would fail anyway.
    Unusable,
    ApiDown,
    /// No control plane host could be probed.
    Unseen,
}

impl Overall {
    /// Evaluates the links of the chain, and the findings on the nodes and the capabilities.
    pub(super) fn of(
        cluster: &KubeView<'_>,
        chain: &Chain,
        findings: &[KubeFinding],
        capabilities: &[CapabilityFinding],
    ) -> Self {
        let has = |state| capabilities.iter().any(|it| it.state == state);
        let planes = || cluster.hosts().iter().filter(|node| node.control_plane);
        let seen = || {
            planes().filter(|node| {
                cluster.status.hosts.get(&node.host).is_some_and(|it| it.kube().is_some())
            })
        };
        let is_unchecked =
            |links: &[Link]| chain.unchecked.iter().any(|(_, link, _)| links.contains(link));
        let down_everywhere =
            |link| chain.broken.iter().filter(|it| it.link == link).count() == planes().count();
        // Servers need not be nodes, so their cluster may have none.
        let has_nodes = findings
            .iter()
            .any(|it| cluster.node(&it.node).is_some() || it.verdict == NodeVerdict::NotJoined);
        let is_well = |one: &KubeFinding| {
            matches!(one.verdict, NodeVerdict::Healthy | NodeVerdict::Unlisted)
                && !one.declared_broken
        };
        // A node stays ready for a while after its kubelet has lost the API.
        let is_silent = |one: &KubeFinding| {
            let own =
                chain.of_host.get(&one.host).filter(|_| one.host.is_some()).into_iter().flatten();
            own.map(|at| &chain.broken[*at]).any(|it| it.link == Link::Endpoint)
        };
        let runs_pods = |one: &KubeFinding| cluster.is_ready(&one.node) && !is_silent(one);
        if seen().next().is_none() && !cluster.has_api() {
            Self::Unseen
        } else if !cluster.has_api() {
            if is_unchecked(&[Link::ApiServer]) { Self::Unconfirmed } else { Self::ApiDown }
        } else if chain.broken.iter().any(|broken| broken.fault.fatal)
            || [
                Link::Controller(Pod::ControllerManager),
                Link::Controller(Pod::Scheduler),
                Link::Server,
            ]
            .into_iter()
            .any(down_everywhere)
            || (cluster.lists_nodes()
                && (has_nodes || !cluster.has_servers())
                && !findings.iter().any(runs_pods))
        {
            Self::Unusable
        } else if has(CapabilityState::Failed) {
            Self::Limited
        } else if has(CapabilityState::NotChecked)
            || is_unchecked(&[Link::Objects, Link::Admission, Link::Addons])
        {
            Self::Unconfirmed
        } else if findings.iter().all(is_well) && chain.broken.iter().all(|it| it.link.is_etcd()) {
            Self::Healthy
        } else {
            Self::Degraded
        }
    }

    /// The verdict and its urgency. A healthy cluster that has steps left to take gets a warning.
    pub(super) fn verdict(self, steps: &[String]) -> (KubeVerdict, Severity) {
        match self {
            Self::Healthy if steps.is_empty() => (KubeVerdict::Ok, Severity::Ok),
            Self::Healthy => (KubeVerdict::Ok, Severity::Warning),
            Self::Degraded | Self::Limited => (KubeVerdict::Degraded, Severity::Warning),
            Self::Unconfirmed => (KubeVerdict::Degraded, Severity::Unknown),
            Self::Unusable => (KubeVerdict::Degraded, Severity::Critical),
            Self::ApiDown => (KubeVerdict::ApiDown, Severity::Critical),
            Self::Unseen => (KubeVerdict::Unknown, Severity::Unknown),
        }
    }
}
