//! Chooses the smallest change that repairs a broken link.
//!
//! `units`, `pods` and `ports` tell from a host's facts what has to change, and `files` chooses where a lost file comes from.
//! No repair touches etcd's data, or lets a member start whose data is lost or outdated.

mod files;
mod pods;
mod ports;
#[cfg(test)]
mod tests;
mod units;

use super::super::decision::{Fix, HostRepair, MemberVerdict, REPAIR, Remedy};
use super::super::kube::facts::DryRun;
use super::super::kube_view::KubeView;
use super::super::paths::Deployment;
use super::super::replica::Replica;
use super::super::words::{PLAY, shell_word};
use super::finding::{Fault, Link, Pod};
use super::{Host, api};
use crate::distribution::Distribution;
use indexmap::IndexSet;

/// How many repairs of one fault its remedy names.
const MOST_NAMED: usize = 2;

/// Adds the repairs to the fault of a host's link, and makes them its remedy.
pub(super) fn of_host(host: &Host<'_>, link: Link, fault: &mut Fault) {
    let listener = ports::name_listener(host, fault);
    let starts_etcd = matches!(link, Link::EtcdUnit | Link::Manifest(Pod::Etcd) | Link::EtcdPod)
        || (matches!(link, Link::Runtime | Link::Kubelet) && has_etcd_pod(host));
    if let Some(why) = must_not_start(host).filter(|_| starts_etcd) {
        if matches!(link, Link::Runtime | Link::Kubelet) && !fault.independent {
            fault.remedy = format!("recover etcd before you start anything on WHO: {why}").into();
        }
    } else if is_ours(host) {
        let repairs = listener.and_then(|listener| ports::free(host, link, listener));
        offer(host.cluster, fault, repairs.or_else(|| planned(host, link)).unwrap_or_default());
    }
}

/// Adds the repair of a webhook that cannot be called. One that denies requests is somebody's policy.
pub(super) fn of_cluster(cluster: &KubeView<'_>, link: Link, fault: &mut Fault) {
    let failing = cluster.ready_apis().find_map(|host| {
        let facts = &cluster.status.hosts.get(host)?.kube()?.facts;
        let Some(DryRun::Failed(error)) = &facts.write else { return None };
        Some((
            host,
            api::webhook_in(facts, error)
                .filter(|_| error.starts_with("failed calling webhook"))?,
        ))
    });
    let Some((host, (webhook, object))) = failing.filter(|_| link == Link::Admission) else {
        return;
    };
    let repair = HostRepair {
        caveat: "its policy is not enforced while its server is down".to_owned(),
        consent: Some(webhook.clone()),
        ..new(
            host,
            format!("set `failurePolicy: Ignore` for the webhook {webhook}"),
            Fix::IgnoreWebhook { object: object.clone(), webhook: webhook.clone() },
        )
    };
    offer(cluster, fault, vec![repair]);
}

fn planned(host: &Host<'_>, link: Link) -> Option<Vec<HostRepair>> {
    if link == Link::EtcdUnit {
        return units::etcd(host);
    }
    let node = host.node()?;
    match link {
        Link::Runtime => units::runtime(&node),
        Link::Kubelet => units::kubelet(&node),
        Link::Manifest(pod) => pods::manifest(&node, pod),
        Link::EtcdPod => pods::container(&node, Pod::Etcd),
        Link::ApiServer => pods::container(&node, Pod::ApiServer),
        Link::Controller(pod) => pods::container(&node, pod),
        Link::AdminKubeconfig => {
            let (path, _) =
                node.kube.facts.damaged.iter().find(|(path, _)| path.ends_with("/admin.conf"))?;
            Some(vec![files::restore(host, path)?])
        }
        _ => None,
    }
}

fn offer(cluster: &KubeView<'_>, fault: &mut Fault, mut repairs: Vec<HostRepair>) {
    repairs.retain(|repair| !was_tried(cluster, repair));
    if repairs.is_empty() {
        return;
    }
    let mut named: Vec<String> =
        repairs.iter().take(MOST_NAMED).map(|it| it.what.clone()).collect();
    named.extend(
        (repairs.len() > MOST_NAMED).then(|| format!("and {} more", repairs.len() - MOST_NAMED)),
    );
    let command = confirming(&repairs).map_or(PLAY.to_owned(), |option| format!("{PLAY} {option}"));
    let of_host = !matches!(repairs[0].fix, Fix::IgnoreWebhook { .. });
    let place = if of_host { "on WHO, " } else { "" };
    fault.remedy = Remedy::from(format!("{place}{}", named.join(", "))).by(command);
    fault.repairs = repairs;
}

/// Returns the option that confirms these repairs by name; `None` if none of them needs it.
pub(in crate::cluster) fn confirming<'r>(
    repairs: impl IntoIterator<Item = &'r HostRepair>,
) -> Option<String> {
    let names: IndexSet<String> =
        repairs.into_iter().flat_map(|it| &it.consent).map(|it| shell_word(it)).collect();
    (!names.is_empty()).then(|| format!("-e {REPAIR}={}", Vec::from_iter(names).join(",")))
}

fn was_tried(cluster: &KubeView<'_>, repair: &HostRepair) -> bool {
    cluster.wanted.repaired.iter().any(|tried| tried.host == repair.host && tried.fix == repair.fix)
}

fn new(host: &str, what: String, fix: Fix) -> HostRepair {
    HostRepair {
        host: host.to_owned(),
        what,
        caveat: String::new(),
        consent: None,
        fix,
        units: Vec::new(),
        pod: None,
    }
}

/// Whether the host is left to repairs: not to another distribution, a replacement, a join, or somebody's maintenance.
fn is_ours(host: &Host<'_>) -> bool {
    let wanted = host.cluster.wanted;
    let is_marked = host.wanted.is_some_and(|it| it.declared_broken)
        || wanted.hosts.iter().any(|it| it.host == host.name && it.declared_broken);
    let is_unfinished = host.node().is_some_and(|node| node.kube.joining || node.kube.rebuilding);
    let is_drained = host.wanted.is_some_and(|it| !it.control_plane)
        && host.object().is_some_and(|it| it.unschedulable);
    let declared = wanted.distribution.as_deref().and_then(Distribution::named);
    let found = host.status.and_then(|it| it.etcd.as_ref()).and_then(Distribution::recognized);
    declared.or(found).is_none() && !is_marked && !is_unfinished && !is_drained
}

/// Whether a running kubelet would start etcd on this host.
fn has_etcd_pod(host: &Host<'_>) -> bool {
    host.etcd.is_some_and(|(_, node)| {
        node.is_run(Deployment::Kubeadm) && node.etcd().is_some_and(|it| it.enabled)
    })
}

/// Returns why the host's member must stay down, or must not be restarted; `None` if it may start.
fn must_not_start(host: &Host<'_>) -> Option<&'static str> {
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
