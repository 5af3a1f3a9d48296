//! Keeps journals and leases in an etcd outside the cluster (`--state`), so that every bastion sees the others' runs
//! and can resume them.
//!
//! The lock stays on the cluster's hosts, so that runs without `--state` see it too. A lease shows whether the lock's
//! holder is alive (`docs/decisions/0034-shared-state.md`).
//!
//! ```text
//! /rrecover/v1/NAME/holders/RUN                   the current holder; deleted with the lease
//!                   holders/RUN/SINCE             every past and present holder
//!                   runs/RUN/journal/OFFSET       files, in pieces
//!                   runs/RUN/invocation/OFFSET
//!                   runs/RUN/plan-SHA256/OFFSET
//! ```

mod address;
mod etcd;
mod fetch;
mod lease;

pub use lease::{LEASE, Lease};

use address::Address;
use etcd::Etcd;
use rrecover_base::error::{Failure, Kind};
use rrecover_playbook::exec::lock::Holder;
use rrecover_state::status::ClusterStatus;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

/// The hint shown when a problem with the shared state blocks a run.
pub(super) const WITHOUT: &str =
    "to continue on this machine only, run the playbook without `--state` and `RRECOVER_STATE`";

/// The journals and leases of one cluster's runs, stored in an external etcd.
#[derive(Debug, Clone)]
pub struct SharedState {
    etcd: Arc<Etcd>,
    cluster_id: u64,
}

/// The processes that hold or have held a run's lease in this shared state.
#[derive(Debug, Default)]
pub(crate) struct Holders {
    /// Holders whose lease is valid.
    pub alive: Vec<Holder>,
    /// Holders whose lease has expired. They cannot start another step.
    pub expired: Vec<Holder>,
}

impl SharedState {
    /// Connects to the etcd at `url`. Fails if that etcd does not answer or has no quorum.
    pub async fn open(url: &str) -> Result<Self, Failure> {
        let opened = async {
            let etcd = Arc::new(Etcd::connect(Address::parse(url)?)?);
            let cluster_id = etcd.cluster_id().await?;
            Ok(Self { etcd, cluster_id })
        };
        opened.await.map_err(|reason| Failure { kind: Kind::Usage, ..unusable(reason) })
    }

    /// Fails if the shared state is in the cluster's own etcd: a recovery would stop that etcd and then be stuck.
    pub(super) fn must_be_outside(&self, status: &ClusterStatus) -> Result<(), Failure> {
        let etcds = status.hosts.values().filter_map(|host| host.etcd.as_ref());
        if etcds.flat_map(|etcd| &etcd.own_view).any(|view| view.cluster_id == self.cluster_id) {
            let reason =
                "the URL points to the cluster's own etcd, which a recovery may have to stop";
            return Err(unusable(reason.to_owned()));
        }
        Ok(())
    }

    /// Returns the current and former holders of all runs.
    pub(crate) async fn holders(&self) -> Result<Holders, Failure> {
        let mut holders = Holders::default();
        // `holders/RUN` sorts before `holders/RUN/SINCE`, so a live holder is read before its history entry.
        for (key, value) in self.etcd.below("holders/").await.map_err(unusable)? {
            let holder = serde_json::from_slice::<Holder>(&value).ok();
            // Validates the run ID, because it is used as a directory name.
            let holder = holder.filter(|holder| ulid::Ulid::from_string(&holder.run).is_ok());
            let holder = holder.ok_or_else(|| unusable(format!("`holders/{key}` is damaged")))?;
            if key == holder.run && !holder.has_ended_here() {
                holders.alive.push(holder);
            } else if !holders.alive.contains(&holder) {
                holders.expired.push(holder);
            }
        }
        Ok(holders)
    }

    /// Downloads the journals of all runs to `root`, and returns the holders that are still alive.
    pub async fn fetch(&self, root: &Path) -> Result<Vec<Holder>, Failure> {
        let Holders { alive, expired } = self.holders().await?;
        let runs: BTreeSet<&str> = alive.iter().chain(&expired).map(|one| &*one.run).collect();
        for run in runs {
            fetch::run(&self.etcd, root, run).await.map_err(unusable)?;
        }
        Ok(alive)
    }
}

fn unusable(reason: String) -> Failure {
    Failure::new(Kind::Refused, "the shared state cannot be used")
        .cause(reason)
        .hint("nothing was changed")
        .hint(WITHOUT)
}
