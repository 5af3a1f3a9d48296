//! Checks the links that need a running API server: its objects, endpoints, admission, leases, nodes and add-ons.

use super::finding::{Fault, Pod, State, Suspect, on_hosts};
use super::pod_state::not_ready;
use super::subject::Node;
use super::{edges, known_errors, workloads};
use crate::etcd_view::EtcdView;
use crate::kube_view::{KubeView, NodeVerdict};
use crate::remedy::Remedy;
use rrecover_base::units::local_time;
use rrecover_state::kube::edge::OPERATOR;
use rrecover_state::kube::facts::{DryRun, MISSING, NodeFacts};
use rrecover_state::kube::server::Datastore;
use rrecover_state::kube::status::{KubeHost, NodeView, Outage};
use rrecover_state::status::{ClusterStatus, DataCopy};
use rrecover_state::url::host_of;
use rrecover_state::wanted::WantedCluster;
use rrecover_state::warning::Warning;
use rrecover_state::words::{listed, shell_word};

/// The maximum number of outages that a summary lists by name.
const MOST_NAMED: usize = 3;

/// Returns the hosts whose API server is ready.
fn serving<'a>(cluster: &'a KubeView<'_>) -> impl Iterator<Item = &'a KubeHost> {
    cluster.ready_apis().filter_map(|host| cluster.status.hosts.get(host)?.kube())
}

/// An API server on an empty etcd is ready too, and running kubelets even register with it again.
pub(super) fn objects(cluster: &KubeView<'_>, etcd: &EtcdView<'_>) -> Option<State> {
    let empty = |summary: &str, seen: String| {
        let data = etcd.members().find_map(|node| {
            Some(format!("etcd's data directory on {} is {}", node.label(), node.etcd()?.data.path))
        });
        let left = left_behind(etcd.status).map(|(host, it)| {
            format!("{host} has other data in {}, last written {}", it.path, local_time(it.at))
        });
        let hosts = etcd.members().filter_map(|it| it.host);
        let suspects =
            hosts.map(|it| Suspect::named(it, Some(Pod::Etcd), &["data-dir", "etcd-data"]));
        let fault = Fault::new(summary, original_data(etcd)).seen([seen]).seen(data).seen(left);
        Some(Fault { fatal: true, suspects: suspects.collect(), ..fault }.into())
    };
    if etcd.is_emptied() {
        let seen = "etcd is empty: it has served clients before, but its data directory is new and has no keys";
        return empty("etcd is empty", seen.to_owned());
    }
    serving(cluster).next()?;
    if cluster.has_servers() && cluster.lists_nodes() {
        let seen =
            cluster.ready_apis().find_map(|host| super::server::started_empty(cluster, host))?;
        return empty("the API serves an empty cluster", seen);
    }
    let is_bare = cluster.components().is_some_and(|components| components.bare);
    let lacks = |kube: &KubeHost| {
        kube.facts.kubeadm.lacks_kubeadm_config || (is_bare && kube.tools.contains_key("kubeadm"))
    };
    let is_listed = |wanted| cluster.node(&cluster.name(wanted)).is_some();
    let seen = if serving(cluster).any(lacks) {
        "kubeadm's objects in `kube-system` do not exist"
    } else if !cluster.lists_nodes() {
        return Some(State::NotChecked("no API server listed the nodes".to_owned()));
    } else if cluster.wanted.nodes.iter().any(is_listed) {
        return None;
    } else if cluster.components().is_some() && !is_bare {
        // Only the Node objects were deleted: the link of each node reports that.
        return None;
    } else {
        "the API has none of the inventory's nodes"
    };
    empty("the API serves an empty cluster", seen.to_owned())
}

/// Returns the newest data that somebody has moved aside, with its host.
fn left_behind(status: &ClusterStatus) -> Option<(&String, &DataCopy)> {
    let all = status
        .hosts
        .iter()
        .filter_map(|(name, it)| Some((name, it.etcd.as_ref()?.marks.left_behind.first()?)));
    all.max_by_key(|it| it.1.at)
}

/// Returns the evidence that the datastore has lost the cluster's objects, and was started without them.
pub fn started_empty(wanted: &WantedCluster, status: &ClusterStatus) -> Option<Vec<String>> {
    match objects(&KubeView::new(wanted, status), &EtcdView::new(wanted, status))? {
        State::Broken(fault) => Some(fault.evidence),
        State::NotChecked(_) => None,
    }
}

