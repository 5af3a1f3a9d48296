//! Plans to give a container runtime what it needs to start containers: a database, its binaries, and images.

use super::super::containers::{lost_helpers, missing_images};
use super::super::copies::Peer;
use super::super::own_state;
use super::candidates::was_tried;
use super::files;
use crate::chain::subject::{Host, Node};
use rrecover_state::kube::facts::{NOT_EXECUTABLE, NodeFacts};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::own_state::RuntimeDatabase;
use rrecover_state::repair::{HostRepair, RepairAction};
use rrecover_state::words::listed;

/// How many peers are asked for images.
const MOST_PEERS: usize = 3;

/// Lets containerd start without its damaged database. Its other databases refer to that one, so all are moved aside.
pub(super) fn cleared(host: &Host<'_>, unit: &str) -> Option<HostRepair> {
    let RuntimeDatabase { path, root, state, .. } = own_state::runtime_database(host)?.clone();
    let what = format!("move containerd's databases and images aside, within {root}");
    let caveat =
        "all containers are created again, and their images have to be pulled or copied".to_owned();
    let fix = RepairAction::ClearRuntime { database: path, root, state, unit: unit.to_owned() };
    Some(HostRepair { caveat, ..HostRepair::new(&host.name, what, fix) })
}

/// Returns what else [`cleared`] takes away, each with the name that confirms it. The names have the host's, because
/// the database's path is the same on all hosts.
pub(super) fn victims(host: &Host<'_>) -> Vec<(String, String)> {
    let mut all = Vec::new();
    if host.facts().any(|it| it.cri.has_containers) {
        let why = "containers still run, and are stopped, etcd and the API server too. They start again only once their \
                   images are back, and their host ports may need a reboot";
        all.push((format!("containers/{}", host.name), why.to_owned()));
    }
    let others = own_state::runtime_database(host).into_iter().flat_map(|it| &it.others);
    all.extend(others.map(|name| {
        let why = format!(
            "`{name}` uses this containerd too, and nothing brings its containers and images back"
        );
        (format!("{name}/{}", host.name), why)
    }));
    all
}

/// Brings back runc or the shim. The runtime executes them for each container, so it needs no restart.
pub(super) fn helpers(node: &Node<'_>) -> Option<Vec<HostRepair>> {
    let repair = |(path, damage): (&String, &str)| match damage {
        NOT_EXECUTABLE => Some(files::executable(node.host, path)),
        _ if path.contains('/') => files::restore(node.host, path),
        _ => files::restore_named(node.host, &format!("bin/{path}")),
    };
    let repairs: Vec<_> = lost_helpers(node).into_iter().filter_map(repair).collect();
    (!repairs.is_empty()).then_some(repairs)
}

/// Gets the images that the host has lost: from peers that run one of them, or else from the backup.
pub(super) fn images(node: &Node<'_>) -> Option<HostRepair> {
    let (host, facts) = (node.host, &node.kube.facts);
    let missing = Some(missing_images(node)).filter(|it| !it.is_empty())?;
    let has_one = |peer: &Peer<'_>| {
        let theirs = &peer.kube.facts;
        let has_sandbox = facts.cri.lacks_sandbox_image.as_ref().is_some_and(|image| {
            names(theirs, image) || !(names(facts, image) || names(theirs, "pause:"))
        });
        let runs = |it: &PodManifest| {
            missing.contains(&it.image) && !theirs.cri.lacks_images.contains(&it.image)
        };
        peer.kube.machine == node.kube.machine
            && theirs.cri.lacks_sandbox_image.is_none()
            && (has_sandbox || theirs.pods.manifests.iter().any(runs))
    };
    let peers: Vec<_> =
        host.peers().filter(has_one).take(MOST_PEERS).map(|it| it.wanted.host.clone()).collect();
    // The kubelet asks for the pods' images only once it has the sandbox image. The step skips those that the host has.
    let of_pods = facts.pods.manifests.iter().map(|it| &it.image).filter(|it| !it.is_empty());
    let images = facts.cri.lacks_sandbox_image.iter().chain(of_pods).cloned().collect();
    let what = format!("copy the missing images from {}", listed(&peers, "or"));
    let copy = (!peers.is_empty())
        .then(|| HostRepair::new(&host.name, what, RepairAction::Images { images, peers }));
    copy.filter(|it| !was_tried(host.cluster, it))
        .or_else(|| saved_images(host, "the missing ones"))
}

/// Whether the runtime's configuration has this text. Two that name no sandbox image have the default one.
fn names(facts: &NodeFacts, text: &str) -> bool {
    let mut files =
        facts.runtime.reads.iter().filter_map(|path| facts.inputs.files.get(path)?.text.as_ref());
    files.any(|it| it.contains(text))
}

/// Imports the images of the newest backup. `wanted` names those that are needed.
pub(super) fn saved_images(host: &Host<'_>, wanted: &str) -> Option<HostRepair> {
    let saved = host.cluster.wanted.saved_files.as_ref()?;
    // They are from the same host as the binaries.
    let fits = host.saved_programs().count() == saved.programs.len();
    let is_node = host.cluster.wanted.nodes.iter().any(|node| node.host == host.name);
    let of_member = saved.images.iter().find(|(of, _)| {
        !is_node && saved.hosts.get(*of).is_some_and(|it| it.pods().any(|pod| pod.name == "etcd"))
    });
    let archive = of_member.or(saved.images.first()).filter(|_| fits)?.1.clone();
    let what = format!("import the images that it lacks from the newest backup, to get {wanted}");
    Some(HostRepair::new(&host.name, what, RepairAction::SavedImages { archive }))
}
