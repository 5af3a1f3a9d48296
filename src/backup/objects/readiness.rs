//! Whether restored objects work. Pure.

use super::plan::Originals;
use super::{Object, text};
use serde_json::Value;

/// The kinds that can be ready, and those that say why one is not.
pub(super) const KINDS: [&str; 6] =
    ["DaemonSet", "Deployment", "PersistentVolumeClaim", "Pod", "StatefulSet", "StorageClass"];

/// Why an object is not bound or ready; `None` if it is, or is of another kind.
pub(super) fn unready(object: &Object, living: &Originals) -> Option<String> {
    if !KINDS.contains(&&*object.kind) {
        return None;
    }
    let Some(now) = living.get(object) else {
        // A pod that has finished is not listed.
        return (object.kind != "Pod").then(|| "it is gone".to_owned());
    };
    let status = &now["status"];
    let count = |wanted: &Value, ready: &str| {
        let (wanted, ready) = (wanted.as_u64().unwrap_or(1), status[ready].as_u64().unwrap_or(0));
        let is_seen =
            status["observedGeneration"].as_u64() >= now["metadata"]["generation"].as_u64();
        (ready < wanted || !is_seen).then(|| format!("{ready} of {wanted} pods are ready"))
    };
    match &*object.kind {
        "DaemonSet" => count(&status["desiredNumberScheduled"], "numberReady"),
        "Deployment" | "StatefulSet" => count(&now["spec"]["replicas"], "readyReplicas"),
        "PersistentVolumeClaim" => {
            let class =
                living.get(&Object::global("StorageClass", text(now, "/spec/storageClassName")));
            // Once the scheduler has chosen a node, the claim waits for its provisioner.
            let waits_for_pod = now["spec"]["volumeName"].is_null()
                && now["metadata"]["annotations"]["volume.kubernetes.io/selected-node"].is_null()
                && class.is_some_and(|class| class["volumeBindingMode"] == "WaitForFirstConsumer");
            (status["phase"] != "Bound" && !waits_for_pod)
                .then(|| format!("it is {}", text(status, "/phase")))
        }
        "Pod" => {
            let mut conditions = status["conditions"].as_array().into_iter().flatten();
            let ready = conditions.any(|one| one["type"] == "Ready" && one["status"] == "True");
            (!ready).then(|| format!("it is {} and not ready", text(status, "/phase")))
        }
        _ => None,
    }
}
