//! Modules that ask and change Kubernetes, on a real API server with a real etcd, as processes of
//! this machine with the certificates that kubeadm makes. There are no kubelets: nodes and pods are
//! made, and end, through the API.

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
