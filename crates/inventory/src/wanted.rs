//! Reads the desired state of the cluster from the inventory's groups and variables.
//!
//! Kubespray's old and new group names both work. A host in `broken_etcd` may also be in `etcd`. A host's
//! position in a group affects only its default member name. With stacked etcd, every control plane has a member.

pub mod events;
mod purpose;
#[cfg(test)]
mod tests;

pub use self::purpose::goal;

use crate::distribution;
use indexmap::IndexSet;
use rrecover_base::error::{Problem, did_you_mean, near_matches};
use rrecover_base::units::RENEW_BEFORE_DAYS;
use rrecover_playbook::inventory::Inventory;
use rrecover_state::distribution::Distribution;
use rrecover_state::distribution::kubespray::defaults::{
    API_PORT, ETCD_CLIENT_PORT, ETCD_PEER_PORT,
};
use rrecover_state::groups::{
    BALANCERS, BROKEN_CONTROL_PLANE, BROKEN_ETCD, CONTROL_PLANE, ETCD, WORKERS,
};
use rrecover_state::paths::Deployment;
use rrecover_state::repair::REPAIR;
use rrecover_state::url::{bracketed, host_of, is_local, url_at};
use rrecover_state::wanted::{Consent, INITIAL_CLUSTER, WantedCluster, WantedHost, WantedNode};
use rrecover_state::warning::{ACKNOWLEDGED, Warning};
use rrecover_state::words::shell_word;
use serde_json::Value;
use std::net::IpAddr;

/// The default revision bump of a restore: about 11 days of writes at 1000 per second.
const BUMP_REVISION: u64 = 1_000_000_000;

/// The variable that allows restoring a raw database copy, which has no digest, without a prompt.
const WITHOUT_DIGEST: &str = "etcd_snapshot_without_digest";

/// The variable that selects the host to restore from, regardless of the other hosts' data.
const RESTORE_FROM: &str = "rr_restore_from";

/// The variable that names the cluster's new API endpoint.
const ENDPOINT: &str = "rr_endpoint";

/// A function that renders a variable, given a host name and a variable name. It returns `None` if undefined.
pub type Lookup<'a> = dyn Fn(&str, &str) -> Result<Option<Value>, Problem> + 'a;

struct Members {
    /// The hosts that are meant to have a member, in inventory order.
    hosts: Vec<String>,
    broken: Vec<String>,
    /// Whether etcd is stacked. Every control plane then has a member, regardless of the group `etcd`.
    stacked: bool,
}

impl Members {
    fn of(inventory: &Inventory, lookup: &Lookup<'_>) -> Result<Self, Problem> {
        let hosts = inventory.group_hosts(ETCD);
        let broken = inventory.group_hosts(BROKEN_ETCD);
        let planes = of_groups(inventory, CONTROL_PLANE);
        let broken_planes = of_groups(inventory, BROKEN_CONTROL_PLANE);
        let mut all = planes.iter().chain(&broken_planes).chain(&hosts).chain(&broken);
        let Some(first) = all.next() else {
            let groups = inventory.groups();
            let near = near_matches(ETCD, groups.keys().map(String::as_str));
            return Err(Problem::new("the inventory has no hosts in the group `etcd`").hint(
                distribution::group_missing(inventory)
                    .or_else(|| did_you_mean(&near))
                    .or_else(|| {
                        let host = shell_word(inventory.hosts().next()?);
                        groups.keys().all(|name| name == "all" || name == "ungrouped")
                            .then(|| format!("to get the cluster's inventory from that host: `rrecover inventory discover {host} --into inventory.ini`"))
                    })
                    .unwrap_or_else(|| "check that `-i` names the cluster's inventory".to_owned()),
            ));
        };
        if let Some(hosts) = distribution::several_clusters(inventory) {
            let group =
                distribution::distribution(inventory).unwrap_or_default().conventions().etcd_group;
            let what = format!("the group `{group}` has {hosts} hosts, each a separate cluster");
            return Err(Problem::new(what).hint("use an inventory with only one such host"));
        }
        let stacked = match lookup(first, "etcd_deployment_type")? {
            Some(deployment) => deployment == "kubeadm",
            None => hosts.is_empty() && broken.is_empty(),
        };
        if stacked && !(planes.is_empty() && broken_planes.is_empty()) {
            return Ok(Self { hosts: planes, broken: [broken, broken_planes].concat(), stacked });
        }
        if hosts.is_empty() && broken.is_empty() {
            return Err(Problem::new("the inventory has no hosts in the group `etcd`").hint(
                "add etcd's hosts to the group, or set `etcd_deployment_type: kubeadm` if kubeadm runs etcd",
            ));
        }
        Ok(Self { hosts, broken, stacked })
    }
}

