//! Tests embedded etcd (k3s, RKE2, k0s): one server is reset, the others join, and only a recovery changes members.

use super::cases;
use super::lab::{Lab, three};
use super::remove::leave;
use crate::decide;
use crate::decision::{Action, WantedCluster};
use crate::goal::Goal;
use crate::kube::status::Certificate;
use crate::paths::Deployment;
use crate::status::{EtcdHost, Unit};

fn servers() -> Lab {
    three().laid_out(None, Deployment::Embedded)
}

fn controllers() -> Lab {
    servers().each(&["node1", "node2", "node3"], |lab, host| {
        lab.etcd(host, |etcd| {
            etcd.deployment = Some(Deployment::Server);
            etcd.data.path = "/var/lib/k0s/etcd".into();
            etcd.config.as_mut().unwrap().data_dir = "/var/lib/k0s/etcd".into();
        })
    })
}

cases! {
    all_is_well: servers() => "Ok: nothing = node1,node2,node3";
    what_is_stopped_is_started: servers().stopped("node2").stopped("node3") =>
        "QuorumLostRecoverable: start node2,node3";
    a_stopped_server_is_started_although_its_pod_answers:
        servers().etcd("node2", |etcd| etcd.unit = Unit::Inactive) => "Ok: start node2";
    a_survivor_is_reset: servers().each(&["node2", "node3"], |lab, host| lab.dead(host).declared(host)) =>
        "QuorumLostSurvivor: restore on node1 = node1 ?2";
    others_join_it_without_their_data:
        servers().wiped("node2").dead("node3").declared("node2").declared("node3") =>
        "QuorumLostSurvivor: restore retire node2 on node1 +node2 = node1,node2 ?2";
    a_dead_member_leaves_with_its_node: servers().dead("node2").declared("node2") =>
        "DegradedQuorumKept: repair -etcd2 = node1,node3";
    a_controller_of_k0s_that_lost_its_disk_joins_anew: controllers().wiped("node2") =>
        "DegradedQuorumKept: repair -etcd2 retire node2 +node2 = node1,node3,node2 ?1";
    a_controller_of_k0s_survives:
        controllers().wiped("node2").dead("node3").declared("node2").declared("node3") =>
        "QuorumLostSurvivor: restore retire node2 on node1 +node2 = node1,node2 ?2";
    silence_of_controllers_is_no_proof: controllers().dead("node2").dead("node3") =>
        "Unknown: refuse I-02";
}

#[test]
fn servers_that_joined_after_the_configured_members_are_members() {
    let lab = servers().each(&["node1", "node2", "node3"], |lab, host| {
        let known = usize::from(host == "node1");
        let forget =
            |etcd: &mut EtcdHost| etcd.config.as_mut().unwrap().initial_cluster.truncate(known);
        lab.stopped(host).etcd(host, forget)
    });
    let decision = decide(&lab.wanted(), &lab.status()).unwrap();
    assert_eq!(decision.etcd.quorum.voters, 3);
}

#[test]
fn the_steps_after_an_interrupted_reset_are_repeated_once() {
    let resumed = |lab: Lab, change: fn(&mut WantedCluster)| {
        let lab = lab.restored_on("node1").set_aside("node2", "OLD").set_aside("node3", "OLD");
        let mut wanted = WantedCluster { interrupted_run: Some("OLD".into()), ..lab.wanted() };
        change(&mut wanted);
        let decision = decide(&wanted, &lab.status()).unwrap();
        let warns = decision.warnings.iter().any(|it| it.contains("restart the agents"));
        (decision.etcd.completes_reset(), warns)
    };
    assert_eq!(resumed(servers(), |_| ()), (true, false));
    assert_eq!(resumed(servers(), |it| it.has_completed_reset = true), (false, false));
    assert_eq!(resumed(servers(), |it| it.interrupted_run = Some("LATER".into())), (false, false));
    assert_eq!(resumed(controllers(), |_| ()), (false, false));
    let limited = resumed(servers().limit(&["node1", "node2", "node3"]), |_| ());
    assert_eq!(limited, (false, true));
}

#[test]
fn a_member_leaves_for_good() {
    for lab in [servers(), controllers()] {
        let case = leave(&lab, &["node2"]);
        let etcd = decide(&case.wanted, &case.status).unwrap().etcd;
        assert_eq!((etcd.dead.len(), etcd.retire), (1, vec!["node2".to_owned()]));
        assert!(etcd.converge.is_empty(), "{:?}", etcd.converge);
    }
}

#[test]
fn controllers_of_k0s_are_restarted_for_new_certificates() {
    let ended = controllers().etcd("node2", |etcd| {
        etcd.certificates = vec![Certificate {
            path: "/var/lib/k0s/pki/etcd/server.crt".into(),
            common_name: "etcd-server".into(),
            issued_by: "etcd-ca".into(),
            not_before: -31_536_000,
            not_after: -1,
            written: 0,
            has_key: true,
            authority: None,
        }];
    });
    let mut wanted = ended.wanted();
    wanted.goal = Goal::Renew { days: 30 };
    let decision = decide(&wanted, &ended.status()).unwrap();
    assert_eq!(decision.action, Action::Renew);
    assert_eq!(decision.etcd.embedded.unwrap().renew, ["node2"]);
    assert_eq!(decide(&wanted, &controllers().status()).unwrap().action, Action::Nothing);
}
