//! Converts a diagnosis to metrics. A value that was not observed has no sample, as a zero would be misleading.

use rrecover_base::units::RENEW_BEFORE_SECONDS;
use rrecover_diagnosis::kube_view::{KubeDiagnosis, KubeVerdict};
use rrecover_diagnosis::severity::Severity;
use rrecover_diagnosis::verdict::{Diagnosis, MemberVerdict};
use rrecover_formats::exposition::Exposition;
use rrecover_state::status::{ClusterStatus, Reach, SeenBackup};

/// A name without `rrecover_`, and its help text.
type Gauge = (&'static str, &'static str);

const TIMESTAMP: Gauge = ("diagnosis_timestamp_seconds", "When the diagnosis was made.");
const SEVERITY: Gauge =
    ("severity", "1 for the severity of the diagnosis, 0 for the other severities.");
const REACHABLE: Gauge = ("host_reachable", "Whether the host could be probed over SSH.");
const QUORUM: Gauge = ("etcd_quorum", "Whether etcd has quorum.");
const VOTERS: Gauge = ("etcd_voters", "Voting members in the member list.");
const HEALTHY_VOTERS: Gauge = ("etcd_healthy_voters", "Voting members that are healthy.");
const TOLERATED: Gauge =
    ("etcd_tolerated_failures", "How many more members can fail before quorum is lost.");
const MEMBER: Gauge = ("etcd_member_healthy", "Whether the host has a healthy member.");
const QUOTA: Gauge =
    ("etcd_quota_used_ratio", "The size of the member's database, divided by its quota.");
const API_SERVERS: Gauge =
    ("kubernetes_ready_api_servers", "API servers that answer and are ready.");
const EXPIRY: Gauge =
    ("certificate_expiry_seconds", "Time until the certificate expires; negative once expired.");
const DUE: Gauge = ("certificate_renewal_due", "Whether the certificate should be renewed now.");
const BACKUP: Gauge =
    ("backup_available", "Whether the backup store answers and has a usable backup.");
const BACKUP_AGE: Gauge =
    ("newest_backup_age_seconds", "Time since the newest usable backup was taken.");
const CHANGES_AGE: Gauge =
    ("recorded_changes_age_seconds", "Time since the follower last stored changes.");
const GAPS: Gauge = ("recorded_changes_gaps", "Gaps in the recorded changes of the last 24 hours.");

/// The samples of one diagnosis. Its `Display` is Prometheus' text format.
#[derive(Debug)]
pub struct Metrics {
    samples: Exposition,
    /// The time of the diagnosis, in seconds since 1970.
    now: i64,
}

impl Metrics {
    /// Starts with the severity, which even a diagnosis that failed has. `now` is in seconds since 1970.
    pub fn new(cluster: Option<&str>, severity: Severity, now: i64) -> Self {
        let mut samples = Exposition::new(cluster);
        samples.set(TIMESTAMP, &[], now);
        for (name, level) in [
            ("ok", Severity::Ok),
            ("warning", Severity::Warning),
            ("critical", Severity::Critical),
            ("unknown", Severity::Unknown),
        ] {
            samples.set(SEVERITY, &[("severity", name)], u8::from(level == severity));
        }
        Self { samples, now }
    }

    /// Adds which hosts answer, and their certificates.
    pub fn hosts(&mut self, status: &ClusterStatus) {
        for (name, host) in &status.hosts {
            self.samples.set(REACHABLE, &[("host", name)], u8::from(host.reach == Reach::Reached));
            let of_etcd = host.etcd.iter().flat_map(|etcd| &etcd.certificates);
            let of_kubernetes = host.kube().into_iter().flat_map(|kube| &kube.certificates);
            for certificate in of_etcd.chain(of_kubernetes).filter(|it| it.counts()) {
                let labels = [("host", name.as_str()), ("path", &certificate.path)];
                self.samples.set(EXPIRY, &labels, certificate.not_after.saturating_sub(self.now));
                self.samples.set(
                    DUE,
                    &labels,
                    u8::from(certificate.is_due(self.now, RENEW_BEFORE_SECONDS)),
                );
            }
        }
    }

