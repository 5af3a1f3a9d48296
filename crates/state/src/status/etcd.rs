//! Defines what the probe finds about etcd on one host.

use super::data::{DataContent, DataDir, Leftover, LeftoverKind, RestoreRecord};
use super::history::{DataCopy, RunMark, UnsafeSetting};
use super::member::{MemberView, PeerAnswer, PeerList};
use super::salvage::{Salvage, SalvageMarks, Salvaged};
use crate::kube::facts::NodeFacts;
use crate::kube::status::Certificate;
use crate::layout::Layout;
use crate::paths::Deployment;
use crate::unit::Unit;
use crate::version::Version;
use indexmap::IndexMap;
use rrecover_base::etcd_data::{
    DataTime, EtcdConfig, Member, Progress, SnapshotFile, StoredMember,
};
use serde::{Deserialize, Serialize};

/// The probed etcd state of one host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EtcdHost {
    /// How etcd is deployed; `None` if the host has no trace of etcd.
    #[serde(default)]
    pub deployment: Option<Deployment>,
    /// The detected distribution, unless it is Kubespray or kubeadm.
    #[serde(default, rename = "profile")]
    pub distribution: Option<String>,
    /// The path of the static pod manifest; `None` if the kubelet does not run etcd.
    #[serde(default)]
    pub manifest: Option<String>,
    /// The state of etcd's service. For a static pod, the state is derived from the process and the manifest.
    pub unit: Unit,
    /// Whether the service starts at boot.
    pub enabled: bool,
    /// How long the etcd process has been running, in seconds; `None` if it is not running.
    #[serde(default)]
    pub running_for: Option<u64>,
    /// The facts that explain why etcd's systemd unit does not start or serve; empty for other deployments.
    #[serde(default, skip_serializing_if = "NodeFacts::is_empty")]
    pub facts: Box<NodeFacts>,
    /// etcd's effective configuration on this host.
    pub config: Option<EtcdConfig>,
    /// The data directory.
    pub data: DataDir,
    /// The installed etcd binaries.
    pub tools: Tools,
    /// Whether the etcd CA's private key is on this host.
    pub has_ca_key: bool,
    /// The status that the host's own member reports, or the reason why it does not answer.
    pub own_view: Result<MemberView, String>,
    /// The member's own certificates and trusted CAs, without keys. Only the first certificate of each file is
    /// included.
    #[serde(default)]
    pub certificates: Vec<Certificate>,
    /// Settings that would split the cluster or bootstrap an empty one when etcd starts on this host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsafe_settings: Vec<UnsafeSetting>,
    /// etcd's unit, paths and configuration files on this host.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layout: Option<Box<Layout>>,
    /// What etcd's log shows.
    #[serde(flatten)]
    pub log: LogFacts,
    /// What etcd's files show.
    #[serde(flatten)]
    pub stored: StoredFacts,
    /// The facts about the other members, as seen from the host.
    #[serde(flatten)]
    pub peers: PeerFacts,
    /// What earlier runs have left on the host.
    #[serde(flatten)]
    pub marks: RunMarks,
}

/// What etcd's log shows.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LogFacts {
    /// The error with which etcd exited, if it should run but does not.
    pub crash: Option<String>,
    /// Whether etcd served clients on this host before its present data directory was created.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub served_other_data: bool,
    /// The evidence in etcd's log that its disk is slow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow_disk: Option<String>,
    /// The same for the last five minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slow_disk_now: Option<String>,
    /// The problems found in etcd's log.
    #[serde(rename = "log_signs")]
    pub signs: Vec<LogSign>,
}

/// What etcd's files show.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StoredFacts {
    /// Whether etcd or its tools fail on the pages of the database file. Such data cannot be started or restored.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub database_damaged: bool,
    /// What a copy of the datastore's files has shown; `None` unless they may be damaged, and no quorum has the data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub salvage: Option<Box<Salvage>>,
    /// The member list in the database. etcd 3.6 and later use this list; earlier versions use a separate list in the
    /// WAL. `None` if the list is unreadable, or if the member answers and the stored list is not needed.
    #[serde(rename = "stored_members")]
    pub members: Option<Vec<StoredMember>>,
    /// The database's revision and raft position; `None` if the member answers or the database is unreadable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// The time of the last write to the database; only read if the host's member has no quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_time: Option<DataTime>,
}

