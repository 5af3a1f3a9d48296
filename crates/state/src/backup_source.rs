//! Chooses the etcd member to back up, preferring one where the extra load does the least harm.

use super::quorum::{MAX_LAG, applied};
use super::status::{Alarm, ClusterStatus, MemberView};
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// Why there is no member to take a backup from.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoBackupSource {
    /// No healthy member responds.
    #[error("no healthy etcd member answers")]
    Silent,
    /// The responding members belong to different clusters. The value is the number of clusters.
    #[error("the responding members are in {0} different clusters")]
    Clusters(usize),
}

/// Returns the host whose member is backed up, and that member's status.
///
/// With quorum, this is an up-to-date follower that has the majority's data, because the leader is the busiest member.
/// Without quorum, it is the most advanced member.
pub fn backup_source(status: &ClusterStatus) -> Result<(&str, &MemberView), NoBackupSource> {
    let members: Vec<(&str, &MemberView)> = status
        .hosts
        .iter()
        .filter_map(|(name, host)| {
            Some((name.as_str(), host.etcd.as_ref()?.own_view.as_ref().ok()?))
        })
        .filter(|(_, view)| !view.alarms.contains(&(view.member_id, Alarm::Corrupt)))
        .collect();
    let clusters: BTreeSet<u64> = members.iter().map(|(_, view)| view.cluster_id).collect();
    if clusters.len() > 1 {
        return Err(NoBackupSource::Clusters(clusters.len()));
    }
    let most = members.iter().map(|(_, view)| applied(view)).max().unwrap_or(0);
    let rank = |view: &MemberView| {
        let up_to_date = view.linearizable_read && applied(view) + MAX_LAG >= most;
        let follows = up_to_date && view.leader != Some(view.member_id);
        let samples = members.iter().filter_map(|(_, other)| other.sample.as_ref());
        let differing = samples.filter(|other| view.sample.iter().any(|own| own.differs(other)));
        (
            up_to_date,
            Reverse(differing.count()),
            follows,
            view.raft_term,
            applied(view),
            view.revision,
        )
    };
    // Ties go to the first member, so that the choice is deterministic.
    let best = members.iter().enumerate().max_by_key(|(at, (_, view))| (rank(view), Reverse(*at)));
    best.map(|(_, member)| *member).ok_or(NoBackupSource::Silent)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Map, Value, json};

    /// A member that follows the leader 1 at index 5000, and has a quorum.
    fn member(member_id: u64) -> MemberView {
        MemberView {
            cluster_id: 7,
            member_id,
            leader: Some(1),
            raft_term: 2,
            raft_applied_index: 5000,
            linearizable_read: true,
            ..MemberView::default()
        }
    }

    fn status(views: Vec<Result<MemberView, String>>) -> ClusterStatus {
        let host = |(at, own_view): (usize, Result<MemberView, String>)| {
            let data = json!({
                "path": "/var/lib/etcd", "content": {"state": "missing"}, "mount_point": false,
                "read_only": false, "free_bytes": 0,
            });
            let etcd = json!({
                "unit": "active", "enabled": true, "data": data, "tools": {}, "has_ca_key": true,
                "own_view": own_view, "peer_views": {}, "log_signs": [], "leftovers": [],
            });
            let reach = json!({"state": "reached"});
            (format!("node{}", at + 1), json!({"reach": reach, "etcd": etcd}))
        };
        let hosts: Map<String, Value> = views.into_iter().enumerate().map(host).collect();
        serde_json::from_value(json!({"observed_at": "", "hosts": hosts})).unwrap()
    }

    #[test]
    fn a_follower_that_is_up_to_date_is_taken_before_the_leader() {
        let behind = MemberView { raft_applied_index: 3000, ..member(2) };
        let status = status(vec![Ok(member(1)), Ok(behind), Ok(member(3))]);
        assert_eq!(backup_source(&status).unwrap().0, "node3");
    }

    #[test]
    fn the_leader_is_taken_when_nobody_else_is_up_to_date() {
        let behind = MemberView { raft_applied_index: 3000, ..member(2) };
        assert_eq!(backup_source(&status(vec![Ok(behind), Ok(member(1))])).unwrap().0, "node2");
        assert_eq!(
            backup_source(&status(vec![Err("off".into()), Ok(member(1))])).unwrap().0,
            "node2"
        );
    }

    #[test]
    fn without_a_quorum_the_most_advanced_member_is_taken() {
        let alone = |id, raft_term, raft_applied_index| MemberView {
            leader: None,
            linearizable_read: false,
            raft_term,
            raft_applied_index,
            ..member(id)
        };
        let status = status(vec![Ok(alone(1, 2, 9000)), Ok(alone(2, 3, 4000))]);
        assert_eq!(backup_source(&status).unwrap().0, "node2");
    }

    #[test]
    fn a_corrupt_member_and_a_split_cluster_are_not_saved() {
        let corrupt = MemberView { alarms: vec![(2, Alarm::Corrupt)], ..member(2) };
        assert_eq!(backup_source(&status(vec![Ok(corrupt)])), Err(NoBackupSource::Silent));
        let other = MemberView { cluster_id: 8, ..member(2) };
        assert_eq!(
            backup_source(&status(vec![Ok(member(1)), Ok(other)])),
            Err(NoBackupSource::Clusters(2))
        );
    }
}
