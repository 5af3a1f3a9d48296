//! Plans the repairs of the systemd units: the container runtime, the kubelet, etcd and a server.

use super::super::finding::Fault;
use super::super::known_errors::{SWAP, file_in_the_way, rejected_flag};
use super::super::own_state;
use super::super::services::{exits, lost_files, unconfigured, wrong_command};
use super::super::unit_files::{self, OF_KUBEADM, WrongCommand};
use super::candidates::{ending_back_off, must_not_start, writing};
use super::{files, pods, reversal, runtime};
use crate::chain::subject::{Host, Node};
use indexmap::IndexSet;
use rrecover_state::kube::facts::{EMPTY, NOT_EXECUTABLE, NodeFacts};
use rrecover_state::kube::server::Datastore;
use rrecover_state::kube::service::Service;
use rrecover_state::repair::{HostRepair, RepairAction};
use rrecover_state::status::Unit;

/// Parts of errors that blame a configuration file without naming it.
const OF_CONFIGURATION: [&str; 3] = ["toml", "kubelet configuration", "kubelet config file"];

struct Broken<'a> {
    pub(crate) host: &'a Host<'a>,
    facts: &'a NodeFacts,
    unit: &'a str,
    state: Unit,
    service: &'a Service,
}

pub(super) fn runtime(node: &Node<'_>) -> Option<Vec<HostRepair>> {
    let ((unit, state), facts) = (node.kube.runtime.as_ref()?, &*node.kube.facts);
    let broken = Broken { host: node.host, facts, unit, state: *state, service: &facts.runtime };
    let of_cri = || broken.with_directory(facts.cri.error.as_deref()?);
    let cleared = || Some(vec![runtime::cleared(node.host, unit)?]);
    let of_unit = broken.repairs().or_else(of_cri).or_else(|| broken.start()).or_else(cleared);
    if of_unit.is_none() && *state == Unit::Active {
        let repairs = runtime::helpers(node).or_else(|| Some(vec![runtime::images(node)?]))?;
        return Some(pods::without_back_off(node, repairs));
    }
    let repairs = restarting(of_unit.or_else(|| runtime::helpers(node))?, [unit.as_str()]);
    let has_kubelet = matches!(node.kube.kubelet, Unit::Active | Unit::Activating);
    Some(if has_kubelet { ending_back_off(node.host, repairs) } else { repairs })
}

pub(super) fn kubelet(node: &Node<'_>, fault: &Fault) -> Option<Vec<HostRepair>> {
    let (host, facts) = (node.host, &*node.kube.facts);
    let broken =
        Broken { host, facts, unit: "kubelet", state: node.kube.kubelet, service: &facts.kubelet };
    (node.kube.is_node() || !node.kube.manifests.is_empty()).then_some(())?;
    // The whole of what last ran needs no name.
    let is_recorded =
        host.record().is_some_and(|it| it.files.contains_key(&*node.kube.layout.kubelet_config));
    let reverted = || reversal::of_any(node, fault).filter(|_| !is_recorded);
    let repairs = match (wrong_command(node), unconfigured(node)) {
        (Some(command), _) => vec![corrected(node, &command)?],
        (None, Some(_)) => vec![files::restore_named(host, OF_KUBEADM)?],
        (None, None) => without_state(host)
            .filter(|_| exits(node))
            .or_else(|| broken.repairs_or(reverted))
            .or_else(|| Some(vec![reversal::of_any(node, fault)?]))
            .or_else(|| broken.start())?,
    };
    Some(restarting(repairs, ["kubelet"]))
}

/// Removes the drop-in that has a wrong command, or corrects the binary in a file that has to stay.
fn corrected(
    node: &Node<'_>,
    WrongCommand { path, binaries }: &WrongCommand<'_>,
) -> Option<HostRepair> {
    if unit_files::is_foreign(node, path) {
        return Some(moved_aside(node.host, path));
    }
    let (file, (named, own)) = (node.host.file(path)?, (*binaries)?);
    let (what, text) =
        (format!("replace {named} with {own} in {path}"), file.text.as_ref()?.replace(named, own));
    Some(writing(&node.host.name, what, path, text, Some(file.permissions.clone())))
}

fn moved_aside(host: &Host<'_>, path: &str) -> HostRepair {
    HostRepair::new(
        &host.name,
        format!("move {path} aside"),
        RepairAction::MoveAside { path: path.to_owned() },
    )
}

