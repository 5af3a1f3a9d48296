//! Diagnoses a probed cluster and recommends the next step.

use super::decide::diagnose;
use super::decision::{Diagnosis, WantedCluster};
use super::etcd_view::EtcdView;
use super::status::ClusterStatus;

/// Diagnoses the probed state. Pure: the same desired and probed state always give the same diagnosis.
pub fn assess(wanted: &WantedCluster, status: &ClusterStatus) -> Diagnosis {
    diagnose(&EtcdView::new(wanted, status))
}
