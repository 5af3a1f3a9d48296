//! Reads kubeadm's configuration from the cluster, and completes it for `kubeadm init phase` on one host.

use crate::{Args, Context, ModuleError};
use rrecover_clients::kubectl::Kubectl;
use rrecover_formats::kube_object::{ConfigMap, decode};
use rrecover_probe::read_copy;
use rrecover_state::layout::KubeLayout;
use rrecover_state::url::host_of;
use serde_json::json;

/// The cluster's objects, as one host can read them.
pub(crate) struct Stored<'a> {
    pub(crate) context: &'a Context,
    pub(crate) args: &'a Args,
    /// The host's etcd database; `None` to ask its API server.
    pub(crate) database: Option<&'a str>,
}

impl Stored<'_> {
    /// Returns the value of a key of a ConfigMap in `kube-system`.
    pub(crate) async fn config_map(&self, name: &str, key: &str) -> Result<String, ModuleError> {
        let Self { context, args, database } = *self;
        let what = format!("cannot read the ConfigMap {name} on `{}`", context.connection.host());
        let value = if let Some(path) = database {
            let end = format!("/configmaps/kube-system/{name}");
            let values =
                read_copy(&*context.connection, context.run_as.clone(), path, |it| it.values(&end))
                    .await;
            let values = values.map_err(|why| ModuleError::Failed(format!("{what}: {why}")))?;
            let value = values.into_iter().find(|(key, _)| key.ends_with(&end));
            value.and_then(|(_, value)| decode::<ConfigMap>(&value)?.data.remove(key))
        } else {
            let path = format!("/api/v1/namespaces/kube-system/configmaps/{name}");
            let seen = Kubectl::new(context, args)
                .await?
                .get(&path)
                .await?
                .map_err(|answer| answer.error(&what))?;
            seen.value["data"][key].as_str().map(str::to_owned)
        };
        value.ok_or_else(|| {
            ModuleError::Failed(format!("{what}: it does not exist, or is encrypted"))
        })
    }
}

/// Adds the `InitConfiguration` of a control plane to the `ClusterConfiguration` in `cluster`. `api_server` is the
/// host's own, as `host:port`.
pub(crate) fn for_init(
    host: &KubeLayout,
    cluster: &str,
    (node, api_server): (&str, &str),
) -> String {
    let version =
        cluster.lines().find_map(|line| line.strip_prefix("apiVersion: ")).unwrap_or_default();
    let port = api_server.rsplit(':').next().and_then(|port| port.parse::<u16>().ok());
    let mut init = json!({
        "apiVersion": version,
        "kind": "InitConfiguration",
        "localAPIEndpoint": {"advertiseAddress": host_of(api_server), "bindPort": port},
        "nodeRegistration": {"name": node, "criSocket": &host.cri_endpoint},
    });
    if !host.patches.is_empty() && !version.ends_with("v1beta2") {
        init["patches"] = json!({"directory": host.patch_dir.value});
    }
    format!("{cluster}\n---\n{init}\n")
}
