//! Tries the connections of a node's components as their clients would, and tells at which stage each fails.

use super::sections::Sections;
use super::{ProbeLimits, script, variables};
use crate::cluster::kube::edge::{BrokenEdge, OPERATOR, Stage};
use crate::cluster::layout::KubeLayout;
use crate::scrubber::redact_quote;
use crate::transport::{Connection, RunAs, quote};

/// Lower-case parts of the errors of Go and curl. Any other error, such as a slow answer, says nothing about the edge.
#[rustfmt::skip]
const STAGES: [(Stage, &[&str]); 6] = [
    (Stage::Name, &["dial tcp: lookup", "could not resolve", "resolving timed out"]),
    (Stage::Route, &["dial tcp", "was refused", "curl: (7)", "curl: (28) failed to connect"]),
    (Stage::ServerCa, &["unknown authority", "issuer certificate", "self-signed", "self signed", "signature failure", "invalid padding"]),
    (Stage::ServerCertificate, &["x509: ", "curl: (60)"]),
    (Stage::ClientCertificate, &["must be logged in", "error: 401", "does not match public key", "alert bad cert", "alert unknown ca", "alert cert", "alert decrypt"]),
    (Stage::Permission, &["(forbidden)", "error: 403"]),
];

/// Returns the broken edges, and the files of those that work. A connection that could not be tried is in neither.
pub(super) async fn attempt(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    layout: &KubeLayout,
    limits: &ProbeLimits,
) -> Option<(Vec<BrokenEdge>, Vec<String>)> {
    let calls = Some(calls(layout)).filter(|all| !all.is_empty())?.join(" &\n");
    let patience = variables(&[("patience", (limits.host.as_secs() / 4).max(2).to_string())]);
    let start = script::prelude(limits) + &layout.script() + &patience + include_str!("edges.sh");
    let text = format!("{start}{calls} &\nwait\nsection end");
    let answer = script::run(connection, run_as, text, limits).await.ok()?;
    Some(read(&Sections::parse(&answer.text).ok()?))
}

/// Returns the call of `edges.sh` for each client on the host.
fn calls(layout: &KubeLayout) -> Vec<String> {
    let call = |words: &[&str]| words.iter().map(|it| quote(it)).collect::<Vec<_>>().join(" ");
    let file =
        |pod: &str, flag: &str| layout.pod(pod).and_then(|it| it.on_host(it.flags.get(flag)?));
    let mut calls = Vec::from_iter(
        layout.has_joined.then(|| call(&["to_api", "kubelet", &layout.kubelet_kubeconfig])),
    );
    for pod in ["kube-controller-manager", "kube-scheduler"] {
        calls.extend(file(pod, "kubeconfig").map(|file| call(&["to_api", pod, &file])));
    }
    let Some(server) = layout.pod("kube-apiserver") else { return calls };
    calls.extend([
        call(&["to_api", OPERATOR, &layout.admin_conf()]),
        call(&["of_operator", &layout.admin_conf()]),
    ]);
    if let [Some(ca), Some(certificate), Some(key)] =
        ["etcd-cafile", "etcd-certfile", "etcd-keyfile"].map(|flag| file(&server.name, flag))
    {
        let urls = server.flags.get("etcd-servers").into_iter().flat_map(|urls| urls.split(','));
        calls
            .extend(urls.map(|url| call(&["to_etcd", &server.path, url, &ca, &certificate, &key])));
    }
    calls
}

fn read(sections: &Sections<'_>) -> (Vec<BrokenEdge>, Vec<String>) {
    let (mut broken, mut working) = (Vec::new(), Vec::new());
    for (name, lines) in sections.all() {
        let named = name.strip_prefix("edge ").and_then(|it| it.split_once(' '));
        let (Some((client, file)), [url, outcome, error]) = (named, lines) else { continue };
        if *outcome == "ok" {
            working.push(file.to_owned());
        }
        // The first sentence has the cause.
        let quoted = [" More details", " connected after", " (possibly because"].iter();
        let quoted = quoted.fold(*error, |text, end| text.split(end).next().unwrap_or(text));
        broken.extend(stage(outcome, error).map(|stage| BrokenEdge {
            client: client.to_owned(),
            file: file.to_owned(),
            url: redact_quote(url),
            stage,
            error: redact_quote(
                quoted.trim().trim_start_matches("Unable to connect to the server: "),
            ),
        }));
    }
    // The attempts run in parallel.
    broken.sort_by(|a, b| (&a.file, &a.url).cmp(&(&b.file, &b.url)));
    working.sort();
    (broken, working)
}

fn stage(outcome: &str, error: &str) -> Option<Stage> {
    let error = error.to_lowercase();
    if outcome == "proxy" {
        return error.contains("connect").then_some(Stage::Proxy);
    }
    let known = STAGES.iter().find(|(_, parts)| parts.iter().any(|part| error.contains(part)));
    let is_dropped = error.contains("curl: (28)") && error.ends_with("after 0.000000");
    known.map(|(stage, _)| *stage).or(is_dropped.then_some(Stage::Route))
}
