//! Checks the links of a server that runs the whole control plane: its database, its unit, its API and its node.

use super::finding::{Fault, Pod, State, on_hosts};
use super::subject::Node;
use super::{known_errors, own_state, pod_state, services, unit_state};
use crate::kube_view::{KubeView, NodeVerdict};
use crate::remedy::Remedy;
use indexmap::IndexSet;
use rrecover_base::units::local_time;
use rrecover_state::kube::facts::EMPTY;
use rrecover_state::kube::server::{Datastore, ServerFacts};
use rrecover_state::status::{ClusterStatus, Salvage, Unit};
use rrecover_state::warning::Warning;

/// For how many seconds after a restart a server has not yet shown that it survives starting its kubelet.
const UNPROVEN: i64 = 20;
/// A first start creates the credentials and `kube-system` within this many seconds.
const FIRST_START: i64 = 3600;
/// After this many seconds, a cluster that has started empty is taken to be in use.
const IN_USE: i64 = 7 * 86_400;

/// Returns the remedy that restores a SQLite database with this playbook.
pub(super) fn restore(status: &ClusterStatus, playbook: &str) -> Remedy {
    Remedy::from("restore the database from the newest backup")
        .by(format!("rrecover play {playbook} {}", status.newest_stored()))
        .losing("everything written after that backup")
}

pub(super) fn database(node: &Node<'_>, server: &ServerFacts) -> Option<State> {
    let Datastore::Sqlite { path, .. } = &server.datastore else { return None };
    let remedy = restore(node.host.cluster.status, "recover-control-plane");
    let fault = if let Some(deleted) = &server.deleted {
        let (unit, open) = (&server.unit, &deleted.database);
        let seen = format!("{unit} has {path} open, but it or its log was deleted or moved");
        let remedy = format!("do not stop {unit} on WHO: first copy {open} and its log");
        Fault::new("the SQLite database on WHO exists only as an open file", remedy).seen([seen])
    } else if let Some(damage) = server.damage() {
        let salvage = node.host.status.and_then(|it| it.etcd.as_ref()?.damaged());
        let lines = salvage.map_or_default(Salvage::lines);
        if salvage.is_some_and(|it| it.found.is_some()) {
            // The datastore's diagnosis compares the salvage with the backups.
            Fault::new("the SQLite database on WHO is damaged", Remedy::default()).seen(lines)
        } else {
            let seen: IndexSet<String> = [damage].into_iter().chain(lines).collect();
            Fault::new("the SQLite database on WHO is lost or damaged", remedy).seen(seen)
        }
    } else {
        Fault::new("the SQLite database on WHO may be damaged", remedy).seen([server.suspicion()?])
    };
    Some(Fault { fatal: true, ..fault }.into())
}

pub(super) fn unit(node: &Node<'_>, server: &ServerFacts) -> Option<State> {
    let ServerFacts { unit, service, .. } = server;
    let is_young = service.started.is_none_or(|at| node.kube.facts.system.now - at < UNPROVEN);
    let crashes =
        server.has_exited() || (is_young && service.restarts > 1 && service.exit.is_some());
    let works =
        server.state == Unit::Active && !crashes && node.host.cluster.serves(&node.host.name);
    let of_state =
        || own_state::fault(node.host, unit).or_else(|| own_state::of_runtime(node.host));
    if let Some(fault) = of_state().filter(|_| !works && server.state != Unit::Absent) {
        return Some(services::with_changes(
            node,
            service,
            fault.verdict(NodeVerdict::ApiServerDown),
        ));
    }
    let summary = match server.state {
        Unit::Absent => server.born.map(|_| format!("{unit} is down on WHO"))?,
        Unit::Inactive => format!("{unit} is down on WHO"),
        _ if crashes => format!("{unit} crashes on WHO"),
        _ => {
            let is_down = node.host.etcd.is_some_and(|(_, member)| super::etcd::is_down(member));
            let of_etcd = pod(server, Pod::Etcd).filter(|_| is_down);
            return of_etcd.or_else(|| hangs(node, server).filter(|_| !is_young));
        }
    };
    let mut fault = services::down(node, &summary, unit, server.state, service);
    // The installer leaves an empty environment file, but no empty configuration.
    let is_emptied = |path: &&String| {
        path.ends_with("yaml")
            && node.kube.facts.inputs.damaged.get(*path).is_some_and(|it| it == EMPTY)
    };
    if crashes && !fault.independent {
        fault = fault
            .seen(service.reads.iter().filter(is_emptied).map(|path| format!("{path} {EMPTY}")));
    }
    // etcd's diagnosis says whether a member may start. A server also exits for lack of quorum or of its data.
    if let Some((view, member)) = node.host.etcd.filter(|_| !fault.independent) {
        let has_peers = view.quorum.present || view.quorum.voters == 1;
        let has_data = member.healthy() || super::etcd::is_down(member);
        // A member that is a static pod outlives its server.
        let is_orphan = member.view.is_some() && server.state == Unit::Inactive;
        (is_orphan || (server.state != Unit::Inactive && has_peers && has_data)).then_some(())?;
    }
    let verdict = if crashes { NodeVerdict::ApiServerCrash } else { NodeVerdict::ApiServerDown };
    Some(services::with_changes(node, service, fault.verdict(verdict)))
}

