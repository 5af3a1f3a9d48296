//! What was seen: one typed view of the cluster, as each host and each etcd member shows it.
//!
//! Unreachable is a value here, not an error. Nothing is derived: that is `decide`'s work.

use super::kube::status::{Certificate, KubeHost};
use super::layout::Layout;
use super::paths::Deployment;
mod config;
mod history;
mod member;
mod sample;

pub use super::unit::Unit;
pub use history::{DataCopy, DataTime, Progress, RunMark, RunState, UnsafeSetting};
use indexmap::IndexMap;
pub use member::{Alarm, Directory, Member, MemberView, PeerAnswer, PeerList};
pub use sample::{DataSample, HashSample, RevisionSample};
use serde::{Deserialize, Serialize};

/// Everything that was seen in one observation, by inventory name, in the inventory's order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// When the observation began, RFC 3339, UTC.
    pub observed_at: String,
    /// Each host that was looked at: always every host of the relevant groups, whatever `--limit`.
    pub hosts: IndexMap<String, HostStatus>,
    /// The newest backup, or why none can be read; `None` when nobody asked for it, or no store is named.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Result<SeenBackup, String>>,
    /// Copies of etcd's data on this machine and in the backup store; only looked for if no host has data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<DataCopy>,
}

impl ClusterStatus {
    /// The layouts of the etcd hosts and control planes that were probed.
    pub(crate) fn layouts(&self) -> IndexMap<String, Layout> {
        let of = |(name, host): (&String, &HostStatus)| {
            let etcd = host.etcd.as_ref().and_then(|etcd| etcd.layout.as_deref()).cloned();
            let kube = host.kube().filter(|kube| kube.manifests.contains_key("kube-apiserver"));
            let mut layout = etcd.or_else(|| kube.map(|_| Layout::default()))?;
            layout.binaries.extend(kube.into_iter().flat_map(|kube| kube.binaries.clone()));
            Some((name.clone(), layout))
        };
        self.hosts.iter().filter_map(of).collect()
    }
}

/// A backup in its store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenBackup {
    /// Its name.
    pub id: String,
    /// When it was begun, in seconds since 1970.
    pub taken_at: i64,
    /// Whether a rehearsal has proved that it would save the cluster.
    pub rehearsed: bool,
}

/// One host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostStatus {
    /// Whether we got in.
    pub reach: Reach,
    /// What would let us in, where that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
    /// The sections of the probe that timed out. The host is then [`Reach::Denied`], and `etcd` has only what was
    /// answered.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unanswered: Vec<String>,
    /// The host's clock minus ours, in milliseconds.
    pub clock_offset_ms: Option<i64>,
    /// What was found of etcd; `None` when we did not get in, and where none is wanted.
    pub etcd: Option<EtcdHost>,
    /// What was found of Kubernetes, or why nothing was; `None` when we did not get in, and where
    /// none is wanted.
    #[serde(default)]
    pub kube: Option<Result<KubeHost, String>>,
}

impl HostStatus {
    /// A host that was not looked at.
    pub fn unseen(reach: Reach) -> Self {
        Self {
            reach,
            remedy: None,
            unanswered: Vec::new(),
            clock_offset_ms: None,
            etcd: None,
            kube: None,
        }
    }

    /// What was found of Kubernetes.
    pub fn kube(&self) -> Option<&KubeHost> {
        self.kube.as_ref().and_then(|kube| kube.as_ref().ok())
    }
}

/// Whether a host let us look.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum Reach {
    /// Logged in, and root.
    Reached,
    /// No sign of life over SSH: it may be off, or only cut off from here.
    Unreachable {
        /// What the network said.
        reason: String,
    },
    /// It answers but does not let us look: host key, login, or becoming root.
    Denied {
        /// What was refused.
        reason: String,
    },
}

