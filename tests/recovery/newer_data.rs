//! `force-new-cluster` is left on a member: no recovery starts etcd with it, and none gives up the others' writes for it.

use super::cut_off::{last_words, signal, start_until_step};
use super::on_one_version;
use super::rehearsal::{ALL, Rehearsal, snapshot_in};
use rrecover_lab::{EtcdVersion, Fault};

on_one_version!(
    force_new_cluster_is_removed_wherever_it_is_set,
    a_member_that_went_on_alone_is_not_the_cluster,
    a_snapshot_is_not_restored_beside_its_cluster
);
on_one_version!(slow: data_that_advances_after_the_plan_is_not_moved, members_that_were_each_restored_by_hand_are_not_given_up, damaged_data_is_not_given_up_for_an_empty_cluster);

const UNIT: &str = "/etc/systemd/system/etcd.service";
/// Sets it in the environment file, the unit, a drop-in, and systemd's own environment.
const FORCE_EVERYWHERE: &str = "set -e; unit=/etc/systemd/system/etcd.service
    echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/etcd.env
    sed -i 's/^ExecStart=.*/& \\\\\\n  --force-new-cluster/' $unit
    mkdir $unit.d; printf '[Service]\\nEnvironment=A=1 ETCD_FORCE_NEW_CLUSTER=1\\n' >$unit.d/old.conf
    systemctl daemon-reload; systemctl set-environment ETCD_FORCE_NEW_CLUSTER=true";

/// node1 misses five writes.
async fn write_without_node1(lab: &Rehearsal) {
    lab.stop_etcd("node1").await.unwrap();
    lab.wait_for_quorum("node2").await;
    for number in 0..5 {
        lab.etcdctl("node2", &format!("put /late/{number} acknowledged")).await.unwrap();
    }
}

async fn assert_every_write(lab: &Rehearsal) {
    for host in ALL {
        lab.assert_keys(host).await;
        assert_eq!(lab.keys(host, "/late/").await.unwrap().len(), 5, "{host}");
    }
}

async fn force_new_cluster_is_removed_wherever_it_is_set(version: EtcdVersion) {
    let lab = Rehearsal::three("force", version).await;
    let unit = lab.exec("node1", &format!("cat {UNIT}")).await.unwrap();
    lab.exec("node1", FORCE_EVERYWHERE).await.unwrap();
    let diagnosis =
        lab.rrecover(&["diagnose"]).exits(0).says("`force-new-cluster` is set in /etc/etcd.env");
    diagnosis.says(&format!("{UNIT}:")).says("old.conf");
    lab.rrecover(&["plan", "recover-certificates"]).exits(3).says("I-31");

    write_without_node1(&lab).await;
    lab.recover(&[]).exits(0);
    assert_eq!(lab.members("node1").await.len(), 3);
    assert_every_write(&lab).await;
    assert_eq!(lab.exec("node1", &format!("cat {UNIT}")).await.unwrap(), unit);
    let left = format!("cat /etc/etcd.env {UNIT}.d/*; systemctl show-environment");
    let left = lab.exec("node1", &left).await.unwrap();
    assert!(!left.contains("FORCE") && left.contains("Environment=A=1\n"), "{left}");

    // On a member that runs, it is removed without a restart.
    let process = || lab.exec("node2", "systemctl show etcd -p MainPID");
    let before = process().await.unwrap();
    lab.exec("node2", "echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/etcd.env").await.unwrap();
    lab.recover(&[]).exits(0);
    lab.exec("node2", "! grep FORCE /etc/etcd.env").await.unwrap();
    assert_eq!(process().await.unwrap(), before);
}

/// It was restarted with the setting, which is gone by now, and has got further than the others since.
async fn a_member_that_went_on_alone_is_not_the_cluster(version: EtcdVersion) {
    let lab = Rehearsal::three("forked", version).await;
    write_without_node1(&lab).await;
    for host in ["node2", "node3"] {
        lab.stop_etcd(host).await.unwrap();
    }
    let forced = "echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/etcd.env; systemctl start etcd; sed -i /FORCE/d /etc/etcd.env";
    lab.exec("node1", forced).await.unwrap();
    for number in 0..8 {
        lab.etcdctl("node1", &format!("put /alone/{number} acknowledged")).await.unwrap();
    }

    lab.rrecover(&["diagnose"]).exits(0).says("rr_restore_from=node");
    lab.recover(&[])
        .exits(3)
        .says("I-30")
        .says("the data on node2 and node3 may have acknowledged writes");
    for host in ALL {
        lab.exec(host, "ls /var/lib/etcd/member/snap/db && ! ls -d /var/lib/etcd.*").await.unwrap();
    }

    lab.recover(&["-e", "rr_restore_from=node2"])
        .exits(0)
        .says("data loss: writes that only the data on node1 has: at least those after revision");
    lab.assert_cluster(&ALL).await;
    assert_every_write(&lab).await;
}

