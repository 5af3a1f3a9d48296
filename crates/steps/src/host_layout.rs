//! `host_layout`: reads a host's layout for a playbook that has no decision, and so no `cluster.layout`.

use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use rrecover_clients::etcdctl;
use rrecover_clients::kube_layout::kube_layout;

pub(super) struct HostLayout;

#[async_trait::async_trait]
impl Module for HostLayout {
    signature!("host_layout", &[]);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let mut layout =
            etcdctl::layout(context, args).await?.or_declared(&etcdctl::paths(context, args)?);
        layout.kubernetes = Some(kube_layout(context, args).await?);
        Ok(Outcome::ok("").with("layout", serde_json::json!(layout)))
    }
}
