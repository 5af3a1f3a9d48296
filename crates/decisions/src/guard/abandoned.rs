//! Recognizes the cluster that an operator has given up, of two that ran side by side.

use super::Change;
use super::compare::Remaining;
use rrecover_diagnosis::chain::started_empty;
use rrecover_state::replica::Replica;
use rrecover_state::status::{ClusterStatus, RunState, Unit};
use rrecover_state::wanted::WantedCluster;
use std::collections::BTreeSet;

/// Returns the hosts whose etcd was stopped and disabled while it ran beside another cluster, which has served ever
/// since and is not empty. That is the advice for two clusters. A crash, a reboot or an unfinished run is no such choice.
pub(super) fn hosts(wanted: &WantedCluster, status: &ClusterStatus) -> BTreeSet<String> {
    let remaining = Remaining::of(wanted, status, &Change::default());
    let Some(kept) = remaining.replica.filter(|it| it.serving().is_some()) else {
        return BTreeSet::new();
    };
    let disabled = Replica::all(status).filter(|it| {
        it.etcd.unit == Unit::Inactive && !it.etcd.enabled && !remaining.lists(kept, *it)
    });
    let ran_beside = |one: Replica<'_>| {
        let system = &status.hosts.get(one.host)?.facts().next()?.system;
        let idle = system.now - one.etcd.stored.data_time?.at;
        Some(idle < kept.etcd.running_for?.cast_signed().min(system.uptime?))
    };
    // A member that lagged has older data than the rest of its cluster. An unknown member list shows no cluster.
    let clusters = disabled.clone().filter(|it| ran_beside(*it) == Some(true));
    let clusters = Vec::from_iter(clusters.map(|it| it.members(true)).filter(|it| !it.is_empty()));
    let all =
        disabled.filter(|it| ran_beside(*it) == Some(true) || clusters.contains(&it.members(true)));
    let all: BTreeSet<_> = all.map(|it| it.host.to_owned()).collect();
    let mut runs = Replica::all(status).filter_map(|it| it.etcd.marks.last_run.as_ref());
    let is_choice = !all.is_empty()
        && runs.all(|it| it.state == RunState::Finished)
        && started_empty(wanted, status).is_none();
    if is_choice { all } else { BTreeSet::new() }
}
