//! Derives what a repair would do from its [`RepairAction`] and the probed files, for the guard. It takes no claim from the planner.

use super::super::finding::Pod;
use super::super::{own_state, pods};
use super::contents::{self, Copy};
use super::manifests::parked;
use super::scope::{self, Scope};
use crate::chain::pod_state;
use crate::chain::subject::{Host, Node};
use crate::repair_guard::{Effect, Settings, Start};
use rrecover_state::env_file::EnvFile;
use rrecover_state::kube::adapt::{adapted, file_name, without_flag};
use rrecover_state::kube::endpoint::is_pod_of;
use rrecover_state::kube::facts::MISSING;
use rrecover_state::kube::last_ran::{PodSpec, damaged, edit, settings_of};
use rrecover_state::kube::status::ROUNDED;
use rrecover_state::paths::Deployment;
use rrecover_state::repair::{HostRepair, RepairAction, Source};
use rrecover_state::status::Unit;

/// Returns the effect of a repair, and the pod whose manifest it changes. The repairs `beside` it are made before
/// its restarts.
pub(super) fn of(
    host: &Host<'_>,
    repair: &HostRepair,
    beside: &[HostRepair],
) -> (Effect, Option<Pod>) {
    let node = host.node();
    let changed = node.as_ref().and_then(|node| manifest_after(node, repair));
    let copy = Copy::of(host, repair).filter(|_| changed.is_none());
    let mut effect = copy.as_ref().map_or_default(|copy| contents::effect(host, copy));
    if let Some((node, (pod, result))) = node.as_ref().zip(changed.as_ref()) {
        effect.settings = Some(of_pod(node, *pod, result.as_ref()));
    } else if let RepairAction::RemoveFlag { paths, flag } = &repair.fix {
        effect.settings = Some(of_unit(host, paths, flag));
    } else if copy.is_none() && matches!(scope::of(repair), Scope::Settings(_)) {
        effect.settings = Some(Settings::default());
    }
    let directories = match (&changed, &node) {
        (Some((Pod::Etcd, result)), Some(node)) => of_etcd_manifest(node, result.as_ref()),
        _ => data_directories(host, repair, copy.as_ref().and_then(Copy::text)),
    };
    effect.start = directories.filter(|on| !on.is_empty()).map(|on| Start {
        on,
        last: host.last_data_dir(),
        found: host.evidence().and_then(|it| it.data_directories.clone()),
    });
    let untried = node
        .as_ref()
        .zip(changed.as_ref())
        .and_then(|(node, (pod, result))| untried_probes(node, *pod, result.as_ref()?));
    let pod = changed.map(|(pod, _)| pod);
    effect.unread = unread(host, repair, pod, beside);
    effect.decisions = decisions(host, repair, pod);
    effect.decisions.extend(untried);
    if let Some(node) = &node {
        effect.decisions.extend(pending_edits(node, repair));
        effect.decisions.extend(
            effect
                .start
                .iter()
                .filter(|_| pod == Some(Pod::Etcd))
                .find_map(|it| abandoned(node, it)),
        );
    }
    (Effect { now: host.cluster.now(), ..effect }, pod)
}

/// Returns each working process that a repair may restart, with each file that it would load for the first time. A pod
/// restarts when its manifest is `rewritten`, and the restart of a pod may take one of the kubelet.
fn unread(
    host: &Host<'_>,
    repair: &HostRepair,
    rewritten: Option<Pod>,
    beside: &[HostRepair],
) -> Vec<(String, String)> {
    let units = repair.units.iter().map(String::as_str).chain(repair.pod.iter().map(|_| "kubelet"));
    let mut all: Vec<_> = units.map(|unit| (unit, host.unread_by(unit))).collect();
    let is_restarted =
        |pod: &Pod| rewritten == Some(*pod) || repair.pod.as_deref() == Some(pod.name());
    if let Some(node) = host.node() {
        all.extend(
            Pod::ALL.into_iter().filter(is_restarted).map(|it| (it.name(), node.unread_by(it))),
        );
    }
    let earlier = host.cluster.wanted.progress.repaired.iter().filter(|it| it.host == host.name);
    let repairs: Vec<_> = earlier.chain(beside).chain([repair]).collect();
    let is_vetted = |process: &str, path: &String| {
        // The process fails with the kubeconfig that it has read, and the probe has succeeded with this one.
        let is_cure = matches!(&repair.fix, RepairAction::Restart { name } if name == process)
            && host.facts().any(|it| it.edges.working_edges.contains(path));
        is_cure || repairs.iter().any(|it| it.fix.writes(path))
    };
    let pairs =
        all.into_iter().flat_map(|(process, paths)| paths.into_iter().map(move |it| (process, it)));
    pairs
        .filter(|(process, path)| !is_vetted(process, path))
        .map(|(it, path)| (it.to_owned(), path))
        .collect()
}

