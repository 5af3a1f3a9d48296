//! Compares each host's etcd data with the data that a plan keeps, to find writes that would be lost.

use super::change::Change;
use rrecover_state::quorum::needed;
use rrecover_state::replica::Replica;
use rrecover_state::status::{ClusterStatus, MemberView};
use rrecover_state::url::share_url;
use rrecover_state::wanted::WantedCluster;

/// The relation of a host's data to the data that is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Relation {
    /// The kept data contains all of the host's writes.
    Contained,
    /// The host's data cannot be compared, so it may be newer.
    Unknown,
    /// The host has writes that the kept data lacks, or it may have accepted such writes in a separate cluster.
    Newer,
}

/// The etcd data that the cluster keeps after a plan is carried out.
pub(super) struct Remaining<'a> {
    status: &'a ClusterStatus,
    /// The most up-to-date host that holds the kept data; `None` for a snapshot or a moved-aside directory.
    pub(super) replica: Option<Replica<'a>>,
    /// The status that `replica`'s member reports; `None` if the member has no quorum or is the source of a restore.
    pub(super) serving: Option<&'a MemberView>,
    pub(super) revision: Option<i64>,
}

impl<'a> Remaining<'a> {
    /// Returns the data kept after `change`: the source of a restore, or else the newest data that is not discarded.
    pub(super) fn of(wanted: &WantedCluster, status: &'a ClusterStatus, change: &Change) -> Self {
        let replicas = Replica::all(status);
        if change.from_snapshot {
            let revision = wanted.snapshot.as_ref().map(|snapshot| snapshot.revision);
            return Self { status, replica: None, serving: None, revision };
        }
        if let Some(host) = &change.restores_on {
            let replica = replicas.clone().find(|one| one.host == host);
            let mut aside = status.all_copies().into_iter();
            let aside =
                aside.find(|copy| copy.host.as_ref() == Some(host) && copy.kind == "directory");
            let revision = replica.map_or(aside.and_then(|copy| copy.revision), Replica::revision);
            return Self { status, replica, serving: None, revision };
        }
        let kept = replicas.filter(|one| !change.gives_up.iter().any(|host| host == one.host));
        let replica = kept.max_by_key(|one| {
            let index = one.etcd.stored.progress.as_ref().map(|progress| progress.index);
            (one.serving().is_some(), !one.is_superseded(status), one.revision(), index)
        });
        let serving = replica.and_then(Replica::serving);
        Self { status, replica, serving, revision: replica.and_then(Replica::revision) }
    }

    /// Compares `other` with the kept data by cluster and member IDs, restore history, term, index and revision.
    pub(super) fn relation(&self, other: Replica<'_>) -> Relation {
        let Some(own) = self.replica else {
            let newer = self.is_behind(other) && !other.is_superseded(self.status);
            return if newer { Relation::Newer } else { Relation::Unknown };
        };
        if own.host == other.host {
            return Relation::Contained;
        }
        let listed = self.lists(own, other);
        if let Some(quorum) = self.serving.filter(|_| listed) {
            return beside_quorum(quorum, other);
        }
        if other.unused_restore().is_some() {
            let same = own.etcd.lineage() == other.etcd.lineage();
            return if same && listed && !self.is_behind(other) {
                Relation::Contained
            } else if source_of_unused(other) > source_of_unused(own).or(self.revision) {
                Relation::Newer
            } else {
                Relation::Unknown
            };
        }
        let newer = match (own.is_superseded(self.status), other.is_superseded(self.status)) {
            // A restore superseded `other`. Its later writes can still be saved until the restored cluster has served.
            (false, true) => source_of_unused(own).is_some_and(|at| other.revision() > Some(at)),
            (true, false) => true,
            _ if self.is_behind(other) => true,
            _ if listed && other.revision().and(self.revision).is_some() => {
                return Relation::Contained;
            }
            _ => !listed && self.may_have_served(own, other),
        };
        if newer { Relation::Newer } else { Relation::Unknown }
    }

    /// Returns the last revision of the kept data; `None` unless `other` has later revisions.
    pub(super) fn kept_of(&self, other: Replica<'_>) -> Option<i64> {
        let kept = self.replica.and_then(source_of_unused).or(self.revision);
        kept.filter(|kept| other.revision() > Some(*kept))
    }

    /// Returns whether members that did not respond may have formed a quorum and acknowledged writes on their own.
    pub(super) fn may_lack_writes(&self) -> bool {
        let members = self.replica.and_then(Replica::view).and_then(|view| view.members.as_ref());
        let Some(members) = members else { return true };
        let started = members.iter().filter(|member| member.started() && !member.learner);
        let answers =
            |id| Replica::all(self.status).filter_map(Replica::view).any(|one| one.member_id == id);
        started.clone().filter(|member| answers(member.id)).count() < needed(started.count())
    }

    /// Returns whether `other` may still replicate the quorum's writes: its etcd runs, but does not answer clients.
    pub(super) fn may_be_followed_by(&self, other: Replica<'_>) -> bool {
        self.serving.is_some() && other.view().is_none() && other.etcd.running_for.is_some()
    }

    /// Whether a start may make `other` a second cluster.
    pub(super) fn may_be_left_by(&self, other: Replica<'_>) -> bool {
        self.replica.is_some_and(|own| own.host != other.host) && other.may_have_left()
    }