/// Returns the remedy for an etcd that runs without the cluster's data.
pub fn original_data(etcd: &EtcdView<'_>) -> Remedy {
    match (etcd.status.other_datastore(), left_behind(etcd.status)) {
        (Some((_, Datastore::Sqlite { path, .. })), Some((host, left)))
            if left.kind == "database" =>
        {
            let what = format!(
                "stop the server on {host}, and move {} back to {path}, with its log",
                left.path
            );
            return Remedy::from(what).losing("what was written to the empty cluster");
        }
        (Some((_, Datastore::Sqlite { .. })), _) => {
            return super::server::restore(etcd.status, "restore-cluster-state");
        }
        (Some(_), _) => {
            return "point the servers to the original database, or restore that".into();
        }
        (None, Some((host, left))) if left.kind == "directory" => {
            let source = shell_word(&format!("{host}:{}", left.path));
            return Remedy::from(format!(
                "restore the data in {}, which is salvaged if it is damaged",
                left.path
            ))
            .by(format!("rrecover play restore-cluster-state -e etcd_snapshot={source}"))
            .losing("what was written to the empty cluster");
        }
        (None, _) => {}
    }
    let (options, loss) = etcd.status.newest_snapshot();
    Remedy::from(
        "start etcd on its original data directory; only if that data is gone, restore a snapshot",
    )
    .by(format!("rrecover play restore-cluster-state {options}"))
    .losing(loss)
}

pub(super) fn admin_kubeconfig(node: &Node<'_>) -> Option<State> {
    let (kube, facts) = (node.kube, &node.kube.facts);
    let api = kube
        .api
        .as_ref()
        .filter(|_| kube.tools.contains_key("kubeadm") || facts.api.admin_error.is_some())?;
    let path = &kube.layout.admin_conf();
    let damaged = facts.inputs.damaged.get(path).and_then(|damage| {
        let mut fault = known_errors::damaged_file("admin.conf on WHO is damaged", path, damage);
        if damage == MISSING && kube.layout.kubeconfig.is_found() {
            was_lost(node, path).then_some(())?;
            fault.evidence =
                vec![Warning::ADMIN_CONF.raise(
                    &node.host.cluster.wanted.consent.acknowledged,
                    &fault.evidence.concat(),
                )?];
        }
        Some(fault)
    });
    let edge = edges::to_api(node, OPERATOR);
    let fault = match (damaged, &facts.api.admin_error) {
        (Some(fault), _) => Some(fault),
        (None, Some(error)) => {
            let remedy = if is_forbidden(kube) {
                "use super-admin.conf to restore the ClusterRoleBinding `kubeadm:cluster-admins`"
            } else {
                "make sure that WHO has kubectl and a valid admin.conf"
            };
            let seen = edge
                .clone()
                .map_or_else(|| vec![format!("kubectl fails: {error}")], |it| it.evidence);
            let file = is_forbidden(kube).then(|| path.clone());
            let suspects = edge.clone().map_or_default(|it| it.suspects);
            Some(Fault { suspects, file, ..Fault::new("kubectl fails on WHO", remedy).seen(seen) })
        }
        (None, None) => None,
    };
    if let Some(fault) = fault {
        return Some(
            Fault { verdict: api.is_err().then_some(NodeVerdict::ApiServerDown), ..fault }.into(),
        );
    }
    let url = kube.kubeconfigs.get(path)?;
    let Some(fault) = unreachable(node, path, url) else { return edge.map(State::from) };
    let fault = edge.unwrap_or(fault);
    // Some load balancers do not serve their own backends, so the endpoint is down only if no host reaches it.
    let hosts = || node.host.cluster.status.hosts.values().filter_map(|host| host.kube());
    let reaches = |other: &KubeHost| {
        let mut used = other.kubeconfigs.iter().filter(|(path, server)| {
            **path == other.layout.admin_conf()
                || (*server == url && **path == other.layout.kubelet_kubeconfig.value)
        });
        used.any(|(_, server)| !other.facts.edges.unreachable.contains_key(server))
    };
    Some(Fault { fatal: !hosts().any(reaches), ..fault }.into())
}

/// Whether the API server knows the user in `admin.conf`, and denies it.
pub(super) fn is_forbidden(kube: &KubeHost) -> bool {
    kube.facts.api.admin_error.as_ref().is_some_and(|it| it.contains("(Forbidden)"))
}

/// Whether a node that is not ready gets no connection to any API server.
pub(super) fn is_cut_off(kube: &KubeHost, object: Option<&NodeView>) -> bool {
    let reaches_none = !kube.reaches.is_empty() && kube.reaches.values().all(Result::is_err);
    reaches_none && object.is_some_and(|object| object.ready != "True")
}

