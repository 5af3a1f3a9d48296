//! Lists the safety rules that can refuse a run, in the order in which they are checked.
//!
//! A decision passes through several [`Stage`]s. At each stage, its rules run from top to bottom until one refuses. A
//! planner refuses only what it cannot plan, such as a restore without a source.

use super::draft::{self, DecisionBuilder, RefusalBuilder};
use super::{
    divergence, external_etcd, join_address, limit, no_data, refuse, split_brain, unlisted,
    unsafe_settings,
};
use Check::{Outcome, Plan, State};
use Stage::{
    Decided, EtcdRecovered, Goal, MembersPlanned, NamedRestore, Quorum, Rebuild, Recovery, Repair,
    Restore, RollBack,
};
use rrecover_diagnosis::etcd_view::EtcdView;

/// All rules, each with the stages at which it runs. `docs/reference/rules.md` explains their refusal codes.
const RULES: &[(Check, &[Stage])] = &[
    (State(split_brain::split_brain), &[Goal]),
    (State(refuse::etcd_alone), &[Goal]),
    (State(unsafe_settings::refuse_restarts), &[Goal]),
    (State(refuse::unsupported), &[Goal]),
    (State(refuse::no_snapshot), &[Goal]),
    (State(external_etcd::is_listed), &[Recovery, Rebuild]),
    (State(split_brain::second_cluster), &[Recovery]),
    (State(split_brain::rival_leaders), &[Recovery]),
    (State(refuse::unasked_rollback), &[RollBack]),
    (State(refuse::partition), &[Quorum, RollBack]),
    (State(refuse::denied_members), &[Quorum]),
    (State(refuse::declared_but_healthy), &[Quorum]),
    (State(divergence::undecided), &[Repair]),
    (State(refuse::unhealthy), &[Repair]),
    (State(refuse::nothing_seen), &[Restore, Rebuild]),
    (State(refuse::denied), &[Restore, NamedRestore, RollBack, Rebuild]),
    (State(no_data::all_mounted), &[Restore, Rebuild]),
    (State(refuse::led), &[Restore]),
    (State(refuse::fixable), &[Restore]),
    (State(refuse::unseen_members), &[Restore, RollBack]),
    (State(refuse::unseen_hosts), &[NamedRestore]),
    (State(refuse::alive_without_ssh), &[Restore, NamedRestore, RollBack]),
    (State(unlisted::still_running), &[Restore, NamedRestore, RollBack, Rebuild]),
    (State(unlisted::peers_of_source), &[NamedRestore]),
    (Outcome(refuse::another_installer), &[MembersPlanned, Decided]),
    (Plan(refuse::denied_in_repair), &[MembersPlanned]),
    (Plan(refuse::removed_unseen), &[EtcdRecovered]),
    (Plan(refuse::data_elsewhere), &[Decided]),
    (Plan(join_address::certified), &[Decided]),
    (Plan(refuse::nothing_to_do_unseen), &[Decided]),
    (Plan(limit::outside_limit), &[Decided]),
];

/// A point in a decision at which rules are checked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// Before planning starts, whatever the goal.
    Goal,
    /// Before hosts are rebuilt from a backup.
    Rebuild,
    /// Before a recovery of etcd.
    Recovery,
    /// Before stopped members are started in a cluster that has quorum.
    Quorum,
    /// Before members are removed from or added to a cluster that has quorum and no member to start.
    Repair,
    /// Before a snapshot is restored over a cluster that has quorum.
    RollBack,
    /// Before a restore, when quorum is lost and starting members would not regain quorum.
    Restore,
    /// Before a restore from the host that `rr_restore_from` names.
    NamedRestore,
    /// After a repair or a restore is planned.
    MembersPlanned,
    /// After the etcd steps of a recovery are planned, and before the Kubernetes steps.
    EtcdRecovered,
    /// After everything is planned, whatever the goal.
    Decided,
}

type Passed = Result<(), RefusalBuilder>;

enum Check {
    /// Checks the probed state of the cluster.
    State(fn(&EtcdView<'_>) -> Passed),
    /// Checks the plan. The check is skipped if the planner refused.
    Plan(fn(&EtcdView<'_>, &DecisionBuilder) -> Passed),
    /// Checks the plan, or receives `None` if the planner refused. This check's refusal overrides the planner's.
    Outcome(fn(&EtcdView<'_>, Option<&DecisionBuilder>) -> Passed),
}

/// Runs the rules of `stage` before planning, and returns the first refusal.
pub(super) fn before(stage: Stage, view: &EtcdView<'_>) -> Passed {
    check(stage, view, None)
}

/// Runs the rules of `stage` after planning. Returns the first refusal, or else `outcome` unchanged.
pub(super) fn after(stage: Stage, view: &EtcdView<'_>, outcome: draft::Outcome) -> draft::Outcome {
    // A refused recovery was already checked at an earlier stage, which gave a more specific reason.
    if stage == Decided
        && outcome.is_err()
        && view.wanted.goal == rrecover_state::goal::Goal::Recover
    {
        return outcome;
    }
    check(stage, view, outcome.as_ref().ok()).and(outcome)
}

fn check(stage: Stage, view: &EtcdView<'_>, plan: Option<&DecisionBuilder>) -> Passed {
    let mut rules = RULES.iter().filter(|(_, stages)| stages.contains(&stage));
    rules.try_for_each(|(check, _)| match check {
        State(rule) => rule(view),
        Plan(rule) => plan.map_or(Ok(()), |plan| rule(view, plan)),
        Outcome(rule) => rule(view, plan),
    })
}
