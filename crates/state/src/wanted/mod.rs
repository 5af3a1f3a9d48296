//! Defines the desired state of a cluster, from the inventory and the command line.

mod consent;
mod progress;

pub use consent::Consent;
pub use progress::{Baseline, RunProgress};

use crate::distribution::Distribution;
use crate::goal::{Goal, Removal};
use crate::kube::ca_key::CaKey;
use crate::kube::saved::SavedFiles;
use crate::status::{ClusterStatus, EtcdConfig};
use rrecover_base::etcd_data::SnapshotFile;
use serde::{Deserialize, Serialize};

/// The variables that openshift-ansible writes into etcd's configuration on every run.
pub const INITIAL_CLUSTER: [&str; 2] = ["etcd_initial_cluster_state", "etcd_initial_cluster_token"];

/// The operator's request: the desired state of the cluster, read from the inventory and the extra variables.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedCluster {
    /// Every host of `etcd` and `broken_etcd`, in the inventory's order, `etcd` first.
    pub hosts: Vec<WantedHost>,
    /// The file given with `-e etcd_snapshot=FILE`, already inspected locally.
    pub snapshot: Option<SnapshotFile>,
    /// The origin of `snapshot`, such as `the data from before run 01J…`; `None` if it may be from another cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_origin: Option<String>,
    /// The backup given with `-e backup=DIRECTORY`, as unpacked by `rrecover backup fetch`.
    #[serde(default)]
    pub backup: Option<OpenedBackup>,
    /// The hosts' files in the newest backup, if `--identity` is given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub saved_files: Option<SavedFiles>,
    /// The archives of binaries and images of the backup that `snapshot` is from.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub saved_binaries: Vec<String>,
    /// The CA keys in the backup that the run has opened.
    #[serde(skip)]
    pub saved_keys: Vec<CaKey>,
    /// `etcd_signing_dir`: whether etcd's certificate requests are signed outside the cluster.
    #[serde(default)]
    pub signs_elsewhere: bool,
    /// `node_bootstrap`: whether the operator's own playbook prepares hosts for joining.
    #[serde(default)]
    pub bootstrap: bool,
    /// The hosts that the run may change (`--limit`); `None` means all. Probes and quorum counts ignore this limit.
    pub limit: Option<Vec<String>>,
    /// The run's ID, used in the names of moved-aside data and in the new cluster's token.
    pub run_id: String,
    /// `rr_bump_revision`: the amount by which a restore bumps the revision.
    pub bump_revision: u64,
    /// `rr_endpoint`: the `host:port` that is to become the cluster's API endpoint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// Whether the run's playbooks have no play for repairs, like those that earlier releases exported.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub without_repairs: bool,
    /// What the operator has agreed to.
    #[serde(flatten)]
    pub consent: Consent,
    /// What the run has done so far.
    #[serde(flatten)]
    pub progress: RunProgress,
    /// The operation that the run performs.
    #[serde(default)]
    pub goal: Goal,
    /// Every host of `kube_control_plane`, `broken_kube_control_plane` and `kube_node`, in that
    /// order; empty where the inventory has no Kubernetes.
    #[serde(default)]
    pub nodes: Vec<WantedNode>,
    /// The masters and nodes that openshift-ansible or RKE manages. rrecover handles their files, but never joins them.
    #[serde(default)]
    pub others: Vec<WantedNode>,
    /// The hosts on which one service runs the control plane, as in k3s. They are diagnosed, but never joined as nodes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub servers: Vec<WantedNode>,
    /// The agents of k3s or RKE2. They are restarted, but not probed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agents: Vec<String>,
    /// The desired members of the etcd cluster for Kubernetes events; empty if it is absent or unaffected by the run.
    #[serde(default)]
    pub events: Vec<WantedHost>,
    /// The hosts of `lb`, the OpenShift inventory group for load balancers in front of the API servers.
    #[serde(default)]
    pub balancers: Vec<String>,
    /// The distribution that the inventory describes. `None` means Kubespray, unless the probe detects another one.
    #[serde(default)]
    pub distribution: Option<Distribution>,
    /// The values of `ETCD_INITIAL_CLUSTER_STATE` and `ETCD_INITIAL_CLUSTER_TOKEN` that the installer would write the
    /// next time it runs; `None` if the installer does not write them.
    #[serde(default)]
    pub initial_cluster: Option<[String; 2]>,
}

