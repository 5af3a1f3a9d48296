//! Plans to start stopped members. This loses no data, and may be enough to recover the cluster.

use super::draft::DecisionBuilder;
use crate::decision::Action;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::quorum_options::{QuorumOptions, can_start, survivors};
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::replica::{Replica, newest_restore};
use rrecover_state::status::{EtcdHost, LeftoverKind, Unit};

/// Plans to start the stopped members of a cluster with quorum, except members that are marked broken.
pub(super) fn stopped_members(view: &EtcdView<'_>) -> Option<DecisionBuilder> {
    let stopped: Vec<&EtcdNode<'_>> = view
        .members()
        .filter(|node| matches!(node.verdict, MemberVerdict::EtcdDown | MemberVerdict::NoSpace))
        .filter(|node| node.view.is_none() && !node.declared())
        .filter(|node| can_start(view, node))
        .chain(view.members().filter(|node| has_outlived_server(view, node)))
        .collect();
    start(view, &stopped)
}

/// Whether a healthy member is a static pod whose server is stopped. Snapshots and changes of members need the server.
fn has_outlived_server(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    view.embedded()
        && node.verdict == MemberVerdict::Healthy
        && !node.declared()
        && !view.wanted.progress.started.contains(&node.label())
        && node.etcd().is_some_and(|etcd| matches!(etcd.unit, Unit::Inactive | Unit::Failed))
}

/// Plans to start stopped members if that restores quorum. Members marked broken start only if quorum needs them.
pub(super) fn back_to_quorum(
    view: &EtcdView<'_>,
    options: &QuorumOptions<'_, '_>,
) -> Option<DecisionBuilder> {
    if !options.start_suffices(view) {
        return None;
    }
    let mut startable = options.startable.clone();
    startable.retain(|node| !is_outdated(view, node));
    let trusted: Vec<&EtcdNode<'_>> =
        startable.iter().copied().filter(|node| !node.declared()).collect();
    let voters = trusted.iter().filter(|node| node.voter()).count();
    let enough = options.voters_with(voters) >= view.quorum.needed;
    let chosen = if enough { trusted } else { startable };
    let mut draft = start(view, &of_one_cluster(view, chosen))?;
    for node in view.nodes.iter().filter(|node| node.declared()) {
        if node.host.is_some_and(|host| draft.etcd.start.iter().any(|name| name == host)) {
            draft.warn(format!(
                "{} is marked broken, but its etcd is only down, and quorum needs this member: etcd is started",
                node.label()
            ));
        }
    }
    Some(draft)
}

/// Plans to start the members whose data an earlier run may have restored. Such a member may form a single-voter
/// cluster, which has quorum on its own. Other members stay stopped: etcd never responds when started without quorum,
/// so starting them would reveal nothing.
pub(super) fn put_in_place(
    view: &EtcdView<'_>,
    options: &QuorumOptions<'_, '_>,
) -> Option<DecisionBuilder> {
    let of = |declared: bool| -> Vec<&EtcdNode<'_>> {
        let all = options.startable.iter().copied();
        all.filter(|node| is_replaced(node) && !begins_with_others(node))
            .filter(|node| node.declared() == declared)
            .collect()
    };
    let others = survivors(view).into_iter().any(|node| !node.declared());
    let trusted = of(false);
    let chosen = if trusted.is_empty() && !others { of(true) } else { trusted };
    start(view, &chosen)
}

/// Returns whether the member was restored as one of several, and so has no quorum alone.
fn begins_with_others(node: &EtcdNode<'_>) -> bool {
    node.etcd().and_then(|etcd| etcd.marks.restored.as_ref()).is_some_and(|record| !record.alone)
}

/// Returns whether the host has both current data and old data that a run moved aside.
fn is_replaced(node: &EtcdNode<'_>) -> bool {
    node.etcd().is_some_and(|etcd| etcd.has_data() && etcd.has_left(LeftoverKind::Aside))
}

/// Selects the members to start together: those with data of the most recently restored cluster. A host that was off
/// during the restore has the previous cluster's data and is never started, because enough such hosts would form a
/// second cluster.
///
/// Each restore has its own token, stored in the restore record and in every member's configuration. There are two
/// exceptions. A run that was interrupted between swapping in restored data and recording it leaves only the
/// moved-aside data; such a host starts first, alone. And pods have no token in their configuration, so they
/// start after the members whose cluster is known.
fn of_one_cluster<'p, 'a>(
    view: &EtcdView<'_>,
    nodes: Vec<&'p EtcdNode<'a>>,
) -> Vec<&'p EtcdNode<'a>> {
    let of = |test: &dyn Fn(&EtcdNode<'_>) -> bool| -> Vec<&'p EtcdNode<'a>> {
        nodes.iter().copied().filter(|node| test(node)).collect()
    };
    let unrecorded = of(&|node| {
        let recorded =
            |etcd: &EtcdHost| etcd.marks.restored.is_some() || etcd.marks.recovered_by.is_some();
        is_replaced(node) && !node.etcd().is_some_and(recorded)
    });
    if !unrecorded.is_empty() {
        return unrecorded;
    }
    let newest = newest_restore(view.status);
    // If the probe could read a host's database, the member list in it shows whether the data is outdated.
    let is_certain = |etcd: &EtcdHost| etcd.lineage() == newest || etcd.stored.progress.is_some();
    let certain = of(&|node| node.etcd().is_some_and(is_certain));
    if certain.is_empty() { nodes } else { certain }
}

/// Returns whether the host's data belongs to a cluster that a later restore replaced. False for members of a quorum.
pub(super) fn is_outdated(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> bool {
    let Some((host, etcd)) = node.host.zip(node.etcd()) else { return false };
    let replica = Replica { host, etcd };
    let listed = node.member.as_ref().is_some_and(|member| replica.ids().contains(&member.id));
    !(view.quorum.present && listed) && replica.is_superseded(view.status)
}

fn start(view: &EtcdView<'_>, nodes: &[&EtcdNode<'_>]) -> Option<DecisionBuilder> {
    let nodes: Vec<&EtcdNode<'_>> =
        nodes.iter().copied().filter(|node| !is_outdated(view, node)).collect();
    if nodes.is_empty() {
        return None;
    }
    let mut draft = DecisionBuilder::new(Action::Start);
    let chosen = |host: &&str| nodes.iter().any(|node| node.host == Some(*host));
    let order = view.wanted.hosts.iter().map(|host| host.host.as_str());
    draft.etcd.start = order.filter(chosen).map(str::to_owned).collect();
    let outside = |host: &&str| view.wanted.hosts.iter().all(|wanted| wanted.host != *host);
    let more = nodes.iter().filter_map(|node| node.host).filter(outside);
    draft.etcd.start.extend(more.map(str::to_owned));
    draft.warn_in_plan(format!(
        "etcd will be started on {}, and the cluster then probed again",
        names(&nodes)
    ));
    Some(draft)
}
