//! Tests the text of a diagnosis, and the decision as playbooks see it.

use super::lab::{Lab, five, three};
use super::{decision, refusal};
use crate::assess::assess;
use rrecover_diagnosis::verdict::{Diagnosis, MemberVerdict};
use rrecover_state::status::{Alarm, LogSign, Reach};

fn diagnosis(lab: &Lab) -> Diagnosis {
    assess(&lab.wanted(), &lab.status())
}

fn verdict(lab: &Lab, host: &str) -> MemberVerdict {
    let findings = diagnosis(lab).findings;
    let finding = findings.iter().find(|finding| finding.host.as_deref() == Some(host)).unwrap();
    assert!(!finding.reasons.is_empty(), "{finding:?}");
    finding.verdict
}

#[test]
fn each_member_is_judged_by_what_was_seen() {
    use MemberVerdict as Is;
    for (name, lab, expected) in vec![
        ("healthy", three(), Is::Healthy),
        ("dead", three().dead("node2"), Is::HostDown),
        ("stopped", three().stopped("node2"), Is::EtcdDown),
        ("wiped", three().wiped("node2"), Is::StorageLost),
        ("reinstalled", three().reinstalled("node2"), Is::StorageLost),
        ("serving", three().serving("node2"), Is::ServingWithoutSsh),
        ("locked but serving", three().locked("node2"), Is::ServingWithoutSsh),
        ("locked", three().locked_and_dead("node2"), Is::Denied),
        ("cut off", three().cut_off("node2"), Is::NoQuorumSurvivor),
        ("corrupt", three().failed("node2", &[LogSign::Corrupt]), Is::Corrupt),
        ("corrupt by alarm", three().alarm("node2", Alarm::Corrupt), Is::Corrupt),
        ("no space", three().failed("node2", &[LogSign::NoSpace]), Is::NoSpace),
        ("no space by alarm", three().alarm("node2", Alarm::NoSpace), Is::NoSpace),
        ("expired", three().hanging("node2", &[LogSign::CertificateExpired]), Is::CertExpired),
        ("refused", three().hanging("node2", &[LogSign::CertificateRefused]), Is::CertMismatch),
        ("clock", three().hanging("node2", &[]).clock("node2", 5000), Is::ClockSkew),
        ("hanging", three().hanging("node2", &[]), Is::Unknown),
        ("removed", three().failed("node2", &[LogSign::PermanentlyRemoved]), Is::ForeignCluster),
        ("no member", three().reinstalled("node2").no_member("node2"), Is::NotAMember),
        ("old member", three().restored_on("node1").straggler("node2"), Is::ForeignCluster),
    ] {
        assert_eq!(verdict(&lab, "node2"), expected, "{name}");
    }
    assert_eq!(verdict(&three().learner("node4"), "node4"), MemberVerdict::Learner);
    assert_eq!(verdict(&three().unstarted("node4"), "node4"), MemberVerdict::Unstarted);
    assert_eq!(verdict(&three().fresh("node4"), "node4"), MemberVerdict::NotAMember);
}

#[test]
fn settings_that_openshift_ansible_would_change_are_named() {
    let next = |state: &str, token: &str| {
        let mut lab = three();
        lab.wanted.distribution = Some(rrecover_state::distribution::Distribution::Okd3);
        lab.wanted.initial_cluster = Some([state.into(), token.into()]);
        diagnosis(&lab).next
    };
    let now = three().status().hosts["node1"].config().unwrap().clone();
    assert_eq!(next(&now.initial_cluster_state, &now.token), "nothing: all is well");
    let both = next("other", "etcd-cluster-1");
    let state = format!("etcd_initial_cluster_state={}", now.initial_cluster_state);
    assert!(both.contains(&state) && both.contains(&format!("_token={}", now.token)), "{both}");
    assert!(!next("other", &now.token).contains("_token="));
}

#[test]
fn a_healthy_member_with_a_wrong_clock_is_healthy_and_said_so() {
    let findings = diagnosis(&three().clock("node2", -3000)).findings;
    assert_eq!(findings[1].verdict, MemberVerdict::Healthy);
    assert!(findings[1].reasons[1].contains("clock"), "{:?}", findings[1].reasons);
}

#[test]
fn the_sentence_says_it_all() {
    for (lab, sentence) in [
        (three(), "etcd is healthy: 3 of 3 voters healthy"),
        (
            three().declared("node2"),
            "etcd is healthy: 3 of 3 voters healthy, but node2 is still marked broken",
        ),
        (
            three().dead("node3").fresh("node4"),
            "etcd has quorum, but is degraded: node3 is unreachable; node4 is in the inventory, but \
             not an etcd member yet",
        ),
        (
            three().stopped("node2").stopped("node3"),
            "quorum is lost, but only because etcd is down on node2 and node3: starting etcd brings \
             quorum back",
        ),
        (
            five().each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host)),
            "quorum is lost unless node1, node2 or node3 comes back; there is data on node4 and \
             node5",
        ),
        (
            three().each(&["node1", "node2", "node3"], Lab::wiped),
            "quorum is permanently lost, and there is no data on any host",
        ),
        (
            three().dead("node2").dead("node3"),
            "can't tell whether etcd has quorum: node2 and node3 are unreachable",
        ),
        (
            three().dead("node1").wiped("node2"),
            "etcd has no quorum: node1 is unreachable; the etcd data on node2 is lost",
        ),
        (
            three().wiped("node1").wiped("node2"),
            "quorum is permanently lost; there is data on node3",
        ),
        (
            three().cut_off("node1"),
            "etcd has quorum, but node1 can't reach the other members: the network is split",
        ),
        (
            three().restored_on("node1").straggler("node2").straggler("node3"),
            "two etcd clusters have quorum side by side",
        ),
    ] {
        assert_eq!(diagnosis(&lab).sentence, sentence);
    }
}