    /// Whether `other` is known to have later writes.
    pub(super) fn is_behind(&self, other: Replica<'_>) -> bool {
        let by_revision = self.revision.zip(other.revision()).is_some_and(|(own, it)| it > own);
        self.replica.map_or(by_revision, |own| own.is_behind(other))
    }

    /// Returns whether `other` is a member of `own`'s cluster, and has not split off into a cluster of its own.
    pub(super) fn lists(&self, own: Replica<'_>, other: Replica<'_>) -> bool {
        // Members that were each restored by hand with the same options have the same IDs.
        let is_apart = |(own, other): (&MemberView, &MemberView)| {
            own.cluster_id != other.cluster_id || own.member_id == other.member_id
        };
        if own.view().zip(other.view()).is_some_and(is_apart) {
            return false;
        }
        let (members, ids, theirs) = (own.members(true), other.ids(), other.members(true));
        let urls = other.etcd.config.as_ref().map_or(&[][..], |config| &config.peer_urls);
        // A stopped member has no known name or address if its configuration comes only from the running process.
        let anonymous = ids.is_empty() && urls.is_empty() && !theirs.is_empty();
        let removed =
            other.etcd.stored.progress.as_ref().map_or(&[][..], |progress| &progress.removed);
        if members.is_empty() && own.ids().iter().any(|id| removed.contains(id)) {
            return false;
        }
        if (ids.is_empty() && !anonymous) || members.is_empty() {
            // Only the address of `other` is known.
            let listed = own.view().and_then(|view| view.members.as_ref());
            return listed.is_none_or(|all| all.iter().any(|one| share_url(&one.peer_urls, urls)));
        }
        // Without quorum, `own`'s member list may be stale, so only its own IDs are known to be current.
        let current = if self.serving.is_some() { members.clone() } else { own.ids() };
        // Without a database, only the log shows that the member has gone on alone.
        let is_alone =
            other.etcd.stored.progress.is_none() && other.view().is_none() && theirs.len() == 1;
        let has_left = if other.serving().is_some() || is_alone {
            !theirs.is_empty() && !own.ids().iter().any(|id| theirs.contains(id))
        } else {
            current.iter().any(|id| removed.contains(id) && !theirs.contains(id))
        };
        // If `own` lists a majority of `other`'s members, the rest cannot have formed a quorum.
        let shared = theirs.iter().filter(|id| members.contains(id)).count();
        let mostly_listed = anonymous && shared >= needed(theirs.len());
        (mostly_listed || ids.iter().any(|id| members.contains(id))) && !has_left
    }

    /// Returns whether the non-member `other` may have served clients in a separate cluster. This is so if it serves
    /// now, if enough hosts share its member list to form a quorum, or if `own` split off with `force-new-cluster`.
    fn may_have_served(&self, own: Replica<'_>, other: Replica<'_>) -> bool {
        let voters = other.members(false);
        let alike = Replica::all(self.status).filter(|one| {
            one.members(false) == voters && one.ids().iter().any(|id| voters.contains(id))
        });
        other.serving().is_some()
            || alike.count() >= needed(voters.len())
            || (own.is_forced() && own.members(false).len() == 1)
    }
}

/// Compares a member's data with the quorum's. The quorum has the member's writes, unless data diverged or was lost.
fn beside_quorum(quorum: &MemberView, member: Replica<'_>) -> Relation {
    let samples = quorum.sample.as_ref().zip(member.view().and_then(|view| view.sample.as_ref()));
    if samples.is_some_and(|(own, other)| own.differs(other)) {
        return Relation::Unknown;
    }
    let ahead = match (member.view(), &member.etcd.stored.progress) {
        // A follower may only seem ahead because it was queried later, so only a member without a leader counts.
        (Some(view), _) => view.leader.is_none() && view.revision > quorum.revision,
        (None, Some(stored)) if member.etcd.running_for.is_none() => {
            stored.term > quorum.raft_term
                || stored.index > quorum.raft_index
                || stored.revision > quorum.revision
        }
        // The member is ahead either because it was read later or because the quorum has lost writes.
        (None, Some(stored)) if stored.revision > quorum.revision => return Relation::Unknown,
        (None, Some(_)) => false,
        (None, None) if member.etcd.stored.database_damaged && has_never_joined(quorum, member) => {
            true
        }
        // The quorum may have lost writes with a disk, or the member may have served alone.
        (None, None) => return Relation::Unknown,
    };
    if ahead { Relation::Newer } else { Relation::Contained }
}

/// Whether a voter has never published its client URLs to the quorum. Its data is then from an earlier cluster, as when
/// its peers have lost theirs and started anew.
fn has_never_joined(quorum: &MemberView, member: Replica<'_>) -> bool {
    let urls = member.etcd.config.as_ref().map_or_default(|config| &config.peer_urls[..]);
    let mut listed = quorum.members.iter().flatten().filter(|it| share_url(&it.peer_urls, urls));
    listed.any(|it| !it.learner && it.client_urls.is_empty())
}

/// Returns the revision before a restore bumped it, if the host was restored from its own data and has never served.
fn source_of_unused(replica: Replica<'_>) -> Option<i64> {
    let record = replica.unused_restore().filter(|record| record.snapshot.is_none())?;
    replica.revision()?.checked_sub_unsigned(record.bump_revision?)
}
