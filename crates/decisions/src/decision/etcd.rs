//! Defines the changes that a decision makes to etcd's members.

use super::action::Action;
use super::kube::JoiningNode;
use super::restore::{EtcdPlaces, Restore};
use indexmap::IndexMap;
use rrecover_state::distribution::support::EtcdPods;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::quorum::Quorum;
use rrecover_state::status::{Salvaged, UnsafeSetting};
use serde::{Deserialize, Serialize};

/// The etcd part of a decision. Every list is in execution order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdDecision {
    /// The kind of operation, as in [`super::Decision::action`].
    pub action: Option<Action>,
    /// The voter counts, and whether quorum is present.
    pub quorum: Quorum,
    /// Whether `stacked_hosts` has any host. It is for the operator's own playbooks.
    #[serde(default)]
    pub stacked: bool,
    /// The hosts whose etcd is a static pod with kubeadm's manifest, or will be one.
    #[serde(default)]
    pub pods: Vec<String>,
    /// The control planes among `pods`. Their members join with their nodes, and are not in `joining` then.
    #[serde(default)]
    pub stacked_hosts: Vec<String>,
    /// The host that sends requests to etcd: a healthy voter or the restored host, regardless of inventory order.
    pub coordinator: Option<String>,
    /// The host with the newest data. A restore backs this data up, and uses it as the source unless given a snapshot.
    pub survivor: Option<String>,
    /// The hosts on which the run starts a stopped etcd member.
    pub start: Vec<String>,
    /// Settings that would split the cluster, by host. The run first removes them from etcd's configuration.
    #[serde(default)]
    pub unsafe_settings: IndexMap<String, Vec<UnsafeSetting>>,
    /// The hosts on which the run stops and disables etcd and moves its data aside. In a repair, these are reachable
    /// hosts with a dead member or another cluster's data; in a restore, all reachable etcd hosts but the restored one.
    pub retire: Vec<String>,
    /// Members to be removed from the member list, one at a time.
    pub dead: Vec<DeadMember>,
    /// Whether to remove diverged members before stopping them, because stopping them first would lose quorum.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub remove_first: bool,
    /// The restore parameters, if the action is a restore.
    pub restore: Option<Restore>,
    /// The salvage of a damaged datastore, which is the source of the restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub salvage: Option<Box<SalvagePlan>>,
    /// Whether the controllers are stopped until the operator has confirmed the report of a salvage.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_held: bool,
    /// The hosts on which the controllers start again, because the operator has confirmed the report of a salvage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub release: Vec<String>,
    /// The restore that OpenShift 4's own scripts perform. The etcd Operator then adds the other members.
    #[serde(default)]
    pub by_installer: Option<InstallerRestore>,
    /// The changes that OpenShift 4's etcd Operator makes; `None` on other distributions.
    #[serde(default)]
    pub operator: Option<EtcdOperator>,
    /// The changes to the embedded etcd of k3s, RKE2 or k0s.
    #[serde(default)]
    pub embedded: Option<EmbeddedEtcd>,
    /// Members whose peer URL is updated, one at a time.
    pub readdress: Vec<ReaddressedMember>,
    /// Hosts to be added, one at a time.
    pub joining: Vec<JoiningMember>,
    /// The hosts of `joining` that first get a container runtime and a standalone kubelet, which runs etcd's pod.
    #[serde(default)]
    pub standalone: Vec<JoiningNode>,
    /// The members that the cluster must have at the end of the run.
    pub promised: Vec<JoiningMember>,
    /// How many of `promised` form a quorum.
    #[serde(default)]
    pub promised_quorum: usize,
    /// The reachable members whose `/etc/etcd.env` is updated at the end of the run. Pods are left out: an update
    /// would restart etcd, which reads the configured member list only when it has no data.
    pub converge: Vec<String>,
    /// The cluster token that an interrupted restore did not write to every member's configuration.
    #[serde(default)]
    pub unwritten_token: Option<String>,
    /// The etcd host that has the etcd CA's key and signs new certificates.
    pub ca_host: Option<String>,
    /// The key that signs them if no etcd host has one.
    #[serde(default)]
    pub ca_key: Option<CaKey>,
    /// The joining hosts that get that CA's key, each with the copy to take.
    #[serde(default)]
    pub ca_key_copies: IndexMap<String, CaKey>,
    /// Permanently removed hosts. Their certificates, and no others, are deleted from the remaining hosts.
    pub forget_certificates_of: Vec<String>,
    /// A reachable host from which joining hosts copy etcd's binaries and unit file.
    pub programs_from: Option<String>,
    /// The etcd container image on the host `programs_from`, if that host's systemd unit runs etcd in Docker.
    #[serde(default)]
    pub image: Option<String>,
    /// The location of etcd's files on each host whose data is moved, so that the plan can show the paths.
    #[serde(default)]
    pub places: IndexMap<String, EtcdPlaces>,
    /// The highest expected revision of each host's data. `etcd_restore` refuses to move newer data aside.
    #[serde(default)]
    pub revision_limits: IndexMap<String, i64>,
}

