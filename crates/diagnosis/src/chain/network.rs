//! Checks that a control plane's ports can be reached: through its firewall, at its address, and through the Service.

use super::finding::{Fault, Pod, State, Suspect, on_hosts};
use super::pod_state::started;
use super::subject::Node;
use super::{api, edges};
use crate::etcd_view::EtcdView;
use crate::kube_view::KubeView;
use crate::remedy::Remedy;
use rrecover_base::url::Url;
use rrecover_state::kube::edge::{BrokenEdge, Stage};
use rrecover_state::kube::firewall::{Firewall, Packet};
use rrecover_state::kube::status::KubeHost;
use rrecover_state::url::{host_of, is_local};
use rrecover_state::wanted::WantedNode;
use rrecover_state::words::listed;
use std::net::{IpAddr, Ipv4Addr};

/// After how many seconds a process listens.
const LISTENS: i64 = 60;
/// The most clients that the evidence names, and that a rule is advised for.
const MOST_CLIENTS: usize = 5;

fn is_own(node: &Node<'_>, url: &str) -> bool {
    node.kube.facts.system.addresses.iter().any(|it| it == host_of(url))
}

fn has_timed_out(error: &str) -> bool {
    ["(28)", "timeout", "no connection after"].iter().any(|it| error.contains(it))
}

/// Returns the host's connections to itself that fail although their server should be listening.
fn to_itself<'a>(node: &Node<'a>) -> Vec<&'a BrokenEdge> {
    let facts = &node.kube.facts;
    let fails = |edge: &&BrokenEdge| {
        let server = if edge.client == Pod::ApiServer.name() { Pod::Etcd } else { Pod::ApiServer };
        let listens = started(node, server).is_some_and(|at| facts.system.now - at >= LISTENS);
        edge.stage == Stage::Route
            && (is_local(&edge.url) || is_own(node, &edge.url))
            && (listens || has_timed_out(&edge.error))
    };
    facts.edges.broken_edges.iter().filter(fails).collect()
}

/// Returns the first other nodes that need the host's API server, which is ready, and get no connection to it. Each comes
/// with its error.
fn cut_off<'a>(node: &Node<'a>) -> Vec<(&'a WantedNode, &'a String)> {
    let cluster = node.host.cluster;
    let address = node.host.wanted.and_then(|it| it.api_server.as_ref());
    let Some(address) = address.filter(|it| cluster.serves(&node.host.name) && is_own(node, it))
    else {
        return Vec::new();
    };
    let error = |wanted: &'a WantedNode| {
        let kube = cluster.status.hosts.get(&wanted.host)?.kube()?;
        let is_used = kube.kubelet_server.as_ref().is_some_and(|it| it.ends_with(address));
        let error = kube.reaches.get(address)?.as_ref().err()?;
        (is_used || api::is_cut_off(kube, cluster.node(&cluster.name(wanted))))
            .then_some((wanted, error))
    };
    let others = cluster.wanted.nodes.iter().filter(|it| it.host != node.host.name);
    others.filter_map(error).take(MOST_CLIENTS).collect()
}

/// If the host's firewall has to be read, returns the hosts that have to try its other ports.
pub(super) fn needs_firewall(node: &Node<'_>) -> Option<Vec<String>> {
    let clients: Vec<_> = cut_off(node).into_iter().map(|it| it.0.host.clone()).collect();
    (!clients.is_empty() || !to_itself(node).is_empty()).then_some(clients)
}

/// A server that runs accepts connections.
pub(super) fn ports(node: &Node<'_>) -> Option<State> {
    let unread = Firewall::default();
    let firewall = node.kube.facts.system.firewall.as_ref().unwrap_or(&unread);
    let fault = against_itself(node, firewall)
        .or_else(|| listens_elsewhere(node))
        .or_else(|| against_others(node, firewall))?;
    Some(Fault { independent: true, ..fault }.into())
}

/// Whether the host's firewall blocks connections to its own servers.
pub(super) fn blocks_itself(node: &Node<'_>) -> bool {
    against_itself(node, node.kube.facts.system.firewall.as_ref().unwrap_or(&Firewall::default()))
        .is_some()
}

fn iptables(address: IpAddr) -> &'static str {
    if address.is_ipv4() { "iptables" } else { "ip6tables" }
}

fn against_itself(node: &Node<'_>, firewall: &Firewall) -> Option<Fault> {
    to_itself(node).into_iter().find_map(|edge| {
        let to = host_of(&edge.url).parse().unwrap_or(Ipv4Addr::LOCALHOST.into());
        let port = Url::split(&edge.url).port.parse().ok()?;
        let rule = firewall.blocking(Packet { from: to, to, port, is_local: true });
        // Without a firewall, the kernel refuses a connection to itself at once.
        (rule.is_some() || has_timed_out(&edge.error)).then_some(())?;
        let what = "let the firewall of WHO accept connections on the loopback interface, also after a reboot";
        let remedy = match rule {
            Some(_) => on_hosts(what, &format!("{} -I INPUT -i lo -j ACCEPT", iptables(to))),
            None => what.into(),
        };
        let seen = format!("the firewall blocks {} from {} on the same host", edge.client, edge.url);
        let fault = Fault::new("the firewall of WHO blocks its own connections", remedy).seen([seen]);
        Some(fault.seen(rule.map(|it| format!("{} has `{it}`", iptables(to)))))
    })
}

