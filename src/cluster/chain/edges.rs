//! Checks the connections between components that each run: to the API servers, and from these to etcd.

use super::super::kube::edge::{BrokenEdge, OPERATOR, Stage};
use super::super::url::host_of;
use super::Node;
use super::finding::{Fault, Pod, State};

/// Returns the fault of the connection from `client` to the API. Without a ready API server, all of them fail.
pub(super) fn to_api(node: &Node<'_>, client: &str) -> Option<Fault> {
    // The kubeconfigs in home directories only raise a warning.
    let is_its = |it: &&BrokenEdge| {
        it.client == client && (client != OPERATOR || it.file == node.kube.layout.admin_conf())
    };
    let edge = node.kube.facts.broken_edges.iter().find(is_its)?;
    // A server that shows its certificate runs, even if the probe cannot ask it either.
    let has_answered =
        matches!(edge.stage, Stage::ServerCa | Stage::ServerCertificate | Stage::ClientCertificate);
    let counts =
        node.host.cluster.ready_apis().next().is_some() || (has_answered && client == OPERATOR);
    counts.then(|| fault(node, edge, "the API"))
}

/// An API server needs only one member. A member that is down is a fault of its own.
pub(super) fn to_etcd(node: &Node<'_>) -> Option<State> {
    let facts = &node.kube.facts;
    let edge = facts.broken_edges.iter().find(|it| it.client == Pod::ApiServer.name())?;
    let is_ready = node.host.cluster.ready_apis().any(|it| it == node.host.name);
    (!is_ready && !facts.working_edges.contains(&edge.file)).then(|| {
        Fault { changes: super::changes::of_pod(node, Pod::ApiServer), ..fault(node, edge, "etcd") }
            .into()
    })
}

fn fault(node: &Node<'_>, edge: &BrokenEdge, server: &str) -> Fault {
    let mut nodes = node.host.cluster.wanted.nodes.iter();
    let target = nodes.find(|it| it.address.as_deref() == Some(host_of(&edge.url)));
    let fault = Fault::new(format!("{} on WHO cannot use {server}", edge.client), edge.advice());
    Fault { via: target.map(|it| it.host.clone()), ..fault.seen([edge.describe()]) }
}
