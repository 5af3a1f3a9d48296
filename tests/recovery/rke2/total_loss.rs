//! A hardened server with a data directory of its own is lost, comes back from its backup, and is joined by another.

use super::{HEALTHY, KUBECTL, NO_PODS, is_diagnosed, servers};
use crate::rehearsal::{Rehearsal, snapshot_in};
use crate::servers::{Brought, is_maintained};

const ROOT: &str = "/var/lib/site/rke2";

/// Installs the server again. Only an environment file names its data directory, and the inventory does not.
const SITE: &str = r#"set -e; old=/var/lib/rancher/rke2
    rke2-killall.sh
    mkdir -p $root/agent/etc/containerd /etc/sysconfig
    mv $old/agent/images $root/agent/
    mv $old/agent/etc/containerd/*.tmpl $root/agent/etc/containerd/
    rm -r /var/lib/rancher
    echo "RKE2_DATA_DIR=$root" >/etc/default/rke2-server
    echo NO_PROXY=.example.com >/etc/sysconfig/rke2-server
    echo 'profile: etcd' >>/etc/rancher/rke2/config.yaml
    useradd --system --user-group etcd
    sed -i "s,$old,$root," /etc/etcd/etcd.conf
    systemctl start rke2-server"#;

/// Makes the host look as if SELinux were enforced, with a policy for other containers only.
const SELINUX: &str = r"cd /usr/local/sbin
    printf '#!/bin/sh\necho Enforcing\n' >getenforce; printf '#!/bin/sh\necho container\n' >semodule
    chmod 0755 getenforce semodule";

pub(super) async fn a_lost_server_comes_back_without_a_registry() {
    let mut lab = servers("rke2-lost", 1, 1).await;
    lab.exec("node1", &format!("root={ROOT}; {SITE}")).await.unwrap();
    lab.put_keys().await;
    lab.exec("node1", &format!("{KUBECTL} create secret generic kept --from-literal=a=b"))
        .await
        .unwrap();
    is_diagnosed(&lab, HEALTHY);
    let listed = lab.rrecover(&["play", "check-certificates"]);
    listed.exits(0).says(&format!("{ROOT}/server/tls/serving-kube-apiserver.crt"));
    let store = tempfile::tempdir().unwrap();
    let backup = lab.back_up("etcd,control-plane,programs", store.path());
    is_maintained(&lab, "/etc/rancher/rke2/config.yaml", &backup).await;
    lab.exec("node1", &format!("{KUBECTL} delete secret kept")).await.unwrap();
    let restore = ["play", "restore-cluster-state", "--yes", "-e", &snapshot_in(&backup)];
    lab.rrecover(&restore).exits(0).says("VERIFIED");
    lab.rrecover(&["play", "update-etcd", "--yes", "-eetcd_programs=new"])
        .exits(2)
        .says("update it with its installer");
    lab.exec("node1", &format!("{KUBECTL} get secret kept")).await.unwrap();
    lab.rrecover(&["undo", "--yes"]).exits(0).says("VERIFIED");
    let secrets = lab.exec("node1", &format!("{KUBECTL} get secrets -o name")).await.unwrap();
    assert!(!secrets.contains("kept"), "{secrets}");

    // Only the test's own client comes from the old host.
    Brought::from(&lab, "node1", &["/opt/lab/etcdctl"]).replace(&mut lab, "node1").await;
    let backup = format!("backup={}", backup.display());
    lab.rrecover(&["play", "bootstrap-from-backup", "--yes", "-e", &backup])
        .exits(0)
        .says("VERIFIED");
    lab.assert_keys("node1").await;
    is_like_the_lost_one(&lab, "node1").await;

    a_new_server_joins_and_leaves(&mut lab).await;
}

async fn is_like_the_lost_one(lab: &Rehearsal, host: &str) {
    let script = format!(
        "{KUBECTL} get secret kept -o 'jsonpath={{.data.a}}' && echo && cat /etc/sysconfig/rke2-server &&
        stat -c %U:%G {ROOT}/server/db/etcd/member && ! ls /var/lib/rancher/rke2/server"
    );
    assert_eq!(lab.exec(host, &script).await.unwrap(), "Yg==\nNO_PROXY=.example.com\netcd:etcd\n");
}

async fn a_new_server_joins_and_leaves(lab: &mut Rehearsal) {
    lab.groups(&["node1", "node2"], &[]);
    lab.exec("node1", "echo 'selinux: true' >>/etc/rancher/rke2/config.yaml").await.unwrap();
    lab.exec("node2", SELINUX).await.unwrap();
    lab.recover(&[]).exits(2).says("install the package rke2-selinux");
    assert_eq!(lab.members("node1").await.len(), 1);

    // The host now has the server, so this run installs nothing. The user alone is not enough.
    let prepared = "rm /usr/local/sbin/getenforce; sed -i /selinux/d /etc/rancher/rke2/config.yaml
        useradd --system --no-user-group etcd";
    lab.exec("node2", prepared).await.unwrap();
    lab.recover(&[]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await.len(), 2);
    lab.exec("node2", &format!("getent group etcd && ls {ROOT}/server/db/etcd/member"))
        .await
        .unwrap();

    lab.rrecover(&["play", "remove-etcd", "--yes", "-e", "node=node2"]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await.len(), 1);
    lab.exec("node2", &format!("{NO_PODS} && ! ls {ROOT}/server/db/etcd*/member")).await.unwrap();
}
