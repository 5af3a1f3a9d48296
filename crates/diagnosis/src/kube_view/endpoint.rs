//! Determines which hosts each node depends on to reach the API.

use super::view::KubeView;
use crate::etcd_view::EtcdView;
use rrecover_base::url::Url;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::status::HostStatus;
use rrecover_state::url::{host_of, is_local};
use rrecover_state::wanted::WantedNode;
use rrecover_state::warning::Warning;
use rrecover_state::words::listed;

/// What is at the address in a kubelet's kubeconfig.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Route<'a> {
    /// The permanent addresses of these hosts. A DNS name may have others too, which may be left over from removed hosts.
    Direct(Vec<&'a str>),
    /// A virtual address that each of these hosts can hold and serve.
    Virtual(Vec<&'a str>),
    /// An address that no host of the inventory has, such as that of a load balancer outside the cluster.
    Outside,
    /// An address that this host has now, and that unknown means may move, such as a DaemonSet or Pacemaker.
    Held(&'a str),
    /// The kubelet's own host, a name that does not resolve, or a load balancer of the inventory.
    Other,
}

impl<'a> Route<'a> {
    /// Returns the hosts of which one has to run; empty if that is not known.
    pub fn hosts(&self) -> &[&'a str] {
        match self {
            Self::Direct(hosts) | Self::Virtual(hosts) => hosts,
            Self::Outside | Self::Held(_) | Self::Other => &[],
        }
    }
}

/// A probed node, with the endpoint that it uses as `host:port`.
pub struct Client<'a> {
    pub node: &'a WantedNode,
    pub server: &'a str,
    pub route: Route<'a>,
}

/// Returns `host:port` of a kubeconfig's URL.
pub fn server_of(url: &str) -> &str {
    Url::split(url.trim_matches(['"', '\''])).address
}

impl<'a> KubeView<'a> {
    fn probed(&self) -> impl Iterator<Item = (&'a WantedNode, &'a KubeHost)> + use<'a> {
        let status = self.status;
        self.wanted
            .nodes
            .iter()
            .filter_map(move |node| Some((node, status.hosts.get(&node.host)?.kube()?)))
    }

    /// Returns every probed node that has joined a cluster.
    pub fn clients(&self) -> Vec<Client<'a>> {
        // Most kubelets share an endpoint, and a route takes a pass over all nodes.
        let mut routes = std::collections::HashMap::new();
        let client = |(node, kube): (&'a WantedNode, &'a KubeHost)| {
            let server = self.endpoint_of(node, kube)?;
            let addresses = &kube.facts.endpoint.resolves_to;
            let route =
                routes.entry((server, addresses)).or_insert_with(|| self.route(server, addresses));
            Some(Client { node, server, route: route.clone() })
        };
        self.probed().filter_map(client).collect()
    }

    /// Returns the kubelet's endpoint. If that is the host's own API server, as kubeadm sets it from 1.33, the
    /// administrator's kubeconfig shows the shared one that kube-proxy and other clients use.
    fn endpoint_of(&self, node: &WantedNode, kube: &'a KubeHost) -> Option<&'a str> {
        let own = server_of(kube.kubelet_server.as_ref()?);
        let is_at = |node: &WantedNode, server| node.api_server.as_deref() == Some(server);
        let shared = kube.kubeconfigs.get(&kube.layout.admin_conf()).map(|url| server_of(url));
        let shared = shared.filter(|server| {
            is_at(node, own)
                && !is_local(server)
                && self.wanted.nodes.iter().all(|it| !is_at(it, *server))
        });
        Some(shared.unwrap_or(own))
    }

    fn route(&self, server: &str, resolves_to: &[String]) -> Route<'a> {
        let name = host_of(server);
        let addresses: Vec<&str> = if name.parse::<std::net::IpAddr>().is_ok() || is_local(name) {
            vec![name]
        } else {
            resolves_to.iter().map(String::as_str).collect()
        };
        if addresses.iter().all(|it| is_local(it)) {
            return Route::Other;
        }
        let is_it = |address: &String| addresses.contains(&address.as_str()) || address == name;
        let mut holders: Vec<_> = self
            .probed()
            .filter(|(_, kube)| kube.facts.endpoint.virtual_addresses.iter().any(is_it))
            .collect();
        // Where the holders run a load balancer, one without it would hold the address in vain.
        if holders.iter().any(|(_, kube)| kube.proxy_upstreams.is_some()) {
            holders.retain(|(_, kube)| kube.proxy_upstreams.is_some());
        }
        let owns = |node: &&WantedNode| {
            let kube = self.status.hosts.get(&node.host).and_then(HostStatus::kube);
            let own = kube.into_iter().flat_map(|it| it.layout.own_addresses());
            own.chain(node.address.clone()).any(|it| is_it(&it))
        };
        let owners: Vec<&str> = self.wanted.nodes.iter().filter(owns).map(|it| &*it.host).collect();
        let held = self.probed().find(|(_, it)| it.facts.system.addresses.iter().any(is_it));
        if !holders.is_empty() {
            Route::Virtual(holders.iter().map(|(node, _)| node.host.as_str()).collect())
        } else if !owners.is_empty() {
            Route::Direct(owners)
        } else if let Some((node, _)) = held {
            Route::Held(&node.host)
        } else if self.wanted.balancers.is_empty() {
            Route::Outside
        } else {
            Route::Other
        }
    }

    /// Warns if the loss of one control plane would cut clients off, although etcd and another API server would go on.
    pub fn single_endpoint(&self) -> Option<String> {
        let is_seen = |node: &WantedNode| {
            self.probed().any(|(it, _)| it.host == node.host) || !self.is_ready(&node.node)
        };
        // A control plane that works, but cannot be probed, may hold the address too.
        if self.ready_apis().count() < 2
            || !self.wanted.nodes.iter().filter(|it| it.control_plane).all(is_seen)
        {
            return None;
        }
        let clients = self.clients();
        let depends = |client: &&Client<'_>| match client.route.hosts() {
            [only] => *only != client.node.host && self.serves(only),
            _ => false,
        };
        let first = clients.iter().find(depends)?;
        let host = *first.route.hosts().first()?;
        let etcd = EtcdView::new(self.wanted, self.status);
        let votes = etcd.voters().any(|member| member.host == Some(host));
        if etcd.quorum.healthy < etcd.quorum.needed + usize::from(votes) {
            return None;
        }
        let nodes = clients.iter().filter(depends).filter(|it| it.route == first.route);
        let nodes: Vec<String> = nodes.map(|it| it.node.host.clone()).collect();
        let remedy = match first.route {
            Route::Virtual(_) => {
                "run its keepalived or kube-vip, and its load balancer, on the other control planes too"
            }
            _ => {
                "give the cluster a shared endpoint with `rrecover play set-endpoint -e rr_endpoint=HOST:PORT`"
            }
        };
        let advice = format!(
            "only {host} serves {}, so its clients on {} would lose the API with it, although etcd would keep quorum: {remedy}",
            first.server,
            if nodes.len() > MOST_NAMES {
                format!("{} nodes", nodes.len())
            } else {
                listed(&nodes, "and")
            },
        );
        Warning::SINGLE_ENDPOINT.raise(&self.wanted.consent.acknowledged, &advice)
    }
}

/// How many nodes a warning names.
const MOST_NAMES: usize = 5;
