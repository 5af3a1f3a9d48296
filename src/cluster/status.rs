//! Defines the probed state of the cluster, as each host and each etcd member reports it.
//!
//! An unreachable host is a value here, not an error. These types hold raw facts; `decide` draws the conclusions.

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

/// The result of one probe of the whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// When the observation began, RFC 3339, UTC.
    pub observed_at: String,
    /// The probed hosts by name, in inventory order: all hosts of the relevant groups, regardless of `--limit`.
    pub hosts: IndexMap<String, HostStatus>,
    /// The newest backup, or why none can be read; `None` if it was not requested or no store is configured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Result<SeenBackup, String>>,
    /// Copies of etcd's data on this machine and in the backup store; only searched for if no host has data.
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
    /// When the backup started, in seconds since 1970.
    pub taken_at: i64,
    /// Whether a rehearsal has verified that the cluster can be restored from it.
    pub rehearsed: bool,
}

/// The probed state of one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostStatus {
    /// Whether the host could be reached and probed.
    pub reach: Reach,
    /// Advice on how to regain access, if the cause is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
    /// The sections of the probe that timed out. The host is then [`Reach::Denied`], and `etcd` has only the results of
    /// the other sections.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unanswered: Vec<String>,
    /// The host's clock minus this machine's, in milliseconds.
    pub clock_offset_ms: Option<i64>,
    /// The etcd probe result; `None` if the host was not reached or is not meant to run etcd.
    pub etcd: Option<EtcdHost>,
    /// The Kubernetes probe result or its error; `None` if the host was not reached or is not meant to be a node.
    #[serde(default)]
    pub kube: Option<Result<KubeHost, String>>,
}

impl HostStatus {
    /// Returns the status of a host that could not be probed.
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

    /// Returns the Kubernetes probe result, if that probe succeeded.
    pub fn kube(&self) -> Option<&KubeHost> {
        self.kube.as_ref().and_then(|kube| kube.as_ref().ok())
    }
}

/// Whether a host could be reached and probed over SSH.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "state")]
pub enum Reach {
    /// Logged in with root privileges.
    Reached,
    /// No response over SSH: the host may be off, or only unreachable from this machine.
    Unreachable {
        /// The network error.
        reason: String,
    },
    /// The host answers, but the host key check, the login or becoming root failed.
    Denied {
        /// The reason for the failure.
        reason: String,
    },
}

/// The probed etcd state of one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts of a host")]
pub struct EtcdHost {
    /// How etcd is deployed; `None` if there is no trace of it.
    #[serde(default)]
    pub deployment: Option<Deployment>,
    /// The detected distribution, unless it is Kubespray or kubeadm.
    #[serde(default)]
    pub profile: Option<String>,
    /// The path of the static pod manifest; `None` if the kubelet does not run etcd.
    #[serde(default)]
    pub manifest: Option<String>,
    /// The state of the service. For a static pod, it is derived from the process and the manifest.
    pub unit: Unit,
    /// Whether the service starts at boot.
    pub enabled: bool,
    /// How long the service's process has run, in seconds; `None` when there is none.
    #[serde(default)]
    pub running_for: Option<u64>,
    /// The last log line, if the service is in a crash loop.
    #[serde(default)]
    pub crash: Option<String>,
    /// Its effective configuration.
    pub config: Option<EtcdConfig>,
    /// The data directory.
    pub data: DataDir,
    /// The installed etcd binaries.
    pub tools: Tools,
    /// Whether the etcd CA's private key is on this host.
    pub has_ca_key: bool,
    /// The status that the host's own member reports, or the reason why it does not answer.
    pub own_view: Result<MemberView, String>,
    /// The statuses of the other members, queried from this host, by client URL.
    pub peer_views: IndexMap<String, Result<MemberView, String>>,
    /// The result of a new connection from this host's member to each other member, by peer URL.
    #[serde(default)]
    pub peer_answers: IndexMap<String, PeerAnswer>,
    /// The member list served on the peer port, if the host's member runs but does not answer clients.
    #[serde(default)]
    pub peer_list: Option<PeerList>,
    /// The problems found in etcd's log.
    pub log_signs: Vec<LogSign>,
    /// Directories that earlier runs left next to or inside the data directory, newest last.
    pub leftovers: Vec<Leftover>,
    /// The record of the newest restore on this host.
    #[serde(default)]
    pub restored: Option<RestoreRecord>,
    /// The newest run that restored a member here and reverted it, because the restored members reached no quorum.
    #[serde(default)]
    pub undone_by: Option<String>,
    /// Whether a run holds the lock on this host.
    #[serde(default)]
    pub locked: bool,
    /// The run that made this host a member, according to its mark. This identifies a member that has been recovered
    /// but is still declared broken. Reinstalling the host removes the mark.
    #[serde(default)]
    pub recovered_by: Option<String>,
    /// Whether a killed run left an override for OpenShift's etcd operator here. It is reverted after a while.
    #[serde(default)]
    pub told_operator: bool,
    /// Maps old addresses to new ones, as recorded here by the run that changed them.
    #[serde(default)]
    pub moved: IndexMap<String, String>,
    /// The member list in the database. etcd uses it from 3.6 on; up to 3.5 it uses a separate list in the WAL. `None`
    /// if it could not be read, or if the member answers and the stored list does not matter.
    #[serde(default)]
    pub stored_members: Option<Vec<StoredMember>>,
    /// The certificates in etcd's configuration, without keys: its own and its trusted CAs. Only the first certificate
    /// of each file is included.
    #[serde(default)]
    pub certificates: Vec<Certificate>,
    /// The database's revision and raft position; `None` if the member answers or the database is unreadable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// Directories set aside and snapshots that runs have left here; only listed if no data is in place.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<DataCopy>,
    /// Settings that would split the cluster or bootstrap an empty one when etcd starts on this host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsafe_settings: Vec<UnsafeSetting>,
    /// The last run that changed this host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_run: Option<RunMark>,
    /// The time of the last write to the database; only read if the host's member has no quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_time: Option<DataTime>,
    /// How etcd is set up here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layout: Option<Box<Layout>>,
}

