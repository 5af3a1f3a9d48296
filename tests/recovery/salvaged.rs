//! Every member's database is damaged, and there is no backup.

use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::{EtcdVersion, Spec};

on_one_version!(the_only_member_is_salvaged_and_undo_puts_its_files_back);
on_one_version!(slow: three_damaged_members_are_salvaged, a_backup_and_the_log_have_every_write);

const DB: &str = "/var/lib/etcd/member/snap/db";

/// Kills etcd, runs `damage`, and waits until etcd has failed on it.
async fn crashes_after(lab: &Rehearsal, host: &str, damage: &str) {
    let script = format!(
        "systemctl stop --no-block etcd; pkill -KILL -x etcd; systemctl stop etcd; systemctl reset-failed; {damage}
        systemctl start etcd 2>/dev/null && exit 1; :"
    );
    lab.exec(host, &script).await.unwrap();
}

/// Zeroes all pages but the meta pages.
fn zero_pages() -> String {
    format!("size=$(stat -c %s {DB}); truncate -s 8192 {DB}; truncate -s $size {DB}")
}

async fn one(tag: &str, etcd_version: EtcdVersion) -> Rehearsal {
    Rehearsal::with(tag, Spec { etcd: 1, etcd_version, ..Spec::new("") }).await
}

async fn the_only_member_is_salvaged_and_undo_puts_its_files_back(version: EtcdVersion) {
    let lab = one("salvage", version).await;
    lab.etcdctl("node1", "put /gone 1").await.unwrap();
    lab.etcdctl("node1", "del /gone").await.unwrap();
    crashes_after(&lab, "node1", &zero_pages()).await;
    let files = format!("sha256sum {DB} /var/lib/etcd/member/wal/*.wal");
    let damaged = lab.exec("node1", &files).await.unwrap();
    let diagnosis = lab.rrecover(&["diagnose"]).says("its writes can be salvaged");
    assert!(!diagnosis.stdout.contains("no data"), "{}", diagnosis.stdout);

    let is_whole = async || {
        lab.assert_keys("node1").await;
        assert!(lab.keys("node1", "/gone").await.unwrap().is_empty());
    };
    lab.recover(&[]).exits(0).says("VERIFIED").says("rrecover undo");
    is_whole().await;
    lab.rrecover(&["undo", "--yes"]).exits(0);
    assert_eq!(lab.exec("node1", &format!("! pidof etcd && {files}")).await.unwrap(), damaged);
    lab.rrecover(&["undo", "--yes"]).exits(3).says("undone already");
    lab.recover(&[]).exits(0).says("VERIFIED");
    is_whole().await;

    // The log now starts with a restore, so it lacks the older keys, of which the first page is lost.
    lab.etcdctl("node1", "put /later 1").await.unwrap();
    let page = format!("$(($(grep -abo /before/0000 {DB} | head -n 1 | cut -d: -f1) / 4096))");
    let copies = "rm -rf /var/lib/etcd.* /var/lib/rrecover/*/*.db";
    let damage = format!(
        "{copies}; while grep -qa /before/0000 {DB}; do dd if=/dev/zero of={DB} bs=4096 seek={page} count=1 conv=notrunc; done"
    );
    crashes_after(&lab, "node1", &damage).await;
    lab.recover(&[]).exits(3).says("-e rr_repair=holes");
    lab.recover(&["-e", "rr_repair=holes"]).exits(0).says("Kubernetes has not read the objects");
    assert_eq!(lab.keys("node1", "/later").await.unwrap().len(), 1);
    assert!(!lab.keys("node1", "/before/").await.unwrap().contains_key("/before/0000"));
}

async fn three_damaged_members_are_salvaged(version: EtcdVersion) {
    let (lab, hosts) = (Rehearsal::three("salvage3", version).await, ["node1", "node2", "node3"]);
    for (host, damage) in
        hosts.into_iter().zip([zero_pages(), format!("yes | head -c 9000 >{DB}"), zero_pages()])
    {
        crashes_after(&lab, host, &damage).await;
    }
    lab.recover(&[]).exits(0).says("salvage the data on").says("VERIFIED");
    lab.assert_cluster(&hosts).await;
    lab.assert_keys("node3").await;
}

async fn a_backup_and_the_log_have_every_write(version: EtcdVersion) {
    let lab = one("salvage-base", version).await;
    // After this salvage, the log no longer goes back to the start.
    crashes_after(&lab, "node1", &zero_pages()).await;
    lab.recover(&[]).exits(0);
    lab.etcdctl("node1", "put /after/0 saved").await.unwrap();
    let store = lab.directory().join("store").display().to_string();
    lab.rrecover(&["backup", "init", &store, "--identity", "backup.key"]).exits(0);
    lab.rrecover(&["backup", "create", "--tags", "etcd"]).exits(0);
    lab.etcdctl("node1", "put /after/1 logged").await.unwrap();
    crashes_after(&lab, "node1", &zero_pages()).await;
    lab.recover(&[]).exits(3).says("backup=latest");
    lab.recover(&["--identity", "backup.key"])
        .exits(0)
        .says("and the write-ahead log")
        .says("VERIFIED");
    lab.assert_keys("node1").await;
    assert_eq!(lab.keys("node1", "/after/").await.unwrap().len(), 2);
}
