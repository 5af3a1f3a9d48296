//! `stale_pods`: restarts the static pods that mount a kubeconfig which was written after they had started.
#![expect(clippy::redundant_closure_for_method_calls, reason = "a method has only one lifetime")]

use super::{Pod, WAIT};
use crate::args::whole_number;
use crate::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::kube_layout::{inspect, kube_layout};

pub(crate) struct StalePods;

const PARAMETERS: &[Parameter] = &[
    Parameter::optional("deadline"),
    Parameter::optional("manifest_dir"),
    Parameter::optional("kube_config_dir"),
    rrecover_clients::etcdctl::BIN_DIR,
];

#[async_trait]
impl Module for StalePods {
    signature!("stale_pods", PARAMETERS);

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let layout = kube_layout(context, args).await?;
        let mut names = Vec::new();
        for stale in inspect(context, &layout, None, |host| host.stale_pods()).await? {
            let pod = Pod {
                name: stale.name,
                process: stale.process,
                uid: Some(stale.uid),
                layout: layout.clone(),
                wait: whole_number(args, "deadline")?.unwrap_or(WAIT),
                graceful: true,
                ready: false,
            };
            if !context.check {
                pod.run(context, "restart || exit 1").await?;
            }
            names.push(pod.name);
        }
        let verb = if context.check { "would restart" } else { "restarted" };
        let outcome = if names.is_empty() {
            Outcome::ok("no other static pod runs with an old kubeconfig")
        } else {
            Outcome::changed(format!("{verb} {}", names.join(", ")))
        };
        Ok(outcome.with("pods", names))
    }
}