/// kubeadm points the controllers at the API server of their own host, and never at a load balancer.
fn listens_elsewhere(node: &Node<'_>) -> Option<Fault> {
    let [url, other] = [Pod::ControllerManager, Pod::Scheduler].map(|it| {
        let edge = edges::broken(node, it.name()).filter(|it| it.stage == Stage::Route);
        edge.map(|it| &it.url).filter(|it| is_own(node, it))
    });
    let url = url.filter(|_| url == other && node.host.cluster.serves(&node.host.name))?;
    let (layout, settings) = (&node.kube.layout, &["bind-address", "secure-port"]);
    let is_elsewhere = Url::split(url).port != layout.api_port.value
        || (layout.api_host.is_found() && host_of(url) != host_of(&layout.api_host));
    let remedy = "correct the API server's `--bind-address` or `--secure-port` on WHO";
    let seen = format!(
        "the API server answers at {}:{}, but its clients use {url}",
        layout.api_host, layout.api_port
    );
    is_elsewhere.then(|| Fault {
        suspects: vec![Suspect::named(&node.host.name, Some(Pod::ApiServer), settings)],
        ..Fault::new("the API server on WHO listens at another address", remedy).seen([seen])
    })
}

fn against_others(node: &Node<'_>, firewall: &Firewall) -> Option<Fault> {
    let mut clients = cut_off(node);
    let address = node.host.wanted?.api_server.as_ref()?;
    let (to, port) = (host_of(address).parse().ok()?, node.kube.layout.port());
    let rule = |client: &WantedNode| {
        let from = client.address.as_ref()?.parse().ok()?;
        firewall.blocking(Packet { from, to, port, is_local: false })
    };
    // A host that answers on no port is cut off by the network.
    clients.retain(|(client, error)| {
        let is_refused = error.to_lowercase().contains("refused") && rule(client).is_none();
        firewall.reached_from.contains(&client.host) && !is_refused
    });
    let (first, error) = clients.first()?;
    let names: Vec<_> = clients.iter().map(|it| it.0.host.clone()).collect();
    let sources: Vec<_> = clients.iter().filter_map(|it| it.0.address.as_deref()).collect();
    let what = format!("open TCP port {port} for the nodes in the firewall of WHO");
    let command = match firewall.manager.as_deref() {
        Some("ufw") => format!("ufw allow {port}/tcp"),
        Some(_) => format!("firewall-cmd --add-port={port}/tcp"),
        None => format!(
            "{} -I INPUT -p tcp -s {} --dport {port} -j ACCEPT",
            iptables(to),
            sources.join(",")
        ),
    };
    let remedy = if firewall.manager.is_some() || rule(first).is_some() {
        on_hosts(&format!("{what}, also after a reboot"), &command)
    } else {
        Remedy::from(format!("{what}, or in one before it, such as a security group"))
    };
    let seen = format!(
        "a firewall blocks port {port} for {}, although other ports answer: {error}",
        listed(&names, "and")
    );
    let fault = Fault::new(format!("a firewall blocks port {port} of WHO"), remedy).seen([seen]);
    Some(fault.seen(rule(first).map(|it| format!("{} has `{it}`", iptables(to)))))
}

/// Pods reach the API through the Service `kubernetes`.
pub(super) fn service(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    let all = cluster
        .ready_apis()
        .filter_map(|it| Some((it, cluster.api(it)?.activity.service.as_ref()?)));
    let all: Vec<_> = all.collect();
    let (first, service) = all.first()?;
    let hosts = || cluster.status.hosts.iter().filter_map(|(name, it)| Some((name, it.kube()?)));
    let advertises = |kube: &KubeHost, endpoint: &str| {
        let flags = kube.facts.manifests_of(Pod::ApiServer.name()).map(|it| &it.flags);
        flags.filter_map(|it| it.get("advertise-address")).any(|it| it == host_of(endpoint))
    };
    let dead = |endpoint: &String| {
        // A host may be unable to reach its own address at a NAT gateway.
        let tried: Vec<_> = hosts().filter_map(|it| it.1.reaches.get(endpoint)).collect();
        tried.iter().all(|it| it.is_err()).then_some(())?;
        let owner = hosts().find(|it| cluster.serves(it.0) && advertises(it.1, endpoint));
        let is_foreign =
            owner.is_some_and(|it| it.1.layout.addresses.iter().all(|it| it != host_of(endpoint)));
        let of_nodes = tried.first().filter(|_| is_foreign).and_then(|it| it.as_ref().err());
        let error = service.unreachable.get(endpoint).or(of_nodes)?;
        Some((
            format!("the Service `kubernetes` leads to {endpoint}, which does not answer: {error}"),
            owner,
        ))
    };
    let dead: Vec<_> = service.endpoints.iter().filter_map(dead).collect();
    let summary = "pods cannot reach the API through its Service";
    if dead.is_empty() {
        let (address, error) =
            service.unrouted.as_ref().filter(|_| all.iter().all(|it| it.1.unrouted.is_some()))?;
        let remedy = "see why with `kubectl -n kube-system logs daemonset/kube-proxy`";
        return Some(
            Fault::new(summary, remedy)
                .seen([format!("{first} cannot reach {address}: {error}")])
                .into(),
        );
    }
    let owners = dead.iter().filter_map(|it| it.1);
    let suspects =
        owners.map(|it| Suspect::named(it.0, Some(Pod::ApiServer), &["advertise-address"]));
    let (suspects, fatal) = (suspects.collect(), dead.len() == service.endpoints.len());
    let fault = Fault::new(summary, "correct the `--advertise-address` of that API server");
    Some(Fault { suspects, fatal, ..fault.seen(dead.into_iter().map(|it| it.0)) }.into())
}
