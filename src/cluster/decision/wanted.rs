//! What is wanted of a cluster: by the inventory, and by who calls.

use crate::cluster::goal::Goal;
use serde::{Deserialize, Serialize};

/// What the operator wants, read from the inventory and the extra variables.
#[expect(clippy::struct_excessive_bools, reason = "each is a choice of its own")]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedCluster {
    /// Every host of `etcd` and `broken_etcd`, in the inventory's order, `etcd` first.
    pub hosts: Vec<WantedHost>,
    /// `-e etcd_snapshot=FILE`, already looked at here.
    pub snapshot: Option<SnapshotFile>,
    /// What that snapshot is, if it is known to be of this cluster: `the data from before run 01J…`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_origin: Option<String>,
    /// `-e backup=DIRECTORY`, as `rrecover backup fetch` has opened it.
    #[serde(default)]
    pub backup: Option<OpenedBackup>,
    /// `rr_fence_confirmed`: hosts that the operator certifies as powered off.
    pub fenced: Vec<String>,
    /// `rr_restore_from`: the host whose data the operator has chosen to go on with.
    #[serde(default)]
    pub restore_from: Option<String>,
    /// Whether requests for etcd's certificates are signed elsewhere: `etcd_signing_dir`.
    #[serde(default)]
    pub signs_elsewhere: bool,
    /// `--yes`: nobody reads the questions, so only what is named may be given up unseen.
    #[serde(default)]
    pub unattended: bool,
    /// `etcd_snapshot_without_digest`: a copied database may be restored without asking.
    #[serde(default)]
    pub without_digest: bool,
    /// `trust_declared`: a host in `broken_etcd` is broken even when its member is healthy.
    pub trust_declared: bool,
    /// `node_bootstrap`: a playbook of the operator's makes of a host what can join.
    #[serde(default)]
    pub bootstrap: bool,
    /// The hosts that `--limit` leaves, which may be changed; `None` is all. It never narrows what
    /// is observed or counted.
    pub limit: Option<Vec<String>>,
    /// The run's id: names what is kept aside and the new cluster's token.
    pub run_id: String,
    /// `rr_bump_revision`.
    pub bump_revision: u64,
    /// Hosts whose etcd this run, or the one that it continues, has started or joined already.
    /// They are not started again, so that a member that does not stay up ends in a refusal, not
    /// in a loop; and one that is healthy now stays, although it is still declared broken.
    #[serde(default)]
    pub started: Vec<String>,
    /// Hosts that this run has made from a backup. Another time would change nothing.
    #[serde(default)]
    pub rebuilt: Vec<String>,
    /// Whether an earlier run has not come to its end: its last steps may be left to do.
    #[serde(default)]
    pub resumes: bool,
    /// That run's ID, if it was interrupted and the hosts name it.
    #[serde(default)]
    pub interrupted_run: Option<String>,
    /// What was out of order when the run started; `None` leaves the cluster's components out of its verification.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baseline: Option<Baseline>,
    /// What the run is for.
    #[serde(default)]
    pub goal: Goal,
    /// Every host of `kube_control_plane`, `broken_kube_control_plane` and `kube_node`, in that
    /// order; empty where the inventory has no Kubernetes.
    #[serde(default)]
    pub nodes: Vec<WantedNode>,
    /// Masters and nodes that openshift-ansible or RKE looks after: only their files are dealt with here.
    #[serde(default)]
    pub others: Vec<WantedNode>,
    /// The members that the second etcd, which keeps events, shall have; empty where there is none, or the run is
    /// not about it.
    #[serde(default)]
    pub events: Vec<WantedHost>,
    /// Every host of `lb`, as OpenShift's inventories call load balancers in front of the API servers.
    #[serde(default)]
    pub balancers: Vec<String>,
    /// The name of the distribution that the inventory is for; `None` is Kubespray, or as the hosts show.
    #[serde(default)]
    pub distribution: Option<String>,
    /// Whether that is `okd3`, as earlier releases said it.
    #[serde(default)]
    pub openshift3: bool,
    /// `ETCD_INITIAL_CLUSTER_STATE` and `ETCD_INITIAL_CLUSTER_TOKEN` as the installer's next run writes them; `None`
    /// where none does.
    #[serde(default)]
    pub initial_cluster: Option<[String; 2]>,
}

/// What was out of order in Kubernetes when a run started.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Baseline {
    /// When it started, in seconds since 1970.
    pub at: i64,
    /// The names of the components that did not work.
    pub outages: Vec<String>,
}

/// The name that [`WantedCluster`] had in version 0.1.
#[deprecated(note = "it is `WantedCluster`")]
pub type Wanted = WantedCluster;

