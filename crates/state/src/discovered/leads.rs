//! Chooses the hosts that discovery reads next, and combines what they know.

use super::found::{Balancer, Discovered, is_plain};
use crate::url::{host_of, is_local};

impl Discovered {
    /// Returns the addresses of the hosts that may know what is still unknown.
    pub fn leads(&self) -> Vec<String> {
        let (known, mut leads) = (self.known, Vec::new());
        if !known.members || !known.nodes {
            leads.extend(self.member_addresses());
        }
        if !known.control_plane || !known.nodes {
            let planes = self.nodes.iter().filter(|node| node.control_plane);
            leads.extend(planes.filter_map(|node| node.addresses.first()).map(String::as_str));
            leads.extend(self.api_servers.iter().map(String::as_str));
        }
        leads.extend(self.foreign_endpoint());
        leads.retain(|it| self.servers.is_none() && is_plain(it) && !is_local(it));
        leads.retain(|it| !self.own.iter().any(|own| own == it));
        leads.into_iter().map(str::to_owned).collect()
    }

    /// Adds what another host knows. A complete list replaces one from a configuration, and is never replaced.
    pub fn merge(&mut self, other: Self) {
        if !self.known.members && (other.known.members || self.members.is_empty()) {
            (self.members, self.known.members) = (other.members, other.known.members);
        }
        if !self.known.nodes && other.known.nodes {
            (self.nodes, self.known.nodes) = (other.nodes, true);
        } else if !self.known.nodes {
            self.nodes.retain(|node| other.nodes.iter().all(|it| it.name != node.name));
            self.nodes.extend(other.nodes);
        }
        self.known.control_plane |= other.known.control_plane;
        self.stacked |= other.stacked;
        self.api_port = self.api_port.or(other.api_port);
        self.balancers.extend(other.balancers);
        self.api_servers.extend(other.api_servers);
        self.endpoint.extend(other.endpoint);
        self.virtual_addresses.extend(other.virtual_addresses);
        self.gaps.extend(other.gaps);
    }

    /// Returns the addresses of the API endpoint that belong to no node.
    pub fn foreign_endpoint(&self) -> impl Iterator<Item = &str> {
        let is_foreign = |address: &&String| {
            !self.virtual_addresses.contains(address)
                && self
                    .nodes
                    .iter()
                    .all(|it| !it.addresses.contains(address) && it.name != **address)
        };
        self.endpoint.iter().filter(is_foreign).map(String::as_str)
    }

    /// Returns the load balancers that forward to a control plane of this cluster.
    pub(super) fn own_balancers(&self) -> impl Iterator<Item = &Balancer> {
        let is_plane = |backend: &String| {
            let mut planes = self.nodes.iter().filter(|node| node.control_plane);
            planes.any(|node| node.name == *backend || node.addresses.contains(backend))
        };
        self.balancers.iter().filter(move |it| it.backends.iter().any(is_plane))
    }

    /// Says which lists may be incomplete.
    pub(super) fn unknown(&self) -> impl Iterator<Item = String> + use<> {
        let members =
            "etcd's members are from a configuration file: members that joined later are missing";
        let nodes = "nodes may be missing: no API server answers, and etcd's data cannot be read";
        let gaps =
            [(self.known.members, members), (self.known.nodes || self.nodes.is_empty(), nodes)];
        gaps.into_iter().filter(|(is_known, _)| !is_known).map(|(_, gap)| gap.to_owned())
    }

    fn member_addresses(&self) -> impl Iterator<Item = &str> {
        let urls =
            self.members.iter().filter_map(|it| it.peer_urls.iter().chain(&it.client_urls).next());
        urls.map(|url| host_of(url))
    }
}

#[cfg(test)]
mod tests {
    use super::super::Known;
    use super::super::tests::{member, node};
    use super::*;

    fn balancer(backend: &str) -> Discovered {
        let (name, address, backends) = ("front".into(), "10.0.0.4".into(), vec![backend.into()]);
        Discovered {
            balancers: vec![Balancer { name, address, backends }],
            ..Discovered::default()
        }
    }

    #[test]
    fn a_worker_leads_to_the_control_plane_then_to_etcd_and_the_load_balancer() {
        let mut found = Discovered {
            nodes: vec![node("w", "10.0.0.9", false)],
            api_servers: vec!["10.0.0.1".into(), "-oProxyCommand=id".into(), "127.0.0.1".into()],
            ..Discovered::default()
        };
        assert_eq!(found.leads(), ["10.0.0.1"]);
        found.merge(Discovered {
            nodes: vec![node("a", "10.0.0.1", true), node("w", "10.0.0.9", false)],
            members: vec![member("", "https://10.0.0.7:2380")],
            known: Known { nodes: true, control_plane: true, members: false },
            endpoint: vec!["10.0.0.4".into()],
            ..Discovered::default()
        });
        assert_eq!(found.leads(), ["10.0.0.7", "10.0.0.4"]);
        found.merge(Discovered {
            members: vec![
                member("e", "https://10.0.0.7:2380"),
                member("f", "https://10.0.0.8:2380"),
            ],
            known: Known { members: true, ..Known::default() },
            ..Discovered::default()
        });
        assert_eq!(found.leads(), ["10.0.0.4"]);
        found.merge(balancer("10.0.0.1"));
        let text = found.inventory("");
        assert!(text.ends_with("[etcd]\ne\nf\n\n[kube_node]\nw\n\n[lb]\nfront\n"), "{text}");
        assert_eq!(found.gaps, [""; 0]);
    }

    #[test]
    fn a_virtual_address_and_the_load_balancer_of_another_cluster_are_no_hosts() {
        let mut found = Discovered {
            nodes: vec![node("a", "10.0.0.1", true)],
            known: Known { nodes: true, control_plane: true, members: true },
            endpoint: vec!["10.0.0.1".into(), "10.0.0.100".into()],
            virtual_addresses: vec!["10.0.0.100".into()],
            ..Discovered::default()
        };
        assert_eq!(found.leads(), [""; 0]);
        found.merge(balancer("10.9.9.9"));
        assert!(!found.inventory("").contains("front"));
    }
}
