//! Plans the cleanup after a restore: stops pods unknown to the API server, and registers missing nodes again.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::{approve_csrs, endpoints};
use crate::decision::Action;
use crate::decision::kube::KubeDecision;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::status::Unit;

/// Plans to clean up each host with a running kubelet. Deletes a node outside the inventory only if declared off.
pub(super) fn decide(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let kube_view = KubeView::new(view.wanted, view.status);
    let coordinator = approve_csrs::coordinator(&kube_view)?;
    let mut draft = DecisionBuilder::new(Action::Tidy);
    let mut kube =
        KubeDecision { coordinator: Some(coordinator.to_owned()), ..KubeDecision::default() };
    for node in &view.wanted.nodes {
        let limit = view.wanted.limit.as_ref();
        let host = endpoints::kube(view.status, &node.host);
        if limit.is_some_and(|limit| !limit.contains(&node.host)) {
            draft.warn(format!("{} is not probed, because `--limit` excludes it", node.host));
        } else if host.is_some_and(|kube| kube.is_node() && kube.kubelet == Unit::Active) {
            kube.tidy.insert(node.host.clone(), kube_view.name(node));
        } else {
            let (_, reasons) = kube_view.judged(node);
            draft.warn(format!("{} is not probed: {}", node.host, reasons.join("; ")));
        }
    }
    for finding in kube_view.unlisted() {
        let node = finding.node;
        if kube_view.is_ready(&node) {
            continue;
        }
        if view.wanted.consent.fenced.contains(&node) {
            draft.confirm.push(format!("delete node {node}, which is not in the inventory"));
            kube.forget.push(node);
        } else {
            draft.warn(format!(
                "node {node} is not ready, and not in the inventory: if its machine is permanently off, add \
                 `-e rr_fence_confirmed={node}` to delete the node"
            ));
        }
    }
    draft.confirm.push("stop running pods that are unknown to the API server".to_owned());
    draft.kube = Some(kube);
    Ok(draft)
}