/// etcd on one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts of a host")]
pub struct EtcdHost {
    /// How it is run there; `None` where nothing of it is.
    #[serde(default)]
    pub deployment: Option<Deployment>,
    /// The installer whose layout it is, where that is neither Kubespray's nor kubeadm's.
    #[serde(default)]
    pub profile: Option<String>,
    /// Where the manifest lies when the kubelet runs etcd; `None` where it does not.
    #[serde(default)]
    pub manifest: Option<String>,
    /// The service: of a static pod its process, and the manifest that has the kubelet start it.
    pub unit: Unit,
    /// Whether the service starts at boot.
    pub enabled: bool,
    /// How long the service's process has run, in seconds; `None` when there is none.
    #[serde(default)]
    pub running_for: Option<u64>,
    /// The last line of its log, where the service ends and is started again and again.
    #[serde(default)]
    pub crash: Option<String>,
    /// Its effective configuration.
    pub config: Option<EtcdConfig>,
    /// The data directory.
    pub data: DataDir,
    /// The programs.
    pub tools: Tools,
    /// Whether the etcd CA's private key is on this host.
    pub has_ca_key: bool,
    /// What the host's own member says of itself; `Err` is why it does not answer.
    pub own_view: Result<MemberView, String>,
    /// What other members' client URLs answer when asked from this host.
    pub peer_views: IndexMap<String, Result<MemberView, String>>,
    /// What the peer ports of other members answer the host's own one over a new connection, by peer
    /// URL.
    #[serde(default)]
    pub peer_answers: IndexMap<String, PeerAnswer>,
    /// What the host's own member tells its peers, where it runs and does not answer clients.
    #[serde(default)]
    pub peer_list: Option<PeerList>,
    /// What the etcd log says is wrong.
    pub log_signs: Vec<LogSign>,
    /// Leftovers of earlier runs beside or inside the data directory, newest last.
    pub leftovers: Vec<Leftover>,
    /// The newest restore of a member here, by the record that it left.
    #[serde(default)]
    pub restored: Option<RestoreRecord>,
    /// The newest run that restored a member here and took that back, as the members found no quorum together.
    #[serde(default)]
    pub undone_by: Option<String>,
    /// Whether a run has its lock here.
    #[serde(default)]
    pub locked: bool,
    /// The run that made a member of this host, by the mark that it left: a member that is healthy
    /// again although it is still declared broken. A reinstalled host has lost the mark.
    #[serde(default)]
    pub recovered_by: Option<String>,
    /// Whether a run that died has left word here to OpenShift's etcd operator, which is taken back after a while.
    #[serde(default)]
    pub told_operator: bool,
    /// Addresses that hosts had before a move, and those that they got, as its run wrote them down here.
    #[serde(default)]
    pub moved: IndexMap<String, String>,
    /// The members that its database has. Up to 3.5 etcd goes by another list, which is in its log, and from
    /// 3.6 on by this one: `None` if its member answers and that makes no difference, or it could not be read.
    #[serde(default)]
    pub stored_members: Option<Vec<StoredMember>>,
    /// The certificates that its settings name, without their keys: its own, and the authorities
    /// that it trusts. Of a file with several the first.
    #[serde(default)]
    pub certificates: Vec<Certificate>,
    /// How far its database goes; `None` if its member answers, or the database could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// Directories set aside and snapshots that runs have left here; only listed if no data is in place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<DataCopy>,
    /// Settings that would break up the cluster when etcd starts here.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsafe_settings: Vec<UnsafeSetting>,
    /// The last run that changed this host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_run: Option<RunMark>,
    /// When its database was last written to; only read where its member has no quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_time: Option<DataTime>,
    /// How etcd is set up here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layout: Option<Box<Layout>>,
}

/// Nothing of etcd was found.
impl Default for EtcdHost {
    fn default() -> Self {
        Self {
            deployment: None,
            profile: None,
            manifest: None,
            unit: Unit::default(),
            enabled: false,
            running_for: None,
            crash: None,
            config: None,
            data: DataDir::default(),
            tools: Tools::default(),
            has_ca_key: false,
            own_view: Err("not asked".to_owned()),
            peer_views: IndexMap::new(),
            peer_answers: IndexMap::new(),
            peer_list: None,
            log_signs: Vec::new(),
            leftovers: Vec::new(),
            restored: None,
            undone_by: None,
            locked: false,
            recovered_by: None,
            told_operator: false,
            moved: IndexMap::new(),
            stored_members: None,
            certificates: Vec::new(),
            progress: None,
            copies: Vec::new(),
            unsafe_settings: Vec::new(),
            last_run: None,
            data_time: None,
            layout: None,
        }
    }
}

impl EtcdHost {
    /// The newest run that was cut off between setting the old data aside and putting the restored
    /// data in its place: both lie there under its id, and nothing is in place.
    pub fn cut_off_run(&self) -> Option<&str> {
        if matches!(self.data.content, DataContent::Present { .. }) {
            return None;
        }
        let of = |kind| self.leftovers.iter().filter(move |left| left.kind == kind);
        of(LeftoverKind::Restored)
            .map(|left| left.run.as_str())
            .filter(|run| of(LeftoverKind::Aside).any(|left| left.run == *run))
            .max()
    }
}

/// The values of etcd's configuration that a recovery needs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdConfig {
    /// `ETCD_NAME`.
    pub name: String,
    /// `ETCD_INITIAL_ADVERTISE_PEER_URLS`.
    pub peer_urls: Vec<String>,
    /// `ETCD_ADVERTISE_CLIENT_URLS`.
    pub client_urls: Vec<String>,
    /// `ETCD_INITIAL_CLUSTER` as (name, peer URL), in the file's order.
    pub initial_cluster: Vec<(String, String)>,
    /// `ETCD_INITIAL_CLUSTER_STATE`.
    pub initial_cluster_state: String,
    /// `ETCD_INITIAL_CLUSTER_TOKEN`, or the token of a restore that the host is marked with in its place.
    pub token: String,
    /// `ETCD_DATA_DIR`; empty when not set.
    #[serde(default)]
    pub data_dir: String,
    /// `ETCD_WAL_DIR` or `--wal-dir`; empty when not set, and the log is in the data directory then.
    #[serde(default)]
    pub wal_dir: String,
}

