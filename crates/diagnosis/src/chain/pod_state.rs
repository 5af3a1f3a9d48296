//! Answers whether a static pod runs, and where its log is.

use super::finding::Pod;
use super::subject::Node;
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::status::NodeView;

/// Parts of kubelet errors that name a static pod, but are about its mirror pod or events in the API.
const ABOUT_API: [&str; 4] = ["/api/v1/", "mirror pod", " event", "status for pod"];

pub(super) fn runs(node: &Node<'_>, pod: Pod) -> bool {
    started(node, pod).is_some()
}

/// Returns when the pod's process started, in seconds since 1970.
pub(super) fn started(node: &Node<'_>, pod: Pod) -> Option<i64> {
    node.kube.processes.get(pod.process()).copied()
}

/// Returns the kubelet's latest error about a pod, unless the kubelet only waits before the next restart.
pub(super) fn not_started<'a>(facts: &'a NodeFacts, name: &str) -> Option<&'a String> {
    let names = [format!("kube-system/{name}-"), format!("/{name}.yaml")];
    let is_about = |error: &&String| {
        names.iter().any(|name| error.contains(name))
            && !ABOUT_API.iter().any(|it| error.contains(it))
    };
    facts
        .pods
        .kubelet_errors
        .iter()
        .rfind(is_about)
        .filter(|error| !error.contains("CrashLoopBackOff"))
}

pub(super) fn log(directory: &str, pod: Pod) -> String {
    format!("tail -n 50 {directory}/kube-system_{0}-*/{0}/*.log", pod.name())
}

pub(super) fn not_ready(node: &NodeView) -> String {
    match node.message.as_str() {
        "" => format!("node `{}` is not ready", node.name),
        message => format!("node `{}` is not ready: {message}", node.name),
    }
}
