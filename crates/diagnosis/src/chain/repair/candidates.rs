//! Has what the planners of repairs share.

use super::scope::Scope;
use super::{effect, scope};
use crate::chain::subject::Host;
use crate::kube_view::KubeView;
use crate::repair_guard::{Objection, objections, only_in};
use crate::verdict::MemberVerdict;
use indexmap::IndexSet;
use rrecover_state::kube::adapt::is_pem;
use rrecover_state::kube::last_ran::digest;
use rrecover_state::kube::service::Service;
use rrecover_state::paths::Deployment;
use rrecover_state::repair::{HostRepair, RepairAction, Source};
use rrecover_state::replica::Replica;

/// Passes a repair through the guard, and returns it with the names that it needs and the number of objections. Returns
/// `None` if it is forbidden, or if the run has tried it. The repairs `beside` it are made in the same round.
pub(super) fn vetted(
    host: &Host<'_>,
    mut repair: HostRepair,
    beside: &[HostRepair],
) -> Option<(HostRepair, usize)> {
    (!was_tried(host.cluster, &repair)).then_some(())?;
    let (effect, pod) = effect::of(host, &repair, beside);
    let (subjects, mut names) = match scope::of(&repair) {
        Scope::Settings(subjects) => (subjects, IndexSet::new()),
        Scope::Override(name) => (Vec::new(), IndexSet::from([name])),
        Scope::Prerequisite | Scope::Decision(..) => Default::default(),
    };
    let objections = objections(&effect);
    for objection in objections.iter().cloned() {
        match objection {
            Objection::Forbidden => return None,
            Objection::Differs(lines) => {
                names.extend(subjects.clone());
                repair.differences.extend(lines);
            }
            Objection::Choice(name, why) => {
                names.insert(name);
                repair.differences.push(why);
                repair.is_choice = true;
            }
        }
    }
    repair.consent = (!names.is_empty()).then(|| Vec::from_iter(names).join(","));
    repair.starts_etcd = effect.start.is_some();
    if let Some(settings) = effect.settings {
        // A copy that equals what last ran lacks only the edits since then. A backup says that with its date.
        if objections.is_empty()
            && !matches!(
                repair.fix,
                RepairAction::SetFlags { .. }
                    | RepairAction::Restore { source: Source::Archive(_), .. }
            )
        {
            let edits: Vec<_> =
                only_in(&settings.present, settings.result.as_deref().unwrap_or_default())
                    .collect();
            repair.caveat = if edits.is_empty() {
                String::new()
            } else {
                format!("without `{}`", edits.join("`, `"))
            };
        }
        repair.leaves = pod.map(|pod| (pod.name(), settings.result));
    }
    Some((repair, objections.len()))
}

/// Adds a restart of the kubelet, which ends its back-off of up to five minutes and stops no pod. A repair works without
/// that, so it is left out if the kubelet would load a file that it has never run.
pub(super) fn ending_back_off(host: &Host<'_>, mut repairs: Vec<HostRepair>) -> Vec<HostRepair> {
    let mut unread = host.unread_by("kubelet");
    unread.retain(|path| !host.was_changed(path) && repairs.iter().all(|it| !it.fix.writes(path)));
    for repair in &mut repairs {
        let is_read = |service: &Service| {
            service.needs.iter().any(|path| repair.fix.writes(path) && !is_pem(path))
        };
        match unread.first().filter(|_| !host.facts().any(|it| is_read(&it.kubelet))) {
            None => repair.units.push("kubelet".to_owned()),
            Some(path) => repair.differences.push(format!(
                "the kubelet is not restarted, because it has not read {path} yet; a pod may take five minutes to start"
            )),
        }
    }
    repairs
}

/// Returns the first of the alternatives to which the guard has the fewest objections.
pub(super) fn best(
    host: &Host<'_>,
    alternatives: impl IntoIterator<Item = HostRepair>,
) -> Option<HostRepair> {
    let rated =
        alternatives.into_iter().filter_map(|it| Some((vetted(host, it.clone(), &[])?.1, it)));
    rated.min_by_key(|(objections, _)| *objections).map(|(_, repair)| repair)
}

pub(super) fn was_tried(cluster: &KubeView<'_>, repair: &HostRepair) -> bool {
    cluster
        .wanted
        .progress
        .repaired
        .iter()
        .any(|tried| tried.host == repair.host && tried.fix == repair.fix)
}

/// Returns a repair that writes `text`. Without `permissions`, only root can read the file.
pub(super) fn writing(
    host: &str,
    what: String,
    path: &str,
    text: String,
    permissions: Option<[String; 3]>,
) -> HostRepair {
    let permissions = permissions.unwrap_or_else(|| ["600", "root", "root"].map(str::to_owned));
    let fix = RepairAction::Write { path: path.to_owned(), sha256: digest(&text), permissions };
    HostRepair { content: Some(text), ..HostRepair::new(host, what, fix) }
}

/// Whether a running kubelet would start etcd on this host.
pub(super) fn has_etcd_pod(host: &Host<'_>) -> bool {
    host.etcd.is_some_and(|(_, node)| {
        node.is_run(Deployment::Kubeadm) && node.etcd().is_some_and(|it| it.enabled)
    })
}

/// Returns why the host's member must stay down, or must not be restarted; `None` if it may start.
pub(super) fn must_not_start(host: &Host<'_>) -> Option<&'static str> {
    let (view, node) = host.etcd?;
    let etcd = node.etcd()?;
    let replica = Replica { host: &host.name, etcd };
    let belongs = if view.quorum.present {
        node.member.is_some() && node.verdict != MemberVerdict::ForeignCluster
    } else {
        view.nodes.len() == 1 || replica.belongs(view.status)
    };
    if !etcd.has_data() {
        Some("without its data, the member may form an empty cluster")
    } else if !etcd.unsafe_settings.is_empty() {
        Some("the member's configuration would split the cluster")
    } else {
        (!belongs && etcd.running_for.is_none())
            .then_some("the member's data may belong to another cluster")
    }
}
