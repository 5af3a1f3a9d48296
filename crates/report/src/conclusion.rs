//! Formats the diagnosis of etcd and Kubernetes together: the tables, one verdict, its causes, and the next steps.

use super::diagnosis::{members, quorum, unfinished};
use super::kubernetes::nodes;
use super::style::{Style, harmless};
use rrecover_diagnosis::chain::{Cause, Conclusion, Link};
use rrecover_diagnosis::kube_view::{KubeDiagnosis, KubeFinding, NodeVerdict};
use rrecover_diagnosis::severity::Severity;
use rrecover_diagnosis::verdict::{Diagnosis, MemberVerdict};
use rrecover_state::status::ClusterStatus;
use std::collections::HashSet;

/// Returns the text, which ends with the causes and the next steps. If there are causes, it leaves out what has no
/// bearing on them, so that they fit on one screen: the table of a healthy etcd, and hosts without a fault.
pub(super) fn text(
    (etcd, status): (&Diagnosis, &ClusterStatus),
    (kubernetes, conclusion): (&KubeDiagnosis, &Conclusion),
    style: Style,
) -> String {
    let Conclusion { sentence, causes, consequences, unchecked, next } = conclusion;
    let mut text = unfinished(etcd, style);
    let mut etcd = etcd.clone();
    let healthy = etcd.findings.iter_mut().filter(|it| it.verdict == MemberVerdict::Healthy);
    for member in healthy.filter(|it| !causes.is_empty() && it.reasons.len() == 1) {
        member.reasons.clear();
    }
    let etcd = &etcd;
    let (table, remarks) = members(etcd, status);
    let shows_etcd = !etcd.without_etcd && (causes.is_empty() || etcd.severity != Severity::Ok);
    if shows_etcd {
        text.push_str(&format!("{table}\n"));
    }
    let hosts: HashSet<&Option<String>> = causes.iter().map(|cause| &cause.host).collect();
    let has_fault = |node: &KubeFinding| {
        !matches!(node.verdict, NodeVerdict::Healthy | NodeVerdict::Unknown)
            || hosts.contains(&node.host)
    };
    let any_has_fault = kubernetes.findings.iter().any(has_fault);
    let shown = |node: &KubeFinding| {
        causes.is_empty() || has_fault(node) || (node.control_plane && !any_has_fault)
    };
    text.push_str(&format!("{}\n", nodes(kubernetes, status, shown)));
    // A member's findings are left out if a cause outside etcd explains them.
    let of_etcd = |cause: &Cause| cause.link.is_etcd() || cause.link == Link::Access;
    let shows_members = shows_etcd && (etcd.quorum.present || causes.iter().any(of_etcd));
    if shows_members {
        text.push_str(&remarks);
    }
    for node in kubernetes.findings.iter().filter(|node| node.verdict == NodeVerdict::Healthy) {
        text.extend(
            node.reasons
                .iter()
                .map(|reason| line(node.host.as_deref().unwrap_or_default(), reason)),
        );
    }
    text.extend(unchecked.iter().map(|why| line("not checked", why)));
    if shows_members {
        text.push_str(&quorum(etcd, style));
    }
    text.push_str(&format!("verdict: {}\n", style.bold(&harmless(sentence))));
    text.push_str(&super::decision::copies(etcd));
    if !consequences.is_empty() {
        text.push_str(&line("effects", &consequences.join("; ")));
    }
    text.extend(causes.iter().map(|it| cause(it, &remarks)));
    if !next.is_empty() {
        let steps: Vec<String> = next.iter().map(|step| harmless(step)).collect();
        text.push_str(&format!("next: {}\n", steps.join("\n      ")));
    }
    text
}

/// Formats the causes of an etcd without Kubernetes that add something to the `remarks` about its members.
pub(super) fn further_causes(causes: &[Cause], remarks: &str) -> String {
    let adds = |it: &&Cause| {
        let is_new = |seen: &String| !remarks.contains(&harmless(seen));
        it.host.is_some() && (!it.changes.is_empty() || it.evidence.iter().any(is_new))
    };
    causes.iter().filter(adds).map(|it| cause(it, remarks)).collect()
}

/// Formats a cause. Evidence that is among the `remarks` about etcd members is not repeated.
fn cause(cause: &Cause, remarks: &str) -> String {
    let is_new = |seen: &&String| !cause.link.is_etcd() || !remarks.contains(&harmless(seen));
    let evidence: Vec<&str> = cause.evidence.iter().filter(is_new).map(String::as_str).collect();
    let mut text = match &cause.host {
        _ if evidence.is_empty() => line("cause", &cause.summary),
        Some(host) => line("cause", &format!("{host}: {}", evidence.join("; "))),
        None => line("cause", &evidence.join("; ")),
    };
    if !cause.changes.is_empty() {
        text.push_str(&line("  changed", &cause.changes.join("; ")));
    }
    text
}

fn line(label: &str, text: &str) -> String {
    format!("{}: {}\n", harmless(label), harmless(text))
}
