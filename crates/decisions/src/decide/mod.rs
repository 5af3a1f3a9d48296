//! Decides what a run does, as a pure function of the desired and the probed state.
//!
//! A run works in rounds. Each round probes, decides and acts; after [`Action::Start`], the next round probes and
//! decides again. All state between rounds and runs is read from the hosts, so a run that was killed at any point is
//! finished by repeating the command.
//!
//! `refusal_rules` is the ordered list of the safety rules. `toward_goal` calls the planner of each goal. For a recovery,
//! `host_repairs` comes first, `recovery` and `quorum_kept` choose among `start`, `dead_members` and `restore`, which may
//! take its data from `salvage`, and `grow` adds members back. `advice` computes the next steps that a diagnosis recommends. Imports among these files form no cycle.

mod address_change;
mod advice;
mod api_endpoint;
mod approve_csrs;
mod at_once;
mod ca_rotation;
mod datastore;
mod dead_members;
mod divergence;
mod draft;
mod drift;
mod early_warnings;
mod embedded;
mod endpoints;
mod external_etcd;
mod forecast;
mod grow;
mod held;
mod host_repairs;
mod in_place;
mod join;
mod join_address;
mod last_resort;
mod limit;
mod names;
mod no_data;
mod operator;
mod peer_urls;
mod promote;
mod quorum_kept;
mod quota;
mod rebuild;
mod recovery;
mod refusal_rules;
mod refuse;
mod remedy;
mod remove;
mod renew;
mod replace;
mod restarts;
mod restore;
mod restore_checks;
mod restore_consent;
mod salvage;
mod signers;
mod split_brain;
mod start;
mod survivor;
mod tidy;
mod unfinished;
mod unlisted;
mod unsafe_settings;
mod unseen_nodes;
mod upgrade;

#[cfg(test)]
mod tests;

pub(super) use ca_rotation::strangers;
pub(super) use endpoints::has_stale_config;
pub use forecast::restore_after;
pub use held::CONTROLLERS;
pub(super) use remedy::take_out;
pub use restore_consent::RESTART_CONTROL_PLANE;
pub use unfinished::run_of_restore;
pub use unlisted::unlisted_members;

use super::decision::{Action, Decision, EtcdDecision, EtcdPlaces, Refusal};
use draft::{DecisionBuilder, Outcome, RefusalBuilder};
use indexmap::IndexMap;
use refusal_rules::Stage;
use rrecover_diagnosis::etcd_diagnosis::diagnosis;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::{Consent, WantedCluster};

/// Decides what to do, from the desired and the probed state. Pure: it uses no clock, randomness or network.
///
/// # Errors
/// A [`Refusal`] with the safety rule that applies, the evidence, and the operator's options.
pub fn decide(wanted: &WantedCluster, status: &ClusterStatus) -> Result<Decision, Box<Refusal>> {
    let view = EtcdView::new(wanted, status);
    if let Some(why) = rebuild::superseded(&view) {
        let mut decision = decide(&WantedCluster { snapshot: None, ..wanted.clone() }, status)?;
        // Tell the operator why the snapshot is skipped: in the confirmation prompt, if any, or else in a warning.
        let asks = !decision.confirm.is_empty();
        let said = if asks { &mut decision.confirm } else { &mut decision.warnings };
        said.push(why);
        return Ok(decision);
    }
    let diagnosis = diagnose(&view);
    match guarded(&view) {
        Ok(mut draft) => {
            let hosts = |test: &dyn Fn(&&str) -> bool| {
                view.roles.hosts().filter(test).map(str::to_owned).collect()
            };
            draft.etcd.pods = hosts(&|host| view.roles.has_pod(host));
            draft.etcd.stacked_hosts = hosts(&|host| view.roles.is_stacked(host));
            draft.etcd.stacked = !draft.etcd.stacked_hosts.is_empty();
            let place = |host: &String| wanted.hosts.iter().position(|one| one.host == *host);
            draft.etcd.converge.sort_by_key(place);
            draft.etcd.places = places(&view, &draft.etcd);
            if view.operated() {
                operator::leave_to_operators(&mut draft);
            }
            embedded::warn_of_interrupted_reset(&view, &mut draft);
            let mut layout = status
                .layouts(matches!(wanted.goal, Goal::ReplaceAuthority | Goal::RetireAuthority));
            for (host, layout) in &mut layout {
                // Earlier tasks of the run change these settings, so the probed values would be stale.
                layout.settings.clear();
                draft
                    .warnings
                    .extend(layout.disagreements.iter().map(|it| format!("{host}: {it}")));
            }
            let has_canary = draft.action != Action::Nothing
                && !KubeView::new(wanted, status).hosts().is_empty();
            let decision = draft.decision(diagnosis);
            Ok(Decision { distribution: view.distribution, layout, has_canary, ..decision })
        }
        Err(refusal) => {
            let mut ways = last_resort::ways_out(&view, &refusal);
            unlisted::advise_survivor(&view, &mut ways);
            let mut way_out: Vec<String> = ways.iter().map(ToString::to_string).collect();
            if refusal.only_unattended {
                way_out.push("or leave out `--yes`, and confirm at the prompt".to_owned());
            }
            let RefusalBuilder { rule, reason, evidence, .. } = refusal;
            Err(Box::new(Refusal { diagnosis, rule: rule.to_owned(), reason, evidence, way_out }))
        }
    }
}

