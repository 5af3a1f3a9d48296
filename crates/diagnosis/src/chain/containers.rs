//! Finds what keeps a running container runtime from starting containers. That is one cause for all pods of its host.

use super::finding::{Fault, Pod};
use super::known_errors::{self, missing_resolv_conf};
use super::pod_state::{not_started, runs};
use super::subject::Node;
use super::unit_state;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::facts::MISSING;
use rrecover_state::words::listed;

/// Returns the static pods that do not run, each with the kubelet's reason.
pub(super) fn unstarted<'a>(node: &Node<'a>) -> impl Iterator<Item = (Pod, &'a String)> {
    let (facts, down) = (&*node.kube.facts, Pod::ALL.map(|pod| (!runs(node, pod)).then_some(pod)));
    down.into_iter().flatten().filter_map(|pod| Some((pod, not_started(facts, pod.name())?)))
}

/// Returns the binaries that the runtime cannot start containers with, each with its damage. The probe may have missed
/// a setting or a directory, so one that it has not found counts only with further evidence.
pub(super) fn lost_helpers<'a>(node: &Node<'a>) -> Vec<(&'a String, &'a str)> {
    let (host, facts) = (node.host, &*node.kube.facts);
    let is_needed = |name: &str| {
        let mut of_peers = host.peers().flat_map(|it| &it.kube.facts.runtime.helpers);
        let is_proven =
            facts.cri.has_containers && node.object.is_some_and(|it| it.ready == "True");
        facts.pods.kubelet_errors.iter().any(|it| it.contains("Create") && it.contains(name))
            || host.record().is_some_and(|it| it.versions.contains_key(name))
            || (!is_proven && of_peers.any(|it| it != name && file_name(it) == name))
    };
    let damage = |path: &'a String| match facts.inputs.damaged.get(path) {
        Some(damage) => Some((path, damage.as_str())),
        None => (!path.contains('/') && is_needed(path)).then_some((path, MISSING)),
    };
    facts.runtime.helpers.iter().filter_map(damage).collect()
}

/// Returns the images whose lack is the host's fault: the sandbox image, and those of several pods at once. A single
/// one may be mistyped, and an upgrade has its own repair.
pub(super) fn missing_images(node: &Node<'_>) -> Vec<String> {
    let facts = &node.kube.facts;
    let image = |pod: Pod| {
        let own = &facts.manifests_of(pod.name()).next()?.image;
        let is_new = match node.last_ran(pod) {
            Some(last) => last.spec.image() != own,
            None => facts
                .pods
                .saved_manifests
                .iter()
                .any(|it| it.name == pod.name() && it.image != *own),
        };
        (!is_new && !runs(node, pod) && facts.cri.lacks_images.contains(own)).then(|| own.clone())
    };
    let mut all: Vec<String> = Pod::ALL.into_iter().filter_map(image).collect();
    if all.len() < 2 {
        all.clear();
    }
    facts.cri.lacks_sandbox_image.iter().cloned().chain(all).collect()
}

/// Returns the fault of a runtime that answers, but starts no container.
pub(super) fn fault(node: &Node<'_>, unit: &str) -> Option<Fault> {
    let summary = "the container runtime on WHO cannot start containers";
    let of_sandbox = |(_, error): &(Pod, &String)| {
        error.contains("CreatePodSandbox") && missing_resolv_conf(error).is_none()
    };
    let errors: Vec<_> = unstarted(node).filter(of_sandbox).map(|(_, error)| error).collect();
    let quote = errors.last().map(|error| format!("the kubelet logs: {error}"));
    if let Some((path, damage)) = lost_helpers(node).first() {
        let remedy = format!("install {} on WHO again", file_name(path));
        let fault = Fault::new(summary, remedy).seen([format!("{path} {damage}")]);
        return Some(Fault { independent: true, file: Some((*path).clone()), ..fault });
    }
    let images = missing_images(node);
    if !images.is_empty() {
        let remedy = "let WHO reach the registry, import the images there, or let a recovery take them from the backup: `--identity FILE`";
        let seen = format!("{unit} lacks {}, and pulling fails", listed(&images, "and"));
        return Some(Fault::new("images are missing on WHO", remedy).seen([seen]));
    }
    // The sandbox of a single pod may fail because of its manifest.
    let quote = quote.filter(|_| errors.len() > 1)?;
    Some(known_errors::fault(summary, &quote, &unit_state::log(unit)).seen([quote]))
}
