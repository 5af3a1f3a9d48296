//! Tests the Kubernetes steps against a real API server and etcd, which run as local processes with kubeadm's
//! certificates. There are no kubelets: nodes and pods are created and deleted through the API.

#[macro_use]
#[path = "../support/tiers.rs"]
mod tiers;

#[cfg(test)]
mod addresses;
#[cfg(test)]
mod draining;
#[cfg(test)]
mod leaving;
#[cfg(test)]
mod membership;
#[cfg(test)]
mod nodes;
#[cfg(test)]
mod objects;
#[cfg(test)]
mod requests;
#[cfg(test)]
mod resetting;
#[cfg(test)]
mod servers;
#[cfg(test)]
#[path = "../support/mod.rs"]
mod support;
