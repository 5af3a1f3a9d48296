//! Combines the facts of a node on which a kubelet and a container runtime are units of their own.

use super::inputs::{Inputs, paths_in};
use super::processes::Components;
use super::{key_pairs, kubelet, own_state, quoted, runtime, service, static_pods, stops, system};
use crate::collector::{Answers, Asked, Log, Run, all};
use crate::manifest::CONTROL_PLANE;
use indexmap::IndexMap;
use rrecover_state::kube::facts::{CriFacts, InputFacts, NodeFacts, PodFacts, SystemFacts};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::own_state::{Kind, StateFile, Stops};
use rrecover_state::kube::service::Service;
use rrecover_state::layout::KubeLayout;

/// Returns what the kubelet and the static pods depend on. `prefix` starts the namespaces of a distribution's pods.
pub(super) fn read(host: &Answers, layout: &KubeLayout, prefix: &str) -> Asked<NodeFacts> {
    let (errors, pods, stops) =
        (kubelet::errors(host), static_pods::read(host, layout), stops(host, layout, prefix));
    let (refused_probes, rejections) =
        (stops::refused(host, layout), kubelet::rejections(host, layout));
    let unfit = pods.as_ref().map_err(|it| *it).and_then(|it| key_pairs::unfit(host, layout, it));
    let errors = errors.as_deref().map_err(|it| *it);
    let (saved, state_files) =
        (static_pods::saved_manifests(host, layout), state_files(host, layout));
    let upgrades =
        host.passing("-d", &format!("{}/tmp/kubeadm-upgraded-manifests*", layout.config_dir));
    let etcd_stopped = host.exists("/var/lib/rrecover/stopped/etcd.yaml");
    let (of_kubelet, unit) = (kubelet::files(host, layout), runtime::unit(host, layout));
    let of_runtime = unit
        .and_then(|it| it.map_or(Ok(Service::default()), |it| runtime::files(host, layout, it)));
    let cri = unit.and_then(|it| cri(host, layout, it, errors));
    let system = system(host, layout, cri.as_ref().map(|it| it.1).map_err(|it| *it));

    // The files that are known are fetched even while a service is pending. The result waits for all of them.
    let named_by = |it: &PodManifest| Vec::from_iter(paths_in(&it.searchable()));
    let of_saved =
        saved.iter().flatten().flat_map(|it| [named_by(it), vec![it.path.clone()]].concat());
    let files = Inputs {
        services: of_kubelet.iter().chain(&of_runtime).collect(),
        others: of_saved.chain(layout.paths_of_pods()).chain([layout.admin_conf()]).collect(),
        kubelet_kubeconfig: &layout.kubelet_kubeconfig,
        kubelet_config: &layout.kubelet_config,
    };
    let (inputs, resolved) = (files.inspect(host), files.directories(host));
    let kubelet = kubelet::read(host, layout, of_kubelet.clone().unwrap_or_default());
    let runtime = unit?.map_or(Ok(Service::default()), |it| {
        service::with_exit(host, it, of_runtime.clone().unwrap_or_default())
    });
    of_kubelet.and(of_runtime)?;

    let mut facts = NodeFacts {
        runtime: runtime?,
        kubelet: kubelet?,
        system: system?,
        cri: cri?.0,
        pods: PodFacts {
            kubelet_errors: errors?.iter().filter_map(|it| quoted(it)).chain(rejections?).collect(),
            saved_manifests: saved?,
            resolved: resolved?,
            stops: stops?,
            refused_probes: refused_probes?,
            etcd_stopped: etcd_stopped?,
            ..pods?
        },
        inputs: InputFacts { state_files: state_files?, ..inputs? },
        ..NodeFacts::default()
    };
    for (path, damage) in unfit? {
        facts.inputs.damaged.entry(path).or_insert(damage);
    }
    facts.kubeadm.upgrading = !upgrades?.is_empty();
    Ok(facts)
}

/// Returns the state files of a kubelet that fails.
fn state_files(host: &Answers, layout: &KubeLayout) -> Asked<IndexMap<String, StateFile>> {
    if !host.unit(kubelet::UNIT)?.is_failing() {
        return Ok(IndexMap::new());
    }
    let caches =
        ["crt", "key"].map(|it| (Kind::Cache, format!("{}/kubelet.{it}", layout.kubelet_cert_dir)));
    own_state::files(host, &layout.kubelet_root, caches.into_iter())
}

/// Returns what the runtime answers and logs, and whether it or the kubelet fails.
fn cri(
    host: &Answers,
    layout: &KubeLayout,
    unit: Option<&str>,
    errors: Asked<&[String]>,
) -> Asked<(CriFacts, bool)> {
    let is_failing = host.unit(kubelet::UNIT)?.is_failing();
    let Some(unit) = unit else { return Ok((CriFacts::default(), is_failing)) };
    let (mut facts, is_silent) = runtime::ask(host, layout, unit, errors)?;
    let is_failing = is_failing || is_silent || host.unit(unit)?.is_failing();
    let has_failed_start = errors?
        .iter()
        .any(|it| it.contains("CreatePodSandbox") || it.contains("CreateContainerError"));
    if unit == "containerd" && (is_failing || has_failed_start) {
        let log = host
            .run(Run::new("journalctl -u containerd -n 3000 --no-pager -o cat").log(Log::ALL))?
            .lines;
        facts.runtime_database =
            own_state::runtime_database(host, log, [&layout.runtime_root, &layout.runtime_state])?;
    }
    Ok((facts, is_failing))
}

/// Returns the stops of the control plane's containers, if one has restarted and may not have passed its probes.
fn stops(host: &Answers, layout: &KubeLayout, prefix: &str) -> Asked<IndexMap<String, Stops>> {
    let (restarts, components) =
        (static_pods::restarts(host, layout, prefix), Components::read(host, "")?);
    let is_restarting =
        restarts?.iter().any(|(pod, count, _)| *count > 0 && !components.is_steady(pod));
    if is_restarting { stops::read(host, layout) } else { Ok(IndexMap::new()) }
}

/// Returns the facts about the operating system, with its listeners while a unit fails or a static pod has not settled.
fn system(host: &Answers, layout: &KubeLayout, is_failing: Asked<bool>) -> Asked<SystemFacts> {
    let system = super::system_of_node(host);
    let directories = [&layout.kubelet_root, &layout.runtime_root, &layout.pod_log_dir];
    let read_only = system::read_only(host, &directories.map(ToString::to_string));
    let (pods, components) =
        (layout.static_pod_path.as_deref().unwrap_or_default(), Components::read(host, ""));
    let manifests = all(CONTROL_PLANE.map(|pod| host.is_file(&format!("{pods}/{pod}.yaml"))))?;
    let components = components?;
    let is_starting = CONTROL_PLANE
        .into_iter()
        .zip(manifests)
        .any(|(pod, exists)| exists && !components.is_settled(pod));
    let listeners = if is_starting || is_failing? { system::listeners(host)? } else { Vec::new() };
    Ok(SystemFacts { read_only: read_only?, listeners, ..system? })
}
