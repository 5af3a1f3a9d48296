//! Finds the hosts that lack a role which the inventory gives them, and which the run's playbook is for.

use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::distribution::Manager;
use rrecover_state::goal::Goal;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

/// Describes each host within `--limit` that lacks such a role, unless the operator has given it up.
pub fn left_out(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
    let (kube, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
    let counts = |host: &str| {
        !is_given_up(wanted, host)
            && wanted.limit.as_ref().is_none_or(|it| it.iter().any(|it| it == host))
    };
    let (members, control_planes, workers) = match &wanted.goal {
        Goal::Recover | Goal::Bootstrap => (true, true, false),
        Goal::Replace(removal) => (removal.only_etcd, !removal.only_etcd, false),
        Goal::GrowEtcd => (true, false, false),
        Goal::AddControlPlane => (false, true, false),
        Goal::Scale => (false, false, true),
        _ => return Vec::new(),
    };
    let mut findings = Vec::new();
    // Elsewhere, only the distribution's installer or operator adds a member.
    if members && matches!(etcd.strategy().manager, Manager::Rrecover | Manager::Servers) {
        for node in
            etcd.nodes.iter().filter(|it| it.in_etcd() && !it.voter() && counts(&it.label()))
        {
            findings.push(format!(
                "{} is in the group `etcd`, but is not a voting member",
                node.label()
            ));
        }
    }
    for node in wanted.nodes.iter().filter(|it| counts(&it.host) && kube.lists_nodes()) {
        let group = match (node.control_plane, node.worker) {
            (true, _) if control_planes => "kube_control_plane",
            (false, true) if workers => "kube_node",
            _ => continue,
        };
        if kube.node(&kube.name(node)).is_none() && !kube.serves(&node.host) {
            findings.push(format!("{} is in the group `{group}`, but is not a node", node.host));
        }
    }
    findings
}

/// Whether the operator has asked to remove a host, has marked it broken, or has named it as off.
pub(super) fn is_given_up(wanted: &WantedCluster, host: &str) -> bool {
    let is_removed = matches!(&wanted.goal, Goal::Remove(it) | Goal::Replace(it) if it.hosts.iter().any(|it| it == host));
    is_removed
        || wanted.consent.fenced.iter().any(|it| it == host)
        || wanted.hosts.iter().any(|it| it.host == host && it.declared_broken)
        || wanted.nodes.iter().any(|it| it.host == host && it.declared_broken)
}