/// Moves aside the files that the kubelet or a server fails to read, if it creates all of them again.
fn without_state(host: &Host<'_>) -> Option<Vec<HostRepair>> {
    let repair = |(path, _): (&String, &str)| {
        own_state::is_rebuilt(host, path).then(|| HostRepair {
            caveat: "it is created again".to_owned(),
            ..moved_aside(host, path)
        })
    };
    let repairs: Vec<_> =
        own_state::unusable(host).into_iter().map(repair).collect::<Option<_>>()?;
    (!repairs.is_empty()).then_some(repairs)
}

/// Apart from its own state, a server with etcd is left to the planner that starts members. One without its database
/// would start empty.
pub(super) fn server(host: &Host<'_>) -> Option<Vec<HostRepair>> {
    let facts = &*host.status?.kube()?.facts;
    let server = facts.server.as_ref().filter(|it| it.damage().is_none())?;
    let of_state =
        without_state(host).or_else(|| Some(vec![runtime::cleared(host, &server.unit)?]));
    if let Some((_, member)) = host.etcd {
        let was_started = server.state != Unit::Inactive;
        let repairs = of_state.filter(|_| must_not_start(host).is_none() && !member.declared())?;
        return Some(restarting(repairs, was_started.then_some(&*server.unit)));
    }
    let broken =
        Broken { host, facts, unit: &server.unit, state: server.state, service: &server.service };
    let repairs = of_state.or_else(|| broken.repairs()).or_else(|| broken.start())?;
    Some(restarting(repairs, [broken.unit]))
}

/// Writes back the database that only the running server still has.
pub(super) fn undelete(host: &Host<'_>) -> Option<HostRepair> {
    let server = host.status?.server()?;
    let Datastore::Sqlite { path, .. } = &server.datastore else { return None };
    let what = format!("write {path} back from the open file, and restart {}", server.unit);
    let fix = RepairAction::Undelete { path: path.clone(), from: server.deleted.clone()? };
    Some(HostRepair { units: vec![server.unit.clone()], ..HostRepair::new(&host.name, what, fix) })
}

/// A member that is only stopped is left to the planner that starts members, which knows which of them belong together.
pub(super) fn etcd(host: &Host<'_>) -> Option<Vec<HostRepair>> {
    let (view, node) = host.etcd?;
    let (etcd, layout) = (node.etcd()?, node.etcd()?.layout.as_ref()?);
    let facts = Some(&*etcd.facts).filter(|facts| !facts.is_empty())?;
    let service = Service { exit: None, ..facts.etcd.clone() };
    let broken = Broken { host, facts, unit: &layout.unit, state: etcd.unit, service: &service };
    let error = view.crash(node).unwrap_or_default();
    let denied = || {
        let owner = layout.user.as_ref().filter(|_| error.contains("permission denied"))?;
        let keys = layout.settings.iter().filter(|(key, _)| key.ends_with("_FILE"));
        let mut paths =
            keys.map(|(_, it)| &it.value).chain(&layout.wal_dir).chain([&layout.data_dir]);
        let path = paths.find(|path| error.contains(*path))?.clone();
        let what = format!("give {path} to the user {owner}");
        Some(vec![HostRepair::new(
            &host.name,
            what,
            RepairAction::Permissions { path, owner: Some(owner.clone()) },
        )])
    };
    // A start on other data than etcd last ran on has to pass the guard.
    let has_moved = host.last_data_dir().is_some_and(|last| last != etcd.data.path);
    if let Some(start) = broken.start().filter(|_| has_moved && broken.repairs().is_none()) {
        return Some(restarting(start, [broken.unit]));
    }
    let repairs = broken.repairs().or_else(denied).or_else(|| broken.without_flag(error))?;
    let was_started = !matches!(etcd.unit, Unit::Inactive | Unit::Absent);
    Some(restarting(repairs, was_started.then_some(broken.unit)))
}

fn restarting<'u>(
    repairs: Vec<HostRepair>,
    units: impl IntoIterator<Item = &'u str>,
) -> Vec<HostRepair> {
    let units: Vec<String> = units.into_iter().map(str::to_owned).collect();
    repairs.into_iter().map(|repair| HostRepair { units: units.clone(), ..repair }).collect()
}

