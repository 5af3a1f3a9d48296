//! OpenShift 4's scripts restore etcd, and its operator adds the other members.
//!
//! The lab's scripts are stand-ins with the same contract. Each scenario also runs with the real ones, from a checkout of
//! `openshift/cluster-etcd-operator`.

use super::cut_off::kill_at;
use super::killed::RECOVER;
use super::rehearsal::{Rehearsal, snapshot_in};
use rrecover_lab::{Fault, Flavour, Spec};
use std::fmt::Write as _;
use std::path::Path;

ci!(quorum_is_lost_with_stand_in_scripts);
slow!(all_machines_are_lost_with_stand_in_scripts);

const SCRIPTS: &str = "/etc/kubernetes/static-pod-resources/etcd-certs/configmaps/etcd-scripts";

/// The member is added, but its pod fails and is restarted, as happens by chance on a busy machine.
const LOSE_THE_ANSWER_TO_MEMBER_ADD: &str = r#"mv /usr/local/bin/etcdctl /opt/
    printf '%s\n' '#!/bin/sh' '/opt/etcdctl "$@" && [ "$1 $2" != "member add" ]' >/usr/local/bin/etcdctl
    chmod 0755 /usr/local/bin/etcdctl"#;

async fn quorum_is_lost_with_stand_in_scripts() {
    Box::pin(a_lost_quorum_and_a_backup_are_restored(two("openshift4").await)).await;
}

async fn all_machines_are_lost_with_stand_in_scripts() {
    a_new_machine_begins_with_the_backup(two("openshift4-lost").await).await;
}

mod needs_checkout_of_etcd_operator {
    #[tokio::test]
    async fn quorum_is_lost() {
        let lab = super::two_with_real_scripts("operator").await;
        Box::pin(super::a_lost_quorum_and_a_backup_are_restored(lab)).await;
    }

    #[tokio::test]
    async fn all_machines_are_lost() {
        let lab = super::two_with_real_scripts("operator-lost").await;
        Box::pin(super::a_new_machine_begins_with_the_backup(lab)).await;
    }
}

/// Two members, with the lab's stand-ins for the operator's scripts.
async fn two(tag: &str) -> Rehearsal {
    Rehearsal::with(tag, Spec { etcd: 2, flavour: Flavour::Openshift4, ..Spec::new("") }).await
}

/// Two members, with the operator's own scripts.
async fn two_with_real_scripts(tag: &str) -> Rehearsal {
    let checkout = crate::checkout::of("etcd_operator");
    let mut install = String::new();
    for (name, place) in [
        ("quorum-restore.sh", "/usr/local/bin"),
        ("cluster-restore.sh", "/usr/local/bin"),
        ("cluster-backup.sh", "/usr/local/bin"),
        ("disable-etcd.sh", "/usr/local/bin"),
        ("etcd-common-tools", SCRIPTS),
    ] {
        let text = std::fs::read_to_string(checkout.join("bindata/etcd").join(name));
        let text = text.unwrap();
        writeln!(install, "cat >{place}/{name} <<'END-OF-SCRIPT'\n{text}\nEND-OF-SCRIPT").unwrap();
    }
    let lab = two(tag).await;
    for host in ["node1", "node2"] {
        lab.exec(host, &install).await.unwrap();
    }
    lab
}

