//! Combines the diagnoses of etcd, the etcd for events and Kubernetes into one report with one conclusion.

use super::conclusion::further_causes;
use super::diagnosis::with_causes;
use super::style::Style;
use rrecover_diagnosis::chain::{Cause, Conclusion};
use rrecover_diagnosis::kube_view::KubeDiagnosis;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::severity::Severity;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_state::status::ClusterStatus;

/// The parts of a diagnosis.
pub struct Findings<'a> {
    /// The main etcd, and what was seen on all hosts.
    pub etcd: (&'a Diagnosis, &'a ClusterStatus),
    /// The second etcd, with its heading.
    pub events: Option<(&'a str, &'a Diagnosis, &'a ClusterStatus)>,
    /// Kubernetes, if the inventory has it.
    pub kubernetes: Option<&'a KubeDiagnosis>,
    /// The conclusion for Kubernetes and the main etcd.
    pub conclusion: &'a Conclusion,
    /// What is wrong with the backups.
    pub backups: &'a [Remedy],
    /// Whether the inventory could be read, and all of its hosts probed.
    pub complete: bool,
    /// Whether the cluster has a part that was not probed, such as its API, and the operator has not accepted that.
    pub has_unknown_part: bool,
}

impl Findings<'_> {
    fn etcds(&self) -> impl Iterator<Item = &Diagnosis> {
        std::iter::once(self.etcd.0).chain(self.events.map(|(_, diagnosis, _)| diagnosis))
    }

    /// The severity of the worst part.
    pub fn severity(&self) -> Severity {
        let backups = (!self.backups.is_empty()).then_some(Severity::Warning);
        let unknown = self.has_unknown_part.then_some(Severity::Unknown);
        backups.into_iter().chain(unknown).fold(self.of_cluster(), Severity::max)
    }

    fn of_cluster(&self) -> Severity {
        let kubernetes = self.kubernetes.map(|it| it.severity);
        self.etcds().map(|it| it.severity).chain(kubernetes).max().unwrap_or_default()
    }

    /// Each part with its next steps. That there are none is said once, at the end, and only if it holds for all.
    pub fn text(&self, style: Style) -> String {
        let etcd = |diagnosis: &Diagnosis, status, causes: &[Cause]| {
            let diagnosis = Diagnosis { next: String::new(), ..diagnosis.clone() };
            with_causes((&diagnosis, status), style, |remarks| further_causes(causes, remarks))
        };
        let (diagnosis, status) = self.etcd;
        let events =
            self.events.map(|(name, it, seen)| format!("{name}:\n{}", etcd(it, seen, &[])));
        let parts = match self.kubernetes {
            Some(kubernetes) => [
                events,
                Some(super::conclusion::text(self.etcd, (kubernetes, self.conclusion), style)),
            ],
            None => [Some(etcd(diagnosis, status, &self.conclusion.causes)), events],
        };
        let text = parts.into_iter().flatten().collect::<Vec<_>>().join("\n");
        let warnings = self
            .backups
            .iter()
            .map(|it| format!("warning: {}\n", it.what))
            .collect::<Vec<_>>()
            .concat();
        if self.of_cluster() != Severity::Ok {
            return warnings + &text;
        }
        if let Some(first) = self.backups.first() {
            return format!("{text}{warnings}next: {}\n", first.command);
        }
        if !self.complete
            || !self.conclusion.unchecked.is_empty()
            || self.etcds().any(|it| !it.unchecked.is_empty())
        {
            return format!("{text}next: {}\n", Diagnosis::PARTLY_CHECKED);
        }
        let with = if self.kubernetes.is_some() && !diagnosis.without_etcd {
            " with etcd and Kubernetes"
        } else {
            ""
        };
        format!("{text}next: {}{with}\n", Diagnosis::ALL_IS_WELL)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::example_diagnosis;
    use rrecover_diagnosis::kube_view::KubeVerdict;
    use rrecover_state::status::{DataContent, EtcdHost, HostStatus, MemberView, Reach, Tools};

    fn well() -> Diagnosis {
        Diagnosis { severity: Severity::Ok, ..example_diagnosis() }
    }

    /// What is printed of hosts with these versions of etcd, beside a Kubernetes with this severity.
    fn printed(etcd: &Diagnosis, versions: [&str; 2], severity: Severity) -> String {
        let host = |(name, version): (&str, &str)| {
            let tools = Tools { etcd: Some(version.into()), ..Tools::default() };
            let etcd = Some(EtcdHost { tools, ..EtcdHost::default() });
            (name.to_owned(), HostStatus { etcd, ..HostStatus::unseen(Reach::Reached) })
        };
        let hosts = ["etcd1", "etcd3"].into_iter().zip(versions).map(host).collect();
        let status = ClusterStatus { hosts, ..ClusterStatus::default() };
        let kubernetes = KubeDiagnosis {
            verdict: KubeVerdict::Ok,
            severity,
            sentence: String::new(),
            findings: Vec::new(),
            capabilities: Vec::new(),
            cluster_uid: None,
            api_servers: Vec::new(),
            next: String::new(),
        };
        let conclusion = &Conclusion::default();
        let (events, kubernetes) = (Some(("events", etcd, &status)), Some(&kubernetes));
        Findings {
            etcd: (etcd, &status),
            events,
            kubernetes,
            conclusion,
            backups: &[],
            complete: true,
            has_unknown_part: false,
        }
        .text(Style::Plain)
    }

    #[test]
    fn all_is_well_is_said_once_at_the_end_and_of_all_parts() {
        let text = printed(&well(), ["3.5.9"; 2], Severity::Ok);
        assert!(text.ends_with("next: nothing: all is well with etcd and Kubernetes\n"), "{text}");
        assert_eq!(text.matches("next:").count(), 1);
        assert!(!printed(&well(), ["3.5.9"; 2], Severity::Warning).contains("all is well"));
    }

    #[test]
    fn versions_are_shown_if_they_differ() {
        let text = printed(&well(), ["3.4.30", "3.5.9"], Severity::Ok);
        assert!(["VERSION", "3.4.30", "3.5.9"].iter().all(|cell| text.contains(cell)), "{text}");
        assert!(!printed(&well(), ["3.5.9"; 2], Severity::Ok).contains("VERSION"));
    }

    #[test]
    fn a_running_member_has_the_size_that_it_reports() {
        let mut etcd = EtcdHost::default();
        etcd.data.content = DataContent::Present { db_bytes: 16 << 20, revision: None };
        etcd.own_view = Ok(MemberView { db_size: 20 << 10, ..MemberView::default() });
        let host = HostStatus { etcd: Some(etcd), ..HostStatus::unseen(Reach::Reached) };
        let status = ClusterStatus {
            hosts: [("etcd1".to_owned(), host)].into(),
            ..ClusterStatus::default()
        };
        assert!(crate::diagnosis(&well(), &status, Style::Plain).contains("20 KiB"));
    }

    #[test]
    fn enough_voters_with_a_leader_are_not_called_no_quorum() {
        let mut diagnosis = example_diagnosis();
        diagnosis.quorum.present = false;
        let text = printed(&diagnosis, ["3.5.9"; 2], Severity::Ok);
        assert!(text.contains("quorum: not confirmed (2 of 3 voters have a leader"), "{text}");
    }
}