#[test]
fn what_to_type_next_is_said() {
    const PLAY: &str = "rrecover play recover-control-plane";
    for (lab, next) in [
        (three(), "nothing: all is well".to_owned()),
        (
            three().dead("node3"),
            "bring node3 back online: nothing else is needed".to_owned(),
        ),
        (three().dead("node3").declared("node3"), PLAY.to_owned()),
        (three().stopped("node2").stopped("node3"), PLAY.to_owned()),
        (
            three().each(&["node1", "node2", "node3"], Lab::wiped),
            format!("{PLAY} -e etcd_snapshot=FILE"),
        ),
        (
            three().dead("node2").dead("node3"),
            "bring node2 or node3 back online: with node1, there are enough members for quorum, and nothing is lost"
                .to_owned(),
        ),
        (
            three().dead("node2").declared("node2").locked_and_dead("node3"),
            "fix the access to node3, then try again".to_owned(),
        ),
        (
            three().each(&["node1", "node2", "node3"], Lab::dead),
            "bring the etcd hosts back online, or restore SSH access to them, then try again"
                .to_owned(),
        ),
    ] {
        assert_eq!(diagnosis(&lab).next, next);
    }
}

#[test]
fn a_diagnosis_has_the_cluster_s_facts() {
    let seen = diagnosis(&three().at("node2", 5, 2000, 1003));
    assert_eq!(seen.cluster_id.as_deref(), Some("aaaa"));
    assert_eq!(seen.leader.as_deref(), Some("node1"));
    assert_eq!(seen.revision, Some(1003));
    assert_eq!(seen.version.as_deref(), Some("3.4.30"));
    assert_eq!(seen.findings.len(), 3);
    assert_eq!(seen.findings[0].id.as_deref(), Some("e1"));
    let lost = diagnosis(&three().dead("node2").dead("node3"));
    assert_eq!(lost.leader, None);
}

#[test]
fn without_a_list_from_a_member_the_settings_name_the_members() {
    let lab =
        three().no_list().each(&["node2", "node3"], |lab, host| lab.dead(host).declared(host));
    let seen = diagnosis(&lab);
    assert_eq!(seen.quorum.voters, 3);
    assert!(!seen.quorum.present);
}

#[test]
fn survivors_that_differ_are_compared_in_words() {
    let lab = five()
        .each(&["node1", "node2", "node3"], |lab, host| lab.dead(host).declared(host))
        .at("node5", 5, 2400, 1400);
    let warnings = decision(&lab).warnings.join("\n");
    assert!(
        warnings.contains("node4 is at revision 1000, 400 revisions behind node5"),
        "{warnings}"
    );
    let declared = decision(&lab.declared("node5")).confirm.join("\n");
    assert!(
        declared.contains("node5 is at revision 1400, 400 revisions ahead of node4"),
        "{declared}"
    );
}

#[test]
fn an_even_number_of_members_is_warned_of_and_never_refused() {
    let warned = |lab: &Lab| decision(lab).warnings.iter().any(|text| text.contains("(I-08)"));
    assert!(warned(&three().dead("node3").declared("node3")));
    assert!(!warned(&three().dead("node3").moved("node3").fresh("node4")));
    assert!(!warned(&three()));
}

#[test]
fn a_refusal_names_what_was_seen_and_the_fix() {
    let refused = refusal(&three().declared("node2"));
    assert_eq!(refused.reason, "node2 is marked broken, but healthy");
    assert_eq!(refused.evidence, ["node2: answers at revision 1000, follows leader etcd1"]);
    assert!(refused.way_out[1].contains("`-e trust_declared=true`"), "{:?}", refused.way_out);

    let refused = refusal(&three().locked_and_dead("node2"));
    assert!(refused.evidence[0].contains("the host key has changed"), "{:?}", refused.evidence);
    assert!(refused.way_out[0].contains("fix the access to node2"), "{:?}", refused.way_out);

    let refused = refusal(&three().alarm("node2", Alarm::NoSpace));
    assert!(refused.way_out[0].contains("maintain-etcd"), "{:?}", refused.way_out);

    let expired = &[LogSign::CertificateExpired];
    let refused = refusal(&three().hanging("node1", expired).hanging("node2", expired));
    let reason =
        "the data on node1 and node2 still exists, and quorum returns once the members can rejoin";
    assert_eq!(refused.reason, reason);
}

