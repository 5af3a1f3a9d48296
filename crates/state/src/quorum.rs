//! Computes quorum, always from etcd's member list and never from the inventory.

use super::status::{Alarm, ClusterStatus, EtcdHost, HostStatus, Member, MemberView, Unit};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The most log entries by which a healthy voter's applied index may trail that of the most advanced member.
pub const MAX_LAG: u64 = 1000;

/// How long to wait for a leader election, in seconds: three times Kubespray's election timeout.
pub const ELECTION_SECONDS: u64 = 15;

/// How long a leader may take to confirm quorum, in seconds. Members stop following a dead leader after one election
/// timeout. A leader that still has followers after that timeout is alive, and the hosts are only slow.
const PROOF_SECONDS: u64 = 60;

/// Returns the quorum size for this many voters: ⌊voters/2⌋+1.
pub fn needed(voters: usize) -> usize {
    voters / 2 + 1
}

/// Whether quorum survives the removal of one of `voters`. `healthy` is the number of healthy voters that remain. The
/// last voter can never be removed.
pub fn keeps_quorum(voters: usize, healthy: usize) -> bool {
    voters > 1 && healthy >= needed(voters - 1)
}

/// The result of counting one cluster's voters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Count {
    /// The voter counts, and whether there is quorum.
    pub quorum: Quorum,
    /// The ids of the healthy voters.
    pub healthy: Vec<u64>,
    /// The leader that all healthy voters agree on.
    pub leader: Option<u64>,
    /// Whether a majority of voters follow a leader. Only a linearizable read confirms quorum, but while this is true,
    /// quorum is not treated as lost.
    pub led: bool,
}

/// Counts the healthy voters among `members`, given their statuses in `views` by member ID. `read` is whether a
/// linearizable read through any member succeeded.
pub fn count(members: &[Member], views: &BTreeMap<u64, &MemberView>, read: bool) -> Count {
    let voters: Vec<&Member> = members.iter().filter(|member| !member.learner).collect();
    let newest = views.values().map(|view| applied(view)).max().unwrap_or(0);
    let healthy: Vec<&MemberView> = voters
        .iter()
        .filter_map(|member| views.get(&member.id).copied())
        .filter(|view| view.leader.is_some() && applied(view) + MAX_LAG >= newest)
        .filter(|view| !has_alarm(views, view.member_id, Alarm::Corrupt))
        .collect();
    let needed = needed(voters.len());
    let agreed = agreed_leader(&healthy);
    let enough = healthy.len() >= needed;
    Count {
        quorum: Quorum {
            voters: voters.len(),
            needed,
            healthy: healthy.len(),
            present: enough && agreed.is_some() && read,
        },
        leader: agreed.filter(|_| enough),
        led: enough,
        healthy: healthy.iter().map(|view| view.member_id).collect(),
    }
}

/// Returns for how many seconds after the first probe the state of etcd may still change; 0 if it is stable. The
/// state is unstable if a member has just started or has not yet learned of the leader. It is also unstable if quorum
/// is unconfirmed, but a member follows a leader or enough members answer to elect one. A diagnosis during that time
/// could mistake a live cluster for a lost one, or the reverse.
///
/// A run that died while it had etcd's pod stopped may also have paused the kubelet, which systemd starts again.
pub fn unsettled_for(status: &ClusterStatus) -> u64 {
    let etcd = || status.hosts.values().filter_map(|host| host.etcd.as_ref());
    let starts = |etcd: &EtcdHost| {
        etcd.own_view.is_err() && etcd.running_for.is_some_and(|age| age < ELECTION_SECONDS)
    };
    let mut kubes = status.hosts.values().filter_map(HostStatus::kube);
    let is_paused =
        kubes.any(|kube| kube.facts.pods.etcd_stopped && kube.kubelet == Unit::Activating);
    let starting = if is_paused || etcd().any(starts) { ELECTION_SECONDS } else { 0 };
    let views: Vec<&MemberView> = etcd()
        .flat_map(|etcd| std::iter::once(&etcd.own_view).chain(etcd.peers.views.values()))
        .filter_map(|view| view.as_ref().ok())
        .collect();
    if views.iter().any(|view| view.linearizable_read) {
        // A read blocks until there is a leader, so statuses taken just before may show no leader or an old one.
        let led = enough(&views, |view| view.leader.is_some()) && !disagree(&views);
        return if led && !yet_to_follow(&views) { starting } else { ELECTION_SECONDS };
    }
    if views.iter().any(|view| view.leader.is_some()) {
        return PROOF_SECONDS;
    }
    if enough(&views, |_| true) { ELECTION_SECONDS } else { starting }
}

/// Whether a member has no leader although its cluster has quorum. This is normal right after an election.
fn yet_to_follow(views: &[&MemberView]) -> bool {
    let listed = |view: &MemberView| {
        let proved = |other: &&&MemberView| other.linearizable_read;
        let quorum =
            views.iter().filter(proved).filter(|other| other.cluster_id == view.cluster_id);
        quorum.flat_map(|other| other.members.iter().flatten()).any(|one| one.id == view.member_id)
    };
    views.iter().any(|view| view.leader.is_none() && listed(view))
}

/// Whether members of one cluster name different leaders, because an election happened between the queries.
fn disagree(views: &[&MemberView]) -> bool {
    let mut leaders = BTreeMap::new();
    views.iter().filter(|view| view.leader.is_some()).any(|view| {
        let followed = (view.leader, view.raft_term);
        *leaders.entry(view.cluster_id).or_insert(followed) != followed
    })
}