/// The old quorum comes back and takes a write after the survivor's snapshot was saved.
async fn data_that_advances_after_the_plan_is_not_moved(version: EtcdVersion) {
    let mut lab = Rehearsal::three("advances", version).await;
    lab.kill("node2").await.unwrap();
    lab.replace("node3").await.unwrap();
    lab.groups(&ALL, &["node2", "node3"]);
    let mut run =
        start_until_step(&lab, &["recover-control-plane"], "restore-it-to-a-temporary-directory");
    signal(&run, "-STOP");
    lab.start("node2").await.unwrap();
    lab.wait_for_quorum("node1").await;
    lab.etcdctl("node1", "put /late/0 acknowledged").await.unwrap();
    lab.kill("node2").await.unwrap();
    signal(&run, "-CONT");
    assert!(!run.wait().unwrap().success());
    assert!(last_words(&lab).contains("the plan was made for revision"), "{}", last_words(&lab));

    lab.recover(&[]).exits(0);
    assert_eq!(lab.keys("node1", "/late/").await.unwrap().len(), 1);
}

/// With the tool's default options, every host becomes a cluster of one, and all have the same IDs.
async fn members_that_were_each_restored_by_hand_are_not_given_up(version: EtcdVersion) {
    let lab = Rehearsal::three("by-hand", version).await;
    for host in ALL {
        lab.etcdctl(host, "snapshot save /root/hand.db").await.unwrap();
    }
    let restore = "set -e; systemctl stop etcd; rm -r /var/lib/etcd
        ETCDCTL_API=3 $(command -v etcdutl || echo etcdctl) snapshot restore /root/hand.db --data-dir /var/lib/etcd
        chown -R etcd /var/lib/etcd; systemctl start etcd";
    for host in ALL {
        lab.exec(host, restore).await.unwrap();
        lab.etcdctl(host, &format!("put /alone/{host} acknowledged")).await.unwrap();
    }
    lab.recover(&[]).exits(3).says("you must choose");
    for host in ALL {
        assert_eq!(
            Vec::from_iter(lab.keys(host, "/alone/").await.unwrap().into_keys()),
            [format!("/alone/{host}")]
        );
    }
    let chosen = lab.recover(&["-e", "rr_restore_from=node2"]).exits(0);
    chosen.says("only the data on node1 has").says("only the data on node3 has");
    for host in ALL {
        assert_eq!(
            Vec::from_iter(lab.keys(host, "/alone/").await.unwrap().into_keys()),
            ["/alone/node2"]
        );
    }
}

/// The inventory has only a reinstalled host, which shows nothing of the two members that serve.
async fn a_snapshot_is_not_restored_beside_its_cluster(version: EtcdVersion) {
    let mut lab = Rehearsal::three("beside", version).await;
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane,programs", store.path());
    lab.lose(&["node1"]).await;
    lab.groups(&["node1"], &[]);
    let whole = format!("backup={}", backup.display());
    let bootstrap = ["play", "bootstrap-from-backup", "--yes", "-e", &whole];
    for refused in [lab.rrecover(&bootstrap), lab.recover(&["-e", &snapshot_in(&backup)])] {
        refused.exits(3).says("I-16").says(&lab.host("node2").unwrap().address);
    }
    lab.exec("node1", "test ! -e /var/lib/etcd/member").await.unwrap();
    lab.rrecover(&[&bootstrap[..], &["-e", "rr_repair=second-cluster"]].concat()).exits(0);
    lab.assert_keys("node1").await;
    assert_eq!(lab.members("node2").await.len(), 3);
}

/// Two members start a new cluster without data, so only the damaged database of the third has the keys.
async fn damaged_data_is_not_given_up_for_an_empty_cluster(version: EtcdVersion) {
    let mut lab = Rehearsal::three("emptied", version).await;
    for host in ALL {
        lab.stop_etcd(host).await.unwrap();
    }
    lab.inflict("node1", Fault::Corrupt).await.unwrap();
    for host in ["node2", "node3"] {
        lab.inflict(host, Fault::WipeData).await.unwrap();
    }
    lab.wait_for_quorum("node2").await;
    lab.recover(&[]).exits(3).says("the data on node1 may have acknowledged writes");
    lab.exec("node1", "test -e /var/lib/etcd/member/snap/db").await.unwrap();
}