#[test]
fn a_declared_member_that_a_run_made_healthy_is_named_with_the_run() {
    let warnings = decision(&three().declared("node1").marked("node1")).warnings.join("\n");
    assert!(warnings.contains("but run OLD made it healthy"), "{warnings}");
    assert!(warnings.contains("`rrecover inventory unmark node1`"), "{warnings}");
}

#[test]
fn a_dead_host_that_is_removed_is_warned_of_coming_back() {
    let warnings = decision(&three().dead("node3").declared("node3")).warnings.join("\n");
    assert!(warnings.contains("the host is back online, run this command again"), "{warnings}");
}

#[test]
fn an_alarm_is_named_whosever_it_is() {
    let dead = three().dead("node3").alarm("node3", Alarm::NoSpace);
    let reasons = diagnosis(&dead).findings[2].reasons.join("\n");
    assert!(reasons.contains("NOSPACE"), "{reasons}");
    let gone = diagnosis(&dead.moved("node3").no_member("node3"));
    assert!(gone.sentence.contains("have alarms: NOSPACE of e3"), "{}", gone.sentence);
    assert_eq!(gone.next, "rrecover play recover-control-plane");
}

#[test]
fn a_silent_host_that_nobody_named_is_told_with_what_to_type() {
    let refused = refusal(&three().dead("node3").unattended());
    assert!(refused.evidence[0].contains("timed out"), "{:?}", refused.evidence);
    assert!(refused.way_out[1].contains("`-e rr_fence_confirmed=node3`"), "{:?}", refused.way_out);
}

#[test]
fn an_undeclared_removal_is_a_question_with_the_evidence() {
    let confirm = decision(&three().dead("node3")).confirm;
    let rather = "if node3 can come back, answer no and bring it back online: nothing else is needed; answering yes removes its member e3";
    assert!(confirm[0].starts_with(rather) && confirm[0].contains("timed out"), "{confirm:?}");
    let wiped = decision(&three().wiped("node3")).confirm;
    assert!(wiped[0].contains("e3 of node3, which the probe found dead"), "{wiped:?}");
}

#[test]
fn playbooks_read_the_decision_by_these_names() {
    let lab = three().dead("node3").moved("node3").fresh("node4");
    let etcd = serde_json::to_value(decision(&lab).etcd).unwrap();
    assert_eq!(etcd["action"], "repair");
    assert_eq!(etcd["quorum"]["present"], true);
    assert_eq!(etcd["coordinator"], "node2");
    assert_eq!(etcd["dead"][0]["id"], "e3");
    assert_eq!(etcd["dead"][0]["host"], "node3");
    assert_eq!(etcd["joining"][0]["peer_url"], "https://10.0.0.4:2380");
    assert_eq!(etcd["joining"][0]["learner"], true);
    assert_eq!(etcd["forget_certificates_of"][0], "node3");
    assert_eq!(etcd["restore"], serde_json::Value::Null);
}

#[test]
fn a_member_whose_etcd_was_not_looked_at_is_not_lost() {
    let lab = three().dead("node2").declared("node2").wiped("node3");
    let mut status = lab.status();
    status.hosts["node3"].etcd = None;
    let refused = super::decide(&lab.wanted(), &status).unwrap_err();
    assert_eq!(refused.rule, "I-02");
    assert!(refused.reason.contains("node3"), "{}", refused.reason);
}

#[test]
fn a_host_that_was_not_looked_at_is_down() {
    let lab = three();
    let mut status = lab.status();
    status.hosts.shift_remove("node3");
    for host in status.hosts.values_mut() {
        let etcd = host.etcd.as_mut().unwrap();
        etcd.peers.views.retain(|url, _| !url.contains("10.0.0.3"));
    }
    assert!(status.hosts.values().all(|host| host.reach == Reach::Reached));
    let seen = assess(&lab.wanted(), &status);
    assert_eq!(seen.findings[2].verdict, MemberVerdict::HostDown);
    assert_eq!(seen.quorum.healthy, 2);
}

#[test]
fn who_is_refused_is_not_started_in_vain() {
    let refused = &[LogSign::CertificateRefused];
    let lab = three().hanging("node1", refused).hanging("node2", refused).reinstalled("node3");
    let young = lab.etcd("node1", |etcd| etcd.running_for = Some(5));
    let sentence = diagnosis(&young).sentence;
    assert!(sentence.contains("refuse the certificate of node1 and node2"), "{sentence}");
}

#[test]
fn a_restore_is_not_the_only_advice_while_no_host_shows_the_members() {
    let is_advised = |way: &String| way.starts_with("add any other host that ran etcd");
    let others_dead = || three().each(&["node2", "node3"], Lab::dead);
    for (lab, expected) in [
        (others_dead().dead("node1"), true),
        (others_dead().reinstalled("node1"), true),
        (others_dead(), false),
    ] {
        assert_eq!(diagnosis(&lab).ways.iter().any(|way| is_advised(&way.what)), expected);
        assert_eq!(
            super::decided(&lab).is_err_and(|it| it.way_out.iter().any(is_advised)),
            expected
        );
    }
}
