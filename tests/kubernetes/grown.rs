//! Nodes of a plain kubeadm cluster join and leave, and its load balancer follows.

use crate::recovered::planes;
use crate::rehearsal::Rehearsal;
use rrecover_lab::Groups;

const SERVERS: &str = "awk '$1 == \"server\" { print $3 }' /etc/haproxy/haproxy.cfg | sort";

fn api_servers(cluster: &Rehearsal, hosts: [&str; 2]) -> String {
    hosts.map(|host| format!("{}:6443\n", cluster.host(host).unwrap().address)).concat()
}

pub(crate) async fn a_worker_joins(cluster: &mut Rehearsal) {
    let groups =
        Groups { kube_node: vec![cluster.add().await.unwrap()], ..cluster.groups().clone() };
    cluster.set_groups(groups).unwrap();
    cluster.rrecover(&["play", "scale", "--yes", "-enode_images=all"]).exits(0).says("VERIFIED");
    cluster.runs_pod("node1", "scaled", "node3").await;
    cluster.on("node3", "grep 'server: https://lb-' /etc/kubernetes/kubelet.conf").await;
}

pub(crate) async fn the_load_balancer_forgets_an_old_server(cluster: &Rehearsal) {
    let stale = r"sed -i '/node1/s/^\( *server\) [^ ]* \(.*\)\.[0-9]*\(:6443.*\)/&\n\1 old \2.250\3/' /etc/haproxy/haproxy.cfg";
    for playbook in ["sync-etcd-endpoints", "restart-api-proxy"] {
        assert_eq!(cluster.on("lb", &format!("{stale}; {SERVERS}")).await.lines().count(), 3);
        cluster.rrecover(&["play", playbook, "--yes"]).exits(0);
        assert_eq!(
            cluster.on("lb", SERVERS).await,
            api_servers(cluster, ["node1", "node2"]),
            "{playbook}"
        );
    }
}

pub(crate) async fn a_control_plane_is_replaced(cluster: &mut Rehearsal) {
    assert_eq!(cluster.add().await.unwrap(), "node4");
    planes(cluster, &["node1", "node2", "node4"], &[]);
    cluster
        .rrecover(&["play", "replace-control-plane", "--yes", "-enode=node1"])
        .exits(0)
        .says("VERIFIED");
    assert_eq!(cluster.nodes("node4").await, ["node2", "node3", "node4"]);
    assert_eq!(cluster.on("lb", SERVERS).await, api_servers(cluster, ["node2", "node4"]));
    cluster.forget(&["node1"]);
    cluster.runs_pod("node4", "replaced", "node3").await;
}

pub(crate) async fn the_worker_leaves(cluster: &Rehearsal) {
    cluster.clear().await;
    let ran = cluster.remove("node3").exits(0).says("VERIFIED").says("next: take node3 out");
    ran.says("Kubernetes is healthy");
    assert_eq!(cluster.nodes("node4").await, ["node2", "node4"]);
    cluster.on("node3", "! systemctl is-active kubelet").await;
}
