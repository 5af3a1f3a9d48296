//! Plans the repairs of the control plane's static pods: their manifests, the files that these name, and their images.

use super::super::finding::Pod;
use super::super::known_errors::{missing_resolv_conf, rejected_flag};
use super::super::pods::{not_started, runs};
use super::super::{Node, changes};
use super::{files, new, was_tried};
use crate::cluster::decision::{Fix, HostRepair, Source};
use crate::cluster::kube::facts::{NodeFacts, PodManifest, REDACTED};
use crate::cluster::status::Unit;
use crate::cluster::status::{ClusterStatus, HostStatus};
use indexmap::IndexSet;

/// The flags that choose etcd's data. Only a restore changes them, under the guard.
const OF_DATA: [&str; 2] = ["data-dir", "wal-dir"];
/// The most flags that are reverted if the error names none of them.
const MOST_UNNAMED: usize = 3;

pub(super) fn manifest(node: &Node<'_>, pod: Pod) -> Option<Vec<HostRepair>> {
    let (host, facts) = (node.host, &node.kube.facts);
    let directory = facts.static_pod_path.as_ref()?.trim_end_matches('/');
    let usual = format!("{directory}/{}.yaml", pod.name());
    let repairs = match facts.manifests_of(pod.name()).collect::<Vec<_>>()[..] {
        // A manifest that exists in another place was moved there, or the kubelet looks in the wrong one.
        [] if !facts.manifests.iter().any(|it| it.path == usual) && exists(node, pod) => {
            return None;
        }
        [] => vec![files::restore(host, &usual)?],
        [only] => {
            let inputs = only.inputs().filter_map(|(_, path)| only.on_host(path));
            let lost: IndexSet<String> =
                inputs.filter(|path| facts.damaged.contains_key(path)).collect();
            if lost.is_empty() {
                return container(node, pod);
            }
            let mut repairs: Vec<_> =
                lost.iter().filter_map(|path| files::restore(host, path)).collect();
            if repairs.len() == lost.len() && runs_in_vain(node, pod) {
                repairs[0].pod = Some(pod.name().to_owned());
                repairs[0].what += " and restart etcd";
            }
            repairs
        }
        ref all => {
            let strays = all.iter().map(|it| it.path.clone()).filter(|path| *path != usual);
            let aside =
                |path| new(&host.name, format!("move {path} aside"), Fix::MoveAside { path });
            all.iter().any(|it| it.path == usual).then(|| strays.map(aside).collect())?
        }
    };
    Some(without_back_off(node, repairs))
}

/// Whether the pod is an etcd that runs, but does not serve. etcd reads its CA once, and keeps running without a usable
/// one. The other pods exit, and read their files again. A ready API server shows that only the probe has no access.
fn runs_in_vain(node: &Node<'_>, pod: Pod) -> bool {
    let host = node.host;
    pod == Pod::Etcd
        && runs(node, pod)
        && host.etcd.is_some_and(|(_, it)| !it.healthy())
        && host.cluster.ready_apis().all(|name| name != host.name)
}

fn exists(node: &Node<'_>, pod: Pod) -> bool {
    let etcd = node.host.status.and_then(|status| status.etcd.as_ref());
    match pod {
        Pod::Etcd => etcd.is_some_and(|etcd| {
            etcd.enabled || etcd.config.as_ref().is_some_and(|it| !it.name.is_empty())
        }),
        _ => node.kube.manifests.contains_key(pod.name()),
    }
}

/// Returns the repair of a pod whose container does not start or exits, although its files are intact.
pub(super) fn container(node: &Node<'_>, pod: Pod) -> Option<Vec<HostRepair>> {
    let own = node.kube.facts.manifests_of(pod.name()).next()?;
    let repair = rolled_back(node, pod, own)
        .or_else(|| image(node, pod, own))
        .or_else(|| resolver(node, pod))
        .or_else(|| reverted(node, pod, own))?;
    Some(without_back_off(node, vec![repair]))
}

/// The kubelet waits up to five minutes before it restarts a failing pod. Its own restart ends that, and stops no pod.
fn without_back_off(node: &Node<'_>, mut repairs: Vec<HostRepair>) -> Vec<HostRepair> {
    let facts = &node.kube.facts;
    let can_restart = node.kube.kubelet == Unit::Active
        && facts.kubelet.needs.iter().all(|path| !facts.damaged.contains_key(path));
    for repair in &mut repairs {
        repair.units.extend(can_restart.then(|| "kubelet".to_owned()));
    }
    repairs
}

