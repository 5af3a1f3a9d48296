//! Defines the Kubernetes part of a decision. Playbooks read [`KubeDecision`] as `cluster.kube`.

use indexmap::IndexMap;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::url::same_url;
use serde::{Deserialize, Serialize};

/// The Kubernetes part of a decision. Every list is in processing order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubeDecision {
    /// The host whose API server the run uses: any ready control plane that stays in the cluster.
    pub coordinator: Option<String>,
    /// Nodes that leave the cluster.
    pub remove: Vec<LeavingNode>,
    /// Reachable hosts from which Kubernetes is wiped.
    pub reset: Vec<String>,
    /// Reachable OpenShift 3 hosts whose services are stopped permanently; their files are kept.
    #[serde(default)]
    pub stop: Vec<String>,
    /// The remaining API servers, which the API proxies forward to.
    pub api_servers: Vec<ApiServer>,
    /// Reachable hosts that stay in the cluster and run an API proxy.
    pub proxies: Vec<String>,
    /// Remaining control plane hosts that can be reconfigured: their API servers are or will be ready.
    pub control_plane: Vec<String>,
    /// The new value of the API servers' `--etcd-servers`; empty to leave it unchanged.
    pub etcd_servers: Vec<String>,
    /// Whether `kubeadm-config` lists other etcd endpoints than those of the members.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub stale_config: bool,
    /// The new value of `--etcd-servers-overrides`, which lists the members of the events etcd.
    #[serde(default)]
    pub etcd_overrides: String,
    /// Addresses (`host:port`) whose API server is gone or not yet running. Clients must not be pointed at them.
    pub gone: Vec<String>,
    /// Hosts that become nodes, control planes first.
    pub joining: Vec<JoiningNode>,
    /// The keys that sign for joining control planes, by the path of each CA whose key the coordinator lacks.
    #[serde(default)]
    pub signers: IndexMap<String, CaKey>,
    /// Nodes that are deleted because their hosts are permanently gone or were reinstalled.
    pub forget: Vec<String>,
    /// Control plane hosts whose pods are restarted, because etcd was restored, their local member was recreated, or
    /// their certificates were renewed.
    pub restart: Vec<String>,
    /// Whether the API servers are restarted as soon as one member is restored, before the others are added.
    #[serde(default)]
    pub serves_first: bool,
    /// The probed UID of the namespace `kube-system`, which identifies the cluster.
    pub cluster_uid: Option<String>,
    /// The nodes in the inventory. Certificates are issued to these nodes only.
    #[serde(default)]
    pub nodes: Vec<String>,
    /// Certificates that have expired or are about to.
    #[serde(default)]
    pub renew: Renewal,
    /// The parameters for replacing the Kubernetes CA.
    #[serde(default)]
    pub authority: Authority,
    /// OpenShift 4 hosts whose kubelets' signing requests need approval, mapped to their node names.
    #[serde(default)]
    pub kubelets: IndexMap<String, String>,
    /// Hosts on which pods unknown to the API server must be stopped, mapped to their node names.
    #[serde(default)]
    pub tidy: IndexMap<String, String>,
    /// The address changes to apply to the hosts.
    #[serde(default)]
    pub moved: Moved,
    /// The changes to the API endpoint and its clients.
    #[serde(default)]
    pub endpoint: EndpointChanges,
}

/// The changes to the API endpoint and its clients. Playbooks read them as `cluster.kube.endpoint`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EndpointChanges {
    /// The workers whose kubeconfigs point at an API server that is gone. With `former`, all nodes.
    pub clients: Vec<String>,
    /// Those of them whose nodes work, mapped to their node names. They get their kubeconfigs back if that ends.
    #[serde(skip_serializing_if = "IndexMap::is_empty")]
    pub(crate) working: IndexMap<String, String>,
    /// The `host:port` that they get.
    pub successor: String,
    /// The addresses that `successor` replaces as the cluster's endpoint; empty unless the operator has set a new one.
    pub(crate) former: Vec<String>,
    /// The hosts that can hold a virtual address which a joining control plane gets.
    pub(crate) holders: Vec<String>,
    /// The old and new hosts whose keepalived has to list all the others.
    pub(crate) unicast: Vec<String>,
    /// The hosts that are reset, and hold a virtual address or run a load balancer.
    pub(crate) leaving: Vec<String>,
    /// A node that has to reach `shared` once these hosts have stopped serving it.
    pub(crate) witness: Option<String>,
    /// The virtual address that `witness` uses, as `host:port`.
    pub(crate) shared: String,
}

impl KubeDecision {
    /// Returns the addresses of the API servers that are permanently gone.
    pub(crate) fn lost(&self) -> Vec<String> {
        let stays = |address: &&String| self.api_servers.iter().any(|one| one.address == **address);
        self.gone.iter().filter(|it| !stays(it)).cloned().collect()
    }

    /// Returns the path and URL of each kubeconfig on a host that points to an API server that is permanently gone.
    pub fn astray<'a>(
        &'a self,
        host: &'a KubeHost,
    ) -> impl Iterator<Item = (&'a String, &'a String)> {
        let is_gone = |url: &String| {
            let at = |address: &String| same_url(url, &format!("https://{address}"));
            self.gone.iter().any(at) && !self.api_servers.iter().any(|one| at(&one.address))
        };
        host.kubeconfigs.iter().filter(move |(_, server)| is_gone(server))
    }
}

