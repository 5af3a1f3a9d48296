//! Runs the rounds of a recovery: probe, decide, guard, confirm, act, verify.
//!
//! A round that repairs hosts or starts members is followed by another round. An interrupted run also continues with a new
//! round, because the hosts hold all state between runs (`docs/decisions/0003-rounds.md`). All interaction with hosts
//! and the operator goes through [`Environment`], so that tests can run this loop on a simulated cluster.

mod verification;

use super::consent::{ended, needs_a_yes, refused, same_way};
use super::guarded::{Guarded, guarded};
use super::run::RunOptions;
use rrecover_base::error::{Failure, Kind};
use rrecover_decisions::before::Before;
use rrecover_decisions::decide::{CONTROLLERS, confirmed_off, decide, run_of_restore};
use rrecover_decisions::decision::{Action, DeadMember, Decision, Refusal, Verification};
use rrecover_decisions::guard::Guard;
use rrecover_decisions::judge::{Judge, NodeLeases};
use rrecover_diagnosis::chain::{Transaction, is_settling};
use rrecover_state::departure::Departure;
use rrecover_state::goal::Goal;
use rrecover_state::status::{ClusterStatus, EtcdHost, RunState};
use rrecover_state::wanted::{Consent, WantedCluster};

/// The maximum number of rounds. The worst case is: start members, start members with older data, recover, retry, and
/// add the hosts that are left.
const MOST_ROUNDS: usize = 5;
/// The maximum number of further rounds that repair hosts. One fault can hide the next.
const MOST_REPAIR_ROUNDS: usize = 10;

/// The round loop's interface to the hosts and the operator.
pub(super) trait Environment {
    /// Whether the run holds the lock.
    fn has_begun(&self) -> bool;
    /// Whether the run has started a plan, and so may have changed something.
    fn has_acted(&self) -> bool;
    fn notice(&self, message: &str);
    async fn observe(&mut self, wanted: &WantedCluster) -> Result<ClusterStatus, Failure>;
    /// Probes again under the lock. `earlier` is the last probe, unless the operator was asked since.
    async fn observe_again(
        &mut self,
        wanted: &WantedCluster,
        _earlier: Option<&ClusterStatus>,
    ) -> Result<ClusterStatus, Failure> {
        self.observe(wanted).await
    }
    /// Probes all hosts until `holds` is true, or the time for the cluster to settle has passed.
    async fn observe_result(
        &mut self,
        wanted: &WantedCluster,
        holds: impl Fn(&ClusterStatus) -> bool,
    ) -> Result<ClusterStatus, Failure>;
    /// Corrects the ports and addresses in `wanted`: an earlier round may have given a host its layout.
    fn adopt_layouts(&self, _wanted: &mut WantedCluster, _status: &ClusterStatus) {}
    /// Waits for an API server that may still be starting, if no decision is possible without one.
    async fn wait_for_api(
        &mut self,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
    ) -> Result<(), Failure>;
    /// Reports a round's probe result, and its decision or refusal.
    fn decided(&mut self, status: &ClusterStatus, decided: Result<&Decision, &Refusal>);
    /// Shows the decision. In the first round, also shows the plan.
    async fn show(&mut self, status: &ClusterStatus, decision: &Decision) -> Result<(), Failure>;
    /// Asks for confirmation unless `--yes` is set, and fails if it is denied. Returns whether a prompt was shown.
    async fn agree(
        &mut self,
        wanted: &WantedCluster,
        status: &ClusterStatus,
        decision: &Decision,
    ) -> Result<bool, Failure>;
    /// Takes the lock and starts the journal.
    async fn begin(&mut self, status: &ClusterStatus, decision: &Decision) -> Result<(), Failure>;
    /// Compiles and runs the plan for a decision.
    async fn act(&mut self, decision: &Decision) -> Result<Acted, Failure>;
    /// Clears the recorded step failures before the next round starts.
    fn forget_failure(&mut self);
    /// Uses each ready API server as a workload would, and describes what fails.
    async fn try_api_servers(&self, _status: &ClusterStatus) -> Vec<String> {
        Vec::new()
    }
    /// Creates a Deployment and deletes it again. Describes the failure if its pod has not run.
    async fn canary(&self, _wanted: &WantedCluster, _status: &ClusterStatus) -> Option<String> {
        None
    }
    /// Lists the nodes' Leases until `holds` is true for them, or the time to settle has passed; `None` if they cannot be read.
    async fn node_leases(
        &self,
        _status: &ClusterStatus,
        _holds: impl Fn(&NodeLeases) -> bool,
    ) -> Option<NodeLeases> {
        None
    }
    /// Deletes the cluster's keys and data from the hosts that have left it.
    async fn erase(&self, _departure: &Departure) {}
    /// Reports the result of verifying the cluster to the operator and the journal.
    fn verified(
        &mut self,
        wanted: &WantedCluster,
        status: &ClusterStatus,
        decision: &Decision,
        verification: Verification,
    );
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Acted {
    /// Every step succeeded.
    Done,
    /// A step failed, and no step is still running. Holds the exit code.
    Failed(u8),
    /// The run was interrupted, or a step may still be running. Holds the exit code.
    Stopped(u8),
}

/// The state of the round loop, from a run's first probe until it exits.
pub(super) struct Rounds<'e, E> {
    environment: &'e mut E,
    options: RunOptions,
    wanted: WantedCluster,
    status: ClusterStatus,
    before: Before,
    judge: Judge,
    /// The hosts that the operator has confirmed to be off at a question.
    confirmed_off: Vec<String>,
    /// The nodes' Leases right after the last change, if they could be read then.
    leases_at_change: Option<NodeLeases>,
    /// Whether a round has restored etcd.
    has_restored: bool,
    /// Checks decisions for data loss. `None` only in tests that simulate a recovery without this check.
    pub(super) guard: Option<Guard>,
}

