//! Kubespray's second etcd, for events: it is lost with its host, comes back with it, and leaves with it.

use super::on_one_version;
use super::rehearsal::Rehearsal;
use rrecover_lab::{EtcdVersion, Spec};

on_one_version!(a_host_with_two_members_is_lost_replaced_and_removed);

/// Of two members the one that is left has no quorum, in neither etcd.
async fn a_host_with_two_members_is_lost_replaced_and_removed(version: EtcdVersion) {
    let spec = Spec { etcd: 2, events: true, etcd_version: version, ..Spec::new("") };
    let mut lab = Rehearsal::with("second", spec).await;
    of_events(&lab, "put /event kept").await;

    lab.replace("node2").await.unwrap();
    lab.rrecover(&["diagnose"]).exits(0).says("the etcd for events");
    lab.recover(&[]).exits(0);
    lab.assert_cluster(&["node1", "node2"]).await;
    lab.assert_keys("node2").await;
    assert_eq!(names(&lab).await, ["etcd1-events", "etcd2-events"]);
    assert_eq!(of_events(&lab, "get /event --print-value-only").await.trim(), "kept");

    lab.rrecover(&["play", "remove-etcd", "-e", "node=node2", "--yes"]).exits(0);
    assert_eq!(lab.members("node1").await.len(), 1);
    assert_eq!(names(&lab).await, ["etcd1-events"]);
    lab.exec("node2", "! systemctl is-active etcd etcd-events").await.unwrap();
}

/// Asks the second etcd on node1.
async fn of_events(lab: &Rehearsal, words: &str) -> String {
    let script = format!("set -a; . /etc/etcd-events.env; ETCDCTL_API=3; etcdctl {words}");
    lab.exec("node1", &script).await.unwrap()
}

async fn names(lab: &Rehearsal) -> Vec<String> {
    let list = of_events(lab, "member list").await;
    let mut names: Vec<String> =
        list.lines().filter_map(|line| line.split(", ").nth(2)).map(str::to_owned).collect();
    names.sort();
    names
}
