//! Finds outages of the cluster components that applications depend on, in the objects that a probe has listed.

use super::objects::{
    COMPONENTS, DAEMON_SETS, DEPLOYMENTS, Objects, each, full_name, readiness, seconds, text,
};
use rrecover_state::kube::status::{Components, NodeView, Outage};
use serde_json::Value;

/// A DaemonSet of the system, or the cluster's DNS, that lacks ready pods.
struct Short {
    kind: &'static str,
    name: String,
    /// The numbers of wanted and of ready pods.
    counts: (usize, usize),
    /// The API path of its pods; `None` if it selects them only by expressions.
    pods: Option<String>,
}

/// One pod of a DaemonSet or Deployment. Pods are listed only for workloads that have too few ready pods.
struct Pod<'a> {
    /// The pod's node. Empty while the pod is unscheduled, unless the pod's affinity pins it to one node.
    node: &'a str,
    ready: bool,
    since: Option<i64>,
}

/// Returns the API paths of the pods that [`read`] needs besides the lists of the first request.
pub(super) fn pod_lists(objects: &Objects) -> Vec<String> {
    let [sets, deployments] =
        [DAEMON_SETS, DEPLOYMENTS].map(|path| objects.list(path).unwrap_or_default());
    workloads(sets, deployments).filter_map(|it| short(it)?.pods).collect()
}

/// Judges the components; `None` if the probe has not asked for them. `unlisted` says why a list is missing, and `now` is
/// the host's time in seconds since 1970.
pub(super) fn read(
    objects: &Objects,
    unlisted: Option<String>,
    nodes: Option<&[NodeView]>,
    now: i64,
) -> Option<Components> {
    let unchecked =
        |reason: &str| Components { unchecked: Some(reason.to_owned()), ..Components::default() };
    if let Some(reason) = unlisted {
        return Some(unchecked(&reason));
    }
    objects.has(DAEMON_SETS).then_some(())?;
    let (
        [Some(sets), Some(services), Some(deployments), Some(leases), Some(kubeadm), Some(proxy)],
        Some(nodes),
    ) = (COMPONENTS.map(|path| objects.list(path)), nodes)
    else {
        return Some(unchecked("an answer of the API server is not a list of objects"));
    };
    let mut outages = Vec::new();
    for Short { kind, name, counts, pods } in workloads(sets, deployments).filter_map(short) {
        let pods = pods.and_then(|path| objects.list(&path)).unwrap_or_default();
        outages.extend(workload(
            kind,
            &name,
            counts,
            &pods.iter().map(pod).collect::<Vec<_>>(),
            nodes,
        ));
    }
    outages.extend(services.iter().filter_map(unavailable));
    outages.extend(leases.iter().filter_map(|lease| expired(lease, now)));
    let api_clients = workloads(sets, deployments)
        .flat_map(servers_of)
        .chain(proxy.iter().flat_map(servers_of_proxy))
        .collect();
    Some(Components {
        bare: deployments.is_empty() && kubeadm.is_empty(),
        outages,
        api_clients,
        unchecked: None,
    })
}

/// Pairs each workload with its kind, which the items of a list lack.
fn workloads<'a>(
    sets: &'a [Value],
    deployments: &'a [Value],
) -> impl Iterator<Item = (&'static str, &'a Value)> {
    sets.iter().map(|it| ("DaemonSet", it)).chain(deployments.iter().map(|it| ("Deployment", it)))
}

