//! Checks that a new workload would run: controllers act on it, the scheduler finds it a node, and that starts it.

use super::finding::{Fault, Pod, State, Suspect, Suspicion, on_hosts};
use super::pod_state::{log, started};
use super::subject::Node;
use super::{changes, unit_state};
use crate::etcd_view::EtcdView;
use crate::kube_view::KubeView;
use crate::remedy::Remedy;
use rrecover_state::kube::activity::{Awaited, Canary, Waiting};
use rrecover_state::kube::last_ran::PodSpec;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::status::{FileSystem, KubeHost, NodeView};
use rrecover_state::warning::Warning;
use rrecover_state::words::listed;

/// The controllers that nearly every cluster needs, each with its two names. No Deployment gets a pod without the first two.
const CONTROLLERS: [(&str, &str); 9] = [
    ("deployment-controller", "deployment"),
    ("replicaset-controller", "replicaset"),
    ("daemonset-controller", "daemonset"),
    ("statefulset-controller", "statefulset"),
    ("job-controller", "job"),
    ("serviceaccount-controller", "serviceaccount"),
    ("endpointslice-controller", "endpointslice"),
    ("garbage-collector-controller", "garbagecollector"),
    ("node-lifecycle-controller", "nodelifecycle"),
];
/// After how many seconds a controller has taken over its lease, and has read the cluster's objects.
const CAUGHT_UP: i64 = 45;
/// The most nodes that the evidence lists.
const MOST_LISTED: usize = 3;
/// Each condition, with the start of its signals' names and the kubelet's default thresholds.
const SIGNALS: [(&str, &[&str], &str); 3] = [
    ("DiskPressure", &["nodefs", "imagefs"], "nodefs.available<10%, imagefs.available<15%"),
    ("MemoryPressure", &["memory"], "memory.available<100Mi"),
    ("PIDPressure", &["pid"], ""),
];

/// Returns the value of `--controllers`, and the controllers that it leaves out.
fn left_out(manifest: &PodManifest) -> Option<(String, Vec<String>)> {
    // The values of a repeated flag add up.
    let words = manifest.spec.iter().flat_map(PodSpec::command);
    let all: Vec<_> =
        words.filter_map(|it| Some(it.strip_prefix("--controllers=")?.to_owned())).collect();
    let value =
        if all.is_empty() { manifest.flags.get("controllers")?.clone() } else { all.join(",") };
    let items = || value.split(',').map(|it| it.trim_matches([' ', '"', '\'']));
    let is_off = |(name, alias): &&(&str, &str)| {
        let named = items().find(|it| [*name, *alias].contains(&it.trim_start_matches('-')));
        named.map_or_else(|| items().all(|it| it != "*"), |it| it.starts_with('-'))
    };
    let off: Vec<_> = CONTROLLERS.iter().filter(is_off).map(|it| it.0.to_owned()).collect();
    (!off.is_empty() && !value.contains("$(")).then_some((value, off))
}

/// The controller manager is configured to run the controllers that pods need.
pub(super) fn enabled(node: &Node<'_>) -> Option<State> {
    let (cluster, pod) = (node.host.cluster, Pod::ControllerManager);
    let (value, off) = left_out(node.kube.facts.manifests_of(pod.name()).next()?)?;
    let seen = format!("`--controllers={value}` leaves out {}", listed(&off, "and"));
    let seen = Warning::DISABLED_CONTROLLER.raise(&cluster.wanted.consent.acknowledged, &seen)?;
    let hosts = cluster.status.hosts.values().filter_map(|it| it.kube());
    let mut managers = hosts.flat_map(|it| it.facts.manifests_of(pod.name()));
    let stops_pods = |name: &String| CONTROLLERS[..2].iter().any(|it| it.0 == name);
    let summary = format!("the controller manager on WHO does not run {}", off[0]);
    let fault =
        Fault::new(summary, "correct the controller manager's `--controllers` on WHO").seen([seen]);
    Some(State::from(Fault {
        fatal: managers.all(|it| left_out(it).is_some_and(|it| it.1.iter().any(stops_pods))),
        suspects: vec![Suspect::named(&node.host.name, Some(pod), &["--controllers"])],
        ..fault
    }))
}

/// Returns the control planes on which a pod runs, as suspects that have survived an edit.
pub(super) fn running(
    cluster: &KubeView<'_>,
    pod: Pod,
    settings: &'static [&'static str],
) -> Vec<Suspect> {
    let suspect = |(host, kube): (&String, &KubeHost)| {
        let age = kube.facts.system.now - kube.processes.get(pod.process())?;
        let suspicion = if age < CAUGHT_UP { Suspicion::Named } else { Suspicion::Survived };
        Some(Suspect { suspicion, ..Suspect::named(host, Some(pod), settings) })
    };
    cluster.status.hosts.iter().filter_map(|(host, it)| suspect((host, it.kube()?))).collect()
}

