//! Reads from one host what it knows about the members, nodes and load balancers of its cluster.

use super::{EtcdAccess, ProbeHost, ProbeLimits, host, kube, read_copy};
use crate::api::objects::{each, text};
use crate::local;
use rrecover_base::quote;
use rrecover_etcd_api::RangeRequest;
use rrecover_formats::kube_object;
use rrecover_ssh::{Command, Connection, RunAs};
use rrecover_state::discovered::{Balancer, Discovered, is_stacked};
use rrecover_state::distribution::Distribution;
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::kube::server::Datastore;
use rrecover_state::kube::status::{KubeHost, NodeView};
use rrecover_state::layout::KubeLayout;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{DataContent, EtcdHost, Member, Unit};
use rrecover_state::url::{host_of, is_local};
use std::net::IpAddr;
use std::sync::Arc;
use tokio::time::timeout;

/// Part of the etcd keys of Node objects.
const NODES: &str = "/minions/";
/// The number of Node objects in one response of etcd, which is limited to 4 MiB.
const PAGE: i64 = 50;

/// Asks the host's own API server and member. What they do not tell comes from a copy of the host's etcd database, or
/// else from `logged_members`, which reads its write-ahead log, or else from its configuration.
///
/// # Errors
/// The host cannot be probed.
pub async fn discover(
    connection: Arc<dyn Connection>,
    run_as: Option<RunAs>,
    target: &ProbeHost,
    logged_members: impl AsyncFnOnce(&EtcdHost) -> Result<Vec<Member>, String>,
) -> Result<Discovered, host::LookError> {
    let target = &with_server(&*connection, target).await?;
    let (limits, paths) = (ProbeLimits::patient(), target.kube.clone().unwrap_or_default());
    let reader = kube::Kubernetes::new((&paths, &target.paths), &limits, None);
    let (look, kube) =
        Box::pin(local::read((&*connection, run_as.clone()), target, Some(reader), &limits, || ()))
            .await?;
    let mut found = Discovered::default();
    let (etcd, other) = (&look.etcd, Distribution::recognized(&look.etcd));
    let kube = kube.and_then(|it| {
        it.map_err(|why| found.gaps.push(format!("Kubernetes was not probed: {why}"))).ok()
    });
    found.stacked = etcd.deployment == Some(Deployment::Kubeadm)
        && kube.as_ref().is_none_or(|it| is_stacked(it, etcd));
    let api = kube.as_ref().and_then(|kube| kube.api.as_ref()?.as_ref().ok());
    found.nodes = api.and_then(|api| api.nodes.clone()).unwrap_or_default();
    found.known.nodes = !found.nodes.is_empty() || other.is_some();
    let access = EtcdAccess::new(Arc::clone(&connection), run_as.clone(), &target.paths, &look);
    if etcd.unit != Unit::Absent || !kube.as_ref().is_some_and(KubeHost::uses_remote_etcd) {
        add_from_member(&mut found, &access, etcd, logged_members).await;
    }
    let server = kube.as_ref().and_then(|it| it.facts.server.as_ref());
    if server.is_none_or(|it| it.datastore == Datastore::Etcd) {
        add_configured(&mut found, etcd, kube.as_ref().filter(|_| server.is_none()));
    } else {
        found.known.members = true;
    }
    if let Some(kube) = kube.as_ref().filter(|it| it.facts.server.is_some()) {
        found.servers = Distribution::of_server(&target.paths.unit);
        add_server(&mut found, kube);
    } else if let Some(other) = other {
        found.nodes.clear();
        found.gaps.push(format!(
            "this host was installed by `{}`, so only etcd's hosts are listed",
            other.name()
        ));
    } else if let Some(kube) = &kube {
        add_endpoint(&mut found, kube);
        if kube.is_node() && !found.known.control_plane && found.api_servers.is_empty() {
            found.api_servers =
                api_servers(&*connection, run_as, &kube.layout).await.unwrap_or_default();
        }
    }
    Ok(found)
}