/// A host without any trace of etcd.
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
    /// Returns the newest run that was interrupted between moving the old data aside and moving the restored data into
    /// place: both directories exist with its ID, and the data directory has no data.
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
    /// `ETCD_INITIAL_CLUSTER_TOKEN`, unless a mark on the host records the token of a restore instead.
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
    /// The target of `path`, if that is a symbolic link.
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
    /// Returns the directory that a recovery moves: `path`, or its target if `path` is a symbolic link.
    pub fn directory(&self) -> &str {
        self.target.as_deref().unwrap_or(&self.path)
    }
}

/// Returns the path of a run's working directory: next to the data directory, or inside it if that is a mount point,
/// which can't be renamed. Either is on the same disk, so every move is a rename.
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

/// The versions of the etcd binaries on a host, such as `3.5.16`; `None` if absent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tools {
    /// The server.
    pub etcd: Option<String>,
    /// The client.
    pub etcdctl: Option<String>,
    /// The offline tool, from 3.5 on.
    pub etcdutl: Option<String>,
    /// The path of `etcdutl`.
    #[serde(default)]
    pub etcdutl_path: Option<String>,
    /// The etcd image, if the unit starts a Docker container.
    #[serde(default)]
    pub image: Option<String>,
}

/// A member as recorded in an etcd database.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredMember {
    /// Its id.
    pub id: u64,
    /// Its name; empty for one that never started.
    pub name: String,
    /// Whether it is recorded as a learner.
    pub learner: bool,
    /// Whether the database also lists it as removed.
    #[serde(default)]
    pub removed: bool,
}

/// A problem recognized in etcd's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogSign {
    /// An old member talks to a restored cluster.
    ClusterIdMismatch,
    /// The member was removed and must not come back with its data.
    PermanentlyRemoved,
    /// The data directory was emptied while the member was still in the cluster.
    RaftLogLost,
    /// A joining member's initial cluster does not match the member list.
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

/// A directory that an earlier run left on a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leftover {
    /// The directory.
    pub path: String,
    /// Whether the directory holds old data that was moved aside, or restored data that is not installed yet.
    pub kind: LeftoverKind,
    /// The run that left it.
    pub run: String,
}

/// The record that a restore writes on its host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreRecord {
    /// The new cluster's token, which names the run.
    pub token: String,
    /// When the restored data was moved into place, in seconds since 1970 by the host's clock.
    pub at: i64,
    /// SHA-256 of the operator's snapshot, hexadecimal; `None` when it was the host's own data.
    pub snapshot: Option<String>,
    /// Whether the member was restored as the only member. Otherwise it needs the others for quorum.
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
    /// `<dir>.new-<run>`: fully restored data that is not yet installed as the data directory.
    Restored,
}

impl LeftoverKind {
    /// Returns the suffix for this kind in the names that [`beside_data`] builds.
    pub fn word(self) -> &'static str {
        match self {
            Self::Aside => "rrecover",
            Self::Restored => "new",
        }
    }
}
