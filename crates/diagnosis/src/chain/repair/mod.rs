//! Chooses the smallest change that repairs a broken link.
//!
//! `units`, `runtime`, `pods`, `manifests`, `reversal` and `ports` tell from a host's facts what has to change, and `files` lists where a lost
//! file may come from. None of them decides whether a repair needs consent: `effect` and `contents` derive what it would
//! do, and `guard::repair` compares that with what the host last ran.

mod candidates;
mod contents;
mod effect;
mod files;
mod fit;
mod manifests;
mod pods;
mod ports;
mod restored;
mod reversal;
mod runtime;
mod scope;
#[cfg(test)]
mod tests;
mod units;

pub(super) use self::contents::encryption_configuration;
pub use self::pods::lacks_programs;
pub use self::restored::{FileObjection, objections_to_files};

use super::api;
use super::authorization::Denials;
use super::finding::{Fault, Link, Pod};
use super::subject::Host;
use crate::kube_view::KubeView;
use crate::remedy::Remedy;
use candidates::{has_etcd_pod, must_not_start, vetted};
use indexmap::{IndexMap, IndexSet};
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::edge::OPERATOR;
use rrecover_state::kube::facts::DryRun;
use rrecover_state::repair::{HostRepair, REPAIR, RepairAction};
use rrecover_state::words::{PLAY, shell_word};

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
    } else if link == Link::Database {
        offer(host, fault, units::undelete(host).as_slice());
    } else if link == Link::Server {
        offer(host, fault, &units::server(host).unwrap_or_default());
    } else if is_ours(host) || link == Link::Identity {
        let repairs = listener.and_then(|listener| ports::free(host, link, listener));
        let repairs = repairs.or_else(|| planned(host, link, fault));
        offer(host, fault, &repairs.unwrap_or_default());
    }
}

/// Like [`of_host`], for a link of the whole cluster. Only one host is repaired at a time.
pub(super) fn of_cluster(
    cluster: &KubeView<'_>,
    hosts: &IndexMap<String, Host<'_>>,
    link: Link,
    fault: &mut Fault,
) {
    let node = |name: &str| hosts.get(name).filter(|it| is_ours(it))?.node();
    let of_bindings = || {
        let is_theirs =
            matches!(link, Link::Authorization | Link::Joining) && fault.suspects.is_empty();
        let denials = Denials::of(cluster).filter(|_| is_theirs)?;
        fit::bindings(&node(denials.host)?, &denials)
    };
    let reversal = fault.suspects.iter().find_map(|it| {
        let node = node(&it.host)?;
        pods::without_back_off(&node, vec![reversal::of_any(&node, fault)?]).pop()
    });
    let repair = reversal.or_else(of_bindings).or_else(|| ignoring_webhook(cluster, link));
    if let Some((host, repair)) = repair.and_then(|it| Some((hosts.get(&it.host)?, it))) {
        offer(host, fault, &[repair]);
        fault.remedy.what = fault.remedy.what.replacen("on WHO,", &format!("on {},", host.name), 1);
    }
}

/// Returns the repair of a webhook that cannot be called. One that denies requests is somebody's policy.
fn ignoring_webhook(cluster: &KubeView<'_>, link: Link) -> Option<HostRepair> {
    let failing = cluster.ready_apis().find_map(|host| {
        let facts = &cluster.status.hosts.get(host)?.kube()?.facts;
        let Some(DryRun::Failed(error)) = &facts.api.write else { return None };
        Some((
            host,
            api::webhook_in(facts, error)
                .filter(|_| error.starts_with("failed calling webhook"))?,
        ))
    });
    let (host, (webhook, object)) =
        failing.filter(|_| link == Link::Admission && !cluster.has_servers())?;
    Some(HostRepair {
        caveat: "its policy is not enforced while its server is down".to_owned(),
        ..HostRepair::new(
            host,
            format!("set `failurePolicy: Ignore` for the webhook {webhook}"),
            RepairAction::IgnoreWebhook { object: object.clone(), webhook: webhook.clone() },
        )
    })
}

