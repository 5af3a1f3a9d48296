//! Plans to revert the edits that a fault points to. The operator's other settings stay.

use super::super::edits::{Differences, configuration, differences};
use super::super::finding::{Fault, Pod, Suspect, Suspicion};
use super::super::known_errors::{NO_API, rejected_flag};
use super::super::pods::error;
use super::super::{changes, edges};
use super::candidates::writing;
use crate::chain::subject::Node;
use rrecover_base::yaml::{self, Layout};
use rrecover_state::kube::edge::OPERATOR;
use rrecover_state::kube::last_ran::edit::Edit;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::repair::{HostRepair, RepairAction};
use rrecover_state::version::Version;

/// The most edits that are reverted if the fault points to none of them.
const MOST_UNBLAMED: usize = 3;
/// Parts of the names of the settings that choose etcd's data. A fault has to name them itself.
const OF_DATA: [&str; 3] = ["data-dir", "wal-dir", "etcd-data"];
/// The settings without which stored objects cannot be read, or issued tokens are refused. They are never removed.
const OF_KEYS: [&str; 2] = ["--encryption-provider-config", "--service-account-"];
/// The kubelet's settings that differ between nodes that work.
const OF_NODE: [&str; 6] =
    ["address", "cgroupDriver", "containerRuntimeEndpoint", "providerID", "resolvConf", "tls"];

/// Returns the reversal for the first suspect on this node that has one.
pub(super) fn of_any(node: &Node<'_>, fault: &Fault) -> Option<HostRepair> {
    let mut own = fault.suspects.iter().filter(|it| it.host == node.host.name);
    own.find_map(|it| of(node, fault, it.pod, |_| true))
}

/// Returns the reversal for a pod, or else the kubelet, that the fault suspects. It has only edits that pass `counts`.
pub(super) fn of(
    node: &Node<'_>,
    fault: &Fault,
    pod: Option<Pod>,
    counts: fn(&Edit) -> bool,
) -> Option<HostRepair> {
    let suspect = fault.suspects.iter().find(|it| it.host == node.host.name && it.pod == pod)?;
    let mut found = differences(node, suspect, fault);
    for edits in found.iter_mut().flat_map(|it| [&mut it.blamed, &mut it.others]) {
        edits.retain(|it| counts(it) && is_allowed(it, suspect));
    }
    match pod {
        Some(pod) => of_pod(node, (pod, suspect.suspicion), found),
        None => of_kubelet(node, found?),
    }
}

fn is_allowed(edit: &Edit, suspect: &Suspect) -> bool {
    let is = |parts: &[&str]| parts.iter().any(|it| edit.name.contains(it));
    edit.is_revertible()
        && edit.reference.as_ref().is_none_or(|it| it != "")
        && (!is(&OF_DATA) || is(suspect.settings))
        && (!is(&OF_KEYS) || edit.reference.is_some())
}

/// Returns the blamed edits, or else the others if they are few. A generic reference lacks what the operator has added, so
/// its own settings are tried first, and only in a file that has changed recently.
fn chosen(node: &Node<'_>, path: &str, found: Differences) -> Option<Vec<Edit>> {
    let Differences { blamed, mut others, is_generic, .. } = found;
    if !blamed.is_empty() {
        return Some(blamed);
    }
    if is_generic && others.iter().any(|it| it.reference.is_some()) {
        others.retain(|it| it.reference.is_some());
    }
    let is_plausible = !is_generic || changes::is_recent(&node.kube.facts, path);
    (is_plausible && !node.host.was_changed(path) && (1..=MOST_UNBLAMED).contains(&others.len()))
        .then_some(others)
}

/// Returns a file without the edits and with its comments; `None` if it has to be written anew.
fn in_place(text: &str, edits: &[Edit]) -> Option<String> {
    edits.iter().try_fold(text.to_owned(), |text, it| it.revert_line(&text))
}

fn described(edits: &[Edit], path: &str) -> String {
    format!("{} in {path}", edits.iter().map(Edit::reversal).collect::<Vec<_>>().join(", "))
}

