//! Decides whether restored workloads are ready and restored claims are bound. It does no I/O.

use super::plan::Originals;
use super::{Object, text};
use serde_json::Value;

/// The kinds that can be ready, and those that say why one is not.
pub(super) const KINDS: [&str; 8] = [
    "DaemonSet",
    "Deployment",
    "PersistentVolumeClaim",
    "Pod",
    "ReplicaSet",
    "ReplicationController",
    "StatefulSet",
    "StorageClass",
];

/// Why an object is not bound or ready; `None` if it is, or is of another kind.
pub(super) fn unready(object: &Object, living: &Originals) -> Option<String> {
    if !KINDS.contains(&&*object.kind) {
        return None;
    }
    let Some(now) = living.get(object) else {
        // A pod that has finished is not listed.
        return (object.kind != "Pod").then(|| "the object no longer exists".to_owned());
    };
    let status = &now["status"];
    let count = |wanted: &Value, ready: &str| {
        let (wanted, ready) = (wanted.as_u64().unwrap_or(1), status[ready].as_u64().unwrap_or(0));
        let is_seen =
            status["observedGeneration"].as_u64() >= now["metadata"]["generation"].as_u64();
        (ready < wanted || !is_seen).then(|| format!("{ready} of {wanted} pods are ready"))
    };
    // Until a rollout is complete, the ready pods may be those from before the restore.
    let outdated = |all: &str, updated: &str| {
        let strategy = &now["spec"]["updateStrategy"];
        let is_held = now["spec"]["paused"] == true
            || strategy["type"] == "OnDelete"
            || strategy["rollingUpdate"]["partition"].as_u64() > Some(0);
        let [all, updated] = [all, updated].map(|key| status[key].as_u64().unwrap_or(0));
        (updated < all && !is_held).then(|| format!("{updated} of {all} pods are up to date"))
    };
    let replicas = || count(&now["spec"]["replicas"], "readyReplicas");
    match &*object.kind {
        "DaemonSet" => count(&status["desiredNumberScheduled"], "numberReady")
            .or_else(|| outdated("desiredNumberScheduled", "updatedNumberScheduled")),
        "Deployment" | "StatefulSet" => {
            replicas().or_else(|| outdated("replicas", "updatedReplicas"))
        }
        "ReplicaSet" | "ReplicationController" => replicas(),
        "PersistentVolumeClaim" => {
            let class =
                living.get(&Object::global("StorageClass", text(now, "/spec/storageClassName")));
            // Once the scheduler has chosen a node, the claim waits for its provisioner.
            let waits_for_pod = now["spec"]["volumeName"].is_null()
                && now["metadata"]["annotations"]["volume.kubernetes.io/selected-node"].is_null()
                && class.is_some_and(|class| class["volumeBindingMode"] == "WaitForFirstConsumer");
            (status["phase"] != "Bound" && !waits_for_pod)
                .then(|| format!("the claim is {}", text(status, "/phase")))
        }
        "Pod" => {
            let mut conditions = status["conditions"].as_array().into_iter().flatten();
            let ready = conditions.any(|one| one["type"] == "Ready" && one["status"] == "True");
            (!ready).then(|| format!("the pod is {} and not ready", text(status, "/phase")))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn pods_from_before_the_restore_do_not_make_a_workload_ready() {
        let web = Object::global("Deployment", "web");
        for (pods, paused, ready) in [(2, false, false), (2, true, true), (1, false, true)] {
            let status = json!({"replicas": pods, "updatedReplicas": 1, "readyReplicas": 1});
            let now = json!({"spec": {"replicas": 1, "paused": paused}, "status": status});
            assert_eq!(
                unready(&web, &[(web.clone(), now)].into()).is_none(),
                ready,
                "{pods} {paused}"
            );
        }
    }
}
