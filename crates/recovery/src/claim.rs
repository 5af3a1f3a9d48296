//! Acquires the cluster lock, the journal and (with `--state`) an etcd lease, before a run changes any host.

use super::journal::{directory, end, journal};
use super::run::Run;
use super::shared::Lease;
use indexmap::IndexMap;
use rrecover_base::error::{Failure, Kind};
use rrecover_playbook::event::Event;
use rrecover_playbook::exec::lock::{Holder, Lock, LockError, TakeOver};
use rrecover_playbook::journal::{FILE, Journal};
use rrecover_ssh::{Pool, RunAs};
use std::sync::Arc;

/// A run's journal, lock and lease. In check mode all three are `None`.
#[derive(Default)]
pub(super) struct Claim {
    pub journal: Option<Arc<Journal>>,
    /// The cluster lock; `None` if there are no hosts to lock.
    pub lock: Option<Lock>,
    /// The lease in the shared state; `None` without `--state`.
    lease: Option<Arc<Lease>>,
}

impl Claim {
    /// Acquires the lease, the journal and the lock. On failure, releases whatever was acquired.
    pub(super) async fn take(
        run: &Run,
        pool: &Arc<Pool>,
        hosts: &[String],
    ) -> Result<Self, Failure> {
        let mut claim = Self::default();
        if !run.options.check
            && let Err(failure) = claim.fill(run, pool, hosts).await
        {
            if let Some(journal) = &claim.journal {
                end(journal, &failure, IndexMap::new()).await;
            }
            if let Some(lock) = claim.lock.take() {
                lock.release().await;
            }
            claim.revoke().await;
            return Err(failure);
        }
        Ok(claim)
    }

    async fn fill(&mut self, run: &Run, pool: &Arc<Pool>, hosts: &[String]) -> Result<(), Failure> {
        let root = run.journals.clone().map_or_else(directory, Ok)?;
        let holder = Holder::this_process(&run.session.run_id);
        if let Some(state) = &run.state {
            self.lease = Some(Arc::new(state.lease(&holder, &root, run.options.take_over).await?));
        }
        let open = || {
            let mut journal = journal(run, &root)?;
            if let Some(lease) = &self.lease {
                journal.replicate_to(Arc::clone(lease) as Arc<_>);
            }
            Ok::<_, Failure>(Some(Arc::new(journal)))
        };
        // Opens an existing journal only after taking the lock, because its run may still be active.
        let continues = root.join(&holder.run).join(FILE).is_file();
        if !continues {
            self.journal = open()?;
        }
        if !hosts.is_empty() {
            self.lock = Some(run.lock(pool, hosts, holder).await?);
        }
        if continues {
            self.journal = open()?;
        }
        Ok(())
    }

    /// Revokes the lease, so that other machines see that this run has finished.
    pub(super) async fn revoke(&self) {
        if let Some(lease) = &self.lease {
            lease.revoke().await;
        }
    }
}

impl Run {
    /// Takes the lock, which allows one run per cluster. Unreachable hosts are expected, and only cause a notice.
    async fn lock(
        &self,
        pool: &Arc<Pool>,
        hosts: &[String],
        holder: Holder,
    ) -> Result<Lock, Failure> {
        let take_over = TakeOver { any: self.options.take_over, expired: self.expired().await? };
        let pool = Arc::clone(pool) as Arc<_>;
        let lock = Lock::acquire(pool, hosts, holder, RunAs::default(), take_over).await;
        let lock = lock.map_err(|error| locked(&error))?;
        for notice in &lock.notices {
            self.operator.send(Event::Notice { message: notice.clone() });
        }
        Ok(lock)
    }

    /// Fails early if another run holds the lock, so that the operator does not review a plan that cannot run.
    pub(super) async fn not_locked(
        &self,
        pool: &Arc<Pool>,
        hosts: &[String],
    ) -> Result<(), Failure> {
        if self.options.yes || self.options.check || self.options.take_over {
            return Ok(());
        }
        let (pool, own) = (Arc::clone(pool) as Arc<_>, Holder::this_process(&self.session.run_id));
        match Lock::held(pool, hosts, own, RunAs::default()).await {
            Some(LockError::Held { holder, .. }) if self.expired().await?.contains(&holder) => {
                Ok(())
            }
            held => held.map_or(Ok(()), |error| Err(locked(&error))),
        }
    }

    /// Returns the lock holders whose lease has expired.
    async fn expired(&self) -> Result<Vec<Holder>, Failure> {
        let Some(state) = &self.state else { return Ok(Vec::new()) };
        Ok(state.holders().await?.expired)
    }
}

/// Converts a lock error into a refusal with hints.
fn locked(error: &LockError) -> Failure {
    let failure = Failure::new(Kind::Refused, error.to_string()).hint("nothing was changed");
    match error {
        LockError::NoHost(_) => failure.hint("restore SSH access to the hosts, then run again"),
        _ => failure
            .hint("wait for the other run to end, then run again")
            .hint("use `--take-over` only if the other run is definitely dead"),
    }
}
