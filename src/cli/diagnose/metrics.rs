//! `rrecover diagnose --metrics`: writes the diagnosis as Prometheus metrics.

use super::Diagnosed;
use crate::cli::files;
use crate::cli::screen::Screen;
use crate::cluster::decision::Severity;
use crate::cluster::status::SeenBackup;
use crate::error::Failure;
use crate::monitoring::Metrics;
use crate::recovery::newest_backup_in;
use clap::Args;
use std::path::PathBuf;
use std::time::Duration;

/// The heading of these options in the help.
pub(super) const HEADING: &str = "Monitoring";

/// How long the backup store may take. Its own retries take longer than the period of a timer.
const STORE_DEADLINE: Duration = Duration::from_secs(30);

/// Where metrics go, and what else they cover. The IDs differ from those of `backup`, whose options would otherwise
/// be added to the `rrecover diagnose` in its hints.
#[derive(Debug, Args)]
pub(super) struct MetricsArgs {
    /// Also write Prometheus metrics to this file, atomically, for the node exporter's textfile collector.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    metrics: Option<PathBuf>,
    /// The `cluster` label of the metrics, and the cluster's name in the backup store.
    #[arg(
        id = "metrics_cluster",
        long = "cluster",
        value_name = "NAME",
        env = "RRECOVER_BACKUP_CLUSTER",
        help_heading = HEADING
    )]
    cluster: Option<String>,
    /// Add the age of the newest backup in this store to the metrics.
    #[arg(
        id = "metrics_store",
        long = "store",
        value_name = "PLACE",
        env = "RRECOVER_BACKUP_STORE",
        hide_env_values = true,
        help_heading = HEADING
    )]
    store: Option<String>,
}

impl MetricsArgs {
    /// Writes the file, if one was asked for. Without a diagnosis, the severity is unknown.
    pub(super) async fn write(
        &self,
        diagnosed: Option<&Diagnosed>,
        screen: &Screen,
    ) -> Result<(), Failure> {
        let Some(path) = &self.metrics else { return Ok(()) };
        let severity = diagnosed.map_or(Severity::Unknown, |it| it.findings().severity());
        let now = jiff::Timestamp::now().as_second();
        let mut metrics = Metrics::new(self.cluster.as_deref(), severity, now);
        if let Some(Diagnosed { diagnosis, status, events, kubernetes, .. }) = diagnosed {
            metrics.etcd("main", diagnosis, status);
            if let Some((diagnosis, status)) = events {
                metrics.etcd("events", diagnosis, status);
            }
            if let Some(kubernetes) = kubernetes {
                metrics.kubernetes(kubernetes);
            }
            metrics.hosts(status);
        }
        if let Some(store) = self.store.as_deref().filter(|store| !store.is_empty()) {
            let newest = self.newest_backup(store).await;
            if let Err(reason) = &newest {
                screen.talk(&format!("warning: the metrics report no backup: {reason}"));
            }
            metrics.backup(newest.ok().as_ref());
        }
        files::replace(path, metrics.to_string().as_bytes(), files::PUBLIC)
    }

    async fn newest_backup(&self, store: &str) -> Result<SeenBackup, String> {
        let cluster = self.cluster.as_deref().ok_or("the backup store needs `--cluster NAME`")?;
        let newest = tokio::time::timeout(STORE_DEADLINE, newest_backup_in(store, cluster)).await;
        let late = |_| format!("the store did not answer in {} s", STORE_DEADLINE.as_secs());
        newest.map_err(late)?.map_err(|error| error.to_string())
    }
}
