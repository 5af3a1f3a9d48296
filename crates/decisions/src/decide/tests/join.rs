//! Tests joining hosts to Kubernetes. Initially node1 to node3 are control planes with etcd, and worker1 and worker2
//! are workers.

use super::lab::{Lab, three};
use super::remove::{Case, leave};
use crate::decision::kube::{JoiningNode, KubeDecision};
use crate::decision::{Action, Decision};
use crate::testing::bare;
use crate::verify;
use rrecover_state::goal::{Goal, Removal};
use rrecover_state::kube::status::{KubeHost, PodLog};
use rrecover_state::status::{Reach, RestoreRecord, Unit};
use rrecover_state::wanted::WantedCluster;

pub(super) fn wanting(goal: Goal, lab: &Lab) -> Case {
    let mut case = leave(lab, &[]);
    case.wanted.goal = goal;
    case
}

fn kube(decision: &Decision) -> &KubeDecision {
    decision.kube.as_ref().unwrap()
}

pub(super) fn joining(decision: &Decision) -> Vec<(&str, &str)> {
    let joining = kube(decision).joining.iter();
    joining.map(|one| (one.host.as_str(), one.from.as_deref().unwrap())).collect()
}

impl Case {
    /// A host that was installed anew; the cluster still knows its node, as one that is lost.
    pub(super) fn fresh(mut self, name: &str) -> Self {
        self = self.listed(name, "Unknown");
        self.status.hosts[name].reach = Reach::Reached;
        self.status.hosts[name].kube = Some(Ok(bare()));
        self
    }

    pub(super) fn listed(mut self, name: &str, ready: &str) -> Self {
        for host in self.status.hosts.values_mut() {
            let Some(Ok(kube)) = &mut host.kube else { continue };
            let Some(Ok(api)) = &mut kube.api else { continue };
            for node in api.nodes.iter_mut().flatten().filter(|node| node.name == name) {
                ready.clone_into(&mut node.ready);
            }
        }
        self
    }

    pub(super) fn on(mut self, name: &str, change: impl FnOnce(&mut KubeHost)) -> Self {
        change(self.status.hosts[name].kube.as_mut().unwrap().as_mut().unwrap());
        self
    }

    /// Its API server does not stay up: a flag that it does not know, or no etcd to ask.
    pub(super) fn crashing(self, name: &str, last_words: &str) -> Self {
        self.on(name, |kube| {
            kube.api = Some(Err("connection refused".to_owned()));
            kube.processes.clear();
            let log = PodLog { restarts: 4, tail: vec![last_words.to_owned()] };
            kube.logs.insert("kube-apiserver".to_owned(), log);
        })
    }

    fn declared(mut self, name: &str) -> Self {
        for node in self.wanted.nodes.iter_mut().filter(|node| node.host == name) {
            node.declared_broken = true;
        }
        self
    }

    /// Without a quorum of etcd no API server answers.
    fn silent(mut self) -> Self {
        for host in self.status.hosts.values_mut() {
            if let Some(Ok(kube)) = &mut host.kube
                && kube.api.is_some()
            {
                kube.api = Some(Err("etcd does not answer".to_owned()));
            }
        }
        self
    }
}

#[test]
fn a_fresh_worker_joins_and_the_others_are_left_alone() {
    let case = wanting(Goal::Scale, &three()).gone("worker2");
    let decision = case.decided();
    assert_eq!(decision.action, Action::Join);
    assert_eq!(joining(&decision), [("worker2", "worker1")]);
    let kube = kube(&decision);
    assert!(kube.forget.is_empty() && kube.proxies.is_empty() && kube.restart.is_empty());
    assert_eq!(kube.control_plane, [kube.coordinator.clone().unwrap()]);
    assert!(decision.confirm.is_empty() && decision.etcd.promised.is_empty());

    let before = verify(&decision, &case.status, &case.wanted);
    assert!(before.findings.iter().any(|one| one.contains("`worker2` is not in")), "{before:?}");
    let whole = wanting(Goal::Scale, &three());
    assert!(verify(&decision, &whole.status, &whole.wanted).holds);
    assert_eq!(whole.decided().action, Action::Nothing);
}

