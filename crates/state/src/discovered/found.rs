//! Defines the hosts and roles that a discovery has found.

use crate::distribution::Distribution;
use crate::distribution::kubespray::defaults::{ETCD_CLIENT_PORT, ETCD_PEER_PORT};
use crate::groups::{BALANCERS, CONTROL_PLANE, ETCD, WORKERS};
use crate::kube::status::{KubeHost, NodeView};
use crate::status::{EtcdHost, Member};
use crate::url::{host_of, is_local, url_at};
use indexmap::IndexMap;
use std::net::IpAddr;

/// What the hosts that were read know about their cluster.
#[derive(Debug, Default)]
pub struct Discovered {
    /// The addresses and names under which the first host appears among the nodes, members and load balancers.
    pub own: Vec<String>,
    /// Whether a control plane was found to run its member as kubeadm's static pod.
    pub stacked: bool,
    /// The distribution, if its servers run the control plane.
    pub servers: Option<Distribution>,
    pub members: Vec<Member>,
    pub nodes: Vec<NodeView>,
    /// What is known in full. Otherwise the members and nodes come from a host's configuration.
    pub known: Known,
    /// The load balancers on hosts of their own.
    pub balancers: Vec<Balancer>,
    /// The addresses at which a worker or a load balancer expects API servers.
    pub api_servers: Vec<String>,
    /// The addresses of the API endpoint.
    pub endpoint: Vec<String>,
    /// The addresses that keepalived or kube-vip moves between the control planes.
    pub virtual_addresses: Vec<String>,
    /// The port of the API servers, unless it is the default.
    pub api_port: Option<u16>,
    /// What could not be found, a sentence each.
    pub gaps: Vec<String>,
}

/// The parts of a cluster for which no further host has to be read.
#[derive(Debug, Default, Clone, Copy)]
pub struct Known {
    /// etcd or its data has listed the members.
    pub members: bool,
    /// An API server, etcd or its data has listed the nodes.
    pub nodes: bool,
    /// A control plane has shown its configuration.
    pub control_plane: bool,
}

/// A host that is no node, and forwards connections to API servers.
#[derive(Debug)]
pub struct Balancer {
    /// Its hostname.
    pub name: String,
    /// Its own address, not a virtual one.
    pub address: String,
    /// The addresses or names of its backends.
    pub backends: Vec<String>,
}

#[derive(Default)]
struct Host {
    address: String,
    groups: Vec<&'static str>,
    variables: IndexMap<&'static str, String>,
}

impl Discovered {
    /// Returns the groups and hosts as an INI inventory. `login` is the address at which the first host was reached.
    /// Adds to `gaps` what is left out.
    pub fn inventory(&mut self, login: &str) -> String {
        let mut hosts: IndexMap<String, Host> = IndexMap::new();
        for node in &self.nodes {
            let address = node.addresses.first().unwrap_or(&node.name).clone();
            let roles = [
                (CONTROL_PLANE[0], node.control_plane),
                (WORKERS[0], !node.control_plane || (!node.tainted && self.servers.is_none())),
            ];
            let groups =
                roles.into_iter().filter_map(|(group, has)| has.then_some(group)).collect();
            hosts.insert(node.name.clone(), Host { address, groups, ..Host::default() });
        }
        for member in &self.members {
            self.add(member, &mut hosts);
        }
        for Balancer { name, address, .. } in self.own_balancers() {
            let known = hosts.iter().find(|(_, host)| host.address == *address).map(|it| it.0);
            let unused =
                Some(name).filter(|name| !hosts.contains_key(*name) && *name != "localhost");
            let host = hosts.entry(known.or(unused).unwrap_or(address).clone()).or_default();
            host.address.clone_from(address);
            host.groups.push(BALANCERS);
        }
        self.gaps.extend(self.unknown());
        let listed = hosts.len();
        hosts.retain(|name, host| {
            is_plain(name)
                && is_plain(&host.address)
                && host.variables.values().all(|it| is_plain_url(it))
        });
        if hosts.len() < listed {
            self.gaps.push(format!("{} hosts are left out: their names or addresses have other than letters, digits and `.:_-`", listed - hosts.len()));
        }
        hosts.sort_keys();
        let mut text = String::from("[all]\n");
        for (name, Host { address, variables, .. }) in &hosts {
            let is_own = self.own.contains(name) || self.own.contains(address);
            text += &format!("{name} ansible_host={}", if is_own { login } else { address });
            if is_own && login != address && address.parse::<IpAddr>().is_ok() {
                text += &format!(" ip={address}");
            }
            text.extend(variables.iter().map(|(name, value)| format!(" {name}={value}")));
            text.push('\n');
        }
        let mut children = Vec::new();
        for group in [CONTROL_PLANE[0], ETCD, WORKERS[0], BALANCERS] {
            let names = hosts.iter().filter(|(_, host)| host.groups.contains(&group));
            let names: Vec<&str> = names.map(|(name, _)| name.as_str()).collect();
            if !names.is_empty() {
                let group = self.name_of(group);
                text += &format!("\n[{group}]\n{}\n", names.join("\n"));
                children.push(group);
            }
        }
        let parent =
            self.servers.and_then(|it| it.conventions().group).filter(|it| !children.contains(it));
        text.extend(parent.map(|group| format!("\n[{group}:children]\n{}\n", children.join("\n"))));
        text
    }

