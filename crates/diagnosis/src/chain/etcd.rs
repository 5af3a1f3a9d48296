//! Checks the links of etcd. The state of each member comes from [`EtcdView`], which recoveries also decide on.

use super::finding::{Fault, Pod, State, Suspect};
use super::subject::{Host, Node};
use super::{changes, known_errors, network, pod_state, pods, services, unit_state};
use crate::etcd_view::{Cluster, EtcdNode, EtcdView, unreachable_peers};
use crate::kube_view::KubeView;
use crate::remedy::Remedy;
use crate::verdict::MemberVerdict;
use rrecover_state::distribution::kubespray::defaults;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{Member, Unit};
use rrecover_state::url::share_url;
use rrecover_state::words::listed;

/// After how many seconds an only member serves its clients.
const SERVES: u64 = 10;

pub(super) fn unit(host: &Host<'_>) -> Option<State> {
    let (view, node) = host.etcd.filter(|(_, node)| !node.is_run(Deployment::Kubeadm))?;
    let unconfigured = Fault::new("etcd runs on WHO without its configuration", Remedy::default());
    let mut fault = member(view, node)
        .or_else(|| blocked(host))
        .or(node.runs_unconfigured().then_some(unconfigured))?;
    // A lost file can make a member look like no member at all, or like one that the others refuse.
    let silent =
        node.etcd().filter(|etcd| is_down(node) || (node.view.is_none() && etcd.has_data()));
    let Some(facts) = silent.map(|etcd| &etcd.facts) else {
        return Some(fault.into());
    };
    let name = node.etcd()?.layout.as_ref().map_or("etcd", |layout| &layout.unit);
    if facts.etcd.enabled.starts_with("masked") {
        fault = services::masked(&fault.summary, name, facts);
    } else if let Some((path, damage)) =
        services::lost_files(host, facts, (&facts.etcd, node.etcd()?.unit)).next()
    {
        fault = known_errors::damaged_file(&fault.summary, path, damage).seen(fault.evidence);
    } else if node.etcd()?.unit == Unit::Absent && facts.system.now > 0 {
        fault = services::absent(&fault.summary, name).seen(fault.evidence);
    }
    if !fault.repaired_by_start {
        fault.changes = changes::of_service(host, facts, &facts.etcd);
    }
    Some(fault.into())
}

pub(super) fn pod(host: &Host<'_>) -> Option<State> {
    let (view, node) = host.etcd.filter(|(_, node)| node.is_run(Deployment::Kubeadm))?;
    let mut fault = member(view, node).or_else(|| blocked(host))?;
    // An edit that the error names may only look like damaged data.
    fault
        .suspects
        .extend(view.crash(node).map(|_| Suspect::named(&host.name, Some(Pod::Etcd), &[])));
    fault.suspects.extend(deaf(view, node));
    if let Some(kube) = host.status.and_then(|status| status.kube()).filter(|_| is_down(node)) {
        let of_pod = pods::failure(&Node { host, kube, object: None }, Pod::Etcd, &fault.summary);
        fault.changes.clone_from(&of_pod.changes);
        fault.suspects.clone_from(&of_pod.suspects);
        if view.crash(node).is_none()
            && !of_pod.evidence.is_empty()
            && !kube.processes.contains_key("etcd")
        {
            fault = Fault { repaired_by_start: !of_pod.independent, ..of_pod };
            if pod_state::not_started(&kube.facts, Pod::Etcd.name()).is_some() {
                "the kubelet on WHO cannot start etcd".clone_into(&mut fault.summary);
                fault.repaired_by_start = false;
            }
        }
    }
    Some(fault.into())
}

/// The hosts form one cluster. A host that has been set up anew is a fault of that host.
pub(super) fn one_cluster(_: &KubeView<'_>, view: &EtcdView<'_>) -> Option<State> {
    let has_new_host = || view.status.hosts.keys().any(|it| view.status.is_second_cluster(it));
    (view.split_brain() && !has_new_host()).then_some(())?;
    let clusters = view.clusters.iter().filter(|it| it.count.quorum.present);
    let describe = |cluster: &Cluster<'_>| {
        let mut hosts: Vec<String> = view.hosts_in(cluster).into_iter().cloned().collect();
        if hosts.is_empty() {
            hosts.extend(cluster.members.iter().map(|it| it.name.clone()));
        }
        // The members that a reset leaves behind still have its peer URL in their list.
        let lists_it = |other: &Cluster<'_>| {
            let is_listed = |own: &Member| {
                other.members.iter().any(|it| share_url(&it.peer_urls, &own.peer_urls))
            };
            other.id != cluster.id && matches!(&cluster.members[..], [own] if is_listed(own))
        };
        let origin = if view.clusters.iter().any(lists_it) {
            ", which was reset or restored alone"
        } else {
            ""
        };
        format!("cluster {:x} runs on {}{origin}", cluster.id, listed(&hosts, "and"))
    };
    let fault = Fault::new("two etcd clusters have quorum side by side", Remedy::default());
    Some(Fault { fatal: true, ..fault.seen(clusters.map(describe)) }.into())
}