/// Whether a missing `admin.conf` was lost. A site that keeps it elsewhere does so on every host, and leaves no more
/// privileged kubeconfig behind.
fn was_lost(node: &Node<'_>, path: &str) -> bool {
    node.host.archive_with(path).is_some()
        || node.host.peers().any(|peer| peer.kube.facts.has_intact(path))
        || node.kube.kubeconfigs.contains_key(&node.kube.layout.super_admin_conf())
}

pub(super) fn endpoint(node: &Node<'_>) -> Option<State> {
    let kube = node.kube;
    let is_mistyped =
        edges::broken(node, "kubelet").is_some_and(|it| edges::meant_server(node, it).is_some());
    if is_cut_off(kube, node.object) && !is_mistyped {
        let errors = kube.reaches.iter().filter_map(|(at, way)| Some((at, way.as_ref().err()?)));
        let fault = Fault::new(
            "WHO cannot reach any API server over the network",
            "restore the network between WHO and the control plane",
        );
        let seen = errors.map(|(at, error)| format!("cannot reach {at}: {error}"));
        let via = node.host.cluster.ready_apis().next().map(str::to_owned);
        return Some(Fault { via, ..fault.seen(seen).verdict(NodeVerdict::CutOff) }.into());
    }
    let (path, url) = kube.kubeconfigs.get_key_value(&*kube.layout.kubelet_kubeconfig)?;
    edges::to_api(node, "kubelet").or_else(|| unreachable(node, path, url)).map(State::from)
}

/// Returns the fault of a kubeconfig whose server the node cannot reach, although some API server is ready. This needs
/// no client on the host, but does not know the client's proxy.
fn unreachable(node: &Node<'_>, path: &str, url: &str) -> Option<Fault> {
    let cluster = node.host.cluster;
    let error =
        node.kube.facts.edges.unreachable.get(url).filter(|_| serving(cluster).next().is_some())?;
    node.kube.facts.edges.working_edges.iter().all(|it| it != path).then_some(())?;
    let target = cluster.wanted.nodes.iter().find(|it| it.address.as_deref() == Some(host_of(url)));
    let remedy = format!("check the load balancer, DNS record and firewall for {url}");
    let fault = Fault::new(format!("WHO cannot reach the API at {url}"), remedy)
        .seen([format!("the server in {path} is unreachable: {error}")]);
    Some(Fault { via: target.map(|it| it.host.clone()), ..fault })
}

/// A policy that denies the probe's ConfigMap is no fault: the leases then show whether writes succeed.
pub(super) fn admission(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    let mut writes =
        serving(cluster).filter_map(|kube| Some((kube.facts.api.write.as_ref()?, &*kube.facts)));
    let rank = |(write, _): &(&DryRun, &NodeFacts)| match write {
        DryRun::Admitted => 0,
        DryRun::Denied(_) => 1,
        DryRun::Failed(_) => 2,
        DryRun::Unanswered => 3,
    };
    let (write, facts) = writes.by_ref().min_by_key(rank)?;
    let error = match write {
        DryRun::Admitted => return None,
        DryRun::Denied(error) => stale_leases(cluster).next().and(Some(error))?,
        DryRun::Failed(error) => error,
        DryRun::Unanswered => {
            let hooks: Vec<String> = facts.api.webhooks.keys().cloned().collect();
            let hooks = (!hooks.is_empty())
                .then(|| format!("; it may wait for the webhook {}", listed(&hooks, "or")));
            return Some(State::NotChecked(format!(
                "a dry-run write timed out{}",
                hooks.unwrap_or_default()
            )));
        }
    };
    let fault = match webhook_in(facts, error) {
        Some((hook, object)) => Fault::new(
            format!("the webhook {hook} rejects writes"),
            Remedy::from("repair the webhook's server; or save its configuration, and delete it")
                .by(format!("kubectl delete {}", shell_word(object))),
        ),
        None => {
            Fault::new("the API server rejects writes", "fix the error with which the write failed")
        }
    };
    let suspects =
        cluster.ready_apis().map(|it| Suspect::named(it, Some(Pod::ApiServer), &["admission-"]));
    let fault = fault.seen([format!("a dry-run write failed: {error}")]);
    let suspects = suspects.filter(|_| webhook_in(facts, error).is_none()).collect();
    Some(Fault { fatal: true, suspects, ..fault }.into())
}

/// Returns the webhook that an error names, with its configuration.
pub(super) fn webhook_in<'a>(
    facts: &'a NodeFacts,
    error: &str,
) -> Option<(&'a String, &'a String)> {
    facts.api.webhooks.iter().find(|(hook, _)| error.contains(&format!("\"{hook}\"")))
}

