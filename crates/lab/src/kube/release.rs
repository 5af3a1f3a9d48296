//! Lists the Kubernetes releases that a lab supports, and their differences.

use super::packaged::REGISTRY;
use crate::{KubernetesRelease, Spec};

/// One release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Release {
    /// As in the names of its images.
    pub(crate) version: &'static str,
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
}

const V1_20: Release = Release {
    version: "1.20.2",
    api: "v1beta2",
    registry: "k8s.gcr.io",
    pause: "3.2",
    taint: "node-role.kubernetes.io/master",
    policy: "policy/v1beta1",
};

const V1_36: Release = Release {
    version: "1.36.3",
    api: "v1beta4",
    registry: "registry.k8s.io",
    pause: "3.10.2",
    taint: "node-role.kubernetes.io/control-plane",
    policy: "policy/v1",
};

impl KubernetesRelease {
    /// What a lab has of that release.
    pub(super) fn details(self) -> Release {
        let (version, api, pause) = match self {
            Self::V1_20 => return V1_20,
            Self::V1_29 => ("1.29.4", "v1beta3", "3.9"),
            Self::V1_30 => ("1.30.3", "v1beta3", "3.9"),
            Self::V1_31 => ("1.31.4", "v1beta4", "3.10"),
            Self::V1_32 => ("1.32.3", "v1beta4", "3.10"),
            Self::V1_33 => ("1.33.4", "v1beta4", "3.10"),
            Self::V1_34 => ("1.34.3", "v1beta4", "3.10.1"),
            Self::V1_36 => return V1_36,
        };
        Release { version, api, pause, ..V1_36 }
    }
}

impl Spec {
    /// The release that the nodes start with.
    pub(crate) fn release(&self) -> Release {
        let release = self.kubernetes_release.details();
        if self.is_packaged() { Release { registry: REGISTRY, ..release } } else { release }
    }
}