/// Returns why a run with `--yes` would be refused, and the remediations; `None` if the run would proceed.
pub fn refused_unattended(
    wanted: &WantedCluster,
    status: &ClusterStatus,
) -> Option<(String, Vec<Remedy>)> {
    let mut wanted = WantedCluster {
        consent: Consent { unattended: true, ..wanted.consent.clone() },
        ..wanted.clone()
    };
    if rebuild::superseded(&EtcdView::new(&wanted, status)).is_some() {
        wanted.snapshot = None;
    }
    let refusal = guarded(&EtcdView::new(&wanted, status)).err()?;
    Some((refusal.reason, refusal.way_out))
}

/// Returns the unreachable hosts that the operator confirms to be off by answering the question about this decision.
pub fn confirmed_off(
    wanted: &WantedCluster,
    status: &ClusterStatus,
    decision: &Decision,
) -> Vec<String> {
    let view = EtcdView::new(wanted, status);
    refuse::silent(&view, &decision.etcd.dead).iter().map(|node| node.label()).collect()
}

/// Plans the changes for the run's goal, and checks the safety rules before and after planning.
fn guarded(view: &EtcdView<'_>) -> Outcome {
    held::restrict(view, unrestricted(view))
}

fn unrestricted(view: &EtcdView<'_>) -> Outcome {
    if !view.has_etcd() {
        return restarts::vetted(view, datastore::decide(view)?);
    }
    let outcome = refusal_rules::before(Stage::Goal, view).and_then(|()| toward_goal(view));
    let outcome = outcome.and_then(|draft| api_endpoint::complete(view, draft));
    let outcome = outcome.map(|draft| embedded::with_config(view, draft));
    restarts::vetted(view, refusal_rules::after(Stage::Decided, view, outcome)?)
}

fn toward_goal(view: &EtcdView<'_>) -> Outcome {
    match &view.wanted.goal {
        Goal::Remove(removal) => {
            remove::decide(view, removal, DecisionBuilder::new(Action::Nothing))
        }
        Goal::Scale => join::workers(view),
        Goal::AddControlPlane => join::more_control_planes(view),
        Goal::GrowEtcd => join::more_members(view),
        Goal::Replace(removal) => replace::decide(view, removal),
        Goal::Follow => {
            let draft = DecisionBuilder::new(Action::Nothing);
            api_endpoint::change(view, remove::decide(view, &Removal::default(), draft)?)
        }
        Goal::Promote(host) => promote::decide(view, host),
        Goal::RepairPeerUrls => peer_urls::decide(view),
        Goal::Move => address_change::decide(view),
        Goal::RestartProxies => endpoints::proxies(view),
        Goal::Renew { .. } if view.operated() => Ok(operator::renew(view)),
        Goal::Renew { days } if view.embedded() => Ok(embedded::renew(view, *days)),
        Goal::Renew { days } => renew::decide(view, *days),
        Goal::Approve if view.operated() => operator::approve(view),
        Goal::Approve => approve_csrs::decide(view),
        Goal::ReplaceAuthority => ca_rotation::replace(view),
        Goal::RetireAuthority => ca_rotation::retire(view),
        Goal::Tidy => tidy::decide(view),
        Goal::CheckUpgrade => upgrade::decide(view),
        Goal::Recover => host_repairs::first(view, recovery::decide(view)),
        Goal::RollBack => recovery::decide(view),
        Goal::Bootstrap => rebuild::decide(view)?.map_or_else(|| recovery::decide(view), Ok),
    }
}

pub(super) fn diagnose(view: &EtcdView<'_>) -> Diagnosis {
    held::advise(view, diagnose_datastore(view))
}

fn diagnose_datastore(view: &EtcdView<'_>) -> Diagnosis {
    if !view.has_etcd() {
        return datastore::diagnose(view);
    }
    let mut diagnosis = diagnosis(view, advice::ways_out(view));
    if let Some(refusal) = no_data::all_mounted(view).err().filter(|_| !view.quorum.present) {
        diagnosis.sentence = format!("etcd has no quorum: {}", refusal.reason);
    }
    if let Some(sentence) = external_etcd::sentence(view) {
        diagnosis.sentence = sentence;
    }
    if unfinished::is_in_place(view) {
        "etcd has no quorum: a restore was started, but not completed"
            .clone_into(&mut diagnosis.sentence);
    }
    diagnosis
}

/// Returns etcd's file locations on each host that leaves, is restored, joins, or provides the binaries.
fn places(view: &EtcdView<'_>, etcd: &EtcdDecision) -> IndexMap<String, EtcdPlaces> {
    let restored = etcd.restore.iter().map(|restore| &restore.host);
    let joining = etcd.joining.iter().map(|member| &member.host);
    let model = &etcd.programs_from;
    let hosts = etcd.retire.iter().chain(restored).chain(joining).chain(model);
    let seen = hosts.filter_map(|host| {
        let etcd = view.status.hosts.get(host)?.etcd.as_ref()?;
        Some((host.clone(), EtcdPlaces::of(etcd)))
    });
    seen.collect()
}
