//! Groups members into clusters by cluster ID, and picks the authoritative cluster.

use rrecover_state::quorum::{Count, count};
use rrecover_state::replica::stragglers;
use rrecover_state::status::{ClusterStatus, LeftoverKind, Member, MemberView, PeerList};
use std::collections::BTreeMap;

/// One etcd cluster, as reported by its members.
pub struct Cluster<'a> {
    pub id: u64,
    /// Each member's status by member ID. A status queried on the member's own host wins over one from a peer's host.
    pub views: BTreeMap<u64, &'a MemberView>,
    pub members: Vec<Member>,
    pub count: Count,
}

/// Returns every cluster that any member belongs to, the authoritative one first.
pub(super) fn clusters(status: &ClusterStatus) -> Vec<Cluster<'_>> {
    let mut seen: BTreeMap<u64, Vec<(bool, &MemberView)>> = BTreeMap::new();
    let hosts = status.hosts.iter().filter(|(name, _)| !status.is_second_cluster(name));
    for etcd in hosts.filter_map(|(_, host)| host.etcd.as_ref()) {
        let own = etcd.own_view.iter().map(|view| (true, view));
        let peers = etcd.peers.views.values().flatten().map(|view| (false, view));
        for (own, view) in own.chain(peers) {
            seen.entry(view.cluster_id).or_default().push((own, view));
        }
    }
    let mut clusters: Vec<Cluster<'_>> =
        seen.into_iter().map(|(id, views)| cluster(id, &views)).collect();
    let stragglers = stragglers(status);
    let others_answer = clusters.len() > 1;
    let is_replaced =
        |id| stragglers.iter().filter_map(|one| one.view()).any(|view| view.cluster_id == id);
    clusters.retain(|cluster| cluster.count.led || !is_replaced(cluster.id) || others_answer);
    clusters.sort_by_key(|cluster| std::cmp::Reverse(say(cluster, status)));
    clusters
}

fn cluster<'a>(id: u64, seen: &[(bool, &'a MemberView)]) -> Cluster<'a> {
    let mut best: BTreeMap<u64, (bool, &'a MemberView)> = BTreeMap::new();
    for &(own, view) in seen {
        let rank = |own: bool, view: &MemberView| (own, view.raft_term, view.raft_index);
        let known = best.get(&view.member_id).map(|(own, view)| rank(*own, view));
        if known.is_none_or(|known| rank(own, view) > known) {
            best.insert(view.member_id, (own, view));
        }
    }
    let views: BTreeMap<u64, &MemberView> =
        best.into_iter().map(|(id, (_, view))| (id, view)).collect();
    let read = seen.iter().any(|(_, view)| view.linearizable_read);
    let lists = seen.iter().filter(|(_, view)| view.members.is_some());
    let newest = lists.max_by_key(|(own, view)| {
        (view.linearizable_read, view.raft_term, view.raft_index, *own, view.member_id)
    });
    let members = newest.and_then(|(_, view)| view.members.clone()).unwrap_or_default();
    let count = count(&members, &views, read);
    Cluster { id, views, members, count }
}

/// Returns the sort key that picks the authoritative cluster. The criteria, in order: quorum, creation by a recovery (a
/// host has a restore record or data moved aside), the number of responding members, and the most advanced data.
fn say(cluster: &Cluster<'_>, status: &ClusterStatus) -> (bool, bool, usize, (u64, u64, i64)) {
    let replaced = status.hosts.values().any(|host| {
        host.own().is_some_and(|own| own.cluster_id == cluster.id)
            && host.etcd.as_ref().is_some_and(|etcd| {
                etcd.marks.restored.is_some() || etcd.has_left(LeftoverKind::Aside)
            })
    });
    let answering =
        cluster.members.iter().filter(|member| cluster.views.contains_key(&member.id)).count();
    let rank = cluster.views.values().map(|view| rank(view)).max().unwrap_or_default();
    (cluster.count.quorum.present, replaced, answering, rank)
}

/// Returns a sort key for a member's progress: raft term, then log index, then revision.
pub fn rank(view: &MemberView) -> (u64, u64, i64) {
    (view.raft_term, view.raft_index, view.revision)
}

/// Returns the longest member list served on a peer port. Used when no member answers on its client port.
pub(super) fn peer_list(status: &ClusterStatus) -> Option<&PeerList> {
    let stragglers = stragglers(status);
    let hosts =
        status.hosts.iter().filter(|(name, _)| stragglers.iter().all(|one| one.host != *name));
    let etcd = hosts.filter_map(|(_, host)| host.etcd.as_ref());
    let lists = etcd.filter_map(|etcd| etcd.peers.list.as_ref());
    lists.filter(|list| !list.members.is_empty()).max_by_key(|list| list.members.len())
}
