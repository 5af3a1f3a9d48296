//! Defines the ways in which distributions run etcd.

use serde::{Deserialize, Serialize};

/// How etcd is run on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Deployment {
    /// systemd runs etcd with an environment file. The unit may start a Docker container.
    Host,
    /// The kubelet runs etcd as a static pod on a control plane host: kubeadm's stacked etcd.
    Kubeadm,
    /// Docker runs etcd in a container without a systemd unit, as in RKE 1.
    Container,
    /// The k3s or RKE2 server runs etcd, and writes etcd's configuration file at each start.
    Embedded,
    /// The MicroShift or k0s server runs etcd, and passes the configuration to etcd at each start.
    Server,
    /// An unknown tool runs etcd. The configuration is read from the running process.
    Process,
}

impl Deployment {
    /// Parses a value of `etcd_deployment_type`: Kubespray's values, `container` (RKE), `embedded` (k3s and RKE2) or
    /// `server` (MicroShift).
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "host" | "docker" => Some(Self::Host),
            "kubeadm" => Some(Self::Kubeadm),
            "container" => Some(Self::Container),
            "embedded" => Some(Self::Embedded),
            "server" => Some(Self::Server),
            _ => None,
        }
    }

    /// Returns the name used in `etcd_deployment_type`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Host => "host",
            Self::Kubeadm => "kubeadm",
            Self::Container => "container",
            Self::Embedded => "embedded",
            Self::Server => "server",
            Self::Process => "process",
        }
    }
}
