//! Tells the operator which data a snapshot restore would lose, before asking for confirmation.

use super::consent::question;
use super::run::Run;
use rrecover_backup::{Api, BorrowedEtcd, Comparison, Difference, Host, Living, Material, Twin};
use rrecover_base::error::{Failure, Problem};
use rrecover_decisions::decision::Decision;
use rrecover_ssh::Pool;
use rrecover_state::status::{ClusterStatus, HostStatus};
use rrecover_state::wanted::WantedCluster;
use std::fmt::Display;
use std::path::Path;

impl Run {
    /// Shows which data the plan would lose, and asks for confirmation. Returns whether the operator was prompted.
    /// `changed` is true if an earlier round has changed hosts.
    pub(super) async fn agree(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        status: &ClusterStatus,
        decision: &Decision,
        changed: bool,
    ) -> Result<bool, Failure> {
        if !self.options.yes {
            self.tell_loss(pool, status, decision).await;
        }
        self.remarks.iter().for_each(|remark| self.notice(remark));
        self.confirm(question(decision, wanted, status, changed)).await
    }

    /// Shows how the snapshot differs from the live cluster, if an API server is ready. This is only informational.
    pub(super) async fn tell_loss(&self, pool: &Pool, status: &ClusterStatus, decision: &Decision) {
        let restore = decision.etcd.restore.as_ref();
        let Some(snapshot) = restore.and_then(|restore| restore.snapshot.as_ref()) else { return };
        let ready = |host: &HostStatus| {
            let api = host.kube().and_then(|kube| kube.api.as_ref()?.as_ref().ok());
            api.is_some_and(|api| api.failing.is_empty())
        };
        let Some((host, _)) = status.hosts.iter().find(|(_, host)| ready(host)) else { return };
        match self.difference(pool, host, Path::new(&snapshot.path)).await {
            Ok(difference) => self.notice(&format!("the restore {}", difference.in_short())),
            Err(reason) => {
                self.notice(&format!("cannot determine what the restore would lose: {reason}"));
            }
        }
    }

    async fn difference(
        &self,
        pool: &Pool,
        name: &str,
        snapshot: &Path,
    ) -> Result<Difference, String> {
        let told = |problem: Problem| problem.in_one_line();
        let etcd = self.session.paths(name).map_err(told)?;
        let kube = self.session.kube_paths(name).map_err(told)?;
        let connection = pool.connect(name).await.map_err(text)?;
        let host = Host { connection, run_as: pool.run_as(name) };
        let file = tokio::fs::File::open(snapshot).await.map_err(text)?;
        let size = file.metadata().await.map_err(text)?.len();
        let material = Material { keys: 0, snapshot: size, host_keys: true };
        let members = self.session.etcd_hosts().map_err(told)?;
        let borrowed = BorrowedEtcd::for_host(&host, &etcd, pool, &members).await?;
        let twin = Twin::open(host.clone(), (&etcd, &kube), borrowed.as_ref(), material, file);
        let twin = twin.await.map_err(text)?;
        let living = Api::Living(Living { host: &host, etcd: &etcd, kube: &kube });
        let api = Api::Twin(&twin);
        let compared = Comparison::of(&api, &living, false).await;
        twin.close().await.map_err(text)?;
        Ok(compared.map_err(text)?.difference)
    }
}

fn text(error: impl Display) -> String {
    error.to_string()
}