fn of_pod(
    node: &Node<'_>,
    (pod, suspicion): (Pod, Suspicion),
    found: Option<Differences>,
) -> Option<HostRepair> {
    let own = node.kube.facts.manifests_of(pod.name()).next()?;
    let error = error(node, pod).unwrap_or_default();
    let edits = if let Some(flag) = rejected_flag(&error) {
        // If the name of an existing flag was mistyped, the reference has the same value under the right name.
        let value = own.flags.get(flag)?;
        let all = found.into_iter().flat_map(|it| [it.blamed, it.others]).flatten();
        let meant = all
            .filter(|it| it.own.is_none() && it.reference.as_ref().is_some_and(|it| it == value));
        [Edit::of_flag(flag, Some(value.clone()), None)].into_iter().chain(meant).collect()
    } else {
        // A flag that is indented too far continues the one before it.
        let mut found = found.filter(|_| own.flags.values().all(|it| !it.contains(" - --")))?;
        let waits = |line: &str| NO_API.iter().any(|it| line.to_lowercase().contains(it));
        let is_unexplained = suspicion == Suspicion::Failing && error.lines().all(waits);
        // The flags of another version say little.
        let has_other_image = found.others.iter().any(|it| it.name == "image");
        found.others.retain(|_| !(is_unexplained && found.is_generic || has_other_image));
        found.others.retain(|_| suspicion == Suspicion::Survived || !error.is_empty());
        found.blamed.retain(|it| it.name != "image" || is_mistyped_image(node, own, it));
        chosen(node, &own.path, found)?
    };
    let (host, what) = (&node.host.name, described(&edits, &own.path));
    let repair = if let Some(flags) = edits.iter().map(Edit::flag).collect() {
        HostRepair::new(host, what, RepairAction::SetFlags { path: own.path.clone(), flags })
    } else {
        let whole = || Some(own.spec.as_ref()?.reverted(&edits)?.manifest());
        let text = in_place(&own.text, &edits).or_else(whole)?;
        writing(
            host,
            what,
            &own.path,
            text,
            node.host.file(&own.path).map(|it| it.permissions.clone()),
        )
    };
    // The API server has cached the objects of the other data.
    let has_other_data = edits.iter().any(|edit| OF_DATA.iter().any(|it| edit.name.contains(it)));
    Some(HostRepair { pod: has_other_data.then(|| Pod::ApiServer.name().to_owned()), ..repair })
}

/// Whether the reference's image has the version that the host should run: that of its other pods, or the same tag.
fn is_mistyped_image(node: &Node<'_>, own: &PodManifest, edit: &Edit) -> bool {
    let image = edit.reference.as_ref().and_then(|it| it.as_str()).unwrap_or_default().to_owned();
    let reference = PodManifest { image, ..PodManifest::default() };
    let is_etcd = own.name == Pod::Etcd.name();
    node.kube.facts.pods.manifests.iter().any(|it| it.tag() == reference.tag())
        || (is_etcd && Version::parse(own.tag()).is_none())
}

fn of_kubelet(node: &Node<'_>, mut found: Differences) -> Option<HostRepair> {
    let path = &node.kube.layout.kubelet_config;
    found.others.retain(|edit| !OF_NODE.iter().any(|it| edit.name.starts_with(it)));
    let (edits, mut document) = (chosen(node, path, found)?, configuration(node)?);
    for edit in &edits {
        edit.revert_in(&mut document)?;
    }
    let layout = Layout { flow: Some(false), width: 1 << 20, ..Layout::default() };
    let text = in_place(node.host.file(path)?.text.as_ref()?, &edits)
        .unwrap_or_else(|| yaml::write(&document, &layout));
    let permissions = node.host.file(path).map(|it| it.permissions.clone());
    let repair = writing(&node.host.name, described(&edits, path), path, text, permissions);
    Some(HostRepair { units: vec!["kubelet".to_owned()], ..repair })
}

/// Corrects the mistyped server in the kubeconfig of `client`, and restarts that.
pub(super) fn of_kubeconfig(node: &Node<'_>, client: &str) -> Option<HostRepair> {
    let edge = edges::broken(node, client)?;
    let (path, url) = (edge.file.clone(), edges::meant_server(node, edge)?.clone());
    let what = format!("set `server: {url}` in {path}");
    Some(HostRepair {
        units: Vec::from_iter((client == "kubelet").then(|| client.to_owned())),
        pod: (!["kubelet", OPERATOR].contains(&client)).then(|| client.to_owned()),
        ..HostRepair::new(&node.host.name, what, RepairAction::SetServer { path, url })
    })
}