/// If a repair changes a manifest, returns the pod, and its spec afterwards if that is known in advance.
fn manifest_after(node: &Node<'_>, repair: &HostRepair) -> Option<(Pod, Option<PodSpec>)> {
    let (host, facts, path) = (node.host, &node.kube.facts, repair.fix.path()?);
    let pod = Pod::ALL.into_iter().find(|pod| {
        node.manifest_path(*pod).as_ref() == Some(path)
            || facts.manifests_of(pod.name()).any(|it| it.path == *path)
    })?;
    let on = |host: &str, path: &str| {
        let facts = &node.host.cluster.status.hosts.get(host)?.kube()?.facts;
        let all = [&facts.pods.manifests, &facts.pods.saved_manifests, &facts.pods.moved_manifests];
        all.into_iter().flatten().find(|it| it.path == path)
    };
    let result = || match &repair.fix {
        RepairAction::Write { .. } => PodSpec::parse(repair.content.as_ref()?),
        RepairAction::SetFlags { flags, .. } => {
            Some(on(&host.name, path)?.spec.as_ref()?.with_flags(flags))
        }
        RepairAction::UseManifest { from, .. } => on(&host.name, from)?.spec.clone(),
        RepairAction::Restore { source: Source::Host { host, path, replace, .. }, .. } => {
            let spec = PodSpec::parse(&adapted(&on(host, path)?.text, replace))?;
            let joins = [("initial-cluster-state".to_owned(), Some("existing".to_owned()))];
            Some(if pod == Pod::Etcd && !replace.is_empty() {
                spec.with_flags(&joins.into())
            } else {
                spec
            })
        }
        RepairAction::Restore { source: Source::Archive(_), .. } => {
            host.archive()?.manifests.iter().find(|it| it.path == *path)?.spec.clone()
        }
        _ => None,
    };
    Some((pod, result()))
}

fn of_pod(node: &Node<'_>, pod: Pod, result: Option<&PodSpec>) -> Settings {
    let (last, result) = (node.last_ran(pod), result.map(PodSpec::settings));
    let own: Vec<Vec<String>> = node.specs(pod).map(PodSpec::settings).collect();
    if own.len() > 1 && own.iter().all(|it| Some(it) == result.as_ref()) {
        return Settings { last: result.clone(), result, ..Settings::default() };
    }
    let text = node.manifest_text(pod).unwrap_or_default();
    // A flag that is indented too far is valid YAML: it continues the line before it.
    let is_damaged =
        own.is_empty() || (own.len() == 1 && own[0].iter().any(|line| line.contains(" - --")));
    let corrected = damaged::corrections(text).iter().find_map(|it| PodSpec::parse(it));
    let corrected = corrected.filter(|_| is_damaged).map(|it| it.settings());
    let mut present = if is_damaged { damaged::legible(text) } else { own.concat() };
    // A misplaced line was not removed.
    let is_restored = |line: &&String| result.as_ref().is_some_and(|it| it.contains(line));
    present.extend(corrected.iter().flatten().filter(is_restored).cloned());
    Settings {
        has_all_flags: corrected.is_some(),
        doubt: last.as_ref().and_then(|last| last.doubt),
        is_latest: last.as_ref().is_some_and(super::super::reference::LastRan::is_latest),
        last: last.map(|last| last.spec.settings()),
        present,
        error: (own.len() == 1 && !is_damaged).then(|| pods::error(node, pod).unwrap_or_default()),
        result,
    }
}

