//! A disk that is slow, or only not mounted, is named.

use super::rehearsal::Rehearsal;
use rrecover_lab::Spec;
use std::process::Command;

ci!(a_slow_disk_is_named_afterwards_and_an_unmounted_one_is_not_given_up);

const UNMOUNTED: &str = "systemctl stop etcd; mkdir /var/lib/disk; mv /var/lib/etcd/member /var/lib/disk/; chown etcd /var/lib/disk
    ! mountpoint /var/lib/etcd || umount /var/lib/etcd; echo '/var/lib/disk /var/lib/etcd/ none bind,nofail 0 0' >>/etc/fstab";

async fn a_slow_disk_is_named_afterwards_and_an_unmounted_one_is_not_given_up() {
    let lab = Rehearsal::with("disks", Spec { etcd: 1, ..Spec::new("") }).await;
    let store = tempfile::tempdir().unwrap();
    let backup = format!("backup={}", lab.back_up("etcd", store.path()).display());

    // strace stands in for the disk: it delays each of etcd's syncs.
    let top = Command::new("docker")
        .args(["top", &format!("rrecover-lab-{}-node1", lab.name()), "-o", "pid,comm"])
        .output();
    let top = String::from_utf8(top.unwrap().stdout).unwrap();
    let pid = top.lines().find_map(|line| line.strip_suffix(" etcd")).unwrap().trim();
    let delay = [
        "-fqq",
        "-o/dev/null",
        "-etrace=fdatasync",
        "-einject=fdatasync:delay_exit=1100000",
        "-p",
        pid,
    ];
    let mut strace =
        tokio::process::Command::new("strace").args(delay).kill_on_drop(true).spawn().unwrap();
    let writes = "set -a; . /etc/etcd.env; until [ $(journalctl -u etcd | grep -c 'slow fdatasync') -ge 5 ]; do etcdctl put a b; done; :";
    lab.exec("node1", writes).await.unwrap();
    strace.kill().await.unwrap();
    lab.rrecover(&["diagnose", "--exit-code"]).exits(10).says("node1: the disk is slow");
    lab.rrecover(&["diagnose", "--exit-code", "-e", "rr_acknowledged=slow-disk,disk-space"])
        .exits(0);

    lab.exec("node1", UNMOUNTED).await.unwrap();
    lab.rrecover(&["diagnose"])
        .exits(0)
        .says("a disk of node1 is not mounted")
        .says("next: attach the disk");
    lab.recover(&["-e", &backup]).exits(3).says("is not mounted");
    lab.exec("node1", "mount -a").await.unwrap();
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node1").await;
}