    /// Adds one etcd cluster; `name` is `main` or `events`.
    pub fn etcd(&mut self, name: &str, diagnosis: &Diagnosis, status: &ClusterStatus) {
        let (etcd, quorum) = (("etcd", name), diagnosis.quorum);
        if diagnosis.severity != Severity::Unknown {
            let spare =
                if quorum.present { quorum.healthy.saturating_sub(quorum.needed) } else { 0 };
            self.samples.set(QUORUM, &[etcd], u8::from(quorum.present));
            self.samples.set(TOLERATED, &[etcd], spare);
        }
        if quorum.voters > 0 {
            self.samples.set(VOTERS, &[etcd], quorum.voters);
            self.samples.set(HEALTHY_VOTERS, &[etcd], quorum.healthy);
        }
        for finding in &diagnosis.findings {
            let Some(host) = &finding.host else { continue };
            let healthy = match finding.verdict {
                MemberVerdict::Denied | MemberVerdict::Unknown => continue,
                MemberVerdict::Healthy | MemberVerdict::ServingWithoutSsh => 1,
                _ => 0,
            };
            self.samples.set(MEMBER, &[etcd, ("host", host)], healthy);
        }
        for (host, seen) in &status.hosts {
            let view = seen.etcd.as_ref().and_then(|etcd| etcd.own_view.as_ref().ok());
            if let Some(view) = view.filter(|view| view.db_size_quota > 0) {
                #[expect(
                    clippy::cast_precision_loss,
                    reason = "databases are far below 2^52 bytes"
                )]
                let used = view.db_size as f64 / view.db_size_quota as f64;
                self.samples.set(QUOTA, &[etcd, ("host", host)], format!("{used:.6}"));
            }
        }
    }

    /// Adds the state of Kubernetes.
    pub fn kubernetes(&mut self, diagnosis: &KubeDiagnosis) {
        if diagnosis.verdict != KubeVerdict::Unknown {
            self.samples.set(API_SERVERS, &[], diagnosis.api_servers.len());
        }
    }

    /// Adds the recorded changes, which end at `until` (seconds since 1970).
    pub fn changes(&mut self, until: i64, gaps: usize) {
        self.samples.set(CHANGES_AGE, &[], self.now.saturating_sub(until));
        self.samples.set(GAPS, &[], gaps);
    }

    /// Adds the newest backup of a store; `None` if it has none or does not answer.
    pub fn backup(&mut self, newest: Option<&SeenBackup>) {
        self.samples.set(BACKUP, &[], u8::from(newest.is_some()));
        if let Some(backup) = newest {
            self.samples.set(BACKUP_AGE, &[], self.now.saturating_sub(backup.taken_at));
        }
    }
}

impl std::fmt::Display for Metrics {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.samples.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use regex::Regex;
    use std::collections::BTreeSet;

    fn names(pattern: &str, text: &str) -> BTreeSet<String> {
        Regex::new(pattern).unwrap().captures_iter(text).map(|found| found[1].to_owned()).collect()
    }

    #[test]
    fn the_guide_lists_every_metric_and_the_rules_use_no_other() {
        let metrics = names(r#"Gauge =\s+\(\s*"(\w+)""#, include_str!("metrics.rs"));
        assert_eq!(
            names(r"\| `rrecover_(\w+)", include_str!("../../../docs/guides/monitoring.md")),
            metrics
        );
        let mut used =
            names(r"\brrecover_(\w+)", include_str!("../../../docs/examples/rrecover-alerts.yml"));
        let follower =
            names(r#""(follow_\w+)""#, include_str!("../../backup/src/changes/follow.rs"));
        used.retain(|name| !follower.contains(name));
        assert!(used.len() > 5 && used.is_subset(&metrics), "{used:?}");
    }
}
