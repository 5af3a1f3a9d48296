//! Gives a command that changes the cluster without a playbook the lock and the journal of a run.

use super::active_run::{ActiveRun, Begin};
use super::run::Run;
use rrecover_base::error::{Failure, Kind};
use rrecover_ssh::Pool;
use std::sync::Arc;

impl Run {
    /// Fails if another run holds the lock, so that the operator is not asked in vain.
    pub async fn must_be_unlocked(&self, pool: &Arc<Pool>) -> Result<(), Failure> {
        self.not_locked(pool, &self.session.control_plane()).await
    }

    /// Does `work` under the cluster's lock. The journal gets the lines of its `plan`, and its summary or failure.
    pub async fn exclusively(
        &self,
        pool: &Arc<Pool>,
        plan: &[String],
        work: impl Future<Output = Result<String, Failure>>,
    ) -> Result<String, Failure> {
        let begin =
            Begin { run: self, pool, lock_hosts: self.session.control_plane(), known: None };
        let active = ActiveRun::begin(begin).await?;
        let interrupted = Failure::new(Kind::Interrupted, "Interrupted")
            .hint("the changes made so far remain in place; `rrecover resume` completes them");
        let result = tokio::select! {
            result = async { active.record(plan).await?; work.await } => result,
            () = self.operator.interrupts() => Err(Failure { chosen: true, ..interrupted }),
        };
        match &result {
            Ok(summary) => {
                active.record(std::slice::from_ref(summary)).await?;
                let outcome = active.outcome();
                active.finish(&outcome, 0).await?;
            }
            Err(failure) => {
                active.record(&failure.causes).await?;
                active.abandon(failure).await;
            }
        }
        result
    }
}
