//! Lists the Kubernetes releases that a lab supports, and their differences.

use super::super::KubernetesVersion;

/// One release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct Release {
    /// As in the names of its images.
    pub(super) version: &'static str,
    /// The version of kubeadm's configuration.
    pub(super) api: &'static str,
    /// Where its images are said to come from.
    pub(super) registry: &'static str,
    /// The tag of the image that holds a pod's namespaces.
    pub(super) pause: &'static str,
    /// What keeps workloads off a control plane.
    pub(super) taint: &'static str,
    /// The API that disruption budgets belong to.
    pub(super) policy: &'static str,
    /// containerd's settings: its releases read different ones.
    pub(super) containerd: &'static str,
}

const V1_20: Release = Release {
    version: "1.20.2",
    api: "v1beta2",
    registry: "k8s.gcr.io",
    pause: "3.2",
    taint: "node-role.kubernetes.io/master",
    policy: "policy/v1beta1",
    containerd: include_str!("../scripts/kube/containerd-1.toml"),
};

const V1_36: Release = Release {
    version: "1.36.3",
    api: "v1beta4",
    registry: "registry.k8s.io",
    pause: "3.10.2",
    taint: "node-role.kubernetes.io/control-plane",
    policy: "policy/v1",
    containerd: include_str!("../scripts/kube/containerd-2.toml"),
};

impl KubernetesVersion {
    /// What a lab has of that version.
    pub(in super::super) fn release(self) -> &'static Release {
        match self {
            Self::V1_20 => &V1_20,
            Self::V1_36 => &V1_36,
        }
    }
}