impl<'e, E: Environment> Rounds<'e, E> {
    pub(super) fn new(
        environment: &'e mut E,
        options: RunOptions,
        wanted: WantedCluster,
        status: ClusterStatus,
    ) -> Self {
        let before = Before::new(&wanted, &status);
        let (judge, guard) = (Judge::new(&wanted, &status), Some(Guard::new(&wanted, &status)));
        Self {
            environment,
            options,
            wanted,
            status,
            before,
            judge,
            confirmed_off: Vec::new(),
            leases_at_change: None,
            has_restored: false,
            guard,
        }
    }

    /// Runs rounds until the cluster reaches the planned state or the run has to stop. Returns the exit code.
    pub(super) async fn run(mut self) -> Result<u8, Failure> {
        let mut rounds = 0;
        while rounds < MOST_ROUNDS + self.wanted.progress.repaired.len().min(MOST_REPAIR_ROUNDS) {
            if let Some(code) = self.round().await? {
                return Ok(code);
            }
            rounds += 1;
        }
        Err(Failure::new(
            Kind::Unverified,
            "the cluster keeps changing while it is being recovered",
        )
        .hint("find out what is changing the cluster, then run again"))
    }

    /// Runs one round. Returns the exit code, or `None` if another round follows.
    async fn round(&mut self) -> Result<Option<u8>, Failure> {
        self.environment.adopt_layouts(&mut self.wanted, &self.status);
        self.environment.wait_for_api(&self.wanted, &mut self.status).await?;
        let (begun, changed) = (self.environment.has_begun(), self.environment.has_acted());
        let decided = guarded(self.guard.as_mut(), &self.wanted, &self.status);
        let reported = decided.as_ref().map(|plan| &plan.decision).map_err(AsRef::as_ref);
        self.environment.decided(&self.status, reported);
        let mut plan = decided.map_err(|refusal| refused(&refusal, changed))?;
        self.environment.show(&self.status, &plan.decision).await?;
        if plan.decision.action == Action::Nothing {
            return self.end_as_it_is(&plan.decision).await;
        }
        let asked = needs_a_yes(&plan.decision)
            && self.environment.agree(&self.wanted, &self.status, &plan.decision).await?;
        if asked {
            self.confirmed_off.extend(confirmed_off(&self.wanted, &self.status, &plan.decision));
        }
        // `--yes` confirms only the first plan, including the data loss that the plan predicts for later rounds.
        if let Some(guard) = self.guard.as_mut().filter(|_| asked || !begun) {
            guard.agree(plan.losses.iter().chain(&plan.may_follow).cloned());
        }
        if !begun {
            self.environment.begin(&self.status, &plan.decision).await?;
        }
        if (asked || !begun) && !self.options.check {
            // A repair rests on the hosts' files, and a restore on etcd.
            let earlier =
                (!asked && plan.decision.action == Action::Restore).then_some(&self.status);
            self.status = self.environment.observe_again(&self.wanted, earlier).await?;
            let Some(now) = self.decide_again(&plan.decision, changed)? else {
                return Ok(None);
            };
            plan = now;
        }
        self.must_be_agreed(&plan, changed)?;
        self.act(&plan.decision).await
    }

