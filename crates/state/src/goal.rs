//! Defines the goals of a run. A playbook selects its goal with `decide: NAME`.

use rrecover_base::error::{Problem, did_you_mean, near_matches};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The goal names that a playbook can give in `decide: NAME`.
pub const NAMES: [&str; 21] = [
    "add-control-plane",
    "approve-csrs",
    "bootstrap-from-backup",
    "change-addresses",
    "check-upgrade",
    "grow-etcd",
    "promote-first-control-plane",
    "recover-certificates",
    "recover-control-plane",
    "remove-etcd",
    "remove-node",
    "repair-peer-urls",
    "replace-ca",
    "replace-control-plane",
    "replace-etcd",
    "restart-api-proxy",
    "restore-cluster-state",
    "retire-ca",
    "scale",
    "sync-etcd-endpoints",
    "tidy-after-restore",
];

/// Returns the error for a name that is not in [`NAMES`].
pub fn unknown(name: &str) -> Problem {
    Problem::new(format!("`decide` has the unknown value `{name}`"))
        .hint(format!("the valid values are {}", NAMES.join(", ")))
}

/// The state that a run is meant to reach.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Goal {
    /// Everything in the inventory exists and is healthy.
    #[default]
    Recover,
    /// Like `Recover`, but from a backup, after every control plane was lost.
    Bootstrap,
    /// The cluster is rolled back to a snapshot, although it has quorum.
    RollBack,
    /// These nodes are removed from the cluster.
    Remove(Removal),
    /// The hosts of `kube_node` are nodes of the cluster.
    Scale,
    /// The hosts of `kube_control_plane` are added as control planes, alongside the healthy ones.
    AddControlPlane,
    /// The hosts of `etcd` are added as members, alongside the healthy ones.
    GrowEtcd,
    /// New hosts are added as with `AddControlPlane` or `GrowEtcd`. Then the given hosts are removed.
    Replace(Removal),
    /// The peer URLs of etcd's members match the inventory.
    RepairPeerUrls,
    /// Every host uses the addresses that the inventory gives it.
    Move,
    /// All clients of etcd and of the API servers are configured with their current addresses.
    Follow,
    /// The given host becomes the first control plane, which has a special role in Kubespray.
    Promote(String),
    /// Every API proxy forwards to the current API servers.
    RestartProxies,
    /// No certificate has expired or expires within `days` days.
    Renew {
        /// The renewal window in days, from `renew_before`.
        days: u32,
    },
    /// A new Kubernetes CA has signed all certificates, and the old CA is still trusted.
    ReplaceAuthority,
    /// The old Kubernetes CA is no longer trusted.
    RetireAuthority,
    /// The pending certificate signing requests of the inventory's nodes are approved.
    Approve,
    /// Pods that still run but are not in the restored snapshot are stopped.
    Tidy,
    /// Nothing blocks an upgrade.
    CheckUpgrade,
}

impl Goal {
    /// Whether the host is being replaced, and so must not rejoin although it is still in the inventory.
    pub fn leaves(&self, host: &str) -> bool {
        matches!(self, Self::Replace(removal) if removal.hosts.iter().any(|one| one == host))
    }
}

/// The hosts to remove, and how to remove them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    /// The hosts, by their inventory names.
    pub hosts: Vec<String>,
    /// Whether to also wipe Kubernetes and etcd from the reachable hosts, from `reset_nodes`.
    pub reset: bool,
    /// Whether to remove only the hosts' etcd members, and keep the hosts as Kubernetes nodes.
    #[serde(default)]
    pub only_etcd: bool,
}

impl Removal {
    /// Resolves the names given in the variable `node`. Each must be an inventory name or a node name in `known`, so
    /// that a mistyped name is never acted on.
    pub fn read(
        names: &[String],
        reset: bool,
        known: &BTreeMap<String, String>,
    ) -> Result<Self, Problem> {
        if names.is_empty() {
            return Err(Problem::new("no host to remove is given")
                .hint("add `-e node=NAME`; separate several names with commas"));
        }
        let mut hosts: Vec<String> = Vec::new();
        for name in names {
            let Some(host) = known.get(name) else {
                let hosts: Vec<&str> = known.keys().map(String::as_str).collect();
                let near = did_you_mean(&near_matches(name, hosts.iter().copied()));
                let all =
                    format!("hosts in the groups of etcd and Kubernetes: {}", hosts.join(", "));
                return Err(Problem::new(format!("the cluster has no host named `{name}`"))
                    .hint(near.map_or(all.clone(), |near| format!("{near} {all}"))));
            };
            if !hosts.contains(host) {
                hosts.push(host.clone());
            }
        }
        Ok(Self { hosts, reset, only_etcd: false })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn known() -> BTreeMap<String, String> {
        [("node1", "node1"), ("worker-1", "node2"), ("node2", "node2")]
            .map(|(name, host)| (name.to_owned(), host.to_owned()))
            .into()
    }

    fn read(names: &[&str]) -> Result<Removal, Problem> {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        Removal::read(&names, true, &known())
    }

    #[test]
    fn hosts_are_named_by_the_inventory_or_by_their_node_once() {
        assert_eq!(read(&["worker-1", "node2", "node1"]).unwrap().hosts, ["node2", "node1"]);
    }

    #[test]
    fn a_name_that_no_host_has_is_refused() {
        let problem = read(&["node1", "node3"]).unwrap_err();
        assert!(problem.message.contains("`node3`"), "{}", problem.message);
        assert!(read(&[]).is_err());
    }
}