/// Returns `target` with the unit of the server that the host runs or starts at boot, if it has one.
async fn with_server(
    connection: &dyn Connection,
    target: &ProbeHost,
) -> Result<ProbeHost, host::LookError> {
    let units =
        Distribution::OTHERS.map(|it| it.conventions().server.as_ref().map_or("", |it| it.unit));
    let test = "! { systemctl -q is-enabled $unit || systemctl -q is-active $unit; } || echo $unit";
    let script = Command::new(format!("for unit in {}; do {test}; done", units.join(" ")));
    let output = connection.run(script.deadline(ProbeLimits::default().total)).await?.stdout_text();
    let mut target = target.clone();
    if let Some(unit) = output.lines().find(|it| Distribution::of_server(it).is_some()) {
        unit.clone_into(&mut target.paths.unit);
    }
    Ok(target)
}

/// Makes sure that a server lists itself: it need not be a node or have a member, and its API may be down.
fn add_server(found: &mut Discovered, kube: &KubeHost) {
    let name = kube.node.clone().unwrap_or_else(|| kube.facts.system.hostname.clone());
    found.known.nodes = true;
    if !kube.api.iter().flatten().any(|it| it.nodes.is_some()) {
        found.gaps.push("the agents are missing: no API server answers here".to_owned());
    }
    // The only member of a single host may have no address.
    found.members.retain(|it| !it.peer_urls.iter().any(|url| is_local(url)));
    if let Some(own) = found.nodes.iter_mut().find(|it| it.name == name) {
        own.control_plane = true;
    } else {
        let addresses = found.own.iter().filter(|_| !found.members.is_empty()).cloned().collect();
        found.nodes.push(NodeView {
            name: name.clone(),
            addresses,
            control_plane: true,
            ..NodeView::default()
        });
    }
    found.own.push(name);
}

/// Adds the members, and the nodes if they are unknown, from the host's own member or else from its data.
async fn add_from_member(
    found: &mut Discovered,
    access: &EtcdAccess,
    etcd: &EtcdHost,
    logged_members: impl AsyncFnOnce(&EtcdHost) -> Result<Vec<Member>, String>,
) {
    let url = etcd.config.iter().flat_map(|config| &config.client_urls).next();
    if let Some(url) = url.filter(|_| etcd.running_for.is_some()) {
        found.members = access.member_list(url).await.unwrap_or_default();
        if !found.known.nodes
            && !found.members.is_empty()
            && let Ok(Some(nodes)) =
                timeout(ProbeLimits::default().total, stored_nodes(access, url)).await
        {
            add_nodes(found, &nodes);
        }
    }
    // The copy of a database that takes writes may be torn, so it is the last resort.
    if etcd.has_data() && (found.members.is_empty() || !found.known.nodes) {
        let path = format!("{}/member/snap/db", etcd.data.path);
        let stored = read_copy(&*access.connection, access.run_as.clone(), &path, |it| {
            Ok((it.member_records()?, it.values(NODES)?.into_values().collect::<Vec<_>>()))
        });
        match stored.await {
            Ok((members, nodes)) => add_stored(found, members, &nodes),
            Err(why) => found.gaps.push(why),
        }
    }
    let has_files = !matches!(etcd.data.content, DataContent::Missing | DataContent::Empty);
    if has_files && found.members.is_empty() {
        found.members =
            logged_members(etcd).await.map_err(|why| found.gaps.push(why)).unwrap_or_default();
    }
    found.known.members = !found.members.is_empty();
}

/// Reads the Node objects from a member's own store, which needs no quorum; `None` if it has none under the usual prefix.
async fn stored_nodes(access: &EtcdAccess, url: &str) -> Option<Vec<Vec<u8>>> {
    let client = access.connect(url).await.ok()?;
    let (mut first, mut nodes) = (b"/registry/minions/".to_vec(), Vec::new());
    loop {
        let page = RangeRequest::page(first, "/registry/minions0".to_owned(), PAGE);
        let page = client.range(RangeRequest { serializable: true, ..page }).await.ok()?;
        first = [&page.kvs.last()?.key[..], &[0]].concat();
        nodes.extend(page.kvs.into_iter().map(|it| it.value));
        if !page.more {
            return Some(nodes);
        }
    }
}

fn add_stored(found: &mut Discovered, members: Vec<(Member, bool)>, nodes: &[Vec<u8>]) {
    if found.members.is_empty() {
        found.members =
            members.into_iter().filter(|(_, removed)| !removed).map(|(member, _)| member).collect();
    }
    if !found.known.nodes {
        add_nodes(found, nodes);
    }
}