fn planned(host: &Host<'_>, link: Link, fault: &Fault) -> Option<Vec<HostRepair>> {
    if link == Link::EtcdUnit {
        return units::etcd(host);
    }
    let node = host.node()?;
    match link {
        Link::Runtime if fault.suspects.is_empty() => units::runtime(&node),
        Link::Runtime | Link::Kubelet => units::kubelet(&node, fault),
        Link::Manifest(pod) => pods::manifest(&node, pod, fault),
        Link::EtcdPod => pods::container(&node, Pod::Etcd, fault),
        Link::ApiServer => pods::container(&node, Pod::ApiServer, fault),
        Link::Controller(pod) => pods::container(&node, pod, fault),
        Link::Edge(pod) => (reversal::of_kubeconfig(&node, pod.name()).map(|it| vec![it]))
            .or_else(|| pods::container(&node, pod, fault)),
        Link::Endpoint => Some(vec![reversal::of_kubeconfig(&node, "kubelet")?]),
        Link::Identity => Some(vec![fit::reset(&node)?]),
        Link::Shared => fit::shared(&node),
        Link::Stale(pod) => Some(vec![fit::restart(&node, pod)]),
        Link::Role => Some(vec![fit::role(&node)?]),
        Link::AdminKubeconfig => {
            let path = node.kube.layout.admin_conf();
            let repair = if node.kube.facts.inputs.damaged.contains_key(&path) {
                files::restore(host, &path)
            } else if api::is_forbidden(node.kube) {
                fit::bindings(&node, &Denials::of(host.cluster).filter(|it| it.host == host.name)?)
            } else {
                reversal::of_kubeconfig(&node, OPERATOR).or_else(|| reversal::of_any(&node, fault))
            };
            Some(vec![repair?])
        }
        _ => Some(pods::without_back_off(&node, vec![reversal::of_any(&node, fault)?])),
    }
}

fn offer(host: &Host<'_>, fault: &mut Fault, planned: &[HostRepair]) {
    let vet = |beside: &[HostRepair]| -> Vec<HostRepair> {
        planned.iter().filter_map(|it| Some(vetted(host, it.clone(), beside)?.0)).collect()
    };
    let mut repairs = vet(planned);
    // A restart can count on another repair only if both are certain to be made.
    let names = &host.cluster.wanted.consent.confirmed_repairs;
    if repairs.len() < planned.len() || repairs.iter().any(|it| it.consent != repairs[0].consent) {
        repairs.retain(|it| it.is_confirmed(names));
        repairs = vet(&repairs);
    }
    repairs.dedup_by(|one, other| one.fix == other.fix);
    if repairs.is_empty() {
        return;
    }
    let mut named: Vec<String> =
        repairs.iter().take(MOST_NAMED).map(|it| it.what.clone()).collect();
    named.extend(
        (repairs.len() > MOST_NAMED).then(|| format!("and {} more", repairs.len() - MOST_NAMED)),
    );
    let of_host = !matches!(repairs[0].fix, RepairAction::IgnoreWebhook { .. });
    let place = if of_host { "on WHO, " } else { "" };
    fault.remedy = Remedy::from(format!("{place}{}", named.join(", "))).by(command(&repairs));
    fault.repaired_by_start &= repairs.iter().all(|repair| repair.consent.is_none());
    fault.repairs = repairs;
}

/// Returns the command that makes these repairs.
pub(super) fn command<'r>(repairs: impl IntoIterator<Item = &'r HostRepair>) -> String {
    let option = confirming(repairs.into_iter().flat_map(HostRepair::names));
    option.map_or(PLAY.to_owned(), |option| format!("{PLAY} {option}"))
}

/// Returns the option that confirms these names; `None` if there are none.
pub fn confirming<'n>(names: impl Iterator<Item = &'n str>) -> Option<String> {
    let names: IndexSet<String> = names.map(shell_word).collect();
    (!names.is_empty()).then(|| format!("-e {REPAIR}={}", Vec::from_iter(names).join(",")))
}

/// Whether the host is left to repairs: not to another distribution, a replacement, a join, or somebody's maintenance.
pub fn is_ours(host: &Host<'_>) -> bool {
    let wanted = host.cluster.wanted;
    let is_marked = host.wanted.is_some_and(|it| it.declared_broken)
        || wanted.hosts.iter().any(|it| it.host == host.name && it.declared_broken);
    let is_unfinished = host.node().is_some_and(|node| node.kube.joining || node.kube.rebuilding);
    let is_drained = host.wanted.is_some_and(|it| !it.control_plane)
        && host.object().is_some_and(|it| it.unschedulable);
    let found = host.status.and_then(|it| it.etcd.as_ref()).and_then(Distribution::recognized);
    wanted.distribution.or(found).is_none() && !is_marked && !is_unfinished && !is_drained
}