    /// Returns the name that the distribution's inventory has for one of Kubespray's groups.
    fn name_of(&self, group: &'static str) -> &'static str {
        let own = self.servers.unwrap_or_default().conventions();
        own.server
            .as_ref()
            .map_or(group, |it| if group == WORKERS[0] { it.agents } else { own.etcd_group })
    }

    /// Adds a member to the node that has its address or, with stacked etcd, its name. Otherwise the member is a host.
    fn add(&self, member: &Member, hosts: &mut IndexMap<String, Host>) {
        let Some(url) = member.peer_urls.iter().chain(&member.client_urls).next() else { return };
        let address = host_of(url).to_owned();
        let is_its = |node: &&NodeView| {
            node.addresses.contains(&address)
                || node.name == address
                || (self.stacked && node.name == member.name)
        };
        // In an inventory, `localhost` is this machine.
        let named = Some(&member.name)
            .filter(|name| is_plain(name) && !hosts.contains_key(*name) && *name != "localhost");
        let name = self
            .nodes
            .iter()
            .find(is_its)
            .map(|node| &node.name)
            .or(named)
            .unwrap_or(&address)
            .clone();
        let host = hosts
            .entry(name)
            .or_insert_with(|| Host { address: address.clone(), ..Host::default() });
        if self.servers.is_some() {
            host.groups = vec![CONTROL_PLANE[0]];
            return;
        }
        host.groups.push(if self.stacked { CONTROL_PLANE[0] } else { ETCD });
        if self.stacked {
            host.variables
                .extend((host.address != address).then_some(("kube_apiserver_address", address)));
            return;
        }
        host.variables.extend(member.started().then(|| ("etcd_member_name", member.name.clone())));
        for (variable, urls, port) in [
            ("etcd_peer_url", &member.peer_urls, ETCD_PEER_PORT),
            ("etcd_client_url", &member.client_urls, ETCD_CLIENT_PORT),
        ] {
            let usual = host.address.parse::<IpAddr>().ok().map(|_| url_at(&host.address, port));
            let unusual = urls.first().filter(|url| Some(*url) != usual.as_ref());
            host.variables.extend(unusual.map(|url| (variable, url.clone())));
        }
    }
}

/// Whether a host with kubeadm's etcd certificates is a control plane with its own member. With kubeadm's external etcd,
/// the members' hosts are not nodes, and the control planes have only the CA.
pub fn is_stacked(kube: &KubeHost, etcd: &EtcdHost) -> bool {
    let has_member =
        kube.manifests.contains_key("etcd") || (etcd.has_data() && !kube.uses_remote_etcd());
    match kube.manifests.get("kube-apiserver") {
        Some(server) => has_member || server.etcd_servers.iter().all(|url| is_local(url)),
        None => kube.is_node(),
    }
}

pub(super) fn is_plain(text: &str) -> bool {
    let is_name = text.starts_with(|it: char| it.is_ascii_alphanumeric())
        && text.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it));
    is_name || text.parse::<IpAddr>().is_ok()
}

fn is_plain_url(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || "._-:/[]".contains(it))
}
