//! Tests that a cluster is called working only with evidence for each capability.

use super::tests::{concluded, links, on_planes};
use super::{Link, judge, records};
use crate::kube_view::{Capability, CapabilityState};
use crate::severity::Severity;
use crate::testing::{Cluster, whole};
use rrecover_state::kube::activity::{Activity, Awaited, Canary, Denial, Waiting};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::permissions::PERMISSIONS;
use rrecover_state::kube::status::ApiView;

fn with_api(change: impl Fn(&mut ApiView)) -> Cluster {
    on_planes(|kube| change(kube.api.as_mut().unwrap().as_mut().unwrap()))
}

fn waiting(awaited: Awaited) -> Waiting {
    Waiting { object: "pod default/a".into(), awaited, seconds: 60, node: None, message: None }
}

fn in_state(Cluster { wanted, status }: &Cluster, state: CapabilityState) -> Vec<Capability> {
    let all = judge(wanted, status).unwrap().capabilities;
    all.into_iter().filter(|it| it.state == state).map(|it| it.capability).collect()
}

#[test]
fn a_cluster_whose_activity_is_unknown_is_not_called_working() {
    assert_eq!(in_state(&whole(), CapabilityState::Shown).len(), 6);
    let cluster = with_api(|api| api.activity = Activity::default());
    let (conclusion, severity) = concluded(&cluster);
    assert_eq!(severity, Severity::Unknown);
    assert!(conclusion.sentence.starts_with("cannot confirm"), "{conclusion:?}");
    assert_eq!(
        in_state(&cluster, CapabilityState::Shown),
        [Capability::Writes, Capability::Datastore]
    );
}

#[test]
fn an_object_that_nobody_handles_is_critical_and_no_host_is_recorded() {
    for (awaited, link) in
        [(Awaited::Controller, Link::Workloads), (Awaited::Scheduler, Link::Scheduling)]
    {
        let cluster = with_api(|api| api.activity.waiting = Some(vec![waiting(awaited)]));
        let (conclusion, severity) = concluded(&cluster);
        assert_eq!((links(&conclusion), severity), (vec![link], Severity::Critical));
        assert!(records(&cluster.wanted, &cluster.status).is_empty());
    }
}

#[test]
fn a_disabled_controller_is_the_cause_of_the_workloads_that_wait() {
    let cluster = on_planes(|kube| {
        let flags = [("controllers".to_owned(), "*,-deployment".to_owned())].into();
        let name = "kube-controller-manager".into();
        kube.facts.pods.manifests.push(PodManifest { name, flags, ..PodManifest::default() });
        kube.api.as_mut().unwrap().as_mut().unwrap().activity.waiting =
            Some(vec![waiting(Awaited::Controller)]);
    });
    let (conclusion, severity) = concluded(&cluster);
    assert!(links(&conclusion).iter().all(|it| *it == Link::Enabled), "{conclusion:?}");
    assert_eq!(severity, Severity::Critical);
}

#[test]
fn nodes_that_all_evict_their_pods_are_the_cause() {
    let (conclusion, severity) = concluded(&with_api(|api| {
        for node in api.nodes.iter_mut().flatten() {
            node.pressures = vec!["DiskPressure".into()];
        }
    }));
    assert!(links(&conclusion).iter().all(|it| *it == Link::Pressure), "{conclusion:?}");
    assert_eq!(severity, Severity::Critical);
}

#[test]
fn a_cluster_whose_only_worker_is_not_ready_is_not_called_working() {
    let (conclusion, severity) = concluded(&with_api(|api| {
        let nodes = api.nodes.as_mut().unwrap();
        for node in nodes.iter_mut() {
            node.tainted = true;
        }
        let worker = nodes.last_mut().unwrap();
        (worker.tainted, worker.ready) = (false, "Unknown".into());
    }));
    assert!(conclusion.sentence.starts_with("Kubernetes does not fully work"), "{conclusion:?}");
    assert_eq!(severity, Severity::Warning);
}

#[test]
fn lost_bindings_are_one_cause() {
    let without = |is_lost: fn(&str) -> bool| {
        let lost = PERMISSIONS.iter().filter(|it| is_lost(it.binding));
        let denied = lost.map(|it| Denial { request: it.describe(), has_binding: Some(false) });
        let denied: Vec<_> = denied.collect();
        with_api(|api| api.activity.denied = Some(denied.clone()))
    };
    let (all, severity) = concluded(&without(|_| true));
    assert_eq!((links(&all), severity), (vec![Link::Authorization], Severity::Critical));
    let of_kubeadm = without(|it| it.starts_with("kubeadm:"));
    assert_eq!(links(&concluded(&of_kubeadm).0), [Link::Joining]);
    assert_eq!(in_state(&of_kubeadm, CapabilityState::Failed), [Capability::Joining]);
    let mut acknowledged = without(|_| true);
    acknowledged.wanted.consent.acknowledged.push("nodes-cannot-join".into());
    assert!(!concluded(&acknowledged).0.causes[0].evidence.concat().contains("kubeadm:"));
    // kubeadm's manual describes how to approve each node by hand.
    assert_eq!(concluded(&without(|it| it.ends_with("approve-bootstrap"))).1, Severity::Ok);
}

#[test]
fn a_canary_that_does_not_run_is_critical_and_a_forbidden_one_is_not_checked() {
    let with = |canary| {
        let mut cluster = whole();
        cluster.status.canary = Some(canary);
        concluded(&cluster)
    };
    let (failed, severity) = with(Canary::Failed(waiting(Awaited::Sandbox)));
    assert_eq!((links(&failed), severity), (vec![Link::Canary], Severity::Critical));
    let (forbidden, _) = with(Canary::NotChecked("a quota".into()));
    assert_eq!(
        (links(&forbidden), forbidden.unchecked),
        (vec![], vec!["the canary: a quota".into()])
    );
}
