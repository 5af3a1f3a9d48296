//! Maps a seed to a cluster, and to the habits of its operator.

use crate::stories::from_packages;
use rrecover_lab::Spec;
use rrecover_lab::{Access, CaKeys, Choices, Endpoint, HostTools, Topology};

/// Where etcd runs. A stacked one has a member on each of so many control planes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Etcd {
    Stacked(usize),
    External(Topology),
}

/// Where the keys of etcd's CA and of the front proxy's are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Keys {
    OnAllHosts,
    OnTheFirst,
    /// The operator deletes them from the first hosts after the first backup.
    OnlyInTheBackup,
}

/// How the operator gets the inventory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Inventory {
    ByHand,
    FromControlPlane,
    /// From a dedicated etcd host, or else from the worker.
    FromAnotherHost,
    /// From a control plane; then the workers are taken out, as where an autoscaler owns them.
    WithoutWorkers,
}

const ETCD: [Etcd; 5] = [
    Etcd::Stacked(1),
    Etcd::Stacked(3),
    Etcd::External(Topology::Pods),
    Etcd::External(Topology::Units),
    Etcd::External(Topology::ColocatedUnits),
];
const KEYS: [Keys; 3] = [Keys::OnAllHosts, Keys::OnTheFirst, Keys::OnlyInTheBackup];
const ENDPOINTS: [Endpoint; 4] =
    [Endpoint::None, Endpoint::Keepalived, Endpoint::LoadBalancer, Endpoint::KubeVip];
const INVENTORIES: [Inventory; 4] = [
    Inventory::ByHand,
    Inventory::FromControlPlane,
    Inventory::FromAnotherHost,
    Inventory::WithoutWorkers,
];
const ACCESS: [Access; 3] = [Access::Direct, Access::Bastion, Access::Proxy];
const TOOLS: [HostTools; 3] = [HostTools::Debian, HostTools::Bash, HostTools::Uutils];

/// One value of each choice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Combination {
    pub(super) etcd: Etcd,
    pub(super) keys: Keys,
    pub(super) endpoint: Endpoint,
    pub(super) inventory: Inventory,
    pub(super) access: Access,
    pub(super) tools: HostTools,
}

/// Takes the lowest digit of a number, in the base of the count of `values`, and returns that value.
fn take<T: Copy>(number: &mut usize, values: &[T]) -> T {
    let value = values[*number % values.len()];
    *number /= values.len();
    value
}

impl Combination {
    /// Each digit of the seed selects one value, so 2,160 consecutive seeds are all combinations.
    pub(super) fn of(mut seed: usize) -> Self {
        Self {
            etcd: take(&mut seed, &ETCD),
            keys: take(&mut seed, &KEYS),
            endpoint: take(&mut seed, &ENDPOINTS),
            inventory: take(&mut seed, &INVENTORIES),
            access: take(&mut seed, &ACCESS),
            tools: take(&mut seed, &TOOLS),
        }
    }

    pub(super) fn topology(self) -> Topology {
        match self.etcd {
            Etcd::Stacked(_) => Topology::Stacked,
            Etcd::External(topology) => topology,
        }
    }

    /// The smallest lab that has these choices, with one worker.
    pub(super) fn spec(self) -> Spec {
        let control_planes = match self.etcd {
            Etcd::Stacked(count) => count,
            Etcd::External(Topology::ColocatedUnits) => 3,
            Etcd::External(_) if self.endpoint == Endpoint::None => 1,
            Etcd::External(_) => 2,
        };
        Spec { host_tools: self.tools, ..from_packages(control_planes, 1) }.with_choices(Choices {
            topology: self.topology(),
            ca_keys: Some(if self.keys == Keys::OnAllHosts { CaKeys::All } else { CaKeys::First }),
            endpoint: Some(self.endpoint),
            access: self.access,
        })
    }
}

#[test]
fn the_fixed_seeds_have_every_value_twice_and_every_etcd_with_two_endpoints() {
    fn twice<T: Copy + PartialEq + std::fmt::Debug>(values: &[T], of: fn(Combination) -> T) {
        for value in values {
            let seeds = super::SEEDS.iter().filter(|seed| of(Combination::of(**seed)) == *value);
            assert!(seeds.count() >= 2, "{value:?}");
        }
    }
    twice(&ETCD, |one| one.etcd);
    twice(&KEYS, |one| one.keys);
    twice(&ENDPOINTS, |one| one.endpoint);
    twice(&INVENTORIES, |one| one.inventory);
    twice(&ACCESS, |one| one.access);
    let all: Vec<_> = super::SEEDS.iter().copied().map(Combination::of).collect();
    assert!(TOOLS.iter().all(|tools| all.iter().any(|one| one.tools == *tools)));
    for one in &all {
        let differs =
            |other: &Combination| other.etcd == one.etcd && other.endpoint != one.endpoint;
        assert!(all.iter().any(differs), "{:?} has one endpoint", one.etcd);
    }
}
