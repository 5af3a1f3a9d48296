//! Plans the repairs of the control plane's static pods: their manifests, the files that these name, and their images.

use super::super::finding::{Fault, Pod};
use super::super::known_errors::{is_missing_image, missing_resolv_conf, rejected_flag};
use super::super::pods::{error, is_misdirected};
use super::candidates::{ending_back_off, was_tried};
use super::{files, fit, manifests, reversal, runtime};
use crate::chain::pod_state::{not_started, runs};
use crate::chain::subject::Node;
use crate::verdict::MemberVerdict;
use indexmap::IndexSet;
use rrecover_state::kube::facts::{NOT_ADMITTED, NodeFacts};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::repair::{HostRepair, RepairAction, Source};
use rrecover_state::status::{ClusterStatus, HostStatus, Unit};

/// Lower-case parts of the errors with which a new version rejects its host or configuration.
const OF_VERSION: [&str; 3] = ["feature gate", "emulation version", "exec format error"];
pub(super) const RESOLVED: &str = "systemd-resolved";

pub(super) fn manifest(node: &Node<'_>, pod: Pod, fault: &Fault) -> Option<Vec<HostRepair>> {
    let (host, facts) = (node.host, &node.kube.facts);
    let usual = node.manifest_path(pod)?;
    let repairs = match facts.manifests_of(pod.name()).collect::<Vec<_>>()[..] {
        // A manifest that exists in another place was moved there by a run, or the kubelet looks in the wrong one.
        [] if !facts.pods.manifests.iter().any(|it| it.path == usual)
            && (exists(node, pod) || is_misdirected(node, pod)) =>
        {
            return Some(vec![reversal::of_any(node, fault)?]);
        }
        [] => vec![manifests::restored(node, pod)?],
        [only] => {
            let lost: IndexSet<String> = only
                .inputs_on_host()
                .filter(|path| facts.inputs.damaged.contains_key(path))
                .collect();
            // A file that the pod never read is not lost: its path is mistyped, or it was never created.
            // A record cannot show that for a flag which was added since.
            let last = node.last_ran(pod).map(|last| (last.is_latest(), last.spec.summary()));
            let last = last
                .filter(|(is_latest, it)| {
                    *is_latest || only.inputs().all(|(flag, _)| it.flags.contains_key(flag))
                })
                .map(|(_, it)| it);
            let is_new = |path: &String| {
                last.as_ref().is_some_and(|last| {
                    last.inputs().all(|(_, it)| last.on_host(it).as_ref() != Some(path))
                }) && files::restore(host, path).is_none()
            };
            if lost.iter().all(is_new) {
                return container(node, pod, fault);
            }
            let mut repairs: Vec<_> =
                lost.iter().filter_map(|path| files::restore(host, path)).collect();
            if repairs.is_empty() {
                // A flag that only this host has may still need its file.
                repairs.extend(reversal::of(node, fault, Some(pod), |it| it.reference.is_some()));
            } else if repairs.len() == lost.len() && runs_in_vain(node, pod) {
                repairs[0].pod = Some(pod.name().to_owned());
                repairs[0].what += " and restart etcd";
            }
            repairs
        }
        ref all => vec![manifests::deduplicated(node, pod, all)?],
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
        && !host.cluster.serves(&host.name)
}

fn exists(node: &Node<'_>, pod: Pod) -> bool {
    let etcd = node.host.status.and_then(|status| status.etcd.as_ref());
    match pod {
        Pod::Etcd => node.kube.facts.pods.etcd_stopped || etcd.is_some_and(|etcd| etcd.enabled),
        _ => node.kube.manifests.contains_key(pod.name()),
    }
}

/// Returns the repair of a pod whose container does not start or exits, although its files are intact.
pub(super) fn container(node: &Node<'_>, pod: Pod, fault: &Fault) -> Option<Vec<HostRepair>> {
    let own = node.kube.facts.manifests_of(pod.name()).next()?;
    let reversal = reversal::of_any(node, fault);
    // Flags are edited in place, and the whole of what last ran needs no name.
    let of_flags = reversal.clone().filter(|it| matches!(it.fix, RepairAction::SetFlags { .. }));
    let repair = rolled_back(node, pod, own)
        .or_else(|| image(node, pod, own))
        .or_else(|| resolver(node, pod))
        .or(of_flags)
        .or_else(|| edit_reverted(node, pod, own))
        .or(reversal);
    repair.map(|it| without_back_off(node, vec![it])).or_else(|| Some(vec![readmitted(node, pod)?]))
}

/// A kubelet decides once whether it admits a static pod, and at its start by the capacity that its Node still has.
fn readmitted(node: &Node<'_>, pod: Pod) -> Option<HostRepair> {
    error(node, pod).filter(|it| it.contains(NOT_ADMITTED))?;
    Some(fit::restart(node, None)).filter(|it| !was_tried(node.host.cluster, it))
}

/// Ends the kubelet's back-off, unless its restart would register a deleted Node again.
pub(super) fn without_back_off(node: &Node<'_>, repairs: Vec<HostRepair>) -> Vec<HostRepair> {
    let facts = &node.kube.facts;
    let can_restart = node.kube.kubelet == Unit::Active
        && (node.object.is_some() || !node.host.cluster.lists_nodes())
        && facts.kubelet.needs.iter().all(|path| !facts.inputs.damaged.contains_key(path));
    if can_restart { ending_back_off(node.host, repairs) } else { repairs }
}

/// Rolls back a manifest of an upgrade that stopped half-way. kubeadm leaves its directories behind for
/// years, so the host itself has to show two versions. etcd is never downgraded.
fn rolled_back(node: &Node<'_>, pod: Pod, own: &PodManifest) -> Option<HostRepair> {
    let facts = &node.kube.facts;
    let saved = facts
        .pods
        .saved_manifests
        .iter()
        .find(|it| it.name == own.name && it.image != own.image)?;
    let last = node.last_ran(pod).map(|last| last.spec.image().to_owned());
    let mut others = Pod::ALL[1..].iter().flat_map(|pod| facts.manifests_of(pod.name()));
    let is_half_way = last.as_ref() != Some(&own.image)
        && (others.any(|it| it.tag() == saved.tag())
            || (facts.kubeadm.upgrading && last.as_ref() == Some(&saved.image)));
    let error = error(node, pod)?;
    let fails = lacks_image(facts, pod.name())
        || rejected_flag(&error).is_some_and(|flag| saved.flags.contains_key(flag))
        || OF_VERSION.iter().any(|part| error.to_lowercase().contains(part));
    let is_due = pod != Pod::Etcd
        && is_half_way
        && fails
        && !runs(node, pod)
        && !node.kube.processes.contains_key("kubeadm");
    let (host, what) = (
        &node.host.name,
        format!(
            "roll {} back to {}; run `kubeadm upgrade` again afterwards",
            own.name,
            saved.tag()
        ),
    );
    let source = Source::copy(host, &saved.path);
    is_due.then(|| {
        HostRepair::new(host, what, RepairAction::Restore { path: own.path.clone(), source })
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
        node.last_ran(pod).is_none_or(|last| last.spec.image() == image).then_some(())?;
        return runtime::saved_images(node.host, &image);
    };
    Some(HostRepair::new(
        host,
        format!("copy the image {image} from {from}"),
        RepairAction::Image { image, from },
    ))
}

/// Whether the kubelet cannot get the image of a static pod.
fn lacks_image(facts: &NodeFacts, pod: &str) -> bool {
    // The reason may be in the part of a long error that is left out.
    let is_lacked = facts.manifests_of(pod).any(|it| facts.cri.lacks_images.contains(&it.image));
    not_started(facts, pod).is_some_and(|error| is_lacked || is_missing_image(error))
}

/// Brings back the kubelet's `resolvConf`: by the service that writes it, or else by another copy of the setting.
fn resolver(node: &Node<'_>, pod: Pod) -> Option<HostRepair> {
    let (host, facts) = (node.host, &node.kube.facts);
    let path = missing_resolv_conf(not_started(facts, pod.name())?)?;
    let start = HostRepair {
        units: vec![RESOLVED.to_owned()],
        ..HostRepair::new(
            &host.name,
            format!("start {RESOLVED}"),
            RepairAction::Start { unit: RESOLVED.to_owned() },
        )
    };
    if path.starts_with("/run/systemd/resolve/") && !was_tried(host.cluster, &start) {
        return Some(start);
    }
    let config =
        facts.kubelet.needs.iter().find(|path| **path == node.kube.layout.kubelet_config.value)?;
    files::replace(host, config)
}

/// Reverts all edits of a failing pod's manifest. Another image is reverted only if it cannot have run.
fn edit_reverted(node: &Node<'_>, pod: Pod, own: &PodManifest) -> Option<HostRepair> {
    let (last, error) = (node.last_ran(pod)?, error(node, pod)?);
    let is_due = last.spec.settings() != own.spec.as_ref()?.settings()
        && rejected_flag(&error).is_none()
        && !node.host.was_changed(&own.path)
        && ((last.spec.image() == own.image && !has_damaged_data(node, pod, own))
            || (last.is_latest() && lacks_image(&node.kube.facts, pod.name())));
    manifests::as_it_last_ran(node, pod, &own.path).filter(|_| is_due)
}

/// Whether the pod is etcd's, and the data that it last ran on is damaged. That explains its failure without any edit.
/// An edit that moves the database or the log only looks like damage.
fn has_damaged_data(node: &Node<'_>, pod: Pod, own: &PodManifest) -> bool {
    let Some((_, member)) = node.host.etcd.filter(|_| pod == Pod::Etcd) else { return false };
    let directories = |it: &PodManifest| {
        ["ETCD_DATA_DIR", "ETCD_WAL_DIR"].map(|name| it.etcd_paths().get(name).cloned())
    };
    matches!(member.verdict, MemberVerdict::StorageLost | MemberVerdict::Corrupt)
        && node
            .last_ran(pod)
            .is_none_or(|last| directories(&last.spec.summary()) == directories(own))
}

/// Whether a host has lost a binary or containerd's database, or cannot get the image of a static pod or
/// of etcd.
pub fn lacks_programs(status: &ClusterStatus) -> bool {
    let of_etcd = status.hosts.values().filter_map(|host| Some(&*host.etcd.as_ref()?.facts));
    let mut facts =
        status.hosts.values().filter_map(HostStatus::kube).map(|it| &*it.facts).chain(of_etcd);
    let mut members = status.hosts.values().filter_map(|host| host.etcd.as_ref());
    members.any(|etcd| etcd.tools.runs.is_some() && etcd.tools.etcd.is_none())
        || facts.any(|it| {
            it.inputs.damaged.keys().any(|path| it.is_binary(path))
                || it.runtime.helpers.iter().any(|path| !path.contains('/'))
                || it.cri.runtime_database.is_some()
                || it.cri.lacks_sandbox_image.is_some()
                || it.pods.manifests.iter().any(|pod| lacks_image(it, &pod.name))
        })
}