#[test]
fn a_worker_joins_although_a_member_of_etcd_is_down() {
    let case = wanting(Goal::Scale, &three().dead("node3")).gone("worker2");
    let decision = case.decided();
    assert_eq!(joining(&decision), [("worker2", "worker1")]);
}

#[test]
fn who_gives_programs_is_of_the_same_kind_where_it_can_and_always_of_the_same_architecture() {
    // The first worker of all gets them from a control plane.
    let decision = wanting(Goal::Scale, &three()).gone("worker1").gone("worker2").decided();
    assert_eq!(joining(&decision), [("worker1", "node1"), ("worker2", "node1")]);
    let mut case = wanting(Goal::Scale, &three()).gone("worker2");
    let kube = case.status.hosts["worker2"].kube.as_mut().unwrap().as_mut().unwrap();
    kube.machine = "aarch64".to_owned();
    let refusal = case.refused();
    assert_eq!(refusal.rule, "P21");
    assert!(refusal.reason.contains("has the architecture `aarch64`"), "{}", refusal.reason);
    // Unless a playbook of the operator's installs it.
    case.wanted.bootstrap = true;
    assert!(case.decided().kube.unwrap().joining[0].from.is_none());
}

#[test]
fn what_a_join_that_was_cut_off_left_is_cleared_and_a_node_never_is() {
    let half = |change: fn(&mut rrecover_state::kube::status::KubeHost)| {
        let mut case = wanting(Goal::Scale, &three()).gone("worker2");
        change(case.status.hosts["worker2"].kube.as_mut().unwrap().as_mut().unwrap());
        case.decided()
    };
    let decision = half(|kube| kube.kubelet = Unit::Activating);
    assert!(kube(&decision).joining[0].leftovers);
    // It has a certificate: it is a node, of this cluster or of another one.
    let decision = half(|kube| kube.node = Some("worker2".to_owned()));
    assert_eq!(decision.action, Action::Nothing);
    assert!(decision.warnings.iter().any(|text| text.contains("worker2 is left unchanged")));
    // Its files are gone, but it works: that is no reason to take it down.
    let mut case = wanting(Goal::Scale, &three()).fresh("worker2").listed("worker2", "True");
    // Or nothing runs there, and the cluster has not noticed yet.
    assert_eq!(joining(&case.decided()), [("worker2", "worker1")]);
    case.status.hosts["worker2"].kube.as_mut().unwrap().as_mut().unwrap().kubelet = Unit::Active;
    assert_eq!(case.decided().action, Action::Nothing);
}

#[test]
fn the_limit_says_who_joins() {
    let mut case = wanting(Goal::Scale, &three()).gone("worker1").gone("worker2");
    case.wanted.limit = Some(vec!["worker2".to_owned()]);
    let decision = case.decided();
    assert_eq!(joining(&decision), [("worker2", "node1")]);
    assert!(decision.warnings.iter().any(|text| text.contains("worker1 does not join")));
}

#[test]
fn without_an_api_server_or_with_a_wrong_clock_nobody_joins() {
    let refusal = wanting(Goal::Scale, &three()).gone("worker2").silent().refused();
    assert_eq!(refusal.rule, "P22");
    let mut case = wanting(Goal::Scale, &three()).gone("worker2");
    case.status.hosts["worker2"].clock_offset_ms = Some(90_000);
    assert_eq!(case.refused().rule, "I-28");
}

#[test]
fn a_control_plane_that_was_installed_anew_is_recovered_with_its_member() {
    let lab = three().reinstalled("node1").declared("node1");
    let case = wanting(Goal::Recover, &lab).fresh("node1").declared("node1");
    let decision = case.decided();
    assert_eq!(decision.action, Action::Repair);
    assert_eq!(joining(&decision), [("node1", "node2")]);
    let kube = kube(&decision);
    assert_eq!((kube.forget.as_slice(), kube.gone.len()), (&["node1".to_owned()][..], 1));
    assert!(kube.restart.is_empty());
    assert_ne!(kube.coordinator.as_deref(), Some("node1"));
    assert_eq!(kube.api_servers.len(), 3);
}

