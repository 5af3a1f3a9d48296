//! Determines whether the etcd data on different hosts belongs to the same cluster.
//!
//! A host's cluster token and restore record can be wrong: an installer may rewrite the token, or the host may get an
//! old disk. The member IDs in the data are reliable, so they take precedence whenever they can be read.

use super::status::{ClusterStatus, DataContent, EtcdHost, MemberView, RestoreRecord};
use super::unsafe_settings::FORCE;
use super::url::share_url;

/// A host with member data, intact or damaged, in its etcd data directory.
#[derive(Clone, Copy)]
pub struct Replica<'a> {
    pub host: &'a str,
    pub etcd: &'a EtcdHost,
}

impl<'a> Replica<'a> {
    /// Returns all hosts that have etcd data, in inventory order.
    pub fn all(status: &'a ClusterStatus) -> impl Iterator<Item = Self> + Clone {
        let hosts = status.hosts.iter();
        let hosts = hosts.filter_map(|(host, seen)| Some(Self { host, etcd: seen.etcd.as_ref()? }));
        hosts.filter(|one| {
            one.view().is_some()
                || !matches!(one.etcd.data.content, DataContent::Missing | DataContent::Empty)
        })
    }

    pub fn view(self) -> Option<&'a MemberView> {
        self.etcd.own_view.as_ref().ok()
    }

    /// Returns the member's status if the member has quorum.
    pub fn serving(self) -> Option<&'a MemberView> {
        self.view().filter(|view| view.linearizable_read)
    }

    /// Returns the revision that the member reports, or else that of its database with the log, or the highest
    /// one in its files.
    pub fn revision(self) -> Option<i64> {
        let logged = || self.etcd.exact().map(|it| it.revision);
        let readable = self.etcd.damaged().and_then(|it| Some(it.found.as_ref()?.revision));
        // Damaged files show no revision if the database is gone, or was created anew.
        let is_known = |revision: &i64| *revision > 0 || self.etcd.damaged().is_none();
        let stored = || self.etcd.data_revision().max(readable).filter(is_known);
        self.view().map(|view| view.revision).or_else(logged).or_else(stored)
    }

    /// Whether `other` has writes that this replica lacks. Of two whole logs, the one with the later last entry has every
    /// committed write, whatever their revisions: a deposed leader may have logged writes that have failed.
    pub fn is_behind(self, other: Self) -> bool {
        let logs = self.etcd.exact().zip(other.etcd.exact());
        match logs.filter(|_| self.etcd.lineage() == other.etcd.lineage()) {
            Some((own, other)) => {
                own.last_entry < other.last_entry && own.revision != other.revision
            }
            None => {
                self.revision().zip(other.revision()).is_some_and(|(own, other)| own < other)
                    || self.ends_before_log_of(other)
            }
        }
    }

    /// Whether this replica is whole, and the log of `other`, whose salvage has holes, continues after it. The revision
    /// of such a salvage is only the highest one on the pages that are left.
    fn ends_before_log_of(self, other: Self) -> bool {
        let has_holes = |one: Self| one.etcd.damaged().is_some() && one.etcd.exact().is_none();
        let Some(end) = other.etcd.last_entry() else { return false };
        if has_holes(self) || !has_holes(other) || self.etcd.lineage() != other.etcd.lineage() {
            return false;
        }
        let applied = self.etcd.stored.progress.as_ref().map(|it| it.index);
        match (self.view(), self.etcd.last_entry()) {
            (Some(view), _) => view.raft_index < end.1,
            (None, Some(own)) => own < end,
            (None, None) => applied.is_some_and(|index| index < end.1),
        }
    }

    /// Whether an exact salvage of this replica has every acknowledged write of a cluster of at least `voters`: a
    /// majority of the logs was read to its end, and none ends later. Without the members, no majority is known.
    pub fn salvages_all(self, status: &ClusterStatus, voters: usize) -> bool {
        let Some(own) = self.etcd.exact() else { return false };
        let logs = Replica::all(status)
            .filter(|one| !one.is_superseded(status))
            .filter_map(|one| one.etcd.exact());
        let members = self.members(false).len();
        logs.clone().all(|it| it.last_entry <= own.last_entry)
            && members > 0
            && logs.count() >= crate::quorum::needed(voters.max(members))
    }

    /// Whether the host's configuration has `force-new-cluster`.
    pub fn is_forced(self) -> bool {
        self.etcd.unsafe_settings.iter().any(|setting| setting.name == FORCE)
    }

    /// Whether only `force-new-cluster` shows that this member may have left the others, because its data is unreadable.
    /// A damaged database does not count: etcd does not start on it.
    pub fn may_have_left(self) -> bool {
        self.is_forced()
            && !self.etcd.stored.database_damaged
            && self.members(true).is_empty()
            && self.etcd.stored.progress.is_none()
    }

    /// Returns the sorted IDs in this replica's member list; empty if unknown. Omits learners unless `learners` is set.
    pub fn members(self, learners: bool) -> Vec<u64> {
        let listed = self.view().and_then(|view| view.members.as_deref());
        let mut members: Vec<(u64, bool)> = match listed.or(self.etcd.logged_members()) {
            Some(listed) => listed.iter().map(|one| (one.id, one.learner)).collect(),
            None => {
                self.etcd.stored.members.iter().flatten().map(|one| (one.id, one.learner)).collect()
            }
        };
        members.sort_unstable();
        members.into_iter().filter(|(_, learner)| learners || !learner).map(|(id, _)| id).collect()
    }

    /// Returns the possible IDs of the host's member; empty if unknown. There may be several, because an etcd 3.4
    /// restore leaves the old members in the database.
    pub fn ids(self) -> Vec<u64> {
        if let Some(view) = self.view() {
            return vec![view.member_id];
        }
        let urls = self.etcd.config.as_ref().map_or_default(|config| &config.peer_urls[..]);
        let logged = self.etcd.logged_members().unwrap_or_default();
        if let Some(own) = logged.iter().find(|one| share_url(&one.peer_urls, urls)) {
            return vec![own.id];
        }
        let name = self.etcd.config.as_ref().map(|config| &config.name);
        let stored = self.etcd.stored.members.iter().flatten();
        stored.filter(|one| Some(&one.name) == name).map(|one| one.id).collect()
    }

    /// Returns the record of the restore that created this data, if the restored cluster has never had a leader. A
    /// restore writes one raft entry per member, and a leader immediately adds more.
    pub fn unused_restore(self) -> Option<&'a RestoreRecord> {
        let (record, progress) =
            (self.etcd.marks.restored.as_ref()?, self.etcd.stored.progress.as_ref()?);
        (1..=record.members.len() as u64).contains(&progress.index).then_some(record)
    }

    /// Whether this replica's data belongs to a cluster that a later restore has replaced.
    pub fn is_superseded(self, status: &ClusterStatus) -> bool {
        let Some(newest) = newest_restore(status).filter(|run| !run.is_empty()) else {
            return false;
        };
        if self.etcd.lineage() == Some(newest) {
            return false;
        }
        let restored = Replica::all(status).filter(|one| one.etcd.lineage() == Some(newest));
        let related = restored.filter_map(|one| self.is_related_to(one)).max();
        related.map_or(self.etcd.lineage().is_some(), |related| !related)
    }

    /// Whether this replica belongs to the current cluster: no restore has superseded it, and its member is in the
    /// member list of every current replica.
    pub fn belongs(self, status: &ClusterStatus) -> bool {
        let ids = self.ids();
        let lists = |one: Replica<'_>| one.members(true).iter().any(|id| ids.contains(id));
        let mut current = Replica::all(status).filter(|one| !one.is_superseded(status));
        !ids.is_empty() && !self.is_superseded(status) && current.all(lists)
    }

    /// Whether this data is from the same cluster as the `restored` data; `None` if unknown.
    fn is_related_to(self, restored: Replica<'_>) -> Option<bool> {
        if let (Some(own), Some(other)) = (self.view(), restored.view()) {
            return Some(own.cluster_id == other.cluster_id);
        }
        if restored.unused_restore().is_some() {
            return Some(false);
        }
        let (own, other) = (self.ids(), restored.ids());
        let lists =
            |one: Replica<'_>, ids: &[u64]| ids.iter().all(|id| one.members(true).contains(id));
        let known = !own.is_empty() && !other.is_empty();
        known.then(|| lists(self, &other) || (other.len() == 1 && lists(restored, &own)))
    }
}

