//! Tests the verdict and severity for diverged data, full disks and damaged logs.

use super::lab::{GIB, Lab, five, lab, three};
use super::{decision, outcome, refusal};
use crate::{assess, verify};
use rrecover_diagnosis::severity::Severity;
use rrecover_diagnosis::verdict::Diagnosis;
use rrecover_state::backup_source::backup_source;
use rrecover_state::status::{ClusterStatus, DataContent, DataSample, LogSign};

fn diagnosed(lab: &Lab) -> Diagnosis {
    assess(&lab.wanted(), &lab.status())
}

/// The status of three equal members, with the sample of node3 changed.
fn sampled(change: impl Fn(&mut DataSample)) -> ClusterStatus {
    let mut status = three().hashes(&[1, 1, 1]).status();
    let own = status.hosts["node3"].etcd.as_mut().unwrap().own_view.as_mut().unwrap();
    change(own.sample.as_mut().unwrap());
    status
}

#[test]
fn the_member_that_differs_from_the_majority_is_rebuilt() {
    let same = || three().hashes(&[1, 1, 1]);
    for (lab, odd) in [
        (same().at("node3", 5, 2000, 995), 3),
        (same().at("node2", 5, 2000, 1005), 2),
        (same().at("node2", 5, 2010, 995), 2),
        (three().hashes(&[2, 1, 1]), 1),
    ] {
        let decided = decision(&lab);
        assert_eq!(decided.etcd.retire, [format!("node{odd}")]);
        assert_eq!((decided.etcd.dead.len(), decided.etcd.remove_first), (1, false));
        assert_ne!(decided.etcd.coordinator, Some(format!("node{odd}")));
        assert_eq!(decided.diagnosis.severity, Severity::Critical);
        assert!(decided.confirm[0].contains("its data differs"), "{:?}", decided.confirm);
        assert_ne!(backup_source(&lab.status()).unwrap().0, format!("node{odd}"));
    }
    assert_eq!(decision(&five().hashes(&[1, 2, 1, 3, 1])).etcd.retire, ["node2", "node4"]);
}

#[test]
fn writes_and_compactions_between_samples_prove_no_difference() {
    let behind = three().hashes(&[1, 1, 2]).at("node3", 5, 1990, 990);
    let racing =
        sampled(|one| (one.revisions[0].revision, one.revisions[0].committed_index) = (1001, 2001));
    let compacted = sampled(|one| (one.hashes[0].compact_revision, one.hashes[0].hash) = (900, 2));
    for status in [behind.status(), racing, compacted] {
        assert_eq!(assess(&three().wanted(), &status).severity, Severity::Ok);
    }
}

#[test]
fn without_a_majority_only_a_mark_chooses() {
    for (lab, wrong) in [
        (lab(2).hashes(&[1, 2]), &["node1"][..]),
        (three().hashes(&[1, 2, 3]), &["node1", "node3"]),
        (three().hashes(&[1, 2]).wiped("node3"), &["node2"]),
        (five().hashes(&[1, 1, 2, 2, 3]), &["node3", "node4", "node5"]),
    ] {
        let mut unattended = lab.clone();
        unattended.wanted.consent.unattended = true;
        let refused = refusal(&unattended);
        assert!(refused.reason.contains("no majority"), "{}", refused.reason);
        let marks = wrong.iter().map(|host| format!("`rrecover inventory mark-broken {host}`"));
        let marks = format!(": {}, then", marks.collect::<Vec<_>>().join(", "));
        assert!(refused.way_out.iter().any(|way| way.contains(&marks)), "{:?}", refused.way_out);

        let etcd = decision(&lab.each(wrong, Lab::declared)).etcd;
        assert!(wrong.iter().all(|host| etcd.retire.iter().any(|one| one == host)));
        assert!(etcd.remove_first && etcd.restore.is_none());
    }
}

#[test]
fn marks_overrule_a_majority_only_on_request() {
    let mut lab = three().hashes(&[1, 2, 2]).each(&["node2", "node3"], Lab::declared);
    assert_eq!(refusal(&lab).rule, "P07");
    lab.wanted.consent.trust_declared = true;
    assert_eq!(decision(&lab).etcd.retire, ["node2", "node3"]);
}

#[test]
fn verification_needs_equal_hashes() {
    let (wanted, decided) = (three().wanted(), decision(&three()));
    let findings = |status| verify(&decided, &status, &wanted).findings.join("; ");
    assert_eq!(findings(sampled(|_| ())), "");
    assert!(findings(sampled(|one| one.hashes[0].hash = 2)).contains("its data differs"));
    assert!(findings(sampled(|one| one.hashes.clear())).contains("could not be compared"));
}

#[test]
fn a_member_with_its_log_elsewhere_is_started() {
    let lab = three().stopped("node3").etcd("node3", |etcd| {
        etcd.config.as_mut().unwrap().wal_dir = "/wal".into();
    });
    assert_eq!(outcome(&lab), "DegradedQuorumKept: start node3");
}

#[test]
fn severity_follows_what_is_to_be_done() {
    let disk = |free| {
        three().etcd("node2", |it| {
            (it.data.free_bytes, it.data.size_bytes) = (Some(free), Some(100 * GIB));
        })
    };
    for (lab, severity) in [
        (three(), Severity::Ok),
        (disk(GIB), Severity::Warning),
        (three().dead("node3"), Severity::Warning),
        (disk(0), Severity::Critical),
        (three().each(&["node2", "node3"], Lab::wiped), Severity::Critical),
        (three().each(&["node1", "node2", "node3"], Lab::dead), Severity::Unknown),
    ] {
        let diagnosis = diagnosed(&lab);
        assert_eq!(diagnosis.severity, severity, "{}", diagnosis.sentence);
    }
    assert_eq!(diagnosed(&disk(0)).sentence, "etcd has quorum, but the disk of node2 is full");
}

#[test]
fn a_readable_database_beside_a_damaged_log_is_the_last_resort() {
    let damaged = |lab: Lab, host: &str| {
        lab.failed(host, &[LogSign::DiskBroken]).etcd(host, |etcd| {
            etcd.data.content = DataContent::Present { db_bytes: 1, revision: Some(2000) };
        })
    };
    assert_eq!(decision(&damaged(lab(1), "node1")).etcd.survivor.unwrap(), "node1");
    assert_eq!(decision(&damaged(three(), "node1").wiped("node2")).etcd.survivor.unwrap(), "node3");
}

#[test]
fn mixed_versions_are_a_next_step() {
    let mut mixed = three().status();
    mixed.hosts["node2"].etcd.as_mut().unwrap().own_view.as_mut().unwrap().version = "3.5.9".into();
    let next = assess(&three().wanted(), &mixed).next;
    assert_eq!(next, "update etcd on node1 and node3 to 3.5.9, the newest in use");
}

#[test]
fn members_that_follow_one_leader_are_not_said_to_disagree() {
    for lab in [three().no_read(), three().at("node1", 5, 9000, 8000)] {
        let sentence = diagnosed(&lab).sentence;
        assert!(sentence.contains("one leader, which has not confirmed quorum"), "{sentence}");
    }
}
