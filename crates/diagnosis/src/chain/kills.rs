//! Explains a static pod that was killed, and so has logged no error: by the kernel, or by the kubelet after a probe.

use super::finding::{Fault, Pod, State, Suspect, on_hosts};
use super::known_errors;
use super::pod_state::{runs, started};
use super::subject::Node;
use crate::etcd_view::EtcdView;
use rrecover_state::kube::own_state::Stops;
use rrecover_state::kube::service::{Exit, HOST_OUT_OF_MEMORY, KILLED};
use rrecover_state::status::Unit;
use rrecover_state::words::listed;

/// The setting of a memory limit, as `PodSpec::settings` names it.
const LIMIT: &str = "resources.limits.memory";
/// After how many seconds a process that works is expected to answer its probes.
const LISTENS: i64 = 20;

fn exit<'a>(node: &Node<'a>, pod: Pod) -> Option<&'a Exit> {
    node.kube.facts.pods.exits.get(pod.name())
}

/// Whether the pod is down, or has been restarted more than once. A single kill that it has recovered from is no fault.
fn suffers(node: &Node<'_>, pod: Pod) -> bool {
    node.kube.kubelet == Unit::Active
        && (!runs(node, pod) || node.kube.logs.get(pod.name()).is_some_and(|it| it.restarts > 1))
}

/// The host has the memory for its static pods.
pub(super) fn memory(node: &Node<'_>) -> Option<State> {
    let is_killed = |pod: &Pod| {
        !runs(node, *pod)
            && suffers(node, *pod)
            && exit(node, *pod).is_some_and(|it| it.has_status(HOST_OUT_OF_MEMORY))
    };
    let killed: Vec<_> =
        Pod::ALL.into_iter().filter(is_killed).map(|it| it.name().into()).collect();
    let seen = format!("the kernel has killed {} to free memory", listed(&killed, "and"));
    let fault = known_errors::fault("WHO ARE out of memory", HOST_OUT_OF_MEMORY, "");
    (!killed.is_empty()).then(|| fault.seen([seen]).into())
}

/// No static pod that works at the moment is killed again and again.
pub(super) fn repeated(node: &Node<'_>) -> Option<State> {
    let facts = &node.kube.facts;
    let is_doomed = |pod: &Pod| {
        let listens = started(node, *pod).is_some_and(|at| facts.system.now - at >= LISTENS);
        (listens && facts.pods.stops.get(pod.name()).is_some_and(|it| it.failure.is_some()))
            || (suffers(node, *pod) && exit(node, *pod).is_some_and(Exit::lacked_memory))
    };
    let pod = Pod::ALL.into_iter().filter(|pod| node.works(*pod)).find(is_doomed)?;
    let summary = format!("{} on WHO is killed again and again", pod.name());
    let fault = for_memory(node, pod, &summary)
        .or_else(|| Some(by_kubelet(node, pod, &summary, facts.pods.stops.get(pod.name())?)))?;
    Some(Fault { independent: false, ..fault }.into())
}

/// A static pod accepts the kubelet's probes. Otherwise it is killed every few minutes, and works in between.
pub(super) fn probes(node: &Node<'_>, pod: Pod) -> Option<State> {
    let (name, manifest) = (pod.name(), manifest(node, pod));
    let (refusal, anonymous) =
        (node.kube.facts.pods.refused_probes.get(name), anonymous(node, pod));
    refusal.or(anonymous.as_ref()).filter(|_| node.kube.kubelet == Unit::Active)?;
    let (remedy, settings): (_, &[&str]) = match anonymous {
        Some(_) => (
            format!(
                "remove `--anonymous-auth=false` from {manifest} on WHO, or give it `tcpSocket` probes"
            ),
            &["anonymous-auth"],
        ),
        None if refusal.is_some_and(|it| it.ends_with("401")) && allows_all(node, pod) => (
            format!(
                "set `--authorization-mode` in {manifest} on WHO: `AlwaysAllow`, the default, rejects anonymous probes"
            ),
            &["authorization-mode"],
        ),
        None => (
            format!("correct the probes in {manifest} on WHO"),
            &["Probe", "authentication-config"],
        ),
    };
    let refusal = refusal.map(|it| format!("the kubelet's probe of {name} fails: {it}"));
    let fault = Fault::new(
        format!("{name} on WHO refuses the kubelet's probes, and will be killed"),
        remedy,
    );
    let planes = node.host.cluster.hosts().iter().filter(|it| it.control_plane).count();
    let suspects = vec![Suspect::named(&node.host.name, Some(pod), settings)];
    Some(Fault { suspects, fatal: planes == 1, ..fault.seen(refusal).seen(anonymous) }.into())
}

/// Whether the pod is an API server that authorizes every request. It then turns anonymous authentication off.
fn allows_all(node: &Node<'_>, pod: Pod) -> bool {
    let flags = node.kube.facts.manifests_of(pod.name()).map(|it| &it.flags).next();
    flags
        .filter(|it| pod == Pod::ApiServer && !it.contains_key("authorization-config"))
        .is_some_and(|it| {
            it.get("authorization-mode").is_none_or(|mode| mode.contains("AlwaysAllow"))
        })
}

