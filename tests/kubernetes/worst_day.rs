//! The commands of the guides, from the first backup to a total loss, with the inventory that `discover` writes.

use crate::rehearsal::{Ran, Rehearsal};
use rrecover_lab::Fault;

const SECRET: &str = "kubectl -n shop get secret till -o jsonpath={.data.code} | base64 -d";
const RESTORE: &str =
    "backup restore-objects --namespace shop --before-deletion --identity backup.key --yes";

fn run(cluster: &Rehearsal, command: &str) -> Ran {
    cluster.typed(&format!("{command} -i inventory.ini"))
}

pub(crate) async fn the_inventory_is_discovered(cluster: &Rehearsal) {
    cluster.discover().says("2 nodes, 1 etcd member");
    let nodes = cluster.nodes("node1").await;
    run(cluster, "diagnose").exits(0).says("Kubernetes is healthy").says(&nodes[1]);
}

pub(crate) async fn a_backup_is_taken_and_verified(cluster: &Rehearsal) {
    let store = cluster.directory().join("store");
    run(cluster, &format!("backup init {} --cluster prod --identity backup.key", store.display()))
        .exits(0);
    run(cluster, "backup create").exits(0);
    run(cluster, "backup verify --identity backup.key")
        .exits(0)
        .says("etcd starts on the snapshot");
    cluster.on("node1", "! ls -d /var/tmp/rrecover*").await;
}

pub(crate) async fn changes_are_followed(cluster: &mut Rehearsal) {
    cluster.follow(&["-i", "inventory.ini"]).await;
    cluster.on("node1", "kubectl -n shop create configmap after-the-backup").await;
    cluster.wait_recorded().await;
    run(cluster, "backup verify --identity backup.key")
        .exits(0)
        .says("the recorded changes can be replayed");
}

pub(crate) async fn a_deleted_namespace_is_restored(cluster: &Rehearsal) {
    cluster.on("node1", "kubectl delete namespace shop").await;
    cluster.wait_recorded().await;
    run(cluster, RESTORE).exits(0);
    assert_eq!(cluster.on("node1", SECRET).await, "sesame-open");
    cluster.on("node1", "kubectl -n shop get configmap after-the-backup").await;
}

pub(crate) async fn a_lost_manifest_is_repaired(cluster: &Rehearsal) {
    let lose = "rm /etc/kubernetes/manifests/kube-apiserver.yaml; while pkill -9 -x kube-apiserver; do sleep 1; done";
    cluster.on("node1", lose).await;
    run(cluster, "play recover-control-plane --yes").exits(0).says("VERIFIED");
    assert_eq!(cluster.on("node1", SECRET).await, "sesame-open");
}

/// The bundle is made with another inventory than the runs.
pub(crate) async fn the_bundle_has_both_runs(cluster: &Rehearsal) {
    let bundle = cluster.directory().join("bundle.tar.gz").display().to_string();
    cluster.rrecover(&["diagnose", "--bundle", &bundle]).exits(0);
    let tar = async |option: &str, members: &str| {
        let arguments = [option, &bundle, "--wildcards", members];
        let output = tokio::process::Command::new("tar").args(arguments).output().await.unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    assert_eq!(tar("-tf", "*/runs/*").await.lines().count(), 2);
    // A container may not be allowed to read the kernel's log.
    assert!(!tar("-tf", "*/node1-kernel.log").await.is_empty());
    for part in [
        "containerd",
        "kubelet",
        "etcd",
        "kube-apiserver",
        "kube-controller-manager",
        "kube-scheduler",
    ] {
        assert!(tar("-xOf", &format!("*/node1-{part}.log")).await.lines().count() > 5, "{part}");
    }
}

pub(crate) async fn the_lost_control_plane_returns_to_the_last_write(cluster: &mut Rehearsal) {
    cluster.on("node1", "kubectl create configmap last-write").await;
    cluster.wait_recorded().await;
    cluster.follower = None;
    cluster.inflict("node1", Fault::Replace).await.unwrap();
    run(cluster, "diagnose").says("bootstrap-from-backup");
    run(cluster, "play bootstrap-from-backup --at latest --identity backup.key --yes")
        .exits(0)
        .says("VERIFIED");
    cluster.kubectl("node1", "get configmap last-write").await.unwrap();
    assert_eq!(cluster.on("node1", SECRET).await, "sesame-open");
    cluster.runs_pod("node1", "after", "node2").await;
}
