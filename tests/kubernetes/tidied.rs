//! After a restore, the nodes run what etcd doesn't have, and etcd has what no longer is.

use crate::rehearsal::Rehearsal;
use rrecover::lab::{Kubernetes, Spec};

slow!(what_a_restored_snapshot_does_not_know_is_found_and_cleared);

/// A node whose machine is gone.
const OLD: &str = "kubectl create -f - <<END
apiVersion: v1
kind: Node
metadata: {name: old}
END";

const SAVE: &str =
    "set -a; . /etc/etcd.env; set +a; ETCDCTL_API=3 etcdctl snapshot save /root/saved.db";

/// A command that lists the processes of a pod, and fails when there are none.
async fn processes(cluster: &Rehearsal, pod: &str) -> String {
    let uid = format!("get pod {pod} -o jsonpath='{{.metadata.uid}}'");
    let uid = cluster.kubectl("node1", &uid).await.unwrap();
    // The first `grep` also fails when any other process ends meanwhile.
    format!("grep -ls pod{} /proc/[0-9]*/cgroup | grep .", uid.trim())
}

async fn what_a_restored_snapshot_does_not_know_is_found_and_cleared() {
    let whole = Spec::kubernetes("");
    let kubernetes = whole.kubernetes.clone().map(|one| Kubernetes { control_plane: 1, ..one });
    let cluster = Rehearsal::with("tidied", Spec { kubernetes, etcd: 1, ..whole }).await;
    cluster.wait_ready(&["node1", "node2"]).await.unwrap();
    cluster.runs_pod("node1", "before", "node2").await;
    cluster.on("node1", OLD).await;
    cluster.on("node1", SAVE).await;
    let directory = tempfile::tempdir().unwrap();
    let saved = directory.path().join("saved.db").display().to_string();
    let inventory = cluster.inventory_path().display().to_string();
    let fetch =
        ["exec", "-i", &inventory, "node1", "-b", "-m", "fetch", "--", "src=/root/saved.db"];
    cluster.here(&[&fetch[..], &[&format!("dest={saved}"), "flat=true"]].concat()).exits(0);

    cluster.on("node1", "kubectl delete node old").await;
    cluster.runs_pod("node1", "stray", "node2").await;
    let [before, stray] = [processes(&cluster, "before").await, processes(&cluster, "stray").await];
    // One that works ends what is gone by itself.
    cluster.on("node2", "pkill -STOP -x kubelet").await;
    let snapshot = format!("etcd_snapshot={saved}");
    cluster.rrecover(&["play", "restore-cluster-state", "--yes", "-e", &snapshot]).exits(0);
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
