//! `rrecover runs clean` removes what runs keep on hosts, and nothing that a recovery needs.

use crate::cut_off::kill_at;
use crate::rehearsal::{ALL, Rehearsal};
use crate::undone::{ROLL_BACK, assert_data, latest_run, snapshot_then_write};
use rrecover_lab::Spec;

slow!(it_waits_for_a_healthy_cluster_and_recoveries_still_know_which_data_is_newer);

/// The paths on all hosts that are named after a run, and the marks of restores.
async fn kept(lab: &Rehearsal) -> String {
    const LIST: &str =
        "find /var/lib/etcd* /var/lib/rrecover -maxdepth 2 | grep -E '[0-9A-Z]{26}' | sort";
    let lists = ALL.map(async |host| lab.exec(host, LIST).await.unwrap());
    futures_util::future::join_all(lists).await.concat()
}

/// The snapshots in the operator's state directory.
fn snapshots_here(lab: &Rehearsal) -> String {
    let found =
        std::process::Command::new("find").arg(lab.state()).args(["-name", "*.db"]).output();
    String::from_utf8(found.unwrap().stdout).unwrap()
}

async fn it_waits_for_a_healthy_cluster_and_recoveries_still_know_which_data_is_newer() {
    const CLEAN: [&str; 3] = ["runs", "clean", "--yes"];
    let lab = Rehearsal::with("cleaned", Spec::new("")).await;
    let snapshot = snapshot_then_write(&lab).await;
    lab.exec("node3", "cp /etc/etcd.env /root/").await.unwrap();
    assert!(kill_at(&lab, &[ROLL_BACK, "-e", &snapshot], "wait-for-quorum"));
    let run = latest_run(&lab).1;
    let before = kept(&lab).await;
    lab.rrecover(&CLEAN).exits(3).says("holds the cluster's lock");
    assert_eq!(kept(&lab).await, before);
    lab.here(&["resume"]).exits(0);

    lab.exec("node3", &format!("cp -a /var/lib/etcd.rrecover-{run} /root/old")).await.unwrap();
    let before = kept(&lab).await;
    lab.stop_etcd("node2").await.unwrap();
    lab.rrecover(&CLEAN).exits(3).says("not healthy");
    lab.recover(&[]).exits(0);
    let shown = lab.here(&["runs", "clean", "--check"]).exits(0);
    shown.says(&format!("/var/lib/etcd.rrecover-{run}")).says("snapshot").says("would remove");
    lab.rrecover(&["runs", "clean"]).exits(3).says("needs confirmation");
    assert_eq!(kept(&lab).await, before);

    let (opened, here) = (lab.state().join("rrecover/opened/0123"), || snapshots_here(&lab));
    std::fs::create_dir_all(&opened).unwrap();
    assert_ne!(here(), "");
    lab.rrecover(&CLEAN).exits(0).says("this machine").says("removed");
    assert_eq!((here(), opened.exists()), (String::new(), false));
    let marks: Vec<&str> = before.lines().filter(|path| path.contains("/restored/")).collect();
    assert!(!marks.is_empty());
    assert_eq!(kept(&lab).await.lines().collect::<Vec<_>>(), marks);
    lab.rrecover(&CLEAN).exits(0).says("nothing to remove");

    // node3 comes back with its disk from before the rollback, and node2 loses its data.
    lab.etcdctl("node1", "put /after/cleaned value").await.unwrap();
    let seen = lab.revision("node1").await;
    lab.exec("node2", "systemctl stop etcd && rm -r /var/lib/etcd/member").await.unwrap();
    let back = "systemctl stop etcd && rm -r /var/lib/etcd /var/lib/rrecover && mv /root/old /var/lib/etcd && \
                cp /root/etcd.env /etc/ && systemctl --no-block start etcd";
    lab.exec("node3", back).await.unwrap();
    lab.recover(&[]).exits(0);
    assert_data(&lab, &["cleaned"], seen).await;
    lab.here(&["undo", &run, "--yes"]).exits(3).says("no copy of the data");
}