impl EtcdDecision {
    /// Returns where the pods are, for the support matrix.
    pub fn etcd_pods(&self) -> EtcdPods {
        match self.pods.iter().all(|host| self.is_stacked(host)) {
            true if self.pods.is_empty() => EtcdPods::None,
            true => EtcdPods::Stacked,
            false => EtcdPods::External,
        }
    }

    /// Whether the host is a control plane whose etcd is kubeadm's static pod.
    pub(crate) fn is_stacked(&self, host: &str) -> bool {
        self.stacked_hosts.iter().any(|it| it == host)
    }

    /// Whether the round only repeats the steps that follow the reset of a k3s or RKE2 server.
    pub fn completes_reset(&self) -> bool {
        self.embedded.as_ref().is_some_and(|servers| servers.completes_reset)
    }
}

/// The parameters of a salvage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SalvagePlan {
    /// The host with the damaged files.
    pub host: String,
    /// The database that was built from them.
    pub salvaged: Salvaged,
    /// The unit of the server, if the datastore is SQLite.
    pub server: Option<String>,
    /// The hosts whose controllers are stopped until the operator has confirmed the report.
    pub hold: Vec<String>,
}

/// A restore that the distribution's own script performs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallerRestore {
    /// The host on which the script runs.
    pub host: String,
    /// The local path of a snapshot from the distribution's backup script; `None` restores the host's own data.
    pub snapshot: Option<String>,
    /// The other reachable hosts. etcd is stopped on them, because no old member may run next to the restored one.
    pub stop: Vec<String>,
}

/// The work left to OpenShift 4's etcd Operator, which issues certificates and adds members while none is dead.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdOperator {
    /// The hosts that the etcd Operator adds as members.
    pub adds: Vec<String>,
}

/// The changes to the etcd embedded in k3s, RKE2 or k0s. Their servers issue etcd's certificates and add its members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EmbeddedEtcd {
    /// The host whose server becomes a new cluster of one member.
    pub reset: Option<String>,
    /// The local path of the snapshot to restore on the host `reset`; `None` uses that host's own data.
    pub snapshot: Option<String>,
    /// The revision to which `snapshot` is raised.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<i64>,
    /// The path of the coordinator's configuration file, which a new server gets; `None` if it was not probed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config: Option<String>,
    /// The directory to which an earlier run moved the host's data, if the data directory is now empty.
    pub aside: Option<String>,
    /// Hosts whose servers join, one at a time.
    pub join: Vec<String>,
    /// Hosts whose servers are restarted, which makes them reissue their certificates.
    #[serde(default)]
    pub renew: Vec<String>,
    /// Hosts whose servers have no member. They are restarted by a reset or a renewal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub without_etcd: Vec<String>,
    /// Hosts whose agents are restarted after the reset or the renewal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agents: Vec<String>,
    /// Whether an interrupted run has reset the coordinator, and the steps that follow a reset are repeated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub completes_reset: bool,
}

/// A member to be removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeadMember {
    /// The member ID in hexadecimal, as etcdctl expects it.
    pub id: String,
    /// The member's name; empty if it never started.
    pub name: String,
    /// The member's peer URLs.
    pub peer_urls: Vec<String>,
    /// The inventory name of the member's host, if known.
    pub host: Option<String>,
}

/// A member whose registered peer URL is wrong and has to be updated.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReaddressedMember {
    /// The member ID in hexadecimal, as etcdctl expects it.
    pub id: String,
    /// The inventory name of the member's host.
    pub host: String,
    /// The peer URLs that are currently registered.
    pub from: Vec<String>,
    /// The correct peer URL.
    pub peer_url: String,
}

/// A member to be added, or one that the cluster must have at the end of the run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoiningMember {
    /// The host's inventory name.
    pub host: String,
    /// The member's name.
    pub name: String,
    /// The member's peer URL.
    pub peer_url: String,
    /// The member's client URL.
    pub client_url: String,
    /// Whether the member joins as a non-voting learner. Not set in `promised`.
    pub learner: bool,
}