/// The facts about the other members, as seen from the host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PeerFacts {
    /// The statuses of the other members, queried from this host, by client URL.
    #[serde(rename = "peer_views")]
    pub views: IndexMap<String, Result<MemberView, String>>,
    /// The result of a new connection from this host's member to each other member, by peer URL.
    #[serde(rename = "peer_answers")]
    pub answers: IndexMap<String, PeerAnswer>,
    /// Whether the member's peer key is that of its peer certificate; `false` if either cannot be read.
    #[serde(rename = "peer_key_matches", skip_serializing_if = "std::ops::Not::not")]
    pub key_matches: bool,
    /// The member list served on the peer port, if the host's member runs but does not answer clients.
    #[serde(rename = "peer_list")]
    pub list: Option<PeerList>,
}

/// What earlier runs and operators have left on the host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RunMarks {
    /// Directories that earlier runs left next to or inside the data directory, newest last.
    pub leftovers: Vec<Leftover>,
    /// The record of the newest restore on this host.
    pub restored: Option<RestoreRecord>,
    /// The ID of the newest run that rolled back its restore on this host, because the restored cluster had no quorum.
    pub undone_by: Option<String>,
    /// Whether a run holds the lock on this host.
    pub locked: bool,
    /// The ID of the run that made this host a member, from a marker file. The marker identifies a recovered member
    /// that is still declared broken. Reinstalling the host removes the marker.
    pub recovered_by: Option<String>,
    /// Whether a killed run left a temporary override for OpenShift's etcd Operator on this host.
    pub told_operator: bool,
    /// Whether a run's reset or join of a k3s, RKE2 or k0s server is in progress.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_starting_server: bool,
    /// Maps old addresses to new ones, as recorded on this host by the run that changed them.
    pub moved: IndexMap<String, String>,
    /// The last run that changed this host.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_run: Option<RunMark>,
    /// What an earlier salvage has left to do.
    #[serde(skip_serializing_if = "SalvageMarks::is_empty")]
    pub salvage_marks: SalvageMarks,
    /// Old data directories and snapshots that runs left on this host; listed only if the data directory has no data.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<DataCopy>,
    /// The data that somebody else has moved aside, newest first: member directories of etcd, or SQLite databases.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_behind: Vec<DataCopy>,
}

/// A host without any trace of etcd.
impl Default for EtcdHost {
    fn default() -> Self {
        Self {
            deployment: None,
            distribution: None,
            manifest: None,
            unit: Unit::default(),
            enabled: false,
            running_for: None,
            facts: Box::default(),
            config: None,
            data: DataDir::default(),
            tools: Tools::default(),
            has_ca_key: false,
            own_view: Err("not asked".to_owned()),
            certificates: Vec::new(),
            unsafe_settings: Vec::new(),
            layout: None,
            log: LogFacts::default(),
            stored: StoredFacts::default(),
            peers: PeerFacts::default(),
            marks: RunMarks::default(),
        }
    }
}

impl EtcdHost {
    /// Returns the newest run that was interrupted between moving the old data aside and installing the restored data.
    /// Both data copies then have that run's ID in their names, and the data directory has no data.
    pub fn cut_off_run(&self) -> Option<&str> {
        if matches!(self.data.content, DataContent::Present { .. }) {
            return None;
        }
        let of = |kind| self.marks.leftovers.iter().filter(move |left| left.kind == kind);
        of(LeftoverKind::Restored)
            .map(|left| left.run.as_str())
            .filter(|run| of(LeftoverKind::Aside).any(|left| left.run == *run))
            .max()
    }
}

/// The versions of the etcd binaries on a host, such as `3.5.16`; `None` if absent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tools {
    /// The version of `etcd`.
    pub etcd: Option<String>,
    /// The version of `etcdctl`.
    pub etcdctl: Option<String>,
    /// The version of `etcdutl`, the offline tool of etcd 3.5 and later.
    pub etcdutl: Option<String>,
    /// The path of `etcdutl`.
    #[serde(default)]
    pub etcdutl_path: Option<String>,
    /// The etcd image, if the unit starts a Docker container.
    #[serde(default)]
    pub image: Option<String>,
    /// The image that etcd runs, whether a unit, a kubelet or Docker starts it. The host may lack the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs: Option<String>,
    /// Whether the binaries are only expected to be in that image: nobody has taken them out yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_image: bool,
}

