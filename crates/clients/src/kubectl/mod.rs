//! Runs kubectl on a control plane, for the steps that read or change Kubernetes objects (docs/decisions/0019).
//!
//! A read is one request, without discovery or a cache on the host. curl sends it, and kubectl repeats a failed one.

mod answer;
mod budget;
mod json;
mod node;
mod pod;

pub use answer::Answer;
pub use budget::Budget;
pub use json::{items, timestamp};
pub use node::{Node, Taint};
pub use pod::{Pod, labels};

use crate::etcdctl;
use crate::kube_layout::declared;
use jiff::Timestamp;
use rrecover_base::quote;
use rrecover_playbook::modules::args::wrong;
use rrecover_playbook::modules::host_script::HostScript;
use rrecover_playbook::modules::{Args, Context, ModuleError, Parameter};
use rrecover_probe::client_script;
use rrecover_shell::REQUEST;
use rrecover_ssh::{Input, Output};
use serde_json::Value;
use std::time::Duration;

/// Shell that defines the function `client`, which runs kubectl against the host's own API server. It follows
/// [`client_script`].
pub const CLIENT: &str = include_str!("client.sh");

/// The path of a cluster administrator's kubeconfig.
pub const KUBECONFIG: Parameter = Parameter::optional("kubeconfig");
/// The port of the host's API server.
pub const PORT: Parameter = Parameter::optional("kube_apiserver_port");
/// The directory that is searched first for binaries.
pub const BIN_DIR: Parameter = etcdctl::BIN_DIR;

/// The time limit for one kubectl call, a little longer than its `--request-timeout`.
const LIMIT: Duration = Duration::from_secs(30);

/// How much longer a script may run than the time limit of a kubectl call in it.
const SPARE: Duration = Duration::from_secs(30);

/// The polling interval.
pub const POLL: Duration = Duration::from_secs(3);

/// The client of one control-plane host, pointed at that host's API server.
pub struct Kubectl<'a> {
    pub context: &'a Context,
    client: HostScript,
}

/// A response of the API server, with the time of the request.
#[derive(Debug, Clone)]
pub struct Seen {
    /// The time on the API server's host, whose clock also sets the timestamps of objects.
    pub at: Timestamp,
    pub value: Value,
}

impl<'a> Kubectl<'a> {
    /// Creates a client from the task's arguments and the host's layout.
    pub async fn new(context: &'a Context, args: &Args) -> Result<Self, ModuleError> {
        let unit = etcdctl::paths(context, args).map_or_default(|paths| paths.unit);
        let start = client_script(
            &*context.connection,
            context.run_as.clone(),
            &*declared(context, args)?,
            &unit,
        )
        .await?;
        Ok(Self { context, client: HostScript::default().then(&start) })
    }

    /// Returns a script in which `body` can call the shell function `client`. Each call may take `limit`.
    pub fn with_client(&self, body: &str, limit: Duration) -> HostScript {
        let script = self.client.clone().set("limit", &limit.as_secs().to_string());
        script.then(CLIENT).then(body)
    }

    /// Runs a script that can call `client`. Each call may take `limit`.
    pub async fn script(
        &self,
        body: &str,
        stdin: Input,
        limit: Duration,
    ) -> Result<Output, ModuleError> {
        let deadline = self.context.deadline.max(limit + SPARE);
        self.with_client(body, limit).output_with(self.context, stdin, deadline).await
    }

    /// Runs one kubectl command and returns its output, even if it fails.
    pub async fn call(&self, words: &[&str], stdin: Input) -> Result<Output, ModuleError> {
        self.script(&format!("client {}\n", quoted(words)), stdin, LIMIT).await
    }

    /// Gets an API path. The inner `Err` is kubectl's error.
    pub async fn get(&self, path: &str) -> Result<Result<Seen, Answer>, ModuleError> {
        let body = format!(
            "{REQUEST}read_identity\ndate -u +%s\n\
             if body=$(request 5 {0} -f); then printf '%s\\n' \"$body\"; else client get --raw {0}; fi\n",
            quote(path)
        );
        let output = self.script(&body, Input::Empty, LIMIT).await?;
        if !output.success() {
            return Ok(Err(Answer::of(&output)));
        }
        let text = output.stdout_text();
        Seen::read(path, &text).map(Ok).map_err(ModuleError::Failed)
    }

    /// Gets the first of these paths that the API server serves.
    pub async fn get_either(&self, paths: &[&str]) -> Result<Result<Seen, Answer>, ModuleError> {
        let mut answer = Err(Answer::NotFound(String::new()));
        for path in paths {
            answer = self.get(path).await?;
            if !matches!(answer, Err(Answer::NotFound(_))) {
                break;
            }
        }
        Ok(answer)
    }

