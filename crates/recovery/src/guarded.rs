//! Makes a recovery decision, checks it for data loss, and lists the data that this round and the next may lose.

use rrecover_decisions::decide;
use rrecover_decisions::decide::restore_after;
use rrecover_decisions::decision::{Action, Decision, Refusal};
use rrecover_decisions::guard::{Change, Guard, Loss};
use rrecover_state::status::{ClusterStatus, Holes};
use rrecover_state::wanted::WantedCluster;

/// A decision that has passed the guard's data-loss checks, and may run once the operator confirms it.
pub(super) struct Guarded {
    pub(super) decision: Decision,
    /// The possible data loss in this round.
    pub(super) losses: Vec<Loss>,
    /// The possible data loss in the next round.
    pub(super) may_follow: Vec<Loss>,
}

/// Makes a recovery decision. The data-loss guard then checks it against all probes so far. Either step may refuse.
pub(super) fn guarded(
    guard: Option<&mut Guard>,
    wanted: &WantedCluster,
    status: &ClusterStatus,
) -> Result<Guarded, Box<Refusal>> {
    decide_and_check(guard, wanted, status).map_err(|mut refusal| {
        refusal.way_out.iter_mut().for_each(|way| *way = wanted.consent.carried_into(way));
        refusal
    })
}

fn decide_and_check(
    guard: Option<&mut Guard>,
    wanted: &WantedCluster,
    status: &ClusterStatus,
) -> Result<Guarded, Box<Refusal>> {
    let mut plan =
        Guarded { decision: decide(wanted, status)?, losses: Vec::new(), may_follow: Vec::new() };
    let distribution = plan.decision.distribution;
    if let Some(caveat) = distribution.caveat(plan.decision.etcd.etcd_pods(), &wanted.goal) {
        // Inserted first, because the last warnings are dropped if they do not fit on the screen.
        plan.decision.warnings.insert(0, caveat.to_owned());
    }
    let etcd = &plan.decision.etcd;
    // A server that restores its own datastore has no `restore` that would name the holes.
    if etcd.restore.is_none() && etcd.salvage.as_ref().is_some_and(|it| it.salvaged.holes.is_some())
    {
        plan.decision.losses.push(Holes::LOSS.to_owned());
    } else if let Some(salvage) =
        plan.decision.etcd.salvage.as_ref().filter(|it| it.server.is_some())
    {
        let revision = salvage.salvaged.revision;
        plan.decision.losses.push(format!(
            "writes after revision {revision}, if any: the server acknowledges a write before it is on the disk"
        ));
    }
    let Some(guard) = guard else { return Ok(plan) };
    guard.observe(status);
    let decision = &mut plan.decision;
    let allowed = guard.check(wanted, status, &Change::of(decision)).map_err(|veto| Refusal {
        diagnosis: decision.diagnosis.clone(),
        rule: "I-30".to_owned(),
        reason: veto.reason,
        evidence: veto.evidence,
        way_out: veto.ways.iter().map(ToString::to_string).collect(),
    })?;
    // Avoids a duplicate warning: the restore's `expected_loss` already covers writes newer than the restored data.
    let said = !decision.losses.is_empty()
        || decision.etcd.restore.as_ref().is_some_and(|restore| !restore.expected_loss.is_empty());
    let unsaid = allowed.losses.iter().filter(|loss| loss.host.is_some() || !said);
    decision.losses.extend(unsaid.map(ToString::to_string));
    decision.etcd.revision_limits = allowed.revision_limits;
    plan.losses = allowed.losses;
    if decision.action.looks_again() {
        let restore = restore_after(wanted, status).and_then(|(change, source)| {
            let losses = guard.check(wanted, status, &change).ok()?.losses;
            let condition = if decision.action == Action::Rebuild {
                ""
            } else {
                "if there is still no quorum: "
            };
            Some((format!("{condition}restore from {source}"), losses))
        });
        let outsiders = Guard::outsiders(wanted, status);
        let repair = (
            "if quorum returns: move aside etcd data on hosts that are no longer members"
                .to_owned(),
            outsiders,
        );
        for (what, losses) in restore.into_iter().chain([repair]).filter(|(_, all)| !all.is_empty())
        {
            let list: Vec<String> = losses.iter().map(ToString::to_string).collect();
            decision.may_follow.push(format!("{what}, which loses {}", list.join("; ")));
            plan.may_follow.extend(losses);
        }
    }
    Ok(plan)
}
