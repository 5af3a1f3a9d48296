//! Adapts a distribution's inventory to the groups and variables that rrecover's steps read.

use rrecover_playbook::inventory::{Inventory, Variable, Variables};
use rrecover_state::distribution::{Conventions, Distribution};
use rrecover_state::groups::{CONTROL_PLANE, ETCD, WORKERS};

/// The distribution whose group the inventory has.
pub fn distribution(inventory: &Inventory) -> Option<Distribution> {
    let groups = inventory.groups();
    Distribution::find(|one| one.group.is_some_and(|group| groups.contains_key(group)))
}

fn conventions(inventory: &Inventory) -> &'static Conventions {
    distribution(inventory).unwrap_or_default().conventions()
}

/// The inventory with the group `etcd` and its distribution's variables added. Variables already set are kept.
pub fn understood(mut inventory: Inventory) -> Inventory {
    let group = conventions(&inventory).etcd_group;
    if group != ETCD {
        for host in inventory.group_hosts(group) {
            inventory.add_to_group(&host, ETCD, &[]);
        }
    }
    let variables = variables(&inventory);
    inventory.with_extra_vars(variables)
}

/// The inventory for a run that removes nodes: those that the distribution installs are control planes and workers.
pub fn with_nodes(known: &Inventory) -> Inventory {
    let mut inventory = known.clone();
    if distribution(known).unwrap_or_default().strategy().installs_nodes {
        for (hosts, group) in nodes(known).into_iter().zip([CONTROL_PLANE[0], WORKERS[0]]) {
            for host in hosts {
                inventory.add_to_group(&host, group, &[]);
            }
        }
    }
    inventory
}

/// The control planes and the workers that the distribution manages.
pub fn nodes(inventory: &Inventory) -> [Vec<String>; 2] {
    let groups = conventions(inventory).node_groups;
    groups.map_or_default(|groups| groups.map(|group| inventory.group_hosts(group)))
}

/// The hosts on which a server runs the control plane.
pub(crate) fn servers(inventory: &Inventory) -> Vec<String> {
    conventions(inventory).server.iter().flat_map(|_| inventory.group_hosts(ETCD)).collect()
}

/// A hint for an inventory that has a distribution's group of etcd hosts, but not the group that identifies it.
pub fn group_missing(inventory: &Inventory) -> Option<String> {
    let groups = inventory.groups();
    let found = Distribution::find(|one| {
        ![Some(ETCD), one.group].contains(&Some(one.etcd_group))
            && groups.contains_key(one.etcd_group)
    })?;
    let Conventions { name, group, etcd_group, .. } = found.conventions();
    Some(format!("for {name}, put the group `{etcd_group}` into a group `{}`", (*group)?))
}

/// How many clusters the inventory has, if each host of its distribution is one and there are several.
pub fn several_clusters(inventory: &Inventory) -> Option<usize> {
    let single = Some(conventions(inventory)).filter(|one| one.single_host)?;
    Some(inventory.group_hosts(single.etcd_group).len()).filter(|hosts| *hosts > 1)
}

/// The variables of the inventory's distribution, without those that the inventory sets.
pub fn variables(inventory: &Inventory) -> Variables {
    let own = conventions(inventory);
    let deployment = own.deployment.map(|deployment| ("etcd_deployment_type", deployment.name()));
    let unit = own.server.as_ref().map(|server| ("etcd_unit", server.unit));
    let is_set = |name: &str| {
        inventory.extra_vars().contains_key(name) || inventory.names().any(|one| one == name)
    };
    let all = deployment.into_iter().chain(unit).chain(own.variables.iter().copied());
    all.filter(|(name, _)| !is_set(name))
        .map(|(name, value)| (name.to_owned(), Variable::new(serde_json::Value::from(value))))
        .collect()
}
