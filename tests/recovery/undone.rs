//! `rrecover undo` brings back the data and the files from before a run.

use crate::cut_off::{kill_at, last_words, run_directories, signal, start_until_step};
use crate::rehearsal::{ALL, Rehearsal};
use rrecover_lab::Spec;
use std::path::PathBuf;

ci!(a_rollback_is_undone_with_its_last_writes_and_so_is_the_undo);
slow!(
    a_resumed_rollback_is_undone_from_the_hosts_after_all_data_is_lost,
    an_old_run_is_undone_from_its_snapshot_on_a_host_and_later_runs_are_named,
    files_go_back_unless_a_member_does_not_start_with_them,
    renewed_certificates_go_back_unless_they_have_expired,
);

pub(crate) const ROLL_BACK: &str = "restore-cluster-state";

/// Saves a snapshot, writes the key `/after/saved`, and returns the variable that names the snapshot.
pub(crate) async fn snapshot_then_write(lab: &Rehearsal) -> String {
    lab.etcdctl("node1", "snapshot save /root/saved.db").await.unwrap();
    let saved = lab.directory().join("saved.db").display().to_string();
    let arguments = format!("src=/root/saved.db dest={saved} flat=true");
    lab.rrecover(&["exec", "node1", "-b", "-m", "fetch", "-a", &arguments]).exits(0);
    write(lab, "saved").await;
    format!("etcd_snapshot={saved}")
}

async fn write(lab: &Rehearsal, key: &str) {
    lab.etcdctl("node1", &format!("put /after/{key} value")).await.unwrap();
}

/// Fails unless every member has exactly these keys below `/after/`, and a revision above `seen`. Returns the revision.
pub(crate) async fn assert_data(lab: &Rehearsal, keys: &[&str], seen: u64) -> u64 {
    let keys: Vec<String> = keys.iter().map(|key| format!("/after/{key}")).collect();
    for host in ALL {
        let found: Vec<String> = lab.keys(host, "/after/").await.unwrap().into_keys().collect();
        assert_eq!(found, keys, "{host}");
    }
    lab.assert_keys("node3").await;
    let revision = lab.revision("node1").await;
    assert!(revision > seen, "revision {revision} is not above {seen}");
    revision
}

/// The directory and the ID of the latest run.
pub(crate) fn latest_run(lab: &Rehearsal) -> (PathBuf, String) {
    let directory = run_directories(&lab.state()).pop().unwrap();
    let id = directory.file_name().unwrap().to_str().unwrap().to_owned();
    (directory, id)
}

async fn a_rollback_is_undone_with_its_last_writes_and_so_is_the_undo() {
    let lab = Rehearsal::with("undone", Spec::new("")).await;
    let snapshot = snapshot_then_write(&lab).await;
    // The run has saved its snapshot by then, and has not stopped etcd.
    let mut run = start_until_step(&lab, &[ROLL_BACK, "-e", &snapshot], "upload-the-snapshot");
    signal(&run, "-STOP");
    write(&lab, "late").await;
    signal(&run, "-CONT");
    assert!(run.wait().unwrap().success(), "{}", last_words(&lab));
    let advice = format!("rrecover undo {}", latest_run(&lab).1);
    assert!(last_words(&lab).trim_end().ends_with(&advice), "{}", last_words(&lab));
    lab.here(&["runs", "show"]).exits(0).says(&advice);
    write(&lab, "since").await;
    let seen = assert_data(&lab, &["since"], 0).await;

    let before = lab.listing(&ALL).await;
    lab.here(&["undo", "--check"]).exits(0).says("restores the data from before that run");
    // The rollback's `--yes` does not count.
    let asked = lab.here(&["undo"]).exits(3).says("needs confirmation");
    assert!(!asked.stderr.contains("has not checked"), "{}", asked.stderr);
    assert_eq!(lab.listing(&ALL).await, before);

    lab.here(&["undo", "--yes"]).exits(0).says("VERIFIED");
    let seen = assert_data(&lab, &["late", "saved"], seen).await;
    lab.here(&["undo", "--yes"]).exits(0).says("is itself an undo");
    assert_data(&lab, &["since"], seen).await;
    lab.assert_cluster(&ALL).await;
}

async fn a_resumed_rollback_is_undone_from_the_hosts_after_all_data_is_lost() {
    let lab = Rehearsal::with("undone-resumed", Spec::new("")).await;
    let snapshot = snapshot_then_write(&lab).await;
    lab.kill("node3").await.unwrap();
    lab.wait_for_quorum("node1").await;
    let fence = ["-e", "rr_fence_confirmed=node3"];
    let rollback = [&[ROLL_BACK, "-e", &snapshot], &fence[..]].concat();
    assert!(kill_at(&lab, &rollback, "wait-for-quorum"));
    let (first, id) = latest_run(&lab);
    lab.here(&["resume"]).exits(0).says(&format!("rrecover undo {id}"));
    let seen = lab.revision("node1").await;

    for host in ["node1", "node2"] {
        let _ = std::fs::remove_file(first.join(format!("etcd-snapshot-{host}.db")));
        let lose = "systemctl stop etcd && rm -rf /var/lib/etcd/member /var/lib/rrecover/*/etcd-snapshot.db";
        lab.exec(host, lose).await.unwrap();
    }
    // That node3 was off when the rollback ran says nothing about now.
    lab.here(&["undo", "--yes"]).exits(3).says("rr_fence_confirmed=node3");
    lab.here(&[&["undo", "--yes"], &fence[..]].concat()).exits(0).says("VERIFIED");
    lab.start("node3").await.unwrap();
    lab.recover(&[]).exits(0);
    assert_data(&lab, &["saved"], seen).await;
}

