//! Ends a run: waits for the cluster to settle, and checks it against the decision and with the judge.

use super::{Environment, Rounds};
use crate::node_leases::silent_nodes;
use crate::observe::hashes_postponed;
use rrecover_base::error::{Failure, Kind};
use rrecover_decisions::decide::decide;
use rrecover_decisions::decision::{Action, Decision, Verification};
use rrecover_decisions::guard::Guard;
use rrecover_decisions::judge::{NodeLeases, left_out};
use rrecover_decisions::verify;
use rrecover_diagnosis::chain::is_stuck;
use rrecover_state::departure::Departure;
use rrecover_state::served::other_than_etcd;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

impl<E: Environment> Rounds<'_, E> {
    /// Ends a run that has nothing left to do, after waiting for the cluster to settle if necessary. Returns
    /// `None` if a fault has shown meanwhile that another round can repair.
    pub(super) async fn end_as_it_is(
        &mut self,
        decision: &Decision,
    ) -> Result<Option<u8>, Failure> {
        let verification = self.verification(decision);
        let may_settle = !verification.holds && !is_stuck(&self.wanted, &self.status);
        if may_settle {
            let findings = verification.findings.join("; ");
            self.environment
                .notice(&format!("{findings}: waiting up to 2 minutes for the cluster to settle"));
        }
        if may_settle || hashes_postponed(&self.status) {
            self.settle(decision).await?;
            if needs_repair(&self.wanted, &self.status) {
                return Ok(None);
            }
        }
        // Takes and releases the lock to clear the dead run's lock and last-run mark, so nothing is left to resume.
        if !self.environment.has_begun()
            && self.wanted.progress.resumes
            && let Err(failure) = self.environment.begin(&self.status, decision).await
        {
            // Fails, because another run is performing the requested restore and may not have finished.
            if self.wanted.snapshot.is_some() && self.wanted.backup.is_none() {
                return Err(failure);
            }
            self.environment.notice(&failure.message);
        }
        Ok(Some(self.verify(decision).await))
    }

    pub(super) async fn settle(&mut self, decision: &Decision) -> Result<(), Failure> {
        let has_acted = self.environment.has_acted();
        let holds = |status: &ClusterStatus| {
            let wanted = &self.wanted;
            (verify(decision, status, wanted).holds
                && (!has_acted || self.judge.worse(wanted, status).is_empty())
                && self.before.findings(wanted, status).is_empty())
                || (decision.action == Action::Nothing && needs_repair(wanted, status))
        };
        self.status = self.environment.observe_result(&self.wanted, holds).await?;
        Ok(())
    }

    /// Verifies that the cluster is in the planned state, runs what it ran before, and has every write that a probe saw.
    pub(super) fn verification(&self, decision: &Decision) -> Verification {
        let mut verification = verify(decision, &self.status, &self.wanted);
        let missing = |guard: &Guard| guard.missing_writes(&decision.etcd, &self.status);
        verification.findings.extend(self.guard.as_ref().and_then(missing));
        verification.findings.extend(self.before.findings(&self.wanted, &self.status));
        if self.environment.has_acted() {
            verification.findings.splice(..0, self.judge.worse(&self.wanted, &self.status));
        }
        verification.holds = verification.findings.is_empty();
        verification
    }

    /// Describes the API servers that do not serve the restored etcd. One probe is enough if its revisions are equal.
    async fn other_datastores(&mut self) -> Vec<String> {
        if !self.has_restored || other_than_etcd(&self.status, &self.status).is_empty() {
            return Vec::new();
        }
        match self.environment.observe(&self.wanted).await {
            Ok(later) => other_than_etcd(&self.status, &later),
            Err(failure) => vec![failure.message],
        }
    }

    /// Reports the verification, and returns the exit code.
    pub(super) async fn verify(&mut self, decision: &Decision) -> u8 {
        let mut verification = self.verification(decision);
        if verification.holds {
            verification.findings = self.other_datastores().await;
            let (earlier, environment) = (self.leases_at_change.take(), &*self.environment);
            let list = async |holds: &dyn Fn(&NodeLeases) -> bool| {
                environment.node_leases(&self.status, holds).await
            };
            // The controllers are stopped until the report of a salvage is confirmed.
            let is_due = environment.has_acted() && self.status.unconfirmed_salvage().is_none();
            let canary = async {
                if is_due { environment.canary(&self.wanted, &self.status).await } else { None }
            };
            let (failures, silent, canary) = tokio::join!(
                environment.try_api_servers(&self.status),
                silent_nodes(&self.judge, earlier, list),
                canary
            );
            verification.findings.extend(failures.into_iter().chain(silent).chain(canary));
            let mut wanted = self.wanted.clone();
            wanted.consent.fenced.extend(self.confirmed_off.iter().cloned());
            // No wait would add a host that the run has left out.
            verification.findings.extend(left_out(&wanted, &self.status));
            verification.holds = verification.findings.is_empty();
        }
        // Only a run that was confirmed, or that continues one, deletes anything.
        if verification.holds && self.environment.has_begun() && !self.options.check {
            self.environment.erase(&Departure::of(&self.wanted, &self.status)).await;
        }
        let code = if verification.holds { 0 } else { Kind::Unverified.exit_code() };
        self.environment.verified(&self.wanted, &self.status, decision, verification);
        code
    }
}

/// Whether a repair is due that needs no further consent.
fn needs_repair(wanted: &WantedCluster, status: &ClusterStatus) -> bool {
    decide(wanted, status).is_ok_and(|next| {
        next.repairs.iter().any(|it| it.is_confirmed(&wanted.consent.confirmed_repairs))
    })
}
