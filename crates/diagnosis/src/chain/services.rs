//! Checks the two systemd units that run the static pods: the container runtime and the kubelet.

use super::finding::{Fault, State, Suspect, on_hosts};
use super::subject::{Host, Node};
use super::unit_files::{self, WrongCommand};
use super::unit_state::{JUST_STARTED, log};
use super::{changes, containers, host, known_errors, own_state};
use crate::kube_view::NodeVerdict;
use rrecover_state::kube::facts::{EMPTY, MISSING, NodeFacts};
use rrecover_state::kube::service::Service;
use rrecover_state::status::Unit;

/// Parts of the kubelet's errors that blame the container runtime.
const OF_RUNTIME: [&str; 3] = ["CreatePodSandbox", "CreateContainerError", "RunContainerError"];
/// The default sockets of the container runtimes.
const SOCKETS: [&str; 3] =
    ["/run/containerd/containerd.sock", "/run/crio/crio.sock", "/run/cri-dockerd.sock"];

pub(super) fn runtime(node: &Node<'_>) -> Option<State> {
    let ((unit, state), facts) = (node.kube.runtime.as_ref()?, &node.kube.facts);
    let summary = "the container runtime is down on WHO";
    let of_pod = facts
        .pods
        .kubelet_errors
        .iter()
        .rfind(|it| OF_RUNTIME.iter().any(|part| it.contains(part)));
    let lost = of_pod.and_then(|_| lost_files(node.host, facts, (&facts.runtime, *state)).next());
    let fault = if *state != Unit::Active {
        let fault = down(node, summary, unit, *state, &facts.runtime);
        let of_database = own_state::of_runtime(node.host).filter(|_| !fault.independent);
        of_database.unwrap_or(fault).verdict(NodeVerdict::RuntimeDown)
    } else if let Some(fault) = own_state::of_runtime(node.host) {
        fault
    } else if let Some(socket) = unusual_socket(facts) {
        let remedy = "correct the kubelet's `containerRuntimeEndpoint` or `--container-runtime-endpoint` on WHO";
        let fault = Fault::new("the kubelet on WHO finds no container runtime", remedy)
            .seen([format!("{unit} runs, but the kubelet's socket {socket} does not exist")]);
        let suspects = vec![Suspect::named(&node.host.name, None, &["containerRuntimeEndpoint"])];
        return Some(with_changes(node, &facts.kubelet, Fault { suspects, ..fault }));
    } else if let Some(error) = &facts.cri.error {
        let fault = known_errors::fault(summary, error, &log(unit));
        fault.seen([format!("{unit} does not answer CRI requests: {error}")])
    } else if let Some((path, damage)) = lost {
        let summary = "the container runtime on WHO has lost its configuration";
        known_errors::damaged_file(summary, path, damage).seen(of_pod.cloned())
    } else if let Some(fault) = containers::fault(node, unit) {
        fault
    } else {
        // A ready node shows that the runtime answers the kubelet.
        let is_ready = node.object.is_some_and(|object| object.ready == "True");
        let why = format!("whether {unit} answers CRI requests, which takes crictl");
        return (facts.cri.unasked && !is_ready && node.kube.api.is_some())
            .then_some(State::NotChecked(why));
    };
    Some(with_changes(node, &facts.runtime, fault))
}

/// Returns the socket that the kubelet is given, if it is missing and is no runtime's default.
fn unusual_socket(facts: &NodeFacts) -> Option<&str> {
    let (dialed, _) = facts.cri.error.as_ref()?.split_once(": connect: no such file")?;
    let socket = dialed.rsplit_once("dial unix ")?.1;
    (!SOCKETS.contains(&socket.trim_start_matches("/var"))).then_some(socket)
}