    /// Replaces an object. Fails if its resource version or UID is not the current one.
    pub async fn put(&self, path: &str, object: &Value) -> Result<Result<(), Answer>, ModuleError> {
        let input = Input::Bytes(object.to_string().into());
        let output = self.call(&["replace", "--raw", path, "-f", "-"], input).await?;
        Ok(if output.success() { Ok(()) } else { Err(Answer::of(&output)) })
    }

    /// Returns the node with this name, or `None` if it does not exist.
    pub async fn node(&self, name: &str) -> Result<Result<Option<Node>, Answer>, ModuleError> {
        let seen = match self.get(&format!("/api/v1/nodes/{name}")).await? {
            Ok(seen) => seen,
            Err(Answer::NotFound(_)) => return Ok(Ok(None)),
            Err(answer) => return Ok(Err(answer)),
        };
        let lease =
            format!("/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/{name}");
        let lease = match self.get(&lease).await? {
            Ok(lease) => lease.value,
            Err(Answer::NotFound(_)) => Value::Null,
            Err(answer) => return Ok(Err(answer)),
        };
        Node::read(&seen, &lease).map(|node| Ok(Some(node))).map_err(ModuleError::Failed)
    }

    /// Returns the pods that are bound to a node, even if the node no longer exists.
    pub async fn pods(&self, node: &str) -> Result<Result<Vec<Pod>, Answer>, ModuleError> {
        let path = format!("/api/v1/pods?fieldSelector=spec.nodeName%3D{node}");
        Ok(match self.get(&path).await? {
            Ok(seen) => Ok(Pod::list(&seen.value).map_err(ModuleError::Failed)?),
            Err(answer) => Err(answer),
        })
    }

    /// Returns the pod disruption budgets of all namespaces.
    pub async fn budgets(&self) -> Result<Result<Vec<Budget>, Answer>, ModuleError> {
        // `policy/v1` exists since Kubernetes 1.21, and `policy/v1beta1` was removed in 1.25.
        let paths =
            ["/apis/policy/v1/poddisruptionbudgets", "/apis/policy/v1beta1/poddisruptionbudgets"];
        Ok(match self.get_either(&paths).await? {
            Ok(seen) => Ok(Budget::list(&seen.value).map_err(ModuleError::Failed)?),
            Err(answer) => Err(answer),
        })
    }

    /// Returns the API server's major and minor version.
    pub async fn version(&self) -> Result<Result<(u64, u64), Answer>, ModuleError> {
        Ok(match self.get("/version").await? {
            Ok(seen) => Ok(json::version(&seen.value).map_err(ModuleError::Failed)?),
            Err(answer) => Err(answer),
        })
    }
}

impl Seen {
    /// Parses the output of `date` on the first line, followed by the JSON response.
    fn read(path: &str, text: &str) -> Result<Self, String> {
        let (clock, rest) = text.split_once('\n').unwrap_or((text, ""));
        let seconds: Option<i64> = clock.trim().parse().ok();
        let at = seconds.and_then(|seconds| Timestamp::from_second(seconds).ok());
        let at = at.ok_or_else(|| format!("`date -u +%s` printed `{}`", clock.trim()))?;
        let value = json::document(rest);
        let value = value.ok_or_else(|| format!("`kubectl get --raw {path}` printed no JSON"))?;
        Ok(Self { at, value })
    }
}

/// Joins words into a shell command line.
pub fn quoted(words: &[impl AsRef<str>]) -> String {
    words.iter().map(|word| quote(word.as_ref())).collect::<Vec<_>>().join(" ")
}

/// Validates a node name, so that it is safe to use in paths and commands.
pub fn node_name(argument: &str, name: &str) -> Result<String, ModuleError> {
    let label = |part: &str| {
        let plain = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit();
        part.bytes().next().is_some_and(plain)
            && part.bytes().last().is_some_and(plain)
            && part.bytes().all(|b| plain(b) || b == b'-')
    };
    if name.len() <= 253 && name.split('.').all(label) {
        return Ok(name.to_owned());
    }
    Err(wrong(argument, format!("must be the name of a node in Kubernetes, not `{name}`")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_named_as_kubernetes_allows() {
        for good in ["node1", "n", "w-1.example.org", "10-0-0-1"] {
            assert_eq!(node_name("name", good).unwrap(), good);
        }
        for bad in ["", "Node1", "-n", "n-", "a..b", "a/b", "a b", "*", "--all", "n\n"] {
            assert!(node_name("name", bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn the_clock_stands_before_the_answer_and_warnings_may_too() {
        let seen = Seen::read("/x", "1700000000\nWarning: old\n{\"a\": 1}\n").unwrap();
        assert_eq!((seen.at.as_second(), &seen.value["a"]), (1_700_000_000, &Value::from(1)));
        assert!(Seen::read("/x", "1700000000\n").unwrap_err().contains("no JSON"));
        assert!(Seen::read("/x", "{}").unwrap_err().contains("date"));
    }
}
