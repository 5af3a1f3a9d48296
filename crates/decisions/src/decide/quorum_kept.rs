//! Chooses the action when etcd has quorum: start stopped members, repair the cluster, or roll it back.

use super::dead_members::{self, finishes};
use super::draft::{DecisionBuilder, RefusalBuilder};
use super::refusal_rules::{self, Stage};
use super::{embedded, restore, start};
use crate::decision::Action;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_state::distribution::Topic;
use rrecover_state::status::{Leftover, LeftoverKind};

pub(super) fn decide(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let continued = continues_restore(view);
    if view.wanted.snapshot.is_some() && continued.is_none() {
        return roll_back(view);
    }
    refusal_rules::before(Stage::Quorum, view)?;
    if let Some(draft) = start::stopped_members(view) {
        return Ok(draft);
    }
    if let Some(way) = embedded::complete_reset(view) {
        return way;
    }
    refusal_rules::before(Stage::Repair, view)?;
    let mut draft = refusal_rules::after(Stage::MembersPlanned, view, dead_members::repair(view))?;
    match continued {
        None => {}
        Some(run) if draft.action == Action::Repair => draft.confirm.push(format!(
            "add the remaining members as the plan shows: run {run} has restored this snapshot already, and \
             the restore is not repeated"
        )),
        Some(run) if finishes(view) => draft.warn(format!(
            "run {run} has restored this snapshot already, and the restore is not repeated; the playbook \
             restore-cluster-state would roll the cluster back to the snapshot"
        )),
        // The earlier restore is complete, so restoring again would be a rollback.
        Some(_) => return roll_back(view),
    }
    let restored =
        view.voters().any(|node| node.etcd().is_some_and(|etcd| etcd.marks.restored.is_some()));
    if finishes(view) && restored {
        draft.warnings.extend(view.advice(Topic::InterruptedRestore).map(|advice| advice.what));
    }
    Ok(draft)
}

/// Plans a rollback to the snapshot, if that is the run's goal. Every member must have been probed, because a member
/// that keeps running unnoticed would form a second cluster.
fn roll_back(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    refusal_rules::before(Stage::RollBack, view)?;
    restore::restore(view)
}

/// Returns the ID of the run that restored this cluster from the given snapshot; `None` if no run did. The evidence
/// comes from a healthy member's host: the restore record, the moved-aside data, and the new cluster token. A run
/// writes that token after the restored member first starts.
fn continues_restore(view: &EtcdView<'_>) -> Option<String> {
    let snapshot = view.wanted.snapshot.as_ref()?;
    view.voters().filter(|node| node.counted).find_map(|node| {
        let etcd = node.etcd().filter(|etcd| etcd.restored_from(snapshot))?;
        let record = etcd.marks.restored.as_ref()?;
        // k3s has no cluster token in its configuration.
        let alone = view.quorum.voters == 1 || view.embedded();
        let settled = etcd.config.as_ref().is_some_and(|config| config.token == record.token);
        let marks = |left: &&Leftover| {
            left.kind == LeftoverKind::Aside
                && record.token.contains(&format!("-rr-{}", left.run))
                && (alone || settled || finishes(view))
        };
        etcd.marks.leftovers.iter().rfind(marks).map(|left| left.run.clone())
    })
}