async fn an_old_run_is_undone_from_its_snapshot_on_a_host_and_later_runs_are_named() {
    let lab = Rehearsal::with("undone-old", Spec::new("")).await;
    let snapshot = snapshot_then_write(&lab).await;
    let roll_back = || lab.rrecover(&["play", ROLL_BACK, "--yes", "-e", &snapshot]).exits(0);
    roll_back();
    let (directory, first) = latest_run(&lab);
    write(&lab, "between").await;
    roll_back();
    let second = latest_run(&lab).1;
    for host in ALL {
        let _ = std::fs::remove_file(directory.join(format!("etcd-snapshot-{host}.db")));
        lab.exec(host, &format!("rm -r /var/lib/etcd.rrecover-{first}")).await.unwrap();
    }
    let seen = lab.revision("node1").await;
    let undone = lab.here(&["undo", &first, "--yes"]).exits(0);
    undone.says(&format!("run {second} ({ROLL_BACK}) came later")).says("may be missing");
    assert_data(&lab, &["saved"], seen).await;
    lab.here(&["undo", &first]).exits(3).says("has undone this run already");

    lab.rrecover(&["play", "remove-etcd", "--yes", "-e", "node=node3"]).exits(0);
    lab.here(&["undo", "--yes"]).exits(3).says("cannot be undone").says("play grow-etcd");
    assert_eq!(lab.members("node1").await.len(), 2);
}

/// The output of a script on each host.
async fn on_all(lab: &Rehearsal, script: &str) -> Vec<String> {
    let outputs = ALL.map(async |host| lab.exec(host, script).await.unwrap());
    futures_util::future::join_all(outputs).await
}

async fn files_go_back_unless_a_member_does_not_start_with_them() {
    const FILE: &str = "stat -c '%a %U' /etc/etcd.env; cat /etc/etcd.env";
    const SETTING: &str = "tr '\\0' '\\n' </proc/$(pgrep -x etcd)/environ | grep -c ^MINE= || :";
    let lab = Rehearsal::with("undone-files", Spec::new("")).await;
    let store = tempfile::tempdir().unwrap();
    let backup = format!("backup={}", lab.back_up("control-plane", store.path()).display());
    let restore = ["play", "restore-files", "--yes", "-e", &backup, "-e", "files=/etc/etcd.env"];
    let saved = on_all(&lab, FILE).await;
    let edited = on_all(&lab, &format!("echo MINE=1 >>/etc/etcd.env; {FILE}")).await;
    // The members run with the edit, so a restore of everything would change what works.
    for host in ALL {
        lab.exec(host, "systemctl restart etcd").await.unwrap();
    }
    let refused = lab.rrecover(&restore[..5]).exits(3);
    refused.says("node2: /etc/etcd.env: - ").says("-e rr_repair=/etc/etcd.env");
    assert_eq!(on_all(&lab, FILE).await, edited);
    lab.rrecover(&restore).exits(0).says("node3: /etc/etcd.env");

    lab.here(&["undo", "--check"]).exits(0).says("node2: /etc/etcd.env");
    assert_eq!(on_all(&lab, FILE).await, saved);
    lab.here(&["undo", "--yes"]).exits(0);
    assert_eq!(on_all(&lab, FILE).await, edited);
    assert_eq!(on_all(&lab, SETTING).await, ["1\n"; 3], "etcd was not restarted");
    lab.here(&["undo", "--yes"]).exits(0);
    assert_eq!(on_all(&lab, FILE).await, saved);

    on_all(&lab, "echo ETCD_HEARTBEAT_INTERVAL=never >>/etc/etcd.env").await;
    lab.rrecover(&restore).exits(0);
    let running = lab.exec("node2", "pgrep -x etcd").await.unwrap();
    lab.here(&["undo", "--yes"]).exits(2).says("node1 does not work with the old files");
    assert_eq!(on_all(&lab, FILE).await, saved);
    assert_eq!(lab.exec("node2", "pgrep -x etcd").await.unwrap(), running);
    lab.assert_members(&ALL).await;
}

async fn renewed_certificates_go_back_unless_they_have_expired() {
    const FILES: &str = "cd /etc/ssl/etcd/ssl && sha256sum *.pem && stat -c '%a %U %n' *.pem";
    let expires = |end: &str| {
        let age = include_str!("../support/age.sh");
        format!(
            "{age}cd /etc/ssl/etcd/ssl && age member-node1.pem member-node1-key.pem ca.pem ca-key.pem '{end}'"
        )
    };
    let lab = Rehearsal::with("undone-certs", Spec::new("")).await;
    let renew = ["play", "recover-certificates", "--yes"];
    lab.exec("node1", &expires("5 days")).await.unwrap();
    let before = on_all(&lab, FILES).await;
    lab.rrecover(&renew).exits(0);
    assert_ne!(on_all(&lab, FILES).await, before);
    lab.here(&["undo", "--yes"]).exits(0);
    assert_eq!(lab.exec("node1", FILES).await.unwrap(), before[0]);
    lab.assert_members(&ALL).await;

    lab.exec("node1", &expires("1 day ago")).await.unwrap();
    lab.rrecover(&renew).exits(0);
    let renewed = on_all(&lab, FILES).await;
    lab.here(&["undo", "--yes"]).exits(3).says("has expired");
    assert_eq!(on_all(&lab, FILES).await, renewed);
}
