//! Tests when a restore takes its data from a salvage.

use super::join::wanting;
use super::lab::{Lab, lab, peer, three};
use super::{decide, decision, refusal};
use crate::decision::Action;
use crate::guard::{Change, Guard};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_diagnosis::verdict::Verdict;
use rrecover_state::goal::Goal;
use rrecover_state::status::{Holes, LogSign, Member, Salvage, Salvaged, StoredMoment};
use rrecover_state::wanted::{Consent, WantedCluster};
use rrecover_state::words::PLAY;

/// The member crashes, and its files yield this revision with so many objects in doubt.
fn damaged(lab: Lab, name: &str, revision: i64, doubtful: Option<u64>) -> Lab {
    let found = Salvaged {
        snapshot: SnapshotFile { revision, has_digest: true, ..SnapshotFile::default() },
        revision,
        last_entry: (2, revision.unsigned_abs()),
        holes: doubtful.map(|doubtful| Holes { doubtful, ..Holes::default() }),
        ..Salvaged::default()
    };
    examined(lab, name, Salvage { found: Some(found), ..Salvage::default() })
}

/// A member as a write-ahead log shows it.
fn logged(id: u64) -> Member {
    Member { id, peer_urls: vec![peer(id)], ..Member::default() }
}

fn examined(lab: Lab, name: &str, salvage: Salvage) -> Lab {
    let voters = lab.wanted().hosts.len() as u64;
    lab.stopped_at(name, 5).failed(name, &[LogSign::DiskBroken]).etcd(name, |etcd| {
        etcd.stored.database_damaged = true;
        let (damage, members) = (vec!["torn".to_owned()], Some((1..=voters).map(logged).collect()));
        etcd.stored.salvage = Some(Box::new(Salvage { damage, members, ..salvage }));
    })
}

/// Returns the salvaged host, and the losses that the decision and the guard name.
fn salvage(lab: &Lab) -> (Option<String>, String, usize) {
    let decision = decision(lab);
    let allowed =
        Guard::default().check(&lab.wanted(), &lab.status(), &Change::of(&decision)).unwrap();
    let loss = decision.etcd.restore.unwrap().expected_loss;
    (decision.etcd.salvage.map(|it| it.host), loss, allowed.losses.len())
}

#[test]
fn an_exact_salvage_of_the_only_member_loses_nothing() {
    let lab = damaged(lab(1), "node1", 900, None).unattended();
    assert_eq!(salvage(&lab), (Some("node1".to_owned()), String::new(), 0));
    let diagnosis = decision(&lab).diagnosis;
    assert_eq!((diagnosis.verdict, &*diagnosis.next), (Verdict::QuorumLostSurvivor, PLAY));
    assert!(!diagnosis.sentence.contains("lost"), "{}", diagnosis.sentence);
}

/// The only host of the inventory is a pod whose flags list only itself, and whose database is unreadable.
fn first_of(voters: Option<u64>) -> Lab {
    damaged(lab(1), "node1", 900, None).stacked().etcd("node1", |etcd| {
        etcd.stored.members = None;
        etcd.stored.salvage.as_mut().unwrap().members =
            voters.map(|last| (1..=last).map(logged).collect());
    })
}

#[test]
fn members_that_only_the_log_shows_block_a_salvage() {
    assert_eq!(salvage(&first_of(Some(1))).1, "");
    let refused = refusal(&first_of(Some(3)));
    assert!(["I-02", "I-03"].contains(&&*refused.rule), "{refused:?}");
}

#[test]
fn a_salvage_whose_members_are_unknown_may_lose_writes() {
    assert_eq!(salvage(&first_of(None)).1, "writes after revision 900 of node1, if any");
}

#[test]
fn a_stale_member_is_not_restored_over_a_later_log_without_a_database() {
    let without_database = |last_index| {
        let lab = damaged(three().wiped("node2").stopped_at("node3", 108), "node1", 0, Some(9));
        let lab = lab.failed("node3", &[]).etcd("node3", |etcd| {
            let found = Salvaged { revision: 108, last_entry: (2, 120), ..Salvaged::default() };
            etcd.stored.salvage = Some(Salvage { found: Some(found), ..Salvage::default() }.into());
        });
        let lab = lab.etcd("node1", |etcd| {
            etcd.stored.salvage.as_mut().unwrap().found.as_mut().unwrap().last_entry =
                (2, last_index);
        });
        let change = Change { restores_on: Some("node3".to_owned()), ..Change::default() };
        Guard::default().check(&lab.wanted(), &lab.status(), &change)
    };
    assert!(without_database(120).is_ok());
    let veto = without_database(320).unwrap_err();
    assert!(veto.ways[0].command.ends_with("rr_restore_from=node1"), "{veto:?}");
}

