//! Decides whether all members are restored at once, or one member is restored and the others then join it.

use super::endpoints::runs_api_server;
use crate::decision::{JoiningMember, Restore};
use rrecover_diagnosis::etcd_view::EtcdView;

/// Returns whether all members can start together from the snapshot, which gives quorum right after the restore.
pub(super) fn is_possible(
    view: &EtcdView<'_>,
    restore: &Restore,
    joining: &[JoiningMember],
) -> bool {
    !joining.is_empty() && joining.iter().all(|member| begins_with_it(view, restore, &member.host))
}

/// Returns whether the API is back sooner if one member is restored alone: control planes wait for it, none of them
/// needs a new member's certificates, and the other members can join as learners, which takes no quorum from it.
pub(super) fn api_serves_first(view: &EtcdView<'_>, joining: &[JoiningMember]) -> bool {
    let planes = view.wanted.nodes.iter().filter(|node| node.control_plane);
    let waiting: Vec<&String> =
        planes.map(|node| &node.host).filter(|host| runs_api_server(view.status, host)).collect();
    !waiting.is_empty()
        && !joining.is_empty()
        && joining.iter().all(|member| member.learner && !waiting.contains(&&member.host))
}

/// Returns whether the member on `host` can start together with the restored member.
pub(super) fn begins_with_it(view: &EtcdView<'_>, restore: &Restore, host: &str) -> bool {
    let etcd = view.status.hosts.get(host).and_then(|host| host.etcd.as_ref());
    restore.tool_from.is_none()
        // A pod's binaries are in its image, which a new host does not have yet.
        && !view.roles.has_pod(host)
        // An interrupted restore of all members is completed from the same file, which a salvage does not keep.
        && view.salvaged.is_none()
        && !is_second_attempt(view)
        && etcd.is_some_and(|etcd| etcd.data.has_free(restore.needs_free_bytes))
}

/// Returns whether this run has already reverted a restore, or was interrupted during a restore.
pub(super) fn is_second_attempt(view: &EtcdView<'_>) -> bool {
    let run = Some(view.wanted.run_id.as_str());
    let mut hosts = view.status.hosts.values().filter_map(|host| host.etcd.as_ref());
    hosts.any(|etcd| {
        [etcd.marks.undone_by.as_deref(), etcd.cut_off_run(), etcd.lineage()].contains(&run)
    })
}
