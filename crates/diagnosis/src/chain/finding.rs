//! Defines the links of the chain, and the result of checking one.

use crate::kube_view::NodeVerdict;
use crate::remedy::Remedy;
use rrecover_state::repair::HostRepair;
use serde::{Serialize, Serializer};

/// One thing that a working Kubernetes API depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Link {
    /// The host is reachable over SSH, and is a node.
    Access,
    /// The host has not become another cluster.
    Identity,
    /// The disks that the host is configured with are mounted.
    Mounts,
    /// The host has the IP addresses that etcd listens on.
    Address,
    Hostname,
    Clock,
    Disks,
    /// The host has the memory for its static pods.
    Memory,
    Certificates,
    /// The host has the same CAs and keys as the other control planes.
    Shared,
    Runtime,
    Kubelet,
    /// The kubelet's limit leaves room for pods.
    Capacity,
    /// A server that runs accepts connections.
    Ports,
    /// The API servers allow the cluster's components their work.
    Authorization,
    /// A static pod accepts the kubelet's probes.
    Probes(Pod),
    /// A server's SQLite database.
    Database,
    /// The unit that runs the whole control plane.
    Server,
    /// The pod's manifest, and the files that it names.
    Manifest(Pod),
    /// An etcd member that does not depend on the kubelet.
    EtcdUnit,
    /// An etcd member in a static pod.
    EtcdPod,
    Quorum,
    /// etcd's disks keep up.
    Latency,
    /// A pod's connection: to etcd for the API server, and to the API for a controller.
    Edge(Pod),
    ApiServer,
    /// No static pod that works at the moment is killed again and again.
    Restarts,
    /// The API serves this cluster's objects, and not those of an empty one.
    Objects,
    /// A node may join, and renew its certificate.
    Joining,
    AdminKubeconfig,
    /// The kubelet's connection to the API.
    Endpoint,
    /// A write passes admission.
    Admission,
    /// The API servers keep up with their requests.
    Load,
    Controller(Pod),
    /// The controller manager is configured to run the controllers that pods need.
    Enabled,
    /// A static pod, or else the kubelet, runs with its present files.
    Stale(Option<Pod>),
    /// The controller manager and the scheduler renew their leader leases.
    Leases,
    Node,
    /// The Node of a control plane has that role.
    Role,
    /// A node evicts no pods.
    Pressure,
    /// A node starts the pods that it is given.
    Starting,
    /// No workload waits for its controller.
    Workloads,
    /// No pod waits for the scheduler.
    Scheduling,
    /// Some node takes new pods.
    Room,
    /// The Service `kubernetes` leads to the API servers.
    Service,
    /// The pod network, DNS and aggregated APIs.
    Addons,
    /// The pod of a new Deployment runs.
    Canary,
}

impl Link {
    /// Returns the link's name in JSON.
    fn name(self) -> &'static str {
        match self {
            Self::Access => "access",
            Self::Address => "address",
            Self::Hostname => "hostname",
            Self::Clock => "clock",
            Self::Mounts | Self::Disks => "disks",
            Self::Memory => "memory",
            Self::Restarts => "restarts",
            Self::Certificates => "certificates",
            Self::Runtime => "runtime",
            Self::Kubelet => "kubelet",
            Self::Database => "database",
            Self::Server => "server",
            Self::Manifest(_) => "manifests",
            Self::EtcdUnit | Self::EtcdPod => "etcd",
            Self::Quorum => "quorum",
            Self::ApiServer => "api_server",
            Self::Objects => "objects",
            Self::AdminKubeconfig | Self::Endpoint | Self::Edge(_) => "endpoint",
            Self::Admission => "admission",
            Self::Controller(_) | Self::Leases | Self::Enabled | Self::Workloads => "controllers",
            Self::Capacity | Self::Pressure | Self::Starting | Self::Scheduling | Self::Room => {
                "pods"
            }
            Self::Ports => "ports",
            Self::Authorization => "authorization",
            Self::Probes(_) => "probes",
            Self::Latency | Self::Load => "load",
            Self::Joining => "joining",
            Self::Service => "service",
            Self::Canary => "canary",
            Self::Node | Self::Role => "node",
            Self::Identity => "identity",
            Self::Shared => "shared",
            Self::Stale(_) => "stale",
            Self::Addons => "addons",
        }
    }

    /// Whether nothing else about a host can be trusted while this link is broken.
    pub(super) fn explains_all(self) -> bool {
        matches!(self, Self::Identity | Self::Mounts)
    }

    /// Whether etcd's own diagnosis describes this link, and advises on it.
    pub fn is_etcd(self) -> bool {
        matches!(self, Self::EtcdUnit | Self::EtcdPod | Self::Quorum)
    }
}

