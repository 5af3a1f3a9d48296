//! Puts the repairs of hosts before a recovery: a member that can run again needs no replacement or restore.

use super::draft::{DecisionBuilder, Outcome, RefusalBuilder};
use super::embedded::starts_after_reset;
use crate::decision::Action;
use rrecover_diagnosis::chain::{cannot_start, confirming, repairs};
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::repair_guard::{Effect, Objection, Start, objections};
use rrecover_state::repair::{HostRepair, REPAIR, RepairAction};
use rrecover_state::wanted::{RunProgress, WantedCluster};

/// Returns a round of repairs if any is due, and `way` otherwise. Workers wait until nothing else is left to do,
/// and the API shows which of them are still nodes.
pub(super) fn first(view: &EtcdView<'_>, way: Outcome) -> Outcome {
    let wanted = view.wanted;
    // Unsafe settings are removed before any repair can restart a member.
    if wanted.without_repairs || way.as_ref().is_ok_and(|it| !it.etcd.unsafe_settings.is_empty()) {
        return way;
    }
    let action = way.as_ref().map(|draft| draft.action).ok();
    let has_nodes = KubeView::new(wanted, view.status).lists_nodes();
    let is_due = |repair: &HostRepair| {
        let host = &repair.host;
        let is_worker = wanted.hosts.iter().all(|it| it.host != *host)
            && wanted.nodes.iter().all(|it| it.host != *host || !it.control_plane);
        // Starting etcd's pod starts its kubelet.
        let starts = repair.fix == RepairAction::Start { unit: "kubelet".to_owned() }
            && view.roles.has_pod(host)
            && repair.consent.is_none()
            && way.as_ref().is_ok_and(|it| it.etcd.start.contains(host));
        let starts_later =
            matches!(repair.fix, RepairAction::Start { .. }) && starts_after_reset(view, host);
        wanted.limit.as_ref().is_none_or(|limit| limit.contains(host))
            && !starts
            && !starts_later
            && (!is_worker || (action == Some(Action::Nothing) && has_nodes))
    };
    let is_confirmed = |repair: &HostRepair| repair.is_confirmed(&wanted.consent.confirmed_repairs);
    // At the prompt, the operator's own decisions get a question of their own, after the other repairs.
    let is_allowed = |repair: &HostRepair| {
        is_confirmed(repair) || (!wanted.consent.unattended && !repair.is_choice)
    };
    let (allowed, withheld): (Vec<_>, Vec<_>) =
        repairs(view).into_iter().filter(is_due).partition(is_allowed);
    if !allowed.is_empty() {
        Ok(planned(allowed))
    } else if withheld.is_empty() {
        way.and_then(|draft| on_newest_data(view, draft))
            .and_then(|draft| unless_futile(view, draft))
    } else {
        let others = without(view, &withheld, way).and_then(|draft| on_newest_data(view, draft));
        let has_work = others.as_ref().is_ok_and(|draft| draft.action != Action::Nothing);
        if wanted.consent.unattended || has_work { others } else { Ok(planned(withheld)) }
    }
}

