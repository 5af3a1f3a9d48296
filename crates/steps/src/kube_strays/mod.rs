//! `kube_strays`: stops pods that run on a node but are unknown to the API server, as after a restore.
//!
//! The step only restarts the kubelet. On startup, the kubelet stops such pods and registers its node if it is missing.

use super::args::whole_number;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::etcdctl;
use rrecover_clients::kubectl::{self, Answer, Kubectl, POLL, node_name};
use rrecover_probe::running_pods;
use rrecover_state::distribution::Distribution;
use serde_json::json;
use std::time::Duration;
use tokio::time::Instant;

pub(super) struct KubeStrays;

/// Restarts the first active unit among `kubelet` and `$units`.
const RESTART: &str = "\
for unit in kubelet $units; do
	if systemctl is-active --quiet $unit; then exec systemctl restart $unit; fi
done
echo 'no kubelet service is active on this host' >&2
exit 1
";

/// How long the kubelet gets to stop recently deleted pods before this step restarts the kubelet.
const PATIENCE: Duration = Duration::from_secs(15);
/// The default wait for the pods to stop, in seconds. A pod's grace period is 30 s unless it sets a longer one.
const DEADLINE: u64 = 300;

const PARAMETERS: &[Parameter] = &[
    Parameter::required("node"),
    Parameter::required("api_host"),
    Parameter::optional("deadline"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    kubectl::BIN_DIR,
];

#[async_trait]
impl Module for KubeStrays {
    signature!("kube_strays", PARAMETERS);

    fn preview(&self, _args: &Args) -> Vec<String> {
        vec!["kubectl get --raw /api/v1/pods?…".to_owned(), "systemctl restart kubelet".to_owned()]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let node = node_name("node", &args.required_text("node")?)?;
        let api = context.on(&args.required_text("api_host")?).await?;
        let look = Look { context, args, kubectl: Kubectl::new(&api, args).await?, node };
        let deadline = Duration::from_secs(whole_number(args, "deadline")?.unwrap_or(DEADLINE));
        look.tidy(deadline).await
    }
}

/// Compares the pods that run on a host with the pods that the API server lists for the host's node.
struct Look<'a> {
    context: &'a Context,
    args: &'a Args,
    kubectl: Kubectl<'a>,
    node: String,
}

#[derive(Debug, Default, PartialEq, Eq)]
struct Strays {
    /// The running pods that are unknown to the API server, as `NAMESPACE/NAME`.
    pods: Vec<String>,
    unregistered: bool,
}

impl Look<'_> {
    async fn tidy(&self, deadline: Duration) -> Result<Outcome, ModuleError> {
        let found = self.strays().await?.map_err(|answer| self.unknown(&answer))?;
        if found.is_none() {
            return Ok(told(Outcome::ok("all running pods are known to the API server"), &found));
        }
        let words = found.words(&self.node);
        if self.context.check {
            return Ok(told(
                Outcome::changed(format!("would restart the kubelet: {words}")),
                &found,
            ));
        }
        let left = if found.unregistered { found } else { self.settle(PATIENCE).await? };
        if left.is_none() {
            let text = format!("the kubelet has stopped the orphaned pods by itself: {words}");
            return Ok(told(Outcome::ok(text), &left));
        }
        let words = left.words(&self.node);
        let units = Distribution::all(|one| one.kubelet_units).collect::<Vec<_>>().join(" ");
        self.context.must("restarting the kubelet", &format!("units='{units}'\n{RESTART}")).await?;
        let still = self.settle(deadline).await?;
        if still.is_none() {
            return Ok(told(Outcome::changed(format!("restarted the kubelet: {words}")), &left));
        }
        Err(ModuleError::Failed(format!(
            "{}, {} s after the kubelet was restarted: check `journalctl -u kubelet` on `{}`",
            still.words(&self.node),
            deadline.as_secs(),
            self.context.connection.host()
        )))
    }

    /// Polls until no stray pod runs and the node is registered, and returns the last state. Retries transient errors.
    async fn settle(&self, patience: Duration) -> Result<Strays, ModuleError> {
        let end = Instant::now() + patience;
        loop {
            let strays = self.strays().await?;
            let late = Instant::now() + POLL > end;
            match strays {
                Ok(strays) if late || strays.is_none() => return Ok(strays),
                Err(answer) if late || !answer.passes() => return Err(self.unknown(&answer)),
                _ => tokio::time::sleep(POLL).await,
            }
        }
    }

    /// Finds the stray pods. Queries the host before the API server, so that a new pod is not mistaken for a stray.
    async fn strays(&self) -> Result<Result<Strays, Answer>, ModuleError> {
        let running = etcdctl::read(self.context, self.args, "pods", running_pods).await?;
        let pods = match self.kubectl.pods(&self.node).await? {
            Ok(pods) => pods,
            Err(answer) => return Ok(Err(answer)),
        };
        let node = match self.kubectl.node(&self.node).await? {
            Ok(node) => node,
            Err(answer) => return Ok(Err(answer)),
        };
        let strays = running.into_iter().filter(|(uid, _)| pods.iter().all(|it| it.uid != *uid));
        let pods = strays.map(|it| it.1).collect();
        Ok(Ok(Strays { pods, unregistered: node.is_none() }))
    }

    fn unknown(&self, answer: &Answer) -> ModuleError {
        answer.error(&format!("cannot determine which pods node `{}` should run", self.node))
    }
}

impl Strays {
    fn is_none(&self) -> bool {
        self.pods.is_empty() && !self.unregistered
    }

    fn words(&self, node: &str) -> String {
        let unregistered = format!("the API server has no node `{node}`");
        let pods = format!("running pods are unknown to the API server: {}", self.pods.join(", "));
        let parts = [(self.unregistered, unregistered), (!self.pods.is_empty(), pods)];
        let parts = parts.into_iter().filter(|(is_so, _)| *is_so).map(|(_, text)| text);
        parts.collect::<Vec<_>>().join("; ")
    }
}

fn told(outcome: Outcome, found: &Strays) -> Outcome {
    outcome.with("pods", json!(found.pods)).with("unregistered", found.unregistered)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_differs_is_said() {
        let both = Strays { pods: vec!["shop/web".into()], unregistered: true };
        let words =
            "the API server has no node `w1`; running pods are unknown to the API server: shop/web";
        assert_eq!(both.words("w1"), words);
        assert!(Strays::default().is_none() && !both.is_none());
    }
}