impl WantedCluster {
    /// Returns the paths of the archives of binaries and images in the backup that this run has opened, if any.
    pub fn archives_of_binaries(&self) -> Vec<String> {
        let of_repairs = self.saved_files.iter().flat_map(|saved| {
            saved.images.values().chain(saved.programs.iter().map(|archive| &archive.path))
        });
        self.saved_binaries.iter().chain(of_repairs).cloned().collect()
    }

    /// Returns the desired state of the etcd cluster for Kubernetes events, without nodes or load balancers. Returns
    /// `None` if the goal does not affect that cluster.
    #[must_use]
    pub fn for_events(self) -> Option<Self> {
        let goal = self.goal.clone().for_events(&self.hosts)?;
        Some(Self { goal, nodes: Vec::new(), balancers: Vec::new(), ..self })
    }

    /// Takes the scheme of the members' URLs from the hosts: the inventory's addresses do not say whether etcd has TLS.
    pub fn adopt_schemes(&mut self, status: &ClusterStatus) {
        let configs =
            || status.hosts.values().filter_map(|host| host.etcd.as_ref()?.config.as_ref());
        let is_plain = |urls: fn(&EtcdConfig) -> &Vec<String>| {
            configs().flat_map(urls).map(|url| url.starts_with("http://")).min() == Some(true)
        };
        let (peers, clients) = (is_plain(|it| &it.peer_urls), is_plain(|it| &it.client_urls));
        for host in &mut self.hosts {
            for (url, is_plain) in [(&mut host.peer_url, peers), (&mut host.client_url, clients)] {
                if is_plain {
                    *url = url.replacen("https://", "http://", 1);
                }
            }
        }
    }

    /// Returns the hosts that are etcd members once the goal is reached.
    pub fn staying(&self) -> impl Iterator<Item = &WantedHost> {
        let leaves = |host: &WantedHost| match &self.goal {
            Goal::Remove(removal) | Goal::Replace(removal) => removal.hosts.contains(&host.host),
            _ => false,
        };
        self.hosts.iter().filter(move |host| host.in_etcd && !host.declared_broken && !leaves(host))
    }

    /// Returns the hosts that may forward traffic to the API servers: nodes (by their API proxy) and load balancers.
    pub fn senders(&self) -> impl Iterator<Item = &String> {
        let node = |host: &&String| self.nodes.iter().any(|node| node.host == **host);
        let balancers = self.balancers.iter().filter(move |host| !node(host));
        self.nodes.iter().map(|node| &node.host).chain(balancers)
    }
}

/// The desired state of one Kubernetes host, from the inventory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedNode {
    /// The host's inventory name.
    pub host: String,
    /// The node's name in Kubernetes: `kube_override_hostname`, or else the inventory name in lower case.
    pub node: String,
    /// The address at which other hosts reach this one; `None` if unknown.
    pub address: Option<String>,
    /// The kubelet's node IPs, one for each IP family of the cluster; empty lets the kubelet choose.
    #[serde(default)]
    pub node_ips: Vec<String>,
    /// The `host:port` of this host's API server, if it should run one and its address is known.
    pub api_server: Option<String>,
    /// Whether the host is in the group `kube_control_plane`.
    pub control_plane: bool,
    /// Whether the host is in the group `kube_node`.
    pub worker: bool,
    /// Whether the host is in the group `broken_kube_control_plane`.
    pub declared_broken: bool,
}

