//! Plans the approval of the nodes' certificate signing requests.

use super::draft::{DecisionBuilder, RefusalBuilder};
use crate::decision::Action;
use crate::decision::kube::KubeDecision;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;

/// Plans to approve the certificate signing requests (CSRs) of the inventory's nodes.
pub(super) fn decide(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let kube_view = KubeView::new(view.wanted, view.status);
    let coordinator = coordinator(&kube_view)?;
    let api = kube_view.api(coordinator);
    let mut draft = DecisionBuilder::new(Action::Approve);
    if api.is_some_and(|api| api.pending_csrs == Some(0)) {
        draft.action = Action::Nothing;
    } else {
        draft.confirm.push("approve the certificate requests of nodes in the inventory".into());
    }
    draft.kube = Some(KubeDecision {
        coordinator: Some(coordinator.to_owned()),
        nodes: expected(view),
        ..KubeDecision::default()
    });
    Ok(draft)
}

/// Picks the control plane whose API server rrecover sends requests to. Refuses if no API server is ready.
pub(super) fn coordinator<'a>(kube_view: &KubeView<'a>) -> Result<&'a str, RefusalBuilder> {
    kube_view.ready_apis().next().ok_or_else(|| {
        RefusalBuilder::new("P19", "no API server is ready")
            .remedy("fix an API server first; `rrecover diagnose` shows what is wrong")
    })
}

/// Returns the names of the inventory's nodes, except those marked broken.
pub(super) fn expected(view: &EtcdView<'_>) -> Vec<String> {
    let nodes = view.wanted.nodes.iter().filter(|node| !node.declared_broken);
    nodes.map(|node| node.node.clone()).collect()
}