/// Returns the evidence that an API server refuses its probes because they have no credentials.
fn anonymous(node: &Node<'_>, pod: Pod) -> Option<String> {
    let manifest =
        node.kube.facts.manifests_of(pod.name()).next().filter(|_| pod == Pod::ApiServer)?;
    manifest.flags.get("anonymous-auth").filter(|it| *it == "false")?;
    let port = format!(":{}/", node.kube.layout.api_port);
    manifest.spec.as_ref()?.probes().find(|it| it.contains(&port))?;
    Some(
        "`--anonymous-auth=false` rejects the kubelet's probes, which have no credentials"
            .to_owned(),
    )
}

/// Returns the fault of a pod that does not work because it was killed.
pub(super) fn fault(node: &Node<'_>, pod: Pod, summary: &str) -> Option<Fault> {
    // An operator or a run may have stopped it once.
    let stops = node.kube.facts.pods.stops.get(pod.name());
    let stops = stops.filter(|it| it.count > 1 && (it.has_last || runs(node, pod)));
    for_memory(node, pod, summary).or_else(|| Some(by_kubelet(node, pod, summary, stops?)))
}

/// Returns the pod's memory limit as a setting, if that may be why the pod was killed.
pub(super) fn blamed_limit(node: &Node<'_>, pod: Pod) -> Option<String> {
    exit(node, pod).filter(|it| it.lacked_memory() && !it.has_status(HOST_OUT_OF_MEMORY))?;
    Some(format!("{LIMIT} {}", node.specs(pod).next()?.memory_limit()?))
}

/// Returns the pod's memory limit for the evidence of a kill for which no reason is on record. The runtime records an
/// exit only some time after it, so a pod that keeps restarting may have none.
pub(super) fn suspected_limit(node: &Node<'_>, pod: Pod) -> Option<String> {
    let restarts = node.kube.logs.get(pod.name()).is_some_and(|it| it.restarts > 0);
    exit(node, pod).map_or(restarts, |it| it.has_status(KILLED)).then_some(())?;
    Some(format!("it has a memory limit of {}", node.specs(pod).next()?.memory_limit()?))
}

fn manifest<'a>(node: &Node<'a>, pod: Pod) -> &'a str {
    node.kube.facts.manifests_of(pod.name()).next().map_or("its manifest", |it| &it.path)
}

fn for_memory(node: &Node<'_>, pod: Pod, summary: &str) -> Option<Fault> {
    let exit = exit(node, pod).filter(|it| it.lacked_memory())?;
    let seen = format!("{} exited: {exit}", pod.name());
    let fault = known_errors::fault(summary, &exit.to_string(), "").seen([seen]);
    let Some(limit) = blamed_limit(node, pod) else { return Some(fault) };
    let manifest = manifest(node, pod);
    let remedy = format!("raise or remove `{LIMIT}` in {manifest} on WHO").into();
    let suspects = vec![Suspect::named(&node.host.name, Some(pod), &[LIMIT])];
    Some(Fault { remedy, suspects, ..fault.seen([format!("{manifest} has `{limit}`")]) })
}

fn by_kubelet(node: &Node<'_>, pod: Pod, summary: &str, stops: &Stops) -> Fault {
    let (name, manifest) = (pod.name(), manifest(node, pod));
    let times =
        if stops.count > 1 { format!(" {} times in a row", stops.count) } else { String::new() };
    let mut seen = vec![format!(
        "{name} was stopped{times}, as the kubelet does when a liveness or startup probe fails"
    )];
    let url = node.specs(pod).next().and_then(|it| it.probes().next());
    // Every probe of a process that does not run fails.
    seen.extend(match (stops.failure.as_ref().filter(|_| runs(node, pod)), &stops.logged) {
        (Some(failure), _) => Some(failure.clone()),
        (None, Some(logged)) => Some(format!("the kubelet logs: {logged}")),
        (None, None) => url.map(|url| format!("the kubelet probes {url}")),
    });
    let what =
        format!("correct the probes in {manifest} on WHO, or find out why {name} fails them");
    let remedy = on_hosts(&what, &super::pod_state::log(&node.kube.layout.pod_log_dir, pod));
    // The probes of the other pods fail without etcd, and those of etcd without quorum.
    let has_peers = |(view, _): (&EtcdView<'_>, _)| view.quorum.present || view.quorum.voters == 1;
    let independent =
        pod == Pod::Etcd && node.host.etcd.is_some_and(has_peers) && probes(node, pod).is_none();
    // A probe also fails if the process listens elsewhere.
    let settings = &["Probe", "bind-address", "secure-port", "listen-metrics-urls", "limits.cpu"];
    let is_certain = stops.failure.is_some() || stops.count > 1;
    let suspects =
        Vec::from_iter(is_certain.then(|| Suspect::named(&node.host.name, Some(pod), settings)));
    Fault { suspects, independent, ..Fault::new(summary, remedy).seen(seen) }
}
