//! Tests OpenShift 4: its scripts restore one host, its operators do the rest, and a run does the manual steps.

use super::cases;
use super::lab::{Lab, three};
use super::remove::leave;
use crate::decide;
use crate::guard::{Change, Guard};
use rrecover_state::distribution::OPENSHIFT4;
use rrecover_state::goal::Goal;
use rrecover_state::paths::Deployment;
use rrecover_state::status::StoredMember;

fn planes() -> Lab {
    three().laid_out(Some(OPENSHIFT4), Deployment::Process)
}

cases! {
    all_is_well: planes() => "Ok: nothing = node1,node2,node3";
    what_a_run_that_died_told_the_operator_is_taken_back:
        planes().etcd("node2", |etcd| etcd.marks.told_operator = true) => "Ok: repair = node1,node2,node3";
    what_is_stopped_is_started: planes().stopped("node2") => "DegradedQuorumKept: start node2";
    a_dead_member_leaves: planes().dead("node2").declared("node2") =>
        "DegradedQuorumKept: repair -etcd2 = node1,node3";
    a_new_machine_is_added_by_the_operator: planes().wiped("node2").declared("node2") =>
        "DegradedQuorumKept: repair -etcd2 retire node2 = node1,node3,node2";
    a_survivor_is_restored: planes().each(&["node2", "node3"], |lab, host| lab.dead(host).declared(host)) =>
        "QuorumLostSurvivor: restore = node1 ?2";
}

#[test]
fn a_removal_leaves_to_the_operators_what_is_theirs() {
    let decision = leave(&planes(), &["node3", "worker1"]).decided();
    let kube = decision.kube.unwrap();
    assert_eq!(kube.remove.len(), 2);
    assert!(kube.reset.is_empty() && kube.control_plane.is_empty() && kube.proxies.is_empty());
    assert!(decision.etcd.converge.is_empty() && decision.etcd.operator.is_some());
    assert!(decision.warnings.iter().any(|one| one.contains("power off node3 and worker1")));
}

#[test]
fn kubelets_without_a_certificate_that_holds_are_let_in() {
    let mut case = leave(&planes(), &[]);
    case.wanted.goal = Goal::Renew { days: 30 };
    assert!(decide(&case.wanted, &case.status).unwrap().kube.is_none(), "all have one");
    let host = case.status.hosts.get_mut("worker2").unwrap();
    host.kube.as_mut().unwrap().as_mut().unwrap().node = None;
    let kube = decide(&case.wanted, &case.status).unwrap().kube.unwrap();
    assert_eq!(kube.kubelets.keys().collect::<Vec<_>>(), ["worker2"]);
    assert!(kube.renew.hosts.is_empty(), "nobody else issues it");
}

/// The configuration is read from the process, so that of a stopped member is empty.
#[test]
fn a_stopped_member_is_recognized_by_the_members_in_its_database() {
    let may_start = |stored: [u64; 3], revision: i64| {
        let member = |id| StoredMember { id, name: format!("{id:x}"), ..StoredMember::default() };
        let lab = planes().stopped_at("node2", revision).etcd("node2", |etcd| {
            etcd.config = None;
            etcd.stored.members = Some(stored.map(member).to_vec());
        });
        let (wanted, status) = (lab.wanted(), lab.status());
        let change = Change { starts: vec!["node2".into()], ..Change::default() };
        Guard::default().check(&wanted, &status, &change).is_ok()
    };
    assert!(may_start([0xe1, 0xe2, 0xe3], 1));
    assert!(!may_start([0xe1, 0xf2, 0xf3], i64::MAX), "two of them may have gone on alone");
}
