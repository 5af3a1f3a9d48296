//! Formats the Kubernetes part of `diagnose`: the state of every host, the verdict, and the next steps.

use super::diagnosis::{VERSION, marked, only_mixed_versions, telling};
use super::style::{Style, harmless};
use super::table::table;
use rrecover_diagnosis::kube_view::{KubeDiagnosis, KubeFinding, NodeVerdict};
use rrecover_state::kube::certificates::{Issuer, day};
use rrecover_state::kube::status::{KubeHost, NodeView};
use rrecover_state::status::{ClusterStatus, HostStatus};

/// The diagnosis of Kubernetes as text, with a newline at its end.
pub fn kubernetes(diagnosis: &KubeDiagnosis, status: &ClusterStatus, style: Style) -> String {
    let mut text = nodes(diagnosis, status, |_| true);
    text.push('\n');
    for finding in &diagnosis.findings {
        let who = finding.host.as_deref().unwrap_or(&finding.node);
        for reason in &finding.reasons {
            text.push_str(&format!("{who}: {}\n", harmless(reason)));
        }
    }
    text.push_str(&format!("\nverdict: {}\n", style.bold(&harmless(&diagnosis.sentence))));
    if !diagnosis.next.is_empty() {
        // Each step on its line.
        let steps = harmless(&diagnosis.next).replace("; ", "\n      ");
        text.push_str(&format!("next: {steps}\n"));
    }
    text
}

/// The table of the nodes for which `shown` is true.
pub(super) fn nodes(
    diagnosis: &KubeDiagnosis,
    status: &ClusterStatus,
    shown: impl Fn(&KubeFinding) -> bool,
) -> String {
    let mut rows = vec![
        [
            "HOST",
            "NODE",
            "SERVER",
            "KUBELET",
            VERSION,
            "RUNTIME",
            "API",
            "CERTS UNTIL",
            "STATE",
            "MARKED",
        ]
        .map(str::to_owned)
        .to_vec(),
    ];
    for finding in diagnosis.findings.iter().filter(|finding| shown(finding)) {
        let seen = finding.host.as_ref().and_then(|host| status.hosts.get(host));
        rows.push(row(finding, seen, diagnosis, object(status, &finding.node)));
    }
    table(&telling(only_mixed_versions(rows)))
}

/// A node as an API server reports it.
fn object<'a>(status: &'a ClusterStatus, node: &str) -> Option<&'a NodeView> {
    let apis = status.hosts.values().filter_map(|host| host.kube()?.api.as_ref()?.as_ref().ok());
    apis.flat_map(|api| api.nodes.iter().flatten()).find(|one| one.name == node)
}

fn row(
    finding: &KubeFinding,
    seen: Option<&HostStatus>,
    whole: &KubeDiagnosis,
    object: Option<&NodeView>,
) -> Vec<String> {
    let version = object.map(|it| it.kubelet_version.as_str()).filter(|it| !it.is_empty());
    let pressure = object
        .and_then(|it| it.pressures.first())
        .filter(|_| finding.verdict == NodeVerdict::Healthy);
    let unknown = || "-".to_owned();
    let kube = seen.and_then(HostStatus::kube);
    let server = seen.and_then(HostStatus::server);
    let of_node = kube.filter(|_| server.is_none());
    let node = Some(&finding.node).filter(|node| finding.host.as_ref() != Some(*node));
    vec![
        finding.host.as_deref().map_or_else(unknown, harmless),
        node.map_or_else(unknown, |node| harmless(node)),
        server.map_or_else(unknown, |server| server.state.word().to_owned()),
        of_node.map_or_else(unknown, |kube| kube.kubelet.word().to_owned()),
        version.map_or_else(unknown, harmless),
        of_node
            .and_then(|kube| kube.runtime.as_ref())
            .map_or_else(unknown, |(_, unit)| unit.word().to_owned()),
        kube.and_then(|kube| kube.api.as_ref()).map_or_else(unknown, |_| {
            let ready = whole.api_servers.iter().any(|host| finding.host.as_ref() == Some(host));
            if ready { "ready" } else { "no" }.to_owned()
        }),
        of_node.and_then(first_to_end).unwrap_or_else(unknown),
        harmless(pressure.map_or(state(finding.verdict), String::as_str)),
        marked(finding.declared_broken),
    ]
}

/// Returns the day on which the first of a host's certificates expires.
fn first_to_end(kube: &KubeHost) -> Option<String> {
    let renewed = kube.certificates.iter().filter(|one| one.issuer() != Issuer::Other);
    Some(day(renewed.map(|one| one.not_after).min()?))
}

/// A node's state in words.
fn state(verdict: NodeVerdict) -> &'static str {
    match verdict {
        NodeVerdict::HostDown => "unreachable",
        NodeVerdict::ServingWithoutSsh => "ready, no SSH",
        NodeVerdict::Denied => "no access",
        NodeVerdict::Fresh => "not a node yet",
        NodeVerdict::DiskFull => "disk full",
        NodeVerdict::CertExpired => "certificate expired",
        NodeVerdict::RuntimeDown => "runtime is down",
        NodeVerdict::KubeletDown => "kubelet is down",
        NodeVerdict::ApiServerCrash => "API server crashes",
        NodeVerdict::ApiServerDown => "API server not ready",
        NodeVerdict::CutOff => "partitioned",
        NodeVerdict::NotJoined => "not joined",
        NodeVerdict::NotReady => "not ready",
        NodeVerdict::Healthy => "healthy",
        NodeVerdict::Unlisted => "not in the inventory",
        NodeVerdict::Unknown => "unknown",
    }
}
