//! The tool dies in the middle of a quorum-loss recovery. Run again, it finishes; nothing is lost.

use super::cut_off::{count, kill_at, last_words, run_directories, signal, start_until_step};
use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::EtcdVersion;

on_one_version!(
    asleep_while_another_run_takes_over_it_does_nothing_more,
    killed_again_and_again_it_still_finishes,
);

/// Each run is killed as soon as its journal says that a step of this name was sent.
const POINTS: &[&str] = &[
    "save-a-snapshot-of-the-current-data",
    "stop-and-disable-etcd",
    "restore-the-snapshot",
    "issue-its-certificates",
    "copy-the-snapshot",
];

async fn killed_again_and_again_it_still_finishes(version: EtcdVersion) {
    let mut lab = Rehearsal::three("killed", version).await;
    let revision = lab.revision("node1").await;
    lab.replace("node2").await.unwrap();
    lab.replace("node3").await.unwrap();
    lab.groups(&["node1", "node2", "node3"], &["node2", "node3"]);
    let mut killed = false;
    for point in POINTS {
        killed = kill_at(&lab, if killed { &["resume"] } else { &[RECOVER] }, point);
    }
    if killed {
        lab.here(&["resume"]).exits(0).says("resuming run");
    }
    for point in POINTS {
        assert_ne!(count(&lab.state(), point), 0, "no step is called {point}");
    }
    lab.here(&["resume"]).exits(1).says("no interrupted run");
    lab.recover(&[]).exits(0).says("no changes needed");
    let page = lab.state().join("page.html");
    lab.here(&["runs", "report", "--html", page.to_str().unwrap()]).exits(0);
    let page = std::fs::read_to_string(page).unwrap();
    assert!(page.contains("the cluster matches the plan") && page.contains("node3"), "{page}");
    assert_a_cut_journal_is_noticed(&lab);
    lab.assert_cluster(&["node1", "node2", "node3"]).await;
    lab.assert_keys("node3").await;
    assert!(lab.revision("node1").await >= revision);
}

/// Without its last records a journal is sound in itself; the hosts know better.
fn assert_a_cut_journal_is_noticed(lab: &Rehearsal) {
    lab.here(&["runs", "verify"]).exits(0).says("node1, node2, node3 confirm the journal");
    let journal = run_directories(&lab.state()).pop().unwrap().join("journal.jsonl");
    let text = std::fs::read_to_string(&journal).unwrap();
    let last = text.rsplit('"').nth(1).unwrap();
    lab.here(&["runs", "verify", "--hash", &last[..16]])
        .exits(0)
        .says("the last record has this hash");
    let records: Vec<&str> = text.split_inclusive('\n').collect();
    std::fs::write(&journal, records[..records.len() - 2].concat()).unwrap();
    lab.here(&["runs", "verify"]).exits(6).says("was changed").says("`node1` has a checkpoint for");
    lab.here(&["runs", "verify", "--hash", last]).exits(6).says("no record has the hash");
    std::fs::write(&journal, text).unwrap();
}

/// The machine of one operator sleeps in the middle of a run. Another one, which has no journal of it, takes over and
/// finishes.
async fn asleep_while_another_run_takes_over_it_does_nothing_more(version: EtcdVersion) {
    let mut lab = Rehearsal::three("asleep", version).await;
    lab.lose(&["node2", "node3"]).await;
    let mut asleep = start_until_step(&lab, &[RECOVER], "stop-and-disable-etcd");
    signal(&asleep, "-STOP");
    let elsewhere = tempfile::tempdir().unwrap();
    lab.environment.push(("XDG_STATE_HOME", elsewhere.path().display().to_string()));
    lab.recover(&["--take-over"]).exits(0);
    let (id, members) = (lab.cluster_id("node1").await, lab.members("node1").await);

    signal(&asleep, "-CONT");
    let (woken, said) = (asleep.wait().unwrap(), last_words(&lab));
    // On a busy machine it has slept past the deadline of the command that it was waiting for.
    let reasons = ["taken over the lock", "no exit code after"];
    assert!(!woken.success() && reasons.iter().any(|reason| said.contains(reason)), "{said}");
    assert_eq!((lab.cluster_id("node1").await, lab.members("node1").await), (id, members));
    lab.assert_cluster(&["node1", "node2", "node3"]).await;
    lab.assert_keys("node3").await;
}

/// The playbook; a run of it that was killed is resumed.
pub(crate) const RECOVER: &str = "recover-control-plane";