    /// Decides again after taking the lock, because the cluster may have changed and only the displayed plan may run.
    /// If the decision differs, returns `None` to start a new round when nothing is left to do, the displayed plan only
    /// starts members, or `--yes` covers the new decision. Any other difference is an error.
    fn decide_again(
        &mut self,
        shown: &Decision,
        changed: bool,
    ) -> Result<Option<Guarded>, Failure> {
        let now = guarded(self.guard.as_mut(), &self.wanted, &self.status);
        let now = now.map_err(|refusal| refused(&refusal, changed))?;
        let action = now.decision.action;
        if same_way(shown, &now.decision) {
            Ok(Some(now))
        } else if action == Action::Nothing || shown.action == Action::Start {
            Ok(None)
        } else if self.options.yes && (action == shown.action || action == Action::Start) {
            self.environment
                .notice("the cluster has changed since it was probed, so a new plan is made");
            Ok(None)
        } else {
            Err(ended(changed, "the cluster changed since the plan was shown")
                .hint("run the same command again to see the new plan"))
        }
    }

    /// Fails if the plan would lose more data than the operator confirmed.
    fn must_be_agreed(&self, plan: &Guarded, changed: bool) -> Result<(), Failure> {
        let more = self.guard.iter().flat_map(|guard| guard.not_agreed(&plan.losses));
        let causes: Vec<String> = more.map(|loss| format!("the plan loses {loss}")).collect();
        if causes.is_empty() {
            return Ok(());
        }
        let failure = ended(changed, "refused (I-30): the plan now loses more data than confirmed");
        Err(Failure { causes, ..failure }.hint("run the same command again to see the new plan"))
    }

    async fn act(&mut self, decision: &Decision) -> Result<Option<u8>, Failure> {
        self.before.planned(decision, &self.status);
        self.has_restored |= decision.action == Action::Restore;
        match self.change(decision).await? {
            Acted::Failed(_) if decision.is_at_once() && self.was_taken_back().await? => {
                return Ok(None);
            }
            Acted::Failed(_) if self.has_newer_files(decision).await? => return Ok(None),
            Acted::Failed(code) | Acted::Stopped(code) => return Ok(Some(code)),
            Acted::Done => {}
        }
        if decision.etcd.salvage.is_some() {
            // A report cannot have been confirmed before its data is restored.
            self.wanted.consent.confirmed_repairs.retain(|name| name != CONTROLLERS);
        }
        if self.options.check {
            if decision.action.looks_again() {
                let message =
                    "the run would then probe the cluster again, and plan the remaining steps";
                self.environment.notice(message);
            }
            return Ok(Some(0));
        }
        if !decision.repairs.is_empty() {
            return Box::pin(self.check_repairs(decision)).await;
        }
        if decision.action.looks_again() || decision.etcd.is_held {
            self.status = self.environment.observe(&self.wanted).await?;
            let etcd = &decision.etcd;
            // Hosts that only had unsafe settings removed count as started too, so that this round is not repeated.
            let edited = etcd.unsafe_settings.keys().filter(|_| etcd.start.is_empty());
            self.wanted.progress.started.extend(etcd.start.iter().chain(edited).cloned());
            self.wanted.progress.has_completed_reset |= etcd.completes_reset();
            self.wanted
                .progress
                .rebuilt
                .extend(decision.rebuild.iter().map(|one| one.host.clone()));
            return Ok(None);
        }
        self.settle(decision).await?;
        Ok(if self.goes_on(decision) { None } else { Some(self.verify(decision).await) })
    }

