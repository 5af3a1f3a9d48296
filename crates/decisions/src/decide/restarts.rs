//! Keeps a plan from stopping a working process that may not start again.
//!
//! Repairs have their own guard. A recovery of etcd is exempt: its cluster is down, or it restarts only what must be.

use super::draft::{DecisionBuilder, Outcome, RefusalBuilder};
use crate::decision::Action;
use rrecover_diagnosis::chain::{Unread, confirming, unread_files, unstartable_members};
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::goal::Goal;
use rrecover_state::repair::RepairAction;
use rrecover_state::words::PLAY;

/// Adds the files that a restart would load for the first time to what the operator confirms. With `--yes` alone,
/// refuses instead. Always refuses to roll back a member that its kubelet could not start again.
pub(super) fn vetted(view: &EtcdView<'_>, mut draft: DecisionBuilder) -> Outcome {
    let wanted = view.wanted;
    // An interrupted run has been confirmed, and has changed files itself. One that has failed does not count.
    if wanted.progress.interrupted_run.is_some()
        || !wanted.progress.rebuilt.is_empty()
        || draft.action == Action::Nothing
    {
        return Ok(draft);
    }
    let rolls_back = wanted.goal == Goal::RollBack && draft.action == Action::Restore;
    let faults = if rolls_back { unstartable_members(view) } else { Vec::new() };
    if !faults.is_empty() {
        let refusal =
            RefusalBuilder::new("I-32", "etcd runs, but could not be stopped and started again");
        return Err(refusal.seen(faults).remedy(Remedy::from("repair that first").by(PLAY)));
    }
    let mut unread = unread_files(view);
    unread.retain(|it| if rolls_back { it.is_control_plane } else { is_loaded(view, &draft, it) });
    let lines = unread.iter().map(|it| {
        format!("restart {} on {} with {}, which it has not read yet", it.process, it.host, it.path)
    });
    if !wanted.consent.unattended
        || unread.iter().all(|it| wanted.consent.confirmed_repairs.contains(&it.path))
    {
        draft.confirm.extend(lines);
        return Ok(draft);
    }
    let names = wanted.consent.confirmed_repairs.iter().chain(unread.iter().map(|it| &it.path));
    let option = confirming(names.map(String::as_str)).unwrap_or_default();
    let reason =
        "`--yes` does not confirm a restart with a file that the running process has not loaded";
    let refusal = RefusalBuilder::new("I-33", reason)
        .seen(lines)
        .remedy(Remedy::from("to confirm it").by(option));
    Err(RefusalBuilder { only_unattended: true, ..refusal })
}

/// Whether a plan other than a rollback restarts the process of an unread file. Such plans issue certificates and
/// kubeconfigs themselves, so those do not count.
fn is_loaded(view: &EtcdView<'_>, draft: &DecisionBuilder, unread: &Unread) -> bool {
    let Unread { host, process, .. } = unread;
    if draft.repairs.iter().any(|it| matches!(it.fix, RepairAction::Database { .. }))
        || draft.etcd.embedded.iter().any(|it| it.renew.contains(host))
    {
        return true;
    }
    let is_exempt = matches!(view.wanted.goal, Goal::Recover | Goal::Bootstrap | Goal::Move);
    let Some(kube) = draft.kube.as_ref().filter(|_| !is_exempt && !unread.is_credential) else {
        return false;
    };
    let of_kubelet = kube.renew.hosts.contains_key(host)
        || kube.tidy.contains_key(host)
        || kube.endpoint.clients.contains(host);
    kube.restart.contains(host)
        || kube.authority.nodes.contains_key(host)
        || (process == "kubelet" && of_kubelet)
        || (process == "kube-apiserver"
            && !kube.etcd_servers.is_empty()
            && kube.control_plane.contains(host))
}
