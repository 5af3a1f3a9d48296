//! Nodes of a plain kubeadm cluster join and leave, and its load balancer follows.

use crate::recovered::planes;
use crate::rehearsal::Rehearsal;
use rrecover::lab::Groups;

const SERVERS: &str = "awk '$1 == \"server\" { print $3 }' /etc/haproxy/haproxy.cfg";

fn api_server(cluster: &Rehearsal, host: &str) -> String {
    format!("{}:6443", cluster.host(host).unwrap().address)
}

pub(crate) async fn a_worker_joins(cluster: &mut Rehearsal) {
    let groups =
        Groups { kube_node: vec![cluster.add().await.unwrap()], ..cluster.groups().clone() };
    cluster.set_groups(groups).unwrap();
    cluster.rrecover(&["play", "scale", "--yes", "-enode_images=all"]).exits(0).says("VERIFIED");
    cluster.runs_pod("node1", "scaled", "node2").await;
}

pub(crate) async fn the_load_balancer_forgets_an_old_server(cluster: &Rehearsal) {
    let stale = r"sed -i 's/^\( *server\) [^ ]* \(.*\)\.[0-9]*\(:6443.*\)/&\n\1 old \2.250\3/' /etc/haproxy/haproxy.cfg";
    for playbook in ["sync-etcd-endpoints", "restart-api-proxy"] {
        assert_eq!(cluster.on("lb", &format!("{stale}; {SERVERS}")).await.lines().count(), 2);
        cluster.rrecover(&["play", playbook, "--yes"]).exits(0);
        assert_eq!(
            cluster.on("lb", SERVERS).await.trim(),
            api_server(cluster, "node1"),
            "{playbook}"
        );
    }
}

pub(crate) async fn the_control_plane_is_replaced(cluster: &mut Rehearsal) {
    assert_eq!(cluster.add().await.unwrap(), "node3");
    planes(cluster, &["node1", "node3"], &[]);
    cluster
        .rrecover(&["play", "replace-control-plane", "--yes", "-enode=node1"])
        .exits(0)
        .says("VERIFIED");
    assert_eq!(cluster.nodes("node3").await, ["node2", "node3"]);
    assert_eq!(cluster.on("lb", SERVERS).await.trim(), api_server(cluster, "node3"));
    cluster.forget(&["node1"]);
    cluster.runs_pod("node3", "replaced", "node2").await;
}

pub(crate) async fn the_worker_leaves(cluster: &Rehearsal) {
    cluster.clear().await;
    cluster.remove("node2").exits(0).says("VERIFIED");
    assert_eq!(cluster.nodes("node3").await, ["node3"]);
    cluster.on("node2", "! systemctl is-active kubelet").await;
}
