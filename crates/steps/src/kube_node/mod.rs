//! `kube_node`: inspects, changes, drains, waits for or deletes a Kubernetes node.
//!
//! The step runs on a control plane, usually through `delegate_to`, and uses that host's API server
//! (docs/decisions/0019). It reads the node before it changes anything.

mod drain;
mod incurable;
mod leave;
mod ready;
#[cfg(test)]
mod tests;
mod wanted;

use super::args::{whole_number, wrong};
use super::host_script::given;
use super::{Args, Context, Module, ModuleError, Outcome, Parameter};
use async_trait::async_trait;
use rrecover_clients::kubectl::{self, Answer, Kubectl, Node, Pod, node_name};
use rrecover_probe::etcd_json::parse_go_duration;
use serde_json::{Value, json};
use std::time::Duration;
use wanted::{Change, WantedNode};

pub(super) struct KubeNode;

const STATES: &[&str] = &[
    "absent",
    "cordoned",
    "detached",
    "drained",
    "evicted_by_force",
    "looked_up",
    "present",
    "ready",
    "renewing",
    "uncordoned",
];

const PARAMETERS: &[Parameter] = &[
    Parameter::required("name"),
    Parameter::required("state").one_of(STATES),
    Parameter::optional("labels"),
    Parameter::optional("annotations"),
    Parameter::optional("taints"),
    Parameter::optional("grace_period"),
    Parameter::optional("timeout"),
    Parameter::optional("retries"),
    Parameter::optional("delay"),
    Parameter::optional("deadline"),
    Parameter::optional("fenced"),
    kubectl::KUBECONFIG,
    kubectl::PORT,
    kubectl::BIN_DIR,
];

/// Maps each argument to the values of `state` that accept it.
const MEANT_FOR: &[(&str, &[&str])] = &[
    ("labels", &["present"]),
    ("annotations", &["present"]),
    ("taints", &["present"]),
    ("grace_period", &["drained"]),
    ("timeout", &["drained"]),
    ("retries", &["absent", "drained"]),
    ("delay", &["absent", "drained"]),
    ("deadline", &["detached", "evicted_by_force", "ready", "renewing"]),
    ("fenced", &["evicted_by_force"]),
];

/// The maximum number of attempts to patch a node whose taints another client keeps changing.
const ATTEMPTS: usize = 5;

#[async_trait]
impl Module for KubeNode {
    signature!("kube_node", PARAMETERS);

    fn preview(&self, args: &Args) -> Vec<String> {
        let text = |name| args.text(name).ok().flatten().unwrap_or_default();
        let node = text("name");
        let look = format!("kubectl get --raw /api/v1/nodes/{node}");
        let change = match text("state").as_str() {
            "absent" => format!("kubectl delete node {node}"),
            "cordoned" | "present" | "uncordoned" => format!("kubectl patch node {node} -p …"),
            "drained" => format!("kubectl drain {node} --force --ignore-daemonsets …"),
            "evicted_by_force" => "kubectl delete --raw /api/v1/namespaces/…/pods/…".to_owned(),
            _ => return vec![look],
        };
        vec![look, change]
    }

    async fn run(&self, context: &Context, args: &Args) -> Result<Outcome, ModuleError> {
        let task = Task::new(context, args).await?;
        let state = args.required_text("state")?;
        fits(args, &state)?;
        if context.check
            && let Some(outcome) = task.blind(&state).await?
        {
            return Ok(outcome);
        }
        match state.as_str() {
            "absent" => task.remove().await,
            "cordoned" => task.converge(&WantedNode::cordoned()).await,
            "detached" => task.wait_detached().await,
            "drained" => task.drain().await,
            "evicted_by_force" => task.evict_by_force().await,
            "looked_up" => task.look_up().await,
            "present" => task.present().await,
            "ready" => task.wait_ready().await,
            "renewing" => task.wait_for_renewal().await,
            "uncordoned" => task.converge(&WantedNode::uncordoned()?).await,
            other => Err(wrong("state", format!("cannot be `{other}`"))),
        }
    }
}

fn fits(args: &Args, state: &str) -> Result<(), ModuleError> {
    for (name, states) in MEANT_FOR {
        let given = args.0.get(*name).is_some_and(|value| !value.is_null());
        if given && !states.contains(&state) {
            let states = states.join("`, `");
            return Err(wrong(name, format!("is for `state: {states}`, not for `{state}`")));
        }
    }
    Ok(())
}

struct Task<'a> {
    args: &'a Args,
    kubectl: Kubectl<'a>,
    name: String,
    check: bool,
}

impl<'a> Task<'a> {
    async fn new(context: &'a Context, args: &'a Args) -> Result<Self, ModuleError> {
        let name = node_name("name", &args.required_text("name")?)?;
        Ok(Self { args, kubectl: Kubectl::new(context, args).await?, name, check: context.check })
    }

    /// Returns a placeholder outcome if the API server is unavailable. This is for check mode, in which an earlier
    /// step that would have restored the API server has not run.
    async fn blind(&self, state: &str) -> Result<Option<Outcome>, ModuleError> {
        let Err(answer) = self.kubectl.node(&self.name).await? else { return Ok(None) };
        if !answer.passes() {
            return Err(answer.error(&format!("cannot inspect node `{}`", self.name)));
        }
        let text = "not known until the earlier steps have run";
        let outcome = Outcome::ok(format!("{text}: {answer}"));
        let looks = ["detached", "looked_up", "ready", "renewing"].contains(&state);
        let outcome = Outcome { changed: !looks, ..outcome };
        Ok(Some(if looks { nothing(outcome) } else { outcome }))
    }

