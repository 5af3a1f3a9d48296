//! Applies the guard of repairs to the files that an operator restores from a backup.

use super::effect;
use crate::chain::subject::Host;
use crate::etcd_view::EtcdView;
use crate::kube_view::KubeView;
use crate::repair_guard::{Effect, Objection, Settings, objections};
use indexmap::IndexMap;
use rrecover_state::kube::adapt::{is_pem, other_half};
use rrecover_state::kube::last_ran::File;
use rrecover_state::kube::status::ROUNDED;
use rrecover_state::repair::{HostRepair, RepairAction, Source};
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;

/// Why a file of a backup is not restored without more than `--yes`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FileObjection {
    /// How the file differs from what the host last ran, or what else is wrong with it.
    pub reasons: Vec<String>,
    /// Whether the result cannot work, so that not even the file's name confirms it.
    pub is_forbidden: bool,
}

/// Returns the objections to restoring these `paths` on a host from its archive in `wanted.saved_files`, by path.
pub fn objections_to_files(
    (wanted, status): (&WantedCluster, &ClusterStatus),
    host: &str,
    paths: &[String],
) -> IndexMap<String, FileObjection> {
    let (cluster, etcd) = (KubeView::new(wanted, status), EtcdView::new(wanted, status));
    let hosts = Host::all(&cluster, &etcd);
    let Some((host, archive)) = hosts.get(host).and_then(|it| Some((it, it.archive()?))) else {
        return IndexMap::new();
    };
    let check = |path: &String| {
        let source = Source::Archive(archive.path.clone());
        let fix = RepairAction::Restore { path: path.clone(), source };
        let repair = HostRepair::new(&host.name, String::new(), fix);
        let (mut effect, _) = effect::of(host, &repair, &[]);
        let is_in_use = read_by_unit(host, path)
            .zip(archive.contents.get(path))
            .is_some_and(|(read, copy)| read.digest == copy.masked(path).digest);
        if let Some(settings) = effect.settings.as_mut().filter(|_| is_in_use) {
            settings.last.clone_from(&settings.result);
        }
        let has_both_halves = other_half(path).is_some_and(|it| paths.contains(&it));
        let mut all = FileObjection::default();
        for objection in objections(&as_requested(host, effect, has_both_halves)) {
            match objection {
                Objection::Differs(lines) => all.reasons.extend(lines),
                Objection::Choice(_, why) => all.reasons.push(why),
                Objection::Forbidden => all.is_forbidden = true,
            }
        }
        (all != FileObjection::default()).then(|| (path.clone(), all))
    };
    paths.iter().filter_map(check).collect()
}

/// Returns the backup's record of a file if the unit that still runs has read it. A later record has an edit that the
/// unit has not read, if this machine first probed the host after that edit.
fn read_by_unit<'a>(host: &Host<'a>, path: &String) -> Option<&'a File> {
    let record = host.archive()?.record.as_ref()?;
    let file = record.files.get(path).filter(|_| !is_pem(path))?;
    let mut units = host.facts().flat_map(|it| [&it.runtime, &it.kubelet, &it.etcd]);
    let has_read = units.any(|unit| {
        unit.needs.iter().chain(&unit.reads).any(|it| it == path)
            && unit.started.is_some_and(|at| file.written <= at + ROUNDED && at <= record.at)
    });
    has_read.then_some(file)
}

/// Leaves out what only speaks against a repair that nobody has asked for: a lack of evidence, and edits that are undone.
fn as_requested(host: &Host<'_>, effect: Effect, has_both_halves: bool) -> Effect {
    let settings = effect.settings.and_then(|Settings { last, result, .. }| {
        let last = last.or_else(|| result.clone());
        result.is_some().then(|| Settings { last, result, is_latest: true, ..Settings::default() })
    });
    let in_use = host.etcd.and_then(|(_, member)| member.etcd()).map(|it| &it.data.path);
    Effect {
        settings,
        halves: effect.halves.filter(|_| !has_both_halves),
        start: effect.start.filter(|start| start.on.iter().any(|it| Some(it) != in_use)),
        unread: Vec::new(),
        decisions: Vec::new(),
        ..effect
    }
}