    /// Carries out a decision, and lists the nodes' Leases before the first change and after each.
    async fn change(&mut self, decision: &Decision) -> Result<Acted, Failure> {
        if !self.environment.has_acted() && !self.options.check && self.judge.watches_nodes() {
            match self.environment.node_leases(&self.status, |_| true).await {
                Some(leases) => self.judge.note_leases(&leases),
                None => self.environment.notice(
                    "not checked: the nodes' Leases, which no API server listed; only the nodes' status is verified",
                ),
            }
        }
        let acted = self.environment.act(decision).await?;
        self.leases_at_change = None;
        if acted == Acted::Done && self.judge.expects_leases() {
            self.leases_at_change = self.environment.node_leases(&self.status, |_| true).await;
        }
        Ok(acted)
    }

    /// Waits until a round's repairs have taken effect, and rolls back those that did harm or cured nothing.
    ///
    /// # Errors
    /// Something that worked has stopped working. The run then ends, whether or not the rollback has brought it back.
    async fn check_repairs(&mut self, decision: &Decision) -> Result<Option<u8>, Failure> {
        let transaction = Transaction::new(&self.wanted, &self.status, &decision.repairs);
        self.wanted.progress.repaired.extend(decision.repairs.iter().cloned());
        let wanted = &self.wanted.clone();
        let is_unharmed = |status: &ClusterStatus| transaction.harm(wanted, status).is_empty();
        let has_settled =
            |status: &ClusterStatus| is_unharmed(status) && !is_settling(wanted, status);
        self.status = self.environment.observe_result(wanted, has_settled).await?;
        let harm = transaction.harm(wanted, &self.status);
        let repairs =
            transaction.rollback((wanted, &self.status), &harm, !has_settled(&self.status));
        let mut causes: Vec<String> = harm.values().cloned().collect();
        let mut outcome = "it cannot be rolled back automatically";
        if !repairs.is_empty() {
            for repair in &repairs {
                let why = harm.get(&repair.host).map_or("the fault is still the same", |it| it);
                self.environment.notice(&format!("{repair}, because {why}"));
            }
            let rollback = Decision { repairs, confirm: Vec::new(), ..decision.clone() };
            self.before.planned(&rollback, &self.status);
            if let Acted::Failed(code) | Acted::Stopped(code) = self.change(&rollback).await? {
                return Ok(Some(code));
            }
            self.status = self.environment.observe_result(wanted, is_unharmed).await?;
            let left = transaction.harm(wanted, &self.status);
            let is_probed =
                |host: &String| self.status.hosts.get(host).is_some_and(|it| it.kube().is_some());
            outcome = if left.is_empty() && harm.keys().all(is_probed) {
                "it was rolled back, and what worked before works again"
            } else {
                "what worked before is not confirmed to work after the rollback"
            };
            causes.extend(left.values().map(|it| format!("after the rollback, {it}")));
        }
        if harm.is_empty() {
            return Ok(None);
        }
        let failure =
            Failure::new(Kind::Unverified, format!("a repair made things worse; {outcome}"));
        Err(Failure { causes, ..failure }
            .hint("`rrecover diagnose` shows what is still broken; `rrecover undo` reverts the run's other repairs"))
    }