/// Compares all files of a unit, after a flag is removed from them.
fn of_unit(host: &Host<'_>, paths: &[String], flag: &str) -> Settings {
    let last = host.record().map(|record| {
        let texts = paths.iter().filter_map(|path| record.files.get(path)?.text.as_deref());
        texts.flat_map(settings_of).collect()
    });
    let after = paths
        .iter()
        .filter_map(|path| host.file(path))
        .map(|file| Some(settings_of(&without_flag(file.text.as_ref()?, flag).ok()?)));
    let result = after.collect::<Option<Vec<_>>>().map(|all| all.concat());
    Settings { last, result, ..Settings::default() }
}

/// Returns the data directory of a new manifest of etcd, unless etcd is serving from it.
fn of_etcd_manifest(node: &Node<'_>, result: Option<&PodSpec>) -> Option<Vec<String>> {
    let Some(result) = result else {
        return Some(vec![node.host.etcd?.1.etcd()?.data.path.clone()]);
    };
    let is_known = node.kube.facts.pods.containers.contains_key(Pod::Etcd.name());
    let serves = is_known && node.works(Pod::Etcd) && node.may_run(Pod::Etcd, result);
    (!serves).then(|| vec![result.data_dir().unwrap_or_default()])
}

/// Returns the directories on which another repair may let etcd start. `text` is the file that it restores.
fn data_directories(
    host: &Host<'_>,
    repair: &HostRepair,
    text: Option<String>,
) -> Option<Vec<String>> {
    let (_, member) = host.etcd.filter(|_| !matches!(repair.fix, RepairAction::Reset { .. }))?;
    let etcd = member.etcd()?;
    if member.is_run(Deployment::Kubeadm) {
        let node = host.node().filter(|_| etcd.has_data())?;
        // Without the kubelet's configuration, only etcd's own probe has found the manifest.
        if node.kube.facts.pods.manifests.is_empty() && etcd.enabled && !node.works(Pod::Etcd) {
            return Some(vec![etcd.data.path.clone()]);
        }
        // A kubelet that starts applies a manifest that was edited while it was down.
        let is_new = |spec: &&PodSpec| {
            !node.works(Pod::Etcd) || (!repair.units.is_empty() && !node.may_run(Pod::Etcd, spec))
        };
        return Some(node.specs(Pod::Etcd).filter(is_new).filter_map(PodSpec::data_dir).collect());
    }
    let (layout, service) = (etcd.layout.as_ref()?, &etcd.facts.etcd);
    let is_own = |path: &String| {
        service.needs.contains(path)
            || service.reads.contains(path)
            || file_name(path) == format!("{}.service", layout.unit)
    };
    (repair.units.contains(&layout.unit) || repair.fix.path().is_some_and(is_own)).then_some(())?;
    let named = text.filter(|_| !layout.in_container).and_then(|text| {
        let flag = text
            .split_once("--data-dir")
            .and_then(|(_, rest)| rest.get(1..)?.split_whitespace().next());
        flag.map(str::to_owned).or_else(|| EnvFile::parse(&text).get("ETCD_DATA_DIR"))
    });
    let named = named.filter(|path| path.starts_with('/') && !path.contains(['$', '%']));
    Some(vec![named.as_ref().unwrap_or(&etcd.data.path).trim_end_matches('/').to_owned()])
}

/// Returns the decisions of an operator that a repair reverses, each with the name that confirms it.
fn decisions(host: &Host<'_>, repair: &HostRepair, pod: Option<Pod>) -> Vec<(String, String)> {
    let node = host.node();
    let is_missing = |path: &str| {
        host.facts().any(|it| it.inputs.damaged.get(path).is_some_and(|it| it == MISSING))
    };
    let mut all = Vec::new();
    match (scope::of(repair), repair.fix.path()) {
        (Scope::Decision(name, why), _) => all.push((name, why)),
        (_, Some(path)) if file_name(path) == "admin.conf" && is_missing(path) => {
            all.push((path.clone(), "it may have been removed on purpose".to_owned()));
        }
        (_, Some(path)) => {
            let moved = node.as_ref().zip(pod).and_then(|(node, pod)| parked(node, pod));
            all.extend(moved.map(|it| {
                (path.clone(), format!("it may have been moved to {} on purpose", it.path))
            }));
        }
        _ => {}
    }
    match &repair.fix {
        RepairAction::MoveAside { path } => {
            all.extend(own_state::doubt(host, path).map(|why| (path.clone(), why.to_owned())));
        }
        RepairAction::ClearRuntime { .. } => all.extend(super::runtime::victims(host)),
        _ => {}
    }
    let cluster = host.cluster;
    let registers = repair.units.iter().any(|unit| unit == "kubelet") && host.object().is_none();
    if let Some(name) =
        host.wanted.filter(|_| registers && cluster.lists_nodes()).map(|it| cluster.name(it))
    {
        all.push((
            format!("node/{name}"),
            format!("the Node {name} was deleted, and its kubelet registers it again"),
        ));
    }
    all
}

