//! Translates the values that belong to one host, such as its addresses and interfaces, from a peer to a new host.

use super::adapt::places;
use super::interface::Interface;
use super::keepalived;
use super::layout::KubeLayout;
use crate::url::host_of;

/// How the names of the interfaces start that exist to hold a virtual address.
const FOR_VIRTUAL_ADDRESSES: [&str; 4] = ["lo", "dummy", "kube", "vip"];

impl KubeLayout {
    /// Returns the addresses that stay with the host: the node's, then the oldest of each interface and IP family. A
    /// virtual address is added later, or has an interface of its own.
    pub fn permanent_addresses(&self) -> Vec<&Interface> {
        let endpoints = [host_of(&self.api_endpoint), host_of(&self.admin_endpoint)];
        let is_node = |it: &Interface| it.address() == self.node_address.value;
        let is_permanent = |it: &&Interface| {
            if endpoints.contains(&&*it.address()) {
                is_node(it) && self.is_oldest(it)
            } else {
                is_node(it) || self.is_oldest(it)
            }
        };
        let mut found: Vec<&Interface> = self.interfaces.iter().filter(is_permanent).collect();
        found.sort_by_key(|it| !is_node(it));
        found
    }

    /// Returns the oldest address of each network card and IP family, also if that is the endpoint's.
    pub fn own_addresses(&self) -> impl Iterator<Item = String> {
        let is_card = |name: &str| !FOR_VIRTUAL_ADDRESSES.iter().any(|it| name.starts_with(it));
        let own = self.interfaces.iter().filter(move |it| is_card(&it.name) && self.is_oldest(it));
        own.map(Interface::address)
    }

    fn is_oldest(&self, address: &Interface) -> bool {
        let is_ipv4 = address.network.addr().is_ipv4();
        let mut alike = self
            .interfaces
            .iter()
            .filter(|it| it.name == address.name && it.network.addr().is_ipv4() == is_ipv4);
        // Linux lists the newest IPv6 address first.
        !address.name.starts_with("vrrp")
            && (if is_ipv4 { alike.next() } else { alike.next_back() }) == Some(address)
    }
}

/// Pairs of a peer's values and those of a new host.
#[derive(Debug, Clone, Default)]
pub struct Translation {
    names: Vec<(String, String)>,
    addresses: Vec<(String, String)>,
    interfaces: Vec<(String, String)>,
    /// The new node's address; empty if it is unknown.
    address: String,
    api_port: String,
}

impl Translation {
    /// Pairs the nodes' addresses, and the other addresses that are on the same network. `node` is the new node's
    /// name, and `addresses` has its comma-separated addresses, if they are known.
    pub fn new(peer: &KubeLayout, host: &KubeLayout, node: &str, addresses: &str) -> Self {
        let address = addresses.split(',').next().unwrap_or_default().to_owned();
        let own = host.permanent_addresses();
        let mut translation = Self {
            names: vec![(peer.node_name.to_string(), node.to_owned())],
            api_port: peer.api_port.to_string(),
            ..Self::default()
        };
        for theirs in peer.permanent_addresses() {
            let of_node = host.interfaces.iter().find(|it| it.address() == address);
            let of_node = of_node.filter(|_| theirs.address() == peer.node_address.value);
            let nearby =
                || own.iter().copied().find(|it| theirs.network.contains(&it.network.addr()));
            if let Some(ours) = of_node.or_else(nearby) {
                translation.addresses.push((theirs.address(), ours.address()));
                translation.interfaces.push((theirs.name.clone(), ours.name.clone()));
            }
        }
        Self { address, ..translation }
    }

    /// Adapts the configuration of keepalived or a load balancer, or one of their scripts. The two hosts change places,
    /// so that each lists the other as a peer. A list of the API servers is the same on all hosts.
    pub fn configuration(&self, text: &str) -> String {
        let back = self.addresses.iter().map(|(theirs, ours)| (ours.clone(), theirs.clone()));
        let pairs: Vec<_> =
            self.addresses.iter().cloned().chain(back).chain(self.interfaces.clone()).collect();
        let line = |line: &str| {
            let key = line.split_whitespace().next().unwrap_or_default();
            if key.ends_with("server") && !places(line, &self.api_port).is_empty() {
                line.to_owned()
            } else if ["router_id", "lvs_id", "node", "log-send-hostname"].contains(&key) {
                replaced(line, &[&self.names[..], &pairs].concat())
            } else {
                replaced(line, &pairs)
            }
        };
        keepalived::as_backup(&text.split_inclusive('\n').map(line).collect::<String>())
    }

    /// Adapts a static pod's manifest: each variable or flag whose whole value is the peer's name, address or interface.
    /// kube-vip's BGP router ID has to be unique even if it is none of these.
    pub fn manifest(&self, text: &str) -> String {
        let pairs = [&self.names[..], &self.addresses, &self.interfaces].concat();
        let mut is_router_id = false;
        let line = |line: &str| {
            let was_router_id = std::mem::replace(&mut is_router_id, line.contains("bgp_routerid"));
            let Some((_, value)) = line.split_once("value:").or_else(|| line.split_once('='))
            else {
                return line.to_owned();
            };
            let value = value.trim().trim_matches(['"', '\'']);
            let ours = pairs.iter().find(|(theirs, _)| theirs == value).map(|(_, ours)| ours);
            let unique = Some(&self.address).filter(|it| was_router_id && it.contains('.'));
            match (ours.or(unique), line.rsplit_once(value)) {
                (Some(ours), Some((before, after))) if !value.is_empty() => {
                    format!("{before}{ours}{after}")
                }
                _ => line.to_owned(),
            }
        };
        // Only the first control plane ever has a super-admin.conf.
        text.split_inclusive('\n')
            .map(line)
            .collect::<String>()
            .replace("/super-admin.conf", "/admin.conf")
    }

