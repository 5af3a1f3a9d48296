//! All that `diagnose` has found: etcd, the etcd for events, and Kubernetes, with one conclusion.

use super::style::Style;
use crate::cluster::decision::{Diagnosis, Severity};
use crate::cluster::kube::judge::KubeDiagnosis;
use crate::cluster::status::ClusterStatus;

/// The parts of a diagnosis.
pub(crate) struct Findings<'a> {
    /// The main etcd, and what was seen on all hosts.
    pub(crate) etcd: (&'a Diagnosis, &'a ClusterStatus),
    /// The second etcd, with its heading.
    pub(crate) events: Option<(&'a str, &'a Diagnosis, &'a ClusterStatus)>,
    /// Kubernetes, if the inventory has it.
    pub(crate) kubernetes: Option<&'a KubeDiagnosis>,
    /// Whether the inventory could be read, and all of its hosts probed.
    pub(crate) complete: bool,
}

impl Findings<'_> {
    fn etcds(&self) -> impl Iterator<Item = &Diagnosis> {
        std::iter::once(self.etcd.0).chain(self.events.map(|(_, diagnosis, _)| diagnosis))
    }

    /// The severity of the worst part.
    pub(crate) fn severity(&self) -> Severity {
        let kubernetes = self.kubernetes.map(|it| it.severity);
        self.etcds().map(|it| it.severity).chain(kubernetes).max().unwrap_or_default()
    }

    /// Each part with its next steps. That there are none is said once, at the end, and only if it holds for all.
    pub(crate) fn text(&self, style: Style) -> String {
        let etcd = |diagnosis: &Diagnosis, status| {
            super::diagnosis(&Diagnosis { next: String::new(), ..diagnosis.clone() }, status, style)
        };
        let (diagnosis, status) = self.etcd;
        let mut parts = vec![etcd(diagnosis, status)];
        parts.extend(self.events.map(|(name, it, seen)| format!("{name}:\n{}", etcd(it, seen))));
        parts.extend(self.kubernetes.map(|it| super::kubernetes(it, status, style)));
        let text = parts.join("\n");
        if self.severity() != Severity::Ok {
            return text;
        }
        if !self.complete || self.etcds().any(|it| it.next != Diagnosis::ALL_IS_WELL) {
            return format!("{text}next: {}\n", Diagnosis::PARTLY_CHECKED);
        }
        let with = if self.kubernetes.is_some() { " with etcd and Kubernetes" } else { "" };
        format!("{text}next: {}{with}\n", Diagnosis::ALL_IS_WELL)
    }
}
