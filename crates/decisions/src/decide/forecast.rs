//! Predicts whether a restore will be needed after the run has started members or rebuilt a host.

use super::{rebuild, survivor};
use crate::guard::Change;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::quorum_options::QuorumOptions;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

/// Returns the restore that would be planned next if quorum stays lost, and the name of its source host or file.
/// Returns `None` if etcd has quorum, or if that restore would be refused.
pub fn restore_after(wanted: &WantedCluster, status: &ClusterStatus) -> Option<(Change, String)> {
    let view = EtcdView::new(wanted, status);
    if view.quorum.present || !view.has_etcd() {
        return None;
    }
    if let Some(snapshot) = view.snapshot.filter(|_| rebuild::superseded(&view).is_none()) {
        let host = wanted.hosts.first()?.host.clone();
        let change = Change { restores_on: Some(host), from_snapshot: true, ..Change::default() };
        return Some((change, format!("`{}`", snapshot.path)));
    }
    let host = survivor::choose(&view).ok()?.0.label();
    let change = Change { restores_on: Some(host.clone()), ..Change::default() };
    QuorumOptions::of(&view).unknown(&view).is_empty().then_some((change, host))
}
