//! Describes the problems of members and hosts, grouping those that have the same problem.

use crate::etcd_view::{EtcdNode, EtcdView, names};
use rrecover_state::words::are;

/// Lists the problems in node order: `node2 and node3 are unreachable; etcd is stopped on node4`.
pub(super) fn troubles(view: &EtcdView<'_>, nodes: &[&EtcdNode<'_>]) -> String {
    let mut groups: Vec<(&str, Vec<&EtcdNode<'_>>)> = Vec::new();
    for node in nodes {
        let what = view.trouble(node);
        match groups.iter_mut().find(|(other, _)| *other == what) {
            Some((_, same)) => same.push(node),
            None => groups.push((what, vec![node])),
        }
    }
    let told = groups.iter().map(|(what, nodes)| {
        what.replace("WHO", &names(nodes)).replace("ARE", are(nodes.len(), "is", "are"))
    });
    told.collect::<Vec<_>>().join("; ")
}