impl WantedCluster {
    /// The same for a second etcd of these hosts, which is no more than that; `None` when the goal has nothing to
    /// do with it.
    #[must_use]
    pub fn for_events(self) -> Option<Self> {
        let goal = self.goal.clone().for_events(&self.hosts)?;
        Some(Self { goal, nodes: Vec::new(), balancers: Vec::new(), ..self })
    }

    /// The hosts that have a member when the goal is reached.
    pub fn staying(&self) -> impl Iterator<Item = &WantedHost> {
        let leaves = |host: &WantedHost| match &self.goal {
            Goal::Remove(removal) | Goal::Replace(removal) => removal.hosts.contains(&host.host),
            _ => false,
        };
        self.hosts.iter().filter(move |host| host.in_etcd && !host.declared_broken && !leaves(host))
    }

    /// The hosts that may send others to the API servers: nodes with a proxy, and load balancers.
    pub fn senders(&self) -> impl Iterator<Item = &String> {
        let node = |host: &&String| self.nodes.iter().any(|node| node.host == **host);
        let balancers = self.balancers.iter().filter(move |host| !node(host));
        self.nodes.iter().map(|node| &node.host).chain(balancers)
    }
}

/// One host of Kubernetes as the inventory wants it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedNode {
    /// The inventory's name.
    pub host: String,
    /// The node's name in Kubernetes: `kube_override_hostname`, else the inventory's name in lower
    /// case, as the kubelet has it.
    pub node: String,
    /// Where others reach it; `None` when no address is known.
    pub address: Option<String>,
    /// What its kubelet gives as the node's own addresses, one of each family of the cluster; empty leaves it
    /// to the kubelet.
    #[serde(default)]
    pub node_ips: Vec<String>,
    /// Where its API server is reached, `host:port`, when it shall have one and an address is known.
    pub api_server: Option<String>,
    /// Whether it stands in `kube_control_plane`.
    pub control_plane: bool,
    /// Whether it stands in `kube_node`.
    pub worker: bool,
    /// Whether it stands in `broken_kube_control_plane`.
    pub declared_broken: bool,
}

/// One host as the inventory wants it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WantedHost {
    /// The inventory's name.
    pub host: String,
    /// Whether it stands in `etcd`.
    pub in_etcd: bool,
    /// Whether it stands in `broken_etcd`.
    pub declared_broken: bool,
    /// `etcd_member_name`, or `etcd<N>` by its place in the group. A name that the host's own
    /// configuration or the member list already has wins.
    pub member_name: String,
    /// `https://<etcd_access_address>:2380`; empty when no address is known.
    pub peer_url: String,
    /// `https://<etcd_access_address>:2379`; empty when no address is known.
    pub client_url: String,
}

/// A snapshot file on this machine, as far as it can be checked here.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotFile {
    /// Its path.
    pub path: String,
    /// Its size in bytes.
    pub bytes: u64,
    /// SHA-256 of the whole file, hexadecimal.
    pub sha256: String,
    /// Whether the trailing digest is there. (A wrong one is refused before deciding.)
    pub has_digest: bool,
    /// The key-value store's revision in it.
    pub revision: i64,
    /// How many keys it holds.
    pub total_keys: u64,
    /// The `clusterVersion` that it carries, `3.5.0`.
    pub cluster_version: Option<String>,
    /// When it was last written to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<crate::cluster::status::DataTime>,
}

impl SnapshotFile {
    /// What the operator has to know before a file without a digest is restored.
    pub fn without_digest(&self) -> String {
        format!(
            "`{}` is a copy of etcd's database file, not a snapshot: it has no digest, so damage may go \
             unnoticed, and the last writes before the copy may be missing",
            self.path
        )
    }
}

/// A backup, opened into files of this machine.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenedBackup {
    /// Its name.
    pub id: String,
    /// When it was begun, RFC 3339, UTC.
    pub taken_at: String,
    /// The UID of its namespace `kube-system`: what comes back has to be that cluster.
    pub cluster_uid: Option<String>,
    /// The hosts whose files it has.
    pub hosts: Vec<OpenedHost>,
    /// Archives of programs that make a host a node and a member.
    pub programs: Vec<String>,
    /// Archives of container images that a control plane runs.
    pub images: Vec<String>,
    /// The snapshot of etcd.
    pub snapshot: Option<String>,
}

/// What a backup has of one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenedHost {
    /// The inventory's name of then.
    pub host: String,
    /// Its node's name in Kubernetes.
    pub node: Option<String>,
    /// Where others reached it then.
    pub address: Option<String>,
    /// The archive of its files.
    pub files: String,
}