/// Returns what is left of `way` without the repairs that lack consent. It neither starts nor replaces what they would
/// repair.
fn without(view: &EtcdView<'_>, withheld: &[HostRepair], way: Outcome) -> Outcome {
    let wanted = view.wanted;
    let confirmed = wanted.consent.confirmed_repairs.iter().map(String::as_str);
    // The advice for a fault never includes the name of a decision.
    let faults =
        withheld.iter().filter(|it| !it.is_choice || withheld.iter().all(|it| it.is_choice));
    let option =
        confirming(confirmed.chain(faults.clone().flat_map(HostRepair::names))).unwrap_or_default();
    let mut draft = way.map_err(|mut refusal| {
        let first = faults.clone().map(ToString::to_string).collect::<Vec<_>>().join("; ");
        // The refusal may advise the same repair, as a whole command.
        refusal.way_out.retain(|way| !way.command.contains(&format!("{REPAIR}=")));
        refusal.way_out.insert(0, Remedy::from(first).by(option.clone()));
        refusal.seen(faults.clone().flat_map(HostRepair::lines))
    })?;
    let is_member = |host: &String| withheld.iter().any(|it| it.host == *host && it.starts_etcd);
    let is_node = |host: &String| withheld.iter().any(|it| it.host == *host);
    draft.etcd.start.retain(|host| !is_member(host));
    let etcd = &draft.etcd;
    let goes_on = match draft.action {
        Action::Nothing => {
            let is_running = |it: &HostRepair| it.leaves.is_none() && !it.starts_etcd;
            let has_acted =
                !wanted.progress.repaired.is_empty() || !wanted.progress.started.is_empty();
            has_acted && withheld.iter().all(|it| it.is_choice && is_running(it))
        }
        Action::Start => !etcd.start.is_empty() || etcd.completes_reset(),
        _ if etcd.restore.is_some() => {
            wanted.snapshot.is_some()
                || wanted.consent.restore_from.is_some()
                || withheld.iter().all(|it| !it.starts_etcd)
        }
        _ => {
            !etcd.joining.iter().map(|it| &it.host).chain(&etcd.retire).any(is_member)
                && !draft.kube.iter().flat_map(|kube| &kube.joining).any(|it| is_node(&it.host))
        }
    };
    if goes_on {
        let left =
            |it: &HostRepair| Some(format!("not without `{}`: {it}", confirming(it.names())?));
        draft.warnings.extend(withheld.iter().filter_map(left));
        return Ok(draft);
    }
    let reason = "`--yes` does not confirm a repair that may differ from what last ran, or that reverses a decision";
    let refusal = RefusalBuilder::new("I-33", reason)
        .seen(faults.flat_map(HostRepair::lines))
        .remedy(Remedy::from("to confirm it").by(option));
    Err(RefusalBuilder { only_unattended: true, ..refusal })
}

/// If no repair is left for a host that has lost etcd's configuration, its data directory is only a guess. Refuses to
/// start or restore that data if the host has newer.
fn on_newest_data(view: &EtcdView<'_>, draft: DecisionBuilder) -> Outcome {
    let restored = draft.etcd.restore.iter().filter(|it| it.snapshot.is_none()).map(|it| &it.host);
    let refusal = draft.etcd.start.iter().chain(restored).find_map(|name| {
        let host = view.status.hosts.get(name)?;
        let (on, found) = (
            vec![host.etcd.as_ref()?.data.path.clone()],
            host.evidence()?.data_directories.clone()?,
        );
        let effect = Effect {
            start: Some(Start { on, last: None, found: Some(found) }),
            ..Effect::default()
        };
        let Objection::Choice(path, why) = objections(&effect).pop()? else { return None };
        let option = confirming([&*path].into_iter())
            .filter(|_| !view.wanted.consent.confirmed_repairs.contains(&path))?;
        let refusal =
            RefusalBuilder::new("I-33", format!("{name} may have newer data than the plan uses"))
                .seen([why]);
        Some(
            refusal.remedy(
                Remedy::from(format!(
                    "point etcd's configuration to the newer data; or, to use {path}"
                ))
                .by(option),
            ),
        )
    });
    refusal.map_or(Ok(draft), Err)
}

/// If none of the members that a plan starts can run, returns the refusal that would follow their start.
fn unless_futile(view: &EtcdView<'_>, draft: DecisionBuilder) -> Outcome {
    let start = &draft.etcd.start;
    if start.is_empty() || !start.iter().all(|host| cannot_start(view, host)) {
        return Ok(draft);
    }
    let started = [&view.wanted.progress.started[..], start].concat();
    let wanted = WantedCluster {
        progress: RunProgress { started, ..view.wanted.progress.clone() },
        ..view.wanted.clone()
    };
    super::recovery::decide(&EtcdView::new(&wanted, view.status)).map(|_| draft)
}

/// Returns a round that makes these repairs.
pub(super) fn planned(repairs: Vec<HostRepair>) -> DecisionBuilder {
    let mut draft = DecisionBuilder::new(Action::Start);
    draft.confirm = repairs.iter().flat_map(HostRepair::lines).collect();
    for repair in &repairs {
        if let RepairAction::IgnoreWebhook { webhook, .. } = &repair.fix {
            draft.warn(format!("once the server of {webhook} works again, `rrecover undo` restores its `failurePolicy`"));
        }
    }
    DecisionBuilder { repairs, ..draft }
}
