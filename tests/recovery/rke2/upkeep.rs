//! Two servers renew their certificates, and one leaves. In both, a pod that answers says nothing about its server.

use super::{KUBECTL, NO_PODS, servers, until};
use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

const BOTH: [&str; 2] = ["node1", "node2"];

pub(super) async fn certificates_are_renewed_and_a_server_leaves() {
    let mut lab = servers("rke2-upkeep", 2, 0).await;
    until(&lab, "node2", "systemctl is-active rke2-server").await;
    a_renewal_waits_for_the_new_pods(&mut lab).await;
    a_server_leaves_while_the_other_is_stopped(&lab).await;
}

/// The old pods keep their connections, and so their quorum, although no new client is accepted.
async fn a_renewal_waits_for_the_new_pods(lab: &mut Rehearsal) {
    let mut old = Vec::new();
    for host in BOTH {
        lab.inflict(host, Fault::ExpireCerts).await.unwrap();
        old.push(lab.exec(host, "pgrep -x etcd").await.unwrap());
    }
    lab.rrecover(&["play", "recover-certificates", "--yes"]).exits(0).says("VERIFIED");
    for (host, old) in BOTH.into_iter().zip(old) {
        let new = lab.exec(host, "systemctl is-active -q rke2-server && pgrep -x etcd").await;
        assert_ne!(new.unwrap(), old, "{host}");
    }
    lab.assert_keys("node2").await;
}

/// The snapshot and the removal of the member both need a server.
async fn a_server_leaves_while_the_other_is_stopped(lab: &Rehearsal) {
    let workload = r#"run workload --image registry.k8s.io/pause:3.10 \
        --overrides '{"spec": {"nodeName": "node2", "hostNetwork": true, "automountServiceAccountToken": false}}'"#;
    lab.exec("node1", &format!("{KUBECTL} {workload}")).await.unwrap();
    until(lab, "node1", &format!("{KUBECTL} get pod workload | grep Running")).await;
    lab.exec("node1", "systemctl stop rke2-server").await.unwrap();
    let removed =
        lab.rrecover(&["play", "remove-node", "--yes", "-v", "-e", "node=node2"]).exits(0);
    removed.says("drained, moved default/workload").says("VERIFIED");
    assert_eq!(lab.members("node1").await.len(), 1);
    lab.exec("node2", &format!("{NO_PODS} && ! pgrep -x -r R,S,D pause")).await.unwrap();
    let left = lab.exec("node1", &format!("{KUBECTL} get nodes,pods -o name")).await.unwrap();
    assert_eq!(left, "node/node1\n");
}