pub(super) fn kubelet(node: &Node<'_>) -> Option<State> {
    let (kube, service) = (node.kube, &node.kube.facts.kubelet);
    let summary = "the kubelet is down on WHO";
    let fault = if kube.kubelet == Unit::Activating && !kube.is_node() && kube.manifests.is_empty()
    {
        // kubeadm's packages start a kubelet that exits until the host joins.
        host::not_a_node(node.host.wanted?).verdict(NodeVerdict::KubeletDown)
    } else if let Some(fault) =
        wrong_command(node).map(|it| it.fault()).or_else(|| unconfigured(node))
    {
        Fault {
            verdict: (kube.kubelet != Unit::Active).then_some(NodeVerdict::KubeletDown),
            ..fault
        }
    } else if let Some(fault) = own_state::fault(node.host, "kubelet").filter(|_| exits(node)) {
        fault.verdict(NodeVerdict::KubeletDown)
    } else if kube.kubelet != Unit::Active {
        let fault = down(node, summary, "kubelet", kube.kubelet, service);
        let repaired_by_start = kube.kubelet == Unit::Inactive && !fault.independent;
        Fault { repaired_by_start, ..fault.verdict(NodeVerdict::KubeletDown) }
    } else if is_in_crash_loop(node) {
        down(node, summary, "kubelet", Unit::Activating, service)
    } else {
        let (path, damage) =
            service.needs.iter().find_map(|it| kube.facts.inputs.damaged.get_key_value(it))?;
        known_errors::damaged_file("the kubelet on WHO needs a damaged file", path, damage)
    };
    let is_failing = kube.is_node() && (exits(node) || fault.file.is_some());
    let suspects = Vec::from_iter(is_failing.then(|| Suspect::failing(&node.host.name, None)));
    Some(with_changes(node, service, Fault { suspects, ..fault }))
}

/// Finds the file that starts the kubelet with a wrong command.
pub(super) fn wrong_command<'a>(node: &Node<'a>) -> Option<WrongCommand<'a>> {
    WrongCommand::find(node, unconfigured(node).is_some())
}

/// Whether the kubelet was started, and does not stay running.
pub(super) fn exits(node: &Node<'_>) -> bool {
    matches!(node.kube.kubelet, Unit::Activating | Unit::Failed) || is_in_crash_loop(node)
}

/// Whether a running kubelet was only just restarted after it had exited several times.
fn is_in_crash_loop(node: &Node<'_>) -> bool {
    let (facts, started) = (&node.kube.facts, node.kube.processes.get("kubelet"));
    let is_young = started.is_none_or(|at| facts.system.now - at < JUST_STARTED);
    is_young && facts.kubelet.restarts > 1 && facts.kubelet.exit.is_some()
}

/// Finds a kubelet that has lost kubeadm's flags. It then runs on its own, without static pods, or exits.
pub(super) fn unconfigured(node: &Node<'_>) -> Option<Fault> {
    let (kube, service) = (node.kube, &node.kube.facts.kubelet);
    let (kubeconfig, _) = kube.kubeconfigs.get_key_value(&*kube.layout.kubelet_kubeconfig)?;
    // A ready node shows that the kubelet gets its flags in some other way, for example from a wrapper script.
    let is_ready = kube.kubelet == Unit::Active
        && !is_in_crash_loop(node)
        && node.object.is_some_and(|it| it.ready == "True");
    let only_binary = matches!(&service.needs[..], [binary] if binary.ends_with("/kubelet"));
    (only_binary && !is_ready && kube.tools.contains_key("kubeadm")).then_some(())?;
    let drop_in = format!("{}.d/10-kubeadm.conf", service.reads.first()?);
    let remedy =
        "restore the kubelet's unit files on WHO, for example by reinstalling the package kubeadm";
    let seen = format!(
        "the kubelet is not given {kubeconfig} or its configuration; kubeadm sets both in {drop_in}"
    );
    Some(Fault {
        independent: true,
        ..Fault::new("the kubelet on WHO has lost its flags", remedy).seen([seen])
    })
}

