//! The power fails, pages of the only database are lost, and there is no backup.

use crate::from_packages::eventually;
use crate::rehearsal::Rehearsal;

const DB: &str = "/var/lib/etcd/member/snap/db";
/// An owner between two other ConfigMaps, so that it shares its page with nothing that is needed, and its dependent.
const OBJECTS: &str = r#"for name in first before owner after last; do
    kubectl create configmap $name --from-literal="$name-text=$(head -c 3000 /dev/zero | tr '\0' x)"; done
echo '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "dependent", "ownerReferences": [{"apiVersion": "v1",
 "kind": "ConfigMap", "name": "owner", "uid": "'$(kubectl get configmap owner -o jsonpath={.metadata.uid})'"}]}}
{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {"selector": {"matchLabels": {"a": "web"}},
 "template": {"metadata": {"labels": {"a": "web"}}, "spec": {"hostNetwork": true, "tolerations": [{"operator": "Exists"}],
 "containers": [{"name": "a", "image": "docker.io/library/busybox:1.35.0"}]}}}}' | kubectl create -f -
kubectl create configmap gone && kubectl delete configmap gone"#;

/// Zeroes the first page of each leaf that has the owner, cuts the power, and waits until etcd crashes.
async fn lose_the_owner(cluster: &Rehearsal) {
    let damage = format!(
        "kill -STOP $(pidof etcd); rm -rf /var/log/pods/*etcd* /var/lib/rrecover/*/*.db
        for at in $(grep -abo /default/owner {DB} | cut -d: -f1); do page=$((at / 4096))
            until [ $(od -An -tu8 -j $((page * 4096)) -N 8 {DB}) = $page ] || [ $page = $((at / 4096 - 4)) ]; do page=$((page - 1)); done
            dd if=/dev/zero of={DB} bs=4096 seek=$page count=1 conv=notrunc,fsync
        done"
    );
    cluster.on("node1", &damage).await;
    cluster.kill("node1").await.unwrap();
    cluster.start("node1").await.unwrap();
    eventually(cluster, "node1", 120, "grep -q panic /var/log/pods/*etcd*/*/*.log").await;
}

/// Waits until the Deployment has this many running pods, which takes the controllers.
async fn runs_pods(cluster: &Rehearsal, count: u8) {
    cluster.on("node1", &format!("kubectl scale deployment web --replicas={count}")).await;
    eventually(
        cluster,
        "node1",
        150,
        "kubectl rollout status deployment web --watch=false | grep successfully",
    )
    .await;
}

pub(crate) async fn every_write_comes_back_from_the_log(cluster: &Rehearsal) {
    cluster.on("node1", OBJECTS).await;
    runs_pods(cluster, 1).await;
    lose_the_owner(cluster).await;
    cluster.rrecover(&["diagnose"]).says("its writes can be salvaged");
    cluster.recover(&[]).exits(0).says("VERIFIED");
    cluster
        .on("node1", "kubectl get configmap owner dependent && ! kubectl get configmap gone")
        .await;
    runs_pods(cluster, 2).await;
}

/// The log starts with the restore of the step before, so it lacks the owner.
pub(crate) async fn with_holes_the_controllers_wait_for_the_report(cluster: &Rehearsal) {
    cluster.on("node1", "kubectl annotate configmap dependent in-the-log=yes").await;
    lose_the_owner(cluster).await;
    cluster.recover(&[]).exits(3).says("-e rr_repair=holes");
    cluster
        .recover(&["-e", "rr_repair=holes,controllers"])
        .exits(6)
        .says("Kubernetes reads all")
        .says("I-36");
    let report = cluster.on("node1", "cat /var/lib/rrecover/salvage-report").await;
    assert!(report.contains("ConfigMap owner in default, of 1"), "{report}");

    cluster.rrecover(&["diagnose"]).says("-e rr_repair=controllers");
    cluster.recover(&[]).exits(3).says("I-36");
    let orphan =
        r#"kubectl patch configmap dependent -p '{"metadata": {"ownerReferences": null}}'"#;
    cluster.on("node1", &format!("! pidof kube-controller-manager && {orphan}")).await;
    cluster.recover(&["-e", "rr_repair=controllers"]).exits(0).says("VERIFIED");
    runs_pods(cluster, 3).await;
    cluster.on("node1", "kubectl get configmap dependent && ! kubectl get configmap gone").await;
}