/// Rolls back a manifest of an upgrade that stopped half-way. etcd is never downgraded.
fn rolled_back(node: &Node<'_>, pod: Pod, own: &PodManifest) -> Option<HostRepair> {
    let facts = &node.kube.facts;
    let saved =
        facts.saved_manifests.iter().find(|it| it.name == own.name && it.image != own.image)?;
    let is_half_way = facts.upgrading
        || facts.manifests.iter().any(|it| it.name.starts_with("kube-") && it.tag() == saved.tag());
    let fails = facts.exits.contains_key(pod.name()) || not_started(facts, pod.name()).is_some();
    let is_due = pod != Pod::Etcd
        && is_half_way
        && fails
        && !runs(node, pod)
        && !node.kube.processes.contains_key("kubeadm");
    let (host, what) = (&node.host.name, format!("roll {} back to {}", own.name, saved.tag()));
    let source = Source::copy(host, &saved.path);
    is_due.then(|| HostRepair {
        caveat: "`kubeadm upgrade` stopped half-way; run it again afterwards".to_owned(),
        ..new(host, what, Fix::Restore { path: own.path.clone(), source })
    })
}

fn image(node: &Node<'_>, pod: Pod, own: &PodManifest) -> Option<HostRepair> {
    lacks_image(&node.kube.facts, pod.name()).then_some(())?;
    let peer = node.host.peers().find(|peer| {
        let has_image = peer.kube.facts.manifests_of(pod.name()).any(|it| it.image == own.image);
        has_image && peer.kube.machine == node.kube.machine && peer.runs(pod)
    });
    let (host, image) = (&node.host.name, own.image.clone());
    let Some(from) = peer.map(|peer| peer.wanted.host.clone()) else {
        let archive = node.host.cluster.wanted.saved_files.as_ref()?.images.clone()?;
        let what = format!("import the images of the newest backup, to get {image}");
        return Some(new(host, what, Fix::SavedImages { archive }));
    };
    Some(new(host, format!("copy the image {image} from {from}"), Fix::Image { image, from }))
}

/// Whether the kubelet cannot get the image of a static pod.
fn lacks_image(facts: &NodeFacts, pod: &str) -> bool {
    not_started(facts, pod).is_some_and(|error| error.contains("Image"))
}

/// Brings back the kubelet's `resolvConf`: by the service that writes it, or else by another copy of the setting.
fn resolver(node: &Node<'_>, pod: Pod) -> Option<HostRepair> {
    const RESOLVED: &str = "systemd-resolved";
    let (host, facts) = (node.host, &node.kube.facts);
    let path = missing_resolv_conf(not_started(facts, pod.name())?)?;
    let start = HostRepair {
        consent: Some(RESOLVED.to_owned()),
        units: vec![RESOLVED.to_owned()],
        ..new(&host.name, format!("start {RESOLVED}"), Fix::Start { unit: RESOLVED.to_owned() })
    };
    if path.starts_with("/run/systemd/resolve/") && !was_tried(host.cluster, &start) {
        return Some(start);
    }
    let config = facts.kubelet.needs.iter().find(|path| path.ends_with("config.yaml"))?;
    Some(HostRepair { consent: Some(config.clone()), ..files::restore(host, config)? })
}

/// Reverts the flags that make the process exit: to the values of a copy that worked, or else by removing the flag.
fn reverted(node: &Node<'_>, pod: Pod, own: &PodManifest) -> Option<HostRepair> {
    let error = node.kube.facts.exits.get(pod.name())?.error.as_deref()?;
    let model = changes::model(node, pod).filter(|model| model.manifest.image == own.image);
    let mut flags = model.as_ref().map(|model| model.reverting(own)).unwrap_or_default();
    flags.retain(|flag, value| {
        !OF_DATA.contains(&flag.as_str()) && value.as_deref() != Some(REDACTED)
    });
    let is_named = |flag: &String| {
        error.contains(flag)
            || own.flags.get(flag).is_some_and(|value| value.len() > 4 && error.contains(value))
    };
    if let Some(flag) = rejected_flag(error).filter(|flag| own.flags.contains_key(*flag)) {
        flags = [(flag.to_owned(), None)].into();
    } else if flags.keys().any(is_named) {
        flags.retain(|flag, _| is_named(flag));
    } else if flags.len() > MOST_UNNAMED {
        return None;
    }
    let said = flags.iter().map(|(flag, value)| match value {
        Some(value) => format!("set `--{flag}={value}`"),
        None => format!("remove `--{flag}`"),
    });
    let what = format!("{} in {}", said.collect::<Vec<_>>().join(", "), own.path);
    let consent = Some(flags.keys().next()?.clone());
    Some(HostRepair {
        consent,
        ..new(&node.host.name, what, Fix::SetFlags { path: own.path.clone(), flags })
    })
}

impl ClusterStatus {
    /// Whether a host has lost a binary, or cannot get the image of a static pod.
    pub(crate) fn lacks_programs(&self) -> bool {
        let of_etcd = self.hosts.values().filter_map(|host| Some(&*host.etcd.as_ref()?.facts));
        let mut facts =
            self.hosts.values().filter_map(HostStatus::kube).map(|it| &*it.facts).chain(of_etcd);
        facts.any(|it| {
            it.damaged.keys().any(|path| path.contains("bin/"))
                || it.manifests.iter().any(|pod| lacks_image(it, &pod.name))
        })
    }
}
