//! Defines the probed state of a cluster and of each host.

use super::etcd::EtcdHost;
use super::history::{DataCopy, RunMark, RunState, StoredMoment};
use super::member::MemberView;
use crate::kube::activity::Canary;
use crate::kube::certificates::FAR_OFF;
use crate::kube::status::KubeHost;
use crate::layout::{Layout, Origin};
use crate::words::shell_word;
use indexmap::IndexMap;
use jiff::Timestamp;
use rrecover_base::units::local_time;
use serde::{Deserialize, Serialize};

/// The result of one probe of the whole cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// When the probe started, as an RFC 3339 time in UTC.
    pub observed_at: String,
    /// The probed hosts by name, in inventory order: all hosts of the relevant groups, regardless of `--limit`.
    pub hosts: IndexMap<String, HostStatus>,
    /// The newest backup, or why none can be read; `None` if it was not requested or no store is configured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<Result<SeenBackup, String>>,
    /// Copies of etcd's data on this machine and in the backup store. The probe lists them only if no host has data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<DataCopy>,
    /// The newest data in the backup store. It is looked up only if etcd has no quorum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored: Option<StoredMoment>,
    /// The path of the key file that decrypts it, if this machine has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_file: Option<String>,
    /// Why the backup store could not be read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store_error: Option<String>,
    /// The peer URLs of the members outside the inventory that accept connections. They are tried only before a restore.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unlisted_members: Vec<String>,
    /// The result of the canary, if `diagnose` was asked for one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canary: Option<Canary>,
}

impl ClusterStatus {
    /// The UID of the namespace `kube-system`, if an API server has reported it.
    pub fn cluster_uid(&self) -> Option<String> {
        let mut kubes = self.hosts.values().filter_map(HostStatus::kube);
        kubes.find_map(|kube| kube.api.as_ref()?.as_ref().ok()?.cluster_uid.clone())
    }

    /// Whether `host` has a certificate that is not valid yet, or a clock that is far off. TLS calls both expired.
    pub fn is_early_or_off(&self, host: &HostStatus) -> bool {
        let offset = host.clock_offset_ms.unwrap_or(0) / 1000;
        let now = self.observed_at.parse().map_or(i64::MAX, jiff::Timestamp::as_second);
        let of_node = host.kube().map(|it| &it.certificates);
        let mut all = host.etcd.iter().map(|it| &it.certificates).chain(of_node).flatten();
        offset.abs() > FAR_OFF || all.any(|it| it.is_early(now.saturating_add(offset)))
    }

    /// The layouts of the etcd hosts and control planes that were probed, of new hosts, and on request of all nodes.
    pub fn layouts(&self, with_workers: bool) -> IndexMap<String, Layout> {
        let of = |(name, host): (&String, &HostStatus)| {
            let etcd = host.etcd.as_ref().and_then(|etcd| etcd.layout.as_deref()).cloned();
            let kube = host.kube().filter(|kube| {
                with_workers
                    || kube.manifests.contains_key("kube-apiserver")
                    || kube.layout.api_port.origin == Origin::Peer
            });
            let mut layout = etcd.or_else(|| kube.map(|_| Layout::default()))?;
            layout.binaries.extend(kube.into_iter().flat_map(|kube| kube.binaries.clone()));
            if let Some(kube) = host.kube().filter(|kube| !kube.layout.is_usual()) {
                layout.disagreements.extend(kube.layout.disagreements());
                layout.kubernetes = Some(kube.layout.clone());
            }
            Some((name.clone(), layout))
        };
        self.hosts.iter().filter_map(of).collect()
    }
}

/// A backup that the probe found in the backup store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenBackup {
    /// The backup's ID.
    pub id: String,
    /// When the backup started, in seconds since 1970.
    pub taken_at: i64,
    /// Whether a rehearsal (a test restore) has verified that the cluster can be restored from this backup.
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
    /// The SSH login succeeded, with root privileges.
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

impl HostStatus {
    /// Returns the status that the host's own member reports.
    pub fn own(&self) -> Option<&MemberView> {
        self.etcd.as_ref().and_then(|etcd| etcd.own_view.as_ref().ok())
    }

    pub fn config(&self) -> Option<&rrecover_base::etcd_data::EtcdConfig> {
        self.etcd.as_ref().and_then(|etcd| etcd.config.as_ref())
    }
}

impl ClusterStatus {
    /// Returns the newest run recorded on any host; `None` if that run finished. A host that was off has an old record.
    pub fn unfinished_run(&self) -> Option<&RunMark> {
        let marks =
            self.hosts.values().filter_map(|host| host.etcd.as_ref()?.marks.last_run.as_ref());
        let order = |mark: &&RunMark| {
            (mark.since.parse::<Timestamp>().ok(), mark.state == RunState::Finished)
        };
        marks.max_by_key(order).filter(|mark| mark.state != RunState::Finished)
    }

    /// Returns the options with which a playbook restores the newest moment of the backup store.
    pub fn newest_stored(&self) -> String {
        let is_backup = self.stored.is_some_and(|moment| moment.first_change.is_none())
            || self.other_datastore().is_some();
        let key = shell_word(self.key_file.as_deref().unwrap_or("backup.key"));
        format!("{} --identity {key}", if is_backup { "-e backup=latest" } else { "--at latest" })
    }

    /// Returns the options that restore lost data, and what they lose. The store is named only if it is ahead of every
    /// running member, because a follower also records an etcd that has started empty.
    pub fn newest_snapshot(&self) -> (String, String) {
        let mut running =
            self.hosts.values().filter_map(|host| host.etcd.as_ref()?.own_view.as_ref().ok());
        match self.stored.filter(|stored| running.all(|view| view.revision < stored.revision)) {
            Some(stored) => (
                self.newest_stored(),
                format!("everything written after {}", local_time(stored.at)),
            ),
            None => (
                "-e etcd_snapshot=FILE".to_owned(),
                "everything written after that snapshot".to_owned(),
            ),
        }
    }

    /// Returns all known copies of etcd's data, newest first.
    pub fn all_copies(&self) -> Vec<&DataCopy> {
        let on_hosts =
            self.hosts.values().flat_map(|host| &host.etcd).flat_map(|etcd| &etcd.marks.copies);
        let mut copies: Vec<&DataCopy> = on_hosts.chain(&self.copies).collect();
        copies.sort_by_key(|copy| std::cmp::Reverse(copy.at));
        copies
    }
}

impl ClusterStatus {
    /// Returns the host with a report that the operator has yet to confirm, and the report's summary.
    pub fn unconfirmed_salvage(&self) -> Option<(&str, &str)> {
        let summary = |etcd: &'_ EtcdHost| etcd.marks.salvage_marks.unconfirmed.is_some();
        let (name, host) =
            self.hosts.iter().find(|(_, host)| host.etcd.as_ref().is_some_and(summary))?;
        Some((name, host.etcd.as_ref()?.marks.salvage_marks.unconfirmed.as_deref()?))
    }
}
