//! Decides whether all members are restored at once, or one member is restored and the others then join it.

use super::super::decision::{JoiningMember, Restore};
use super::super::etcd_view::EtcdView;

/// Returns whether all members can start together from the snapshot, which gives quorum right after the restore.
pub(super) fn is_possible(
    view: &EtcdView<'_>,
    restore: &Restore,
    joining: &[JoiningMember],
) -> bool {
    !joining.is_empty() && joining.iter().all(|member| begins_with_it(view, restore, &member.host))
}

/// Returns whether the member on `host` can start together with the restored member.
pub(super) fn begins_with_it(view: &EtcdView<'_>, restore: &Restore, host: &str) -> bool {
    let etcd = view.status.hosts.get(host).and_then(|host| host.etcd.as_ref());
    restore.tool_from.is_none()
        && !is_second_attempt(view)
        && etcd.is_some_and(|etcd| etcd.data.free_bytes >= restore.needs_free_bytes)
}

/// Returns whether this run has already reverted a restore, or was interrupted during a restore.
pub(super) fn is_second_attempt(view: &EtcdView<'_>) -> bool {
    let run = Some(view.wanted.run_id.as_str());
    let mut hosts = view.status.hosts.values().filter_map(|host| host.etcd.as_ref());
    hosts.any(|etcd| [etcd.undone_by.as_deref(), etcd.cut_off_run(), etcd.lineage()].contains(&run))
}
