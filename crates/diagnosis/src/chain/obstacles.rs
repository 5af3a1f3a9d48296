//! Finds what keeps stopped members of etcd from starting.

use super::etcd::is_down;
use super::finding::Link;
use super::links::{Broken, Chain};
use super::messages::{remedies, summaries};
use super::subject::Host;
use crate::etcd_view::{EtcdNode, EtcdView};
use crate::kube_view::KubeView;
use crate::remedy::Remedy;

/// The causes that keep members from starting, and that the operator has to fix first.
pub struct Obstacles {
    /// One sentence for each kind of cause, naming all hosts that have it.
    pub(crate) summaries: Vec<String>,
    pub remedies: Vec<Remedy>,
    /// The evidence beyond the members' own reasons, such as a kubelet that exits, each prefixed with its host.
    pub evidence: Vec<String>,
    /// Whether a firewall is among them. It would block a new member too.
    pub has_firewall: bool,
}

/// Returns what keeps these members from starting. Members that answer, or have no usable data, are skipped.
pub fn obstacles(view: &EtcdView<'_>, nodes: &[&EtcdNode<'_>]) -> Obstacles {
    let cluster = KubeView::new(view.wanted, view.status);
    let root = |node: &&EtcdNode<'_>| {
        let wanted = cluster.hosts().iter().find(|wanted| Some(wanted.host.as_str()) == node.host);
        let host = Host { wanted, etcd: Some((view, node)), ..Host::new(&cluster, node.label()) };
        let mut broken = Chain::of_one(&host).broken;
        let own = broken.iter().position(|broken| broken.link.is_etcd())?;
        let root = broken.swap_remove(broken[own].cause.unwrap_or(own));
        (!root.fault.repaired_by_start && root.link != Link::Access).then_some(root)
    };
    let roots: Vec<Broken> = nodes.iter().filter(|node| is_down(node)).filter_map(root).collect();
    let mut evidence = Vec::new();
    for root in &roots {
        let host = root.host.as_deref().unwrap_or_default();
        let is_new = |seen: &&String| nodes.iter().all(|node| !node.reasons.contains(seen));
        evidence.extend(
            root.fault.evidence.iter().filter(is_new).map(|seen| format!("{host}: {seen}")),
        );
    }
    Obstacles {
        summaries: summaries(&roots, &cluster),
        remedies: remedies(&roots, &cluster),
        evidence,
        has_firewall: roots.iter().any(|it| it.link == Link::Ports),
    }
}
