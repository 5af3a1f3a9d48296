//! `--on`: selects the control plane on which a snapshot or backup is opened.

use super::session;
use crate::backup::{ControlPlane, Host};
use crate::cli::options::TargetOptions;
use crate::cluster::groups::CONTROL_PLANE;
use crate::error::{Failure, Kind};
use crate::recovery::Session;
use clap::Args;
use std::sync::Arc;

/// The error for a cluster without Kubernetes.
pub(super) const NO_CONTROL_PLANE: &str = "the inventory has no control plane";

/// The control plane that runs the sandbox API server.
#[derive(Debug, Clone, Args)]
pub(super) struct PlaceArgs {
    /// Open the snapshot or backup on this control plane [default: the first one that answers].
    #[arg(long, value_name = "HOST")]
    on: Option<String>,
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
        let pool = Arc::new(session.pool()?);
        let mut failure = Failure::new(Kind::Usage, NO_CONTROL_PLANE);
        for name in names {
            match pool.connect(name).await {
                Ok(connection) => {
                    let host = Host { connection, run_as: pool.run_as(name) };
                    let (etcd, kube) = (session.paths(name)?, session.kube_paths(name)?);
                    return Ok(ControlPlane { pool, host, etcd, kube, planes });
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
