//! Finds the directories of Kubernetes on a host.

use crate::clients::etcdctl::bin_dir;
use crate::modules::host_script::{HostScript, path_or};
use crate::modules::{Args, Context, ModuleError};

/// Where the kubelet finds its static pods.
pub(crate) fn manifest_dir(context: &Context, args: &Args) -> Result<String, ModuleError> {
    let config = "kube_config_dir";
    let manifests =
        format!("{}/manifests", path_or(context, args, config, config, "/etc/kubernetes")?);
    path_or(context, args, "manifest_dir", "kube_manifest_dir", &manifests)
}

/// A script that knows where Kubernetes is on the host: `config_dir`, `manifest_dir` and `bin_dir`.
pub(crate) fn kubernetes_paths(context: &Context, args: &Args) -> Result<HostScript, ModuleError> {
    let config = "kube_config_dir";
    let config_dir = path_or(context, args, config, config, "/etc/kubernetes")?;
    Ok(HostScript::default()
        .set("config_dir", &config_dir)
        .set("manifest_dir", &manifest_dir(context, args)?)
        .set("bin_dir", &bin_dir(context, args)?))
}
