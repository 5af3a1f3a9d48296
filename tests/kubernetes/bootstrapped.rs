//! Every control plane is gone for good; a backup, new hosts and a worker are left.

use crate::keys::Keys;
use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

/// What must be the same afterwards, through the API server of `node1`.
async fn known(cluster: &Rehearsal) -> String {
    let uids = "-o jsonpath='{range .items[*]}{.metadata.name} {.metadata.uid}{\"\\n\"}{end}'";
    let mut known = String::new();
    for what in [
        "namespaces",
        &format!("nodes {}", cluster.worker()),
        "pods --field-selector=status.phase=Running",
    ] {
        known += &cluster.kubectl("node1", &format!("get {what} {uids}")).await.unwrap();
    }
    known + &cluster.kubectl("node1", "get secret before -o jsonpath='{.data}'").await.unwrap()
}

/// Brings the cluster back in one go.
fn at_once(cluster: &Rehearsal, backup: &str) {
    let bootstrap = ["play", "bootstrap-from-backup", "--yes", "-e", backup];
    let all = cluster.groups().kube_control_plane.len();
    cluster
        .rrecover(&bootstrap)
        .exits(0)
        .says("VERIFIED")
        .says(&format!("{all} of {all} API servers ready"));
}

/// Takes a backup with these tags and opens it. Returns the store, and the playbook's variable `backup=…`.
pub(crate) fn back_up(cluster: &Rehearsal, tags: &str) -> (tempfile::TempDir, String) {
    let (keys, store) = (Keys::new(), tempfile::tempdir().unwrap());
    let place = ["--store", store.path().to_str().unwrap(), "--cluster", "lab"];
    let file = |name: &str| keys.file(name).display().to_string();
    let create = [
        "backup",
        "create",
        "--tags",
        tags,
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
pub(crate) async fn lose_all(cluster: &mut Rehearsal, bring_back: impl Fn(&Rehearsal, &str)) {
    let (control_planes, worker) = (cluster.groups().kube_control_plane.clone(), &cluster.worker());
    cluster.kubectl("node1", "create secret generic before --from-literal=a=b").await.unwrap();
    cluster.runs_pod("node1", "before", worker).await;
    let before = known(cluster).await;
    // A container that is started anew is another process.
    let process = "pgrep -fxn '/bin/busybox sleep 9999'";
    let pod = cluster.on(worker, process).await;

    let (_store, backup) = back_up(cluster, "etcd,control-plane,programs");
    for host in &control_planes {
        cluster.inflict(host, Fault::Replace).await.unwrap();
    }
    cluster.recover(&[]).exits(3);
    bring_back(cluster, &backup);

    cluster.wait_ready(&cluster.node_names()).await.unwrap();
    assert_eq!(known(cluster).await, before);
    assert_eq!(cluster.on(worker, process).await, pod, "the container never stopped");
    cluster.runs_pod(control_planes.last().unwrap(), "after", worker).await;
    let again = ["play", "bootstrap-from-backup", "--yes", "-e", &backup];
    cluster.rrecover(&again).exits(0).says("no changes needed");
}

pub(crate) async fn a_cluster_comes_back_from_its_backup_alone(cluster: &mut Rehearsal) {
    lose_all(cluster, at_once).await;
}