/// A function that renders one host's variable as text, given the variable's name.
type Text<'a> = dyn Fn(&str) -> Result<Option<String>, Problem> + 'a;

/// Reads the desired cluster from the inventory. Variables are rendered only when they are used.
pub fn wanted(
    inventory: &Inventory,
    lookup: &Lookup<'_>,
    run_id: &str,
) -> Result<WantedCluster, Problem> {
    let Members { hosts: members, broken, stacked } = Members::of(inventory, lookup)?;
    let mut hosts: Vec<WantedHost> = Vec::new();
    for (place, host) in members.iter().enumerate() {
        let default_name = (!stacked).then(|| format!("etcd{}", place + 1));
        let mut wanted = wanted_host(host, default_name, lookup)?;
        wanted.in_etcd = true;
        wanted.declared_broken = broken.contains(host);
        hosts.push(wanted);
    }
    for host in broken.iter().filter(|host| !members.contains(host)) {
        if hosts.iter().any(|known| known.host == *host) {
            continue;
        }
        let default_name = (!stacked).then(String::new);
        let mut wanted = wanted_host(host, default_name, lookup)?;
        wanted.declared_broken = true;
        hosts.push(wanted);
    }
    let first = hosts[0].host.clone();
    let option = |name: &str| lookup(&first, name);
    let [state, token] = INITIAL_CLUSTER.map(|name| option(name).map(|value| text_of(&value?)));
    Ok(WantedCluster {
        bootstrap: option("node_bootstrap")?.is_some(),
        run_id: run_id.to_owned(),
        bump_revision: bump(option("rr_bump_revision")?.as_ref())?,
        endpoint: endpoint(option(ENDPOINT)?.as_ref())?,
        nodes: {
            let [planes, broken] =
                [CONTROL_PLANE, BROKEN_CONTROL_PLANE].map(|names| of_groups(inventory, names));
            nodes(&planes, &broken, &of_groups(inventory, WORKERS), lookup)?
        },
        others: {
            let [masters, workers] = distribution::nodes(inventory);
            nodes(&masters, &[], &workers, lookup)?
        },
        servers: nodes(&distribution::servers(inventory), &[], &[], lookup)?,
        agents: of_groups(inventory, Distribution::agent_groups()),
        balancers: inventory.group_hosts(BALANCERS),
        initial_cluster: state?.zip(token?).map(<[String; 2]>::from),
        hosts,
        consent: Consent {
            fenced: names(option("rr_fence_confirmed")?.as_ref()),
            restore_from: option(RESTORE_FROM)?.as_ref().and_then(text_of),
            trust_declared: truth("trust_declared", option("trust_declared")?.as_ref())?,
            without_digest: truth(WITHOUT_DIGEST, option(WITHOUT_DIGEST)?.as_ref())?,
            acknowledged: names(option(ACKNOWLEDGED)?.as_ref()),
            confirmed_repairs: names(option(REPAIR)?.as_ref()),
            ..Consent::default()
        },
        distribution: distribution::distribution(inventory),
        ..WantedCluster::default()
    })
}

/// Builds the desired Kubernetes nodes. A host that is in several of the groups is listed once.
fn nodes(
    control_plane: &[String],
    broken: &[String],
    workers: &[String],
    lookup: &Lookup<'_>,
) -> Result<Vec<WantedNode>, Problem> {
    let mut nodes: Vec<WantedNode> = Vec::new();
    let hosts: IndexSet<&String> = control_plane.iter().chain(broken).chain(workers).collect();
    let workers: IndexSet<&String> = workers.iter().collect();
    for host in hosts {
        let text = |name: &str| -> Result<Option<String>, Problem> {
            Ok(lookup(host, name)?.and_then(|value| text_of(&value)))
        };
        let address = address_of(host, &["access_ip", "ip"], lookup)?;
        let serves = control_plane.contains(host);
        let port = text("kube_apiserver_port")?.unwrap_or_else(|| API_PORT.to_string());
        let at = |address: &String| format!("{}:{port}", bracketed(address));
        nodes.push(WantedNode {
            host: host.clone(),
            node: node_name(host, &text)?,
            api_server: address.as_ref().filter(|_| serves).map(at),
            node_ips: node_ips(host, lookup)?,
            address,
            control_plane: serves,
            worker: workers.contains(host),
            declared_broken: broken.contains(host),
        });
    }
    Ok(nodes)
}

