//! Defines the choices of a cluster from packages. Each value goes with every value of the other choices.

use super::{Kubernetes, LabError, Spec};
use serde::{Deserialize, Serialize};

/// Where etcd runs, and what starts it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Topology {
    /// kubeadm's static pod on every control plane
    #[default]
    Stacked,
    /// kubeadm's static pods on dedicated hosts, under standalone kubelets
    Pods,
    /// systemd units on dedicated hosts, with a CA of their own
    Units,
    /// The same units on the control planes
    ColocatedUnits,
}

impl Topology {
    /// Whether etcd's members have hosts of their own.
    pub fn has_dedicated_hosts(self) -> bool {
        matches!(self, Self::Pods | Self::Units)
    }

    /// Whether systemd runs etcd.
    pub fn has_units(self) -> bool {
        matches!(self, Self::Units | Self::ColocatedUnits)
    }
}

/// Which hosts have the keys of etcd's CA and of the front proxy's. Every control plane has the key of the cluster's
/// CA, without which its controller manager does not start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum CaKeys {
    /// Every etcd host has etcd's, and every control plane the front proxy's
    All,
    /// Only the first etcd host and the first control plane
    First,
}

/// Where nodes reach the API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Endpoint {
    /// The first control plane's own address
    None,
    /// A virtual address of keepalived, with haproxy on every control plane
    Keepalived,
    /// The name of a dedicated host with haproxy
    LoadBalancer,
    /// A virtual address of a stand-in for kube-vip, which holds a Lease
    KubeVip,
}

/// What is between the operator and the hosts, or between the hosts and other networks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Access {
    /// Nothing
    #[default]
    Direct,
    /// Hosts accept logins only from the bastion, and sudo requires a password
    Bastion,
    /// Kubelets have an HTTP proxy, which forwards nothing into the lab's network
    Proxy,
}

/// How a cluster from packages is built.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, clap::Args)]
#[serde(default)]
pub struct Choices {
    /// Where etcd runs, with `--flavour packaged`
    #[arg(long, value_enum, default_value_t, conflicts_with = "stacked_etcd")]
    pub topology: Topology,
    /// Which hosts have the keys of etcd's CA and the front proxy's, with `--flavour packaged` [default: all, but the key of an external etcd only on its first host]
    #[arg(long, value_enum, value_name = "HOSTS")]
    pub ca_keys: Option<CaKeys>,
    /// Where nodes reach the API, with `--flavour packaged` [default: keepalived with several control planes, otherwise none]
    #[arg(long, value_enum, conflicts_with = "haproxy")]
    pub endpoint: Option<Endpoint>,
    /// How hosts are reached, and reach others, with `--flavour packaged`
    #[arg(long, value_enum, default_value_t)]
    pub access: Access,
}

impl Spec {
    /// Applies choices, with what follows from them. An external etcd whose size is not set yet gets three dedicated
    /// hosts, or a member on every control plane.
    #[must_use]
    pub fn with_choices(mut self, choices: Choices) -> Self {
        self.choices = choices;
        self.sudo_password |= choices.access == Access::Bastion;
        let Some(kubernetes) =
            self.kubernetes.as_mut().filter(|_| self.flavour == crate::Flavour::Packaged)
        else {
            return self;
        };
        kubernetes.haproxy |= choices.endpoint == Some(Endpoint::LoadBalancer);
        kubernetes.stacked_etcd = choices.topology == Topology::Stacked;
        if self.etcd == 0 && !kubernetes.stacked_etcd {
            let is_dedicated = choices.topology.has_dedicated_hosts();
            self.etcd = if is_dedicated { 3 } else { kubernetes.control_plane };
        }
        self
    }

    /// The endpoint of a cluster from packages; [`Endpoint::None`] for any other lab.
    pub(super) fn endpoint(&self) -> Endpoint {
        match self.kubernetes.as_ref().filter(|_| self.is_packaged()) {
            None => Endpoint::None,
            Some(Kubernetes { haproxy: true, .. }) => Endpoint::LoadBalancer,
            Some(Kubernetes { control_plane: 1, .. }) => {
                self.choices.endpoint.unwrap_or(Endpoint::None)
            }
            Some(_) => self.choices.endpoint.unwrap_or(Endpoint::Keepalived),
        }
    }

    /// Whether etcd is kubeadm's static pod, on whichever hosts.
    pub(super) fn has_etcd_pods(&self) -> bool {
        self.is_stacked() || self.choices.topology == Topology::Pods
    }

    /// Refuses choices for a lab that is not from packages, and a spec that contradicts its choices.
    pub(super) fn check_choices(&self) -> Result<(), LabError> {
        let reason = if !self.is_packaged() && self.choices != Choices::default() {
            "`--topology`, `--ca-keys`, `--endpoint` and `--access` need `--flavour packaged`"
        } else if self.clone().with_choices(self.choices) != *self {
            "the lab's spec contradicts its choices; set them with `Spec::with_choices`"
        } else {
            return Ok(());
        };
        Err(LabError::invalid(reason))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::ValueEnum as _;

    fn packaged() -> Spec {
        Spec { flavour: crate::Flavour::Packaged, ..Spec::stacked("x") }
    }

    #[test]
    fn every_combination_is_accepted() {
        for &topology in Topology::value_variants() {
            for &endpoint in Endpoint::value_variants() {
                for &access in Access::value_variants() {
                    let (ca_keys, chosen) = (Some(CaKeys::First), Some(endpoint));
                    let choices = Choices { topology, ca_keys, endpoint: chosen, access };
                    let spec = packaged().with_choices(choices);
                    spec.check().unwrap();
                    assert_eq!(spec.endpoint(), endpoint);
                    assert_eq!(spec.sudo_password, access == Access::Bastion);
                }
            }
        }
    }

    #[test]
    fn choices_need_packages_and_a_spec_that_follows_them() {
        let choices = Choices { topology: Topology::Pods, ..Choices::default() };
        let error = Spec::stacked("x").with_choices(choices).check().unwrap_err().to_string();
        assert!(error.contains("need `--flavour packaged`"), "{error}");
        let error = Spec { choices, ..packaged() }.check().unwrap_err().to_string();
        assert!(error.contains("contradicts its choices"), "{error}");
    }

    #[test]
    fn a_spec_that_was_stored_without_choices_has_stacked_etcd_and_keepalived() {
        let mut stored = serde_json::to_value(packaged()).unwrap();
        stored.as_object_mut().unwrap().remove("choices").unwrap();
        let spec: Spec = serde_json::from_value(stored).unwrap();
        assert!(spec.has_etcd_pods());
        assert_eq!(spec.endpoint(), Endpoint::Keepalived);
    }
}
