//! Members and hosts in sentences.

use super::super::words::listed;
use super::EtcdNode;

/// Names in the order of the nodes, for sentences: `node1, node2 and node3`.
pub(in crate::cluster) fn names(nodes: &[&EtcdNode<'_>]) -> String {
    listed(&labels(nodes), "and")
}

/// The same as an option takes them: `node1,node2,node3`.
pub(in crate::cluster) fn option(nodes: &[&EtcdNode<'_>]) -> String {
    labels(nodes).join(",")
}

fn labels(nodes: &[&EtcdNode<'_>]) -> Vec<String> {
    nodes.iter().map(|node| node.label()).collect()
}

/// What was seen of each member or host, one sentence each.
pub(in crate::cluster) fn seen(nodes: &[&EtcdNode<'_>]) -> Vec<String> {
    nodes.iter().map(|node| format!("{}: {}", node.label(), node.reasons.join("; "))).collect()
}
