//! Parses pods, and decides which of them a drain evicts.

use super::json::items;
use serde::Deserialize;
use serde_json::{Map, Value, json};

/// The annotation of a mirror pod, which represents a static pod and cannot be removed through the API.
const MIRROR: &str = "kubernetes.io/config.mirror";

/// The default termination grace period of a pod, in seconds.
const GRACE_PERIOD: u64 = 30;

/// The fields of a Pod that the steps use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pod {
    pub namespace: String,
    pub name: String,
    pub uid: String,
    pub(crate) phase: String,
    pub(crate) labels: Map<String, Value>,
    /// Whether the pod is terminating.
    pub deleting: bool,
    /// The termination grace period, in seconds.
    pub grace_period: u64,
    pub finalizers: Vec<String>,
    /// The kind of the pod's controller; empty if it has none.
    pub(crate) owner: String,
    /// The images of its containers and init containers, as written in the spec.
    pub images: Vec<String>,
    mirror: bool,
}

#[derive(Deserialize)]
struct Object {
    metadata: Metadata,
    #[serde(default)]
    spec: Spec,
    #[serde(default)]
    status: Status,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    name: String,
    namespace: String,
    uid: String,
    deletion_timestamp: Option<String>,
    #[serde(default)]
    labels: Map<String, Value>,
    #[serde(default)]
    annotations: Map<String, Value>,
    #[serde(default)]
    finalizers: Vec<String>,
    #[serde(default)]
    owner_references: Vec<Owner>,
}

#[derive(Deserialize)]
struct Owner {
    kind: String,
    #[serde(default)]
    controller: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Spec {
    termination_grace_period_seconds: Option<u64>,
    init_containers: Vec<Container>,
    containers: Vec<Container>,
}

#[derive(Deserialize)]
struct Container {
    #[serde(default)]
    image: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Status {
    phase: String,
}

impl Pod {
    /// Parses a list of pods.
    pub(super) fn list(list: &Value) -> Result<Vec<Self>, String> {
        let objects: Vec<Object> = items("pods", list)?;
        Ok(objects.into_iter().map(Self::from).collect())
    }

    /// Returns whether a drain evicts the pod. It skips mirror pods, and DaemonSet pods unless they have finished.
    pub fn moves(&self) -> bool {
        !self.mirror && (self.owner != "DaemonSet" || self.ended())
    }

    fn ended(&self) -> bool {
        matches!(self.phase.as_str(), "Succeeded" | "Failed")
    }

    /// Returns `namespace/name`.
    pub fn label(&self) -> String {
        format!("{}/{}", self.namespace, self.name)
    }

    /// Returns the fields that a task registers for the pod.
    pub fn told(&self) -> Value {
        json!({
            "namespace": self.namespace,
            "name": self.name,
            "phase": self.phase,
            "owner": self.owner,
            "deleting": self.deleting,
        })
    }
}

impl From<Object> for Pod {
    fn from(object: Object) -> Self {
        let metadata = object.metadata;
        let grace_period = object.spec.termination_grace_period_seconds;
        let containers = object.spec.init_containers.into_iter().chain(object.spec.containers);
        let owner = metadata.owner_references.into_iter().find(|owner| owner.controller);
        Self {
            mirror: metadata.annotations.contains_key(MIRROR),
            namespace: metadata.namespace,
            name: metadata.name,
            uid: metadata.uid,
            phase: object.status.phase,
            images: containers.map(|container| container.image).collect(),
            labels: metadata.labels,
            deleting: metadata.deletion_timestamp.is_some(),
            grace_period: grace_period.unwrap_or(GRACE_PERIOD),
            finalizers: metadata.finalizers,
            owner: owner.map_or_default(|owner| owner.kind),
        }
    }
}

/// Returns the pods' names as a comma-separated list.
pub fn labels<'a>(pods: impl IntoIterator<Item = &'a Pod>) -> String {
    pods.into_iter().map(Pod::label).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drain_leaves_daemons_and_static_pods() {
        let pod = |name: &str, owner: Value, annotations: Value, phase: &str| {
            json!({
                "metadata": {
                    "name": name, "namespace": "default", "uid": name,
                    "ownerReferences": owner, "annotations": annotations,
                },
                "status": {"phase": phase},
            })
        };
        let by = |kind: &str| json!([{"kind": kind, "controller": true}]);
        let list = json!({"items": [
            pod("alone", json!([]), json!({}), "Running"),
            pod("set", by("ReplicaSet"), json!({}), "Running"),
            pod("daemon", by("DaemonSet"), json!({}), "Running"),
            pod("ended-daemon", by("DaemonSet"), json!({}), "Failed"),
            pod("apiserver", by("Node"), json!({"kubernetes.io/config.mirror": "1"}), "Running"),
            pod("watched", json!([{"kind": "DaemonSet"}]), json!({}), "Running"),
        ]});
        let pods = Pod::list(&list).unwrap();
        let moved = labels(pods.iter().filter(|pod| pod.moves()));
        assert_eq!(moved, "default/alone, default/set, default/ended-daemon, default/watched");
        assert!(Pod::list(&json!({"kind": "Status"})).is_err());
    }
}
