//! What goes wrong around a recovery while it works: its network, its operator, its own disk. It ends by itself, says
//! so, and the same command finishes.

use super::cut_off::{signal, start_until_step};
use super::killed::RECOVER;
use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::{EtcdVersion, Fault};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

on_one_version!(slow:
    the_network_of_a_host_goes_for_a_moment_for_long_and_for_good,
    interrupted_once_and_twice_it_can_be_resumed,
    without_room_for_its_journal_it_begins_no_further_step,
);

/// Where all members are about to be started from the snapshot.
const RESTORE: &str = "restore-the-snapshot";

/// All three are members again, with every key.
async fn assert_recovered(lab: &Rehearsal) {
    lab.assert_members(&["node1", "node2", "node3"]).await;
    lab.assert_keys("node3").await;
}

/// The exit code; a run ends by itself, whatever happens to its hosts.
fn end(mut run: Child) -> i32 {
    let start = Instant::now();
    loop {
        if let Some(status) = run.try_wait().unwrap() {
            return status.code().unwrap();
        }
        assert!(start.elapsed() < Duration::from_secs(600), "it does not end");
        std::thread::sleep(Duration::from_millis(50));
    }
}

async fn the_network_of_a_host_goes_for_a_moment_for_long_and_for_good(version: EtcdVersion) {
    let mut lab = Rehearsal::three("network", version).await;
    for seconds in [Some(1), Some(30), None] {
        lab.lose(&["node2", "node3"]).await;
        let run = start_until_step(&lab, &[RECOVER], RESTORE);
        lab.inflict("node2", Fault::Partition).await.unwrap();
        if let Some(seconds) = seconds {
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            lab.inflict("node2", Fault::Heal).await.unwrap();
        }
        let code = end(run);
        crate::say(&format!("without a network for {seconds:?} s: exit code {code}"));
        // Failed, unreachable, interrupted or not verified: never a success that is none.
        assert!([0, 2, 4, 5, 6].contains(&code), "{seconds:?}: {code}");
        assert!(
            seconds.is_some() || code != 0,
            "a member is missing, and it says that all is well"
        );
        if seconds.is_none() {
            // The others come back without it.
            let without = lab.recover(&[]);
            crate::say(&format!("again without it: exit code {}", without.code));
            lab.assert_keys("node3").await;
            lab.inflict("node2", Fault::Heal).await.unwrap();
        }
        lab.recover(&[]).exits(0);
        assert_recovered(&lab).await;
    }
}

async fn interrupted_once_and_twice_it_can_be_resumed(version: EtcdVersion) {
    let mut lab = Rehearsal::three("interrupted", version).await;
    for times in [1, 2] {
        lab.lose(&["node2", "node3"]).await;
        let run = start_until_step(&lab, &[RECOVER], RESTORE);
        for _ in 0..times {
            signal(&run, "-INT");
            // Two at once are one for the kernel.
            std::thread::sleep(Duration::from_millis(100));
        }
        assert_eq!(end(run), 5, "interrupted {times} times");
        lab.here(&["resume"]).exits(0);
        assert_recovered(&lab).await;
    }
}

fn sh(script: &str) {
    assert!(Command::new("sh").args(["-c", script]).status().unwrap().success(), "{script}");
}

async fn without_room_for_its_journal_it_begins_no_further_step(version: EtcdVersion) {
    let mut lab = Rehearsal::three("no-room", version).await;
    lab.lose(&["node2", "node3"]).await;
    std::fs::create_dir_all(lab.state()).unwrap();
    let state = lab.state().display().to_string();
    sh(&format!("mount -t tmpfs -o size=16m none {state}"));
    let run = start_until_step(&lab, &[RECOVER], RESTORE);
    sh(&format!("! cat /dev/zero >{state}/filling 2>/dev/null"));
    let code = end(run);
    sh(&format!("rm {state}/filling"));
    assert_eq!(code, 5);
    lab.here(&["resume"]).exits(0);
    sh(&format!("umount -l {state}"));
    assert_recovered(&lab).await;
}
