//! `rrecover undo` on a real Kubernetes: objects and certificates are as they were before the run.

use crate::bootstrapped::back_up;
use crate::rehearsal::Rehearsal;
use serde_json::Value;
use std::collections::BTreeMap;

/// Kinds that the cluster rewrites by itself whenever its control plane restarts.
const VOLATILE: &str = "^(events|leases|componentstatuses|endpoints|endpointslices)([.]|$)";

/// Every object by its UID, without what controllers report about it.
async fn objects(cluster: &Rehearsal) -> BTreeMap<String, Value> {
    let kinds =
        format!("kubectl api-resources --verbs=list -o name | grep -Ev '{VOLATILE}' | paste -sd ,");
    let list = cluster.on("node1", &format!("kubectl get -A -o json \"$({kinds})\"")).await;
    let mut list: Value = serde_json::from_str(&list).unwrap();
    let object = |item: &mut Value| {
        if item.as_object_mut().unwrap().remove("status").is_some() {
            item["metadata"]["resourceVersion"].take();
        }
        (item["metadata"]["uid"].to_string(), item.take())
    };
    // The kubelet creates the mirror pod of stacked etcd again when that starts.
    let all = list["items"].as_array_mut().unwrap().iter_mut();
    all.filter(|item| item["metadata"]["name"] != "etcd-node1").map(object).collect()
}

/// The revision of etcd, as the API server shows it to clients.
async fn revision(cluster: &Rehearsal) -> u64 {
    let list = cluster.on("node1", "kubectl get --raw /api/v1/namespaces").await;
    let list: Value = serde_json::from_str(&list).unwrap();
    list["metadata"]["resourceVersion"].as_str().unwrap().parse().unwrap()
}

pub(crate) async fn after_the_undo_of_a_rollback_every_object_is_as_before(cluster: &Rehearsal) {
    cluster
        .on("node1", "kubectl create configmap deleted && kubectl create configmap changed")
        .await;
    let (_store, backup) = back_up(cluster, "etcd");
    let changes = "kubectl delete configmap deleted && kubectl label configmap changed a=b && \
                   kubectl create secret generic added --from-literal=a=b";
    cluster.on("node1", changes).await;
    let before = objects(cluster).await;
    assert!(before.len() > 100, "{}", before.len());

    cluster.rrecover(&["play", "restore-cluster-state", "--yes", "-e", &backup]).exits(0);
    cluster.on("node1", "kubectl get configmap deleted && ! kubectl get secret added").await;
    cluster.on("node1", "kubectl create configmap since").await;
    let seen = revision(cluster).await;

    cluster.here(&["undo", "--yes"]).exits(0).says("VERIFIED");
    let after = objects(cluster).await;
    let differs = |uid: &&String| before.get(*uid) != after.get(*uid);
    let uids = before.keys().chain(after.keys()).filter(differs);
    let different: Vec<_> = uids.map(|uid| (before.get(uid), after.get(uid))).collect();
    assert!(different.is_empty(), "{different:#?}");
    assert!(revision(cluster).await > seen);

    certificates_go_back(cluster).await;
}

/// After a renewal and its undo, the control plane runs with its old certificates.
async fn certificates_go_back(cluster: &Rehearsal) {
    const FILES: &str = "cd /etc/kubernetes && sha256sum *.conf pki/*.*";
    const PROCESSES: &str = "pgrep -x 'kube-(apiserver|controller|scheduler)'";
    let age = include_str!("../support/age.sh");
    let age = format!(
        "{age}cd /etc/kubernetes/pki && age apiserver.crt apiserver.key ca.crt ca.key '5 days'"
    );
    cluster.on("node1", &age).await;
    let before = cluster.on("node1", FILES).await;
    cluster.rrecover(&["play", "recover-certificates", "--yes"]).exits(0);
    assert_ne!(cluster.on("node1", FILES).await, before);
    let renewed = cluster.on("node1", PROCESSES).await;

    cluster.here(&["undo", "--yes"]).exits(0);
    assert_eq!(cluster.on("node1", FILES).await, before);
    let running = cluster.on("node1", PROCESSES).await;
    let restarted = running.lines().filter(|pid| renewed.lines().all(|old| old != *pid));
    assert_eq!(restarted.count(), 3, "{renewed}\n{running}");
    cluster.wait_ready(&["node1"]).await.unwrap();
    cluster.rrecover(&["play", "recover-certificates", "--yes"]).exits(0);
}
