//! What a run is for: each playbook that rests on a decision names one.

use crate::error::{Problem, did_you_mean, near_matches};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The goals by the names that playbooks give them, `decide: NAME`.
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

/// What to say of a name that is none of these.
pub fn unknown(name: &str) -> Problem {
    Problem::new(format!("there is no decision `{name}`"))
        .hint(format!("there are {}", NAMES.join(", ")))
}

/// What a run is for.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Goal {
    /// What the inventory wants is there and healthy.
    #[default]
    Recover,
    /// The same when every control plane is gone, from a backup.
    Bootstrap,
    /// The cluster is what a snapshot says, although it has a quorum.
    RollBack,
    /// These nodes are in the cluster no more.
    Remove(Removal),
    /// The hosts of `kube_node` are nodes of the cluster.
    Scale,
    /// The hosts of `kube_control_plane` are control planes, beside those that are well.
    AddControlPlane,
    /// The hosts of `etcd` are members, beside those that are well.
    GrowEtcd,
    /// One of the two before, and then these are in the cluster no more.
    Replace(Removal),
    /// etcd's members look for each other where the inventory has them.
    RepairPeerUrls,
    /// Every host is known by the addresses that the inventory has.
    Move,
    /// Whatever depends on etcd's members and on the API servers has their addresses.
    Follow,
    /// This control plane is what Kubespray takes the first of its group for.
    Promote(String),
    /// Every API proxy sends to the API servers that are there.
    RestartProxies,
    /// No certificate has expired, or expires within so many days.
    Renew {
        /// `renew_before`.
        days: u32,
    },
    /// A new authority (CA) of Kubernetes has signed all certificates, beside the old one.
    ReplaceAuthority,
    /// Nobody trusts the old one any more.
    RetireAuthority,
    /// Nodes of the inventory have the certificates that they ask for.
    Approve,
    /// Nothing runs that a restored snapshot does not have.
    Tidy,
    /// Nothing stands in the way of an upgrade.
    CheckUpgrade,
}

impl Goal {
    /// Whether the host is one that others take the place of: it does not join again, although the
    /// inventory still has it.
    pub fn leaves(&self, host: &str) -> bool {
        matches!(self, Self::Replace(removal) if removal.hosts.iter().any(|one| one == host))
    }
}

/// What is to be removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removal {
    /// The hosts, by their inventory names.
    pub hosts: Vec<String>,
    /// `reset_nodes`: whether what answers is made a host without Kubernetes and etcd.
    pub reset: bool,
    /// Whether only their members of etcd go, and the hosts stay nodes.
    #[serde(default)]
    pub only_etcd: bool,
}

impl Removal {
    /// Reads `node`, a list or one text with commas. Each has to be a host that `known` names, by its
    /// inventory name or by its node's: then nothing that was mistyped is ever looked for.
    pub fn read(
        names: &[String],
        reset: bool,
        known: &BTreeMap<String, String>,
    ) -> Result<Self, Problem> {
        if names.is_empty() {
            return Err(Problem::new("no host to remove is given")
                .hint("add `-e node=NAME`; separate several with commas"));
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
