//! `--state`: bastions share their runs through a second, real etcd, which asks for client certificates.

use super::cut_off::{last_words, rrecover, signal, start_until_step};
use super::killed::RECOVER;
use super::rehearsal::{ALL, Ran, Rehearsal};
use rrecover_lab::{Lab, Spec};
use std::time::{Duration, Instant};

ci!(another_bastion_resumes_a_run_whose_lease_has_expired);
slow!(without_its_shared_state_a_run_begins_no_further_step);

/// What leads to a lab's etcd. Nobody listens at the first address.
fn state_in(lab: &Lab) -> Vec<(&'static str, String)> {
    let address = &lab.host("node1").unwrap().address;
    let file = |name: &str| lab.directory().join("pki").join(name).display().to_string();
    vec![
        ("RRECOVER_STATE", format!("etcds://{address}:1,{address}/lab")),
        ("RRECOVER_STATE_CACERT", file("ca.pem")),
        ("RRECOVER_STATE_CERT", file("admin-node1.pem")),
        ("RRECOVER_STATE_KEY", file("admin-node1-key.pem")),
    ]
}

async fn outside(tag: &str) -> Rehearsal {
    Rehearsal::with(tag, Spec { etcd: 1, etcd_version: crate::NEWEST, ..Spec::new("") }).await
}

async fn another_bastion_resumes_a_run_whose_lease_has_expired() {
    let (state, mut lab) =
        tokio::join!(outside("lease-state"), Rehearsal::three("lease", crate::NEWEST));
    lab.lose(&ALL[1..]).await;
    lab.environment = state_in(&state);
    let home = tempfile::tempdir().unwrap();
    let other =
        |arguments: &[&str]| Ran::of(rrecover(home.path(), arguments).envs(state_in(&state)));

    let mut asleep = start_until_step(&lab, &[RECOVER], "issue-its-certificates");
    signal(&asleep, "-STOP");
    other(&["resume"]).exits(1).says("is still running");
    let start = Instant::now();
    while !other(&["runs"]).exits(0).stdout.contains("interrupted") {
        assert!(start.elapsed() < Duration::from_secs(60), "the lease does not expire");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    other(&["runs", "show"]).exits(0).says("node1: Stop and disable etcd");
    other(&["resume", "--directory", "nowhere"]).exits(1).says("no directory `nowhere`");
    other(&["resume", "--directory", "."]).exits(0).says("its lease has expired").says("VERIFIED");

    let before = lab.listing(&ALL).await;
    signal(&asleep, "-CONT");
    assert_eq!(asleep.wait().unwrap().code(), Some(5), "{}", last_words(&lab));
    assert!(last_words(&lab).contains("lost its lease"), "{}", last_words(&lab));
    assert_eq!(lab.listing(&ALL).await, before, "it did something when it woke up");
    lab.assert_cluster(&ALL).await;
    lab.assert_keys("node3").await;
    lab.here(&["resume"]).exits(1).says("no interrupted run");
    lab.here(&["runs", "verify"]).exits(0).says("node1, node2, node3 confirm the journal");
}

async fn without_its_shared_state_a_run_begins_no_further_step() {
    let (state, mut lab) =
        tokio::join!(outside("gone-state"), Rehearsal::three("gone", crate::OLDEST));
    lab.lose(&["node3"]).await;
    lab.wait_for_quorum("node1").await;
    lab.environment = state_in(&lab);
    lab.recover(&[]).exits(3).says("the cluster's own etcd");

    lab.environment = state_in(&state);
    let mut run = start_until_step(&lab, &[RECOVER], "save-a-snapshot");
    signal(&run, "-STOP");
    state.stop_etcd("node1").await.unwrap();
    signal(&run, "-CONT");
    assert_eq!(run.wait().unwrap().code(), Some(5), "{}", last_words(&lab));
    lab.exec("node3", "test ! -e /usr/local/bin/etcd").await.unwrap();
    lab.here(&["resume"]).exits(1).says("without `--state`");

    state.start("node1").await.unwrap();
    state.wait_for_quorum("node1").await;
    lab.here(&["resume"]).exits(0).says("VERIFIED");
    lab.assert_cluster(&ALL).await;
    lab.assert_keys("node3").await;
}