#[test]
fn when_etcd_is_restored_the_surviving_control_plane_starts_anew_and_the_others_join_it() {
    let lab = three().reinstalled("node1").reinstalled("node2");
    let lab = lab.declared("node1").declared("node2");
    let case = wanting(Goal::Recover, &lab).fresh("node1").fresh("node2").silent();
    let decision = case.decided();
    assert_eq!(decision.action, Action::Restore);
    let kube = kube(&decision);
    assert_eq!(kube.restart, ["node3"]);
    assert_eq!(joining(&decision), [("node1", "node3"), ("node2", "node3")]);
    // Nobody can say which nodes are listed.
    assert_eq!(kube.forget, ["node1", "node2"]);
    assert_eq!(kube.coordinator.as_deref(), Some("node3"));
    assert!(kube.serves_first && !decision.is_at_once());
    assert!(decision.etcd.joining.iter().all(|member| member.learner));
}

#[test]
fn members_that_would_take_quorum_from_the_survivor_start_together_with_it() {
    let lab = three().version("3.5.16").reinstalled("node1").reinstalled("node2");
    let lab = lab.declared("node1").declared("node2");
    let decision = wanting(Goal::Recover, &lab).fresh("node1").fresh("node2").silent().decided();
    assert!(decision.is_at_once() && !kube(&decision).serves_first);
}

#[test]
fn control_planes_that_only_lost_their_etcd_stay_what_they_are() {
    let lab = three().wiped("node1").wiped("node2").declared("node1").declared("node2");
    let case = wanting(Goal::Recover, &lab).declared("node1").declared("node2").silent();
    let decision = case.decided();
    assert_eq!(decision.action, Action::Restore);
    let kube = kube(&decision);
    assert!(kube.joining.is_empty() && kube.forget.is_empty());
    assert_eq!(kube.restart, ["node1", "node2", "node3"]);
    // Their etcd client certificates may be lost too.
    assert!(decision.is_at_once() && !kube.serves_first);
}

#[test]
fn a_control_plane_that_is_gone_for_good_is_forgotten() {
    let case = wanting(Goal::Recover, &three().dead("node3").declared("node3"));
    let case = case.off("node3").listed("node3", "Unknown").declared("node3");
    let decision = case.decided();
    assert_eq!(kube(&decision).forget, ["node3"]);
    assert!(decision.confirm.iter().any(|text| text.contains("delete node node3")));
    // One that nobody gave up may come back.
    let case = wanting(Goal::Recover, &three().dead("node3").declared("node3"));
    let case = case.off("node3").listed("node3", "Unknown");
    assert!(kube(&case.decided()).forget.is_empty());
}

#[test]
fn without_any_control_plane_there_is_nothing_to_join() {
    let mut case = wanting(Goal::Recover, &three()).silent();
    for name in ["node1", "node2", "node3"] {
        case = case.fresh(name);
    }
    let refusal = case.refused();
    assert_eq!(refusal.rule, "P12");
    // One that was too busy to be looked at may be a control plane.
    case.status.hosts["node2"].kube = Some(Err("no exit code after 8s".to_owned()));
    assert_eq!(case.refused().rule, "I-02");
}

#[test]
fn a_control_plane_is_added_only_beside_those_that_are_well() {
    let decision = wanting(Goal::AddControlPlane, &three()).gone("node3").decided();
    assert_eq!(joining(&decision), [("node3", "node1")]);
    let down = wanting(Goal::AddControlPlane, &three().dead("node3")).off("node3");
    assert_eq!(down.refused().rule, "I-05");
    let lost = wanting(Goal::AddControlPlane, &three().dead("node3").dead("node2"));
    assert_eq!(lost.refused().rule, "I-05");
}

