//! Lists what changed on a host that may have broken a link: a reboot, upgraded packages, newer files, other flags.

use super::copies::Peer;
use super::finding::Pod;
use super::reference::Origin;
use super::subject::{Host, Node};
use crate::repair_guard::diff;
use indexmap::IndexMap;
use rrecover_base::units::local_time;
use rrecover_state::kube::adapt::adapted;
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::last_ran::secrets::is_masked;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::service::Service;
use std::borrow::Cow;

const DAY: i64 = 86_400;
/// How old a package upgrade may be to be listed, in seconds.
const RECENT_UPGRADE: i64 = 14 * DAY;
/// A file counts as changed if it is newer than most of the host's files by this many seconds. An installer writes all
/// its files within a shorter time.
const AFTER_INSTALLATION: i64 = 60;
/// The maximum number of files, and of flags, that are listed.
const MOST: usize = 2;
/// The flags that depend on the order in which the hosts joined.
const OF_JOIN: [&str; 3] = ["name", "initial-cluster", "initial-cluster-state"];

/// Lists a recent reboot, recent upgrades, and the newest of `files` that changed after the installation.
fn on_host(facts: &NodeFacts, files: &[String]) -> Vec<String> {
    let mut times: Vec<i64> = facts.inputs.changed.values().copied().collect();
    times.sort_unstable();
    let installed = times.get(times.len() / 2).map_or(0, |median| median + AFTER_INSTALLATION);
    let mut newer: Vec<_> = facts
        .inputs
        .changed
        .iter()
        .filter(|(path, at)| files.contains(path) && **at > installed)
        .collect();
    newer.sort_by_key(|(_, at)| std::cmp::Reverse(**at));
    let newer = newer
        .into_iter()
        .take(MOST)
        .map(|(path, at)| format!("{path} was changed {}", ago(facts.system.now - at)));
    let upgrades =
        facts.system.upgrades.iter().filter(|(at, _)| facts.system.now - at < RECENT_UPGRADE);
    let upgrades = upgrades.map(|(at, package)| {
        format!("upgraded on {}: {package}", rrecover_state::kube::certificates::day(*at))
    });
    let boot = facts
        .system
        .uptime
        .filter(|uptime| *uptime < DAY)
        .map(|uptime| format!("the host booted {}", ago(uptime)));
    newer.chain(upgrades).chain(boot).collect()
}

/// Lists `differences`, and those of `files` that differ from the host's record; `None` if there are none.
fn since_it_worked(
    host: &Host<'_>,
    files: &[String],
    mut differences: Vec<String>,
) -> Option<Vec<String>> {
    let record = host.record()?;
    differences.extend(files.iter().filter_map(|path| {
        let now = host
            .facts()
            .find_map(|facts| facts.inputs.files.get(path))
            .map(|file| file.masked(path));
        match (record.files.get(path)?, now) {
            (_, None) => Some(format!("{path} was removed")),
            (then, Some(now)) => (then.digest != now.digest).then(|| format!("{path} was changed")),
        }
    }));
    differences.truncate(MOST);
    let first = differences.first_mut()?;
    *first = format!("since it last worked, at {}: {first}", local_time(record.at));
    Some(differences)
}

/// Lists what changed in the files of a unit.
pub(super) fn of_service(host: &Host<'_>, facts: &NodeFacts, service: &Service) -> Vec<String> {
    let files = [&service.needs[..], &service.reads].concat();
    since_it_worked(host, &files, Vec::new()).unwrap_or_else(|| on_host(facts, &files))
}

