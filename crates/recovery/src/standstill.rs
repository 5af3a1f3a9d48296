//! Tells when a probe of Kubernetes is still valid moments later: without a leader of etcd, no object changes and no
//! host joins.

use jiff::Timestamp;
use rrecover_state::status::{ClusterStatus, HostStatus};

/// The age in seconds up to which a probe is reused. Somebody may have worked on the hosts since an older one.
const RECENT: i64 = 20;

/// Whether a probe is recent, members answer, none of them has a leader, and no other run is changing the hosts.
pub(super) fn is_at_standstill(status: &ClusterStatus) -> bool {
    let is_recent = |at| Timestamp::now().duration_since(at).as_secs() <= RECENT;
    is_leaderless(status)
        && !status.hosts.values().flat_map(|host| &host.etcd).any(|it| it.marks.locked)
        && status.observed_at.parse().is_ok_and(is_recent)
}

/// Whether members answer, and none of them has a leader.
pub(super) fn is_leaderless(status: &ClusterStatus) -> bool {
    let etcds = status.hosts.values().flat_map(|host| &host.etcd);
    let views = etcds.flat_map(|it| it.peers.views.values().chain([&it.own_view])).flatten();
    views.map(|view| view.leader).max() == Some(None)
}

/// Whether a host or member has come or gone between two probes, or etcd has made progress or was restored.
pub(super) fn has_moved(earlier: &ClusterStatus, now: &ClusterStatus) -> bool {
    let state = |host: &HostStatus| {
        let etcd = host.etcd.as_ref()?;
        let views = etcd.peers.views.values().chain([&etcd.own_view]).flatten();
        let views: Vec<_> = views.map(|it| (it.member_id, it.leader, it.revision)).collect();
        Some((views, etcd.has_data(), etcd.marks.restored.clone()))
    };
    earlier.hosts.values().map(state).ne(now.hosts.values().map(state))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rrecover_state::status::{EtcdHost, RunMark};

    /// A recorded probe without quorum, taken now, after a change to the survivor.
    fn probe(change: fn(&mut EtcdHost)) -> ClusterStatus {
        let recorded = include_str!("../../../tests/fixtures/recordings/etcd/quorum-lost.json");
        let mut status: ClusterStatus = serde_json::from_str(recorded).unwrap();
        status.observed_at = Timestamp::now().to_string();
        change(
            status
                .hosts
                .values_mut()
                .flat_map(|it| &mut it.etcd)
                .find(|it| it.own_view.is_ok())
                .unwrap(),
        );
        status
    }

    fn elect(etcd: &mut EtcdHost) {
        etcd.own_view.as_mut().unwrap().leader = Some(1);
    }

    fn lock(etcd: &mut EtcdHost) {
        (etcd.marks.locked, etcd.marks.last_run) = (true, Some(RunMark::default()));
    }

    #[test]
    fn only_a_recent_probe_without_a_leader_or_a_lock_is_reused() {
        let old = ClusterStatus { observed_at: Timestamp::UNIX_EPOCH.to_string(), ..probe(|_| ()) };
        assert_eq!(
            [probe(|_| ()), probe(elect), probe(lock), old].map(|it| is_at_standstill(&it)),
            [true, false, false, false]
        );
    }

    #[test]
    fn the_lock_of_the_run_itself_is_no_movement() {
        let written = probe(|it| it.own_view.as_mut().unwrap().revision += 1);
        let stopped = probe(|it| it.own_view = Err(String::new()));
        assert_eq!(
            [probe(lock), probe(elect), written, stopped]
                .map(|now| has_moved(&probe(|_| ()), &now)),
            [false, true, true, true]
        );
    }
}