impl Serialize for Link {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// A static pod of the control plane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pod {
    Etcd,
    ApiServer,
    ControllerManager,
    Scheduler,
}

impl Pod {
    pub const ALL: [Self; 4] =
        [Self::Etcd, Self::ApiServer, Self::ControllerManager, Self::Scheduler];

    /// Returns the name of the pod's process, which the kernel truncates to 15 characters.
    pub(super) fn process(self) -> &'static str {
        self.name().trim_end_matches("-manager")
    }

    /// Returns the name of the pod, its container and its binary.
    pub fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::ApiServer => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Scheduler => "kube-scheduler",
        }
    }
}

/// The state of a link that does not hold.
pub(super) enum State {
    Broken(Box<Fault>),
    /// Holds the reason.
    NotChecked(String),
}

/// A component whose settings may have caused a fault.
#[derive(Debug, Clone)]
pub(super) struct Suspect {
    pub(super) host: String,
    /// `None` for the kubelet.
    pub(super) pod: Option<Pod>,
    /// Parts of the names of the settings that would cause the fault.
    pub(super) settings: &'static [&'static str],
    pub(super) suspicion: Suspicion,
}

/// Which edits of a suspect count, besides those that the fault names or quotes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Suspicion {
    /// No others.
    Named,
    /// All, unless the process has run with them: it exits, or does not start.
    Failing,
    /// All, unless the cluster has worked with them: the process runs, but does not do its job.
    Survived,
}

impl Suspect {
    pub(super) fn named(host: &str, pod: Option<Pod>, settings: &'static [&'static str]) -> Self {
        Self { host: host.to_owned(), pod, settings, suspicion: Suspicion::Named }
    }

    pub(super) fn failing(host: &str, pod: Option<Pod>) -> Self {
        Self { suspicion: Suspicion::Failing, ..Self::named(host, pod, &[]) }
    }
}

/// Describes a broken link.
///
/// `summary` and `remedy` are templates, so that hosts with the same fault share one sentence. `WHO` stands for the
/// hosts, `ARE` for the verb, and `HOSTS` and `NODES` for their names in a command.
#[derive(Debug, Clone, Default)]
pub(super) struct Fault {
    pub(super) summary: String,
    pub(super) evidence: Vec<String>,
    pub(super) remedy: Remedy,
    /// What happened on the host that may have broken the link.
    pub(super) changes: Vec<String>,
    /// The components to compare with their references.
    pub(super) suspects: Vec<Suspect>,
    /// The state that the fault gives the node; `None` if the node itself may be healthy.
    pub(super) verdict: Option<NodeVerdict>,
    /// Whether the evidence shows a cause of its own, whatever else is broken.
    pub(super) independent: bool,
    /// Whether the cluster is unusable because of this fault, even if API servers are ready.
    pub(super) fatal: bool,
    /// Whether `recover-control-plane` repairs the fault when it starts etcd.
    pub(super) repaired_by_start: bool,
    /// The changes with which `recover-control-plane` would repair the fault.
    pub(super) repairs: Vec<HostRepair>,
    /// The damaged file. Other links of the host that need the same file are consequences.
    pub(super) file: Option<String>,
    /// The address and port that the process cannot bind; no address stands for all.
    pub(super) socket: Option<(Option<std::net::IpAddr>, u16)>,
    /// Another host that the link depends on.
    pub(super) via: Option<String>,
}

impl Fault {
    pub(super) fn new(summary: impl Into<String>, remedy: impl Into<Remedy>) -> Self {
        Self { summary: summary.into(), remedy: remedy.into(), ..Self::default() }
    }

    pub(super) fn seen(mut self, evidence: impl IntoIterator<Item = String>) -> Self {
        self.evidence.extend(evidence);
        self
    }

    pub(super) fn verdict(self, verdict: NodeVerdict) -> Self {
        Self { verdict: Some(verdict), ..self }
    }
}

impl From<Fault> for State {
    fn from(fault: Fault) -> Self {
        Self::Broken(Box::new(fault))
    }
}

/// Returns a remedy that runs `command` on the hosts of a fault.
pub(super) fn on_hosts(what: &str, command: &str) -> Remedy {
    Remedy::from(what).by(format!("rrecover exec -b HOSTS -- {command}"))
}