/// The desired state of one etcd host, from the inventory.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedHost {
    /// The host's inventory name.
    pub host: String,
    /// Whether the host is in the group `etcd`.
    pub in_etcd: bool,
    /// Whether the host is in the group `broken_etcd`.
    pub declared_broken: bool,
    /// The member's name: `etcd_member_name`, or else `etcd<N>`, where N is the host's position in the group. An
    /// existing name in the host's configuration or in the member list takes precedence.
    pub member_name: String,
    /// The member's peer URL, `https://<etcd_access_address>:2380`; empty if no address is known.
    pub peer_url: String,
    /// The member's client URL, `https://<etcd_access_address>:2379`; empty if no address is known.
    pub client_url: String,
}

/// A backup that has been unpacked into local files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenedBackup {
    /// The backup's ID.
    pub id: String,
    /// The time at which the backup started, in RFC 3339 format, UTC.
    pub taken_at: String,
    /// The UID of the `kube-system` namespace. The restored cluster must have the same UID.
    pub cluster_uid: Option<String>,
    /// The hosts whose files the backup contains.
    pub hosts: Vec<OpenedHost>,
    /// Archives of the binaries that a Kubernetes node and an etcd member need.
    pub programs: Vec<String>,
    /// The archive of a load balancer's binaries, if that was HAProxy or nginx under systemd on a host of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub balancer: Option<String>,
    /// Archives of container images that a control plane runs.
    pub images: Vec<String>,
    /// The path of the etcd snapshot, if the backup has one.
    pub snapshot: Option<String>,
    /// The CA keys among the hosts' files.
    #[serde(skip)]
    pub ca_keys: Vec<CaKey>,
    /// The path of the archive with a server's SQLite database, which takes the place of a snapshot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
}

/// The part of a backup that belongs to one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenedHost {
    /// The host's inventory name at the time of the backup.
    pub host: String,
    /// The host's node name in Kubernetes.
    pub node: Option<String>,
    /// The host's address at the time of the backup.
    pub address: Option<String>,
    /// The path of the archive with the host's files.
    pub files: String,
    /// Whether the host had the manifest of an API server.
    #[serde(default)]
    pub control_plane: bool,
    /// Whether its etcd was a static pod with kubeadm's manifest. An empty host does not show that.
    #[serde(default)]
    pub has_etcd_pod: bool,
    /// The image of that pod.
    #[serde(default)]
    pub etcd_image: Option<String>,
}

impl Goal {
    /// Returns the corresponding goal for the events etcd; `None` if the goal does not affect it.
    #[must_use]
    pub fn for_events(self, members: &[WantedHost]) -> Option<Self> {
        let of_members = |removal: Removal| {
            let is_member = |host: &String| members.iter().any(|member| member.host == *host);
            let hosts = removal.hosts.into_iter().filter(is_member).collect();
            Removal { hosts, only_etcd: true, ..removal }
        };
        match self {
            Self::Recover | Self::GrowEtcd | Self::RepairPeerUrls | Self::Follow => Some(self),
            // The main etcd already has its first member. The events etcd starts empty: events expire after an hour.
            Self::Bootstrap => Some(Self::Recover),
            Self::AddControlPlane => Some(Self::GrowEtcd),
            Self::Replace(removal) => Some(Self::Replace(of_members(removal))),
            Self::Remove(removal) => {
                Some(of_members(removal)).filter(|one| !one.hosts.is_empty()).map(Self::Remove)
            }
            // Snapshots cover only the main etcd. Both clusters share certificates, and members move with their hosts.
            Self::RollBack
            | Self::Move
            | Self::Renew { .. }
            | Self::Scale
            | Self::Promote(_)
            | Self::RestartProxies
            | Self::ReplaceAuthority
            | Self::RetireAuthority
            | Self::Approve
            | Self::Tidy
            | Self::CheckUpgrade => None,
        }
    }
}