async fn a_lost_quorum_and_a_backup_are_restored(mut lab: Rehearsal) {
    lab.exec("node1", "/usr/local/bin/cluster-backup.sh /root/backup").await.unwrap();
    lab.etcdctl("node1", "put /late yes").await.unwrap();

    lab.kill("node2").await.unwrap();
    lab.groups(&["node1"], &["node2"]);
    // After a power cut, the survivor has started without quorum, and answers nobody.
    lab.exec("node1", "systemctl restart lab-pods").await.unwrap();
    assert!(kill_at(&lab, &[RECOVER], "restore-etcd-on-this-host"));
    lab.here(&["resume"]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await.len(), 1);
    lab.assert_keys("node1").await;
    assert_eq!(lab.keys("node1", "/late").await.unwrap().len(), 1);

    // The operator adds it as soon as it is back.
    lab.inflict("node2", Fault::Start).await.unwrap();
    lab.groups(&["node1", "node2"], &[]);
    lab.wait_healthy().await.unwrap();
    lab.rrecover(&["diagnose"]).exits(0).says("2 of 2 voters healthy");

    // Somebody deletes what cannot be made anew.
    let backup = tempfile::tempdir().unwrap();
    let into = format!("dest={}/ flat=yes", backup.path().display());
    let files = lab.exec("node1", "ls /root/backup/*").await.unwrap();
    let inventory = lab.inventory_path().display().to_string();
    for file in files.lines() {
        let fetch = format!("src={file} {into}");
        let exec = ["exec", "-i", &inventory, "-b", "node1", "-m", "fetch", "--", &fetch];
        lab.here(&exec).exits(0);
    }
    lab.etcdctl("node1", "del --prefix /before/").await.unwrap();
    let snapshot = files.lines().find(|file| file.contains("/snapshot_")).unwrap();
    let snapshot = backup.path().join(Path::new(snapshot).file_name().unwrap());
    let snapshot = format!("etcd_snapshot={}", snapshot.display());
    let rolls_back = ["play", "restore-cluster-state", "--yes", "-e", &snapshot];
    let mut resources = std::fs::read_dir(backup.path()).unwrap().map(|file| file.unwrap().path());
    let resources = resources.find(|file| file.to_string_lossy().contains("/static_"));
    let (resources, away) = (resources.unwrap(), backup.path().join("away"));
    std::fs::rename(&resources, &away).unwrap();
    lab.rrecover(&rolls_back).exits(2).says("Nothing was changed");
    lab.exec("node1", "pgrep -x etcd").await.unwrap();
    lab.exec("node2", "pgrep -x etcd").await.unwrap();
    std::fs::rename(&away, &resources).unwrap();
    lab.exec("node2", LOSE_THE_ANSWER_TO_MEMBER_ADD).await.unwrap();
    lab.rrecover(&rolls_back).exits(0);
    lab.wait_healthy().await.unwrap();
    lab.assert_keys("node2").await;
    assert!(lab.keys("node2", "/late").await.unwrap().is_empty(), "it is the backup's state");

    // A backup of ours has both halves; the quorum is lost, too.
    let store = tempfile::tempdir().unwrap();
    let snapshot = snapshot_in(&lab.back_up("etcd", store.path()));
    lab.etcdctl("node1", "put /late again").await.unwrap();
    lab.kill("node2").await.unwrap();
    lab.groups(&["node1"], &["node2"]);
    lab.recover(&["-v", "-e", &snapshot]).exits(0).says("cluster-restore.sh on node1");
    lab.assert_keys("node1").await;
    assert!(lab.keys("node1", "/late").await.unwrap().is_empty());
}

/// The host becomes a new machine that has OpenShift's system, and nothing of the cluster yet.
const ANEW: &str = "systemctl stop lab-pods
    rm -rf /etc/kubernetes /var/lib/etcd /var/lib/etcd-backup /home/core /var/lib/rrecover /usr/local/bin/etcd* \
        /usr/local/bin/*-*.sh";

async fn a_new_machine_begins_with_the_backup(lab: Rehearsal) {
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane,programs", store.path());
    for host in ["node1", "node2"] {
        lab.exec(host, ANEW).await.unwrap();
    }
    let backup = format!("backup={}", backup.display());
    assert!(kill_at(&lab, &["bootstrap-from-backup", "-e", &backup], "restore-certificates"));
    assert!(kill_at(&lab, &["resume"], "restore-etcd-on-this-host"));
    // The run starts a kubelet. What stands for it here has another name.
    lab.exec("node1", "systemctl start lab-pods").await.unwrap();
    // If the killed run's script had got far enough, etcd's data appears while this run probes. The run then refuses to
    // replace data that its plan did not show, and the next one sees it.
    let mut resumed = lab.here(&["resume"]);
    if resumed.code == 3 {
        resumed.says("(I-30)").says("run the same command again");
        resumed = lab.here(&["resume"]);
    }
    resumed.exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await.len(), 1);
    lab.assert_keys("node1").await;
}