/// The data directory on one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataDir {
    /// Its path.
    pub path: String,
    /// The directory that `path` leads to, when `path` is a link.
    #[serde(default)]
    pub target: Option<String>,
    /// What is in it.
    pub content: DataContent,
    /// Whether it is a mount point (a dedicated disk): it cannot be renamed or removed then.
    pub mount_point: bool,
    /// Whether its file system is mounted read-only.
    pub read_only: bool,
    /// Free bytes on its file system.
    pub free_bytes: u64,
    /// The size of its file system in bytes; 0 where it is not known.
    #[serde(default)]
    pub size_bytes: u64,
}

impl DataDir {
    /// The directory itself. When `path` is a link, runs move what it leads to.
    pub fn directory(&self) -> &str {
        self.target.as_deref().unwrap_or(&self.path)
    }
}

/// Where a run puts what belongs to a data directory: beside it, or inside it when it is a mount
/// point, which can't be renamed. Both are on the same disk, so every move is a rename.
pub fn beside_data(directory: &str, mount_point: bool, what: &str, run: &str) -> String {
    let joint = if mount_point { '/' } else { '.' };
    format!("{directory}{joint}{what}-{run}")
}

/// What a data directory holds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum DataContent {
    /// There is no such directory.
    #[default]
    Missing,
    /// It holds no member data.
    Empty,
    /// `member/snap/db` and the write-ahead log are there.
    Present {
        /// Size of `member/snap/db`.
        db_bytes: u64,
        /// The key-value store's revision in it. `None` while its member answers, and where it could
        /// not be read in time.
        #[serde(default)]
        revision: Option<i64>,
    },
    /// Member data is there only in part, or cannot be read.
    Damaged {
        /// What is missing or wrong.
        reason: String,
    },
}

/// Versions of the etcd programs on a host, `3.5.16`; `None` when absent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tools {
    /// The server.
    pub etcd: Option<String>,
    /// The client.
    pub etcdctl: Option<String>,
    /// The offline tool, from 3.5 on.
    pub etcdutl: Option<String>,
    /// Where the offline tool is.
    #[serde(default)]
    pub etcdutl_path: Option<String>,
    /// The image that the server is in, where its unit starts a container of Docker.
    #[serde(default)]
    pub image: Option<String>,
}

/// A member as a database has it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredMember {
    /// Its id.
    pub id: u64,
    /// Its name; empty for one that never started.
    pub name: String,
    /// Whether it is a learner there.
    pub learner: bool,
    /// Whether the database also has it among those that were removed.
    #[serde(default)]
    pub removed: bool,
}

/// What a line of the etcd log says is wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogSign {
    /// An old member talks to a restored cluster.
    ClusterIdMismatch,
    /// The member was removed and must not come back with its data.
    PermanentlyRemoved,
    /// The data directory was emptied under a living member id.
    RaftLogLost,
    /// A joiner's initial cluster does not equal the membership.
    MembershipMismatch,
    /// A certificate expired, or a clock is wrong.
    CertificateExpired,
    /// A certificate is refused by the other side, or names other addresses.
    CertificateRefused,
    /// The backend is corrupt.
    Corrupt,
    /// The disk is full, or the space quota is used up.
    NoSpace,
    /// The disk or the backend file is broken.
    DiskBroken,
}

/// What an earlier run left on a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leftover {
    /// The directory.
    pub path: String,
    /// Whether it is old data moved aside, or a restored directory that was not put in place yet.
    pub kind: LeftoverKind,
    /// The run that left it.
    pub run: String,
}

/// What a restore leaves on record on its host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreRecord {
    /// The new cluster's token, which names the run.
    pub token: String,
    /// When it was put in place, in seconds since 1970 by the host's clock.
    pub at: i64,
    /// SHA-256 of the operator's snapshot, hexadecimal; `None` when it was the host's own data.
    pub snapshot: Option<String>,
    /// Whether the member began alone. Else it has no quorum without others.
    #[serde(default = "yes")]
    pub alone: bool,
    /// The members that the restored cluster starts with, as (name, peer URL); empty if they are not recorded.
    #[serde(default)]
    pub members: Vec<(String, String)>,
    /// By how much the revision was raised; `None` if that is not recorded, or the snapshot is no longer on the host.
    #[serde(default)]
    pub bump_revision: Option<u64>,
}

fn yes() -> bool {
    true
}

/// The kinds of [`Leftover`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeftoverKind {
    /// `<dir>.rrecover-<run>`: the old data, kept.
    Aside,
    /// `<dir>.new-<run>`: restored, complete, not in place yet.
    Restored,
}

impl LeftoverKind {
    /// The word for it in the names that [`beside_data`] makes.
    pub fn word(self) -> &'static str {
        match self {
            Self::Aside => "rrecover",
            Self::Restored => "new",
        }
    }
}
