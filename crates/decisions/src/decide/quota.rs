//! Suggests a fix for a database at its quota. etcd rejects writes until space is freed and the alarm is disarmed.

use rrecover_base::units::mebibytes;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_state::status::Directory;

/// Returns whether the member responds and has raised the `NOSPACE` alarm.
pub(super) fn is_used_up(node: &EtcdNode<'_>) -> bool {
    node.verdict == MemberVerdict::NoSpace && node.view.is_some()
}

/// Returns the remediation that reclaims database space. Its text names the largest key prefix, if known.
pub(super) fn make_room(view: &EtcdView<'_>) -> Remedy {
    let fullest = view.members().find_map(|node| node.view?.fullest.as_ref());
    let fullest = fullest.map_or_else(String::new, |Directory { path, keys, bytes }| {
        format!(" (most of the data is in `{path}`: {keys} keys, {})", mebibytes(*bytes))
    });
    let what = format!("reclaim etcd's unused space; no key is deleted{fullest}");
    Remedy::from(what).by("rrecover play maintain-etcd")
}