/// Whether the member has its data, but does not answer.
pub(super) fn is_down(node: &EtcdNode<'_>) -> bool {
    node.view.is_none() && matches!(node.verdict, MemberVerdict::EtcdDown | MemberVerdict::Unknown)
}

/// Suspects the settings for clients of an only member that has run for a while, and answers none.
fn deaf(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Option<Suspect> {
    let host = node.host.filter(|_| view.quorum.voters == 1 && node.view.is_none())?;
    node.etcd()?.running_for.filter(|seconds| *seconds >= SERVES)?;
    let settings = &["--cert-file", "--key-file", "--trusted-ca-file", "--listen-client-urls"];
    changes::edited(view.status.hosts.get(host)?.kube()?, host, Pod::Etcd, settings)
}

/// A member that is silent behind its host's firewall does not wait for quorum.
fn blocked(host: &Host<'_>) -> Option<Fault> {
    let is_blocked = is_down(host.etcd?.1) && network::blocks_itself(&host.node()?);
    is_blocked.then(|| Fault::new("etcd does not answer on WHO", Remedy::default()))
}

/// Returns the fault of a member. A member that only waits for quorum has none.
fn member(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> Option<Fault> {
    let waits = matches!(node.verdict, MemberVerdict::NoQuorumSurvivor)
        || (node.verdict == MemberVerdict::Unknown
            && node.etcd().is_some_and(|it| it.running_for.is_some()));
    let unreachable = unreachable_peers(&view.nodes, node);
    if waits && !unreachable.is_empty() {
        let remedy = Remedy::from(
            "open etcd's peer port in the firewalls, or restore the route between the members",
        );
        let fault = Fault::new("etcd runs on WHO, but cannot reach its peers", remedy);
        return Some(fault.seen([format!("cannot connect to {}", unreachable.join(", "))]));
    }
    if node.healthy()
        || (waits && !view.quorum.present)
        || (node.member.is_none() && !node.in_etcd())
    {
        return None;
    }
    let summary = view.trouble(node);
    let fault = match view.crash(node).filter(|_| is_down(node)) {
        Some(error) => known_errors::fault(summary, error, &log(view, node)),
        None => Fault { repaired_by_start: true, ..Fault::new(summary, Remedy::default()) },
    };
    let data_is_lost = matches!(
        node.verdict,
        MemberVerdict::StorageLost | MemberVerdict::Corrupt | MemberVerdict::ForeignCluster
    );
    let damaged = node.etcd().filter(|it| it.stored.database_damaged);
    let fault =
        fault.seen(damaged.map(|it| format!("`{}/member/snap/db` is damaged", it.data.path)));
    Some(Fault {
        // The error with which a server exits is also its member's.
        independent: data_is_lost || (fault.independent && view.wanted.servers.is_empty()),
        ..fault.seen(node.reasons.clone())
    })
}

pub(super) fn quorum(_: &KubeView<'_>, view: &EtcdView<'_>) -> Option<State> {
    let quorum = view.quorum;
    let fault = |summary: &str, seen| Fault::new(summary, Remedy::default()).seen([seen]);
    if view.nodes.is_empty() {
        None
    } else if !quorum.present {
        let seen = format!(
            "{} of {} voters are healthy, {} are needed",
            quorum.healthy, quorum.voters, quorum.needed
        );
        let waiting = view.members().filter(|node| !node.healthy() && member(view, node).is_none());
        let waiting = waiting.map(|node| format!("{}: {}", node.label(), node.reasons.join("; ")));
        let suspects = view.members().filter_map(|node| deaf(view, node)).collect();
        Some(Fault { suspects, ..fault("etcd has no quorum", seen).seen(waiting) }.into())
    } else {
        let (_, alarm) = view.alarms().pop_first()?;
        let seen = format!("etcd has raised the alarm {}", alarm.word());
        Some(Fault { fatal: true, ..fault("etcd takes no writes", seen) }.into())
    }
}

/// Returns the command that shows the last lines of the member's log, to run on its host.
fn log(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> String {
    let server = view.distribution.conventions().server.as_ref().map(|server| server.unit);
    let found =
        node.etcd().and_then(|etcd| etcd.layout.as_ref()).map(|layout| layout.unit.as_str());
    match node.etcd().and_then(|etcd| etcd.deployment) {
        Some(Deployment::Kubeadm) => {
            let kube = node.etcd().and_then(|etcd| etcd.layout.as_ref()?.kubernetes.as_ref());
            pod_state::log(kube.map_or(defaults::POD_LOG_DIR, |it| &it.pod_log_dir), Pod::Etcd)
        }
        Some(Deployment::Container) => "docker logs --tail 50 etcd".to_owned(),
        _ => unit_state::log(server.or(found).unwrap_or("etcd")),
    }
}

/// Returns the command that shows the last lines of the member's log.
pub fn log_command(view: &EtcdView<'_>, node: &EtcdNode<'_>) -> String {
    format!("rrecover exec -b {} -- {}", node.label(), log(view, node))
}
