//! The crash matrix on a Kubernetes: nodes leave and join, and a whole cluster comes back.

use crate::bootstrapped::lose_all;
use crate::crash_matrix::{CrashMatrix, kill_at_every_record};
use crate::cut_off::start_until_step;
use crate::escalation::Become;
use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

pub(crate) async fn killed_while_a_worker_leaves_and_joins(cluster: &mut Rehearsal) {
    let all = ["node1", "node2", "node3"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.kubectl("node1", "create secret generic before --from-literal=a=b").await.unwrap();
    // From here on it is a host that has joined, each time.
    cluster.remove("node3").exits(0);
    let (mut joins, mut leaves) = (CrashMatrix::default(), CrashMatrix::default());
    while !(joins.is_done() && leaves.is_done()) {
        cluster.inflict("node3", Fault::Replace).await.unwrap();
        joins.pass(cluster, cluster, &["scale", "--limit=node3", "-enode_images=all"]).await;
        cluster.wait_ready(&all).await.unwrap();
        cluster.runs_pod("node1", "joined", "node3").await;
        leaves
            .pass(cluster, cluster, &["remove-node", "-enode=node3", "-edrain_grace_period=1"])
            .await;
        assert_eq!(cluster.nodes("node1").await, all[..2]);
    }
    cluster.kubectl("node1", "get secret before").await.unwrap();
}

/// These moments lie within one task, where the matrix meets them only by chance.
pub(crate) async fn a_join_is_finished_that_was_cut_off_within_its_task(cluster: &mut Rehearsal) {
    let scale = ["play", "scale", "--yes", "--limit=node3"];

    // The kubelet was stopped to be led to its API proxy, and is not started yet.
    let stopped =
        "mkdir -p /var/lib/rrecover; touch /var/lib/rrecover/joining; systemctl stop kubelet";
    cluster.on("node3", stopped).await;
    let ran = cluster.rrecover(&scale).exits(0).says("VERIFIED");
    assert!(!ran.said.contains("degraded"), "{}", ran.said);
    cluster.on("node3", "systemctl is-active kubelet").await;

    // kubeadm outlives the run that started it.
    cluster.remove("node3").exits(0);
    cluster.inflict("node3", Fault::Replace).await.unwrap();
    let mut run = start_until_step(cluster, &["scale", "--limit=node3"], "run-kubeadm-join");
    cluster.on("node3", "until pkill -STOP -f '^kubeadm join'; do :; done").await;
    run.kill().unwrap();
    run.wait().unwrap();
    cluster.on("node3", "systemd-run --quiet sh -c 'sleep 10; pkill -CONT -x kubeadm'").await;
    let resumed = cluster.here(&["resume"]).exits(0).says("VERIFIED");
    resumed.says("already joined; setup completed");
    cluster.on("node3", "! pgrep -x kubeadm && systemctl is-active kubelet").await;
}

pub(crate) async fn killed_while_a_control_plane_leaves_and_is_recovered(cluster: &mut Rehearsal) {
    let all = ["node1", "node2", "node3"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.kubectl("node1", "create secret generic before --from-literal=a=b").await.unwrap();
    let members = async |cluster: &Rehearsal| {
        cluster.etcdctl("node1", "member list").await.unwrap().lines().count()
    };
    kill_at_every_record(cluster, &["remove-node", "-enode=node2", "-edrain_grace_period=1"]);
    assert_eq!(cluster.nodes("node1").await, ["node1", "node3"]);
    assert_eq!(members(cluster).await, 1);

    cluster.inflict("node2", Fault::Replace).await.unwrap();
    kill_at_every_record(cluster, &["recover-control-plane"]);
    cluster.wait_ready(&all).await.unwrap();
    assert_eq!(members(cluster).await, 2);
    cluster.kubectl("node2", "get secret before").await.unwrap();
}

/// Two of three control planes are new. Each host has another way to become root.
pub(crate) async fn killed_while_the_survivor_serves_first(cluster: &mut Rehearsal) {
    let all = ["node1", "node2", "node3"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.kubectl("node1", "create secret generic before --from-literal=a=b").await.unwrap();
    for host in &all[1..] {
        cluster.inflict(host, Fault::Replace).await.unwrap();
    }
    for (host, method) in all.into_iter().zip([Become::Requiretty, Become::Su, Become::Doas]) {
        method.set_up(cluster, host).await;
    }
    kill_at_every_record(cluster, &["recover-control-plane"]);
    cluster.wait_ready(&all).await.unwrap();
    let members = cluster.etcdctl("node1", "member list").await.unwrap();
    assert_eq!(members.lines().filter(|line| line.ends_with("false")).count(), 3, "{members}");
    for host in all {
        cluster.kubectl(host, "get secret before").await.unwrap();
    }
    cluster.recover(&[]).exits(0).says("no changes needed");
}

pub(crate) async fn killed_while_a_cluster_comes_back_from_its_backup_alone(
    cluster: &mut Rehearsal,
) {
    let bootstrap = |cluster: &Rehearsal, backup: &str| {
        kill_at_every_record(cluster, &["bootstrap-from-backup", "-e", backup]);
    };
    lose_all(cluster, bootstrap).await;
}

/// The kubelet is paused while the data of a stacked etcd is swapped, and the run is resumed at once.
pub(crate) async fn a_run_that_dies_while_the_kubelet_is_paused_is_resumed(
    cluster: &mut Rehearsal,
) {
    cluster.wait_ready(&["node1", "node2"]).await.unwrap();
    cluster.kubectl("node1", "create secret generic before --from-literal=a=b").await.unwrap();
    let manifest = "cat /etc/kubernetes/manifests/etcd.yaml";
    let before = cluster.on("node1", manifest).await;
    let server = cluster.on("node1", "pgrep -x kube-apiserver").await;
    cluster.inflict("node2", Fault::Replace).await.unwrap();

    let mut run = start_until_step(cluster, &["recover-control-plane"], "stop-and-disable-etcd");
    cluster.on("node1", "while pgrep -x etcd; do :; done").await;
    run.kill().unwrap();
    run.wait().unwrap();
    cluster.on("node1", "systemctl is-active kubelet | grep -x activating").await;
    cluster.here(&["resume"]).exits(0).says("VERIFIED").says("2 of 2 API servers ready");
    assert_ne!(cluster.on("node1", "pgrep -x kube-apiserver").await, server);
    assert_eq!(cluster.on("node1", manifest).await, before);
    cluster.kubectl("node2", "get secret before").await.unwrap();
}

/// One of two control planes with stacked etcd is new, so quorum is lost.
pub(crate) async fn killed_while_a_stacked_survivor_is_restored(cluster: &mut Rehearsal) {
    cluster.kubectl("node1", "create secret generic last --from-literal=a=b").await.unwrap();
    cluster.inflict("node2", Fault::Replace).await.unwrap();
    kill_at_every_record(cluster, &["recover-control-plane"]);
    cluster.wait_ready(&["node1", "node2"]).await.unwrap();
    cluster.kubectl("node2", "get secret last").await.unwrap();
    cluster.on("node1", "! ls -d /var/lib/etcd.trial-*").await;
    cluster.recover(&[]).exits(0).says("no changes needed");
}
