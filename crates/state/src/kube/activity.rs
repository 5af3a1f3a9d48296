//! Defines what an API server shows of the work that its cluster does. A part that is `None` is unknown.

use super::permissions::{PERMISSIONS, Permission};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

/// The evidence that the cluster does its work.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Activity {
    /// The workloads and pods that wait for the cluster, and not for something of their own.
    pub waiting: Option<Vec<Waiting>>,
    /// The permissions that the cluster's components lack.
    pub denied: Option<Vec<Denial>>,
    /// The Service `kubernetes`, through which pods reach the API.
    pub service: Option<ApiService>,
    /// The priority levels in which the API server has rejected requests, and has more waiting.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub overloaded: Vec<String>,
}

impl Activity {
    /// Returns that of a cluster in which nothing waits, and nothing is denied.
    pub fn undisturbed() -> Self {
        Self {
            waiting: Some(Vec::new()),
            denied: Some(Vec::new()),
            service: Some(ApiService::default()),
            overloaded: Vec::new(),
        }
    }
}

/// An object that has waited for longer than a working cluster takes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiting {
    /// Its kind, namespace and name: `Deployment default/web`.
    pub object: String,
    pub awaited: Awaited,
    pub seconds: i64,
    /// The node of a pod that is scheduled.
    pub node: Option<String>,
    /// What the scheduler or the kubelet says, redacted.
    pub message: Option<String>,
}

/// What an object waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Awaited {
    /// Its controller has never acted on it.
    Controller,
    /// The scheduler has never looked at it.
    Scheduler,
    /// Each node has a taint that it does not tolerate.
    Node,
    /// Its kubelet has never reported on it.
    Kubelet,
    /// Its kubelet fails to give it a sandbox, a network or its token.
    Sandbox,
}

impl Waiting {
    /// Says what the object waits for, and since when.
    pub fn describe(&self) -> String {
        let Self { object, seconds, .. } = self;
        let node = self.node.as_deref().unwrap_or_default();
        let awaited = match self.awaited {
            Awaited::Controller => "its controller".to_owned(),
            Awaited::Scheduler => "the scheduler".to_owned(),
            Awaited::Node => "a node".to_owned(),
            Awaited::Kubelet => format!("the kubelet of {node}"),
            Awaited::Sandbox => format!("its start on {node}"),
        };
        let message = self.message.as_ref().map_or_default(|it| format!(": {it}"));
        format!("{object} has waited {seconds} s for {awaited}{message}")
    }
}

/// A request that the API server would refuse.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Denial {
    /// What [`Permission::describe`] returns.
    pub request: String,
    /// Whether the ClusterRoleBinding that should allow it exists.
    pub has_binding: Option<bool>,
}

impl Denial {
    /// Returns the permission that is lacking.
    pub fn permission(&self) -> Option<&'static Permission> {
        PERMISSIONS.iter().find(|it| it.describe() == self.request)
    }
}

/// The Service `kubernetes`. Addresses are `host:port`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ApiService {
    /// The addresses that the API servers advertise.
    pub endpoints: Vec<String>,
    /// The error for each of those that is no node's address, and at which the host gets no connection.
    pub unreachable: IndexMap<String, String>,
    /// The Service's own address with the same error. It is tried only if the cluster has kube-proxy.
    pub unrouted: Option<(String, String)>,
}

/// The result of a canary: a Deployment that is created to see whether its pod runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Canary {
    /// Holds the node on which the pod ran.
    Ran(String),
    /// Holds the reason, such as a policy that forbids the pod.
    NotChecked(String),
    /// Holds what it waited for in vain.
    Failed(Waiting),
}

impl Canary {
    /// Announces it in a plan.
    pub const PLANNED: &str =
        "a canary Deployment is created in the namespace `default`, and deleted";
}
