//! Keeps the controllers stopped after a salvage with holes, until the operator has confirmed its report. They delete
//! what has lost its owner, and volumes that have lost their claim.

use super::draft::{DecisionBuilder, Outcome, RefusalBuilder};
use super::limit::outside_limit;
use super::salvage::{control_planes, is_probed};
use crate::decision::Action;
use rrecover_diagnosis::chain::confirming;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::severity::Severity;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_state::goal::Goal;
use rrecover_state::repair::HostRepair;
use rrecover_state::status::SalvageMarks;
use rrecover_state::words::PLAY;

/// The name with which the operator confirms the report.
pub const CONTROLLERS: &str = "controllers";

fn confirmation(host: &str) -> Remedy {
    let read = format!("rrecover exec -b {host} -- cat {}", SalvageMarks::REPORT);
    Remedy::from(format!("read the report with `{read}`, and recreate the absent owners that matter; then start the controllers"))
        .by(format!("{PLAY} {}", confirming([CONTROLLERS].into_iter()).unwrap_or_default()))
}

/// Whether the API serves the salvaged data, so that the operator can compare it with the report.
fn is_served(view: &EtcdView<'_>) -> bool {
    KubeView::new(view.wanted, view.status).has_api()
}

/// While the controllers are stopped, or are about to be, allows only what brings the API back.
pub(super) fn restrict(view: &EtcdView<'_>, outcome: Outcome) -> Outcome {
    let Some((host, summary)) = view.status.unconfirmed_salvage() else {
        return outcome.map(|draft| match &draft.etcd.salvage {
            Some(salvage) if !salvage.hold.is_empty() => without_controllers(draft),
            _ => draft,
        });
    };
    let (goal, is_served) = (&view.wanted.goal, is_served(view));
    if *goal == Goal::Recover
        && is_served
        && view.wanted.consent.confirmed_repairs.iter().any(|it| it == CONTROLLERS)
    {
        let mut draft = DecisionBuilder::new(Action::Start);
        let others = control_planes(view).filter(|it| *it != host && is_probed(view, it));
        // A report stays until the end, so that an interrupted run is taken up again.
        draft.etcd.release = others.cloned().chain([host.to_owned()]).collect();
        return outside_limit(view, &draft).map(|()| draft);
    }
    if *goal == Goal::RollBack || !is_served {
        let draft = without_controllers(outcome?);
        let is_idle = draft.action == Action::Start
            && draft.repairs.is_empty()
            && draft.etcd.start.is_empty()
            && !draft.etcd.completes_reset();
        if !is_idle && draft.action != Action::Nothing {
            return Ok(draft);
        }
    }
    let reason = "the data was salvaged with holes, and the controllers stay stopped until you confirm the report";
    Err(RefusalBuilder::new("I-36", reason).seen([summary.to_owned()]).remedy(confirmation(host)))
}

/// Leaves out what would start a controller manager, or needs one.
fn without_controllers(mut draft: DecisionBuilder) -> DecisionBuilder {
    let starts = |it: &HostRepair| {
        let pod = it.pod.as_deref().or(it.leaves.as_ref().map(|(pod, _)| *pod));
        pod.into_iter()
            .chain(it.fix.path().map(String::as_str))
            .any(|name| name.contains("kube-controller-manager"))
    };
    let dropped: Vec<String> =
        draft.repairs.iter().filter(|it| starts(it)).flat_map(HostRepair::lines).collect();
    draft.repairs.retain(|it| !starts(it));
    draft.confirm.retain(|line| !dropped.contains(line));
    if let Some(kube) = &mut draft.kube {
        kube.joining.clear();
        kube.forget.clear();
    }
    draft.etcd.is_held = true;
    draft
}

/// Puts the confirmation of a report first among the remediations.
pub(super) fn advise(view: &EtcdView<'_>, diagnosis: Diagnosis) -> Diagnosis {
    let Some((host, summary)) = view.status.unconfirmed_salvage().filter(|_| is_served(view))
    else {
        return diagnosis;
    };
    let way = confirmation(host);
    Diagnosis {
        sentence: format!(
            "{}; the controllers are stopped after a salvage with holes ({summary})",
            diagnosis.sentence
        ),
        severity: Severity::Critical,
        next: way.to_string(),
        ways: vec![way],
        ..diagnosis
    }
}
