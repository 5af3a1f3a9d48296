//! Tests adding and removing etcd members whose hosts stay nodes, and updating their clients. node1 to node3 are
//! control planes with etcd.

use super::join::wanting;
use super::lab::three;
use crate::decide;
use crate::decision::{Action, Decision};
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::wanted::WantedCluster;

fn member(host: &str) -> Removal {
    Removal { hosts: vec![host.to_owned()], reset: true, only_etcd: true }
}

fn promised(decision: &Decision) -> Vec<&str> {
    decision.etcd.promised.iter().map(|one| one.host.as_str()).collect()
}

#[test]
fn a_member_leaves_and_its_host_stays_a_node() {
    let decision = wanting(Goal::Remove(member("node3")), &three()).decided();
    assert_eq!(decision.action, Action::Remove);
    assert_eq!((decision.etcd.dead.len(), promised(&decision)), (1, vec!["node1", "node2"]));
    assert_eq!(decision.etcd.retire, ["node3"]);
    let kube = decision.kube.unwrap();
    assert!(kube.remove.is_empty() && kube.reset.is_empty() && kube.gone.is_empty());
    assert_eq!(kube.control_plane, ["node1", "node2", "node3"]);
    assert_eq!(kube.etcd_servers.len(), 2);
}

#[test]
fn a_member_joins_and_no_node_does() {
    let case = wanting(Goal::GrowEtcd, &three().fresh("node4")).gone("node4").gone("worker1");
    let decision = case.decided();
    assert_eq!(decision.action, Action::Repair);
    assert_eq!(promised(&decision), ["node1", "node2", "node3", "node4"]);
    assert!(decision.kube.unwrap().joining.is_empty());
    assert_eq!(wanting(Goal::GrowEtcd, &three()).decided().action, Action::Nothing);
    assert_eq!(wanting(Goal::GrowEtcd, &three().dead("node3")).refused().rule, "I-05");
}

#[test]
fn a_member_that_was_replaced_does_not_join_again() {
    let lab = three().fresh("node4");
    let decision = wanting(Goal::Replace(member("node3")), &lab).decided();
    assert_eq!((decision.etcd.joining.len(), decision.etcd.dead.len()), (1, 1));
    assert_eq!(promised(&decision), ["node1", "node2", "node4"]);
    // Afterwards it still stands in the inventory.
    let after = wanting(Goal::Replace(member("node4")), &lab).decided();
    assert!(after.etcd.joining.is_empty() && after.etcd.dead.is_empty(), "{after:?}");
}

#[test]
fn no_member_leaves_while_its_replacement_cannot_join() {
    let refusal =
        wanting(Goal::Replace(member("node3")), &three().fresh("node4").dead("node4")).refused();
    assert_eq!(refusal.rule, "I-20");
    assert!(refusal.reason.starts_with("node4 cannot join"), "{}", refusal.reason);
}

#[test]
fn where_no_host_was_seen_nothing_is_called_done() {
    let nobody = three().dead("node1").dead("node2").dead("node3");
    for goal in [Goal::Remove(member("node3")), Goal::Follow, Goal::Scale] {
        let wanted = WantedCluster { goal, ..nobody.wanted() };
        let refusal = decide(&wanted, &nobody.status()).unwrap_err();
        assert_eq!(refusal.rule, "I-02", "{refusal:?}");
    }
}

#[test]
fn without_quorum_nobody_can_be_told() {
    let lab = three().unstarted("node4").dead("node2").dead("node3");
    let wanted = WantedCluster { goal: Goal::Follow, ..lab.wanted() };
    let refusal = decide(&wanted, &lab.status()).unwrap_err();
    assert_eq!((refusal.rule.as_str(), refusal.reason.as_str()), ("I-05", "etcd has no quorum"));
}

#[test]
fn nobody_is_told_what_everybody_knows() {
    assert_eq!(wanting(Goal::Follow, &three()).decided().action, Action::Nothing);
    let mut case = wanting(Goal::Follow, &three());
    let kube = case.status.hosts["node2"].kube.as_mut().unwrap().as_mut().unwrap();
    kube.manifests["kube-apiserver"].etcd_servers.pop();
    let decision = case.decided();
    assert_eq!(decision.action, Action::Follow);
    assert!(decision.confirm.is_empty() && decision.etcd.dead.is_empty());
    assert_eq!(decision.kube.unwrap().etcd_servers.len(), 3);
}

#[test]
fn peers_are_sent_to_where_the_inventory_has_a_member() {
    assert_eq!(wanting(Goal::RepairPeerUrls, &three()).decided().action, Action::Nothing);
    let mut case = wanting(Goal::RepairPeerUrls, &three());
    case.wanted.hosts[1].peer_url = "https://10.9.9.9:2380".to_owned();
    let decision = case.decided();
    let moved = &decision.etcd.readdress;
    assert_eq!((moved.len(), moved[0].host.as_str()), (1, "node2"));
    assert_eq!(decision.etcd.promised[1].peer_url, "https://10.9.9.9:2380");
    let lost = wanting(Goal::RepairPeerUrls, &three().dead("node1").dead("node2"));
    assert_eq!(lost.refused().rule, "I-05");
}

#[test]
fn only_a_control_plane_that_is_ready_can_be_the_first() {
    let kube = wanting(Goal::Promote("node2".into()), &three()).decided().kube.unwrap();
    assert_eq!(kube.coordinator.as_deref(), Some("node2"));
    assert_eq!(kube.gone.len(), 2);
    assert_eq!(wanting(Goal::Promote("worker1".into()), &three()).refused().rule, "P23");
}

#[test]
fn every_proxy_is_looked_at() {
    let kube = wanting(Goal::RestartProxies, &three()).decided().kube.unwrap();
    assert_eq!(kube.proxies, ["worker1", "worker2"]);
    assert_eq!(kube.api_servers.len(), 3);
}
