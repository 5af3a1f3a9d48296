//! Manages the journal, the lock and the task runner while a run changes hosts.

use super::claim::Claim;
use super::fence::Fence;
use super::journal::{end, unwritable};
use super::last_run::Marker;
use super::operator::Operator;
use super::routes::Routes;
use super::run::{Run, cluster};
use super::session::Session;
use super::variables::Current;
use rrecover_base::error::{Failure, Kind};
use rrecover_decisions::decision::Decision;
use rrecover_playbook::event::{Event, VERSION};
use rrecover_playbook::exec::{Cancel, Level, Options, RunOutcome, Runner, Services};
use rrecover_playbook::journal::{Checkpoint, JournalError, Record};
use rrecover_playbook::plan::{Plan, view};
use rrecover_ssh::{Pool, RunAs};
use serde_json::json;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::task::JoinSet;

pub(super) struct Begin<'b> {
    pub run: &'b Run,
    pub pool: &'b Arc<Pool>,
    pub lock_hosts: Vec<String>,
    /// The recovery decision; `None` if the playbooks have no `decide:` goal.
    pub known: Option<&'b Decision>,
}

/// A run that is changing hosts, or simulating the changes in check mode.
pub(super) struct ActiveRun {
    runner: Runner,
    claim: Claim,
    /// Records the run's state on the hosts; `None` if the playbooks have no `decide:` goal or the run holds no lock.
    marker: Option<Marker>,
    events: Arc<dyn Operator>,
    variables: Arc<Current>,
    outcome: RunOutcome,
    run_id: String,
    /// Background tasks, which are aborted when the run is dropped.
    _companions: JoinSet<()>,
}

impl ActiveRun {
    /// Takes the lock and starts the journal. In check mode neither is written.
    pub(super) async fn begin(begin: Begin<'_>) -> Result<Self, Failure> {
        let Begin { run, pool, lock_hosts, known } = begin;
        let cancel = Cancel::default();
        run.begun.store(true, Ordering::Relaxed);
        let operator = Arc::clone(&run.operator);
        let mut companions = JoinSet::new();
        companions.spawn(async move { operator.watch().await });
        companions.spawn(listen(cancel.clone(), Arc::clone(&run.operator)));
        let run_id = run.session.run_id.clone();
        let redactor = Arc::new(run.session.redactor.clone());
        let check = run.options.check;
        let claim = Claim::take(run, pool, &lock_hosts).await?;
        run.decrypted.iter().for_each(|remover| remover.keep());
        let Claim { journal, lock, .. } = &claim;
        let run_dir =
            journal.as_ref().map_or_else(PathBuf::new, |journal| journal.directory().to_owned());
        let routes = Arc::new(Routes::new(
            Arc::clone(pool),
            run.session.targets(),
            run.session.redactor.clone(),
            lock.as_ref().map(Fence::of),
        ));
        let variables = Arc::new(Current::new(run.known(known)?, Arc::clone(&routes)));
        let services = Services {
            hosts: routes,
            variables: Arc::clone(&variables) as Arc<_>,
            journal: journal.clone(),
            events: Arc::clone(&run.operator) as Arc<_>,
            redactor,
            cancel,
        };
        let options = Options { stop_on_failure: known.is_some(), run_dir, ..options(run) };
        run.operator.send(Event::RunStarted {
            version: VERSION,
            run: run_id.clone(),
            playbooks: run.selection.playbooks.clone(),
            check,
        });
        let marker =
            lock.as_ref().zip(run.goal.as_ref()).map(|(lock, goal)| Marker::new(pool, lock, goal));
        Ok(Self {
            marker,
            runner: Runner::new(services, options),
            claim,
            events: Arc::clone(&run.operator),
            variables,
            outcome: RunOutcome::default(),
            run_id,
            _companions: companions,
        })
    }

    /// Records the decision in the journal, and exposes it to playbooks as `cluster`.
    pub(super) fn decided(&self, decision: &Decision, session: &Session) -> Result<(), Failure> {
        self.variables.decided(cluster(decision, session));
        match &self.claim.journal {
            Some(journal) => {
                journal.append(Record::Decided { decision: json!(decision) }).map_err(unwritable)
            }
            None => Ok(()),
        }
    }

    /// Runs a plan. The plan's hash is written to the journal before the first step starts.
    pub(super) async fn run(&mut self, plan: &Plan) -> Result<RunOutcome, Failure> {
        if let Some(journal) = &self.claim.journal {
            journal.plan(&view(plan)).map_err(unwritable)?;
        }
        if let Some(marker) = &mut self.marker {
            marker.start().await;
        }
        self.outcome = self.runner.run(plan).await;
        rrecover_steps::background::cancel(&self.run_id).await;
        Ok(self.outcome.clone())
    }

