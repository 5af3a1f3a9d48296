//! Checks the connections between components that each run: to the API servers, and from these to etcd.

use super::changes::{self, edited};
use super::finding::{Fault, Pod, State};
use super::pods::{DENIED, is_denied, suspects};
use super::subject::Node;
use rrecover_state::kube::edge::{BrokenEdge, OPERATOR, Stage};
use rrecover_state::kube::status::KubeHost;
use rrecover_state::url::{host_of, is_local};

/// Returns the connection from `client` to the API, if it fails.
pub(super) fn broken<'a>(node: &Node<'a>, client: &str) -> Option<&'a BrokenEdge> {
    // The kubeconfigs in home directories only raise a warning.
    let is_its = |it: &&BrokenEdge| {
        it.client == client && (client != OPERATOR || it.file == node.kube.layout.admin_conf())
    };
    node.kube.facts.edges.broken_edges.iter().find(is_its)
}

/// Returns the server that a kubeconfig is meant to have, if its own is mistyped: nothing else in the cluster uses that one.
pub(super) fn meant_server<'a>(node: &Node<'a>, edge: &BrokenEdge) -> Option<&'a String> {
    let (cluster, url) = (node.host.cluster, node.kube.kubeconfigs.get(&edge.file)?);
    matches!(edge.stage, Stage::Name | Stage::Route).then_some(())?;
    let hosts = || cluster.status.hosts.values().filter_map(|it| it.kube());
    let is_shared =
        hosts().flat_map(|it| it.kubeconfigs.values()).filter(|it| *it == url).nth(1).is_some();
    let mut servers = cluster.wanted.nodes.iter().filter_map(|it| it.api_server.as_ref());
    (!is_shared && !servers.any(|it| url.ends_with(it))).then_some(())?;
    let working = |kube: &'a KubeHost| {
        kube.facts
            .edges
            .working_edges
            .iter()
            .filter_map(|path| kube.kubeconfigs.get_key_value(path))
    };
    // Only the port or the scheme is wrong.
    let mut all =
        working(node.kube).chain(node.host.peers().take(1).flat_map(|it| working(it.kube)));
    if let Some((_, other)) = all.find(|it| host_of(it.1) == host_of(url)) {
        return Some(other).filter(|it| !is_local(it));
    }
    let peer = node.host.peers().flat_map(|it| working(it.kube)).find(|it| *it.0 == edge.file);
    let own = || working(node.kube).find(|it| it.0.ends_with("/scheduler.conf"));
    let other = if edge.client == "kubelet" {
        peer.or_else(own)
    } else {
        own().or(working(node.kube).next())
    };
    Some(other?.1).filter(|it| {
        !is_local(url) && !is_local(it) && changes::is_recent(&node.kube.facts, &edge.file)
    })
}

/// Returns the fault of the connection from `client` to the API. Without a ready API server, all of them fail.
pub(super) fn to_api(node: &Node<'_>, client: &str) -> Option<Fault> {
    let edge = broken(node, client)?;
    if let Some(meant) = meant_server(node, edge) {
        let changes = vec![format!("no other kubeconfig has {}, and {meant} works", edge.url)];
        return Some(Fault { independent: true, changes, ..fault(node, edge, "the API") });
    }
    // A server that shows its certificate runs, even if the probe cannot ask it either.
    let has_answered =
        matches!(edge.stage, Stage::ServerCa | Stage::ServerCertificate | Stage::ClientCertificate);
    let counts = node.host.cluster.has_api() || (has_answered && client == OPERATOR);
    let settings: &[&str] =
        if edge.stage == Stage::ClientCertificate { &["--client-ca-file"] } else { &["--tls-"] };
    let suspects =
        edited(node.kube, &node.host.name, Pod::ApiServer, settings).filter(|_| has_answered);
    counts.then(|| Fault { suspects: Vec::from_iter(suspects), ..fault(node, edge, "the API") })
}

/// An API server needs only one member. A member that is down is a fault of its own.
pub(super) fn to_etcd(node: &Node<'_>) -> Option<State> {
    let facts = &node.kube.facts;
    (!node.host.cluster.serves(&node.host.name)).then_some(())?;
    let is_its = |it: &&BrokenEdge| {
        it.client == Pod::ApiServer.name() && !facts.edges.working_edges.contains(&it.file)
    };
    let edge =
        facts.edges.broken_edges.iter().find(is_its).cloned().or_else(|| denied_by_etcd(node))?;
    Some(
        Fault {
            changes: changes::of_pod(node, Pod::ApiServer),
            suspects: suspects(node, Pod::ApiServer),
            ..fault(node, &edge, "etcd")
        }
        .into(),
    )
}

/// etcd takes the user from a certificate only over gRPC, so the API server's permissions show only in its log.
fn denied_by_etcd(node: &Node<'_>) -> Option<BrokenEdge> {
    is_denied(node).then_some(())?;
    let pod = node.kube.facts.manifests_of(Pod::ApiServer.name()).next()?;
    Some(BrokenEdge {
        client: pod.name.clone(),
        file: pod.flags.get("etcd-certfile")?.clone(),
        url: pod.flags.get("etcd-servers")?.clone(),
        stage: Stage::Permission,
        error: DENIED.to_owned(),
    })
}

/// Returns the connections without a result. A kubelet or API server that is ready shows that its own works.
pub(super) fn unchecked(node: &Node<'_>) -> Option<State> {
    let cluster = node.host.cluster;
    cluster.ready_apis().next()?;
    let is_proven = |client: &str| match client {
        "kubelet" => node.object.is_some_and(|it| it.ready == "True"),
        _ => client == Pod::ApiServer.name() && cluster.serves(&node.host.name),
    };
    let open =
        node.kube.facts.edges.unchecked_edges.iter().filter(|(client, _)| !is_proven(client));
    let open: Vec<_> =
        open.map(|(client, why)| format!("the connection of {client} ({why})")).collect();
    (!open.is_empty()).then(|| State::NotChecked(open.join(", ")))
}

fn fault(node: &Node<'_>, edge: &BrokenEdge, server: &str) -> Fault {
    let mut nodes = node.host.cluster.wanted.nodes.iter();
    let target = nodes.find(|it| it.address.as_deref() == Some(host_of(&edge.url)));
    let fault = Fault::new(format!("{} on WHO cannot use {server}", edge.client), edge.advice());
    Fault { via: target.map(|it| it.host.clone()), ..fault.seen([edge.describe()]) }
}