fn short((kind, object): (&'static str, &Value)) -> Option<Short> {
    let count = |pointer| {
        object.pointer(pointer).and_then(|it| usize::try_from(it.as_u64()?).ok()).unwrap_or(0)
    };
    let namespace = text(object, "/metadata/namespace");
    let (matters, counts) = if kind == "DaemonSet" {
        let on_host = object["spec"]["template"]["spec"]["hostNetwork"] == true;
        (
            on_host || namespace == "kube-system",
            (count("/status/desiredNumberScheduled"), count("/status/numberReady")),
        )
    } else {
        (
            text(object, "/metadata/labels/k8s-app") == "kube-dns",
            (count("/spec/replicas").max(1), count("/status/readyReplicas")),
        )
    };
    let pods = object["spec"]["selector"]["matchLabels"].as_object().map(|labels| {
        let labels: Vec<_> =
            labels.iter().map(|(key, value)| format!("{key}={}", text(value, ""))).collect();
        format!(
            "/api/v1/namespaces/{namespace}/pods?pretty=true&labelSelector={}",
            labels.join(",")
        )
    });
    (matters && counts.1 < counts.0).then(|| Short { kind, name: full_name(object), counts, pods })
}

fn unavailable(service: &Value) -> Option<Outage> {
    let condition = each(service, "/status/conditions").find(|it| it["status"] != "True")?;
    Some(Outage {
        name: format!("APIService {}", text(service, "/metadata/name")),
        reason: format!("is not available: {}", text(condition, "/message").replace('\n', " ")),
        since: seconds(text(condition, "/lastTransitionTime")),
    })
}

/// Returns the outage of a scheduler or controller manager whose lease has expired. `now` is in seconds since 1970.
fn expired(lease: &Value, now: i64) -> Option<Outage> {
    let name = text(lease, "/metadata/name");
    ["kube-scheduler", "kube-controller-manager"].contains(&name).then_some(())?;
    let held =
        seconds(text(lease, "/spec/renewTime")).zip(lease["spec"]["leaseDurationSeconds"].as_i64());
    // Allows twice the lease duration, because host clocks differ.
    held.is_none_or(|(renewed, duration)| renewed + 2 * duration < now).then(|| Outage {
        name: name.to_owned(),
        reason: "does not renew its lease".to_owned(),
        since: None,
    })
}

/// Returns the API servers that a workload's containers name, each with the workload.
fn servers_of((kind, object): (&str, &Value)) -> Vec<(String, String)> {
    let variables = each(object, "/spec/template/spec/containers").flat_map(|it| each(it, "/env"));
    let servers = variables
        .filter(|it| it["name"] == "KUBERNETES_SERVICE_HOST")
        .filter_map(|it| it["value"].as_str());
    servers.map(|server| (format!("{kind} {}", full_name(object)), server.to_owned())).collect()
}

/// The same for kube-proxy's ConfigMap.
fn servers_of_proxy(map: &Value) -> Vec<(String, String)> {
    let lines =
        map["data"].as_object().into_iter().flatten().flat_map(|(_, file)| text(file, "").lines());
    let servers = lines.filter_map(|line| line.split_once(" server: "));
    servers
        .map(|(_, url)| (format!("ConfigMap {}", full_name(map)), url.trim().to_owned()))
        .collect()
}

fn pod(object: &Value) -> Pod<'_> {
    const PINNED: &str = "/spec/affinity/nodeAffinity/requiredDuringSchedulingIgnoredDuringExecution/nodeSelectorTerms/0/matchFields/0/values/0";
    // Until a DaemonSet's pod is scheduled, only its affinity names its node, and it has no condition `Ready`.
    let (node, since) = match (text(object, "/spec/nodeName"), text(object, PINNED)) {
        ("", node) if !node.is_empty() => (node, text(object, "/metadata/creationTimestamp")),
        (node, _) => (node, text(readiness(object), "/lastTransitionTime")),
    };
    Pod { node, ready: readiness(object)["status"] == "True", since: seconds(since) }
}

/// Returns a workload's outages. Ignores pods on NotReady nodes, because the node is reported instead. A Deployment
/// needs only one ready replica, because the other replicas may be waiting for a free node.
fn workload(
    kind: &str,
    name: &str,
    (wanted, ready): (usize, usize),
    pods: &[Pod<'_>],
    nodes: &[NodeView],
) -> Vec<Outage> {
    let on_ready_node =
        |pod: &&Pod<'_>| nodes.iter().any(|it| it.name == pod.node && it.ready == "True");
    let unready = pods.iter().filter(|pod| !pod.ready).filter(on_ready_node);
    let unready = unready.map(|pod| Outage {
        name: format!("{kind} {name} on {}", pod.node),
        reason: "is not ready".to_owned(),
        since: pod.since,
    });
    let mut outages: Vec<Outage> = unready.collect();
    let lacks_pods = kind == "DaemonSet" && pods.len() < wanted;
    // A workload with no ready pod counts as one outage, not one per node. Adding a node thus adds no outage.
    let nowhere = ready == 0 && (kind != "DaemonSet" || !outages.is_empty());
    if nowhere || outages.is_empty() && lacks_pods {
        // The start of the outage is unknown if any pod is unscheduled, or is terminating but still ready.
        let times: Option<Vec<i64>> =
            pods.iter().map(|pod| pod.since.filter(|_| !pod.ready)).collect();
        let since = times.into_iter().flatten().max();
        let reason = format!("has {ready} of {wanted} pods ready");
        outages = vec![Outage { name: format!("{kind} {name}"), reason, since }];
    }
    outages
}

#[cfg(test)]
mod tests;
