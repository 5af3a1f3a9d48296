//! Connects the recovery loop in `rounds` to real hosts and the operator's terminal, by implementing `Environment`.

use super::active_run::{ActiveRun, Begin};
use super::consent::needs_a_yes;
use super::preflight::Planned;
use super::rounds::{Acted, Environment, Rounds, succeed_unfinished};
use super::run::Run;
use super::wanted::agreed;
use indexmap::IndexMap;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_decisions::decision::{Action, Decision, Refusal, Verification};
use rrecover_decisions::judge::NodeLeases;
use rrecover_decisions::outcome::outcome;
use rrecover_diagnosis::kube_view::baseline;
use rrecover_playbook::event::Event;
use rrecover_ssh::Pool;
use rrecover_state::departure::Departure;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use serde_json::json;
use std::sync::Arc;

/// The last finding of a run that is not verified.
pub(super) const DIAGNOSE: &str = "next: `rrecover diagnose` shows the problem and how to fix it";

impl Run {
    /// Recovers one etcd cluster, and returns the exit code.
    pub(super) async fn rounds(
        &mut self,
        mut wanted: WantedCluster,
        pool: &Arc<Pool>,
    ) -> Result<u8, Failure> {
        self.options.yes |= self.session.skips_confirmation(&wanted)?;
        wanted.consent.unattended = self.options.yes;
        agreed(&wanted)?;
        let status = self.first_look(pool, &mut wanted).await?;
        if let Some(state) = &self.state {
            state.must_be_outside(&status)?;
        }
        self.succeed_unfinished(&status, &mut wanted);
        wanted.progress.baseline = Some(baseline(&wanted, &status));
        let mut live =
            Live { run: self, pool, snapshot: wanted.snapshot.clone(), active: None, acted: false };
        let rounds = Rounds::new(&mut live, self.options, wanted.clone(), status.clone());
        let result = Box::pin(rounds.run()).await;
        let failed = live.active.as_ref().is_some_and(|active| {
            let outcome = active.outcome();
            outcome.failure().is_some() && !outcome.interrupted && !self.options.check
        });
        if failed && let Ok(after) = Box::pin(self.session.observe_promptly(pool, &wanted)).await {
            for line in left_stopped(&status, &after) {
                self.notice(&line);
            }
        }
        match (result, live.active) {
            (Ok(code), Some(active)) => {
                let outcome = active.outcome();
                active.finish(&outcome, code).await
            }
            (Ok(code), None) => {
                self.operator.send(Event::RunFinished { stats: IndexMap::new(), exit_code: code });
                Ok(code)
            }
            (Err(failure), Some(active)) => {
                active.abandon(&failure).await;
                Err(failure)
            }
            (Err(failure), None) => Err(failure),
        }
    }

    /// Makes this run continue the previous run if that run did not finish, and tells the operator.
    pub(super) fn succeed_unfinished(
        &mut self,
        status: &ClusterStatus,
        wanted: &mut WantedCluster,
    ) {
        // Keeps the flag for the second etcd cluster, because recovering the first clears the old lock and run mark.
        wanted.progress.resumes = self.resumes;
        if let Some(message) = succeed_unfinished(status, wanted) {
            self.notice(&message);
        }
        self.resumes = wanted.progress.resumes;
        self.session.run_id.clone_from(&wanted.run_id);
    }

    /// Reports the probe result and then the decision. After a refusal, reports the diagnosis instead.
    pub(super) fn report(&self, status: &ClusterStatus, decided: Result<&Decision, &Refusal>) {
        self.operator.send(Event::Observed { status: json!(status) });
        match decided {
            Ok(decision) => self.operator.send(Event::Decided { decision: json!(decision) }),
            Err(refusal) => self.operator.diagnosis(&refusal.diagnosis),
        }
    }

    pub(super) fn notice(&self, message: &str) {
        self.operator.send(Event::Notice { message: message.to_owned() });
    }
}

/// The [`Environment`] that acts on real hosts, through a run and its connections.
struct Live<'r> {
    run: &'r Run,
    pool: &'r Arc<Pool>,
    /// The snapshot that the operator has given.
    snapshot: Option<SnapshotFile>,
    /// The active run; `None` until the lock has been taken.
    active: Option<ActiveRun>,
    /// Whether a plan was started.
    acted: bool,
}