/// Returns the advice to read the log of a pod on the hosts of its suspects.
pub(super) fn read_log(cluster: &KubeView<'_>, pod: Pod, suspects: &[Suspect]) -> Option<Remedy> {
    let kube = cluster.status.hosts.get(&suspects.first()?.host)?.kube()?;
    kube.facts.manifests_of(pod.name()).next()?;
    let hosts = suspects.iter().map(|it| &*it.host).collect::<Vec<_>>().join(",");
    let command = format!("rrecover exec -b {hosts} -- {}", log(&kube.layout.pod_log_dir, pod));
    Some(Remedy::from(format!("read the log of {}", pod.name())).by(command))
}

/// Returns the fault of a controller manager or scheduler that has left an object waiting.
fn idle(cluster: &KubeView<'_>, waiting: &Waiting) -> Fault {
    let (pod, summary, settings): (_, _, &[&str]) = match waiting.awaited {
        Awaited::Controller => (
            Pod::ControllerManager,
            "no controller acts on new workloads",
            &["--controllers", "--concurrent-"],
        ),
        _ => (Pod::Scheduler, "new pods are not scheduled", &["--config"]),
    };
    let mut suspects = running(cluster, pod, settings);
    let remedy = read_log(cluster, pod, &suspects)
        .unwrap_or_else(|| format!("find out why {} does not act", pod.name()).into());
    // Each controller logs in with a token, and needs its API group.
    let of_server = |host: &str| {
        let settings = &["--service-account-", "--api-audiences", "--runtime-config"];
        changes::edited(cluster.status.hosts.get(host)?.kube()?, host, Pod::ApiServer, settings)
    };
    suspects.splice(
        ..0,
        cluster.ready_apis().filter(|_| pod == Pod::ControllerManager).filter_map(of_server),
    );
    Fault { fatal: true, suspects, ..Fault::new(summary, remedy).seen([waiting.describe()]) }
}

/// No object waits for its controller, or for the scheduler.
pub(super) fn handled(cluster: &KubeView<'_>, awaited: Awaited) -> Option<State> {
    Some(idle(cluster, cluster.waiting().iter().find(|it| it.awaited == awaited)?).into())
}

/// The kubelet's limit leaves room for the static pods, and on a worker for one more.
pub(super) fn capacity(node: &Node<'_>) -> Option<State> {
    let pods = &node.kube.facts.pods;
    let own = pods.manifests.iter().filter(|it| it.error.is_none()).count();
    let needed = own + usize::from(node.host.wanted?.worker);
    let limit = pods.max_pods.filter(|it| (1..needed).contains(it))?;
    let fault = Fault::new(
        "the kubelet on WHO has no room for pods",
        "raise the kubelet's `maxPods` on WHO",
    )
    .seen([format!("the kubelet's `maxPods` is {limit}, and the host has {own} static pods")]);
    Some(
        Fault { suspects: vec![Suspect::named(&node.host.name, None, &["maxPods"])], ..fault }
            .into(),
    )
}

/// A ready node has no condition under which it evicts its pods, or gets no new ones.
pub(super) fn pressure(node: &Node<'_>) -> Option<State> {
    let object = node.object.filter(|it| it.ready == "True")?;
    let (condition, configured) = (object.pressures.first()?, &node.kube.facts.pods.eviction);
    let mut seen = vec![format!("node `{}` has {}", object.name, listed(&object.pressures, "and"))];
    let Some((_, signals, defaults)) = SIGNALS.iter().find(|it| it.0 == condition) else {
        let remedy = "see why the pod network is not set up: `kubectl describe node NODES`";
        return Some(Fault::new("WHO ARE without a pod network", remedy).seen(seen).into());
    };
    let own: Vec<_> = configured
        .iter()
        .filter(|(name, _)| signals.iter().any(|it| name.starts_with(it)))
        .collect();
    let thresholds = own.iter().map(|(name, value)| format!("{name}<{value}")).collect::<Vec<_>>();
    let thresholds =
        if configured.is_empty() { (*defaults).to_owned() } else { thresholds.join(", ") };
    let used =
        |it: &FileSystem| 100 - (it.free_bytes.saturating_mul(100) / it.size_bytes.max(1)).min(100);
    let fullest = node.kube.disks.iter().filter(|_| condition == SIGNALS[0].0);
    let fullest = fullest.max_by_key(|it| used(it).max(it.inodes_used_percent.unwrap_or(0).into()));
    seen.extend(fullest.map(|it| {
        let inodes =
            it.inodes_used_percent.map_or_default(|it| format!(", with {it} % of its inodes"));
        format!("the file system at {} is {} % full{inodes}", it.mount, used(it))
    }));
    seen.extend(
        (!thresholds.is_empty()).then(|| format!("the kubelet evicts pods at {thresholds}")),
    );
    let remedy = match fullest {
        Some(disk) => format!("free up space in {} on WHO", disk.mount),
        None => {
            format!("free up {} on WHO", if signals[0] == "pid" { "process IDs" } else { "memory" })
        }
    };
    let has_excess = own.iter().any(|it| is_excessive(it.1));
    let suspects = Vec::from_iter(
        has_excess.then(|| Suspect::named(&node.host.name, None, &["evictionHard"])),
    );
    let summary = format!("WHO ARE evicting pods because of {condition}");
    Some(Fault { suspects, ..Fault::new(summary, remedy).seen(seen) }.into())
}

