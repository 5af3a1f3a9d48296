//! What a decision does to etcd's members.

use super::{Action, EtcdPlaces, Quorum, Restore};
use crate::cluster::status::UnsafeSetting;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};

/// The details of a decision. Every list is in the order in which it is to be worked through.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdDecision {
    /// The way, as in [`super::Decision::action`].
    pub action: Option<Action>,
    /// The count.
    pub quorum: Quorum,
    /// Whether it is kubeadm's own etcd: members join with their control planes, and `joining` and
    /// `converge` are empty.
    #[serde(default)]
    pub stacked: bool,
    /// The host that speaks to the cluster: a healthy voter, or the survivor of a restore. Never
    /// chosen by its place in the group.
    pub coordinator: Option<String>,
    /// The host whose data is saved before a restore: the most advanced one, which is restored from
    /// unless the operator gave a snapshot.
    pub survivor: Option<String>,
    /// Hosts whose stopped etcd is started.
    pub start: Vec<String>,
    /// Hosts from whose configuration the settings are removed first that would break up the cluster, with these.
    #[serde(default)]
    pub unsafe_settings: IndexMap<String, Vec<UnsafeSetting>>,
    /// Hosts on which etcd is stopped and disabled, and its data moved aside: dead members whose
    /// host answers, and stragglers of another cluster. In a restore: every reachable etcd host
    /// but the seed.
    pub retire: Vec<String>,
    /// Members to be removed from the member list, one at a time.
    pub dead: Vec<DeadMember>,
    /// Whether `dead` are removed before `retire` are stopped: they run with wrong data, and quorum needs their votes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub remove_first: bool,
    /// The restore, when the action is one.
    pub restore: Option<Restore>,
    /// What OpenShift 4's own scripts restore; its operator adds the other members.
    #[serde(default)]
    pub by_installer: Option<InstallerRestore>,
    /// What OpenShift 4's etcd operator does; `None` where there is none.
    #[serde(default)]
    pub operator: Option<EtcdOperator>,
    /// What servers of k3s, RKE2 or k0s do with the etcd that they run themselves.
    #[serde(default)]
    pub embedded: Option<EmbeddedEtcd>,
    /// Members whose peers are sent elsewhere, one at a time.
    pub readdress: Vec<ReaddressedMember>,
    /// Hosts to be added, one at a time.
    pub joining: Vec<JoiningMember>,
    /// The membership that the run promises to end with.
    pub promised: Vec<JoiningMember>,
    /// Reachable etcd hosts whose `/etc/etcd.env` is converged at the end: those of `promised`. None
    /// of kubeadm's own etcd: it would restart, and reads the membership only without data.
    pub converge: Vec<String>,
    /// The token of a restore whose run died before the settings of all members had it.
    #[serde(default)]
    pub unwritten_token: Option<String>,
    /// The host that has the etcd CA's key, and signs.
    pub ca_host: Option<String>,
    /// Hosts that are gone for good: exactly their certificates are removed from the others.
    pub forget_certificates_of: Vec<String>,
    /// A reachable host with etcd's programs and unit file, which joiners get them from.
    pub programs_from: Option<String>,
    /// The image of etcd there, where its unit starts a container of Docker.
    #[serde(default)]
    pub image: Option<String>,
    /// Where etcd's files are on the hosts whose data is moved, so that the plan says where it goes.
    #[serde(default)]
    pub places: IndexMap<String, EtcdPlaces>,
    /// By host, the highest revision that its data may have when `etcd_restore` moves it.
    #[serde(default)]
    pub revision_limits: IndexMap<String, i64>,
}

/// A restore by the installer's own script.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallerRestore {
    /// The host that it runs on.
    pub host: String,
    /// The snapshot of a backup that the installer's script has made, on this machine; `None`: the host's own data.
    pub snapshot: Option<String>,
    /// The other hosts that answer. Beside a restored backup no old member may run.
    pub stop: Vec<String>,
}

/// OpenShift 4's operator: it issues the certificates of members, and adds them while no other one is dead.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdOperator {
    /// Hosts whose members it adds.
    pub adds: Vec<String>,
}

/// An etcd that the servers of k3s, RKE2 or k0s run themselves. They issue its certificates and add its members.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EmbeddedEtcd {
    /// The host whose server becomes a new cluster of one member.
    pub reset: Option<String>,
    /// The snapshot that it begins with, a file on this machine; `None`: its own data.
    pub snapshot: Option<String>,
    /// Where an earlier run has set that data aside, when none is in place.
    pub aside: Option<String>,
    /// Hosts whose servers join, one at a time.
    pub join: Vec<String>,
    /// Hosts whose servers are restarted, as k0s's then issue their certificates anew.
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

/// A member that its peers look for where it is not.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReaddressedMember {
    /// The id in hexadecimal, as etcdctl takes it.
    pub id: String,
    /// Its host.
    pub host: String,
    /// Where its peers look now.
    pub from: Vec<String>,
    /// Where it is.
    pub peer_url: String,
}

/// A member to be added, or promised.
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