fn is_lease(outage: &Outage) -> bool {
    [Pod::ControllerManager, Pod::Scheduler].iter().any(|pod| outage.name == pod.name())
}

fn stale_leases<'a>(cluster: &KubeView<'a>) -> impl Iterator<Item = &'a Outage> {
    cluster.outages().iter().filter(|outage| is_lease(outage))
}

pub(super) fn leases(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    let (first, mut fault) =
        (stale_leases(cluster).next()?, outages(stale_leases(cluster).collect())?);
    let pod = Pod::ALL.into_iter().find(|it| it.name() == first.name)?;
    fault.suspects = workloads::running(cluster, pod, &["--leader-elect"]);
    fault.remedy = workloads::read_log(cluster, pod, &fault.suspects).unwrap_or(fault.remedy);
    Some(Fault { fatal: true, ..fault }.into())
}

pub(super) fn node(node: &Node<'_>) -> Option<State> {
    let fault = match node.object {
        None if !node.host.cluster.lists_nodes() => {
            return Some(State::NotChecked(
                "no API server is available to report the node's state".to_owned(),
            ));
        }
        None => Fault::new(
            "WHO ARE running a kubelet, but not registered as a node",
            on_hosts("restart the kubelet, which registers the node; `recover-control-plane` then restores the control-plane label and taint", "systemctl restart kubelet"),
        )
        .seen([format!("the kubelet runs, but the API has no node `{}`", node.host.wanted?.node)])
        .verdict(NodeVerdict::NotJoined),
        Some(object) if object.ready == "True" => {
            let (heartbeat, started) =
                (node.kube.facts.evidence.heartbeat?, node.kube.facts.kubelet.started);
            started.is_none_or(|at| heartbeat < at).then_some(())?;
            Fault::new(
                "WHO ARE not known to be ready",
                on_hosts("read the kubelet's log", &super::unit_state::log("kubelet")),
            )
            .seen(["the kubelet has sent no heartbeat since its repair".to_owned()])
            .verdict(NodeVerdict::NotReady)
        }
        Some(object) => Fault::new(
            "WHO ARE not ready",
            on_hosts("read the kubelet's log", &super::unit_state::log("kubelet")),
        )
        .seen([not_ready(object)])
        .verdict(NodeVerdict::NotReady),
    };
    // Of the kubelet's errors, only those about its own node are relevant.
    let is_relevant = |error: &&String| {
        ["register node", "node status", "lease"].iter().any(|it| error.contains(it))
    };
    let error = node.kube.facts.pods.kubelet_errors.iter().rfind(is_relevant);
    let suspects = vec![Suspect::named(
        &node.host.name,
        None,
        &["registerNode", "nodeLeaseDuration", "nodeStatusUpdate"],
    )];
    Some(
        Fault { suspects, ..fault.seen(error.map(|error| format!("the kubelet logs: {error}"))) }
            .into(),
    )
}

/// A kubelet may not give its own Node a role, so one that has registered again lacks it.
pub(super) fn role(node: &Node<'_>) -> Option<State> {
    let is_marked =
        node.kube.tools.contains_key("kubeadm") && node.kube.api.is_some() && !node.kube.joining;
    let object = node.object.filter(|it| is_marked && !it.control_plane)?;
    let remedy = on_hosts("mark the node", "kubeadm init phase mark-control-plane");
    let seen = format!("node `{}` lacks the role of a control plane", object.name);
    let seen = Warning::ROLE.raise(&node.host.cluster.wanted.consent.acknowledged, &seen)?;
    node.host
        .wanted?
        .control_plane
        .then(|| Fault::new("WHO ARE not marked as a control plane", remedy).seen([seen]).into())
}

pub(super) fn addons(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    if let Some(why) = cluster.unchecked_components() {
        return Some(State::NotChecked(why));
    }
    outages(cluster.outages().iter().filter(|outage| !is_lease(outage)).collect()).map(State::from)
}

fn outages(outages: Vec<&Outage>) -> Option<Fault> {
    let more = outages.len().checked_sub(MOST_NAMED).filter(|more| *more > 0);
    let named = outages.into_iter().take(MOST_NAMED).map(|it| format!("{} {}", it.name, it.reason));
    let named: Vec<String> =
        named.chain(more.map(|more| format!("{more} more components do not work"))).collect();
    let remedy = "see why with `kubectl get pods --all-namespaces -o wide`";
    (!named.is_empty()).then(|| Fault::new(named.join("; "), remedy).seen(named))
}
