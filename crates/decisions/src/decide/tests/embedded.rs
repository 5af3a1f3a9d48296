//! Tests embedded etcd (k3s, RKE2, k0s): one server is reset, the others join, and only a recovery changes members.

use super::cases;
use super::lab::{Lab, three};
use super::remove::leave;
use crate::decide;
use crate::decision::{Action, Decision};
use rrecover_state::goal::Goal;
use rrecover_state::kube::status::Certificate;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{EtcdHost, LogSign, Unit};
use rrecover_state::wanted::{RunProgress, WantedCluster};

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
        let mut wanted = WantedCluster {
            progress: RunProgress { interrupted_run: Some("OLD".into()), ..RunProgress::default() },
            ..lab.wanted()
        };
        change(&mut wanted);
        let decision = decide(&wanted, &lab.status()).unwrap();
        let warns = decision.warnings.iter().any(|it| it.contains("restart the agents"));
        (decision.etcd.completes_reset(), warns)
    };
    assert_eq!(resumed(servers(), |_| ()), (true, false));
    assert_eq!(resumed(servers(), |it| it.progress.has_completed_reset = true), (false, false));
    assert_eq!(
        resumed(servers(), |it| it.progress.interrupted_run = Some("LATER".into())),
        (false, false)
    );
    assert_eq!(resumed(controllers(), |_| ()), (false, false));
    let limited = resumed(servers().limit(&["node1", "node2", "node3"]), |_| ());
    assert_eq!(limited, (true, false));
    assert_eq!(resumed(servers(), |it| it.goal = Goal::Renew { days: 30 }), (false, true));
}

/// Decides for a cluster that also has the agents `agent1` and `agent2`.
fn with_agents(lab: &Lab, goal: Goal) -> Decision {
    let agents = vec!["agent1".into(), "agent2".into()];
    decide(&WantedCluster { goal, agents, ..lab.wanted() }, &lab.status()).unwrap()
}

#[test]
fn a_reset_restarts_only_the_agents_within_the_limit() {
    let lost = |lab: Lab| lab.each(&["node2", "node3"], |lab, host| lab.dead(host).declared(host));
    let restarted = |lab| with_agents(&lab, Goal::Recover).etcd.embedded.unwrap().agents;
    assert_eq!(restarted(lost(servers())), ["agent1", "agent2"]);
    assert!(restarted(lost(controllers())).is_empty());
    assert!(restarted(servers().dead("node2").declared("node2")).is_empty());

    let limited = with_agents(&lost(servers()).limit(&["node1", "agent2"]), Goal::Recover);
    assert_eq!(limited.etcd.embedded.unwrap().agents, ["agent2"]);
    let warning = "`--limit` excludes agent1: restart the agent there yourself".to_owned();
    assert!(limited.warnings.contains(&warning), "{:?}", limited.warnings);
}

#[test]
fn a_renewal_restarts_only_the_hosts_within_the_limit() {
    let renewed = |limit: &[&str]| {
        let lab = servers().each(&["node2", "node3"], expired).limit(limit);
        let decision = with_agents(&lab, Goal::Renew { days: 30 });
        let embedded = decision.etcd.embedded.unwrap();
        (decision.action, [embedded.renew, embedded.agents].concat(), decision.warnings)
    };
    let (action, restarted, warnings) = renewed(&["node2", "agent1"]);
    assert_eq!((action, restarted.join(",").as_str()), (Action::Renew, "node2,agent1"));
    assert_eq!(
        warnings,
        [
            "`--limit` excludes node3: restart the server there yourself",
            "`--limit` excludes agent2: restart the agent there yourself"
        ]
    );
    let (action, restarted, warnings) = renewed(&["node1", "agent1"]);
    assert_eq!((action, restarted), (Action::Nothing, vec![]));
    assert_eq!(warnings, ["`--limit` excludes node2 and node3: restart the server there yourself"]);
}

#[test]
fn a_renewal_without_quorum_needs_every_server_that_is_due() {
    let refused = |lab: Lab, host: &str| lab.hanging(host, &[LogSign::CertificateExpired]);
    let lab = servers().each(&["node1", "node2", "node3"], refused).limit(&["node1"]);
    let wanted = WantedCluster { goal: Goal::Renew { days: 30 }, ..lab.wanted() };
    let refusal = decide(&wanted, &lab.status()).unwrap_err();
    assert_eq!(refusal.reason, "`--limit` excludes node2 and node3, which must change too");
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

/// Gives a host's member an expired certificate.
fn expired(lab: Lab, host: &str) -> Lab {
    lab.etcd(host, |etcd| {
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
    })
}

#[test]
fn controllers_of_k0s_are_restarted_for_new_certificates() {
    let ended = expired(controllers(), "node2");
    let mut wanted = ended.wanted();
    wanted.goal = Goal::Renew { days: 30 };
    let decision = decide(&wanted, &ended.status()).unwrap();
    assert_eq!(decision.action, Action::Renew);
    assert_eq!(decision.etcd.embedded.unwrap().renew, ["node2"]);
    assert_eq!(decide(&wanted, &controllers().status()).unwrap().action, Action::Nothing);
}