    /// Adapts the value of one of the kubelet's settings, if it is the peer's address.
    pub fn value(&self, value: &str) -> String {
        self.addresses
            .iter()
            .find(|(theirs, _)| theirs == value)
            .map_or(value, |(_, ours)| ours)
            .to_owned()
    }
}

/// Replaces whole words in one pass, so that two values can change places. The first pair that matches counts.
fn replaced(line: &str, pairs: &[(String, String)]) -> String {
    let mut found: Vec<(usize, &(String, String))> = Vec::new();
    for pair in pairs {
        let old = &pair.0;
        let goes_on = |at: &usize| old.contains(':') && line[at + old.len()..].starts_with(':');
        found.extend(places(line, old).into_iter().filter(|at| !goes_on(at)).map(|at| (at, pair)));
    }
    found.sort_by_key(|(at, _)| *at);
    let (mut result, mut done) = (String::new(), 0);
    for (at, (old, new)) in found {
        if at >= done {
            result += &line[done..at];
            result += new;
            done = at + old.len();
        }
    }
    result + &line[done..]
}

#[cfg(test)]
mod tests {
    use super::super::layout::Located;
    use super::*;

    /// The peer holds the virtual address, and the hosts name their interfaces differently.
    fn translation() -> Translation {
        let host = |name: &str, node: &str, lines: &[&str]| KubeLayout {
            node_name: Located::usual(name),
            node_address: Located::usual(node),
            interfaces: lines.iter().filter_map(|it| Interface::parse(it)).collect(),
            ..*KubeLayout::usual()
        };
        let peer =
            ["2: eth0 inet 10.0.0.1/24", "2: eth0 inet 10.0.0.100/24", "3: eth1 inet 10.9.0.1/24"];
        let new = ["2: eth0 inet 10.9.0.4/24", "3: ens4@if7 inet 10.0.0.4/24"];
        Translation::new(&host("cp1", "10.0.0.1", &peer), &host("", "", &new), "cp4", "10.0.0.4")
    }

    #[test]
    fn keepalived_gets_the_name_interfaces_and_addresses_of_the_new_host() {
        let peer = "router_id cp1\nvrrp_instance cp1 {\nstate MASTER\npriority 101\ninterface eth1\nunicast_src_ip 10.9.0.1\n\
                    unicast_peer { 10.9.0.4 10.9.0.11 }\nvirtual_ipaddress { 10.0.0.100/24 dev eth0 }\n}\n";
        let own = "router_id cp4\nvrrp_instance cp1 {\nstate BACKUP\npriority 100\ninterface eth0\nunicast_src_ip 10.9.0.4\n\
                   unicast_peer { 10.9.0.1 10.9.0.11 }\nvirtual_ipaddress { 10.0.0.100/24 dev ens4 }\n}\n";
        assert_eq!(translation().configuration(peer), own);
    }

    #[test]
    fn a_virtual_address_is_not_permanent_in_either_family() {
        let lines = [
            "1: lo inet 10.0.0.100/32",
            "2: a inet 10.0.0.1/24",
            "2: a inet6 fd00::100/64",
            "2: a inet6 fd00::1/64",
        ];
        let layout = KubeLayout {
            interfaces: lines.into_iter().filter_map(Interface::parse).collect(),
            admin_endpoint: Located::usual("https://10.0.0.100:6443"),
            ..KubeLayout::default()
        };
        assert_eq!(
            layout.permanent_addresses().iter().map(|it| it.address()).collect::<Vec<_>>(),
            ["10.0.0.1", "fd00::1"]
        );
    }

    #[test]
    fn a_load_balancer_listens_on_its_own_address_and_keeps_the_api_servers() {
        let text = |own| {
            format!("  bind {own}:8443\n  bind 10.0.0.100:443\n  server cp1 10.0.0.1:6443 check\n")
        };
        assert_eq!(translation().configuration(&text("10.0.0.1")), text("10.0.0.4"));
    }

    #[test]
    fn kube_vip_gets_a_bgp_identity_of_its_own() {
        let text = |[name, interface, id, source, kubeconfig]: [&str; 5]| {
            format!(
                "- name: vip_nodename\n  value: {name}\n- name: vip_interface\n  value: \"{interface}\"\n\
                 - name: bgp_routerid\n  value: {id}\n- name: bgp_sourceip\n  value: '{source}'\n\
                 - name: address\n  value: 10.0.0.100\n- name: peers\n  value: 10.0.0.1,10.0.0.2\n\
                 path: /k/{kubeconfig}.conf\n"
            )
        };
        let own = text(["cp4", "ens4", "10.0.0.4", "10.9.0.4", "admin"]);
        for id in ["10.0.0.1", "1.1.1.1"] {
            assert_eq!(
                translation().manifest(&text(["cp1", "eth0", id, "10.9.0.1", "super-admin"])),
                own
            );
        }
    }
}
