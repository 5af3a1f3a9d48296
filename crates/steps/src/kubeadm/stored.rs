//! Reads kubeadm's configuration from the cluster.

use crate::{Args, Context, ModuleError};
use rrecover_clients::kubectl::Kubectl;
use rrecover_formats::kube_object::{ConfigMap, decode};
use rrecover_probe::read_copy;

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