/// The changes needed when hosts have new addresses, but the cluster is still configured with the old ones.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moved {
    /// Maps each old address to the new one.
    pub addresses: IndexMap<String, String>,
    /// Hosts whose files may contain old addresses, mapped to their own new address.
    pub hosts: IndexMap<String, String>,
    /// The hosts that run an etcd member or a control plane, in restart order.
    pub one_by_one: Vec<String>,
    /// Unreachable hosts, whose files keep the old addresses.
    pub left: Vec<String>,
    /// Hosts that first revert to their old addresses, because the etcd members cannot reach each other otherwise.
    pub stranded: Vec<String>,
    /// One key of each CA, for the hosts that lack it.
    #[serde(default)]
    pub ca_keys: Vec<CaKey>,
}

/// A host that becomes a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "playbooks ask for each by its name")]
pub struct JoiningNode {
    /// The inventory's name of the host.
    pub host: String,
    /// The name that the node gets.
    pub node: String,
    /// The address at which other hosts reach the node; `None` lets the kubelet choose.
    pub address: Option<String>,
    /// The node's own addresses, one for each IP family of the cluster.
    #[serde(default)]
    pub node_ips: Vec<String>,
    /// Whether the host becomes a control plane.
    pub control_plane: bool,
    /// Whether the node runs workloads. A control plane does so only if it is also in `kube_node`.
    pub worker: bool,
    /// The host to copy binaries, configuration and images from. It has the joining host's architecture and, if
    /// possible, its role.
    pub from: Option<String>,
    /// The node name of the `from` host.
    pub from_node: Option<String>,
    /// Whether an interrupted join left files on the host, which are removed first.
    pub leftovers: bool,
    /// Whether the host already joined in a run that was then interrupted.
    #[serde(default)]
    pub joined: bool,
    /// The CA keys that the host's predecessor had, and that its peer lacks.
    #[serde(default)]
    pub ca_keys: Vec<CaKey>,
}

/// Certificates that are renewed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Renewal {
    /// Hosts that get new certificates for a systemd-managed etcd, mapped to the certificates' addresses (SANs).
    pub etcd: IndexMap<String, Vec<String>>,
    /// The host whose etcd CA signs the new etcd certificates.
    pub etcd_ca_host: Option<String>,
    /// The key that signs them if no etcd host has one.
    #[serde(default)]
    pub etcd_ca_key: Option<CaKey>,
    /// Those of `etcd` that get that CA's key, each with the copy to take.
    #[serde(default)]
    pub ca_key_copies: IndexMap<String, CaKey>,
    /// Other hosts' copies of the renewed etcd certificates. These copies must be updated too.
    pub copies: Vec<CopiedCertificate>,
    /// Hosts whose Kubernetes certificates are renewed, mapped to their node names.
    pub hosts: IndexMap<String, String>,
    /// The host whose CA signs the kubelets' certificates.
    pub ca_host: Option<String>,
    /// The key that signs them if no host has one.
    #[serde(default)]
    pub ca_key: Option<CaKey>,
    /// Paths of the certificates that no tool on their host can renew, by host. They are reissued with the same contents.
    #[serde(default)]
    pub again: IndexMap<String, Vec<String>>,
    /// The CA certificates that can sign the reissued certificates, keyed by the host that has the CA keys.
    #[serde(default)]
    pub authorities: IndexMap<String, Vec<String>>,
    /// The keys in the backup that can sign them too.
    #[serde(default)]
    pub saved_keys: Vec<CaKey>,
}

/// The parameters for replacing the Kubernetes CA.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authority {
    /// Whether all nodes must trust both CAs before the new CA signs anything. Not needed if the old CA has expired.
    pub trust_first: bool,
    /// Whether the old CA can still sign during the replacement.
    pub signs: bool,
    /// Every host that must trust the new CA.
    pub nodes: IndexMap<String, TrustingNode>,
}

/// A node that must trust the new CA.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrustingNode {
    /// The node's name.
    pub node: String,
    /// Whether the node is a control plane.
    pub control_plane: bool,
    /// The directory that contains the node's `ca.crt`.
    pub directory: String,
}

/// A host's copy of another host's certificate.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiedCertificate {
    /// The host that keeps the copy.
    pub host: String,
    /// The host that the certificate belongs to.
    pub from: String,
    /// The certificate's path, the same on both hosts. The key is in the same directory.
    pub path: String,
}

/// A node that is removed from the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeavingNode {
    /// The inventory's name of the host.
    pub host: String,
    /// The node's name.
    pub node: String,
    /// The node's addresses, from the inventory and from the API.
    #[serde(default)]
    pub addresses: Vec<String>,
    /// Whether the Node object exists in the cluster.
    pub registered: bool,
    /// Whether the node's pods can terminate normally, because the host is reachable or the kubelet still reports.
    pub online: bool,
    /// Whether the node is a control plane.
    pub control_plane: bool,
}

/// An API server.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiServer {
    /// The inventory name of the API server's host.
    pub name: String,
    /// The API server's address, as `host:port`.
    pub address: String,
}
