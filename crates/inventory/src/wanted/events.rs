//! Supports the events etcd: a second cluster for Kubernetes events, which Kubespray can install on the etcd hosts.
//!
//! [`variables`] returns inventory overrides, so that the code for the main etcd can manage the events etcd too.

use super::{Lookup, Members, WantedHost, address_of, text_of, truth, url_at, wanted};
use rrecover_base::error::Problem;
use rrecover_playbook::inventory::{Inventory, Variable, Variables};
use rrecover_state::paths::env_file;
use serde_json::{Map, Value, json};

const CLIENT_PORT: u16 = 2383;
const PEER_PORT: u16 = 2382;
/// The systemd unit of the events etcd. The data directory and the environment file are named after the unit.
const UNIT: &str = "etcd-events";

/// Returns the variable overrides that select the events etcd; `None` if the cluster has none.
pub fn variables(inventory: &Inventory, lookup: &Lookup<'_>) -> Result<Option<Variables>, Problem> {
    let members = Members::of(inventory, lookup)?;
    let mut enabled = false;
    for host in &members.hosts {
        let given = lookup(host, "etcd_events_cluster_enabled")?;
        enabled |= truth("etcd_events_cluster_enabled", given.as_ref())?;
    }
    // Kubespray installs no events etcd alongside stacked etcd.
    if !enabled || members.stacked {
        return Ok(None);
    }
    let (mut names, mut peers, mut clients) = (Map::new(), Map::new(), Map::new());
    for first in wanted(inventory, lookup, "")?.hosts {
        let host = first.host.clone();
        let second = second(first, lookup)?;
        names.insert(host.clone(), json!(second.member_name));
        peers.insert(host.clone(), json!(second.peer_url));
        clients.insert(host, json!(second.client_url));
    }
    let data_dir = format!("{{{{ etcd_events_data_dir | default('/var/lib/{UNIT}') }}}}");
    let variables = [
        ("etcd_unit", json!(UNIT)),
        ("etcd_env_file", json!(env_file(UNIT))),
        ("etcd_data_dir", json!(data_dir)),
        ("etcd_member_name", by_host(names)),
        ("etcd_peer_url", by_host(peers)),
        ("etcd_client_url", by_host(clients)),
        ("etcd_events_cluster_enabled", json!(false)),
        // A snapshot of the main etcd must not be restored into the events etcd.
        ("etcd_snapshot", json!("{{ etcd_events_snapshot | default(none) }}")),
        ("etcd_snapshot_sha256", Value::Null),
    ];
    let variable = |(name, value): (&str, Value)| (name.to_owned(), Variable::new(value));
    Ok(Some(variables.map(variable).into_iter().collect()))
}

/// Derives a host's member of the events etcd from the same host's member of the main etcd.
fn second(first: WantedHost, lookup: &Lookup<'_>) -> Result<WantedHost, Problem> {
    let host = first.host.as_str();
    let address = address_of(host, &["etcd_events_access_address", "access_ip", "ip"], lookup)?;
    let url = |name: &str, port: u16| -> Result<String, Problem> {
        let given = lookup(host, name)?.and_then(|value| text_of(&value));
        Ok(given.or_else(|| Some(url_at(address.as_ref()?, port))).unwrap_or_default())
    };
    let named = !first.member_name.is_empty();
    Ok(WantedHost {
        peer_url: url("etcd_events_peer_url", PEER_PORT)?,
        client_url: url("etcd_events_client_url", CLIENT_PORT)?,
        member_name: if named { format!("{}-events", first.member_name) } else { String::new() },
        ..first
    })
}

/// Builds a template that selects the current host's entry from `values`.
fn by_host(values: Map<String, Value>) -> Value {
    json!(format!("{{{{ {}[inventory_hostname] | default('') }}}}", Value::Object(values)))
}
