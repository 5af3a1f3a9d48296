//! Recognizes a node that is not ready for a reason that waiting does not cure.

use super::Task;
use crate::ModuleError;
use rrecover_clients::kubectl::Node;
use serde_json::Value;

/// How containerd, CRI-O and Docker say that they have no CNI configuration, in lower case.
const NO_CNI: [&str; 3] =
    ["cni plugin not initialized", "no cni configuration file", "cni config uninitialized"];

/// Whether a running kubelet reports that the runtime has no CNI configuration.
pub(super) fn lacks_cni(node: &Node) -> bool {
    let reason = node.reason.to_lowercase();
    node.condition == "False" && NO_CNI.iter().any(|sign| reason.contains(sign))
}

impl Task<'_> {
    /// Whether anything in the cluster may still give the node a CNI configuration. What cannot be read may.
    pub(super) async fn may_get_cni(&self) -> Result<bool, ModuleError> {
        let pods = format!("/api/v1/pods?fieldSelector=spec.nodeName%3D{}", self.name);
        for (path, spec) in [("/apis/apps/v1/daemonsets", "/spec/template/spec"), (&pods, "/spec")]
        {
            let Some(items) = self.list(path).await? else { return Ok(true) };
            if items.iter().filter_map(|item| item.pointer(spec)).any(may_write_cni) {
                return Ok(true);
            }
        }
        // containerd can fill in a template as soon as the node has its range of pod addresses.
        let Some(nodes) = self.list("/api/v1/nodes").await? else { return Ok(true) };
        let mut with_range =
            nodes.iter().filter(|node| node["spec"]["podCIDR"].is_string()).peekable();
        Ok(with_range.peek().is_some()
            && with_range.all(|node| node["metadata"]["name"] != *self.name))
    }

    async fn list(&self, path: &str) -> Result<Option<Vec<Value>>, ModuleError> {
        let seen = self.kubectl.get(path).await?.ok();
        Ok(seen.and_then(|seen| seen.value["items"].as_array().cloned()))
    }
}

/// Whether a pod may write into the host's CNI directory. That can be anywhere, so any mention of CNI counts,
/// and so does a volume of `/` or of a directory directly below it.
fn may_write_cni(spec: &Value) -> bool {
    let text = spec.to_string().to_lowercase();
    let volumes = spec["volumes"].as_array().into_iter().flatten();
    let mut paths =
        volumes.filter_map(|it| Some(it["hostPath"]["path"].as_str()?.trim_end_matches('/')));
    spec["hostPID"] == true
        || ["cni", "net.d"].iter().any(|word| text.contains(word))
        || paths.any(|path| path.matches('/').count() < 2)
}
