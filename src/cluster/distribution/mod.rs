//! How installers lay a cluster out on its hosts: one file each, and one line below.
//!
//! What Kubespray and kubeadm do is what the tool's variables say by default. Another installer has its own values for
//! them. They count where the inventory is that installer's, behind what the inventory says itself. Without them its
//! clusters are recognized by a file, and only looked at.

mod k0s;
mod k3s;
pub(crate) mod kubespray;
mod microshift;
mod openshift3;
mod openshift4;
mod rke1;
mod rke2;

pub use openshift4::NAME as OPENSHIFT4;

use super::groups::{CONTROL_PLANE, ETCD, WORKERS};
use crate::inventory::{Inventory, Variable, Variables};
use serde_json::{Map, Value};

/// One installer's layout, as far as it is known.
#[derive(Debug, PartialEq, Eq)]
pub struct Distribution {
    /// Its name in messages.
    pub name: &'static str,
    /// A file or directory that only its hosts have.
    mark: &'static str,
    /// etcd's environment file, where systemd runs it; elsewhere etcd is found by its process.
    env_file: &'static str,
    /// The unit, where it runs etcd inside of itself; empty elsewhere.
    server: &'static str,
    /// Shell that prints what the server tells etcd, as lines of an environment file; empty where a file has it.
    settings: &'static str,
    /// Who does there what we do not.
    pub guide: &'static str,
    /// A group that only its inventories have; empty where nothing can be changed by them.
    group: &'static str,
    /// What its inventories call the hosts of etcd.
    members: &'static str,
    /// What they call masters and nodes; empty where nothing is done to these but through etcd.
    nodes: [&'static str; 2],
    /// What its hosts have in place of our defaults, as JSON.
    variables: &'static str,
}

/// The layouts, in the order in which they are looked for.
const DISTRIBUTIONS: [Distribution; 7] = [
    openshift4::OPENSHIFT4,
    openshift3::OPENSHIFT3,
    rke1::RKE1,
    k3s::K3S,
    rke2::RKE2,
    microshift::MICROSHIFT,
    k0s::K0S,
];

/// The layout of that name.
pub fn named(name: &str) -> Option<&'static Distribution> {
    DISTRIBUTIONS.iter().find(|one| one.name == name)
}

/// The inventory as the steps read it: with the group `etcd`, and what its installer has in place of our defaults.
/// Whatever the inventory says itself stays.
pub fn understood(mut inventory: Inventory) -> Inventory {
    let members = its(&inventory).filter(|one| one.members != ETCD);
    for host in members.map(|one| inventory.group_hosts(one.members)).into_iter().flatten() {
        inventory.add_to_group(&host, ETCD, &[]);
    }
    let variables = variables(&inventory);
    inventory.with_extra_vars(variables)
}

/// The inventory with the masters and nodes of openshift-ansible as control planes and workers, for a run that removes
/// some of them.
pub fn with_nodes(known: &Inventory) -> Inventory {
    let mut inventory = known.clone();
    let ours = [CONTROL_PLANE[0], WORKERS[0]];
    for (theirs, ours) in nodes(known).into_iter().zip(ours).filter(|_| is_openshift3(known)) {
        for host in theirs {
            inventory.add_to_group(&host, ours, &[]);
        }
    }
    inventory
}

/// The masters and nodes that their installer looks after.
pub fn nodes(inventory: &Inventory) -> [Vec<String>; 2] {
    let groups = its(inventory).map_or([""; 2], |one| one.nodes);
    groups.map(|group| inventory.group_hosts(group))
}

/// Whether it is the inventory of openshift-ansible.
pub fn is_openshift3(inventory: &Inventory) -> bool {
    its(inventory) == Some(&openshift3::OPENSHIFT3)
}

/// How an inventory says whose it is, where a group of it is called as an installer calls the hosts of etcd.
pub fn group_missing(inventory: &Inventory) -> Option<String> {
    let groups = inventory.groups();
    let named = |one: &&Distribution| {
        ![ETCD, one.group].contains(&one.members) && groups.contains_key(one.members)
    };
    let one = DISTRIBUTIONS.iter().find(named)?;
    let (name, group, members) = (one.name, one.group, one.members);
    Some(format!("for {name}, put the group `{members}` into a group `{group}`"))
}

/// How many clusters the inventory has, where it can't be one: each host of MicroShift is a cluster of its own.
pub fn several_clusters(inventory: &Inventory) -> Option<usize> {
    let alone = its(inventory).filter(|one| **one == microshift::MICROSHIFT)?;
    Some(inventory.group_hosts(alone.members).len()).filter(|hosts| *hosts > 1)
}

/// What the inventory's installer has in place of our defaults, without what the inventory says itself.
pub fn variables(inventory: &Inventory) -> Variables {
    let Some(distribution) = its(inventory) else { return Variables::default() };
    let theirs: Map<String, Value> =
        serde_json::from_str(distribution.variables).unwrap_or_default();
    let given = |name: &String| {
        inventory.extra_vars().contains_key(name) || inventory.names().any(|one| one == name)
    };
    theirs
        .into_iter()
        .filter(|(name, _)| !given(name))
        .map(|(name, value)| (name, Variable::new(value)))
        .collect()
}

/// Whose inventory it is; `None`: Kubespray's, or one of no installer.
fn its(inventory: &Inventory) -> Option<&'static Distribution> {
    let groups = inventory.groups();
    DISTRIBUTIONS.iter().find(|one| groups.contains_key(one.group))
}

/// A line `NAME MARK ENVIRONMENT-FILE UNIT DEPLOYMENT` for each, as the script on the host reads them. Where etcd has a
/// unit of its own the last two are missing.
pub(super) fn lines() -> String {
    let line = |one: &Distribution| {
        let deployment = match (one.server, one.settings) {
            ("", _) => "",
            (_, "") => "embedded",
            _ => "server",
        };
        format!("{} {} {} {} {deployment}", one.name, one.mark, one.env_file, one.server)
    };
    DISTRIBUTIONS.each_ref().map(line).join("\n")
}

/// The function `server_settings`, which prints what the server that is `$unit` tells etcd.
pub(super) fn server_settings() -> String {
    let told = DISTRIBUTIONS.iter().filter(|one| !one.settings.is_empty());
    let cases = told.map(|one| format!("{}) {} ;;\n", one.server, one.settings));
    let cases = cases.collect::<Vec<_>>().concat();
    format!("server_settings() {{\ncase $unit in\n{cases}esac\n}}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_each_has_in_place_of_our_defaults_can_be_read() {
        for one in &DISTRIBUTIONS {
            let read = serde_json::from_str::<Map<String, Value>>(one.variables);
            assert!(read.is_ok(), "{}: {read:?}", one.name);
        }
    }
}