/// Whether an eviction threshold is far above what sites use, and so more likely at fault than the node.
fn is_excessive(threshold: &str) -> bool {
    let (number, unit) =
        threshold.split_at(threshold.find(|it: char| it.is_alphabetic() || it == '%').unwrap_or(0));
    let least =
        [("%", 30.0), ("G", 32.0), ("T", 0.0)].into_iter().find(|it| unit.starts_with(it.0));
    number.parse::<f64>().ok().zip(least).is_some_and(|(number, least)| number >= least.1)
}

fn unstarted<'a>(cluster: &KubeView<'a>, node: &NodeView) -> Option<&'a Waiting> {
    let has_started = matches!(&cluster.status.canary, Some(Canary::Ran(on)) if *on == node.name);
    cluster.waiting().iter().find(|it| it.node.as_ref() == Some(&node.name) && !has_started)
}

/// The node starts the pods that it is given.
pub(super) fn starting(node: &Node<'_>) -> Option<State> {
    let waiting = unstarted(node.host.cluster, node.object?)?;
    let unit = node.kube.facts.server.as_ref().map_or("kubelet", |it| &it.unit);
    let remedy = if waiting.message.as_ref().is_some_and(|it| it.contains("network")) {
        "repair the network plugin on WHO: `kubectl get pods --all-namespaces -o wide` shows its pods".into()
    } else {
        on_hosts(&format!("read the log of {unit} on WHO"), &unit_state::log(unit))
    };
    let is_young =
        started(node, Pod::ApiServer).is_some_and(|at| node.kube.facts.system.now - at < CAUGHT_UP);
    let suspicion =
        if is_young || waiting.message.is_some() { Suspicion::Named } else { Suspicion::Survived };
    let suspects = vec![Suspect { suspicion, ..Suspect::named(&node.host.name, None, &[]) }];
    Some(
        Fault {
            suspects,
            ..Fault::new("new pods do not start on WHO", remedy).seen([waiting.describe()])
        }
        .into(),
    )
}

/// Of the ready nodes that are meant for pods, one takes them. Taints may be the site's, so they count only if a pod waits.
pub(super) fn room(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    let excluded = cluster.waiting().iter().find(|it| it.awaited == Awaited::Node);
    // The reason, and whether it may be the operator's decision.
    let obstacle = |node: &NodeView| {
        let name = &node.name;
        (node.pressures.first().map(|it| (format!("{name} has {it}"), false)))
            .or_else(|| Some((unstarted(cluster, node)?.describe(), false)))
            .or_else(|| node.unschedulable.then(|| (format!("{name} is cordoned"), true)))
            .or_else(|| {
                excluded
                    .and(node.taints.first())
                    .map(|it| (format!("{name} has the taint {it}"), true))
            })
    };
    let workers = cluster.nodes().iter().filter(|it| it.ready == "True" && !it.tainted);
    let (seen, is_chosen): (Vec<_>, Vec<_>) =
        workers.map(obstacle).collect::<Option<Vec<_>>>()?.into_iter().unzip();
    let fatal = !is_chosen.into_iter().max()?;
    let remedy = "`kubectl describe nodes` shows their conditions and taints; `kubectl uncordon` and `kubectl taint` change them";
    let fault =
        Fault::new("no node takes new pods", remedy).seen(seen.into_iter().take(MOST_LISTED));
    Some(Fault { fatal, ..fault }.into())
}

/// The pod of the canary ran, if there was one.
pub(super) fn canary(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    let waiting = match cluster.status.canary.as_ref()? {
        Canary::Ran(_) => return None,
        Canary::NotChecked(why) => return Some(State::NotChecked(format!("the canary: {why}"))),
        Canary::Failed(waiting) => waiting,
    };
    let remedy = "see why with `kubectl get events --namespace default`";
    Some(State::from(match waiting.awaited {
        Awaited::Controller | Awaited::Scheduler if waiting.message.is_none() => {
            idle(cluster, waiting)
        }
        _ => Fault {
            fatal: true,
            ..Fault::new("a new pod does not run", remedy).seen([waiting.describe()])
        },
    }))
}

/// The API servers keep up with their requests.
pub(super) fn load(cluster: &KubeView<'_>, _: &EtcdView<'_>) -> Option<State> {
    let mut all =
        cluster.ready_apis().filter_map(|it| Some((it, &cluster.api(it)?.activity.overloaded)));
    let (host, levels) = all.find(|it| !it.1.is_empty())?;
    let remedy = "`kubectl get --raw /debug/api_priority_and_fairness/dump_requests` shows whose requests wait";
    let fault = Fault::new(format!("the API server on {host} is overloaded"), remedy);
    let suspects = vec![Suspect::named(host, Some(Pod::ApiServer), &["requests-inflight"])];
    Some(
        Fault { suspects, ..fault.seen(levels.iter().map(|it| format!("on {host}, {it}"))) }.into(),
    )
}