/// Finds a change of a pod's probes to ones that the host is not known to have had. No container shows its probes.
fn untried_probes(node: &Node<'_>, pod: Pod, result: &PodSpec) -> Option<(String, String)> {
    let last = node.last_ran(pod);
    let recorded = node.host.record().and_then(|it| it.pods.get(pod.name())).map(|it| &it.spec);
    let own = node.specs(pod).next()?;
    let mut known = [own].into_iter().chain(last.iter().map(|it| &it.spec)).chain(recorded);
    known
        .all(|it| edit::of_pod(it, result).iter().any(|edit| edit.name.contains("Probe")))
        .then(|| ("probes".to_owned(), "these probes are not known to have run here".to_owned()))
}

/// A kubelet that starts stops each working pod whose manifest was removed or edited while it was down.
fn pending_edits(node: &Node<'_>, repair: &HostRepair) -> Vec<(String, String)> {
    let starts = node.kube.kubelet != Unit::Active
        && node.kube.facts.pods.static_pod_path.as_ref().is_some_and(|it| !it.is_empty())
        && repair.units.iter().any(|unit| unit == "kubelet");
    let is_stopped = |pod: &Pod| {
        pod_state::runs(node, *pod)
            && !node.specs(*pod).any(|spec| node.may_run(*pod, spec))
            && !(*pod == Pod::Etcd && node.kube.facts.pods.etcd_stopped)
            && node.kube.facts.pods.containers.contains_key(pod.name())
    };
    let of_control_plane = Pod::ALL.into_iter().filter(is_stopped);
    let of_control_plane =
        of_control_plane.filter_map(|it| Some((node.manifest_path(it)?, it.name())));
    let why = |name| {
        format!("the kubelet stops the running {name}, whose manifest was removed or edited")
    };
    let all = of_control_plane.chain(edited_endpoint_pods(node)).filter(|_| starts);
    all.map(|(path, name)| (path, why(name))).collect()
}

/// Returns each manifest of the endpoint that was written after its process had started, with that process's name.
fn edited_endpoint_pods(node: &Node<'_>) -> impl Iterator<Item = (String, &'static str)> {
    let (facts, processes) = (&node.kube.facts, &node.kube.processes);
    facts.pods.manifests.iter().filter_map(move |pod| {
        let name = ["haproxy", "keepalived", "kube-vip", "nginx"]
            .into_iter()
            .find(|it| is_pod_of(pod, it))?;
        (*facts.inputs.changed.get(&pod.path)? > processes.get(name)? + ROUNDED)
            .then(|| (pod.path.clone(), name))
    })
}

/// Finds a restore by hand whose edit of etcd's manifest has failed. Reverting the edit would abandon that restore.
fn abandoned(node: &Node<'_>, start: &Start) -> Option<(String, String)> {
    let text = node.manifest_text(Pod::Etcd).filter(|_| node.specs(Pod::Etcd).count() < 2)?;
    let texts = [vec![text.to_owned()], damaged::corrections(text)].concat();
    let (meant, own) =
        (texts.iter().find_map(|it| PodSpec::parse(it)?.data_dir())?, start.on.first()?);
    let has_data = start.found.iter().flatten().any(|it| it.path == meant);
    (meant != *own && has_data).then(|| {
        (own.clone(), format!("etcd starts on {own}, but the edited manifest names {meant}"))
    })
}