impl Tools {
    /// Returns the version in the tag of the image that etcd runs.
    fn image_version(&self) -> Option<Version> {
        let name = self.runs.as_deref()?.split('@').next()?.rsplit('/').next()?;
        Version::parse(name.split_once(':')?.1)
    }

    /// Returns the version of etcd on this host: that of its binary, or else of its image.
    pub fn server(&self) -> Option<Version> {
        self.etcd.as_deref().and_then(Version::parse).or_else(|| self.image_version())
    }

    /// Adds the binaries in etcd's image, for a host whose runtime has that image. A step takes them out when it needs
    /// them. Until then only the tag tells their version, and one without a version adds nothing.
    #[must_use]
    pub fn with_those_of_image(self) -> Self {
        let Some(version) = self.image_version() else { return self };
        let text = || Some(version.to_string());
        let etcdutl = text().filter(|_| version.has_etcdutl()).or(self.etcdutl);
        Self { etcd: text(), etcdctl: text(), etcdutl, in_image: true, ..self }
    }
}

/// A problem recognized in etcd's log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LogSign {
    /// Two members have different cluster IDs, as when an old member contacts a restored cluster.
    ClusterIdMismatch,
    /// The member was removed and must not come back with its data.
    PermanentlyRemoved,
    /// The data directory was emptied while the member was still in the cluster.
    RaftLogLost,
    /// A joining member's initial cluster does not match the member list.
    MembershipMismatch,
    /// A certificate expired, or a clock is wrong.
    CertificateExpired,
    /// A peer rejected a certificate, or the certificate was issued for other addresses.
    CertificateRefused,
    /// etcd's database is corrupt.
    Corrupt,
    /// The disk is full, or the space quota is used up.
    NoSpace,
    /// The disk or the database file is damaged.
    DiskBroken,
}

impl EtcdHost {
    pub fn has_data(&self) -> bool {
        matches!(self.data.content, DataContent::Present { .. })
    }

    /// Returns the revision of the data directory, as read from the database file.
    pub fn data_revision(&self) -> Option<i64> {
        match self.data.content {
            DataContent::Present { revision, .. } => revision,
            _ => None,
        }
    }

    /// Whether an earlier run left a directory of this kind on the host.
    pub fn has_left(&self, kind: LeftoverKind) -> bool {
        self.marks.leftovers.iter().any(|leftover| leftover.kind == kind)
    }

    /// Whether the newest restore on this host used `snapshot`.
    pub fn restored_from(&self, snapshot: &SnapshotFile) -> bool {
        let made_from = self.marks.restored.as_ref().and_then(|record| record.snapshot.as_ref());
        made_from == Some(&snapshot.sha256)
    }

    /// Whether the host has any trace of a member: etcd data, or an etcd service that is running, failed or enabled.
    pub fn has_traces(&self) -> bool {
        let runs = matches!(self.unit, Unit::Active | Unit::Activating | Unit::Failed);
        let data = !matches!(self.data.content, DataContent::Missing | DataContent::Empty);
        runs || data || (self.enabled && self.unit != Unit::Absent)
    }
}

impl EtcdHost {
    /// Returns the result of the examination, if it has found damage.
    pub fn damaged(&self) -> Option<&Salvage> {
        self.stored.salvage.as_deref().filter(|it| !it.damage.is_empty())
    }

    /// Returns the members at the end of the write-ahead log, if it was read and shows them.
    pub fn logged_members(&self) -> Option<&[Member]> {
        self.stored.salvage.as_ref()?.members.as_deref()
    }

    /// Returns the Raft term and index of the last entry of the write-ahead log, if it was read.
    pub fn last_entry(&self) -> Option<(u64, u64)> {
        Some(self.stored.salvage.as_ref()?.found.as_ref()?.last_entry)
    }

    /// Returns the database that has every write of this host's files.
    pub(crate) fn exact(&self) -> Option<&Salvaged> {
        self.stored.salvage.as_ref()?.found.as_ref().filter(|it| it.holes.is_none())
    }
}
