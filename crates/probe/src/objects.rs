//! Names the API objects that a probe asks for, and reads them from its output.

use super::sections::Sections;
use rrecover_formats::kube_object::CONTROL_PLANE_ROLES;
use rrecover_state::kube::status::NodeView;
use serde_json::Value;

// The host trims the answers by their indentation, so each is asked for with `pretty`.
pub(super) const SYSTEM: &str = "/api/v1/namespaces/kube-system?pretty=true";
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

fn object(sections: &Sections<'_>, path: &str) -> Option<Value> {
    serde_json::from_str(sections.get(&format!("objects {path}"))?.first()?).ok()
}

/// Returns the items of the list at an API path; `None` if the server has not sent it.
pub(super) fn list(sections: &Sections<'_>, path: &str) -> Option<Vec<Value>> {
    match object(sections, path)?.get_mut("items")?.take() {
        Value::Array(items) => Some(items),
        _ => Some(Vec::new()),
    }
}

/// Returns a field in the metadata of the namespace kube-system.
pub(super) fn of_system(sections: &Sections<'_>, field: &str) -> Option<String> {
    Some(object(sections, SYSTEM)?["metadata"][field].as_str()?.to_owned())
}

/// Returns the revision at which the nodes were listed. A list is as new as the datastore.
pub(super) fn revision(sections: &Sections<'_>) -> Option<i64> {
    text(&object(sections, NODES)?, "/metadata/resourceVersion").parse().ok()
}

/// Returns kubeadm's `ClusterConfiguration`, if the cluster has its ConfigMap.
pub(super) fn kubeadm_config(sections: &Sections<'_>) -> Option<String> {
    Some(text(list(sections, KUBEADM_CONFIG)?.first()?, "/data/ClusterConfiguration").to_owned())
}

/// Returns the string at a JSON pointer; empty if there is none.
pub(super) fn text<'a>(object: &'a Value, pointer: &str) -> &'a str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the elements of the array at a JSON pointer.
pub(super) fn each<'a>(object: &'a Value, pointer: &str) -> std::slice::Iter<'a, Value> {
    object.pointer(pointer).and_then(Value::as_array).map_or(&[][..], Vec::as_slice).iter()
}

/// Returns the condition `Ready` of a node or pod, or null.
pub(super) fn readiness(object: &Value) -> &Value {
    each(object, "/status/conditions").find(|it| it["type"] == "Ready").unwrap_or(&Value::Null)
}

/// Returns the cluster's nodes; `None` if they were not listed.
pub(super) fn nodes(sections: &Sections<'_>) -> Option<Vec<NodeView>> {
    let view = |node: &Value| NodeView {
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
        addresses: each(node, "/status/addresses")
            .filter(|it| it["type"] == "InternalIP")
            .map(|it| text(it, "/address").to_owned())
            .collect(),
        kubelet_version: text(node, "/status/nodeInfo/kubeletVersion").to_owned(),
    };
    Some(list(sections, NODES)?.iter().map(view).collect())
}