    async fn node(&self) -> Result<Option<Node>, ModuleError> {
        let node = self.kubectl.node(&self.name).await?;
        node.map_err(|answer| answer.error(&format!("cannot inspect node `{}`", self.name)))
    }

    async fn must_node(&self) -> Result<Node, ModuleError> {
        self.node().await?.ok_or_else(|| {
            ModuleError::Failed(format!(
                "there is no node `{}` in the cluster: `kubectl get nodes` lists the nodes; \
                 a node's name may differ from its inventory host name (`kube_override_hostname`)",
                self.name
            ))
        })
    }

    async fn movable_pods(&self) -> Result<Vec<Pod>, ModuleError> {
        let pods = self.kubectl.pods(&self.name).await?;
        let pods = pods.map_err(|answer| {
            answer.error(&format!("cannot list the pods on node `{}`", self.name))
        })?;
        Ok(pods.into_iter().filter(Pod::moves).collect())
    }

    async fn look_up(&self) -> Result<Outcome, ModuleError> {
        let pods = self.movable_pods().await?;
        let Some(node) = self.node().await? else {
            let outcome = nothing(Outcome::ok("is not a node of the cluster"));
            return Ok(outcome.with("pods", told(&pods)));
        };
        let text = match node.ready() {
            Ok(()) => "is ready".to_owned(),
            Err(reason) => format!("is not ready: {reason}"),
        };
        Ok(describe(Outcome::ok(text), &node).with("pods", told(&pods)))
    }

    async fn present(&self) -> Result<Outcome, ModuleError> {
        let wanted = WantedNode::read(self.args)?;
        if wanted.is_empty() {
            return Err(wrong("state", "`present` needs `labels`, `annotations` or `taints`"));
        }
        self.converge(&wanted).await
    }

    /// Brings the node to the desired state. Retries if the node's taints change before the patch arrives.
    async fn converge(&self, wanted: &WantedNode) -> Result<Outcome, ModuleError> {
        let mut attempt = 1;
        loop {
            let Some(change) = wanted.change(&self.must_node().await?) else {
                return Ok(Outcome::ok("is already up to date"));
            };
            let mut outcome = Outcome::changed(&change.said);
            if self.kubectl.context.diff {
                outcome.diff.clone_from(&change.diff);
            }
            if self.check {
                outcome.msg = format!("would be changed: {}", outcome.msg);
                return Ok(outcome);
            }
            let Err(answer) = self.patch(&change).await? else { return Ok(outcome) };
            // The API server reports a failed JSON patch `test` operation like any other invalid request.
            let stale = change.taints.is_some() && matches!(answer, Answer::Other(_));
            if attempt == ATTEMPTS || !(stale || matches!(answer, Answer::Conflict(_))) {
                return Err(answer.error(&format!("cannot change node `{}`", self.name)));
            }
            attempt += 1;
        }
    }

    /// Sends the patches. The taints go first, because the node controller changes taints in response to a cordon.
    async fn patch(&self, change: &Change) -> Result<Result<(), Answer>, ModuleError> {
        for (kind, patch) in [("json", &change.taints), ("merge", &change.fields)] {
            let Some(patch) = patch.as_ref().map(Value::to_string) else { continue };
            let words = ["patch", "node", &self.name, "--type", kind, "-p", &patch, "-o", "name"];
            let output = self.kubectl.call(&words, rrecover_ssh::Input::Empty).await?;
            if !output.success() {
                return Ok(Err(Answer::of(&output)));
            }
        }
        Ok(Ok(()))
    }

    /// Parses a duration argument: seconds, or a Go duration as in Kubespray's `drain_timeout: 360s`.
    fn seconds(&self, name: &'static str, default: u64) -> Result<Duration, ModuleError> {
        let Some(text) = given(self.args, name)? else {
            return Ok(Duration::from_secs(default));
        };
        let text = text.trim();
        let plain = text.parse().ok().map(Duration::from_secs);
        plain.or_else(|| parse_go_duration(text)).ok_or_else(|| {
            wrong(
                name,
                format!("must be seconds, or a duration such as `90s` or `6m`, not `{text}`"),
            )
        })
    }

    fn retries(&self, default: u64) -> Result<u64, ModuleError> {
        Ok(whole_number(self.args, "retries")?.unwrap_or(default))
    }
}

/// Adds the result fields (for `register`) of a node that does not exist.
fn nothing(outcome: Outcome) -> Outcome {
    outcome.with("found", false).with("ready", false).with("pods", json!([]))
}

/// Adds the node's state to the result fields (for `register`).
fn describe(outcome: Outcome, node: &Node) -> Outcome {
    let addresses = node.addresses.iter();
    let addresses: Vec<Value> =
        addresses.map(|(kind, address)| json!({"type": kind, "address": address})).collect();
    outcome
        .with("found", true)
        .with("ready", node.ready().is_ok())
        .with("reason", node.ready().err().unwrap_or_default())
        .with("unschedulable", node.unschedulable)
        .with("uid", node.uid.clone())
        .with("addresses", addresses)
        .with("labels", node.labels.clone())
        .with("annotations", node.annotations.clone())
        .with("taints", node.taint_texts())
        .with("kubelet_version", node.kubelet_version.clone())
}

/// Formats pods for the result fields (for `register`).
fn told(pods: &[Pod]) -> Vec<Value> {
    pods.iter().map(Pod::told).collect()
}
