//! Chooses the action when etcd has no verified quorum: start stopped members, or restore the cluster.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::refusal_rules::{self, Stage};
use super::{rebuild, restore, start};
use crate::etcd_view::EtcdView;
use crate::quorum_options::QuorumOptions;

pub(super) fn decide(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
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