#[test]
fn a_damaged_member_is_not_started_again() {
    let lab = damaged(lab(1), "node1", 900, None).stopped("node1");
    assert_eq!(decision(&lab).action, Action::Restore);
}

#[test]
fn of_several_members_the_one_with_most_writes_is_used_and_only_a_majority_of_logs_loses_nothing() {
    let two = damaged(damaged(three(), "node1", 800, None), "node2", 900, None);
    let (host, loss, _) = salvage(&damaged(two.clone(), "node3", 900, Some(3)));
    assert_eq!((host.as_deref(), &*loss), (Some("node2"), ""));
    assert_eq!(salvage(&two.clone().stopped_at("node3", 850)).0.as_deref(), Some("node2"));
    assert_eq!(salvage(&two.stopped_at("node3", 900)).0, None);
    let one = damaged(three(), "node1", 900, None).wiped("node2").wiped("node3");
    assert_eq!(salvage(&one).1, "writes after revision 900 of node1, if any");
}

#[test]
fn an_exact_salvage_is_not_preferred_to_later_writes_with_holes_unasked() {
    let lab = damaged(damaged(three(), "node1", 800, None), "node2", 900, Some(3)).wiped("node3");
    let change = Change::of(&decision(&lab));
    let veto = Guard::default().check(&lab.wanted(), &lab.status(), &change).unwrap_err();
    assert!(format!("{veto:?}").contains("rr_restore_from=node2"), "{veto:?}");
}

#[test]
fn the_failed_writes_of_a_deposed_leader_do_not_count() {
    let both = damaged(damaged(three(), "node1", 950, None), "node2", 905, None).wiped("node3");
    let lab = both.etcd("node2", |etcd| {
        etcd.stored.salvage.as_mut().unwrap().found.as_mut().unwrap().last_entry.0 += 1;
    });
    assert_eq!(salvage(&lab), (Some("node2".to_owned()), String::new(), 0));
}

#[test]
fn holes_need_their_name_and_follow_a_backup_that_lacks_less() {
    let lab = damaged(lab(1), "node1", 900, Some(10));
    assert_eq!(refusal(&lab).rule, "P13");
    let first = |revision| {
        let mut status = lab.status();
        status.stored = Some(StoredMoment { cluster_id: 1, revision, at: 0, first_change: None });
        decide(&lab.wanted(), &status).unwrap_err().diagnosis.ways.swap_remove(0).command
    };
    assert_eq!(first(800), format!("{PLAY} -e rr_repair=holes"));
    assert!(first(895).contains("backup=latest"), "{}", first(895));
    let named = WantedCluster {
        consent: Consent { confirmed_repairs: vec!["holes".to_owned()], ..Consent::default() },
        ..lab.wanted()
    };
    assert!(decide(&named, &lab.status()).unwrap().etcd.salvage.is_some());
}

#[test]
fn data_is_called_lost_only_if_it_was_examined_and_has_nothing() {
    let verdict = |salvage| refusal(&examined(lab(1), "node1", salvage)).diagnosis.verdict;
    assert_eq!(verdict(Salvage::default()), Verdict::QuorumLostNoData);
    let unexamined = Salvage { unexamined: Some("too large".to_owned()), ..Salvage::default() };
    assert_eq!(verdict(unexamined), Verdict::QuorumLostSurvivor);
}

#[test]
fn a_given_snapshot_is_restored_and_a_quorum_replaces_the_member() {
    assert_eq!(salvage(&damaged(lab(1), "node1", 900, None).snapshot(7)).0, None);
    assert_eq!(decision(&damaged(three(), "node1", 900, None)).action, Action::Repair);
}

#[test]
fn the_controllers_are_not_started_outside_the_limit() {
    let lab =
        three().etcd("node1", |etcd| etcd.marks.salvage_marks.unconfirmed = Some("holes".into()));
    let mut case = wanting(Goal::Recover, &lab);
    case.wanted.consent.confirmed_repairs = vec!["controllers".to_owned()];
    assert_eq!(case.decided().etcd.release, ["node2", "node3", "node1"]);
    case.wanted.limit = Some(vec!["node1".to_owned(), "node2".to_owned()]);
    assert_eq!(case.refused().reason, "`--limit` excludes node3, which must change too");
}
