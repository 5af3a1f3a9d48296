//! Implements the `plan` and `play` operations of a run.

use super::active_run::{ActiveRun, Begin};
use super::consent::{Question, interrupted, left_before, refused};
use super::guarded::guarded;
use super::judged::Before;
use super::live::DIAGNOSE;
use super::preflight::Planned;
use super::run::Run;
use rrecover_base::error::{Failure, Kind};
use rrecover_decisions::guard::Guard;
use rrecover_playbook::event::Event;
use rrecover_playbook::plan::{Plan, PlannedTask};
use rrecover_report::may_run;
use rrecover_ssh::Pool;
use rrecover_state::kube::activity::Canary;
use rrecover_state::wanted::WantedCluster;
use std::sync::Arc;

impl Run {
    /// Probes the cluster, makes a decision and prints the plan.
    pub async fn plan(&mut self) -> Result<(), Failure> {
        self.ask()?;
        // Creating the pool registers the passwords with the redactor, so that the plan does not show them.
        let pool = Arc::new(self.session.pool()?);
        self.plan_on(pool).await
    }

    /// Like [`Self::plan`], with an existing connection pool.
    pub(super) async fn plan_on(&mut self, pool: Arc<Pool>) -> Result<(), Failure> {
        let Some(goal) = self.goal.clone() else {
            self.need_hosts_of_plays()?;
            let plan = self.compile(None)?;
            self.operator.plan(&plan);
            return Ok(());
        };
        let planned = Box::pin(self.plan_parts(&goal, &pool)).await;
        pool.close().await;
        planned
    }

    /// Shows the decision and the plan for one etcd cluster.
    pub(super) async fn plan_one(
        &mut self,
        mut wanted: WantedCluster,
        pool: &Pool,
    ) -> Result<(), Failure> {
        let status = self.first_look(pool, &mut wanted).await?;
        self.succeed_unfinished(&status, &mut wanted);
        let decided = guarded(Some(&mut Guard::new(&wanted, &status)), &wanted, &status)
            .map(|plan| plan.decision);
        self.report(&status, decided.as_ref().map_err(AsRef::as_ref));
        let decision = decided.map_err(|refusal| refused(&refusal, false))?;
        let plan = self.compile(Some(&decision))?;
        self.preflight(pool, Planned { plan: &plan, decision: &decision, status: &status }, false)
            .await?;
        self.operator.plan(&plan);
        self.operator.decision(&decision, true);
        self.tell_loss(pool, &status, &decision).await;
        Ok(())
    }

    /// Runs the playbooks and returns the exit code.
    pub async fn play(&mut self) -> Result<u8, Failure> {
        self.ask()?;
        let pool = Arc::new(self.session.pool()?);
        self.play_on(pool).await
    }

    /// Like [`Self::play`], with an existing connection pool.
    pub(super) async fn play_on(&mut self, pool: Arc<Pool>) -> Result<u8, Failure> {
        let (begun, operator) = (Arc::clone(&self.begun), Arc::clone(&self.operator));
        let run = Box::pin(async {
            match self.goal.clone() {
                Some(goal) => Box::pin(self.recover(&goal, &pool)).await,
                None => self.run_plain(&pool).await,
            }
        });
        let result = tokio::select! {
            biased;
            result = run => result,
            () = left_before(&begun, &*operator) => Err(interrupted(false)),
        };
        pool.close().await;
        result
    }

    /// Runs playbooks that have no `decide:` goal. They run once, without recovery rounds.
    async fn run_plain(&mut self, pool: &Arc<Pool>) -> Result<u8, Failure> {
        self.need_hosts_of_plays()?;
        let mut plan = self.compile(None)?;
        let built_in = self.playbooks.iter().all(|playbook| playbook.directory.is_none());
        let mut before = None;
        if built_in && !destructive_tasks(&plan).is_empty() && !self.brings_fault_back {
            before = Box::pin(self.look_before(pool)).await?;
            plan = self.compile(None)?;
        }
        let destructive = destructive_tasks(&plan);
        let mut before = before.filter(|_| !destructive.is_empty() && !self.options.check);
        let lock_hosts =
            if destructive.is_empty() { Vec::new() } else { self.session.control_plane() };
        if !destructive.is_empty() {
            self.not_locked(pool, &lock_hosts).await?;
            self.operator.propose(&plan, None, true);
            self.remarks.iter().for_each(|remark| self.notice(remark));
            if before.as_ref().is_some_and(Before::has_nodes) {
                self.notice(&format!("check: {}", Canary::PLANNED));
            }
            let mut about = vec!["Run these destructive tasks?".to_owned()];
            // Built-in playbooks have tasks for every distribution, so the prompt lists only those that may run.
            let named = destructive.iter().filter(|task| !built_in || may_run(task));
            about.extend(named.map(|task| format!("  - {}", task.name)));
            self.confirm(Question { about, changed: false, unattended: None }).await?;
        }
        let begin = Begin { run: self, pool, lock_hosts, known: None };
        let mut active = ActiveRun::begin(begin).await?;
        if let Some(before) = &mut before {
            before.note_leases(pool).await;
        }
        let outcome = active.run(&plan).await?;
        let findings = match before.filter(|_| outcome.exit_code() == 0) {
            Some(before) => Box::pin(self.worse(pool, &before)).await,
            None => Vec::new(),
        };
        if findings.is_empty() {
            return active.finish(&outcome, outcome.exit_code()).await;
        }
        let event = Event::Verified {
            holds: false,
            findings: [findings, vec![DIAGNOSE.to_owned()]].concat(),
        };
        active.note(&event);
        self.operator.send(event);
        active.finish(&outcome, Kind::Unverified.exit_code()).await
    }
}

/// Returns the destructive tasks of the plays that may have hosts.
fn destructive_tasks(plan: &Plan) -> Vec<&PlannedTask> {
    let plays =
        plan.plays.iter().filter(|it| !it.batches.is_empty() || it.undecided_hosts.is_some());
    let tasks = plays.flat_map(|play| play.tasks().into_iter().chain(&play.handlers));
    tasks.filter(|task| task.destructive).collect()
}