/// Adds the nodes from their values in etcd.
fn add_nodes(found: &mut Discovered, nodes: &[Vec<u8>]) {
    let view = |stored| {
        let kube_object::StoredNode { name, control_plane, tainted, addresses } = stored;
        NodeView { name, control_plane, tainted, addresses, ..NodeView::default() }
    };
    found.nodes = nodes.iter().filter_map(|value| kube_object::node(value)).map(view).collect();
    found.known.nodes = true;
    if found.nodes.len() < nodes.len() {
        let gap = "some nodes in etcd's data cannot be decoded: they may be encrypted";
        found.gaps.push(gap.to_owned());
    }
}

/// Identifies the host itself, and falls back on its configuration, which may be as old as the host.
fn add_configured(found: &mut Discovered, etcd: &EtcdHost, kube: Option<&KubeHost>) {
    let member = |name: &str, peer_urls, client_urls| Member {
        id: 0,
        name: name.to_owned(),
        peer_urls,
        client_urls,
        learner: false,
    };
    let config = etcd.config.clone().unwrap_or_default();
    found.own.extend(config.peer_urls.iter().map(|url| host_of(url).to_owned()));
    found.own.extend(kube.and_then(|kube| kube.node.clone()));
    let server = kube.and_then(|kube| kube.layout.pod("kube-apiserver"));
    let flag = |name: &str| server.and_then(|server| server.flags.get(name));
    found.known.control_plane = server.is_some();
    found.api_port = kube.map(|it| it.layout.port()).filter(|port| *port != defaults::API_PORT);
    if found.members.is_empty() {
        let first = config.initial_cluster.iter();
        found.members.extend(first.map(|(name, url)| member(name, vec![url.clone()], Vec::new())));
        let servers = flag("etcd-servers").filter(|_| found.members.is_empty() && !found.stacked);
        let servers = servers.iter().flat_map(|urls| urls.split(','));
        found.members.extend(servers.map(|url| member("", Vec::new(), vec![url.to_owned()])));
    }
    let Some((kube, name)) = kube.and_then(|kube| Some((kube, kube.node.clone()?))) else { return };
    if found.nodes.is_empty() {
        let address = flag("advertise-address").cloned().or_else(|| own_address(kube));
        found.nodes.push(NodeView {
            name,
            addresses: Vec::from_iter(address),
            control_plane: server.is_some() || found.stacked,
            tainted: true,
            ..NodeView::default()
        });
    }
}

/// Adds the host's part in the API endpoint: as its client, as the holder of its address, or as a load balancer.
fn add_endpoint(found: &mut Discovered, kube: &KubeHost) {
    let (layout, facts) = (&kube.layout, &kube.facts.endpoint);
    let backends = kube.proxy_upstreams.iter().flatten().map(|it| host_of(it).to_owned());
    found.api_servers.extend(backends.clone());
    if kube.is_node() || layout.is_control_plane() {
        let named = [host_of(&layout.api_endpoint), host_of(&layout.admin_endpoint)];
        let named = named.into_iter().filter(|it| it.parse::<IpAddr>().is_ok());
        found.endpoint = named.map(str::to_owned).chain(facts.resolves_to.clone()).collect();
        found.endpoint.retain(|address| !kube.facts.system.addresses.contains(address));
        found.virtual_addresses.clone_from(&facts.virtual_addresses);
    } else if let Some(address) = own_address(kube).filter(|_| kube.proxy_upstreams.is_some()) {
        found.own.push(address.clone());
        let name = layout.node_name.value.clone();
        found.balancers.push(Balancer { name, address, backends: backends.collect() });
    }
}

fn own_address(kube: &KubeHost) -> Option<String> {
    kube.layout.permanent_addresses().first().map(|it| it.address())
}

/// Returns the addresses of the API servers as a worker's kubelet may read them: from the Service `kubernetes`.
async fn api_servers(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    layout: &KubeLayout,
) -> Option<Vec<String>> {
    let script = format!(
        "{}kubectl --kubeconfig {} --request-timeout 5s get --raw /api/v1/namespaces/default/endpoints/kubernetes",
        rrecover_shell::for_kubernetes(layout),
        quote(&layout.kubelet_kubeconfig)
    );
    let command = Command::new(script).run_as(run_as).deadline(ProbeLimits::default().host);
    let endpoints = serde_json::from_slice(&connection.run(command).await.ok()?.stdout).ok()?;
    let addresses = each(&endpoints, "/subsets").flat_map(|it| each(it, "/addresses"));
    Some(addresses.map(|it| text(it, "/ip").to_owned()).collect())
}
