//! Lists what changed on a host that may have broken a link: a reboot, upgraded packages, newer files.

use super::finding::{Pod, Suspect};
use super::subject::{Host, Node};
use crate::repair_guard::diff;
use rrecover_base::units::local_time;
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::service::Service;
use rrecover_state::kube::status::KubeHost;

const DAY: i64 = 86_400;
/// How old a package upgrade may be to be listed, in seconds.
const RECENT_UPGRADE: i64 = 14 * DAY;
/// A file counts as changed if it is newer than most of the host's files by this many seconds. An installer writes all
/// its files within a shorter time.
const AFTER_INSTALLATION: i64 = 60;
/// The maximum number of files, and of differences, that are listed.
pub(super) const MOST: usize = 2;
/// For how many seconds an edit may be what has broken a component.
const RECENT_EDIT: i64 = 7 * DAY;

/// Whether a file was changed so recently that it may be the cause of a fault.
pub(super) fn is_recent(facts: &NodeFacts, path: &str) -> bool {
    facts.inputs.changed.get(path).is_some_and(|at| facts.system.now - at < RECENT_EDIT)
}

/// Suspects some settings of a pod that runs, if its manifest has changed recently.
pub(super) fn edited(
    kube: &KubeHost,
    host: &str,
    pod: Pod,
    settings: &'static [&'static str],
) -> Option<Suspect> {
    let manifest = kube.facts.manifests_of(pod.name()).next()?;
    (kube.processes.contains_key(pod.process()) && is_recent(&kube.facts, &manifest.path))
        .then(|| Suspect::named(host, Some(pod), settings))
}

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

/// Lists what changed in a pod's manifest and files: since the host's record, or else by their times.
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
    since_it_worked(node.host, &files, edits.unwrap_or_default())
        .unwrap_or_else(|| on_host(facts, &files))
}

fn ago(seconds: i64) -> String {
    match seconds {
        ..120 => format!("{} seconds ago", seconds.max(0)),
        120..7200 => format!("{} minutes ago", seconds / 60),
        7200..172_800 => format!("{} hours ago", seconds / 3600),
        _ => format!("{} days ago", seconds / DAY),
    }
}
