//! Combines the probes of all hosts into one view of Kubernetes, and defines the diagnosis that `chain` derives from it.

mod components;
pub mod endpoint;
#[cfg(test)]
mod tests;
mod unlisted_etcd;
mod upkeep;
mod verdict;
mod view;

use rrecover_state::status::{ClusterStatus, HostStatus, Unit};
use rrecover_state::wanted::{Baseline, WantedCluster, WantedNode};
pub use unlisted_etcd::unlisted_etcd;
pub use verdict::{
    Capability, CapabilityFinding, CapabilityState, KubeDiagnosis, KubeFinding, KubeVerdict,
    NodeVerdict,
};
pub use view::KubeView;

/// Returns the outages that already exist when a run starts.
pub fn baseline(wanted: &WantedCluster, status: &ClusterStatus) -> Baseline {
    KubeView::new(wanted, status).baseline()
}

/// The kubelet's longest back-off before it restarts an API server, in seconds. API servers exit while etcd is down.
pub const LONGEST_PAUSE: u32 = 300;

/// Returns the control planes whose API server may still become ready: the kubelet runs, and etcd has quorum and
/// started recently.
pub fn apis_to_come(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
    let members = status.hosts.values().filter_map(|host| host.etcd.as_ref());
    let has_quorum = members.clone().flat_map(|etcd| &etcd.own_view).any(|it| it.linearizable_read);
    let youngest = members.filter_map(|etcd| etcd.running_for).min();
    if !has_quorum || youngest.is_none_or(|seconds| seconds >= u64::from(LONGEST_PAUSE)) {
        return Vec::new();
    }
    let kube_view = KubeView::new(wanted, status);
    let comes = |node: &&WantedNode| {
        let kube = status.hosts.get(&node.host).and_then(HostStatus::kube);
        let runs = kube.is_some_and(|kube| kube.is_node() && kube.kubelet == Unit::Active);
        runs && !kube_view.serves(&node.host)
    };
    let planes = wanted.nodes.iter().filter(|node| node.control_plane);
    planes.filter(comes).map(|node| node.host.clone()).collect()
}
