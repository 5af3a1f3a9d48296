//! What is to be done: the pure heart of a recovery.
//!
//! A run works in rounds. Each observes, decides and acts; after [`Action::Start`] the next round
//! looks and decides again. Nothing is remembered between rounds or runs but what can be seen on
//! the hosts, so a run that was killed anywhere is finished by running it again.
//!
//! One file for each concern: `quorum_kept` and `quorum_lost` are the order of the questions with and without
//! quorum; `start`, `repair`, `restore` and `grow` answer them; `join` brings hosts into Kubernetes,
//! `remove` takes them out, `moved` gives them other addresses; `rebuild` makes the first one from a backup when all
//! are gone; `endpoints` updates whatever depends on them; `renew` is about certificates, `authority` about who signs
//! them; `tidy` is about what a restore leaves behind; `upgrade` only checks; `refuse` and `two_quorums` hold the safety rules.
//! `advice` says what to do next when a run only looks, `no_data` when only copies are left; `unfinished` continues an
//! interrupted restore, and `forecast` names a restore that a later round may need.

mod advice;
mod approve;
mod authority;
mod divergence;
mod early_warnings;
mod embedded;
mod endpoints;
mod forecast;
mod grow;
mod join;
mod loose_ends;
mod moved;
mod names;
mod no_data;
mod operator;
mod promote;
mod quorum_kept;
mod quorum_lost;
mod readdress;
mod rebuild;
mod refuse;
mod remedy;
mod remove;
mod renew;
mod repair;
mod restore;
mod seed;
mod space;
mod start;
mod tidy;
mod two_quorums;
mod unfinished;
mod unsafe_settings;
mod upgrade;

#[cfg(test)]
mod tests;

pub(super) use authority::strangers;
pub(crate) use forecast::restore_after;
pub use restore::RESTART_CONTROL_PLANE;
pub(crate) use unfinished::run_of_restore;

use super::decision::{
    Action, Decision, Diagnosis, EtcdDecision, EtcdPlaces, JoiningMember, Rebuilt, Refusal, Remedy,
    WantedCluster,
};
use super::diagnosis::diagnosis;
use super::etcd_view::EtcdView;
use super::goal::{Goal, Removal};
use super::kube::decision::KubeDecision;
use super::status::ClusterStatus;
use indexmap::IndexMap;

/// What brings a cluster back, whatever broke it.
pub(super) const PLAY: &str = "rrecover play recover-control-plane";

/// Decides from what was seen and what is wanted. Pure: no clock, no chance, no host is asked.
///
/// # Errors
/// A [`Refusal`] names the rule that forbids to go on, what was seen, and the way out.
pub fn decide(wanted: &WantedCluster, status: &ClusterStatus) -> Result<Decision, Box<Refusal>> {
    let view = EtcdView::new(wanted, status);
    if let Some(why) = rebuild::superseded(&view) {
        let mut decision = decide(&WantedCluster { snapshot: None, ..wanted.clone() }, status)?;
        // Whoever is asked has to know; else it is only said.
        let asks = !decision.confirm.is_empty();
        let said = if asks { &mut decision.confirm } else { &mut decision.warnings };
        said.push(why);
        return Ok(decision);
    }
    let diagnosis = diagnose(&view);
    let way = if view.split_brain() {
        Err(two_quorums::split_brain(&view))
    } else if let Err(refusal) = refuse::etcd_alone(&view)
        .and_then(|()| unsafe_settings::refuse_restarts(&view))
        .and_then(|()| refuse::unsupported(&view))
    {
        Err(refusal)
    } else {
        toward_goal(&view)
    };
    match possible(&view, way).and_then(|draft| refuse::outside_limit(&view, draft)) {
        Ok(mut draft) => {
            draft.etcd.stacked = view.stacked();
            let place = |host: &String| wanted.hosts.iter().position(|one| one.host == *host);
            draft.etcd.converge.sort_by_key(place);
            draft.etcd.places = places(&view, &draft.etcd);
            if view.operated() {
                operator::leave_to_operators(&mut draft);
            }
            let mut layout = status.layouts();
            for (host, layout) in &mut layout {
                // Earlier tasks of a run change them.
                layout.settings.clear();
                draft
                    .warnings
                    .extend(layout.disagreements.iter().map(|it| format!("{host}: {it}")));
            }
            let distribution = view.distribution.name().to_owned();
            Ok(Decision { distribution, layout, ..draft.decision(diagnosis) })
        }
        Err(refusal) => Err(Box::new(refusal.refusal(diagnosis))),
    }
}

/// What the run is for.
fn toward_goal(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    match &view.wanted.goal {
        Goal::Remove(removal) => {
            remove::decide(view, removal, DecisionBuilder::new(Action::Nothing))
        }
        Goal::Scale => join::workers(view),
        Goal::AddControlPlane => join::more_control_planes(view),
        Goal::GrowEtcd => join::more_members(view),
        Goal::Replace(removal) => {
            let more =
                if removal.only_etcd { join::more_members } else { join::more_control_planes };
            more(view).and_then(|draft| remove::decide(view, removal, draft))
        }
        Goal::Follow => {
            remove::decide(view, &Removal::default(), DecisionBuilder::new(Action::Nothing))
        }
        Goal::Promote(host) => promote::decide(view, host),
        Goal::RepairPeerUrls => readdress::decide(view),
        Goal::Move => moved::decide(view),
        Goal::RestartProxies => endpoints::proxies(view),
        Goal::Renew { .. } if view.operated() => Ok(operator::renew(view)),
        Goal::Renew { days } if view.embedded() => Ok(embedded::renew(view, *days)),
        Goal::Renew { days } => renew::decide(view, *days),
        Goal::Approve if view.operated() => operator::approve(view),
        Goal::Approve => approve::decide(view),
        Goal::ReplaceAuthority => authority::replace(view),
        Goal::RetireAuthority => authority::retire(view),
        Goal::Tidy => tidy::decide(view),
        Goal::CheckUpgrade => upgrade::decide(view),
        Goal::RollBack if view.wanted.snapshot.is_none() => Err(refuse::no_snapshot()),
        Goal::Recover | Goal::RollBack => recovery(view),
        Goal::Bootstrap => match rebuild::decide(view) {
            Ok(None) => recovery(view),
            Ok(Some(draft)) => Ok(draft),
            Err(refusal) => Err(refusal),
        },
    }
}

