//! Plans a recovery: first etcd, then the control planes.

use super::draft::Outcome;
use super::refusal_rules::{self, Stage};
use super::{join, quorum_kept, rebuild, restore, start, unfinished, unsafe_settings};
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::quorum_options::QuorumOptions;

pub(super) fn decide(view: &EtcdView<'_>) -> Outcome {
    join::control_planes(view, refusal_rules::after(Stage::EtcdRecovered, view, etcd(view))?)
}

pub(super) fn etcd(view: &EtcdView<'_>) -> Outcome {
    refusal_rules::before(Stage::Recovery, view)?;
    let by_quorum = if view.quorum.present { quorum_kept::decide } else { quorum_lost };
    let way = unfinished::restore(view).or_else(|| restore::as_named(view));
    unsafe_settings::remove_first(view, way.unwrap_or_else(|| by_quorum(view)))
}

/// Chooses the action when etcd has no verified quorum: start stopped members, or restore the cluster.
fn quorum_lost(view: &EtcdView<'_>) -> Outcome {
    let options = QuorumOptions::of(view);
    let starts = !rebuild::gives_way(view);
    if starts && let Some(draft) = start::back_to_quorum(view, &options) {
        return Ok(draft);
    }
    refusal_rules::before(Stage::Restore, view)?;
    if starts && let Some(draft) = start::put_in_place(view, &options) {
        return Ok(draft);
    }
    refusal_rules::after(Stage::MembersPlanned, view, restore::restore(view))
}
