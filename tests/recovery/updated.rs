//! etcd's programs are exchanged on one member after another, while a client writes.

use super::rehearsal::Rehearsal;
use rrecover_lab::{EtcdVersion, Writer, etcd_programs};
use std::time::Duration;

slow!(a_cluster_of_3_4_becomes_one_of_3_5, members_that_an_upgrade_would_bring_back_are_named);

async fn a_cluster_of_3_4_becomes_one_of_3_5() {
    let lab = Rehearsal::three("update", EtcdVersion::V3_4).await;
    let writer = Writer::start(&lab, "writer", &["node1", "node2", "node3"]).await.unwrap();
    let programs = |version| async move {
        format!("etcd_programs={}", etcd_programs(version).await.unwrap().display())
    };
    let update =
        |programs: String| lab.rrecover(&["play", "update-etcd", "--yes", "-e", &programs]);

    update(programs(EtcdVersion::V3_7).await).exits(2).says("not from 3.4");
    update(programs(EtcdVersion::V3_5).await).exits(0);
    for host in ["node1", "node2", "node3"] {
        let status = lab.etcdctl(host, "endpoint status").await.unwrap();
        assert!(status.contains(", 3.5."), "{status}");
    }
    writer.wait_for(5, Duration::from_secs(60)).await.unwrap();
    let acknowledged = writer.stop().await.unwrap();
    let present = lab.keys("node1", "/writer/").await.unwrap();
    assert_eq!(Writer::lost(&acknowledged, &present), Vec::<String>::new());
    update(programs(EtcdVersion::V3_5).await).exits(0).says("changed=0");
}

/// A restore with the tools of etcd 3.4 leaves the old members in the database, which etcd 3.6 goes by.
async fn members_that_an_upgrade_would_bring_back_are_named() {
    let mut lab = Rehearsal::three("zombies", EtcdVersion::V3_4).await;
    for host in ["node2", "node3"] {
        lab.replace(host).await.unwrap();
    }
    lab.groups(&["node1", "node2", "node3"], &["node2", "node3"]);
    lab.recover(&[]).exits(0);
    lab.groups(&["node1", "node2", "node3"], &[]);
    let refused = lab.rrecover(&["play", "check-upgrade"]).exits(3);
    refused.says("which were removed, and 3.6 would use that member list").says("etcd2 (");
}
