//! Kubernetes with its binaries in `/usr/bin`, as its packages have them, and an inventory like Kubespray's sample: without
//! `bin_dir`, and without a group `k8s_cluster`.

use crate::rehearsal::Rehearsal;
use rrecover_lab::{Fault, Groups};
use std::process::Command;

const MOVE: &str = "set -e; cd /usr/local/bin; mv kubelet kubeadm kubectl /usr/bin/
    grep -rl /usr/local/bin/kubelet /etc/systemd/system | xargs sed -i s,/usr/local/bin/kubelet,/usr/bin/kubelet,
    systemctl daemon-reload; systemctl restart kubelet";

/// Writes the inventory with these groups.
fn write(cluster: &mut Rehearsal, groups: Groups) {
    cluster.set_groups(groups).unwrap();
    let script = r"set -e; sed -i '/^\[k8s_cluster:children\]/,+2d' inventory.ini; cd group_vars
        sed -i /^bin_dir:/d all/all.yml; mkdir -p k8s_cluster; mv k8s_cluster.yml k8s_cluster/k8s-cluster.yml
        echo 'node_labels: {from: k8s_cluster}' >k8s_cluster/labels.yml";
    let written =
        Command::new("sh").args(["-c", script]).current_dir(cluster.inventory_path()).status();
    assert!(written.unwrap().success());
}

pub(crate) async fn it_is_recovered_scaled_shrunk_and_gets_a_new_ca(cluster: &mut Rehearsal) {
    for host in ["node1", "node2", "node3"] {
        cluster.on(host, MOVE).await;
    }
    let (groups, lost) = (cluster.groups().clone(), vec!["node2".to_owned()]);
    cluster.inflict("node2", Fault::Replace).await.unwrap();
    write(
        cluster,
        Groups { broken_etcd: lost.clone(), broken_kube_control_plane: lost, ..groups.clone() },
    );
    cluster.on("node1", "mv /etc/kubernetes/ssl/front-proxy-ca.key /root/").await;
    cluster.recover(&[]).exits(3).says("front-proxy-ca.key, which is missing on node1");
    cluster.on("node2", "test ! -e /usr/bin/kubelet && test ! -e /etc/etcd.env").await;
    cluster.on("node1", "mv /root/front-proxy-ca.key /etc/kubernetes/ssl/").await;
    cluster.recover(&[]).exits(0).says("2 of 2 API servers ready");
    cluster.on("node2", "test -x /usr/bin/kubectl && test ! -e /usr/local/bin/kubectl").await;

    let worker = cluster.add().await.unwrap();
    let kube_node = [groups.kube_node.clone(), vec![worker.clone()]].concat();
    write(cluster, Groups { kube_node, ..groups.clone() });
    let scale = ["play", "scale", "--limit", &worker];
    cluster.on(&worker, "mv /usr/sbin/conntrack /root/").await;
    cluster.rrecover(&scale).exits(3).says(&format!("{worker}: `conntrack` is not installed"));
    cluster.on(&worker, "test ! -e /usr/bin/kubelet && mv /root/conntrack /usr/sbin/").await;
    cluster.rrecover(&scale).exits(0);
    let label = format!("get node {worker} -o jsonpath={{.metadata.labels.from}}");
    assert_eq!(cluster.kubectl("node1", &label).await.unwrap().trim(), "k8s_cluster");

    cluster.remove(&worker).exits(0);
    assert_eq!(cluster.nodes("node1").await, ["node1", "node2", "node3"]);
    write(cluster, groups);
    let ca = "sha256sum /etc/kubernetes/ssl/ca.key";
    let before = cluster.on("node2", ca).await;
    cluster.rrecover(&["play", "replace-ca", "--yes"]).exits(0);
    assert_ne!(cluster.on("node2", ca).await, before);
    cluster.wait_ready(&["node1", "node2", "node3"]).await.unwrap();
}