/// Explains why a unit is not running.
pub(super) fn down(
    node: &Node<'_>,
    summary: &str,
    unit: &str,
    state: Unit,
    service: &Service,
) -> Fault {
    let exit = service.exit.as_ref().filter(|_| state != Unit::Inactive);
    let quote = exit.map(|exit| format!("{unit} exits at every start: {exit}"));
    let systemctl = |what, verb| {
        Fault::new(
            summary,
            on_hosts(&format!("{what} {unit} on WHO"), &format!("systemctl {verb} {unit}")),
        )
    };
    if service.enabled.starts_with("masked") {
        return masked(summary, unit, &node.kube.facts);
    }
    // An optional file is blamed only if the error is not known to have another cause.
    let known = quote.as_ref().map(|quote| known_errors::fault(summary, quote, ""));
    let is_blamed = |(path, _): &(&String, &String)| {
        service.needs.contains(path) || !known.as_ref().is_some_and(|it| it.independent)
    };
    if let Some((path, damage)) =
        lost_files(node.host, &node.kube.facts, (service, state)).find(is_blamed)
    {
        return known_errors::damaged_file(summary, path, damage).seen(quote);
    }
    if let Some(quote) = quote {
        return known_errors::fault(summary, &quote, &log(unit)).seen([quote]);
    }
    match (state, service.enabled.as_str()) {
        (Unit::Absent, _) => absent(summary, unit),
        (_, "disabled") => systemctl("enable and start", "enable --now")
            .seen([format!("{unit}.service is {}, and disabled", state.word())]),
        _ => systemctl("start", "start").seen([format!("{unit}.service is {}", state.word())]),
    }
}

pub(super) fn masked(summary: &str, unit: &str, facts: &NodeFacts) -> Fault {
    let file =
        facts.inputs.damaged.iter().find(|(path, _)| path.ends_with(&format!("/{unit}.service")));
    let because = file.map(|(path, damage)| format!(", because {path} {damage}"));
    let remedy = on_hosts(&format!("unmask {unit} on WHO"), &format!("systemctl unmask {unit}"));
    let fault = Fault::new(summary, remedy)
        .seen([format!("{unit}.service is masked{}", because.unwrap_or_default())]);
    Fault { independent: true, ..fault }
}

pub(super) fn absent(summary: &str, unit: &str) -> Fault {
    let fault = Fault::new(summary, format!("restore the unit file of {unit} on WHO"));
    Fault { independent: true, ..fault.seen([format!("{unit}.service does not exist")]) }
}

/// Returns the damaged files of a service, each with its damage. An optional file that is missing or empty counts only
/// if the unit was started, and its record, a peer or the backup shows that the file should have content.
pub(super) fn lost_files<'a>(
    host: &'a Host<'_>,
    facts: &'a NodeFacts,
    (service, state): (&'a Service, Unit),
) -> impl Iterator<Item = (&'a String, &'a String)> {
    let damaged =
        |paths: &'a [String]| paths.iter().filter_map(|it| facts.inputs.damaged.get_key_value(it));
    let counts = move |(path, damage): &(&String, &String)| {
        let is_expected = || state != Unit::Inactive && host.has_copy(path);
        !service.needs.contains(path) && (!is_absent(damage) || is_expected())
    };
    damaged(&service.needs).chain(damaged(&service.reads).filter(counts))
}

/// Whether this damage leaves a file without content, which is normal for an optional one.
pub(super) fn is_absent(damage: &str) -> bool {
    [MISSING, EMPTY].contains(&damage)
}

/// Adds what has recently changed about a service.
pub(super) fn with_changes(node: &Node<'_>, service: &Service, fault: Fault) -> State {
    let is_compared = service.exit.is_some() && node.host.record().is_none();
    let mut changes = if is_compared { unit_files::differences(node, service) } else { Vec::new() };
    changes.truncate(changes::MOST);
    changes.extend(changes::of_service(node.host, &node.kube.facts, service));
    Fault { changes, ..fault }.into()
}
