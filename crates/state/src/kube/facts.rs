//! Defines what the probe reads about the things that a node's kubelet and static pods depend on.
//!
//! Text from logs and manifests is already redacted, except in the fields that are never serialized.

use super::adapt::file_name;
use super::manifest::PodManifest;
use super::service::{Exit, Service};
use crate::kube::endpoint::EndpointFacts;
use crate::kube::firewall::Firewall;
use crate::kube::last_ran::{Container, Evidence, File};
use crate::kube::own_state::{RuntimeDatabase, StateFile, Stops};
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// The damage of a file that does not exist.
pub const MISSING: &str = "is missing";
/// Follows the name of a static pod that its kubelet has rejected, in [`PodFacts::kubelet_errors`].
pub const NOT_ADMITTED: &str = "is not admitted";
/// The damage of a file without content.
pub const EMPTY: &str = "is empty";
/// The damage of a binary whose content is intact.
pub const NOT_EXECUTABLE: &str = "is not executable";

/// The facts of one node, or of a host whose etcd unit is down. All are empty on any other host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeFacts {
    pub runtime: Service,
    pub etcd: Service,
    pub kubelet: Service,
    /// The server, on a host that has one in place of a kubelet and static pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server: Option<super::server::ServerFacts>,
    /// The host's part in the API endpoint.
    #[serde(skip_serializing_if = "EndpointFacts::is_empty")]
    pub endpoint: EndpointFacts,
    /// What is known about the host's past.
    #[serde(skip)]
    pub evidence: Evidence,
    /// The facts about the operating system.
    #[serde(flatten)]
    pub system: SystemFacts,
    /// What the container runtime answers.
    #[serde(flatten)]
    pub cri: CriFacts,
    /// The facts about the static pods.
    #[serde(flatten)]
    pub pods: PodFacts,
    /// The facts about kubeadm's configuration.
    #[serde(flatten)]
    pub kubeadm: KubeadmFacts,
    /// The facts about the files that services and static pods read.
    #[serde(flatten)]
    pub inputs: InputFacts,
    /// The facts about the connections to other components.
    #[serde(flatten)]
    pub edges: EdgeFacts,
    /// The facts about the host's own API server.
    #[serde(flatten)]
    pub api: ApiFacts,
}

/// The facts about the operating system.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SystemFacts {
    pub hostname: String,
    /// The time by the host's clock, in seconds since 1970.
    pub now: i64,
    /// The seconds since the host booted.
    pub uptime: Option<i64>,
    /// The IP addresses of the host's interfaces; empty if they could not be listed.
    pub addresses: Vec<String>,
    /// The directories of the kubelet and the runtime that are on a read-only file system.
    pub read_only: Vec<String>,
    /// The mount points that are configured but not mounted, each with the file that configures it.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub unmounted: IndexMap<String, String>,
    /// Whether swap is on.
    #[serde(skip)]
    pub has_swap: bool,
    /// The latest upgrades of related packages: the time in seconds since 1970, and the package with its versions.
    pub upgrades: Vec<(i64, String)>,
    /// The machine ID and the public SSH host key, which identify the installation.
    #[serde(skip)]
    pub machine: String,
    /// The listening TCP ports. Listed only while a unit or static pod fails, or has just started.
    pub listeners: Vec<Listener>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub firewall: Option<Firewall>,
    /// The versions of the kubelet, containerd and a server, by file name.
    pub versions: IndexMap<String, String>,
}

/// What the container runtime answers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CriFacts {
    /// The error of a CRI request to the running runtime.
    #[serde(rename = "cri_error")]
    pub error: Option<String>,
    /// Whether no CRI request was sent to the running runtime: the host has no `crictl`, or the endpoint is unknown.
    #[serde(rename = "cri_unasked")]
    pub unasked: bool,
    /// The sandbox image, if the runtime lacks it and has failed to pull it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lacks_sandbox_image: Option<String>,
    /// The images of static pods that the runtime lacks. Checked only if a pull has failed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lacks_images: Vec<String>,
    /// The database that containerd has failed to read since its last start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runtime_database: Option<RuntimeDatabase>,
    /// Whether any container runs. Containers outlive their runtime and the kubelet.
    #[serde(skip)]
    pub has_containers: bool,
}

