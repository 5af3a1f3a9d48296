//! Defines `--state`, and lists the runs of this machine and those that other machines share through `--state`.

use clap::Args;
use rrecover_base::error::{Failure, Kind};
use rrecover_playbook::exec::lock::Holder;
use rrecover_playbook::journal::{JournalError, Run, latest, list};
use rrecover_recovery::journal::directory;
use rrecover_recovery::shared::SharedState;
use std::path::PathBuf;

/// Where runs are shared.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct StateOption {
    /// Share runs with other machines through an etcd outside the cluster: `etcds://HOST[:PORT][,…][/NAME]`, or
    /// `etcd://…` without TLS.
    #[arg(long, value_name = "URL", env = "RRECOVER_STATE", hide_env_values = true, global = true)]
    state: Option<String>,
}

impl StateOption {
    /// The URL; an empty one is none.
    pub(super) fn url(&self) -> Option<&str> {
        self.state.as_deref().filter(|url| !url.is_empty())
    }

    /// Connects to it, where there is one.
    pub(super) async fn open(&self) -> Result<Option<SharedState>, Failure> {
        let Some(url) = self.url() else { return Ok(None) };
        SharedState::open(url).await.map(Some)
    }

    /// The runs of this machine, and those that are shared.
    pub(super) async fn runs(&self) -> Result<Runs, Failure> {
        let mut runs = Runs::here()?;
        if let Some(state) = self.open().await? {
            runs.alive = state.fetch(&runs.root).await?;
        }
        Ok(runs)
    }
}

/// Past and present runs.
pub(super) struct Runs {
    /// Where their journals are.
    pub root: PathBuf,
    /// Who has a lease.
    alive: Vec<Holder>,
}

impl Runs {
    /// Those of this machine.
    pub(super) fn here() -> Result<Self, Failure> {
        Ok(Self { root: directory()?, alive: Vec::new() })
    }

    /// All, the newest first.
    pub(super) fn list(&self) -> Result<Vec<Run>, Failure> {
        let runs = list(&self.root).map_err(|error| unknown(&error))?;
        Ok(runs.into_iter().map(|run| self.with_lease(run)).collect())
    }

    /// The newest, or the one whose id begins with `wanted`.
    pub(super) fn latest(&self, wanted: Option<&str>) -> Result<Run, Failure> {
        Ok(self.with_lease(latest(&self.root, wanted).map_err(|error| unknown(&error))?))
    }

    fn with_lease(&self, run: Run) -> Run {
        let holder = self.alive.iter().find(|holder| holder.run == run.id);
        Run { leased_by: holder.map(|holder| holder.machine.clone()), ..run }
    }
}

/// A run that is not there, or cannot be read.
pub(super) fn unknown(error: &JournalError) -> Failure {
    Failure::new(Kind::Usage, error.to_string())
}