/// Judges what was seen, with every way on from it.
pub(super) fn diagnose(view: &EtcdView<'_>) -> Diagnosis {
    let mut diagnosis = diagnosis(view, advice::ways_out(view));
    if unfinished::is_in_place(view) {
        "etcd has no quorum: a restore is in place, and was not completed"
            .clone_into(&mut diagnosis.sentence);
    }
    diagnosis
}

/// Where etcd's files are on the hosts that leave, are restored or join, and on the one that these are like.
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

/// Refuses what does not fit how etcd is laid out on its hosts.
fn possible(
    view: &EtcdView<'_>,
    way: Result<DecisionBuilder, RefusalBuilder>,
) -> Result<DecisionBuilder, RefusalBuilder> {
    let way = match way {
        // A recovery has looked at that before it refused; what it starts is left to be looked at.
        Err(refusal) if view.wanted.goal == Goal::Recover => Err(refusal),
        way => refuse::another_installer(view, way),
    };
    let draft = refuse::data_elsewhere(view, way?)?;
    // "No changes needed" rests on what was seen.
    if draft.action == Action::Nothing {
        refuse::nothing_seen(view)?;
    }
    Ok(draft)
}

/// Brings etcd back, then the control planes.
fn recovery(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let draft = etcd_recovery(view)?;
    refuse::removed_unseen(view, &draft)?;
    join::control_planes(view, draft)
}

/// What a recovery does about etcd.
fn etcd_recovery(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    two_quorums::rival_leaders(view)?;
    let by_quorum = if view.quorum.present { quorum_kept::decide } else { quorum_lost::decide };
    let way = unfinished::restore(view).or_else(|| restore::as_named(view));
    unsafe_settings::remove_first(view, way.unwrap_or_else(|| by_quorum(view)))
}

/// What a recovery would decide if the operator wished otherwise.
fn wished(
    view: &EtcdView<'_>,
    change: impl FnOnce(&mut WantedCluster),
) -> Result<DecisionBuilder, RefusalBuilder> {
    let mut wanted = view.wanted.clone();
    wanted.unattended = false;
    change(&mut wanted);
    recovery(&EtcdView::new(&wanted, view.status))
}

/// A decision in the making.
struct DecisionBuilder {
    action: Action,
    etcd: EtcdDecision,
    kube: Option<KubeDecision>,
    /// Members of kubeadm's own etcd that come with their control planes, when those join.
    with_planes: Vec<JoiningMember>,
    rebuild: Vec<Rebuilt>,
    warnings: Vec<String>,
    confirm: Vec<String>,
}

impl DecisionBuilder {
    fn new(action: Action) -> Self {
        let etcd = EtcdDecision::default();
        Self {
            action,
            etcd,
            kube: None,
            with_planes: Vec::new(),
            rebuild: Vec::new(),
            warnings: Vec::new(),
            confirm: Vec::new(),
        }
    }

    fn warn(&mut self, text: impl Into<String>) {
        self.warnings.push(text.into());
    }

    fn decision(mut self, diagnosis: Diagnosis) -> Decision {
        self.etcd.action = Some(self.action);
        self.etcd.quorum = diagnosis.quorum;
        Decision {
            diagnosis,
            action: self.action,
            distribution: String::new(),
            etcd: self.etcd,
            kube: self.kube,
            rebuild: self.rebuild,
            layout: IndexMap::new(),
            warnings: self.warnings,
            confirm: self.confirm,
            losses: Vec::new(),
            may_follow: Vec::new(),
        }
    }
}

/// A refusal in the making.
struct RefusalBuilder {
    rule: &'static str,
    reason: String,
    evidence: Vec<String>,
    way_out: Vec<Remedy>,
}

impl RefusalBuilder {
    fn new(rule: &'static str, reason: impl Into<String>) -> Self {
        Self { rule, reason: reason.into(), evidence: Vec::new(), way_out: Vec::new() }
    }

    fn seen(mut self, evidence: impl IntoIterator<Item = String>) -> Self {
        self.evidence.extend(evidence);
        self
    }

    fn remedy(mut self, way: impl Into<Remedy>) -> Self {
        self.way_out.push(way.into());
        self
    }

    fn ways(mut self, ways: impl IntoIterator<Item = Remedy>) -> Self {
        self.way_out.extend(ways);
        self
    }

    fn refusal(self, diagnosis: Diagnosis) -> Refusal {
        Refusal {
            diagnosis,
            rule: self.rule.to_owned(),
            reason: self.reason,
            evidence: self.evidence,
            way_out: self.way_out.iter().map(ToString::to_string).collect(),
        }
    }
}
