//! Finds a process that still runs with a file that has since been replaced.
//!
//! A file may be written again with the same content, so its time counts only if the process fails where the file works.

use super::finding::{Fault, Pod, State};
use super::shared_keys;
use super::subject::Node;
use rrecover_state::kube::status::ROUNDED;

pub(super) fn kubelet(node: &Node<'_>) -> Option<State> {
    node.object.filter(|it| it.ready == "Unknown")?;
    replaced(node, ("kubelet", "kubelet"), &node.kube.layout.kubelet_kubeconfig)
}

pub(super) fn controller(node: &Node<'_>, pod: Pod) -> Option<State> {
    node.host.cluster.outages().iter().find(|it| it.name == pod.name())?;
    let manifest = node.kube.facts.manifests_of(pod.name()).next()?;
    replaced(
        node,
        (pod.name(), pod.process()),
        &manifest.on_host(manifest.flags.get("kubeconfig")?)?,
    )
}

/// An API server reloads its certificates by itself.
pub(super) fn api_server(node: &Node<'_>) -> Option<State> {
    Some(fault(Pod::ApiServer.name(), &token_keys(node)?))
}

/// Returns the file of the service accounts' keys, if it has one that the API server says it has not loaded.
pub(super) fn token_keys(node: &Node<'_>) -> Option<String> {
    let (facts, (path, keys)) =
        (&node.kube.facts, shared_keys::keys(node.kube, shared_keys::TOKEN_KEYS)?);
    let is_bare = facts.inputs.files.get(&path)?.identities.iter().all(|it| it.not_after.is_none());
    let is_stale = !facts.api.token_keys.is_empty()
        && keys.iter().any(|it| !facts.api.token_keys.contains(it));
    (is_bare && is_stale).then_some(path)
}

fn replaced(node: &Node<'_>, (name, process): (&str, &str), kubeconfig: &str) -> Option<State> {
    let (facts, started) = (&node.kube.facts, node.kube.processes.get(process)?);
    let works = facts.edges.working_edges.iter().any(|it| it == kubeconfig);
    (works && *facts.inputs.changed.get(kubeconfig)? > started + ROUNDED)
        .then(|| fault(name, kubeconfig))
}

fn fault(name: &str, path: &str) -> State {
    let fault = Fault::new(
        format!("{name} on WHO still runs with a file that was replaced"),
        format!("restart {name} on WHO"),
    );
    fault.seen([format!("{path} was replaced after {name} had read it")]).into()
}