/// Returns a node's addresses from the inventory, one for each IP family of the cluster.
fn node_ips(host: &str, lookup: &Lookup<'_>) -> Result<Vec<String>, Problem> {
    let ipv4 = has_ipv4(host, lookup)?;
    let mut ipv6 = !ipv4;
    for name in ["ipv6_stack", "enable_dual_stack_networks"] {
        ipv6 |= truth(name, lookup(host, name)?.as_ref())?;
    }
    let mut ips = Vec::new();
    for (name, wanted) in [("ip", ipv4), ("ip6", ipv6)] {
        let given = if wanted { lookup(host, name)? } else { None };
        ips.extend(given.and_then(|value| text_of(&value)));
    }
    Ok(ips)
}

/// Whether the cluster uses IPv4. The default is true.
fn has_ipv4(host: &str, lookup: &Lookup<'_>) -> Result<bool, Problem> {
    match lookup(host, "ipv4_stack")? {
        None => Ok(true),
        given => truth("ipv4_stack", given.as_ref()),
    }
}

fn of_groups(inventory: &Inventory, names: impl IntoIterator<Item = &'static str>) -> Vec<String> {
    let hosts = names.into_iter().flat_map(|name| inventory.group_hosts(name));
    hosts.collect::<IndexSet<_>>().into_iter().collect()
}

fn node_name(host: &str, text: &Text<'_>) -> Result<String, Problem> {
    Ok(text("kube_override_hostname")?.unwrap_or_else(|| host.to_lowercase()))
}

/// Returns an error for each part of the cluster's setup that rrecover cannot recover.
pub fn unsupported(
    inventory: &Inventory,
    _goal: &str,
    lookup: &Lookup<'_>,
) -> Result<Vec<Problem>, Problem> {
    let mut others = Vec::new();
    for host in Members::of(inventory, lookup)?.hosts {
        let deployment = lookup(&host, "etcd_deployment_type")?;
        let known = |value: &Value| value.as_str().and_then(Deployment::named).is_some();
        if let Some(other) = deployment.filter(|value| !known(value)) {
            others.push(format!("{other} on {host}"));
        }
    }
    let mut problems = Vec::new();
    if !others.is_empty() {
        let message = format!("`etcd_deployment_type` is {}", others.join(", "));
        problems.push(Problem::new(message).hint(
            "only etcd that is deployed with `host`, `docker` or `kubeadm` can be changed; \
             `rrecover diagnose` works with any deployment type",
        ));
    }
    Ok(problems)
}

/// Returns all etcd and Kubernetes hosts, including those marked broken, and the load balancers.
pub fn hosts(inventory: &Inventory) -> Vec<String> {
    let etcd = [ETCD, BROKEN_ETCD];
    let groups = etcd.iter().chain(&CONTROL_PLANE).chain(&BROKEN_CONTROL_PLANE).chain(&WORKERS);
    let hosts = groups.chain(&[BALANCERS]).flat_map(|group| inventory.group_hosts(group));
    hosts.collect::<IndexSet<_>>().into_iter().collect()
}

/// Builds the desired state of one etcd host. `default_name` is `None` for stacked etcd. A stacked member uses its
/// node's name and its API server's address, and ignores etcd's name and address variables.
fn wanted_host(
    host: &str,
    default_name: Option<String>,
    lookup: &Lookup<'_>,
) -> Result<WantedHost, Problem> {
    let text = |name: &str| -> Result<Option<String>, Problem> {
        Ok(lookup(host, name)?.and_then(|value| text_of(&value)))
    };
    let (member_name, variables) = match default_name {
        Some(name) => {
            let given = text("etcd_member_name")?;
            (given.unwrap_or(name), ["etcd_access_address", "access_ip", "ip"])
        }
        None => (node_name(host, &text)?, ["kube_apiserver_address", "ip", "access_ip"]),
    };
    let address = address_of(host, &variables, lookup)?;
    let url = |port: u16| address.as_deref().map(|address| url_at(address, port));
    let given = |name: &str, port: u16| -> Result<String, Problem> {
        Ok(text(name)?.or_else(|| url(port)).unwrap_or_default())
    };
    Ok(WantedHost {
        host: host.to_owned(),
        member_name,
        peer_url: given("etcd_peer_url", ETCD_PEER_PORT)?,
        client_url: given("etcd_client_url", ETCD_CLIENT_PORT)?,
        ..WantedHost::default()
    })
}