/// Lists what changed in a pod's manifest and files: since the host's record, or else compared with a copy that worked.
pub(super) fn of_pod(node: &Node<'_>, pod: Pod) -> Vec<String> {
    let facts = &*node.kube.facts;
    let recorded = node.host.record().and_then(|record| record.pods.get(pod.name()));
    let Some(own) = facts.manifests_of(pod.name()).next() else {
        let how = if node.manifest_text(pod).is_some() { "changed" } else { "removed" };
        let lost = recorded.map(|_| format!("the manifest was {how}"));
        return since_it_worked(node.host, &[], Vec::from_iter(lost))
            .unwrap_or_else(|| on_host(facts, &[]));
    };
    let inputs = own.inputs().filter_map(|(_, path)| own.on_host(path));
    let files: Vec<String> = inputs.chain([own.path.clone()]).collect();
    let edits = recorded
        .zip(own.spec.as_ref())
        .map(|(then, now)| diff(&then.spec.settings(), &now.settings()));
    since_it_worked(node.host, &files, edits.unwrap_or_default()).unwrap_or_else(|| {
        let differences = model(node, pod).map_or_default(|model| model.differences(own));
        differences.into_iter().take(MOST).chain(on_host(facts, &files)).collect()
    })
}

/// A manifest that worked.
pub(super) struct Model<'a> {
    /// Whose it is.
    who: &'a str,
    pub(super) manifest: Cow<'a, PodManifest>,
    /// Maps the names and addresses in the manifest to those of the host that it is compared with.
    replace: IndexMap<String, String>,
}

/// Returns what the pod last ran, or else its manifest of a working peer, of the newest backup, or kubeadm's copy.
pub(super) fn model<'a>(node: &Node<'a>, pod: Pod) -> Option<Model<'a>> {
    let named =
        |all: &'a [PodManifest]| all.iter().find(|it| it.name == pod.name()).map(Cow::Borrowed);
    let own = |who, manifest| Model { who, manifest, replace: IndexMap::new() };
    if let Some(last) = node.last_ran(pod).filter(|last| last.origin != Origin::Container) {
        return Some(own("the pod that last ran", Cow::Owned(last.spec.masked().summary())));
    }
    let is_ready = |peer: &Peer<'_>| node.host.cluster.serves(&peer.wanted.host);
    let peer = node.host.peers().filter(is_ready).find_map(|peer| {
        Some(Model {
            who: &peer.wanted.host,
            manifest: named(&peer.kube.facts.pods.manifests)?,
            replace: peer.renamed(node),
        })
    });
    peer.or_else(|| Some(own("the newest backup", named(&node.host.archive()?.manifests)?)))
        .or_else(|| {
            Some(own("kubeadm's saved copy", named(&node.kube.facts.pods.saved_manifests)?))
        })
}

impl Model<'_> {
    /// Returns the flags in which `own` differs, each with the model's value; `None` if the model lacks the flag.
    pub(super) fn reverting(&self, own: &PodManifest) -> IndexMap<String, Option<String>> {
        let flags = own.flags.keys().chain(self.manifest.flags.keys());
        let differs = |flag: &String| {
            let theirs = self.manifest.flags.get(flag);
            let ours = theirs.map(|value| adapted(value, &self.replace));
            let is_same = OF_JOIN.contains(&flag.as_str())
                || theirs.is_some_and(|value| is_masked(value))
                || [theirs, ours.as_ref()].contains(&own.flags.get(flag));
            (!is_same).then(|| (flag.clone(), ours))
        };
        flags.filter_map(differs).collect()
    }

    /// Describes how `own` differs, apart from the names and addresses of the hosts.
    fn differences(&self, own: &PodManifest) -> Vec<String> {
        let Self { who, manifest: model, .. } = self;
        let flags = self.reverting(own).into_keys().map(|flag| {
            match (own.flags.get(&flag), model.flags.get(&flag)) {
                (Some(one), Some(other)) => {
                    format!("`--{flag}` is `{one}`, but {who} has `{other}`")
                }
                (Some(_), None) => format!("`--{flag}` is set, but {who} does not have it"),
                (None, _) => format!("`--{flag}` is not set, but {who} has it"),
            }
        });
        let image = (own.image != model.image)
            .then(|| format!("the image is {}, but {who} has {}", own.image, model.image));
        flags.chain(image).collect()
    }
}

fn ago(seconds: i64) -> String {
    match seconds {
        ..120 => format!("{} seconds ago", seconds.max(0)),
        120..7200 => format!("{} minutes ago", seconds / 60),
        7200..172_800 => format!("{} hours ago", seconds / 3600),
        _ => format!("{} days ago", seconds / DAY),
    }
}
