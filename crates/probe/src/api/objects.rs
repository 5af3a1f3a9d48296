//! Names the API objects that a probe asks for, and holds them.

use indexmap::IndexMap;
use rrecover_formats::kube_object::CONTROL_PLANE_ROLES;
use rrecover_state::kube::status::NodeView;
use serde_json::Value;

// The host trims the answers by their indentation, so each is asked for with `pretty`.
pub(crate) const SYSTEM: &str = "/api/v1/namespaces/kube-system?pretty=true";
pub(super) const NODES: &str = "/api/v1/nodes?pretty=true";
pub(super) const DAEMON_SETS: &str = "/apis/apps/v1/daemonsets?pretty=true";
pub(super) const API_SERVICES: &str = "/apis/apiregistration.k8s.io/v1/apiservices?pretty=true";
pub(super) const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/kube-system/deployments?pretty=true";
pub(super) const LEASES: &str =
    "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases?pretty=true";
// As lists, so that a missing one is no error.
pub(super) const KUBEADM_CONFIG: &str = "/api/v1/namespaces/kube-system/configmaps?pretty=true&fieldSelector=metadata.name=kubeadm-config";
pub(super) const KUBE_PROXY: &str =
    "/api/v1/namespaces/kube-system/configmaps?pretty=true&fieldSelector=metadata.name=kube-proxy";
/// The lists from which the cluster's components are judged.
pub(super) const COMPONENTS: [&str; 6] =
    [DAEMON_SETS, API_SERVICES, DEPLOYMENTS, LEASES, KUBEADM_CONFIG, KUBE_PROXY];

/// The conditions of a node under which it gets no new pods.
const PRESSURES: [&str; 4] =
    ["DiskPressure", "MemoryPressure", "PIDPressure", "NetworkUnavailable"];

/// Parses the JSON document in a client's output, which warnings may precede.
pub(super) fn document(output: &str) -> Option<Value> {
    let start = if output.starts_with('{') { 0 } else { output.find("\n{")? };
    serde_json::Deserializer::from_str(&output[start..]).into_iter().next()?.ok()
}

/// The answers of the API server by path. One that is not JSON is null.
#[derive(Default)]
pub(crate) struct Objects(IndexMap<String, Value>);

impl Objects {
    pub(crate) fn add(&mut self, path: &str, output: &str) {
        self.0.insert(path.to_owned(), document(output).unwrap_or_default());
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.0.contains_key(path)
    }

    /// Returns the items of the list at an API path; `None` if the server has not sent it.
    pub(super) fn list(&self, path: &str) -> Option<&[Value]> {
        Some(self.0.get(path)?.get("items")?.as_array().map_or(&[], Vec::as_slice))
    }

    /// Returns a field in the metadata of the namespace kube-system.
    pub(crate) fn of_system(&self, field: &str) -> Option<String> {
        Some(self.0.get(SYSTEM)?["metadata"][field].as_str()?.to_owned())
    }

    /// Returns the revision at which the nodes were listed. A list is as new as the datastore.
    pub(super) fn revision(&self) -> Option<i64> {
        text(self.0.get(NODES)?, "/metadata/resourceVersion").parse().ok()
    }

    /// Returns kubeadm's `ClusterConfiguration`, if the cluster has its ConfigMap.
    pub(crate) fn kubeadm_config(&self) -> Option<&str> {
        Some(text(self.list(KUBEADM_CONFIG)?.first()?, "/data/ClusterConfiguration"))
    }

    /// Returns the cluster's nodes; `None` if they were not listed.
    pub(super) fn nodes(&self) -> Option<Vec<NodeView>> {
        Some(self.list(NODES)?.iter().map(node_view).collect())
    }
}

/// Returns the string at a JSON pointer; empty if there is none.
pub(crate) fn text<'a>(object: &'a Value, pointer: &str) -> &'a str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the elements of the array at a JSON pointer.
pub(crate) fn each<'a>(object: &'a Value, pointer: &str) -> std::slice::Iter<'a, Value> {
    object.pointer(pointer).and_then(Value::as_array).map_or(&[][..], Vec::as_slice).iter()
}

/// Returns a condition of an object, or null.
pub(super) fn condition<'a>(object: &'a Value, kind: &str) -> &'a Value {
    each(object, "/status/conditions").find(|it| it["type"] == kind).unwrap_or(&Value::Null)
}

/// Returns the condition `Ready` of a node or pod, or null.
pub(super) fn readiness(object: &Value) -> &Value {
    condition(object, "Ready")
}

/// Returns an object's namespace and name.
pub(super) fn full_name(object: &Value) -> String {
    format!("{}/{}", text(object, "/metadata/namespace"), text(object, "/metadata/name"))
}

/// Parses a time of the API into seconds since 1970.
pub(super) fn seconds(time: &str) -> Option<i64> {
    time.parse().ok().map(jiff::Timestamp::as_second)
}

fn node_view(node: &Value) -> NodeView {
    NodeView {
        name: text(node, "/metadata/name").to_owned(),
        uid: text(node, "/metadata/uid").to_owned(),
        ready: text(readiness(node), "/status").to_owned(),
        message: text(readiness(node), "/message").replace('\n', " "),
        unschedulable: node["spec"]["unschedulable"] == true,
        control_plane: CONTROL_PLANE_ROLES
            .iter()
            .any(|role| node["metadata"]["labels"][role].is_string()),
        tainted: each(node, "/spec/taints")
            .any(|it| CONTROL_PLANE_ROLES.contains(&text(it, "/key"))),
        pressures: each(node, "/status/conditions")
            .filter(|it| it["status"] == "True" && PRESSURES.contains(&text(it, "/type")))
            .map(|it| text(it, "/type").to_owned())
            .collect(),
        taints: each(node, "/spec/taints")
            .filter(|it| it["effect"] != "PreferNoSchedule")
            .map(|it| text(it, "/key").to_owned())
            .filter(|it| {
                !CONTROL_PLANE_ROLES.contains(&&**it) && !it.starts_with("node.kubernetes.io/")
            })
            .collect(),
        addresses: each(node, "/status/addresses")
            .filter(|it| it["type"] == "InternalIP")
            .map(|it| text(it, "/address").to_owned())
            .collect(),
        kubelet_version: text(node, "/status/nodeInfo/kubeletVersion").to_owned(),
    }
}
