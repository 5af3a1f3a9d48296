//! A run is interrupted right after its restore: any bastion sees that, and finishes it without restoring again.

use super::cut_off::{Operator as _, last_words, rrecover, signal, start_until_step};
use super::on_one_version;
use super::rehearsal::{ALL, Ran, Rehearsal};
use rrecover_lab::{DataDirectory, EtcdVersion, Fault, Spec};

ci!(resume_does_not_restore_again, without_data_every_known_copy_is_listed);

on_one_version!(slow: the_advice_of_another_bastion_finishes_it);

const RESTORE: &str = "restore-the-snapshot-then-swap";

/// Ctrl-C while the survivor is restored.
fn interrupt(lab: &Rehearsal, options: &[&str]) {
    let mut run = start_until_step(lab, &[&["recover-control-plane"], options].concat(), RESTORE);
    signal(&run, "-INT");
    assert_eq!(run.wait().unwrap().code(), Some(5), "{}", last_words(lab));
}

/// The inode of the database in place: a second restore makes another file.
async fn database(lab: &Rehearsal, host: &str) -> String {
    lab.exec(host, "stat -c %i /var/lib/etcd/member/snap/db").await.unwrap()
}

/// The disk has no room for a second restore.
async fn resume_does_not_restore_again() {
    let data = DataDirectory::Sized("400m".to_owned());
    let mut lab =
        Rehearsal::with("in-place", Spec { etcd_version: crate::NEWEST, data, ..Spec::new("") })
            .await;
    let fill = "head -c 1400000 /dev/zero | tr '\\0' x >/tmp/value";
    lab.exec("node1", fill).await.unwrap();
    for number in 0..25 {
        lab.etcdctl("node1", &format!("put /large/{number} </tmp/value")).await.unwrap();
    }
    let revision = lab.revision("node1").await;
    lab.lose(&["node2", "node3"]).await;
    interrupt(&lab, &[]);
    let restored = database(&lab, "node1").await;
    // What is left is enough for etcd's log files, and not for three times the database.
    let leave = "free=$(df --output=avail -B1 /var/lib/etcd | tail -n 1)
        fallocate -l $((free - 85000000)) /var/lib/etcd/scratch-filler";
    lab.exec("node1", leave).await.unwrap();

    let diagnosis =
        lab.rrecover(&["diagnose"]).exits(0).says("next: finish that run: `rrecover resume 0");
    assert!(diagnosis.stdout.starts_with("run 0"), "{}", diagnosis.stdout);
    assert!(!diagnosis.stdout.contains("permanently"), "{}", diagnosis.stdout);
    lab.here(&["resume"]).exits(0);
    let steps = lab.here(&["runs", "show"]).exits(0).stdout;
    let report = lab.state().join("report.html");
    lab.here(&["runs", "report", "--html", report.to_str().unwrap()]).exits(0);
    let report = std::fs::read_to_string(report).unwrap();
    assert!(report.contains("interrupted and resumed") && report.contains("permanently lost"));
    assert!(steps.contains("resumed at"), "{steps}");
    let (first, _) = steps.split_once("resumed at").unwrap();
    assert!(first.contains("changed      node1: Restore the snapshot"), "{steps}");
    assert_eq!(database(&lab, "node1").await, restored);
    lab.assert_cluster(&ALL).await;
    lab.assert_keys("node3").await;
    assert_eq!((lab.revision("node3").await - revision) / 1_000_000_000, 1, "it is raised once");
    assert!(!lab.rrecover(&["diagnose"]).exits(0).stdout.contains("interrupted"));
}

/// The host that was given up comes back meanwhile, with the old cluster's data.
async fn the_advice_of_another_bastion_finishes_it(version: EtcdVersion) {
    let mut lab = Rehearsal::three("bastions", version).await;
    lab.kill("node3").await.unwrap();
    lab.inflict("node1", Fault::WipeData).await.unwrap();
    interrupt(&lab, &["-e", "rr_fence_confirmed=node3"]);
    let restored = database(&lab, "node2").await;
    let (home, inventory) = (tempfile::tempdir().unwrap(), lab.inventory().display().to_string());
    let elsewhere = |words: &[&str]| {
        Ran::of(&mut rrecover(home.path(), &[words, &["-i", &inventory]].concat()))
    };

    let diagnosis = elsewhere(&["diagnose"]).exits(0).says("complete the interrupted restore");
    assert!(diagnosis.stdout.starts_with("run 0"), "{}", diagnosis.stdout);
    assert!(!diagnosis.stdout.contains("nothing is lost"), "{}", diagnosis.stdout);
    lab.start("node3").await.unwrap();
    elsewhere(&["play", "recover-control-plane", "--yes"]).exits(0).says("this run continues it");
    assert_eq!(database(&lab, "node2").await, restored);
    elsewhere(&["play", "recover-control-plane", "--yes"]).exits(0);
    lab.assert_cluster(&ALL).await;
    lab.assert_keys("node3").await;
}

/// After a restore, every member loses its data and its binaries.
async fn without_data_every_known_copy_is_listed() {
    let mut lab = Rehearsal::three("copies", crate::NEWEST).await;
    let revision = lab.revision("node1").await;
    lab.lose(&["node2", "node3"]).await;
    lab.recover(&[]).exits(0);
    lab.groups(&ALL, &[]);
    let store = tempfile::tempdir().unwrap();
    lab.back_up("etcd", store.path());
    lab.environment.push(("RRECOVER_BACKUP_STORE", store.path().display().to_string()));
    lab.environment.push(("RRECOVER_BACKUP_CLUSTER", "lab".to_owned()));
    for host in ALL {
        lab.inflict(host, Fault::Wipe).await.unwrap();
    }

    let said = lab.rrecover(&["diagnose"]).exits(0).says("no member has data").stdout;
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    let copies: Vec<&str> = said.split("copy: ").skip(1).collect();
    assert!(
        copies[0].starts_with("backup") && copies[0].contains("at revision 10000000"),
        "{said}"
    );
    for (kind, place) in
        [("directory", "on node1"), ("snapshot", "on node1"), ("snapshot", "on this machine")]
    {
        let is_it = |copy: &&str| {
            copy.starts_with(kind)
                && copy.contains(place)
                && copy.contains(&format!("at revision {revision} "))
        };
        assert!(copies.iter().any(is_it), "no {kind} {place}: {said}");
    }
    assert!(
        said.contains(
            "next: with the key file from `backup init`: `rrecover play bootstrap-from-backup"
        ) && said.contains("-e backup=latest")
            && !said.contains("there is data on"),
        "{said}"
    );
}
