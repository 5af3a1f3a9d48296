//! Checks the two systemd units that run the static pods: the container runtime and the kubelet.

use super::super::kube::facts::Service;
use super::super::kube_view::NodeVerdict;
use super::super::status::Unit;
use super::finding::{Fault, State, on_hosts};
use super::{Node, changes, host, known_errors};

/// A kubelet that is younger than this, in seconds, has not yet shown that it survives its start.
const JUST_STARTED: i64 = 5;

pub(super) fn runtime(node: &Node<'_>) -> Option<State> {
    let ((unit, state), facts) = (node.kube.runtime.as_ref()?, &node.kube.facts);
    let summary = "the container runtime is down on WHO";
    let fault = if *state == Unit::Active {
        let error = facts.cri_error.as_ref()?;
        let fault = known_errors::fault(summary, error, &log(unit));
        fault.seen([format!("{unit} does not answer CRI requests: {error}")])
    } else {
        down(node, summary, unit, *state, &facts.runtime).verdict(NodeVerdict::RuntimeDown)
    };
    Some(with_changes(node, &facts.runtime, fault))
}

pub(super) fn kubelet(node: &Node<'_>) -> Option<State> {
    let (kube, service) = (node.kube, &node.kube.facts.kubelet);
    let summary = "the kubelet is down on WHO";
    let is_young =
        kube.processes.get("kubelet").is_none_or(|at| kube.facts.now - at < JUST_STARTED);
    let fault = if kube.kubelet == Unit::Activating && !kube.is_node() && kube.manifests.is_empty()
    {
        // kubeadm's packages start a kubelet that exits until the host joins.
        host::not_a_node(node.host.wanted?).verdict(NodeVerdict::KubeletDown)
    } else if let Some(fault) = unconfigured(node) {
        Fault {
            verdict: (kube.kubelet != Unit::Active).then_some(NodeVerdict::KubeletDown),
            ..fault
        }
    } else if kube.kubelet != Unit::Active {
        let fault = down(node, summary, "kubelet", kube.kubelet, service);
        let repaired_by_start = kube.kubelet == Unit::Inactive && !fault.independent;
        Fault { repaired_by_start, ..fault.verdict(NodeVerdict::KubeletDown) }
    } else if is_young && service.restarts > 1 && service.exit.is_some() {
        down(node, summary, "kubelet", Unit::Activating, service)
    } else {
        damaged(node, "the kubelet on WHO needs a damaged file", service)?
    };
    Some(with_changes(node, service, fault))
}

/// Finds a kubelet that has lost kubeadm's flags. It then runs on its own, without static pods, or exits.
fn unconfigured(node: &Node<'_>) -> Option<Fault> {
    let (kube, service) = (node.kube, &node.kube.facts.kubelet);
    let kubeconfig = kube.kubeconfigs.keys().find(|path| path.ends_with("/kubelet.conf"))?;
    // A ready node shows that the kubelet gets its flags in some other way, for example from a wrapper script.
    let is_ready = node.object.is_some_and(|object| object.ready == "True");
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
fn down(node: &Node<'_>, summary: &str, unit: &str, state: Unit, service: &Service) -> Fault {
    let exit = service.exit.as_ref().filter(|_| state != Unit::Inactive);
    let quote = exit.map(|exit| format!("{unit} exits at every start: {exit}"));
    let systemctl = |what, verb| {
        Fault::new(
            summary,
            on_hosts(&format!("{what} {unit} on WHO"), &format!("systemctl {verb} {unit}")),
        )
    };
    if service.enabled.starts_with("masked") {
        let fault = systemctl("unmask", "unmask").seen([format!("{unit}.service is masked")]);
        return Fault { independent: true, ..fault };
    }
    if let Some(fault) = damaged(node, summary, service) {
        return fault.seen(quote);
    }
    if let Some(quote) = quote {
        return known_errors::fault(summary, &quote, &log(unit)).seen([quote]);
    }
    match (state, service.enabled.as_str()) {
        (Unit::Absent, _) => Fault::new(summary, format!("restore the unit file of {unit} on WHO"))
            .seen([format!("{unit}.service does not exist")]),
        (_, "disabled") => systemctl("enable and start", "enable --now")
            .seen([format!("{unit}.service is {}, and disabled", state.word())]),
        _ => systemctl("start", "start").seen([format!("{unit}.service is {}", state.word())]),
    }
}

fn damaged(node: &Node<'_>, summary: &str, service: &Service) -> Option<Fault> {
    let (path, damage) =
        service.needs.iter().find_map(|path| node.kube.facts.damaged.get_key_value(path))?;
    Some(known_errors::damaged_file(summary, path, damage))
}

fn with_changes(node: &Node<'_>, service: &Service, fault: Fault) -> State {
    let files: Vec<String> = service.needs.iter().chain(&service.reads).cloned().collect();
    Fault { changes: changes::on_host(&node.kube.facts, &files), ..fault }.into()
}

pub(super) fn log(unit: &str) -> String {
    format!("journalctl -u {unit} -n 50 --no-pager")
}