impl EtcdHost {
    /// Returns the ID of the run that restored this host's cluster, from the cluster token. Empty if the cluster was
    /// never restored; `None` if no token is known.
    pub fn lineage(&self) -> Option<&str> {
        let written = self.config.as_ref().map(|config| config.token.as_str());
        let recorded = self.marks.restored.as_ref().map(|record| record.token.as_str());
        let tokens = written.into_iter().chain(recorded).filter(|token| !token.is_empty());
        // Run IDs sort by time. Use the newest, because a restore writes its record before the configuration.
        tokens.map(|token| token.rsplit_once("-rr-").map_or("", |(_, run)| run)).max()
    }
}

/// Returns the newest run that restored the cluster, according to any host.
pub fn newest_restore(status: &ClusterStatus) -> Option<&str> {
    status.hosts.values().filter_map(|host| host.etcd.as_ref()?.lineage()).max()
}

/// Returns the hosts whose data predates a restore; empty unless some host has the restored data. Members on these
/// hosts describe the old cluster, so their reports must be ignored unless they have quorum.
pub fn stragglers(status: &ClusterStatus) -> Vec<Replica<'_>> {
    let (old, new): (Vec<_>, Vec<_>) =
        Replica::all(status).partition(|one| one.is_superseded(status));
    if new.is_empty() { new } else { old }
}
