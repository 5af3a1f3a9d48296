//! Quorum is there: the questions in their order.

use super::super::decision::Action;
use super::super::etcd_view::EtcdView;
use super::super::goal::Goal;
use super::super::quorum_options::QuorumOptions;
use super::super::replica::newest_restore;
use super::super::status::{Leftover, LeftoverKind};
use super::{DecisionBuilder, RefusalBuilder, refuse, repair, restore, start};
use crate::distribution::Topic;

pub(super) fn decide(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let continued = continues_restore(view);
    if view.wanted.snapshot.is_some() && continued.is_none() {
        return roll_back(view);
    }
    refuse::partition(view)?;
    refuse::denied_members(view)?;
    refuse::declared_but_healthy(view)?;
    if let Some(draft) = start::stopped_members(view) {
        return Ok(draft);
    }
    refuse::unhealthy(view)?;
    let mut draft = refuse::another_installer(view, repair::repair(view))?;
    if draft.action == Action::Repair {
        refuse::denied(view)?;
    }
    match continued {
        None => {}
        Some(run) if draft.action == Action::Repair => draft.confirm.push(format!(
            "grow the cluster back as the plan shows: run {run} has restored this snapshot already, and \
             it is not restored again"
        )),
        Some(run) if finishes(view) => draft.warn(format!(
            "run {run} has restored this snapshot already, and it is not restored again; the playbook \
             restore-cluster-state would roll the cluster back to it"
        )),
        // The cluster is whole: another restore would be a rollback.
        Some(_) => return roll_back(view),
    }
    let restored =
        view.voters().any(|node| node.etcd().is_some_and(|etcd| etcd.restored.is_some()));
    if finishes(view) && restored {
        draft.warnings.extend(view.advice(Topic::InterruptedRestore).map(|advice| advice.what));
    }
    Ok(draft)
}

/// Whether a restore that is found is that of the run which died. Who goes back to a snapshot may have done so before,
/// so there the marks have to name the same run.
pub(super) fn finishes(view: &EtcdView<'_>) -> bool {
    let restored_by = newest_restore(view.status).map(|run| run.trim_end_matches("-alone"));
    let interrupted = view.wanted.interrupted_run.as_deref();
    view.wanted.resumes
        && (view.wanted.goal != Goal::RollBack
            || (interrupted.is_some() && interrupted == restored_by))
}

/// Goes back to the snapshot, where that is what the run is for. Every member is looked at first: one
/// that lives on unseen would be a second cluster.
fn roll_back(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    if view.wanted.goal != Goal::RollBack {
        return Err(refuse::rollback(view));
    }
    refuse::partition(view)?;
    refuse::denied(view)?;
    refuse::unseen(view, &QuorumOptions::of(view))?;
    refuse::alive_without_ssh(view)?;
    restore::restore(view)
}

/// The run that made this cluster from the given snapshot, when it left its marks on a healthy member's
/// host: the restore's record, the old data beside the new, and the new token, which comes later than the
/// first start. What was restored from anything else, however long ago, is an old cluster like any other.
fn continues_restore(view: &EtcdView<'_>) -> Option<String> {
    let snapshot = view.wanted.snapshot.as_ref()?;
    view.voters().filter(|node| node.counted).find_map(|node| {
        let etcd = node.etcd().filter(|etcd| etcd.restored_from(snapshot))?;
        let record = etcd.restored.as_ref()?;
        // k3s has no token in its settings.
        let alone = view.quorum.voters == 1 || view.embedded();
        let settled = etcd.config.as_ref().is_some_and(|config| config.token == record.token);
        let marks = |left: &&Leftover| {
            left.kind == LeftoverKind::Aside
                && record.token.contains(&format!("-rr-{}", left.run))
                && (alone || settled || finishes(view))
        };
        etcd.leftovers.iter().rfind(marks).map(|left| left.run.clone())
    })
}
