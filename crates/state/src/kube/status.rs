//! Defines the raw Kubernetes probe results of one host. `kube_view` draws the conclusions.

use super::activity::Activity;
use super::facts::NodeFacts;
use super::layout::KubeLayout;
use super::manifest::PodManifest;
use crate::unit::Unit;
use crate::url::{host_of, is_local};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

/// The probed Kubernetes state of one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeHost {
    /// The node name in the kubelet's client certificate; `None` if there is no certificate.
    pub node: Option<String>,
    /// The CPU architecture, as `uname -m` prints it.
    #[serde(default)]
    pub machine: String,
    /// Whether a run was interrupted while rebuilding this host from a backup.
    #[serde(default)]
    pub rebuilding: bool,
    /// Whether a run was interrupted while joining this host, possibly after the join itself had succeeded.
    #[serde(default)]
    pub joining: bool,
    /// The state of the kubelet's service.
    pub kubelet: Unit,
    /// The name and state of the container runtime's service; `None` if there is none.
    pub runtime: Option<(String, Unit)>,
    /// The file systems that Kubernetes and etcd write to.
    pub disks: Vec<FileSystem>,
    /// Static pod manifests, by file name without extension.
    pub manifests: IndexMap<String, Manifest>,
    /// Running control plane, proxy and kubeadm processes by name, with their start times in Unix seconds.
    pub processes: IndexMap<String, i64>,
    /// The restart count and the last log lines of each static pod's container.
    pub logs: IndexMap<String, PodLog>,
    /// The certificates on disk, without their keys.
    pub certificates: Vec<Certificate>,
    /// The response of this host's own API server; `None` if the host has no manifest for one.
    pub api: Option<Result<ApiView, String>>,
    /// The result of connecting from this host to each API server, by `host:port`.
    pub reaches: IndexMap<String, Result<(), String>>,
    /// The upstream API servers (`host:port`) of the local API proxy.
    pub proxy_upstreams: Option<Vec<String>>,
    /// All lists of API servers of that proxy. `upstreams::keep_own` finds the cluster's.
    #[serde(skip)]
    pub upstreams: Option<Upstreams>,
    /// The API server that the kubelet connects to.
    pub kubelet_server: Option<String>,
    /// The API server URL in each kubeconfig, by the kubeconfig's path.
    #[serde(default)]
    pub kubeconfigs: IndexMap<String, String>,
    /// The versions of the installed binaries: `kubelet`, `kubeadm`, `kubectl`.
    pub tools: IndexMap<String, String>,
    /// The paths of the binaries in `tools`.
    #[serde(default, skip_serializing_if = "IndexMap::is_empty")]
    pub binaries: IndexMap<String, String>,
    /// The API server version from the manifest; empty if the manifest does not show it.
    #[serde(default)]
    pub api_server_version: String,
    /// The installed container runtime clients, out of `crictl`, `nerdctl`, `ctr` and `docker`.
    pub runtime_clients: Vec<String>,
    /// Features that should be the same on all control planes: `k8s-certs-renew.timer` and the API server's flag names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub features: Vec<String>,
    /// The facts that explain why the kubelet or a static pod fails.
    #[serde(default, skip_serializing_if = "NodeFacts::is_empty")]
    pub facts: Box<NodeFacts>,
    /// Where Kubernetes is on the host.
    #[serde(default = "KubeLayout::usual", skip_serializing_if = "KubeLayout::is_usual")]
    pub layout: Box<KubeLayout>,
}

/// The tolerance for comparing a process start time with a file time, in seconds. Both times are rounded.
pub const ROUNDED: i64 = 2;

/// The backends of a proxy or load balancer that have the API servers' port.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Upstreams {
    /// Each list of `host:port`.
    pub lists: Vec<Vec<String>>,
    /// Whether systemd runs it. A static pod is part of the cluster.
    pub is_service: bool,
}

/// The processes that cache cluster state. Names are truncated to 15 characters, as in the kernel.
const KEEP_STATE: [&str; 3] = ["kube-apiserver", "kube-controller", "kube-scheduler"];

impl KubeHost {
    /// Whether the kubelet has ever joined a cluster: it has a certificate or a configured API server.
    pub fn is_node(&self) -> bool {
        self.node.is_some() || self.kubelet_server.is_some()
    }

    /// Whether its API server uses only an etcd on other hosts, and it has no manifest of one. A data directory is
    /// then what a former member has left.
    pub fn uses_remote_etcd(&self) -> bool {
        let is_own = |url: &String| {
            is_local(url) || self.facts.system.addresses.iter().any(|it| it == host_of(url))
        };
        let servers = self.manifests.get("kube-apiserver").map_or(&[][..], |it| &it.etcd_servers);
        !servers.is_empty() && !servers.iter().any(is_own) && !self.manifests.contains_key("etcd")
    }

    /// Whether the host has no trace of a node, not even the leftovers of an interrupted join.
    pub fn is_fresh(&self) -> bool {
        let runs = matches!(self.kubelet, Unit::Active | Unit::Activating);
        !runs && !self.is_node() && self.manifests.is_empty()
    }

