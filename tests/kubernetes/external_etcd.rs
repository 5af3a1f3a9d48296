//! The upkeep of etcd's pods on hosts of their own, which an operator's week lacks.

use crate::bootstrapped::back_up;
use crate::from_packages::{eventually, run};
use crate::rehearsal::Rehearsal;
use rrecover_lab::Groups;

const MANIFEST: &str = "/etc/kubernetes/manifests/etcd.yaml";
/// Writes 9 MB that no compaction frees.
const FILL: &str = "set -e; head -c 900000 /dev/urandom >/tmp/large
for number in $(seq 10); do kubectl create secret generic large-$number --from-file /tmp/large; done";
const SMALL_QUOTA: &str = r"cd /etc/kubernetes
sed 's/^    - etcd$/&\n    - --quota-backend-bytes=8388608/' manifests/etcd.yaml >next; mv next manifests/etcd.yaml";
const IS_FULL: &str =
    "kubectl --request-timeout=5s create configmap at-$(date +%s) 2>&1 | grep 'space exceeded'";

/// What a control plane keeps from the time when it had a member: data, and the key of another CA.
const LEFTOVERS: &str = "set -e; mkdir -p /var/lib/etcd/member/snap /var/lib/etcd/member/wal
for file in snap/db wal/0000000000000000-0000000000000000.wal; do head -c 65536 /dev/urandom >/var/lib/etcd/member/$file; done
cp /etc/kubernetes/pki/front-proxy-ca.key /etc/kubernetes/pki/etcd/ca.key";

pub(crate) async fn leftovers_of_a_stacked_etcd_count_for_nothing(cluster: &Rehearsal) {
    cluster.on("node1", LEFTOVERS).await;
    cluster.discover().says("3 etcd members");
    run(cluster, "diagnose").exits(0).says("3 of 3 voters healthy").says("[single-ca-key]");
}

pub(crate) async fn a_members_file_comes_from_the_backup(cluster: &Rehearsal) {
    let (host, file) = (&cluster.groups().etcd[1], "/etc/kubernetes/pki/etcd/peer.crt");
    let (_store, backup) = back_up(cluster, "etcd,control-plane");
    let before = cluster.on(host, &format!("cat {file} && rm {file}")).await;
    let files = format!("files={file}");
    let restore = ["play", "restore-files", "--yes", "-e", &backup, "-e", &files, "--limit", host];
    cluster.rrecover(&restore).exits(0);
    assert_eq!(cluster.on(host, &format!("cat {file}")).await, before);
    cluster.wait_healthy().await.unwrap();
}

pub(crate) async fn a_wrong_peer_url_is_repaired(cluster: &Rehearsal) {
    let members = &cluster.groups().etcd;
    let before = cluster.etcdctl(&members[0], "member list").await.unwrap();
    let address = &cluster.host(&members[2]).unwrap().address;
    let member = before.lines().find(|line| line.contains(address)).unwrap();
    let id = member.split(',').next().unwrap();
    let update = format!("member update {id} --peer-urls=https://localhost:2380");
    cluster.etcdctl(&members[0], &update).await.unwrap();
    cluster.rrecover(&["play", "repair-peer-urls", "--yes"]).exits(0).says("VERIFIED");
    assert_eq!(cluster.etcdctl(&members[0], "member list").await.unwrap(), before);
}

pub(crate) async fn the_binaries_of_a_pod_are_not_updated(cluster: &Rehearsal) {
    cluster
        .rrecover(&["play", "update-etcd", "--yes", "-e", "etcd_programs=new"])
        .exits(2)
        .says("change the image in its manifest");
    cluster.on(&cluster.groups().etcd[0], "! command -v etcd").await;
}

pub(crate) async fn a_full_database_gets_a_higher_quota(cluster: &Rehearsal) {
    cluster.on("node1", FILL).await;
    for host in &cluster.groups().etcd {
        cluster.on(host, SMALL_QUOTA).await;
        eventually(cluster, host, 120, "grep -a bytes=8388608 /proc/$(pidof etcd)/cmdline").await;
    }
    eventually(cluster, "node1", 120, IS_FULL).await;
    cluster.rrecover(&["play", "maintain-etcd", "--yes"]).exits(0).says("cleared the alarm");
    cluster.on("node1", "kubectl create configmap writable && kubectl get secret large-1").await;
    for host in &cluster.groups().etcd {
        let raised = format!("grep quota-backend-bytes {MANIFEST} | grep -v 8388608");
        cluster.on(host, &raised).await;
    }
}

pub(crate) async fn a_second_control_plane_joins_and_becomes_the_first(cluster: &mut Rehearsal) {
    let new = cluster.add().await.unwrap();
    let groups = cluster.groups().clone();
    let kube_control_plane = vec!["node1".to_owned(), new.clone()];
    cluster.set_groups(Groups { kube_control_plane, ..groups }).unwrap();
    cluster.rrecover(&["play", "add-control-plane", "--yes"]).exits(0).says("VERIFIED");
    cluster.on(&new, &format!("! ls {MANIFEST}")).await;
    cluster.runs_pod(&new, "through-the-second", "node2").await;

    let node = format!("node={new}");
    cluster.rrecover(&["play", "promote-first-control-plane", "--yes", "-e", &node]).exits(0);
    let info = "get configmap cluster-info -n kube-public -o yaml";
    let info = cluster.kubectl("node1", info).await.unwrap();
    assert!(info.contains(&cluster.host(&new).unwrap().address), "{info}");
}

/// Only the backup has etcd's binaries then. The cluster stays down.
pub(crate) async fn a_point_in_time_is_rehearsed_without_etcds_hosts(cluster: &mut Rehearsal) {
    let store = cluster.directory().join("store").display().to_string();
    cluster.rrecover(&["backup", "init", &store, "--identity", "backup.key"]).exits(0);
    let inventory = cluster.inventory_path().display().to_string();
    cluster.follow(&["-i", &inventory]).await;
    cluster.on("node1", "kubectl create configmap after-the-backup").await;
    cluster.wait_recorded().await;
    for host in cluster.groups().etcd.clone() {
        cluster.kill(&host).await.unwrap();
    }
    let rehearse = ["backup", "rehearse", "--at", "latest", "--identity", "backup.key"];
    cluster.rrecover(&rehearse).exits(0).says("can restore the cluster");
}
