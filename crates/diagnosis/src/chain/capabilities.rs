//! Lists what a working cluster does, and finds the evidence for each. A capability without evidence is not checked.

use super::finding::Link;
use super::links::{Broken, Chain};
use super::messages::summaries;
use crate::kube_view::{Capability, CapabilityFinding, CapabilityState, KubeView};
use rrecover_state::kube::activity::{Activity, Canary};
use rrecover_state::kube::facts::DryRun;
use std::collections::HashSet;

const ALL: [Capability; 6] = [
    Capability::Writes,
    Capability::Controllers,
    Capability::Pods,
    Capability::Access,
    Capability::Joining,
    Capability::Datastore,
];

/// Returns the capability that a broken link takes from the whole cluster, and not only from one host.
fn lost(broken: &Broken) -> Option<Capability> {
    let (capability, is_always) = match broken.link {
        Link::Objects | Link::Admission | Link::Quorum | Link::Database | Link::Identity => {
            (Capability::Writes, false)
        }
        Link::Authorization | Link::Leases | Link::Enabled | Link::Workloads => {
            (Capability::Controllers, false)
        }
        Link::Scheduling | Link::Room | Link::Canary => (Capability::Pods, true),
        Link::AdminKubeconfig | Link::Probes(_) => (Capability::Access, false),
        Link::Service | Link::Load => (Capability::Access, true),
        Link::Joining => (Capability::Joining, true),
        Link::Latency => (Capability::Datastore, true),
        _ => return None,
    };
    (is_always || broken.fault.fatal).then_some(capability)
}

/// Returns a finding for each capability.
pub(super) fn of(cluster: &KubeView<'_>, chain: &Chain) -> Vec<CapabilityFinding> {
    let finding = |capability| {
        let broken = chain.broken.iter().find(|it| lost(it) == Some(capability));
        let (state, evidence) = match broken {
            Some(broken) => (CapabilityState::Failed, summaries([broken], cluster).concat()),
            None if capability == Capability::Pods && lacks_workers(cluster, chain) => {
                (CapabilityState::Failed, "no node that takes workloads is ready".to_owned())
            }
            None => evidence(cluster, capability),
        };
        CapabilityFinding { capability, state, evidence }
    };
    ALL.map(finding).into()
}

/// Whether the cluster has nodes for workloads, and none of them is ready and reaches the API.
fn lacks_workers(cluster: &KubeView<'_>, chain: &Chain) -> bool {
    let silent = chain.broken.iter().filter(|it| it.link == Link::Endpoint);
    let silent: HashSet<_> = silent.filter_map(|it| it.host.as_ref()).collect();
    let silent = cluster.hosts().iter().filter(|it| silent.contains(&it.host));
    let silent: HashSet<_> = silent.map(|it| cluster.name(it)).collect();
    let mut workers = cluster.nodes().iter().filter(|it| !it.tainted).peekable();
    workers.peek().is_some() && workers.all(|it| it.ready != "True" || silent.contains(&it.name))
}

/// Only a member on a probed host has a log that was read.
fn of_datastore(cluster: &KubeView<'_>) -> &'static str {
    let mut members = cluster.status.hosts.values().filter_map(|it| it.etcd.as_ref());
    if members.any(|it| it.running_for.is_some()) {
        "the datastore passes the API server's checks, and no member logs slow syncs"
    } else {
        "the datastore passes the API server's checks"
    }
}

fn evidence(cluster: &KubeView<'_>, capability: Capability) -> (CapabilityState, String) {
    let hosts = || cluster.ready_apis().filter_map(|it| cluster.status.hosts.get(it)?.kube());
    let knows = |part: fn(&Activity) -> bool| {
        cluster.ready_apis().filter_map(|it| cluster.api(it)).any(|it| part(&it.activity))
    };
    let (knows_waiting, knows_denied) =
        (knows(|it| it.waiting.is_some()), knows(|it| it.denied.is_some()));
    let (is_shown, shown, unknown) = match (capability, &cluster.status.canary) {
        (Capability::Controllers | Capability::Pods, Some(Canary::Ran(node))) => {
            return (
                CapabilityState::Shown,
                format!("the pod of a canary Deployment ran on {node}"),
            );
        }
        (Capability::Pods, _) if cluster.lists_nodes() && cluster.nodes().is_empty() => {
            return (CapabilityState::NotApplicable, "the cluster has no nodes".to_owned());
        }
        (Capability::Joining, _) if cluster.has_servers() => {
            return (
                CapabilityState::NotApplicable,
                "the servers admit nodes by themselves".to_owned(),
            );
        }
        (Capability::Writes, _) => (
            hosts()
                .any(|it| matches!(it.facts.api.write, Some(DryRun::Admitted | DryRun::Denied(_)))),
            "a dry run of a write has passed authorization and admission, or met a policy",
            "whether the API takes writes",
        ),
        (Capability::Controllers, _) => (
            knows_waiting && knows_denied,
            "the controllers have their leases and permissions, and no workload waits for them",
            "whether controllers act on workloads",
        ),
        (Capability::Pods, _) => (
            knows_waiting && knows_denied,
            "the scheduler has its permissions, and no pod waits for it or for its node",
            "whether pods are scheduled and start",
        ),
        (Capability::Access, _) => (
            knows(|it| it.service.is_some()),
            "the Service `kubernetes` leads to the API servers",
            "whether the Service `kubernetes` leads to the API servers",
        ),
        (Capability::Joining, _) => (
            knows_denied,
            "nodes have the permissions to join and to renew their certificates",
            "whether nodes may join and renew their certificates",
        ),
        (Capability::Datastore, _) => {
            (cluster.has_api(), of_datastore(cluster), "whether the datastore keeps up")
        }
    };
    if is_shown {
        (CapabilityState::Shown, shown.to_owned())
    } else {
        (CapabilityState::NotChecked, unknown.to_owned())
    }
}