/// The facts about the static pods.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PodFacts {
    /// The kubelet's `staticPodPath`: empty if it is not set, `None` if the configuration could not be read.
    pub static_pod_path: Option<String>,
    /// Every file that the kubelet reads in `static_pod_path`.
    pub manifests: Vec<PodManifest>,
    /// The files in the usual directory, if `static_pod_path` is another.
    #[serde(skip)]
    pub unread_manifests: Vec<PodManifest>,
    /// The manifests that kubeadm saved before its last upgrade.
    pub saved_manifests: Vec<PodManifest>,
    /// The copies, in other directories, of the manifests that are missing in `static_pod_path`.
    #[serde(skip)]
    pub moved_manifests: Vec<PodManifest>,
    /// The change and modification times of those, their directories and `static_pod_path`, in seconds since 1970.
    #[serde(skip)]
    pub times: IndexMap<String, (i64, i64)>,
    /// The real path of each directory that a manifest names.
    #[serde(skip)]
    pub resolved: IndexMap<String, String>,
    /// The running container of each static pod, by the pod's name.
    #[serde(skip)]
    pub containers: IndexMap<String, Container>,
    /// For each static pod that has not been running for long, the UID of the pod that logged last, and when, in seconds
    /// since 1970.
    #[serde(skip)]
    pub logged_pods: IndexMap<String, (String, i64)>,
    /// The last exit of each control plane container that is not running, or has just restarted, by pod.
    pub exits: IndexMap<String, Exit>,
    /// The recent stops of the control plane's containers, by pod.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub stops: IndexMap<String, Stops>,
    /// How the liveness or startup probe of a running container is refused, by pod. Tried in its first ten minutes.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub refused_probes: IndexMap<String, String>,
    /// The kubelet's `maxPods`, if it is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_pods: Option<usize>,
    /// The kubelet's hard eviction thresholds that are set, by signal.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub eviction: IndexMap<String, String>,
    /// The static pods, other than the control plane's, that have started before a kubeconfig that they mount was written.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stale_pods: Vec<String>,
    /// Why an API server that has not started to serve cannot connect to etcd.
    pub etcd_error: Option<String>,
    /// Whether a run has stopped etcd by moving its manifest aside.
    pub etcd_stopped: bool,
    /// The distinct errors that the kubelet logged in the last three minutes, oldest first.
    pub kubelet_errors: Vec<String>,
}

/// The facts about kubeadm's configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct KubeadmFacts {
    /// The settings in `manifests` that kubeadm would not write, as far as its configuration could be read.
    pub added_by_hand: Vec<String>,
    /// Whether the ConfigMap `kubeadm-config` was read.
    pub has_kubeadm_config: bool,
    /// Whether the API server told `super-admin.conf` that the ConfigMap `kubeadm-config` does not exist.
    pub lacks_kubeadm_config: bool,
    /// The endpoints of an external etcd in that ConfigMap.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub etcd_endpoints: Vec<String>,
    /// Whether a `kubeadm upgrade` has left its new manifests behind, as it does until it ends.
    pub upgrading: bool,
}

/// The facts about the files that services and static pods read.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct InputFacts {
    /// What is wrong with a file that a service or manifest names, by path: `is missing`, `is empty`.
    pub damaged: IndexMap<String, String>,
    /// When each file that a service or manifest names was last changed, in seconds since 1970 by the host's clock.
    pub changed: IndexMap<String, i64>,
    /// The small files that a service or manifest names, and the other halves of their key pairs, by path.
    #[serde(skip)]
    pub files: IndexMap<String, File>,
    /// The files that a failing kubelet or server would create again, by path.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub state_files: IndexMap<String, StateFile>,
    /// The fingerprints of the keys in the encryption configuration, in its order.
    #[serde(skip)]
    pub encryption_keys: Vec<String>,
}

