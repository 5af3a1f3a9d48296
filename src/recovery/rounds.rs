//! The rounds of a recovery: observe, decide, plan, act, verify.
//!
//! A round that starts stopped members is followed by another look; so is a run that was cut off,
//! because nothing is remembered that the hosts do not show (`docs/decisions/0003-rounds.md`).

use super::active_run::{ActiveRun, Begin};
use super::consent::{ended, needs_a_yes, same_way};
use super::run::Run;
use super::wanted::agreed;
use crate::cluster::decide::RESTART_CONTROL_PLANE;
use crate::cluster::decision::{Action, Decision, Refusal, Verdict, WantedCluster};
use crate::cluster::kube::judge::judge;
use crate::cluster::status::{ClusterStatus, EtcdHost};
use crate::cluster::{decide, verify};
use crate::error::{Failure, Kind};
use crate::event::Event;
use crate::exec::RunOutcome;
use crate::transport::Pool;
use serde_json::json;
use std::sync::Arc;

/// One look and start, one more for members that hold older data, and the recovery itself.
const MOST_ROUNDS: usize = 4;

impl Run {
    /// Rounds until the cluster is what was promised, or nothing more may be done.
    pub(super) async fn rounds(
        &mut self,
        mut wanted: WantedCluster,
        pool: &Arc<Pool>,
    ) -> Result<u8, Failure> {
        self.options.yes |= self.session.skips_confirmation(&wanted)?;
        wanted.unattended = self.options.yes;
        agreed(&wanted)?;
        let mut status = self.first_look(pool, &wanted).await?;
        if let Some(state) = &self.state {
            state.must_be_outside(&status)?;
        }
        self.continue_cut_off(&status, &mut wanted);
        let mut active: Option<ActiveRun> = None;
        for _ in 0..MOST_ROUNDS {
            let round = self.round(pool, &wanted, &mut status, &mut active).await;
            match round {
                Ok(Next::Look(done)) => {
                    wanted.started.extend(done.started);
                    wanted.rebuilt.extend(done.rebuilt);
                }
                Ok(Next::End(outcome, code)) => {
                    return match active {
                        Some(active) => active.finish(&outcome, code).await,
                        None => Ok(self.finish_unchanged(&outcome, code)),
                    };
                }
                Err(failure) => {
                    if let Some(active) = active {
                        active.abandon(&failure).await;
                    }
                    return Err(failure);
                }
            }
        }
        let failure = Failure::new(
            Kind::Unverified,
            "the cluster keeps changing while it is being recovered",
        )
        .hint("find out what changes it, then run again; nothing was restored");
        if let Some(active) = active {
            active.abandon(&failure).await;
        }
        Err(failure)
    }

    async fn round(
        &mut self,
        pool: &Arc<Pool>,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
        active: &mut Option<ActiveRun>,
    ) -> Result<Next, Failure> {
        self.wait_for_api(pool, wanted, status).await?;
        let mut decision = self.decide(wanted, status, active.is_some())?;
        if decision.action == Action::Nothing {
            return self.end_as_it_is(pool, wanted, &decision, status, active).await;
        }
        let mut plan = self.compile(Some(&decision))?;
        let begins = active.is_none();
        let asks = needs_a_yes(&decision);
        if begins {
            if asks {
                self.not_locked(pool, &reached(status)).await?;
            }
            self.operator.plan(&plan);
        }
        self.operator.decision(&decision, begins);
        let asked = asks && self.agree(pool, wanted, status, &decision, !begins).await?;
        if begins {
            let lock_hosts = reached(status);
            let known = Some(&decision);
            *active = Some(ActiveRun::begin(Begin { run: self, pool, lock_hosts, known }).await?);
        }
        if (begins || asked) && !self.options.check {
            let Some(now) = self.look_again(pool, wanted, status, &decision, !begins).await? else {
                return Ok(Next::Look(Done::default()));
            };
            decision = now;
            plan = self.compile(Some(&decision))?;
        }
        let Some(act) = active.as_mut() else {
            return Err(Failure::new(Kind::Usage, "the run did not begin"));
        };
        act.decided(&decision)?;
        let outcome = act.run(&plan).await?;
        if outcome.failure().is_some() {
            if decision.is_at_once() && self.takes_back(pool, wanted, status, act).await? {
                return Ok(Next::Look(Done::default()));
            }
            return Ok(Next::End(outcome.clone(), outcome.exit_code()));
        }
        if self.options.check {
            if decision.action.looks_again() {
                self.notice(
                    "the run would then look at the cluster again, and decide what is left to do",
                );
            }
            return Ok(Next::End(outcome, 0));
        }
        if decision.action.looks_again() {
            *status = self.session.observe(pool, wanted).await?;
            let rebuilt = decision.rebuild.into_iter().map(|one| one.host).collect();
            return Ok(Next::Look(Done { started: decision.etcd.start, rebuilt }));
        }
        let holds = |status: &ClusterStatus| verify(&decision, status, wanted).holds;
        *status = self.session.observe_result(pool, wanted, holds).await?;
        let code = self.verify(&decision, status, wanted, active.as_ref());
        Ok(Next::End(outcome, code))
    }

