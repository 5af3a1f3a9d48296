//! Shared state, `--state`: journals and leases in an etcd outside the cluster, so that every bastion sees the runs
//! of the others and can resume them.
//!
//! The lock stays on the cluster's hosts, where a run without this state sees it too. A lease says whether its
//! holder is alive (`docs/decisions/0034-shared-state.md`).
//!
//! ```text
//! /rrecover/v1/NAME/holders/RUN                   who works on the run; goes with the lease
//!                   holders/RUN/SINCE             everybody who ever has
//!                   runs/RUN/journal/OFFSET       files, in pieces
//!                   runs/RUN/invocation/OFFSET
//!                   runs/RUN/plan-SHA256/OFFSET
//! ```

mod address;
mod etcd;
mod fetch;
mod lease;

pub(crate) use lease::{LEASE, Lease};

use crate::cluster::status::ClusterStatus;
use crate::error::{Failure, Kind};
use crate::exec::lock::Holder;
use address::Address;
use etcd::Etcd;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

/// What helps where the state is in the way.
pub(super) const WITHOUT: &str =
    "to go on from this machine alone, run the playbook without `--state` and `RRECOVER_STATE`";

/// The state of one cluster's runs.
#[derive(Debug, Clone)]
pub(crate) struct SharedState {
    etcd: Arc<Etcd>,
    cluster_id: u64,
}

/// Who has worked with this state.
#[derive(Debug, Default)]
pub(crate) struct Holders {
    /// Those whose lease holds.
    pub alive: Vec<Holder>,
    /// All others: they begin no further step.
    pub expired: Vec<Holder>,
}

impl SharedState {
    /// Connects to the etcd that `url` names. Fails where it does not answer, or has no quorum.
    pub(crate) async fn open(url: &str) -> Result<Self, Failure> {
        let opened = async {
            let etcd = Arc::new(Etcd::connect(Address::parse(url)?)?);
            let cluster_id = etcd.cluster_id().await?;
            Ok(Self { etcd, cluster_id })
        };
        opened.await.map_err(|reason| Failure { kind: Kind::Usage, ..unusable(reason) })
    }

    /// Refuses the cluster's own etcd: a recovery would stop it, and then stop itself half-way.
    pub(super) fn must_be_outside(&self, status: &ClusterStatus) -> Result<(), Failure> {
        let etcds = status.hosts.values().filter_map(|host| host.etcd.as_ref());
        if etcds.flat_map(|etcd| &etcd.own_view).any(|view| view.cluster_id == self.cluster_id) {
            let reason = "it is the cluster's own etcd, which a recovery may have to stop";
            return Err(unusable(reason.to_owned()));
        }
        Ok(())
    }

    /// Who works on a run now, and who has.
    pub(crate) async fn holders(&self) -> Result<Holders, Failure> {
        let mut holders = Holders::default();
        // A lease's key comes before those below it.
        for (key, value) in self.etcd.below("holders/").await.map_err(unusable)? {
            let holder = serde_json::from_slice::<Holder>(&value).ok();
            // The id becomes the name of a directory.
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

    /// Brings the journals of all runs to `root`, and says who works on which of them now.
    pub(crate) async fn fetch(&self, root: &Path) -> Result<Vec<Holder>, Failure> {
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
