//! Handles etcd settings that would split the cluster: a recovery removes them, and other goals refuse to restart etcd.

use super::draft::{DecisionBuilder, RefusalBuilder};
use crate::decision::Action;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names, seen};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::goal::Goal;
use rrecover_state::replica::Replica;
use rrecover_state::status::{EtcdHost, UnsafeSetting};
use rrecover_state::unsafe_settings::FORCE;
use rrecover_state::words::PLAY;

/// Returns the unsafe settings to remove from a host. `initial-cluster-state=new` is normal for a first start, so it is
/// unsafe only if some host already has etcd data.
fn of<'a>(view: &EtcdView<'a>, node: &EtcdNode<'a>) -> Vec<UnsafeSetting> {
    let lives = view.nodes.iter().any(|other| other.etcd().is_some_and(EtcdHost::has_data));
    let settings = node.etcd().into_iter().flat_map(|etcd| &etcd.unsafe_settings);
    settings.filter(|setting| setting.name == FORCE || lives).cloned().collect()
}

fn forced<'p, 'a>(view: &'p EtcdView<'a>) -> Vec<&'p EtcdNode<'a>> {
    view.nodes.iter().filter(|node| of(view, node).iter().any(|one| one.name == FORCE)).collect()
}

/// Adds the removal of unsafe settings to a recovery. If the recovery has nothing to do or is refused,
/// `force-new-cluster` is still removed, in a separate step: any restart of that member would split the cluster.
/// That step keeps the setting where it is the only evidence of a split, so that a later run does not start the member.
pub(super) fn remove_first(
    view: &EtcdView<'_>,
    way: Result<DecisionBuilder, RefusalBuilder>,
) -> Result<DecisionBuilder, RefusalBuilder> {
    let is_separate = !way.as_ref().is_ok_and(|draft| draft.action != Action::Nothing);
    let keeps = |host: &String| {
        is_separate && Replica::all(view.status).any(|it| it.host == host && it.may_have_left())
    };
    let is_due = |host: String| !view.wanted.progress.started.contains(&host) && !keeps(&host);
    let mut draft = match way {
        Ok(draft) if !is_separate => draft,
        _ if forced(view).iter().any(|node| is_due(node.label())) => {
            DecisionBuilder::new(Action::Start)
        }
        way => return way,
    };
    let settings = view.nodes.iter().map(|node| (node.label(), of(view, node)));
    let in_limit =
        |host: &String| view.wanted.limit.as_ref().is_none_or(|limit| limit.contains(host));
    draft.etcd.unsafe_settings =
        settings.filter(|(host, all)| !all.is_empty() && in_limit(host) && !keeps(host)).collect();
    Ok(draft)
}

/// Returns the advice to remove `force-new-cluster`, if any host has it set.
pub(super) fn advice(view: &EtcdView<'_>) -> Option<Remedy> {
    let forced = forced(view);
    let what = format!("remove `{FORCE}` on {} before etcd restarts there", names(&forced));
    (!forced.is_empty()).then(|| Remedy::from(what).by(PLAY))
}

/// Refuses goals that could restart a member that has `force-new-cluster` set, or copy that flag to a new member.
pub(super) fn refuse_restarts(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let restarts = matches!(
        view.wanted.goal,
        Goal::Renew { .. }
            | Goal::ReplaceAuthority
            | Goal::RetireAuthority
            | Goal::Move
            | Goal::RepairPeerUrls
            | Goal::AddControlPlane
            | Goal::Replace(_)
            | Goal::CheckUpgrade
    );
    let Some(way) = advice(view).filter(|_| restarts) else { return Ok(()) };
    let forced = forced(view);
    let reason = format!("a restart of etcd on {} would split the cluster", names(&forced));
    Err(RefusalBuilder::new("I-31", reason).seen(seen(&forced)).remedy(way))
}
