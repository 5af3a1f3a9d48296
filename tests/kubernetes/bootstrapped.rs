//! Every control plane is gone for good; a backup, new hosts and a worker are left.

use crate::keys::Keys;
use crate::rehearsal::Rehearsal;
use rrecover::lab::{Fault, Runtime, Spec};

slow!(
    a_cluster_comes_back_from_its_backup_alone,
    a_cluster_with_kubeadms_etcd_comes_back_from_its_backup_alone,
    a_cluster_on_cri_o_comes_back_from_its_backup_alone,
    a_cluster_on_docker_comes_back_from_its_backup_alone,
    a_cluster_on_ipv6_alone_comes_back_from_its_backup_alone,
    a_cluster_with_an_etcd_for_events_comes_back_from_its_backup_alone
);

/// What must be the same afterwards, through the API server of `node1`.
async fn known(cluster: &Rehearsal) -> String {
    let uids = "-o jsonpath='{range .items[*]}{.metadata.name} {.metadata.uid}{\"\\n\"}{end}'";
    let mut known = String::new();
    for what in ["namespaces", "nodes node4", "pods --field-selector=status.phase=Running"] {
        known += &cluster.kubectl("node1", &format!("get {what} {uids}")).await.unwrap();
    }
    known + &cluster.kubectl("node1", "get secret before -o jsonpath='{.data}'").await.unwrap()
}

/// Brings the cluster back in one go.
fn at_once(cluster: &Rehearsal, backup: &str) {
    let bootstrap = ["play", "bootstrap-from-backup", "--yes", "-e", backup];
    cluster.rrecover(&bootstrap).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
}

/// Takes a backup and opens it. Returns the store, and the playbook's variable `backup=…`.
pub(crate) fn back_up(cluster: &Rehearsal) -> (tempfile::TempDir, String) {
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let place = ["--store", store.path().to_str().unwrap(), "--cluster", "lab"];
    let file = |name: &str| keys.file(name).display().to_string();
    let create = [
        "backup",
        "create",
        "--recipient",
        &keys.recipient("ours"),
        "--sign-with",
        &file("ours.ssh"),
    ];
    cluster.rrecover(&[&create[..], &place].concat()).exits(0);
    let opened = store.path().join("opened").display().to_string();
    let fetch = ["backup", "fetch", "--signer", &file("ours.ssh.pub"), "--identity", &file("ours")];
    cluster.here(&[&fetch[..], &["--into", &opened], &place].concat()).exits(0);
    (store, format!("backup={opened}"))
}

/// Takes a backup, opens it, loses every control plane, and lets `bring_back` do so with the playbook's variable
/// `backup=…`.
pub(crate) async fn lose_all(tag: &str, spec: Spec, bring_back: impl Fn(&Rehearsal, &str)) {
    let mut cluster = Rehearsal::with(tag, spec).await;
    let all = ["node1", "node2", "node3", "node4"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.kubectl("node1", "create secret generic before --from-literal=a=b").await.unwrap();
    cluster.runs_pod("node1", "before", "node4").await;
    let before = known(&cluster).await;
    // A container that is started anew is another process.
    let process = "pgrep -fxn '/bin/busybox sleep 9999'";
    let pod = cluster.on("node4", process).await;

    let (_store, backup) = back_up(&cluster);
    for host in ["node1", "node2", "node3"] {
        cluster.inflict(host, Fault::Replace).await.unwrap();
    }
    cluster.recover(&[]).exits(3);
    bring_back(&cluster, &backup);

    cluster.wait_ready(&all).await.unwrap();
    assert_eq!(known(&cluster).await, before);
    assert_eq!(cluster.on("node4", process).await, pod, "the container never stopped");
    cluster.runs_pod("node2", "after", "node4").await;
    let again = ["play", "bootstrap-from-backup", "--yes", "-e", &backup];
    cluster.rrecover(&again).exits(0).says("no changes needed");
}

async fn a_cluster_comes_back_from_its_backup_alone() {
    lose_all("bootstrapped", Spec::kubernetes(""), at_once).await;
}

async fn a_cluster_with_kubeadms_etcd_comes_back_from_its_backup_alone() {
    lose_all("bootstrapped-stacked", Spec::stacked(""), at_once).await;
}

async fn a_cluster_on_cri_o_comes_back_from_its_backup_alone() {
    lose_all("bootstrapped-crio", Spec { runtime: Runtime::Crio, ..Spec::kubernetes("") }, at_once)
        .await;
}

async fn a_cluster_on_docker_comes_back_from_its_backup_alone() {
    lose_all(
        "bootstrapped-docker",
        Spec { runtime: Runtime::Docker, ..Spec::kubernetes("") },
        at_once,
    )
    .await;
}

async fn a_cluster_on_ipv6_alone_comes_back_from_its_backup_alone() {
    lose_all("bootstrapped-ipv6", Spec { ipv6: true, ..Spec::kubernetes("") }, at_once).await;
}

async fn a_cluster_with_an_etcd_for_events_comes_back_from_its_backup_alone() {
    lose_all("bootstrapped-events", Spec { events: true, ..Spec::kubernetes("") }, at_once).await;
}
