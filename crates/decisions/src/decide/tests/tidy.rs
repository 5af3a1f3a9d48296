//! Tests the cleanup after a restore, with three control planes, two workers, and a node whose machine is gone.

use super::join::wanting;
use super::lab::three;
use super::remove::Case;
use crate::decision::Action;
use crate::verify;
use rrecover_state::goal::Goal;
use rrecover_state::kube::status::NodeView;
use rrecover_state::status::Unit;

/// With a node that no host of the inventory is.
fn restored(ready: &str) -> Case {
    let mut case = wanting(Goal::Tidy, &three());
    for host in ["node1", "node2", "node3"] {
        let api = case.kube(host).api.as_mut().unwrap().as_mut().unwrap();
        let old = NodeView { name: "old".into(), ready: ready.into(), ..NodeView::default() };
        api.nodes.as_mut().unwrap().push(old);
    }
    case
}

#[test]
fn every_host_whose_kubelet_runs_is_looked_at() {
    let mut case = restored("True");
    case.kube("worker2").kubelet = Unit::Failed;
    let decision = case.off("worker1").decided();
    assert_eq!(decision.action, Action::Tidy);
    let kube = decision.kube.unwrap();
    assert_eq!(kube.tidy.keys().collect::<Vec<_>>(), ["node1", "node2", "node3"]);
    assert!(kube.forget.is_empty(), "the node is ready");
    let warnings = decision.warnings.join("\n");
    assert!(
        warnings.contains("worker1 is not probed") && warnings.contains("worker2"),
        "{warnings}"
    );
}

#[test]
fn a_node_goes_only_when_its_machine_is_said_to_be_off() {
    let mut case = restored("Unknown");
    let decision = case.decided();
    assert!(decision.kube.unwrap().forget.is_empty());
    assert!(decision.warnings[0].contains("-e rr_fence_confirmed=old"), "{:?}", decision.warnings);
    case.wanted.consent.fenced = vec!["old".to_owned()];
    let decision = case.decided();
    assert_eq!(decision.kube.as_ref().unwrap().forget, ["old"]);
    assert!(decision.confirm[0].contains("delete node old"), "{:?}", decision.confirm);
    let verification = verify(&decision, &case.status, &case.wanted);
    assert_eq!(verification.findings, ["node `old` is still in the cluster"]);
}

#[test]
fn a_node_does_not_count_as_deleted_when_no_api_server_lists_nodes() {
    let mut case = restored("Unknown");
    case.wanted.consent.fenced = vec!["old".to_owned()];
    let decision = case.decided();
    let case = case.no_api();
    let findings = verify(&decision, &case.status, &case.wanted).findings;
    assert_eq!(findings, ["the nodes could not be checked: no API server listed them"]);
}

#[test]
fn without_an_api_server_nobody_knows_what_should_run() {
    assert_eq!(restored("True").no_api().refused().rule, "P19");
}