impl Environment for Live<'_> {
    fn has_begun(&self) -> bool {
        self.active.is_some()
    }

    fn has_acted(&self) -> bool {
        self.acted
    }

    fn notice(&self, message: &str) {
        self.run.notice(message);
    }

    async fn observe(&mut self, wanted: &WantedCluster) -> Result<ClusterStatus, Failure> {
        self.observe_again(wanted, None).await
    }

    async fn observe_again(
        &mut self,
        wanted: &WantedCluster,
        earlier: Option<&ClusterStatus>,
    ) -> Result<ClusterStatus, Failure> {
        self.run.operator.busy("Probing the hosts again");
        self.run.session.observe_again(self.pool, wanted, earlier).await
    }

    async fn observe_result(
        &mut self,
        wanted: &WantedCluster,
        holds: impl Fn(&ClusterStatus) -> bool,
    ) -> Result<ClusterStatus, Failure> {
        self.run.operator.busy("Verifying the cluster");
        self.run.session.observe_result(self.pool, wanted, holds).await
    }

    fn adopt_layouts(&self, wanted: &mut WantedCluster, status: &ClusterStatus) {
        self.run.session.adopt_layouts(wanted, status);
    }

    async fn wait_for_api(
        &mut self,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
    ) -> Result<(), Failure> {
        self.run.wait_for_api(self.pool, wanted, status).await
    }

    fn decided(&mut self, status: &ClusterStatus, decided: Result<&Decision, &Refusal>) {
        self.run.report(status, decided);
    }

    async fn show(&mut self, status: &ClusterStatus, decision: &Decision) -> Result<(), Failure> {
        if decision.action == Action::Nothing {
            self.run.operator.decision(decision, false);
            return Ok(());
        }
        let (plan, first) = (&self.run.compile(Some(decision))?, !self.has_begun());
        if first && needs_a_yes(decision) {
            self.run.not_locked(self.pool, &reached(status)).await?;
        }
        self.run.preflight(self.pool, Planned { plan, decision, status }, self.acted).await?;
        self.run
            .check_keys(self.pool, (decision, status), self.snapshot.as_ref(), self.acted)
            .await?;
        Box::pin(self.run.check_salvage(self.pool, (plan, decision), self.acted)).await?;
        self.run.operator.propose(plan, Some(decision), first);
        Ok(())
    }

    async fn agree(
        &mut self,
        wanted: &WantedCluster,
        status: &ClusterStatus,
        decision: &Decision,
    ) -> Result<bool, Failure> {
        self.run.agree(self.pool, wanted, status, decision, self.acted).await
    }

    async fn begin(&mut self, status: &ClusterStatus, decision: &Decision) -> Result<(), Failure> {
        self.run.operator.busy("Locking the cluster");
        let begin = Begin {
            run: self.run,
            pool: self.pool,
            lock_hosts: reached(status),
            known: Some(decision),
        };
        self.active = Some(ActiveRun::begin(begin).await?);
        Ok(())
    }

    async fn act(&mut self, decision: &Decision) -> Result<Acted, Failure> {
        let plan = self.run.compile(Some(decision))?;
        let Some(active) = &mut self.active else {
            return Err(Failure::new(Kind::Usage, "the run did not start"));
        };
        rrecover_steps::host_repair::provide_contents(&decision.repairs);
        active.decided(decision, &self.run.session)?;
        self.acted = true;
        let outcome = active.run(&plan).await?;
        Ok(match outcome.failure() {
            None => Acted::Done,
            Some(_) if outcome.interrupted || !outcome.unknown.is_empty() => {
                Acted::Stopped(outcome.exit_code())
            }
            Some(_) => Acted::Failed(outcome.exit_code()),
        })
    }

    fn forget_failure(&mut self) {
        if let Some(active) = &mut self.active {
            active.again();
        }
    }

    async fn try_api_servers(&self, status: &ClusterStatus) -> Vec<String> {
        let (failures, forbidden) = super::evidence::try_api_servers(self.pool, status).await;
        for reason in forbidden {
            self.notice(&format!("not checked: {reason}"));
        }
        failures
    }

    async fn canary(&self, wanted: &WantedCluster, status: &ClusterStatus) -> Option<String> {
        self.run.canary(self.pool, wanted, status).await
    }

    async fn node_leases(
        &self,
        status: &ClusterStatus,
        holds: impl Fn(&NodeLeases) -> bool,
    ) -> Option<NodeLeases> {
        super::node_leases::list_until(self.pool, status, holds).await
    }

    async fn erase(&self, departure: &Departure) {
        for line in super::undo::erase(&self.run.session, self.pool, departure).await {
            self.notice(&line);
        }
    }

    fn verified(
        &mut self,
        wanted: &WantedCluster,
        status: &ClusterStatus,
        decision: &Decision,
        Verification { holds, mut findings, .. }: Verification,
    ) {
        if holds {
            findings.extend(outcome(wanted, status));
            findings.extend(decision.afterwards.iter().map(|what| format!("next: {what}")));
        } else {
            findings.push(DIAGNOSE.to_owned());
        }
        let event = Event::Verified { holds, findings };
        if let Some(active) = &self.active {
            active.note(&event);
        }
        self.run.operator.send(event);
    }
}

/// Returns the etcd hosts that the probe reached. Only these hosts can be locked.
fn reached(status: &ClusterStatus) -> Vec<String> {
    let seen = status.hosts.iter().filter(|(_, host)| host.etcd.is_some());
    seen.map(|(name, _)| name.clone()).collect()
}

/// Returns a message for each member that was running `before` a failed run and is stopped `after` it.
fn left_stopped(before: &ClusterStatus, after: &ClusterStatus) -> Vec<String> {
    let etcd = |status: &ClusterStatus, host: &str| {
        status.hosts.get(host).and_then(|host| host.etcd.clone())
    };
    let restores = |status: &ClusterStatus| -> Vec<_> {
        status
            .hosts
            .values()
            .filter_map(|host| host.etcd.as_ref()?.marks.restored.clone())
            .collect()
    };
    // Starting an old member alongside a restored member would create a second cluster.
    let is_as_before = restores(before) == restores(after);
    let line = |host: &String| {
        etcd(before, host)?.running_for?;
        let now = etcd(after, host).filter(|now| now.running_for.is_none())?;
        let layout =
            now.layout.as_ref().filter(|layout| layout.has_member() && now.manifest.is_none());
        let start = match layout.filter(|_| is_as_before && now.has_data()) {
            Some(layout) => format!(
                "run `systemctl enable --now {}` on that host to start etcd with its old data",
                layout.unit
            ),
            None => "run `rrecover play recover-control-plane` to start etcd".to_owned(),
        };
        Some(format!("etcd ran on {host} before this run, and is down now: {start}"))
    };
    before.hosts.keys().filter_map(line).collect()
}