    /// Clears the recorded step failures before the next round starts.
    pub(super) fn again(&mut self) {
        self.outcome = self.runner.again();
    }

    pub(super) fn outcome(&self) -> RunOutcome {
        self.outcome.clone()
    }

    /// Writes lines to the journal only.
    pub(super) async fn record(&self, lines: &[String]) -> Result<(), Failure> {
        let Some(journal) = &self.claim.journal else { return Ok(()) };
        for line in lines {
            journal.append(Record::Notice { message: line.clone() }).map_err(unwritable)?;
        }
        journal.sync().await.map_err(unwritable)
    }

    /// Records a verification result in the journal.
    pub(super) fn note(&self, event: &Event) {
        if let (Some(journal), Event::Verified { holds, findings }) = (&self.claim.journal, event) {
            // A failed journal write does not invalidate the verification.
            let _ = journal.append(Record::Verified { holds: *holds, findings: findings.clone() });
        }
    }

    /// Closes the journal and releases the lock.
    pub(super) async fn finish(mut self, outcome: &RunOutcome, code: u8) -> Result<u8, Failure> {
        let written = self.write_end(outcome, code).await;
        if outcome.unknown.is_empty() {
            self.unlock(written.is_ok(), code).await;
        } else if self.claim.lock.is_some() {
            let message =
                "the lock stays in place: a step may still be running on a host".to_owned();
            self.events.send(Event::Notice { message });
        }
        self.claim.revoke().await;
        written.map_err(unwritable)?;
        self.events.send(Event::RunFinished { stats: outcome.stats.clone(), exit_code: code });
        if let Some(kind) = outcome.failure().filter(|_| self.claim.journal.is_some()) {
            let again = if kind == Kind::Interrupted {
                "run `rrecover resume` to continue"
            } else {
                "run the same command again to continue from the current state"
            };
            let message = format!("{again}; `rrecover runs show {}` lists every step", self.run_id);
            self.events.send(Event::Notice { message });
        }
        // Skips the undo hint after an interruption, so that the output ends with the `resume` command.
        if let Some(journal) = self.claim.journal.as_ref().filter(|_| !outcome.interrupted)
            && let Some(line) = super::undo::last_line(journal.directory())
        {
            self.events.last_line(&line);
        }
        Ok(code)
    }

    async fn write_end(&self, outcome: &RunOutcome, code: u8) -> Result<(), JournalError> {
        let Some(journal) = &self.claim.journal else { return Ok(()) };
        // If an earlier journal write failed, the run is left unfinished so that it can be resumed.
        journal.sync().await?;
        let stats = outcome.stats.clone();
        journal.append(Record::RunFinished { stats, exit_code: code })?;
        journal.sync().await
    }

    /// Closes the journal and releases the lock after a failure that stops the run.
    pub(super) async fn abandon(mut self, failure: &Failure) {
        let exit_code = failure.kind.exit_code();
        if let Some(journal) = &self.claim.journal {
            end(journal, failure, self.outcome.stats.clone()).await;
        }
        self.unlock(true, exit_code).await;
        self.claim.revoke().await;
        self.events.send(Event::RunFinished { stats: self.outcome.stats.clone(), exit_code });
    }

    /// Releases the lock. Stores a closed journal's final hash on the hosts, to reveal later edits of the journal.
    async fn unlock(&mut self, ended: bool, exit_code: u8) {
        if let Some(marker) = self.marker.as_mut().filter(|_| ended) {
            marker.end(exit_code).await;
        }
        let Some(lock) = self.claim.lock.take() else { return };
        let end = self.claim.journal.as_ref().filter(|_| ended).map(|journal| journal.checkpoint());
        for left in lock.release_with(end.as_ref()).await {
            self.events.send(Event::Notice { message: left });
        }
        if let Some(Checkpoint { run, record, hash }) = end {
            self.events.detail(format!(
                "run {run}: the journal ends at record {record}, which has the hash {hash:.16}"
            ));
        }
    }
}

fn options(run: &Run) -> Options {
    Options {
        run_id: run.session.run_id.clone(),
        check: run.options.check,
        diff: run.options.diff,
        forks: run.session.forks,
        run_as: RunAs { password: run.session.become_password(), ..RunAs::default() },
        user: run.session.user(),
        ..Options::default()
    }
}

/// Handles SIGINT: the first signal lets the current task finish, and the second aborts the task.
async fn listen(cancel: Cancel, operator: Arc<dyn Operator>) {
    loop {
        operator.interrupts().await;
        let message = match cancel.escalate() {
            // If a prompt is open, the prompt handles and reports the Ctrl-C.
            _ if operator.is_asking() => continue,
            Level::Drop => "aborted: the current task may or may not have finished",
            _ => "stopping after the current task; press Ctrl-C again to abort it now",
        };
        operator.send(Event::Notice { message: message.to_owned() });
    }
}