    /// The round in which nothing is left to do.
    async fn end_as_it_is(
        &self,
        pool: &Arc<Pool>,
        wanted: &WantedCluster,
        decision: &Decision,
        status: &mut ClusterStatus,
        active: &mut Option<ActiveRun>,
    ) -> Result<Next, Failure> {
        self.operator.decision(decision, false);
        self.settle(pool, wanted, decision, status).await?;
        if active.is_none() && wanted.resumes {
            // Its end takes the dead run's lock away, and leaves nothing to resume.
            let begin =
                Begin { run: self, pool, lock_hosts: reached(status), known: Some(decision) };
            match ActiveRun::begin(begin).await {
                Ok(begun) => *active = Some(begun),
                // The restore that was asked for is another run's, which may not be over.
                Err(failure) if wanted.snapshot.is_some() && wanted.backup.is_none() => {
                    return Err(failure);
                }
                Err(failure) => self.notice(&failure.message),
            }
        }
        let outcome = active.as_ref().map(ActiveRun::outcome).unwrap_or_default();
        Ok(Next::End(outcome, self.verify(decision, status, wanted, active.as_ref())))
    }

    /// Whether members that were restored together did not start together, and have their old data again.
    async fn takes_back(
        &self,
        pool: &Arc<Pool>,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
        act: &mut ActiveRun,
    ) -> Result<bool, Failure> {
        let outcome = act.outcome();
        if outcome.interrupted || !outcome.unknown.is_empty() {
            return Ok(false);
        }
        *status = self.session.observe(pool, wanted).await?;
        let mut hosts = status.hosts.values().filter_map(|host| host.etcd.as_ref());
        let undone = hosts.any(|etcd| etcd.undone_by.as_ref() == Some(&wanted.run_id));
        if undone {
            act.again();
            self.notice("not all members started together, so the run looks at the cluster again");
        }
        Ok(undone)
    }

    /// Decides anew under the lock: while the operator read and while another run ended, the cluster
    /// may have changed, and only what was shown may be done. `None` when what was to be done came by itself, members were
    /// to be started, after which everything is decided anew anyway, or `--yes` was given.
    async fn look_again(
        &self,
        pool: &Arc<Pool>,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
        shown: &Decision,
        changed: bool,
    ) -> Result<Option<Decision>, Failure> {
        *status = self.session.observe(pool, wanted).await?;
        match decide(wanted, status) {
            Ok(decision) if same_way(shown, &decision) => Ok(Some(decision)),
            Ok(now) if now.action == Action::Nothing || shown.action == Action::Start => Ok(None),
            // Nobody has read the plan, but `--yes` was meant for nothing worse.
            Ok(now)
                if self.options.yes
                    && (now.action == shown.action || now.action == Action::Start) =>
            {
                self.notice(
                    "the cluster has changed since the first look, so the run decides anew",
                );
                Ok(None)
            }
            Ok(_) => Err(ended(changed, "the cluster changed since the plan was shown")
                .hint("run the same command again to see the new plan")),
            Err(refusal) => Err(Self::refused(&refusal, changed)),
        }
    }

