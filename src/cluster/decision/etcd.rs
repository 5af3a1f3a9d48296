//! Defines the changes that a decision makes to etcd's members.

use super::{Action, EtcdPlaces, Quorum, Restore};
use crate::cluster::status::UnsafeSetting;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

/// The etcd part of a decision. Every list is in execution order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdDecision {
    /// The kind of operation, as in [`super::Decision::action`].
    pub action: Option<Action>,
    /// The voter counts, and whether quorum is present.
    pub quorum: Quorum,
    /// Whether kubeadm runs etcd. Members then join with their control planes; `joining` and `converge` are empty.
    #[serde(default)]
    pub stacked: bool,
    /// The host that sends requests to etcd: a healthy voter, or the survivor of a restore. Its position in the
    /// inventory group plays no part.
    pub coordinator: Option<String>,
    /// The host whose data is saved before a restore: the most advanced one, which is restored from
    /// unless the operator gave a snapshot.
    pub survivor: Option<String>,
    /// Hosts whose stopped etcd is started.
    pub start: Vec<String>,
    /// Settings that would split the cluster, by host. They are removed from the configuration first.
    #[serde(default)]
    pub unsafe_settings: IndexMap<String, Vec<UnsafeSetting>>,
    /// Hosts on which etcd is stopped and disabled, and its data moved aside: reachable hosts of dead members, and
    /// hosts left over from another cluster. In a restore: every reachable etcd host except the one that is restored.
    pub retire: Vec<String>,
    /// Members to be removed from the member list, one at a time.
    pub dead: Vec<DeadMember>,
    /// Whether to remove `dead` before stopping `retire`: their data has diverged, but quorum needs their votes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub remove_first: bool,
    /// The restore parameters, if the action is a restore.
    pub restore: Option<Restore>,
    /// The restore that OpenShift 4's own scripts perform; its etcd operator adds the other members.
    #[serde(default)]
    pub by_installer: Option<InstallerRestore>,
    /// The changes left to OpenShift 4's etcd operator; `None` on other distributions.
    #[serde(default)]
    pub operator: Option<EtcdOperator>,
    /// The changes to the embedded etcd of k3s, RKE2 or k0s.
    #[serde(default)]
    pub embedded: Option<EmbeddedEtcd>,
    /// Members whose peer URL is updated, one at a time.
    pub readdress: Vec<ReaddressedMember>,
    /// Hosts to be added, one at a time.
    pub joining: Vec<JoiningMember>,
    /// The members that the cluster must have at the end of the run.
    pub promised: Vec<JoiningMember>,
    /// Reachable hosts of `promised` whose `/etc/etcd.env` is updated at the end. Empty for stacked etcd, which would
    /// restart, and which reads the configured members only when it has no data.
    pub converge: Vec<String>,
    /// The cluster token of an interrupted restore that is still missing from some members' configuration.
    #[serde(default)]
    pub unwritten_token: Option<String>,
    /// The host that has the etcd CA's key and signs new certificates.
    pub ca_host: Option<String>,
    /// Permanently removed hosts. Their certificates, and no others, are deleted from the remaining hosts.
    pub forget_certificates_of: Vec<String>,
    /// A reachable host from which joining hosts copy etcd's binaries and unit file.
    pub programs_from: Option<String>,
    /// The etcd image on `programs_from`, if its unit starts a Docker container.
    #[serde(default)]
    pub image: Option<String>,
    /// The location of etcd's files on each host whose data is moved, so that the plan can show the paths.
    #[serde(default)]
    pub places: IndexMap<String, EtcdPlaces>,
    /// By host, the highest revision that its data may have when `etcd_restore` moves it.
    #[serde(default)]
    pub revision_limits: IndexMap<String, i64>,
}

/// A restore that the distribution's own script performs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallerRestore {
    /// The host on which the script runs.
    pub host: String,
    /// The local path of a snapshot from the distribution's backup script; `None` restores the host's own data.
    pub snapshot: Option<String>,
    /// The other reachable hosts, where etcd is stopped: no old member may run alongside a restored backup.
    pub stop: Vec<String>,
}

/// The work of OpenShift 4's etcd operator, which issues member certificates and adds members if none is dead.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdOperator {
    /// Hosts that the etcd operator adds as members.
    pub adds: Vec<String>,
}

/// Changes to the etcd embedded in k3s, RKE2 or k0s servers, which issue its certificates and add its members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EmbeddedEtcd {
    /// The host whose server becomes a new cluster of one member.
    pub reset: Option<String>,
    /// The local path of the snapshot that `reset` restores; `None` uses the host's own data.
    pub snapshot: Option<String>,
    /// The directory to which an earlier run moved the host's data, if the data directory is now empty.
    pub aside: Option<String>,
    /// Hosts whose servers join, one at a time.
    pub join: Vec<String>,
    /// Hosts whose servers are restarted, which makes them reissue their certificates.
    #[serde(default)]
    pub renew: Vec<String>,
}

/// A member to be removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeadMember {
    /// The id in hexadecimal, as etcdctl takes it.
    pub id: String,
    /// Its name; empty when it never started.
    pub name: String,
    /// Its peer URLs.
    pub peer_urls: Vec<String>,
    /// Its host in the inventory, when it has one.
    pub host: Option<String>,
}

/// A member whose registered peer URL is wrong and has to be updated.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReaddressedMember {
    /// The id in hexadecimal, as etcdctl takes it.
    pub id: String,
    /// Its host.
    pub host: String,
    /// The peer URLs that are currently registered.
    pub from: Vec<String>,
    /// The correct peer URL.
    pub peer_url: String,
}

/// A member to be added, or one that the cluster must have at the end of the run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JoiningMember {
    /// The inventory's name of the host.
    pub host: String,
    /// The member's name.
    pub name: String,
    /// Its peer URL.
    pub peer_url: String,
    /// Its client URL.
    pub client_url: String,
    /// Whether it joins as a learner, without a vote at first. Not set in `promised`.
    pub learner: bool,
}
