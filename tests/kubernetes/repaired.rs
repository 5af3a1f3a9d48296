//! A cluster as kubeadm's documentation leaves it: a host is repaired, and two are lost by someone without an inventory.

use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

const BREAK: &str = "systemctl disable --now kubelet
cd /etc/kubernetes; rm manifests/kube-apiserver.yaml pki/sa.key pki/apiserver.crt; pkill -9 -x kube-apiserver";

pub(crate) async fn a_host_is_repaired_and_then_one_address_brings_two_control_planes_back(
    cluster: &mut Rehearsal,
) {
    cluster.kubectl("node1", "create configmap old").await.unwrap();

    let peer = "pgrep -x kube-apiserver; cksum /etc/kubernetes/pki/sa.key";
    let before = cluster.on("node1", peer).await;
    cluster.on("node3", BREAK).await;
    cluster.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
    assert_eq!(cluster.on("node1", peer).await, before, "a healthy peer is not restarted");
    assert!(before.ends_with(&cluster.on("node3", "cksum /etc/kubernetes/pki/sa.key").await));
    cluster.here(&["undo", "--yes"]).exits(0);
    cluster.on("node3", "! test -e /etc/kubernetes/pki/sa.key").await;

    for host in ["node2", "node3"] {
        cluster.inflict(host, Fault::Replace).await.unwrap();
    }
    cluster.discover().says("3 nodes, 3 etcd members");
    let recover = ["play", "recover-control-plane", "--yes", "-i", "inventory.ini"];
    cluster.here(&recover).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
    cluster.kubectl("node3", "get configmap old").await.unwrap();
}