/// Returns a host's address from the first of `variables` that is set. Falls back to `ansible_host`, then to the host
/// name, if either is an IP address. Ansible facts are not used, because a powered-off host has none. The IPv6
/// variables take precedence if the cluster has no IPv4.
fn address_of(
    host: &str,
    variables: &[&str],
    lookup: &Lookup<'_>,
) -> Result<Option<String>, Problem> {
    let first = |names: &[&str]| -> Result<Option<String>, Problem> {
        for name in names {
            if let Some(address) = lookup(host, name)?.and_then(|value| text_of(&value)) {
                return Ok(Some(address));
            }
        }
        Ok(None)
    };
    let ipv4 = has_ipv4(host, lookup)?;
    let ipv6: &[&str] = match variables.iter().position(|name| *name == "ip") {
        Some(0) => &["ip6", "access_ip6"],
        _ => &["access_ip6", "ip6"],
    };
    // The `*_address` variables hold either IP family, so they take precedence over the IPv4 and IPv6 variables.
    let named = variables.iter().filter(|name| name.ends_with("_address"));
    let named: Vec<&str> = named.copied().collect();
    let families = if ipv4 { [variables, ipv6] } else { [ipv6, variables] };
    for names in [&named, families[0], families[1]] {
        if let Some(address) = first(names)? {
            return Ok(Some(address));
        }
    }
    for name in ["ansible_host", "ansible_ssh_host"] {
        if let Some(address) = first(&[name])?.filter(|text| text.parse::<IpAddr>().is_ok()) {
            return Ok(Some(address));
        }
    }
    Ok(Some(host.to_owned()).filter(|name| name.parse::<IpAddr>().is_ok()))
}

fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) if text.is_empty() => None,
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        _ => None,
    }
}

/// Validates the value of a variable that is a run option, such as `trust_declared`. Accepts any other variable.
pub fn check_option(name: &str, value: Option<&Value>) -> Result<(), Problem> {
    match name {
        "trust_declared" | WITHOUT_DIGEST => truth(name, value).map(|_| ()),
        ACKNOWLEDGED => Warning::check(&names(value)),
        ENDPOINT => endpoint(value).map(|_| ()),
        "rr_bump_revision" => bump(value).map(|_| ()),
        _ => Ok(()),
    }
}

/// Parses names from a list or from a comma-separated string.
pub fn names(value: Option<&Value>) -> Vec<String> {
    match value {
        Some(Value::Array(items)) => items.iter().filter_map(text_of).collect(),
        Some(Value::String(text)) => text
            .split(',')
            .map(str::trim)
            .filter(|name| !name.is_empty())
            .map(str::to_owned)
            .collect(),
        _ => Vec::new(),
    }
}

/// Parses a boolean variable. Strings are accepted, because `-e name=false` passes the string `false`.
pub fn truth(name: &str, value: Option<&Value>) -> Result<bool, Problem> {
    let text = match value {
        None | Some(Value::Null) => return Ok(false),
        Some(Value::Bool(value)) => return Ok(*value),
        Some(Value::String(text)) => text.to_ascii_lowercase(),
        Some(other) => other.to_string(),
    };
    match text.as_str() {
        "true" | "yes" | "on" | "1" => Ok(true),
        "false" | "no" | "off" | "0" | "" => Ok(false),
        _ => Err(Problem::new(format!("`{name}` must be true or false, not `{text}`"))),
    }
}

fn renew_before(value: Option<&Value>) -> Result<u32, Problem> {
    let Some(text) = value.and_then(text_of) else { return Ok(RENEW_BEFORE_DAYS) };
    text.parse()
        .map_err(|_| Problem::new(format!("`renew_before` must be a number of days, not `{text}`")))
}

/// Parses `HOST:PORT`. A loopback address is refused, because it is another host on each node.
fn endpoint(value: Option<&Value>) -> Result<Option<String>, Problem> {
    let Some(text) = value.and_then(text_of) else { return Ok(None) };
    let is_plain = text.chars().all(|it| it.is_ascii_alphanumeric() || ".-:[]".contains(it));
    let port = text
        .strip_prefix(&bracketed(host_of(&text)))
        .and_then(|it| it.strip_prefix(':')?.parse::<u16>().ok());
    if is_plain && port.is_some() && !host_of(&text).is_empty() && !is_local(&text) {
        return Ok(Some(text.to_lowercase()));
    }
    Err(Problem::new(format!(
        "`{ENDPOINT}` must be a HOST:PORT that all nodes share, not `{text}`"
    )))
}

fn bump(value: Option<&Value>) -> Result<u64, Problem> {
    let Some(text) = value.and_then(text_of) else { return Ok(BUMP_REVISION) };
    text.parse().map_err(|_| {
        Problem::new(format!("`rr_bump_revision` must be a number of revisions, not `{text}`"))
    })
}
