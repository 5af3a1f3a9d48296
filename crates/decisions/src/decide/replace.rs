//! Plans a replacement: new hosts join, then the old ones are removed.

use super::draft::{DecisionBuilder, Outcome, RefusalBuilder};
use super::{grow, join, remove};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::wanted::WantedCluster;
use rrecover_state::words::listed;

/// Plans only the joins if no ready control plane would stay. The next round removes the old ones through a new one.
fn join_first(
    view: &EtcdView<'_>,
    removal: &Removal,
) -> Result<Option<DecisionBuilder>, RefusalBuilder> {
    let stays = |host: &str| removal.hosts.iter().all(|old| old != host);
    if removal.only_etcd
        || view.operated()
        || KubeView::new(view.wanted, view.status).ready_apis().any(stays)
    {
        return Ok(None);
    }
    let wanted = WantedCluster { goal: Goal::AddControlPlane, ..view.wanted.clone() };
    let mut draft = join::more_control_planes(&EtcdView::new(&wanted, view.status))?;
    let joining = draft.kube.iter().flat_map(|kube| &kube.joining).map(|node| node.host.clone());
    let new: Vec<String> = joining.collect();
    if new.is_empty() || !new.iter().all(|host| stays(host)) {
        return Ok(None);
    }
    super::unseen_nodes::before_handover(view, &removal.hosts)?;
    draft.confirm.push(format!(
        "once {} can take over, remove {} permanently; the run shows that plan then",
        listed(&new, "and"),
        listed(&removal.hosts, "and")
    ));
    Ok(Some(draft))
}

/// Adds the new members or control planes, then removes those of `removal`.
///
/// # Errors
/// Refuses if either step is refused, or if a member would be removed while its replacement cannot join.
pub(super) fn decide(view: &EtcdView<'_>, removal: &Removal) -> Outcome {
    if let Some(draft) = join_first(view, removal)? {
        return Ok(draft);
    }
    let add = if removal.only_etcd { join::more_members } else { join::more_control_planes };
    let draft = remove::decide(view, removal, add(view)?)?;
    let etcd = &draft.etcd;
    let adds = !etcd.joining.is_empty()
        || !draft.with_planes.is_empty()
        || etcd.operator.as_ref().is_some_and(|operator| !operator.adds.is_empty());
    let waits = |node: &&EtcdNode<'_>| {
        node.member.is_none() && node.in_etcd() && !removal.hosts.contains(&node.label())
    };
    let waiting: Vec<&EtcdNode<'_>> = view.nodes.iter().filter(waits).collect();
    let Some(first) = waiting.first().filter(|_| !adds && !etcd.dead.is_empty()) else {
        return Ok(draft);
    };
    let how = grow::left_to_installer(view, first).unwrap_or_else(|| "bring it online".to_owned());
    let (hosts, first) = (names(&waiting), first.label());
    let play = if removal.only_etcd { "remove-etcd" } else { "remove-node" };
    Err(RefusalBuilder::new(
        "I-20",
        format!("{hosts} cannot join etcd now, so no member would be replaced"),
    )
    .remedy(format!("{first}: {how}, then run the same command again"))
    .remedy(format!(
        "or remove without a replacement: `rrecover play {play} -e node={}`",
        removal.hosts.join(",")
    )))
}