#[test]
fn a_replaced_control_plane_leaves_after_its_successor_joined() {
    let removal = Removal { hosts: vec!["node1".to_owned()], reset: true, only_etcd: false };
    let case = wanting(Goal::Replace(removal), &three().fresh("node4")).gone("node4");
    let decision = case.decided();
    assert_eq!(decision.action, Action::Remove);
    assert_eq!(joining(&decision).len(), 1);
    let etcd = &decision.etcd;
    let promised: Vec<&str> = etcd.promised.iter().map(|one| one.host.as_str()).collect();
    assert_eq!(promised, ["node2", "node3", "node4"]);
    assert_eq!((etcd.joining.len(), etcd.dead.len()), (1, 1));
    let kube = kube(&decision);
    assert_eq!((kube.remove.len(), kube.api_servers.len()), (1, 3));
    // Before it has joined there is nothing on it that could be told.
    assert_eq!(kube.control_plane, ["node2", "node3"]);
    assert!(!decision.warnings.iter().any(|text| text.contains("members are left")));
}

const BAD_FLAG: &str = "Error: unknown flag: --nonsense";
const NO_ETCD: &str = "dial tcp 10.0.0.1:2379: connect: connection refused";

#[test]
fn a_control_plane_that_only_ssh_does_not_reach_is_not_forgotten() {
    let case = wanting(Goal::Recover, &three().dead("node3").declared("node3"));
    let decision = case.off("node3").declared("node3").decided();
    assert!(kube(&decision).forget.is_empty());
    assert!(decision.warnings.iter().any(|text| text.contains("is ready: the node stays")));
}

#[test]
fn a_sick_api_server_keeps_no_other_control_plane_from_coming_back() {
    let lab = three().reinstalled("node3").declared("node3");
    let case = wanting(Goal::Recover, &lab).fresh("node3").crashing("node2", BAD_FLAG);
    let decision = case.decided();
    assert_eq!(joining(&decision), [("node3", "node1")]);
    assert_eq!(kube(&decision).control_plane, ["node1"]);
    assert!(decision.warnings.iter().any(|text| text.contains("on node2 is not ready, so")));
    // It is not ready because it asks members that are gone: that is set right.
    let astray = case.on("node2", |kube| {
        let old = vec!["https://10.9.9.9:2379".to_owned()];
        kube.manifests["kube-apiserver"].etcd_servers = old;
    });
    let decision = astray.decided();
    assert_eq!(kube(&decision).control_plane, ["node1", "node2"]);
    assert_eq!(kube(&decision).etcd_servers.len(), 3);
}

#[test]
fn pods_that_know_an_etcd_from_before_its_restore_are_started_anew() {
    let restored = 1_750_000_000;
    let mut case = wanting(Goal::Recover, &three());
    case.status.observed_at = "2026-11-21T00:00:00Z".to_owned();
    case.status.hosts["node1"].etcd.as_mut().unwrap().marks.restored = Some(RestoreRecord {
        token: String::new(),
        at: restored,
        snapshot: None,
        alone: true,
        ..RestoreRecord::default()
    });
    // The run was cut off after it had come to the first one.
    let case = case.on("node1", |kube| {
        kube.processes["kube-apiserver"] = restored + 60;
    });
    let decision = case.decided();
    assert_eq!(decision.action, Action::Join);
    assert_eq!(kube(&decision).restart, ["node2", "node3"]);
    let limited = Some(vec!["node1".to_owned(), "node2".to_owned()]);
    let wanted = WantedCluster { limit: limited, ..case.wanted.clone() };
    let limited = Case { wanted, status: case.status.clone() }.decided();
    assert_eq!(kube(&limited).restart, ["node2"]);
    // The controllers keep a copy of their own.
    let late = |kube: &mut KubeHost| kube.processes["kube-apiserver"] = restored + 60;
    let case = case.on("node2", late).on("node3", late);
    assert_eq!(case.decided().action, Action::Nothing);
    let mut case = case.on("node3", |kube| {
        kube.processes.insert("kube-controller".to_owned(), restored - 60);
    });
    // Every host tells the time by its own clock.
    case.status.hosts["node3"].clock_offset_ms = Some(-90_000);
    assert_eq!(case.decided().action, Action::Nothing);
    case.status.hosts["node3"].clock_offset_ms = Some(0);
    assert_eq!(kube(&case.decided()).restart, ["node3"]);
    // Nobody counts on a worker that joins.
    let scale = WantedCluster { goal: Goal::Scale, ..case.wanted.clone() };
    assert_eq!(Case { wanted: scale, status: case.status }.decided().action, Action::Nothing);
}

