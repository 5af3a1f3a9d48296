//! Defines the releases of Kubernetes and containerd that a lab can have, and which of them go together.

use super::{EtcdVersion, LabError, Runtime, Spec};
use serde::{Deserialize, Serialize};

/// A minor release of Kubernetes. The default is the one that Kubespray installs.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    clap::ValueEnum,
)]
pub enum KubernetesRelease {
    /// Built from Debian's source package
    #[value(name = "1.20")]
    #[serde(rename = "1.20")]
    V1_20,
    /// From conda-forge
    #[value(name = "1.29")]
    #[serde(rename = "1.29")]
    V1_29,
    /// From conda-forge
    #[value(name = "1.30")]
    #[serde(rename = "1.30")]
    V1_30,
    /// From conda-forge
    #[value(name = "1.31")]
    #[serde(rename = "1.31")]
    V1_31,
    /// From conda-forge
    #[value(name = "1.32")]
    #[serde(rename = "1.32")]
    V1_32,
    /// From conda-forge
    #[value(name = "1.33")]
    #[serde(rename = "1.33")]
    V1_33,
    /// From conda-forge
    #[value(name = "1.34")]
    #[serde(rename = "1.34")]
    V1_34,
    /// Built from its Go modules
    #[default]
    #[value(name = "1.36")]
    #[serde(rename = "1.36")]
    V1_36,
}

/// A release of containerd.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
pub enum ContainerdRelease {
    /// From Debian 12
    #[value(name = "1.6")]
    #[serde(rename = "1.6")]
    V1_6,
    /// From Debian 13
    #[value(name = "1.7")]
    #[serde(rename = "1.7")]
    V1_7,
    /// Built from its Go module, together with Kubernetes 1.36
    #[value(name = "2")]
    #[serde(rename = "2")]
    V2,
}

impl KubernetesRelease {
    /// The etcd version that a lab with this release has by default.
    pub fn etcd(self) -> EtcdVersion {
        let is_older = (Self::V1_29..=Self::V1_33).contains(&self);
        if is_older { EtcdVersion::V3_5 } else { EtcdVersion::default() }
    }

    /// The containerd release that a lab with this release has by default.
    fn containerd(self) -> ContainerdRelease {
        match self {
            Self::V1_20 | Self::V1_29 | Self::V1_30 => ContainerdRelease::V1_6,
            Self::V1_31 | Self::V1_32 | Self::V1_33 => ContainerdRelease::V1_7,
            Self::V1_34 | Self::V1_36 => ContainerdRelease::V2,
        }
    }

    /// The next minor release, if the lab has it.
    pub(super) fn next(self) -> Option<Self> {
        match self {
            Self::V1_29 => Some(Self::V1_30),
            Self::V1_30 => Some(Self::V1_31),
            Self::V1_31 => Some(Self::V1_32),
            Self::V1_32 => Some(Self::V1_33),
            Self::V1_33 => Some(Self::V1_34),
            Self::V1_20 | Self::V1_34 | Self::V1_36 => None,
        }
    }
}

impl Spec {
    /// The release of containerd that the nodes have.
    pub(super) fn containerd_release(&self) -> ContainerdRelease {
        self.containerd.unwrap_or(self.kubernetes_release.containerd())
    }

    /// Refuses releases that do not go together, and options that packaged hosts are not set up for.
    pub(super) fn check_releases(&self) -> Result<(), LabError> {
        let (minor, is_containerd) = (self.kubernetes_release, self.runtime == Runtime::Containerd);
        let has_other_containerd = self.containerd_release() != minor.containerd();
        let reason = if self.runs_rke()
            && (minor != KubernetesRelease::V1_30 || self.ipv6 || !is_containerd)
        {
            "the lab runs RKE with Kubernetes 1.30, its own Docker and IPv4"
        } else if !is_containerd && minor != KubernetesRelease::V1_36 {
            "the lab runs Kubernetes before 1.36 only on containerd; leave `--runtime` out"
        } else if has_other_containerd
            && matches!(minor, KubernetesRelease::V1_20 | KubernetesRelease::V1_36)
        {
            "`--containerd` needs `--kubernetes` 1.29 to 1.34"
        } else if self.upgradable && !(self.is_packaged() && minor.next().is_some()) {
            "`--upgradable` needs `--flavour packaged` and `--kubernetes` 1.29 to 1.33"
        } else if !self.is_packaged() {
            return Ok(());
        } else {
            let unsupported = [
                ("--kubernetes 1.20", minor == KubernetesRelease::V1_20),
                ("--runtime", !is_containerd),
                ("--events", self.events),
                ("--addons", self.addons),
                ("--kubespray", self.kubespray.is_some()),
                ("--ipv6", self.ipv6),
            ];
            return unsupported.iter().find(|(_, given)| *given).map_or(Ok(()), |(option, _)| {
                Err(LabError::invalid(format!(
                    "`{option}` does not work with `--flavour packaged`"
                )))
            });
        };
        Err(LabError::invalid(reason))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Flavour;
    use KubernetesRelease::{V1_20, V1_29, V1_34, V1_36};

    fn packaged(release: KubernetesRelease) -> Spec {
        Spec { flavour: Flavour::Packaged, kubernetes_release: release, ..Spec::stacked("x") }
    }

    #[test]
    fn what_does_not_go_together_is_refused() {
        let containerd = Some(ContainerdRelease::V1_7);
        assert!(Spec { containerd, upgradable: true, ..packaged(V1_29) }.check().is_ok());
        for (spec, reason) in [
            (Spec { containerd, ..packaged(V1_36) }, "`--containerd` needs"),
            (Spec { upgradable: true, ..packaged(V1_34) }, "`--upgradable` needs"),
            (
                Spec { upgradable: true, flavour: Flavour::Kubeadm, ..packaged(V1_29) },
                "`--upgradable` needs",
            ),
            (Spec { runtime: Runtime::Crio, ..packaged(V1_29) }, "only on containerd"),
            (Spec { ipv6: true, ..packaged(V1_29) }, "`--ipv6` does not work"),
            (packaged(V1_20), "`--kubernetes 1.20` does not work"),
        ] {
            let error = spec.check().unwrap_err().to_string();
            assert!(error.contains(reason), "{error}");
        }
    }
}
