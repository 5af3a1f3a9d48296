//! Plans to bring back a static pod's manifest: one that is lost, damaged, moved away, or has a rival.

use super::super::finding::Pod;
use super::super::reference::Origin;
use super::candidates::{best, writing};
use super::files;
use crate::chain::subject::Node;
use rrecover_state::kube::last_ran::{PodSpec, damaged};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::layout::parent;
use rrecover_state::repair::{HostRepair, RepairAction};

/// Returns the repair of a pod that no valid manifest defines.
pub(super) fn restored(node: &Node<'_>, pod: Pod) -> Option<HostRepair> {
    let (host, path) = (node.host, node.manifest_path(pod)?);
    if let Some(from) = parked(node, pod).map(|it| it.path.clone()) {
        let what = format!("move {from} back to {path}");
        return Some(HostRepair::new(
            &host.name,
            what,
            RepairAction::UseManifest { path, from, aside: Vec::new() },
        ));
    }
    best(host, as_it_last_ran(node, pod, &path).into_iter().chain(files::candidates(host, &path)))
}

/// Returns the repair that writes what the pod last ran. A text with the same settings is preferred to a generated
/// one, because it has the operator's comments and formatting.
pub(super) fn as_it_last_ran(node: &Node<'_>, pod: Pod, path: &str) -> Option<HostRepair> {
    let (host, last) = (node.host, node.last_ran(pod)?);
    let own = node.manifest_text(pod).unwrap_or_default();
    let corrections = damaged::corrections(own);
    let is_same = |text: &&String| {
        PodSpec::parse(text).is_some_and(|it| it.settings() == last.spec.settings())
    };
    let (what, text) = if let Some(text) = corrections.iter().find(is_same) {
        let at = own.lines().zip(text.lines()).take_while(|(a, b)| a == b).count() + 1;
        let verb = if text.lines().count() < own.lines().count() { "remove" } else { "indent" };
        (format!("{verb} the misplaced line {at} of {path}"), text.clone())
    } else {
        let of_peers = host.peers().flat_map(|peer| &peer.kube.facts.pods.manifests);
        let saved = host.archive().into_iter().flat_map(|archive| &archive.manifests);
        let copies = of_peers
            .chain(saved)
            .chain(&node.kube.facts.pods.manifests)
            .filter_map(|it| it.spec.clone());
        let spec = last
            .spec
            .unmasked(copies.chain(corrections.iter().filter_map(|it| PodSpec::parse(it))))?;
        (format!("restore {path} from {}", last.origin), spec.manifest())
    };
    let like = node.kube.facts.inputs.files.get(path).map(|file| file.permissions.clone());
    Some(writing(&host.name, what, path, text, like))
}

/// Keeps the manifest that the kubelet runs, whatever its name, and moves the others aside.
pub(super) fn deduplicated(node: &Node<'_>, pod: Pod, all: &[&PodManifest]) -> Option<HostRepair> {
    let path = node.manifest_path(pod)?;
    let mut paths: Vec<&String> = all.iter().map(|it| &it.path).collect();
    paths.sort_by_key(|it| **it != path);
    let keeping = |from: &&String| {
        let aside: Vec<String> =
            paths.iter().filter(|it| *it != from).map(|it| (*it).clone()).collect();
        let mut what = format!("move {} aside", aside.join(" and "));
        if **from != path {
            what += &format!(", and rename {from} to {}.yaml", pod.name());
        }
        HostRepair::new(
            &node.host.name,
            what,
            RepairAction::UseManifest { path: path.clone(), from: (*from).clone(), aside },
        )
    };
    best(node.host, paths.iter().map(keeping))
}

/// Returns the manifest that an operator has moved out of the kubelet's sight. An earlier copy does not count.
pub(super) fn parked<'a>(node: &Node<'a>, pod: Pod) -> Option<&'a PodManifest> {
    let facts = &node.kube.facts;
    (node.manifest_text(pod).is_none() && node.specs(pod).next().is_none()).then_some(())?;
    let directory = facts.pods.static_pod_path.as_ref()?.trim_end_matches('/');
    let last = node.last_ran(pod);
    let ran_at = match last.as_ref().map(|last| last.origin) {
        Some(Origin::Mirror(at) | Origin::Record(at)) => at,
        _ => 0,
    };
    // Moving a file or directory sets its change time, but not its modification time.
    let was_moved = |path: &str| {
        facts
            .pods
            .times
            .get(path)
            .is_some_and(|(changed, written)| changed > written && *changed >= ran_at)
    };
    let changed = |path: &str| facts.pods.times.get(path).map(|(changed, _)| *changed);
    let is_parked = |it: &&PodManifest| {
        let has_run = last
            .as_ref()
            .zip(it.spec.as_ref())
            .is_none_or(|(last, it)| !last.is_latest() || last.spec.settings() == it.settings());
        (was_moved(&it.path) && has_run)
            || (facts.pods.manifests.is_empty() && was_moved(parent(&it.path)))
            || changed(&it.path)
                .zip(changed(directory))
                .is_some_and(|(own, removed)| own >= removed)
    };
    let named = facts.pods.moved_manifests.iter().filter(|it| it.name == pod.name());
    named.filter(is_parked).max_by_key(|it| changed(&it.path))
}
