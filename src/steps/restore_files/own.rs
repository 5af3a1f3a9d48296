//! `host_addresses`: hosts have moved, and this one's own files say so.

use super::super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use super::{RESTORE, outcome, settings};
use crate::clients::etcdctl::{self, cert_dir};
use crate::clients::kube_paths::kubernetes_paths;
use async_trait::async_trait;

/// The module.
pub(in crate::steps) struct HostAddresses;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("addresses"),
    Parameter::optional("kube_config_dir"),
    etcdctl::CERT_DIR,
    Parameter::optional("remote_dir"),
];

#[async_trait]
impl Module for HostAddresses {
    fn name(&self) -> &'static str {
        "host_addresses"
    }

    fn parameters(&self) -> &'static [Parameter] {
        PARAMETERS
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let output = kubernetes_paths(context, args)?
            .set("cert_dir", &cert_dir(context, args)?)
            .set("own", "yes")
            .then(settings(context, args)?.text())
            .then(&format!("own_files() {{\n{}}}", include_str!("own.sh")))
            .then(&format!("own_files | {{\n{RESTORE}}}"))
            .run(context, "changing addresses in files", "sed")
            .await?;
        Ok(outcome(&output.stdout_text(), context, ["change", "changed"]))
    }
}
