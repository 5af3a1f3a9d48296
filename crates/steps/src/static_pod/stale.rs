//! `stale_pods`: restarts the static pods that mount a kubeconfig which was written after they had started.

use super::{Pod, WAIT};
use crate::args::whole_number;
use crate::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::kube_layout::{kube_layout, script_of};
use rrecover_probe::kubeconfig_readers;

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
        let script = script_of(&layout).then(&kubeconfig_readers::script(&layout));
        let script = script.then("kubeconfig_readers; date +%s");
        let text = script.run(context, "finding static pods", "grep").await?.stdout_text();
        let lines: Vec<&str> = text.lines().filter_map(|line| line.strip_prefix('|')).collect();
        let now = text.lines().last().and_then(|line| line.parse().ok());
        let now =
            now.ok_or_else(|| ModuleError::Failed("the host did not tell its time".to_owned()))?;
        let mut names = Vec::new();
        for stale in kubeconfig_readers::stale(&lines, now) {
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
