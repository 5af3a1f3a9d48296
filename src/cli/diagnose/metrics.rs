//! `rrecover diagnose --metrics`: writes the diagnosis as Prometheus metrics.

use super::Diagnosed;
use crate::cli::files;
use clap::Args;
use rrecover_base::error::Failure;
use rrecover_diagnosis::severity::Severity;
use rrecover_monitoring::Metrics;
use std::path::PathBuf;

/// The heading of these options in the help.
pub(super) const HEADING: &str = "Monitoring";

/// Where metrics go, and which backup store they and the diagnosis cover.
#[derive(Debug, Args)]
pub(super) struct MetricsArgs {
    /// Also write Prometheus metrics to this file, atomically, for the node exporter's textfile collector.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    metrics: Option<PathBuf>,
    /// The `cluster` label of the metrics, and the cluster's name in the backup store.
    #[arg(
        long,
        value_name = "NAME",
        env = "RRECOVER_BACKUP_CLUSTER",
        help_heading = HEADING
    )]
    pub(super) cluster: Option<String>,
    /// Check the backups in this store [default: as set by `backup init`].
    #[arg(
        long,
        value_name = "PLACE",
        env = "RRECOVER_BACKUP_STORE",
        hide_env_values = true,
        help_heading = HEADING
    )]
    pub(super) store: Option<String>,
}

impl MetricsArgs {
    /// Writes the file, if one was asked for. Without a diagnosis, the severity is unknown.
    pub(super) fn write(&self, diagnosed: Option<&Diagnosed>) -> Result<(), Failure> {
        let Some(path) = &self.metrics else { return Ok(()) };
        let severity = diagnosed.map_or(Severity::Unknown, |it| it.findings().severity());
        let now = jiff::Timestamp::now().as_second();
        let mut metrics = Metrics::new(self.cluster.as_deref(), severity, now);
        if let Some(Diagnosed { diagnosis, status, events, kubernetes, .. }) = diagnosed {
            if !diagnosis.without_etcd {
                metrics.etcd("main", diagnosis, status);
            }
            if let Some((diagnosis, status)) = events {
                metrics.etcd("events", diagnosis, status);
            }
            if let Some(kubernetes) = kubernetes {
                metrics.kubernetes(kubernetes);
            }
            metrics.hosts(status);
        }
        if let Some(survey) =
            diagnosed.and_then(|it| it.survey.as_ref()).map(|survey| survey.as_ref().ok())
        {
            metrics.backup(survey.and_then(|survey| survey.backup.as_ref()));
            if let Some((survey, until)) =
                survey.and_then(|survey| Some((survey, survey.recorded_until()?)))
            {
                metrics.changes(until, survey.gaps(now).count());
            }
        }
        files::replace(path, metrics.to_string().as_bytes(), files::PUBLIC)
    }
}