/// Returns the fault of a server that keeps retrying an error before its member serves. Lack of quorum may explain an
/// unknown error, unless the member is the only one.
fn hangs(node: &Node<'_>, server: &ServerFacts) -> Option<State> {
    let (view, _) = node.host.etcd.filter(|(_, member)| super::etcd::is_down(member))?;
    let summary = format!("{} does not finish starting on WHO", server.unit);
    let fault =
        logged(node, server, &summary, format!("{}.service is still starting", server.unit));
    let is_its_own = fault.independent || (view.quorum.voters == 1 && !server.errors.is_empty());
    (server.state == Unit::Activating && is_its_own).then(|| {
        services::with_changes(node, &server.service, fault.verdict(NodeVerdict::ApiServerDown))
    })
}

/// Returns the fault of a static pod of the server that does not run because of an error.
pub(super) fn pod(server: &ServerFacts, pod: Pod) -> Option<State> {
    let failure = server.failing_pods.get(pod.name())?;
    let summary = format!("the static pod {} is down on WHO", pod.name());
    let log = format!("tail -n 50 {}", failure.log);
    let fault = known_errors::fault(&summary, &failure.error, &log).seen([failure.error.clone()]);
    Some(match pod {
        Pod::Etcd => fault.verdict(NodeVerdict::ApiServerDown).into(),
        Pod::ApiServer => fault.verdict(NodeVerdict::ApiServerCrash).into(),
        Pod::ControllerManager | Pod::Scheduler => fault.into(),
    })
}

pub(super) fn api(node: &Node<'_>, server: &ServerFacts) -> Option<State> {
    let lacks_client =
        node.kube.facts.api.admin_error.iter().any(|it| it.starts_with("the host has no"));
    let seen = match node.kube.api.as_ref()? {
        Ok(api) if api.failing.is_empty() => return None,
        Ok(api) => format!("the API server is not ready: {} fails", api.failing.join(", ")),
        Err(_) if server.state == Unit::Absent => return None,
        Err(_) if server.failing_pods.contains_key(Pod::ApiServer.name()) => {
            return pod(server, Pod::ApiServer);
        }
        Err(_) if lacks_client && server.state == Unit::Active => {
            let why =
                "the API, a write and the nodes, for lack of the server's kubeconfig or kubectl";
            return Some(State::NotChecked(why.to_owned()));
        }
        Err(error) => format!("the API server does not answer: {error}"),
    };
    let mut fault = logged(node, server, "the API server is not ready on WHO", seen);
    // The unit's link has quoted the same error.
    fault.independent &= unit(node, server).is_none();
    Some(services::with_changes(node, &server.service, fault.verdict(NodeVerdict::ApiServerDown)))
}

/// Only a server with a kubelet's certificate has to be a node.
pub(super) fn node(node: &Node<'_>, server: &ServerFacts) -> Option<State> {
    let (seen, verdict) = match node.object {
        Some(object) if object.ready == "True" => return None,
        Some(object) => (pod_state::not_ready(object), NodeVerdict::NotReady),
        None => {
            let name = node.kube.node.as_ref().filter(|_| node.host.cluster.lists_nodes())?;
            (format!("the API has no node `{name}`"), NodeVerdict::NotJoined)
        }
    };
    Some(logged(node, server, "WHO ARE not ready", seen).verdict(verdict).into())
}

/// Returns the fault of a running server. It quotes a known error, or else the last one.
fn logged(node: &Node<'_>, server: &ServerFacts, summary: &str, seen: String) -> Fault {
    let fault = |error: &str| known_errors::fault(summary, error, &unit_state::log(&server.unit));
    let error = server.errors.iter().max_by_key(|error| fault(error).independent);
    let quote = error.map(|error| format!("{} logs: {error}", server.unit));
    let error = error.map_or("", String::as_str);
    let mut fault = fault(error).seen([seen]).seen(quote);
    let mut ports = node.kube.facts.system.listeners.iter().map(|it| it.port);
    if let Some(port) = ports.find(|port| error.contains(&format!("dial tcp 127.0.0.1:{port}:"))) {
        let what =
            format!("the server cannot reach its own port {port}: check the firewall of WHO");
        fault.remedy = on_hosts(&what, "iptables -S");
    }
    fault
}

/// Returns the evidence that a server has lost its data and has started a new cluster: it has older credentials, or
/// a datastore that was last written before.
pub(super) fn started_empty(cluster: &KubeView<'_>, host: &str) -> Option<String> {
    let status = cluster.status.hosts.get(host)?;
    let (now, server) = (status.kube()?.facts.system.now, status.server()?);
    let created = server.created.filter(|at| now - at < IN_USE)?;
    let newest = status.etcd.as_ref().and_then(|it| it.marks.left_behind.first());
    let datastore = match &server.datastore {
        Datastore::Sqlite { path, .. } => path,
        _ => "the datastore",
    };
    let since = local_time(created);
    let seen = if let Some(born) = server.born.filter(|born| created - born > FIRST_START) {
        let (born, root) = (local_time(born), &server.root);
        format!(
            "the credentials in {root} are from {born}, but the objects in {datastore} only from {since}"
        )
    } else {
        newest.filter(|it| it.at <= created)?;
        format!("the objects in {datastore} are only from {since}, and have replaced older data")
    };
    Warning::STARTED_EMPTY.raise(&cluster.wanted.consent.acknowledged, &seen)
}
