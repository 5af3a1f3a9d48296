//! What was seen of Kubernetes on one host. Nothing is derived: that is `judge`'s work.

use super::super::unit::Unit;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

/// Kubernetes on one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeHost {
    /// The Kubernetes node that its kubelet is, by the kubelet's own certificate; `None` when it
    /// has none.
    pub node: Option<String>,
    /// The processor's architecture, as `uname -m` has it.
    #[serde(default)]
    pub machine: String,
    /// Whether a run was cut off while it made this host from a backup.
    #[serde(default)]
    pub rebuilding: bool,
    /// Whether a run was cut off while it made this host a node, maybe after it had become one.
    #[serde(default)]
    pub joining: bool,
    /// The kubelet's service.
    pub kubelet: Unit,
    /// The container runtime's service, `containerd active`; `None` when there is none.
    pub runtime: Option<(String, Unit)>,
    /// The file systems that Kubernetes and etcd write to.
    pub disks: Vec<Disk>,
    /// Static pods by the name of their manifest's file without its ending.
    pub manifests: IndexMap<String, Manifest>,
    /// Processes of the control plane, the proxy and kubeadm that run, by name, and when each started, in
    /// seconds since 1970.
    pub processes: IndexMap<String, i64>,
    /// How often each static pod's container was started again, and its last words.
    pub logs: IndexMap<String, PodLog>,
    /// Certificates on disk, none of their keys.
    pub certificates: Vec<Certificate>,
    /// What the API server of this very host answers; `None` where there is none by its manifests.
    pub api: Option<Result<ApiView, String>>,
    /// The API servers' addresses `host:port` and whether a connection from this host opens.
    pub reaches: IndexMap<String, Result<(), String>>,
    /// The `host:port` behind which the local API proxy looks for API servers.
    pub proxy_upstreams: Option<Vec<String>>,
    /// The API server that the kubelet speaks to.
    pub kubelet_server: Option<String>,
    /// The URL of the API server that each kubeconfig leads to, by its path.
    #[serde(default)]
    pub kubeconfigs: IndexMap<String, String>,
    /// Versions of the programs that are there: `kubelet`, `kubeadm`, `kubectl`.
    pub tools: IndexMap<String, String>,
    /// The paths of those binaries.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub binaries: IndexMap<String, String>,
    /// The version of its API server, by the manifest; empty where that doesn't say it.
    #[serde(default)]
    pub api_server_version: String,
    /// The clients of container runtimes that are there, of `crictl`, `nerdctl`, `ctr`, `docker`.
    pub runtime_clients: Vec<String>,
    /// What a control plane should have if another one has it: `k8s-certs-renew.timer`, and the names of its API server's
    /// arguments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub features: Vec<String>,
}

/// How far a process' start and a file's time may be from the truth together, in seconds.
pub(super) const ROUNDED: i64 = 2;

/// What keeps a copy of the cluster's state. The kernel keeps fifteen letters of a name.
const KEEP_STATE: [&str; 3] = ["kube-apiserver", "kube-controller", "kube-scheduler"];

impl KubeHost {
    /// Whether its kubelet was ever made a node: it has a certificate then, and knows its API server.
    pub fn is_node(&self) -> bool {
        self.node.is_some() || self.kubelet_server.is_some()
    }

    /// Whether nothing of a node is there: not even what a join that was cut off leaves.
    pub fn is_fresh(&self) -> bool {
        let runs = matches!(self.kubelet, Unit::Active | Unit::Activating);
        !runs && !self.is_node() && self.manifests.is_empty()
    }

    /// Whether a part of its control plane runs since before this time, and knows what was then.
    pub fn knows_from_before(&self, time: i64) -> bool {
        let started = KEEP_STATE.iter().filter_map(|name| self.processes.get(*name));
        started.min().is_some_and(|started| started + ROUNDED < time)
    }
}

/// One file system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disk {
    /// Where it is mounted.
    pub mount: String,
    /// Its size in bytes.
    pub size_bytes: u64,
    /// What is free of it, in bytes.
    pub free_bytes: u64,
    /// How many of its inodes are used, in percent; `None` where it has no fixed number of them.
    pub inodes_used_percent: Option<u8>,
}

/// A static pod's manifest.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// `--etcd-servers`.
    pub etcd_servers: Vec<String>,
    /// `--etcd-servers-overrides`, as it is written: `/events#URL;URL`.
    #[serde(default)]
    pub etcd_overrides: String,
}

/// The log of a static pod's container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodLog {
    /// How often the container was started after its first time.
    pub restarts: u32,
    /// Its last lines.
    pub tail: Vec<String>,
}

/// One certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The file it is in.
    pub path: String,
    /// Its subject's common name.
    pub common_name: String,
    /// That of the authority that has signed it.
    #[serde(default)]
    pub issued_by: String,
    /// When it begins to hold, in seconds since 1970.
    pub not_before: i64,
    /// When it ends, in seconds since 1970.
    pub not_after: i64,
    /// When its file was written, in seconds since 1970.
    pub written: i64,
    /// Whether its key lies beside it: an authority can sign there.
    pub has_key: bool,
}

/// What an API server answers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiView {
    /// The checks of `/readyz` that fail; empty when it is ready.
    pub failing: Vec<String>,
    /// The UID of the namespace `kube-system`: the cluster's identity.
    pub cluster_uid: Option<String>,
    /// The nodes; `None` when it would not say.
    pub nodes: Option<Vec<NodeView>>,
    /// How many certificate signing requests wait for an answer.
    pub pending_csrs: Option<usize>,
    /// What applications need besides; `None` when it would not say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub components: Option<Components>,
}

/// The pod network, kube-proxy, DNS, aggregated APIs, the scheduler and the controller manager.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Components {
    /// Those that do not work.
    pub outages: Vec<Outage>,
    /// Objects that name an API server, each with its URL or host.
    pub api_clients: Vec<(String, String)>,
    /// Why the API server did not list them. The other fields are empty then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) unchecked: Option<String>,
}

/// A component that does not work.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Outage {
    /// Which one: `DaemonSet kube-system/kube-proxy on node3`.
    pub name: String,
    /// The rest of a sentence about it: `is not ready`.
    pub reason: String,
    /// Since when, in seconds since 1970, if the cluster has recorded that.
    pub since: Option<i64>,
}

/// A Node object.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeView {
    /// Its name.
    pub name: String,
    /// Its UID.
    pub uid: String,
    /// The status of its condition `Ready`: `True`, `False` or `Unknown`.
    pub ready: String,
    /// Why it is not ready, the API's words.
    pub message: String,
    /// Whether it is cordoned.
    pub unschedulable: bool,
    /// Whether it carries a control plane's label, the old one or the new one.
    pub control_plane: bool,
    /// The version of its kubelet.
    #[serde(default)]
    pub kubelet_version: String,
    /// Its `InternalIP` addresses.
    pub addresses: Vec<String>,
}
