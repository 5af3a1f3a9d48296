//! Diagnoses a probed cluster and recommends the next step.

use super::decide::diagnose;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

/// Diagnoses the probed state. Pure: the same desired and probed state always give the same diagnosis.
pub fn assess(wanted: &WantedCluster, status: &ClusterStatus) -> Diagnosis {
    diagnose(&EtcdView::new(wanted, status))
}
