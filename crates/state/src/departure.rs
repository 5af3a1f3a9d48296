//! Determines which hosts a removal has taken out of the cluster altogether, so that they must keep none of its secrets.

use crate::ca_keys;
use crate::goal::Goal;
use crate::kube::ca_key::CaKey;
use crate::roles::Roles;
use crate::status::{ClusterStatus, Reach};
use crate::wanted::WantedCluster;

/// The hosts that have left, and the CA keys on both sides.
#[derive(Debug, Default)]
pub struct Departure {
    /// The removed hosts that are reachable and have no role left.
    pub hosts: Vec<String>,
    /// The CA keys that those hosts have in their usual places.
    pub leaving_keys: Vec<CaKey>,
    /// The CA keys on the hosts that were not removed.
    pub remaining_keys: Vec<CaKey>,
}

impl Departure {
    /// Takes the state after a verified run. Nobody departs with `reset_nodes=false`.
    pub fn of(wanted: &WantedCluster, status: &ClusterStatus) -> Self {
        let (Goal::Remove(removal) | Goal::Replace(removal)) = &wanted.goal else {
            return Self::default();
        };
        let roles = Roles::new(wanted, status);
        let departs = |host: &&String| {
            let is_node = roles.is_node(host) || wanted.others.iter().any(|it| it.host == **host);
            let keeps_a_role = roles.has_api_server(host) || (removal.only_etcd && is_node);
            removal.reset
                && !keeps_a_role
                && status.hosts.get(*host).is_some_and(|it| it.reach == Reach::Reached)
        };
        let hosts: Vec<String> = removal.hosts.iter().filter(departs).cloned().collect();
        let on_hosts = ca_keys::all(wanted, status).into_iter().filter(|it| it.archive.is_none());
        let (mut leaving_keys, remaining_keys): (Vec<_>, _) =
            on_hosts.partition(|key| removal.hosts.contains(&key.host));
        leaving_keys.retain(|key| hosts.contains(&key.host));
        Self { hosts, leaving_keys, remaining_keys }
    }
}
