//! `host_addresses`: replaces old addresses in this host's own files after hosts have changed address.

use super::{Origin, UNPACK, outcome, restore, settings};
use crate::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::kube_script;
use rrecover_ssh::Input;

pub(crate) struct HostAddresses;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("addresses"),
    Parameter::optional("ca_keys"),
    Parameter::optional("kube_config_dir"),
    etcdctl::CERT_DIR,
    Parameter::optional("remote_dir"),
];

#[async_trait]
impl Module for HostAddresses {
    signature!("host_addresses", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let (layout, paths) =
            (etcdctl::layout(context, args).await?, etcdctl::paths(context, args)?);
        let unpack = kube_script(context, args)
            .await?
            .set(
                "etcd_paths",
                &[&[paths.env_file, paths.cert_dir, layout.cert_dir.clone()][..], &layout.files]
                    .concat()
                    .join(" "),
            )
            .then(settings(context, args)?.text())
            // Ignore tar's exit code, which is non-zero if a file changes while it is read.
            .then(&format!("archive() {{ (\n{}) || :; }}", include_str!("own.sh")))
            .then(UNPACK);
        let output = restore(context, args, (unpack, Input::Empty), Origin::Host).await?;
        Ok(outcome(&output, context, &layout, ["change", "changed"]))
    }
}
