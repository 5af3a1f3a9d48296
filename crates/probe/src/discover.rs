//! Reads from one host what it knows about the members and nodes of its cluster. No other host is contacted.

use super::{EtcdAccess, ProbeHost, ProbeLimits, host, kube, read_copy};
use rrecover_formats::kube_object;
use rrecover_model::discovered::{Discovered, is_stacked};
use rrecover_model::distribution::Distribution;
use rrecover_model::distribution::kubespray::defaults;
use rrecover_model::kube::server::Datastore;
use rrecover_model::kube::status::{KubeHost, NodeView};
use rrecover_model::paths::Deployment;
use rrecover_model::status::{EtcdHost, Member};
use rrecover_model::url::{host_of, is_local};
use rrecover_ssh::{Command, Connection, RunAs};
use std::sync::Arc;

/// Part of the etcd keys of Node objects.
const NODES: &str = "/minions/";

/// Asks the host's own API server and member. What they do not tell comes from a copy of the host's etcd database, or
/// else from its configuration.
///
/// # Errors
/// The host cannot be probed.
pub async fn discover(
    connection: Arc<dyn Connection>,
    run_as: Option<RunAs>,
    target: &ProbeHost,
) -> Result<Discovered, host::LookError> {
    let target = &with_server(&*connection, target).await?;
    let (limits, paths) = (ProbeLimits::patient(), target.kube.clone().unwrap_or_default());
    let (look, kube) = tokio::join!(
        host::look(&*connection, run_as.clone(), target, &limits),
        kube::local(&*connection, run_as.clone(), (&paths, &target.paths), &limits)
    );
    let (look, mut found) = (look?, Discovered::default());
    let (etcd, other) = (&look.etcd, Distribution::recognized(&look.etcd));
    let kube =
        kube.map_err(|why| found.gaps.push(format!("Kubernetes was not probed: {why}"))).ok();
    found.stacked = etcd.deployment == Some(Deployment::Kubeadm)
        && kube.as_ref().is_none_or(|it| is_stacked(it, etcd));
    if let Some(url) = etcd
        .config
        .iter()
        .flat_map(|config| &config.client_urls)
        .next()
        .filter(|_| etcd.running_for.is_some())
    {
        let access = EtcdAccess::new(Arc::clone(&connection), run_as.clone(), &target.paths, &look);
        found.members = access.member_list(url).await.unwrap_or_default();
    }
    let api = kube.as_ref().and_then(|kube| kube.api.as_ref()?.as_ref().ok());
    found.nodes = api.and_then(|api| api.nodes.clone()).unwrap_or_default();
    if etcd.has_data() && (found.members.is_empty() || found.nodes.is_empty() && other.is_none()) {
        let path = format!("{}/member/snap/db", etcd.data.path);
        match read_copy(&*connection, run_as, &path, |it| {
            Ok((it.member_records()?, it.values(NODES)?.into_values().collect::<Vec<_>>()))
        })
        .await
        {
            Ok((members, nodes)) => add_stored(&mut found, members, &nodes),
            Err(why) => found.gaps.push(why),
        }
    }
    let server = kube.as_ref().and_then(|it| it.facts.server.as_ref());
    if server.is_none_or(|it| it.datastore == Datastore::Etcd) {
        add_configured(&mut found, etcd, kube.as_ref().filter(|_| server.is_none()));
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
    let name = kube.node.clone().unwrap_or_else(|| kube.facts.hostname.clone());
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

fn add_stored(found: &mut Discovered, members: Vec<(Member, bool)>, nodes: &[Vec<u8>]) {
    if found.members.is_empty() {
        found.members =
            members.into_iter().filter(|(_, removed)| !removed).map(|(member, _)| member).collect();
    }
    if found.nodes.is_empty() {
        let view = |stored| {
            let kube_object::StoredNode { name, control_plane, tainted, addresses } = stored;
            NodeView { name, control_plane, tainted, addresses, ..NodeView::default() }
        };
        found.nodes = nodes.iter().filter_map(|value| kube_object::node(value)).map(view).collect();
        if found.nodes.len() < nodes.len() {
            found.gaps.push(
                "some nodes in etcd's data cannot be decoded: they may be encrypted".to_owned(),
            );
        }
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
    let server = kube.and_then(|kube| kube.facts.manifests_of("kube-apiserver").next());
    let flag = |name: &str| server.and_then(|server| server.flags.get(name));
    found.api_port = kube.map(|it| it.layout.port()).filter(|port| *port != defaults::API_PORT);
    if found.members.is_empty() {
        found.members.extend(
            config
                .initial_cluster
                .iter()
                .map(|(name, url)| member(name, vec![url.clone()], Vec::new())),
        );
        let servers = flag("etcd-servers").filter(|_| found.members.is_empty() && !found.stacked);
        found.members.extend(
            servers
                .iter()
                .flat_map(|urls| urls.split(','))
                .map(|url| member("", Vec::new(), vec![url.to_owned()])),
        );
        found.gaps.push("etcd's members are from this host's configuration: members that joined later are missing".to_owned());
    }
    if let Some(name) = kube.and_then(|kube| kube.node.clone()).filter(|_| found.nodes.is_empty()) {
        let (control_plane, addresses) =
            (server.is_some() || found.stacked, Vec::from_iter(flag("advertise-address").cloned()));
        found.nodes.push(NodeView {
            name,
            addresses,
            control_plane,
            tainted: true,
            ..NodeView::default()
        });
        found.gaps.push("the other nodes are missing: no API server answers here, and this host has no readable etcd data".to_owned());
    }
}
