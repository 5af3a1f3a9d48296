//! Repairs a host's place in its cluster: the role of its Node, kubeadm's role bindings, or a second cluster that it runs.

use super::Task;
use crate::etcd_restore::EtcdRestore;
use crate::kube_reset::KubeReset;
use crate::{ModuleError, Outcome};
use rrecover_formats::kube_object::CONTROL_PLANE_ROLES;
use rrecover_state::kube::permissions::PERMISSIONS;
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

/// Creates ClusterRoleBindings as kubeadm does. The layout's own kubeconfig may depend on one of them.
pub(super) async fn bind(
    task: Task<'_>,
    names: &[String],
    kubeconfig: &str,
) -> Result<Outcome, ModuleError> {
    let mut args = task.args.clone();
    args.0.insert("kubeconfig".to_owned(), kubeconfig.into());
    for permission in PERMISSIONS.iter().filter(|it| names.iter().any(|name| name == it.binding)) {
        let (name, role) = (permission.binding, permission.kubeadm_role.unwrap_or_default());
        let words = [
            "create",
            "clusterrolebinding",
            name,
            "--clusterrole",
            role,
            "--group",
            permission.subject,
        ];
        Task { args: &args, ..task }.kubectl(&words, name).await?;
    }
    Ok(Outcome::changed(format!("created {}", names.join(", "))))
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
