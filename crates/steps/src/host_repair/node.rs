//! Repairs a host's place in its cluster: the role of its Node, or a second cluster that it runs.

use super::Task;
use crate::etcd_restore::EtcdRestore;
use crate::kube_reset::KubeReset;
use crate::{ModuleError, Outcome};
use rrecover_formats::kube_object::CONTROL_PLANE_ROLES;
use serde_json::json;

/// Sets the label last, because a run that finds it does not repeat the repair.
pub(super) async fn role(task: Task<'_>, node: &str, taint: bool) -> Result<Outcome, ModuleError> {
    let role = CONTROL_PLANE_ROLES[0];
    if taint {
        task.kubectl(&["taint", "--overwrite", "node", node, &format!("{role}:NoSchedule")], node)
            .await?;
    }
    task.kubectl(&["label", "--overwrite", "node", node, &format!("{role}=")], node).await?;
    Ok(Outcome::changed(format!("{node} is a control plane")))
}

/// Deletes neither etcd's data nor a certificate.
pub(super) async fn reset(
    task: Task<'_>,
    node: &str,
    data_dir: &str,
) -> Result<Outcome, ModuleError> {
    let outcome =
        task.delegate(&KubeReset, json!({"node": node, "stacked_etcd_removed": true})).await?;
    task.delegate(&EtcdRestore, json!({"state": "aside", "data_dir": data_dir})).await?;
    Ok(outcome)
}
