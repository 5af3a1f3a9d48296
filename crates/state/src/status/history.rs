//! Defines what a host records about the past: its database's raft position, data copies, and earlier runs.

use jiff::Timestamp;
use rrecover_base::units::local_time;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A copy of etcd's data that no member uses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataCopy {
    /// The kind of copy: `directory` (a data directory that was moved aside), `snapshot`, `backup`, or the
    /// recorded `changes`.
    pub kind: String,
    /// The host that stores the copy; `None` if the copy is on this machine or in the backup store.
    pub host: Option<String>,
    /// The path of the copy, or the ID if the copy is a backup.
    pub path: String,
    /// When the copy was last written, in seconds since 1970.
    pub at: i64,
    /// The etcd revision of the copy; `None` if it could not be read.
    pub revision: Option<i64>,
}

/// The newest moment that the backup store can restore.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredMoment {
    pub cluster_id: u64,
    /// etcd's revision at that moment.
    pub revision: i64,
    /// In seconds since 1970.
    pub at: i64,
    /// The first revision of the recorded changes that lead up to it; `None` if it is a backup's moment.
    pub first_change: Option<i64>,
}

impl StoredMoment {
    /// Counts the recorded changes after a revision: `717 newer changes, recorded until …`. `None` if there are none.
    pub fn changes_after(self, revision: i64) -> Option<String> {
        let before = self.first_change? - 1;
        let (count, least) = (
            self.revision - revision.max(before),
            if revision < before { "at least " } else { "" },
        );
        let noun = if count == 1 { "change" } else { "changes" };
        (count > 0).then(|| {
            format!("{least}{count} newer {noun}, recorded until {},", local_time(self.at))
        })
    }
}

/// A setting that would split the cluster or bootstrap an empty one when etcd starts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnsafeSetting {
    /// `force-new-cluster` or `initial-cluster-state=new`.
    pub name: String,
    /// The file that contains the setting, or `systemd` or `docker` if only the loaded unit or container has it.
    pub source: String,
}

/// The record that a run writes on its hosts before changing anything, and updates when the run ends.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunMark {
    /// The run's ID.
    pub run: String,
    /// The run's goal, such as `remove-node`; empty if it was not recorded.
    #[serde(default)]
    pub goal: String,
    /// The login name of the operator who started the run.
    pub owner: String,
    /// The machine on which the run was started.
    pub machine: String,
    /// When the run started, as an RFC 3339 time in UTC.
    pub since: String,
    /// The state of the run.
    #[serde(default)]
    pub state: RunState,
    /// Whether `rrecover resume` on this machine can continue the run. Not stored on hosts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resumable: bool,
}

/// The state of a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunState {
    /// The run reached its goal.
    Finished,
    /// The run was stopped or killed.
    Interrupted,
    /// A step or the verification failed, or rrecover refused to continue in a later round.
    Failed,
    /// The run holds the lock: it is still running, or was killed on another machine.
    #[default]
    Locked,
}

/// `run 01J… (remove-node, started by ann on bastion at 2026-01-01 03:00:00 UTC) was interrupted`
impl fmt::Display for RunMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { run, goal, owner, machine, since, state, .. } = self;
        let goal = if goal.is_empty() { String::new() } else { format!("{goal}, ") };
        let machine = machine.split(" (boot ").next().unwrap_or(machine);
        let since = since
            .parse()
            .map_or_else(|_| since.clone(), |at: Timestamp| local_time(at.as_second()));
        let state = match state {
            RunState::Finished => "has finished",
            RunState::Interrupted => "was interrupted",
            RunState::Failed => "did not finish",
            RunState::Locked => "has not finished and holds the lock",
        };
        write!(f, "run {run} ({goal}started by {owner} on {machine} at {since}) {state}")
    }
}

/// ``snapshot `/var/lib/rrecover/01J…/etcd-snapshot.db` on node1, from 2026-01-01 03:00:00 UTC, at revision 7``
impl fmt::Display for DataCopy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let place = match (&self.host, self.kind.as_str()) {
            (Some(host), _) => format!("on {host}"),
            (None, "backup" | "changes") => "in the backup store".to_owned(),
            (None, _) => "on this machine".to_owned(),
        };
        let at = local_time(self.at);
        let revision =
            self.revision.map_or("an unknown revision".to_owned(), |at| format!("revision {at}"));
        match &*self.kind {
            "changes" => write!(f, "changes {place}, until {at}, up to {revision}"),
            kind => write!(f, "{kind} `{}` {place}, from {at}, at {revision}", self.path),
        }
    }
}
