//! `--on`: selects the control plane on which a snapshot or backup is opened, or the host of a temporary etcd.

use super::session;
use crate::cli::opening::Opening;
use crate::cli::options::TargetOptions;
use async_trait::async_trait;
use clap::Args;
use futures_util::future::join_all;
use indexmap::IndexSet;
use rrecover_backup::{ControlPlane, EtcdHosts, Host};
use rrecover_base::error::{Failure, Kind};
use rrecover_recovery::Session;
use rrecover_state::groups::{CONTROL_PLANE, ETCD};
use rrecover_state::paths::EtcdPaths;
use std::sync::Arc;

/// The error for a cluster without Kubernetes.
pub(super) const NO_CONTROL_PLANE: &str = "the inventory has no control plane";
/// How the error for a distribution without a sandbox begins.
pub(super) const NO_SANDBOX: &str = "the sandbox API server does not run on";

/// The control plane that runs the sandbox API server.
#[derive(Debug, Clone, Args)]
pub(super) struct PlaceArgs {
    /// Open the snapshot or backup on this control plane [default: the first one that answers].
    #[arg(long, value_name = "HOST")]
    pub(super) on: Option<String>,
    #[command(flatten)]
    pub(super) target: TargetOptions,
}

impl PlaceArgs {
    /// Connects to the host that is named, or to the first control plane that answers.
    pub(super) async fn reach(&self) -> Result<ControlPlane, Failure> {
        self.reach_in(&mut session(&self.target)?).await
    }

    /// The same with a session that the command goes on using.
    pub(super) async fn reach_in(&self, session: &mut Session) -> Result<ControlPlane, Failure> {
        let groups = CONTROL_PLANE.iter();
        let planes: Vec<String> =
            groups.flat_map(|group| session.inventory.group_hosts(group)).collect();
        let names = self.on.as_ref().map_or(&planes[..], std::slice::from_ref);
        let distribution =
            rrecover_inventory::distribution::distribution(&session.inventory).unwrap_or_default();
        if names.is_empty() && !distribution.has_sandbox() {
            let message = format!("{NO_SANDBOX} {}", distribution.conventions().title);
            let hint = "the playbook `restore-cluster-state` rolls back the cluster as a whole";
            return Err(Failure::new(Kind::Usage, message).hint(hint));
        }
        let pool = Arc::new(session.pool()?);
        let mut failure = Failure::new(Kind::Usage, NO_CONTROL_PLANE);
        for name in names {
            match pool.connect(name).await {
                Ok(connection) => {
                    let host = Host { connection, run_as: pool.run_as(name) };
                    let (etcd, kube) = (session.paths(name)?, session.kube_paths(name)?);
                    let members = session.etcd_hosts()?;
                    return Ok(ControlPlane { pool, host, etcd, kube, planes, members });
                }
                Err(error) => failure = Failure::new(Kind::Unreachable, error.to_string()),
            }
        }
        Err(failure.hint(if names.is_empty() {
            "Kubernetes objects are read on a control plane: add one to the inventory; the playbook `restore-cluster-state` rolls back etcd as a whole"
        } else {
            "`--on HOST` must name a control-plane host in the inventory"
        }))
    }
}

impl From<&TargetOptions> for PlaceArgs {
    fn from(target: &TargetOptions) -> Self {
        Self { on: None, target: target.clone() }
    }
}

#[async_trait]
impl EtcdHosts for PlaceArgs {
    /// The host that is named, or the etcd hosts and then the control planes: with stacked etcd, there is no group `etcd`.
    async fn reached(&self) -> Result<Vec<(Host, EtcdPaths)>, Failure> {
        let mut session = Opening::of(&self.target)?.session(&self.target, Vec::new())?;
        session.for_its_cluster()?;
        let pool = session.pool()?;
        let all = || {
            [ETCD]
                .iter()
                .chain(&CONTROL_PLANE)
                .flat_map(|it| session.inventory.group_hosts(it))
                .collect()
        };
        let names: IndexSet<String> = self.on.clone().map_or_else(all, |name| [name].into());
        let mut failure =
            Failure::new(Kind::Usage, "the inventory has no etcd host and no control plane");
        let mut reached = Vec::new();
        for (name, connection) in
            names.iter().zip(join_all(names.iter().map(|name| pool.connect(name))).await)
        {
            match connection {
                Ok(connection) => reached
                    .push((Host { connection, run_as: pool.run_as(name) }, session.paths(name)?)),
                Err(error) => failure = Failure::new(Kind::Unreachable, error.to_string()),
            }
        }
        if reached.is_empty() { Err(failure) } else { Ok(reached) }
    }
}