impl Broken<'_> {
    /// Returns the repairs of whatever keeps the unit from starting.
    fn repairs(&self) -> Option<Vec<HostRepair>> {
        self.repairs_or(|| None)
    }

    /// Like [`Self::repairs`]. The `reversal` of single settings is preferred to the replacement of a whole file.
    fn repairs_or(&self, reversal: impl FnOnce() -> Option<HostRepair>) -> Option<Vec<HostRepair>> {
        let Self { host, unit, .. } = *self;
        if self.service.enabled.starts_with("masked") {
            // systemd calls a unit masked if its file is empty, as after a crash or on a full disk.
            let end = format!("/{unit}.service");
            let emptied = self
                .facts
                .inputs
                .damaged
                .iter()
                .find(|(path, damage)| path.ends_with(&end) && *damage == EMPTY);
            let unmask = || {
                HostRepair::new(
                    &host.name,
                    format!("unmask {unit}"),
                    RepairAction::Unmask { unit: unit.to_owned() },
                )
            };
            return Some(vec![
                emptied.and_then(|(path, _)| files::restore(host, path)).unwrap_or_else(unmask),
            ]);
        }
        if self.state == Unit::Absent {
            return Some(vec![files::restore_named(host, &format!("/{unit}.service"))?]);
        }
        let error = self.service.exit.as_ref().and_then(|exit| exit.error.as_deref());
        let error = error.filter(|_| self.state != Unit::Inactive).unwrap_or_default();
        if error.contains(SWAP) {
            let repair = HostRepair::new(
                &host.name,
                "turn swap off, also in /etc/fstab".to_owned(),
                RepairAction::SwapOff,
            );
            return Some(vec![repair]);
        }
        let lost = lost_files(host, self.facts, (self.service, self.state));
        let lost = lost.filter_map(|(path, damage)| self.replaced(path, damage));
        let lost = Some(lost.collect::<Vec<_>>()).filter(|lost| !lost.is_empty());
        let edited = || self.like_peer(error).or_else(reversal).map(|it| vec![it]);
        self.without_flag(error).or(lost).or_else(edited).or_else(|| self.reconfigured(error))
    }

    /// Takes back the unit's file that has what the error quotes, if the host has no record to go back to.
    fn like_peer(&self, error: &str) -> Option<HostRepair> {
        let node = self.host.node().filter(|_| self.host.record().is_none())?;
        let path = unit_files::blamed(&node, self.service, error)?;
        if unit_files::is_foreign(&node, path) {
            return Some(moved_aside(self.host, path));
        }
        files::replace(self.host, path)
    }

    /// Returns the repair of a damaged file.
    fn replaced(&self, path: &str, damage: &str) -> Option<HostRepair> {
        if damage == NOT_EXECUTABLE {
            return Some(files::executable(self.host, path));
        }
        files::restore(self.host, path)
    }

    fn start(&self) -> Option<Vec<HostRepair>> {
        let is_stopped = self.state == Unit::Inactive
            || (self.state == Unit::Failed && self.service.exit.is_none());
        let can_start =
            self.service.needs.iter().all(|path| !self.facts.inputs.damaged.contains_key(path));
        let (what, unit) = (format!("start {}", self.unit), self.unit.to_owned());
        (is_stopped && can_start)
            .then(|| vec![HostRepair::new(&self.host.name, what, RepairAction::Start { unit })])
    }

    fn without_flag(&self, error: &str) -> Option<Vec<HostRepair>> {
        let others = self.service.unknown_flags.iter().map(String::as_str);
        let flags: IndexSet<&str> = [rejected_flag(error)?].into_iter().chain(others).collect();
        let removal = |flag: &str| {
            let what = format!("remove `--{flag}` from the files of {}.service", self.unit);
            HostRepair::new(
                &self.host.name,
                what,
                RepairAction::RemoveFlag {
                    paths: self.service.reads.clone(),
                    flag: flag.to_owned(),
                },
            )
        };
        Some(flags.into_iter().map(removal).collect())
    }

    /// Lets the process create a directory in whose place it has found a file.
    fn with_directory(&self, error: &str) -> Option<Vec<HostRepair>> {
        let path = file_in_the_way(error)?.to_owned();
        let what = format!("replace the file {path} with a directory");
        let caveat = "without the files that were in it".to_owned();
        Some(vec![HostRepair {
            caveat,
            ..HostRepair::new(&self.host.name, what, RepairAction::Directory { path })
        }])
    }

    /// Replaces an intact configuration file that the process rejects.
    fn reconfigured(&self, error: &str) -> Option<Vec<HostRepair>> {
        let files = self.service.needs.iter().chain(&self.service.reads);
        let mut files =
            files.filter(|path| [".yaml", ".toml", ".json"].iter().any(|end| path.ends_with(end)));
        let is_blamed = OF_CONFIGURATION.iter().any(|part| error.to_lowercase().contains(part));
        let path = files.find(|path| is_blamed || error.contains(*path))?;
        Some(vec![files::replace(self.host, path)?])
    }
}
