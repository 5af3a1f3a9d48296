//! After a restore, the nodes run what etcd doesn't have, and etcd has what no longer is.

use crate::bootstrapped::back_up;
use crate::rehearsal::Rehearsal;

/// A node whose machine is gone.
const OLD: &str = "kubectl create -f - <<END
apiVersion: v1
kind: Node
metadata: {name: old}
END";

/// A command that lists the processes of a pod, and fails when there are none.
async fn processes(cluster: &Rehearsal, pod: &str) -> String {
    let uid = format!("get pod {pod} -o jsonpath='{{.metadata.uid}}'");
    let uid = cluster.kubectl("node1", &uid).await.unwrap();
    // The first `grep` also fails when any other process ends meanwhile.
    format!("grep -ls pod{} /proc/[0-9]*/cgroup | grep .", uid.trim())
}

pub(crate) async fn what_a_restored_snapshot_does_not_know_is_found_and_cleared(
    cluster: &Rehearsal,
) {
    cluster.runs_pod("node1", "before", "node2").await;
    cluster.on("node1", OLD).await;
    let (_store, backup) = back_up(cluster, "etcd");

    cluster.on("node1", "kubectl delete node old").await;
    cluster.runs_pod("node1", "stray", "node2").await;
    let [before, stray] = [processes(cluster, "before").await, processes(cluster, "stray").await];
    // One that works ends what is gone by itself.
    cluster.on("node2", "pkill -STOP -x kubelet").await;
    // Otherwise the restore would be blamed for that.
    cluster
        .on("node1", "kubectl wait --for=condition=Ready=Unknown node/node2 --timeout=110s")
        .await;
    cluster.rrecover(&["play", "restore-cluster-state", "--yes", "-e", &backup]).exits(0);
    cluster.on("node1", "! kubectl get pod stray").await;
    cluster.on("node2", &stray).await;
    let others = format!("pgrep -x nginx; {before}");
    let running = cluster.on("node2", &others).await;

    let tidy = ["play", "tidy-after-restore", "--yes"];
    let look = cluster.rrecover(&[&tidy[..], &["--check"]].concat()).exits(0);
    look.says("running pods are unknown to the API server: default/stray")
        .says("node old is not ready");
    cluster.on("node2", &stray).await;
    cluster.rrecover(&tidy).exits(0).says("VERIFIED");
    cluster.on("node2", &format!("! {stray}")).await;
    assert_eq!(cluster.on("node2", &others).await, running);

    let gone = [&tidy[..], &["-e", "rr_fence_confirmed=old"]].concat();
    cluster.rrecover(&gone).exits(0).says("VERIFIED");
    assert_eq!(cluster.nodes("node1").await, ["node1", "node2"]);

    // A node that joined after the snapshot registers again.
    cluster.on("node1", "kubectl delete node node2").await;
    cluster.rrecover(&tidy).exits(0).says("the API server has no node `node2`").says("VERIFIED");
    cluster.wait_ready(&["node1", "node2"]).await.unwrap();
}
