//! Members and hosts in sentences.

use super::etcd_view::EtcdNode;

/// Names in the order of the nodes, for sentences: `node1, node2 and node3`.
pub(super) fn names(nodes: &[&EtcdNode<'_>]) -> String {
    listed(&labels(nodes), "and")
}

/// The same as an option takes them: `node1,node2,node3`.
pub(super) fn option(nodes: &[&EtcdNode<'_>]) -> String {
    labels(nodes).join(",")
}

fn labels(nodes: &[&EtcdNode<'_>]) -> Vec<String> {
    nodes.iter().map(|node| node.label()).collect()
}

/// `a, b and c`, or with another word between the last two.
pub(super) fn listed(names: &[String], word: &str) -> String {
    match names {
        [] => String::new(),
        [one] => one.clone(),
        [more @ .., last] => format!("{} {word} {last}", more.join(", ")),
    }
}

/// The form of a word for this number.
pub(super) fn are(count: usize, one: &'static str, more: &'static str) -> &'static str {
    if count == 1 { one } else { more }
}

/// What was seen of each member or host, one sentence each.
pub(super) fn seen(nodes: &[&EtcdNode<'_>]) -> Vec<String> {
    nodes.iter().map(|node| format!("{}: {}", node.label(), node.reasons.join("; "))).collect()
}

/// A path as one word of a command.
pub(super) fn shell_word(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "/._-".contains(c);
    if text.chars().all(plain) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}
