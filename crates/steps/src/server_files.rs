//! `server_files`: lists the files that a new k3s or RKE2 server gets from this one.

use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::{inspect, kube_layout};

pub(super) struct ServerFiles;

#[async_trait::async_trait]
impl Module for ServerFiles {
    signature!("server_files", &[etcdctl::UNIT]);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let (unit, layout) =
            (etcdctl::paths(context, args)?.unit, kube_layout(context, args).await?);
        let files = inspect(context, &layout, None, |host| host.server_files(&unit)).await?;
        Ok(Outcome::ok("").with("files", Vec::from_iter(files)))
    }
}