    /// Whether a recovery that has reached its planned state can do more: repair a host, or add one that the plan had
    /// to leave out. Or whether a replacement has only joined the new hosts so far. If so, prepares the next round.
    fn goes_on(&mut self, done: &Decision) -> bool {
        let mut wanted = WantedCluster {
            snapshot: None,
            consent: Consent { restore_from: None, ..self.wanted.consent.clone() },
            ..self.wanted.clone()
        };
        wanted.progress.started.extend(joining(done).cloned());
        if matches!(wanted.goal, Goal::Replace(_))
            && done.action != Action::Remove
            && joining(done).next().is_some()
        {
            self.wanted = wanted;
            return self.verification(done).holds;
        }
        let next = (wanted.goal == Goal::Recover && self.verification(done).holds)
            .then(|| decide(&wanted, &self.status));
        let Some(Ok(next)) = next else { return false };
        let is_new = |host: &String| joining(done).all(|joined| joined != host);
        let rejoins =
            |dead: &DeadMember| joining(&next).any(|host| dead.host.as_ref() == Some(host));
        let adds = joining(&next).any(is_new)
            && next.etcd.restore.is_none()
            && next.etcd.dead.iter().all(rejoins);
        let goes_on = adds || !next.repairs.is_empty();
        if goes_on {
            self.wanted = wanted;
        }
        goes_on
    }

    /// Whether the simultaneous restore of all members was rolled back because some members did not start.
    async fn was_taken_back(&mut self) -> Result<bool, Failure> {
        self.status = self.environment.observe(&self.wanted).await?;
        let mut hosts = self.status.hosts.values().filter_map(|host| host.etcd.as_ref());
        let undone = hosts.any(|etcd| etcd.marks.undone_by.as_ref() == Some(&self.wanted.run_id));
        if undone {
            self.environment.forget_failure();
            self.environment
                .notice("not all members started together, so the run probes the cluster again");
        }
        Ok(undone)
    }

    /// Whether a salvage has failed because the datastore wrote to its files before it was stopped.
    async fn has_newer_files(&mut self, decision: &Decision) -> Result<bool, Failure> {
        let Some(planned) = &decision.etcd.salvage else { return Ok(false) };
        self.status = self.environment.observe(&self.wanted).await?;
        let etcd = self.status.hosts.get(&planned.host).and_then(|host| host.etcd.as_ref());
        let now = etcd.and_then(|it| {
            it.stored.salvage.as_ref().filter(|it| !it.damage.is_empty())?.found.as_ref()
        });
        let is_newer = now.is_some_and(|it| it.fingerprint != planned.salvaged.fingerprint);
        if is_newer {
            self.environment.forget_failure();
            self.environment.notice(
                "the datastore is stopped now, so the run salvages a new copy of its files",
            );
        }
        Ok(is_newer)
    }
}

/// Returns the hosts that a decision adds to etcd or Kubernetes.
fn joining(decision: &Decision) -> impl Iterator<Item = &String> {
    let nodes = decision.kube.iter().flat_map(|kube| &kube.joining).map(|node| &node.host);
    decision.etcd.joining.iter().map(|member| &member.host).chain(nodes)
}

/// Makes this run continue an unfinished run, if there is one, and returns the notice for the operator.
///
/// An interrupted restore continues under its original run ID, because that ID is part of the file names on the hosts
/// and of the new cluster's token.
pub(super) fn succeed_unfinished(
    status: &ClusterStatus,
    wanted: &mut WantedCluster,
) -> Option<String> {
    let hosts = status.hosts.values().filter_map(|host| host.etcd.as_ref());
    let unfinished = status.unfinished_run();
    wanted.progress.resumes |= unfinished.is_some() || hosts.clone().any(|etcd| etcd.marks.locked);
    wanted.progress.interrupted_run =
        unfinished.filter(|mark| mark.state != RunState::Failed).map(|mark| mark.run.clone());
    let swapping = hosts.filter_map(EtcdHost::cut_off_run).map(str::to_owned);
    let runs = swapping.chain(run_of_restore(wanted, status));
    let Some(run) = runs.filter(|run| ulid::Ulid::from_string(run).is_ok()).max() else {
        return unfinished.map(ToString::to_string);
    };
    wanted.run_id = run;
    Some(format!("run {} was interrupted; this run continues it", wanted.run_id))
}