    /// Judges. A refusal ends the run; what it changed before is said.
    pub(super) fn decide(
        &self,
        wanted: &WantedCluster,
        status: &ClusterStatus,
        changed: bool,
    ) -> Result<Decision, Failure> {
        self.operator.send(Event::Observed { status: json!(status) });
        match decide(wanted, status) {
            Ok(decision) => {
                self.operator.send(Event::Decided { decision: json!(decision) });
                Ok(decision)
            }
            Err(refusal) => {
                self.operator.diagnosis(&refusal.diagnosis);
                Err(Self::refused(&refusal, changed))
            }
        }
    }

    fn refused(refusal: &Refusal, changed: bool) -> Failure {
        let mut failure = ended(changed, format!("refused ({}): {}", refusal.rule, refusal.reason));
        failure.causes.clone_from(&refusal.evidence);
        failure.hints.extend(refusal.way_out.iter().cloned());
        failure
    }

    /// Compares what is seen now with what was promised; success comes only from here.
    fn verify(
        &self,
        decision: &Decision,
        after: &ClusterStatus,
        wanted: &WantedCluster,
        active: Option<&ActiveRun>,
    ) -> u8 {
        let verification = verify(decision, after, wanted);
        let mut findings = verification.findings.clone();
        if verification.holds {
            let diagnosis = &verification.diagnosis;
            findings.push(diagnosis.sentence.clone());
            findings.extend(judge(wanted, after).map(|kubernetes| kubernetes.sentence));
            // The plan may leave something that only the operator can do.
            if diagnosis.verdict != Verdict::Ok || !diagnosis.ways.is_empty() {
                findings.push(format!("next: {}", diagnosis.next));
            }
            if decision.warnings.iter().any(|warning| warning.ends_with(RESTART_CONTROL_PLANE)) {
                findings.push(format!("next: {RESTART_CONTROL_PLANE}"));
            }
        }
        let event = Event::Verified { holds: verification.holds, findings };
        if let Some(active) = active {
            active.note(&event);
        }
        self.operator.send(event);
        if verification.holds {
            return 0;
        }
        self.notice("`rrecover diagnose` says what is wrong, and what to do next");
        Kind::Unverified.exit_code()
    }

    /// A run that was killed while it put restored data in place is continued under its own id:
    /// the names of what lies on the host, and the new cluster's token, hold that id.
    pub(super) fn continue_cut_off(&mut self, status: &ClusterStatus, wanted: &mut WantedCluster) {
        let hosts = status.hosts.values().filter_map(|host| host.etcd.as_ref());
        // With two etcds, the part about the first takes the lock away.
        self.resumes |= hosts.clone().any(|etcd| etcd.locked);
        wanted.resumes = self.resumes;
        let runs = hosts.filter_map(EtcdHost::cut_off_run);
        let newest = runs.filter(|run| ulid::Ulid::from_string(run).is_ok()).max();
        if let Some(run) = newest {
            self.notice(&format!("run {run} was interrupted; this run continues it"));
            run.clone_into(&mut self.session.run_id);
            run.clone_into(&mut wanted.run_id);
        }
    }

    pub(super) fn notice(&self, message: &str) {
        self.operator.send(Event::Notice { message: message.to_owned() });
    }

    fn finish_unchanged(&self, outcome: &RunOutcome, code: u8) -> u8 {
        self.operator.send(Event::RunFinished { stats: outcome.stats.clone(), exit_code: code });
        code
    }
}

/// What follows a round.
enum Next {
    /// Members were started, hosts were made from a backup, or members could not be restored together: look and decide
    /// again.
    Look(Done),
    /// The run is over.
    End(RunOutcome, u8),
}

/// Hosts that a round has done something to which is not to be done again.
#[derive(Default)]
struct Done {
    started: Vec<String>,
    rebuilt: Vec<String>,
}

/// The hosts that can hold the lock.
fn reached(status: &ClusterStatus) -> Vec<String> {
    let seen = status.hosts.iter().filter(|(_, host)| host.etcd.is_some());
    seen.map(|(name, _)| name.clone()).collect()
}