/// The facts about the connections to other components.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EdgeFacts {
    /// The connection error for each server in `kubelet.conf` and `admin.conf` that this host cannot reach, by URL.
    pub unreachable: IndexMap<String, String>,
    /// The connections that fail when they are tried as their clients would.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub broken_edges: Vec<super::edge::BrokenEdge>,
    /// The kubeconfigs and manifests with whose settings such a request has succeeded.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub working_edges: Vec<String>,
    /// Why such a request was not sent or has no clear result, by client.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub unchecked_edges: IndexMap<String, String>,
}

/// The facts about the host's own API server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ApiFacts {
    /// The fingerprints of the keys with which the running API server verifies service account tokens.
    #[serde(skip)]
    pub token_keys: Vec<String>,
    /// The revision of the datastore at which the host's API server has listed the nodes.
    #[serde(skip)]
    pub revision: Option<i64>,
    /// kubectl's error, if the administrator's kubeconfig is unusable or the API server rejects it.
    pub admin_error: Option<String>,
    /// The result of a dry-run write to this host's API server; `None` if none was sent.
    pub write: Option<DryRun>,
    /// The webhooks that fail closed, each with its configuration as `KIND/NAME`. Listed only if the write failed.
    pub webhooks: IndexMap<String, String>,
    /// The command with which the probe has reached the host's own API server as kubeadm's administrator.
    #[serde(skip)]
    pub kubectl: Vec<String>,
    /// The same on a server of k3s, RKE2 or k0s.
    #[serde(skip)]
    pub server_kubectl: Vec<String>,
}

impl NodeFacts {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether the unit of the kubelet, the runtime, etcd or a server executes this file, also for a container.
    pub fn is_binary(&self, path: &str) -> bool {
        [&self.kubelet, &self.runtime, &self.etcd]
            .into_iter()
            .chain(self.server.iter().map(|it| &it.service))
            .any(|it| it.needs.first().is_some_and(|first| first == path))
            || self.is_helper(path)
    }

    /// Whether the runtime starts containers with a binary that has the name of this file.
    pub fn is_helper(&self, path: &str) -> bool {
        self.runtime.helpers.iter().any(|it| file_name(it) == file_name(path))
    }

    /// Returns the manifests that define the pod `name`.
    pub fn manifests_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a PodManifest> {
        self.pods.manifests.iter().filter(move |manifest| manifest.name == name)
    }
}

/// A process that listens on a TCP port.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listener {
    /// `None` stands for all addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<IpAddr>,
    pub port: u16,
    /// Its systemd service or socket; `None` if it runs in a container or a login session.
    pub unit: Option<String>,
    pub process: String,
}

impl Listener {
    /// Parses `ADDRESS:PORT` as `ss`, systemd and Go print it. The address is `None` if it stands for all addresses.
    pub fn socket(text: &str) -> Option<(Option<IpAddr>, u16)> {
        let (host, port) = text.rsplit_once(':')?;
        let address = host.split('%').next()?.trim_matches(['[', ']']).parse::<IpAddr>().ok();
        let address = address.map(|it| it.to_canonical()).filter(|it| !it.is_unspecified());
        Some((address, port.parse().ok()?))
    }
}

/// The API server's response to a write that is validated and admitted, but not stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DryRun {
    Admitted,
    /// A policy or quota denied this object. Admission itself works.
    Denied(String),
    /// The API server could not process the write, for example because it cannot call a webhook.
    Failed(String),
    /// The request timed out.
    Unanswered,
}

impl NodeFacts {
    /// Whether a service or manifest of the host reads this file, and the file is not damaged.
    pub fn has_intact(&self, path: &str) -> bool {
        self.inputs.changed.contains_key(path) && !self.inputs.damaged.contains_key(path)
    }
}
