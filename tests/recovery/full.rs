//! etcd has reached its quota and takes no writes.

use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::EtcdVersion;

on_one_version!(one_command_has_it_take_writes_again_and_names_what_fills_it);

/// To 64 MiB, on one member after the other.
pub(crate) async fn lower_the_quota(lab: &Rehearsal) {
    for host in ["node1", "node2", "node3"] {
        let quota = "sed -i 's/^ETCD_QUOTA_BACKEND_BYTES=.*/ETCD_QUOTA_BACKEND_BYTES=67108864/' /etc/etcd.env";
        lab.exec(host, &format!("{quota}; systemctl restart etcd")).await.unwrap();
        lab.wait_for_quorum(host).await;
    }
}

/// Puts values of a megabyte until etcd takes no more; `key` may have the number in it. Ten at a time: each may take
/// the 20 seconds that `etcdctl` gives it, and a script on a host has five minutes.
pub(crate) async fn fill(lab: &Rehearsal, key: &str) {
    let mut alarms = String::new();
    for first in (0..500).step_by(10) {
        let puts = format!(
            "version >/dev/null; head -c 1000000 /dev/zero | tr '\\0' x >/tmp/value; number={first}\n\
             while [ $number -lt {} ] && etcdctl put \"{key}\" </tmp/value >/dev/null 2>&1; do number=$((number + 1)); done\n\
             etcdctl alarm list",
            first + 10
        );
        alarms = lab.etcdctl("node1", &puts).await.unwrap();
        if alarms.contains("NOSPACE") {
            break;
        }
    }
    assert!(alarms.contains("NOSPACE"), "{alarms}");
}

async fn one_command_has_it_take_writes_again_and_names_what_fills_it(version: EtcdVersion) {
    let lab = Rehearsal::three("full", version).await;
    lower_the_quota(&lab).await;
    lab.rrecover(&["play", "maintain-etcd"]).exits(0).says("no member has much space");

    // Old revisions of one key: nothing is missed when they go.
    fill(&lab, "/registry/leases/default/one").await;
    lab.rrecover(&["diagnose"]).exits(0).says("rrecover play maintain-etcd");
    lab.rrecover(&["play", "maintain-etcd"]).exits(0).says("defragmented 3 members");
    lab.etcdctl("node2", "put /after yes").await.unwrap();
    lab.assert_keys("node3").await;

    // All of it is needed, and sooner or later only a larger quota helps.
    fill(&lab, "/registry/events/default/one-$number").await;
    lab.rrecover(&["play", "maintain-etcd"]).exits(0);
    fill(&lab, "/registry/events/default/two-$number").await;
    lab.rrecover(&["diagnose"]).exits(0).says("most of the data is in `/registry/events/default/`");
    let count = "get --prefix /registry/events/ --keys-only | grep -c /";
    let events = lab.etcdctl("node1", count).await.unwrap();
    lab.rrecover(&["play", "maintain-etcd"])
        .exits(0)
        .says("largest key prefixes: /registry/events/default (");
    lab.etcdctl("node2", "put /after again").await.unwrap();
    assert_eq!(lab.etcdctl("node3", count).await.unwrap(), events);
    lab.assert_keys("node3").await;
    for host in ["node1", "node2", "node3"] {
        let quota = lab.exec(host, "grep ETCD_QUOTA_BACKEND_BYTES /etc/etcd.env").await.unwrap();
        assert_ne!(quota.trim(), "ETCD_QUOTA_BACKEND_BYTES=67108864", "{host}");
    }

    // One member is down for good, and none could be removed before there is room.
    fill(&lab, "/registry/leases/default/one").await;
    lab.exec("node1", "systemctl disable --now etcd; rm -r /var/lib/etcd/member").await.unwrap();
    lab.rrecover(&["play", "maintain-etcd"]).exits(0).says("defragmented 2 members");
    lab.etcdctl("node2", "put /after two").await.unwrap();
}