#[test]
fn an_api_server_that_ended_without_its_etcd_does_not_wait_for_the_kubelet() {
    let decision = wanting(Goal::Recover, &three()).crashing("node2", NO_ETCD).decided();
    assert_eq!(
        (decision.action, &kube(&decision).restart[..]),
        (Action::Join, &["node2".to_owned()][..])
    );
    assert!(decision.confirm.is_empty());
    // One that crashes would only do so again.
    let decision = wanting(Goal::Recover, &three()).crashing("node2", BAD_FLAG).decided();
    assert_eq!(decision.action, Action::Nothing);
}

#[test]
fn nothing_is_verified_while_a_control_plane_is_not_ready() {
    let findings = |case: &Case| {
        let decision = case.decided();
        assert_eq!(decision.action, Action::Nothing);
        verify(&decision, &case.status, &case.wanted).findings
    };
    let case = || wanting(Goal::Recover, &three());
    assert!(findings(&case()).is_empty());
    let sick = case().crashing("node2", BAD_FLAG).declared("node2");
    let found = findings(&sick);
    assert!(found.len() == 1 && found[0].contains("node2 is not ready"), "{found:?}");
    let found = findings(&sick.crashing("node1", BAD_FLAG).crashing("node3", BAD_FLAG));
    assert!(found.len() == 4 && found[0] == "no API server is ready", "{found:?}");
    // Who was left out, or is only cut off from here, is not claimed to be down.
    let mut limited = case().crashing("node2", BAD_FLAG);
    limited.wanted.limit = Some(vec!["node1".to_owned(), "node3".to_owned()]);
    assert!(findings(&limited).is_empty());
    let mut etcd_alone = case().crashing("node2", BAD_FLAG);
    etcd_alone.wanted.nodes.clear();
    assert!(findings(&etcd_alone).is_empty());
}

#[test]
fn a_join_that_was_cut_off_after_kubeadm_is_finished() {
    let case = wanting(Goal::Scale, &three()).on("worker2", |kube| kube.joining = true);
    let decision = case.decided();
    assert_eq!(joining(&decision), [("worker2", "worker1")]);
    let kube = kube(&decision);
    assert!(kube.joining[0].joined && !kube.joining[0].leftovers && kube.forget.is_empty());
    // One that has nobody like it needs nothing from anybody.
    let case = case.gone("worker1").on("worker2", |kube| kube.machine = "aarch64".to_owned());
    let decision = case.on("worker1", |kube| kube.machine = "x86_64".to_owned()).decided();
    let from = |host| kube_of(&decision, host).from.clone();
    assert_eq!((from("worker1").as_deref(), from("worker2")), (Some("node1"), None));
}

#[test]
fn no_join_is_verified_while_the_kubelet_is_stopped() {
    let case = wanting(Goal::Scale, &three()).on("worker2", |kube| kube.joining = true);
    let decision = case.decided();
    assert!(verify(&decision, &case.status, &case.wanted).holds);
    let case = case.on("worker2", |kube| kube.kubelet = Unit::Inactive);
    let findings = verify(&decision, &case.status, &case.wanted).findings;
    assert_eq!(findings, ["the kubelet on worker2 does not run"]);
}

fn kube_of<'a>(decision: &'a Decision, host: &str) -> &'a JoiningNode {
    kube(decision).joining.iter().find(|one| one.host == host).unwrap()
}

#[test]
fn a_restore_is_expected_to_keep_the_identity_of_a_cluster_unless_that_is_empty() {
    for (is_empty, expected) in [(false, Some("uid")), (true, None)] {
        let case = wanting(Goal::RollBack, &three().snapshot(400))
            .on("node1", |kube| kube.facts.kubeadm.lacks_kubeadm_config = is_empty);
        assert_eq!(kube(&case.decided()).cluster_uid.as_deref(), expected);
    }
}
