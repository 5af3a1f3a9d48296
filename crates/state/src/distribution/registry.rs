//! Lists the distributions, and finds one by its name or conventions.

use super::conventions::Conventions;
use super::strategy::Strategy;
use super::{k0s, k3s, kubespray, microshift, okd3, openshift4, rke1, rke2};
use serde::{Deserialize, Serialize};

/// What installed a cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "&str")]
pub enum Distribution {
    /// Kubespray, kubeadm, and etcd that was set up by hand.
    #[default]
    Kubespray,
    OpenShift4,
    Okd3,
    Rke1,
    K3s,
    Rke2,
    MicroShift,
    K0s,
}

impl From<String> for Distribution {
    fn from(name: String) -> Self {
        Self::named(&name).unwrap_or_default()
    }
}

impl From<Distribution> for &str {
    fn from(distribution: Distribution) -> Self {
        distribution.name()
    }
}

impl Distribution {
    /// All but the default, in the order in which they are looked for.
    pub const OTHERS: [Self; 7] = [
        Self::OpenShift4,
        Self::Okd3,
        Self::Rke1,
        Self::K3s,
        Self::Rke2,
        Self::MicroShift,
        Self::K0s,
    ];

    fn home(self) -> (&'static Conventions, &'static Strategy) {
        match self {
            Self::Kubespray => (&kubespray::CONVENTIONS, &kubespray::STRATEGY),
            Self::OpenShift4 => (&openshift4::CONVENTIONS, &openshift4::STRATEGY),
            Self::Okd3 => (&okd3::CONVENTIONS, &okd3::STRATEGY),
            Self::Rke1 => (&rke1::CONVENTIONS, &rke1::STRATEGY),
            Self::K3s => (&k3s::CONVENTIONS, &k3s::STRATEGY),
            Self::Rke2 => (&rke2::CONVENTIONS, &k3s::STRATEGY),
            Self::MicroShift => (&microshift::CONVENTIONS, &microshift::STRATEGY),
            Self::K0s => (&k0s::CONVENTIONS, &k0s::STRATEGY),
        }
    }

    /// How it lays out its hosts and inventories.
    pub fn conventions(self) -> &'static Conventions {
        self.home().0
    }

    /// How its clusters are changed.
    pub fn strategy(self) -> &'static Strategy {
        self.home().1
    }

    /// Its name in messages and in `cluster.distribution`.
    pub fn name(self) -> &'static str {
        self.conventions().name
    }

    /// Whether a backup can be opened in a sandbox API server. That needs a control plane that rrecover probes, which
    /// only the default inventory has, and a separate `kube-apiserver` binary.
    pub fn has_sandbox(self) -> bool {
        let conventions = self.conventions();
        conventions.group.is_none()
            && conventions.server.is_none()
            && !self.strategy().installs_nodes
    }

    /// The first one whose conventions fit; never the default.
    pub fn find(fits: impl Fn(&Conventions) -> bool) -> Option<Self> {
        Self::OTHERS.into_iter().find(|one| fits(one.conventions()))
    }

    /// The one with that name; never the default.
    pub fn named(name: &str) -> Option<Self> {
        Self::find(|one| one.name == name)
    }

    /// The inventory groups of the agents that a reset or a renewal restarts. An inventory need not say which of these
    /// distributions it describes.
    pub fn agent_groups() -> impl Iterator<Item = &'static str> {
        let servers = [Self::K3s, Self::Rke2].map(|one| one.conventions().server.as_ref());
        servers.into_iter().flatten().map(|server| server.agents)
    }

    /// The one whose server has this systemd unit.
    pub fn of_server(unit: &str) -> Option<Self> {
        Self::find(|one| one.server.as_ref().is_some_and(|server| server.unit == unit))
    }

    /// One list of all distributions together, for code that works on a host without knowing which it has.
    pub fn all<T: Copy + 'static>(
        list: fn(&Conventions) -> &'static [T],
    ) -> impl Iterator<Item = T> {
        Self::OTHERS.into_iter().flat_map(move |one| list(one.conventions()).iter().copied())
    }
}
