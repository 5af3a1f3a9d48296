//! Tests the judge on a cluster of three control planes and two workers.

use super::*;
use crate::testing::{Cluster, whole};
use rrecover_state::goal::Removal;
use rrecover_state::kube::edge::Stage;

const KUBECONFIG: &str = "/etc/kubernetes/kubelet.conf";

fn worse(before: &Cluster, after: &Cluster) -> Vec<String> {
    Judge::new(&before.wanted, &before.status).worse(&before.wanted, &after.status)
}

fn removing(mut cluster: Cluster, host: &str) -> Cluster {
    cluster.wanted.goal = Goal::Remove(Removal { hosts: vec![host.into()], ..Removal::default() });
    cluster
}

fn without_node(cluster: Cluster, name: &str) -> Cluster {
    cluster.host("c1", |kube| {
        let api = kube.api.as_mut().unwrap().as_mut().unwrap();
        api.nodes.as_mut().unwrap().retain(|node| node.name != name);
    })
}

fn leases(at: i64, renewed: &[(&str, i64)]) -> NodeLeases {
    NodeLeases { at, renewed: renewed.iter().map(|(node, at)| ((*node).into(), *at)).collect() }
}

#[test]
fn a_node_outside_the_inventory_has_to_stay_ready_unless_it_is_deleted() {
    let mut before = whole();
    before.wanted.nodes.retain(|node| node.host != "w2");
    assert!(worse(&before, &whole()).is_empty());
    assert!(worse(&before, &whole().not_ready("w2"))[0].starts_with("node w2 was ready"));
    assert!(worse(&before, &without_node(whole(), "w2")).is_empty());
    assert!(worse(&before, &without_node(whole(), "w1"))[0].ends_with("is gone"));
}

#[test]
fn what_was_broken_or_is_named_may_be_broken_afterwards() {
    let after = whole().not_ready("c3").off("c3");
    assert_eq!(worse(&whole(), &after).len(), 2, "the API server and the node");
    assert!(worse(&after, &after).is_empty());
    assert!(worse(&removing(whole(), "c3"), &after).is_empty());
    assert_eq!(worse(&removing(whole(), "c2"), &after).len(), 2);
}

#[test]
fn a_kubelet_that_lost_the_api_is_found_while_its_node_is_still_ready() {
    let before = whole().host("w1", |kube| kube.facts.edges.working_edges.push(KUBECONFIG.into()));
    let after = whole().host("w1", |kube| {
        let (client, file, url) = ("kubelet".into(), KUBECONFIG.into(), "https://api:6443".into());
        let edge = BrokenEdge { client, file, url, stage: Stage::Proxy, error: "Forbidden".into() };
        kube.facts.edges.broken_edges.push(edge);
    });
    assert!(worse(&before, &after)[0].contains("its proxy fails"));
    assert!(worse(&after, &after).is_empty());
}

#[test]
fn a_virtual_address_has_to_answer_the_clients_that_it_answered() {
    let url = "https://10.0.0.100:8443";
    let before = whole().host("w1", |kube| kube.facts.edges.working_edges.push(KUBECONFIG.into()));
    let after = whole().host("w1", |kube| {
        kube.kubeconfigs.insert(KUBECONFIG.into(), url.into());
        kube.facts.edges.unreachable.insert(url.into(), "timed out".into());
    });
    assert!(worse(&before, &after)[0].ends_with("kubelet.conf is unreachable: timed out"));
    assert!(worse(&after, &after).is_empty());
}

#[test]
fn each_node_that_renewed_its_lease_has_to_renew_it_again() {
    let cluster = whole();
    let mut judge = Judge::new(&cluster.wanted, &cluster.status);
    assert!(!judge.expects_leases());
    judge.note_leases(&leases(100, &[("c1", 95), ("w1", 91), ("w2", 70)]));
    let changed = leases(200, &[("c1", 195), ("w1", 150), ("w2", 70)]);
    let silent = |later| judge.silent_nodes(&changed, &leases(210, later));
    assert!(silent(&[("c1", 205), ("w1", 150), ("w2", 70)]).unwrap().starts_with("node w1 "));
    assert_eq!(silent(&[("c1", 205), ("w1", 204), ("w2", 70)]), None, "w2 had stopped before");
}

#[test]
fn a_playbook_has_to_add_the_hosts_that_it_is_for() {
    let left = |goal, limit: Option<&str>| {
        let mut cluster = without_node(whole(), "w2");
        (cluster.wanted.goal, cluster.wanted.limit) = (goal, limit.map(|it| vec![it.into()]));
        left_out(&cluster.wanted, &cluster.status)
    };
    assert_eq!(left(Goal::Scale, None), ["w2 is in the group `kube_node`, but is not a node"]);
    assert!(left(Goal::Scale, Some("w1")).is_empty());
    assert!(left(Goal::AddControlPlane, None).is_empty());
}