/// Whether the members that pass the `counts` filter are a majority of the voters in any reported member list.
fn enough(views: &[&MemberView], counts: impl Fn(&MemberView) -> bool) -> bool {
    let there: BTreeSet<u64> =
        views.iter().filter(|view| counts(view)).map(|view| view.member_id).collect();
    let quorum = |members: &Vec<Member>| {
        let voters: Vec<&Member> = members.iter().filter(|member| !member.learner).collect();
        let found = voters.iter().filter(|member| there.contains(&member.id)).count();
        found >= needed(voters.len())
    };
    views.iter().any(|view| view.members.as_ref().is_some_and(quorum))
}

/// Whether any member reports the alarm for the member `id`.
pub fn has_alarm(views: &BTreeMap<u64, &MemberView>, id: u64, alarm: Alarm) -> bool {
    views.values().any(|view| view.alarms.contains(&(id, alarm)))
}

/// Returns a member's applied raft index. Versions before 3.4 report only the last index.
pub fn applied(view: &MemberView) -> u64 {
    if view.raft_applied_index == 0 { view.raft_index } else { view.raft_applied_index }
}

/// Returns the leader, if all these members report the same leader and term.
fn agreed_leader(healthy: &[&MemberView]) -> Option<u64> {
    let first = healthy.first()?;
    let same =
        healthy.iter().all(|view| view.leader == first.leader && view.raft_term == first.raft_term);
    first.leader.filter(|_| same)
}

/// The number of etcd voters, and whether they have quorum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quorum {
    /// The number of voters, taken from etcd's member list and never from the inventory.
    pub voters: usize,
    /// The number of voters that form a quorum: ⌊voters/2⌋+1.
    pub needed: usize,
    /// The number of healthy voters.
    pub healthy: usize,
    /// Whether quorum was verified: enough healthy voters agree on a leader, and a linearizable read succeeded.
    pub present: bool,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::{HostStatus, Reach, Unit};

    /// Three members; those given answer with that leader and that proof of quorum.
    fn seen(answering: &[(u64, Option<u64>, bool)]) -> ClusterStatus {
        let members: Vec<Member> = (1..=3)
            .map(|id| Member { id, name: format!("etcd{id}"), ..Member::default() })
            .collect();
        let host = |(member_id, leader, linearizable_read): &(u64, Option<u64>, bool)| {
            let view = MemberView {
                member_id: *member_id,
                leader: *leader,
                linearizable_read: *linearizable_read,
                members: Some(members.clone()),
                ..MemberView::default()
            };
            let etcd = EtcdHost {
                unit: Unit::Active,
                enabled: true,
                running_for: Some(3600),
                own_view: Ok(view),
                ..EtcdHost::default()
            };
            let status = HostStatus { etcd: Some(etcd), ..HostStatus::unseen(Reach::Reached) };
            (format!("node{member_id}"), status)
        };
        let hosts = answering.iter().map(host).collect();
        ClusterStatus { hosts, ..ClusterStatus::default() }
    }

    #[test]
    fn a_proof_of_quorum_settles_it() {
        assert_eq!(unsettled_for(&seen(&[(1, Some(1), true), (2, Some(1), false)])), 0);
    }

    #[test]
    fn a_leader_that_was_elected_during_the_look_is_looked_for_again() {
        let elected = seen(&[(1, None, false), (2, Some(1), true)]);
        assert_eq!(unsettled_for(&elected), ELECTION_SECONDS);
        let another = seen(&[(1, Some(3), false), (2, Some(1), true), (3, Some(1), true)]);
        assert_eq!(unsettled_for(&another), ELECTION_SECONDS);
    }

    #[test]
    fn a_member_may_hear_of_the_leader_later_than_those_that_elected_it() {
        let late = |id| seen(&[(id, None, false), (2, Some(2), true), (3, Some(2), true)]);
        assert_eq!(unsettled_for(&late(1)), ELECTION_SECONDS);
        assert_eq!(unsettled_for(&late(4)), 0, "it is not a member");
    }

    #[test]
    fn a_survivor_that_still_follows_its_dead_leader_may_change_its_mind() {
        assert_eq!(unsettled_for(&seen(&[(1, Some(3), false)])), PROOF_SECONDS);
        assert_eq!(unsettled_for(&seen(&[(1, None, false)])), 0, "one of three elects nobody");
    }

    #[test]
    fn enough_members_without_a_leader_may_elect_one() {
        assert_eq!(unsettled_for(&seen(&[(1, None, false), (2, None, false)])), ELECTION_SECONDS);
        assert_eq!(unsettled_for(&seen(&[])), 0, "nobody answers");
    }

    #[test]
    fn etcd_that_was_just_started_may_be_about_to_answer() {
        let silent_for = |seconds| {
            let mut status = seen(&[(1, None, false)]);
            let etcd = status.hosts["node1"].etcd.as_mut().unwrap();
            etcd.own_view = Err("does not answer within 3s".into());
            etcd.running_for = seconds;
            status
        };
        assert_eq!(unsettled_for(&silent_for(Some(3))), ELECTION_SECONDS);
        assert_eq!(unsettled_for(&silent_for(Some(15))), 0, "by now it would have answered");
        assert_eq!(unsettled_for(&silent_for(None)), 0, "it does not run");
    }
}
