//! Derives the goal of a run from its playbook and variables.

use super::{Lookup, names, renew_before, truth};
use rrecover_base::error::Problem;
use rrecover_state::distribution::Topic;
use rrecover_state::goal;
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::wanted::WantedCluster;
use serde_json::Value;

/// Returns the goal of a playbook with `decide: NAME`, reading any variables that the goal needs.
pub fn goal(name: &str, wanted: &WantedCluster, lookup: &Lookup<'_>) -> Result<Goal, Problem> {
    match name {
        "add-control-plane" => Ok(Goal::AddControlPlane),
        "approve-csrs" => Ok(Goal::Approve),
        "bootstrap-from-backup" => Ok(Goal::Bootstrap),
        "change-addresses" => Ok(Goal::Move),
        "check-upgrade" => Ok(Goal::CheckUpgrade),
        "grow-etcd" => Ok(Goal::GrowEtcd),
        "promote-first-control-plane" => match removal(wanted, lookup)?.hosts.as_slice() {
            [host] => Ok(Goal::Promote(host.clone())),
            _ => Err(Problem::new(
                "`node` lists several hosts, but only one can be the first control plane",
            )),
        },
        "recover-certificates" => {
            let days = option(wanted, lookup, "renew_before")?;
            renew_before(days.as_ref()).map(|days| Goal::Renew { days })
        }
        "recover-control-plane" => Ok(Goal::Recover),
        "remove-etcd" => members(wanted, lookup).map(Goal::Remove),
        "remove-node" => removal(wanted, lookup).map(Goal::Remove),
        "replace-ca" => Ok(Goal::ReplaceAuthority),
        "replace-control-plane" => removal(wanted, lookup).map(Goal::Replace),
        "repair-peer-urls" => Ok(Goal::RepairPeerUrls),
        "replace-etcd" => members(wanted, lookup).map(Goal::Replace),
        "restart-api-proxy" => Ok(Goal::RestartProxies),
        "restore-cluster-state" => Ok(Goal::RollBack),
        "retire-ca" => Ok(Goal::RetireAuthority),
        "scale" => Ok(Goal::Scale),
        "sync-etcd-endpoints" => Ok(Goal::Follow),
        "tidy-after-restore" => Ok(Goal::Tidy),
        _ => Err(goal::unknown(name)),
    }
}

/// Returns a run-wide variable, as rendered for the first host.
fn option(
    wanted: &WantedCluster,
    lookup: &Lookup<'_>,
    name: &str,
) -> Result<Option<Value>, Problem> {
    wanted.hosts.first().map_or(Ok(None), |first| lookup(&first.host, name))
}

/// Reads the variable `node`, which names the hosts whose etcd members are to be removed.
fn members(wanted: &WantedCluster, lookup: &Lookup<'_>) -> Result<Removal, Problem> {
    Ok(Removal { only_etcd: true, ..removal(wanted, lookup)? })
}

/// Reads which hosts to remove (variable `node`) and whether to wipe them (variable `reset_nodes`).
fn removal(wanted: &WantedCluster, lookup: &Lookup<'_>) -> Result<Removal, Problem> {
    let Some(first) = wanted.hosts.first().map(|host| host.host.clone()) else {
        return Ok(Removal::default());
    };
    let mut known = std::collections::BTreeMap::new();
    for host in wanted.hosts.iter().map(|host| &host.host) {
        known.insert(host.clone(), host.clone());
    }
    for node in &wanted.nodes {
        known.insert(node.node.clone(), node.host.clone());
        known.insert(node.host.clone(), node.host.clone());
    }
    let reset = lookup(&first, "reset_nodes")?;
    let reset = match &reset {
        None => true,
        given => truth("reset_nodes", given.as_ref())?,
    };
    let names = names(lookup(&first, "node")?.as_ref());
    let is_left_out = |name: &&String| {
        !known.contains_key(*name) && wanted.others.iter().any(|it| it.host == **name)
    };
    if let (Some(name), Some(distribution)) = (names.iter().find(is_left_out), wanted.distribution)
        && let Some(advice) =
            (distribution.strategy().advice)(Topic::Removed { hosts: name, only_etcd: false })
    {
        let title = distribution.conventions().title;
        return Err(Problem::new(format!(
            "`{name}` is no etcd host, so only {title} can remove it"
        ))
        .hint(advice.what));
    }
    Removal::read(&names, reset, &known)
}
