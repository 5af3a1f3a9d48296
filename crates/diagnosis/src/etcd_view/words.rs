//! Formats members and hosts for use in messages.

use super::view::EtcdNode;
use rrecover_state::words::listed;

/// Joins the nodes' names for use in a sentence: `node1, node2 and node3`.
pub fn names(nodes: &[&EtcdNode<'_>]) -> String {
    listed(&labels(nodes), "and")
}

/// Joins the names for use as an option value: `node1,node2,node3`.
pub fn option(nodes: &[&EtcdNode<'_>]) -> String {
    labels(nodes).join(",")
}

fn labels(nodes: &[&EtcdNode<'_>]) -> Vec<String> {
    nodes.iter().map(|node| node.label()).collect()
}

/// Returns one line of findings for each member or host.
pub fn seen(nodes: &[&EtcdNode<'_>]) -> Vec<String> {
    nodes.iter().map(|node| format!("{}: {}", node.label(), node.reasons.join("; "))).collect()
}
