//! Edits that a component survives are found on a cluster without a record, and a canary shows whether a new pod runs.

use crate::from_packages::eventually;
use crate::rehearsal::Rehearsal;

const CONTROLLERS: &str = "/etc/kubernetes/manifests/kube-controller-manager.yaml";
const CANARIES: &str = "kubectl get deployments,replicasets,pods -o name \
    --selector app.kubernetes.io/name=rrecover-canary";

pub(crate) async fn a_canary_runs_and_leaves_nothing_behind(cluster: &Rehearsal) {
    let json = ["diagnose", "--canary", "--output", "json"];
    cluster.rrecover(&json).exits(0).says("the pod of a canary Deployment ran on node1");
    eventually(cluster, "node1", 30, &format!("test -z \"$({CANARIES})\"")).await;
}

pub(crate) async fn a_quota_leaves_the_canary_unchecked(cluster: &Rehearsal) {
    cluster.on("node1", "kubectl create quota none --hard pods=0").await;
    let ran = cluster.rrecover(&["diagnose", "--canary"]);
    ran.exits(0).says("not checked: the canary").says("quota");
    cluster.on("node1", "kubectl delete quota none").await;
}

pub(crate) async fn an_application_that_cannot_run_is_no_fault(cluster: &Rehearsal) {
    let create = r#"kubectl run exits --image docker.io/library/busybox:1.35.0 --command -- false
        kubectl run large --image a --overrides '{"spec": {"containers": [{"name": "a", "image": "a",
            "resources": {"requests": {"cpu": "900"}}}]}}'"#;
    cluster.on("node1", create).await;
    let aged = r#"test $(($(date +%s) - $(date +%s -d "$(kubectl get pod large \
        -o 'jsonpath={.metadata.creationTimestamp}')"))) -gt 45"#;
    eventually(cluster, "node1", 90, aged).await;
    cluster.rrecover(&["diagnose"]).exits(0).says("Kubernetes is healthy");
    cluster.on("node1", "kubectl delete pod exits large --wait=false").await;
}

pub(crate) async fn a_disabled_controller_is_found_by_kubeadms_manifest(cluster: &Rehearsal) {
    std::fs::remove_dir_all(crate::unharmed::records(cluster)).unwrap();
    let edit = format!(
        "sed 's/--controllers=.*/&,-deployment/; s/^    - --controllers=.*/&\\n    - --v=1/' {CONTROLLERS} >/run/edited
        cat /run/edited >{CONTROLLERS}"
    );
    cluster.on("node1", &edit).await;
    let is_mirrored = "kubectl -n kube-system get pod kube-controller-manager-node1 -o yaml | grep -e ,-deployment";
    eventually(cluster, "node1", 120, is_mirrored).await;
    let found = cluster.rrecover(&["diagnose"]).says("Kubernetes does not work");
    found.says("but kubeadm's manifest has").says("rr_repair=controllers");
    cluster.recover(&[]).exits(3);
    cluster.recover(&["-e", "rr_repair=controllers"]).exits(0).says("canary").says("VERIFIED");
    // The operator's other flag stays.
    cluster
        .on(
            "node1",
            &format!("grep -e --v=1 {CONTROLLERS} && ! grep -e ,-deployment {CONTROLLERS}"),
        )
        .await;
}