    /// Whether a control plane process started before `time`, and so may have cached the earlier state.
    pub fn knows_from_before(&self, time: i64) -> bool {
        let started = KEEP_STATE.iter().filter_map(|name| self.processes.get(*name));
        started.min().is_some_and(|started| started + ROUNDED < time)
    }
}

/// One file system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileSystem {
    /// The mount point.
    pub mount: String,
    /// The file system's size in bytes.
    pub size_bytes: u64,
    /// The file system's free space in bytes.
    pub free_bytes: u64,
    /// Inode usage in percent; `None` if the file system has no fixed number of inodes.
    pub inodes_used_percent: Option<u8>,
}

/// A static pod's manifest.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// The URLs in the API server's `--etcd-servers` flag.
    pub etcd_servers: Vec<String>,
    /// The unparsed value of the API server's `--etcd-servers-overrides` flag: `/events#URL;URL`.
    #[serde(default)]
    pub etcd_overrides: String,
}

impl Manifest {
    /// Returns the name and summary of a file in the manifest directory; `None` if it is not named like a manifest.
    pub fn of(pod: &PodManifest) -> Option<(String, Self)> {
        // Some distributions append `-pod` to the name.
        let stem = pod.stem()?.trim_end_matches("-pod");
        let flag = |name: &str| pod.flags.get(name).cloned().unwrap_or_default();
        let etcd_servers = flag("etcd-servers").split_terminator(',').map(str::to_owned).collect();
        let name = if pod.flags.is_empty() { stem } else { &pod.name };
        Some((
            name.to_owned(),
            Self { etcd_servers, etcd_overrides: flag("etcd-servers-overrides") },
        ))
    }
}

/// The log of a static pod's container.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodLog {
    /// The container's restart count.
    pub restarts: u32,
    /// The last lines of the container's log.
    pub tail: Vec<String>,
}

/// One certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The path of the file that contains the certificate.
    pub path: String,
    /// The common name of the certificate's subject.
    pub common_name: String,
    /// The common name of the certificate's issuer.
    #[serde(default)]
    pub issued_by: String,
    /// When the certificate becomes valid, in seconds since 1970.
    pub not_before: i64,
    /// When the certificate expires, in seconds since 1970.
    pub not_after: i64,
    /// When the certificate file was last written, in seconds since 1970.
    pub written: i64,
    /// Whether the private key is stored next to the certificate. For a CA, this means that the host can sign.
    pub has_key: bool,
    /// For a CA, the start of its public key's SHA-256, hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<String>,
}

/// The cluster state as one API server reports it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiView {
    /// The `/readyz` checks that fail; empty if the API server is ready.
    pub failing: Vec<String>,
    /// The UID of the namespace `kube-system`: the cluster's identity.
    pub cluster_uid: Option<String>,
    /// The nodes; `None` if listing them failed.
    pub nodes: Option<Vec<NodeView>>,
    /// The number of pending certificate signing requests.
    pub pending_csrs: Option<usize>,
    /// The state of the components that workloads need, such as DNS; `None` if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub components: Option<Components>,
    /// The evidence that the cluster does its work.
    #[serde(default)]
    pub activity: Activity,
}

/// The state of the pod network, kube-proxy, DNS, aggregated APIs, the scheduler and the controller manager.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Components {
    /// The components that are not working.
    pub outages: Vec<Outage>,
    /// The Kubernetes objects that refer to an API server, as (object, URL or host of the API server).
    pub api_clients: Vec<(String, String)>,
    /// The error, if the components could not be listed. The other fields are then empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchecked: Option<String>,
    /// Whether `kube-system` has neither a Deployment nor the ConfigMap `kubeadm-config`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub bare: bool,
}

/// A component that does not work.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    /// The component, such as `DaemonSet kube-system/kube-proxy on node3`.
    pub name: String,
    /// The problem, phrased to follow the name: `is not ready`.
    pub reason: String,
    /// The start of the outage in seconds since 1970, if the cluster recorded it.
    pub since: Option<i64>,
}

/// A Node object.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeView {
    /// The node's name.
    pub name: String,
    /// The node's UID.
    pub uid: String,
    /// The status of the node's `Ready` condition: `True`, `False` or `Unknown`.
    pub ready: String,
    /// The API's message about why the node is not ready.
    pub message: String,
    /// Whether the node is cordoned.
    pub unschedulable: bool,
    /// Whether the node has the control plane role label, under the label's old or new name.
    pub control_plane: bool,
    /// Whether the node has the taint that keeps workloads off control planes.
    #[serde(skip)]
    pub tainted: bool,
    /// The conditions that keep new pods off the node, such as `DiskPressure`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pressures: Vec<String>,
    /// The keys of the other taints that do so, apart from those that Kubernetes sets for a condition or a cordon.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub taints: Vec<String>,
    /// The node's kubelet version.
    #[serde(default)]
    pub kubelet_version: String,
    /// The node's `InternalIP` addresses.
    pub addresses: Vec<String>,
}
