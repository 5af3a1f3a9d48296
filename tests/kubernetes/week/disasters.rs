//! The API goes down, each time for another reason.

use super::operator::Week;
use crate::from_packages::eventually;
use rrecover_lab::Endpoint;
use rrecover_lab::Fault;

/// Freezes etcd, and zeroes all of its database but the two meta pages. The write-ahead log stays.
const DAMAGE: &str = "set -e; kill -STOP $(pidof etcd); rm -rf /var/log/pods/*_etcd-*
db=/var/lib/etcd/member/snap/db
dd if=/dev/zero of=$db bs=4096 seek=2 count=$(($(stat -c %s $db) / 4096 - 2)) conv=notrunc,fsync";
const ETCD_CRASHES: &str = "grep -qE 'panic|fatal' /var/log/pods/*_etcd-*/*/*.log ||
    [ \"$(systemctl show --value --property=NRestarts etcd)\" -gt 0 ]";
/// Prints the certificates of Kubernetes and etcd that expire within 30 days.
const DUE: &str =
    "for file in $(find /etc/kubernetes/pki /etc/etcd/pki -name '*.crt' 2>/dev/null); do
    openssl x509 -noout -checkend 2592000 -in $file >/dev/null || echo $file; done";

/// Two of three members are reinstalled, and no write is lost. A single member loses its data, and gets the backup's.
pub(super) async fn quorum_is_lost(week: &mut Week<'_>) {
    let members = week.members();
    week.as_admin("kubectl create configmap before-quorum-loss").await;
    if let [only] = &members[..] {
        week.backs_up();
        week.inflict(only, Fault::WipeData).await.unwrap();
        eventually(week, only, 120, "test -s /var/lib/etcd/member/snap/db").await;
        week.plays("recover-control-plane -e backup=latest --identity backup.key");
    } else {
        // The survivor may not have been among the two that have acknowledged the write; a read makes it catch up.
        week.etcdctl(&members[0], "get /").await.unwrap();
        week.reinstalls(&members[1..]).await;
        week.types("diagnose").says("recover-control-plane");
        week.plays("recover-control-plane");
    }
    week.assert_working().await;
    week.as_admin("kubectl get configmap before-quorum-loss").await;
}

pub(super) async fn the_certificates_expire(week: &mut Week<'_>) {
    let servers = week.servers();
    let workers = Vec::from_iter(week.lists_workers().then(|| week.worker()));
    for host in workers.iter().chain(&servers) {
        week.inflict(host, Fault::ExpireCerts).await.unwrap();
    }
    for host in &servers {
        assert_ne!(week.on(host, DUE).await, "", "{host}");
    }
    week.types("diagnose").says("recover-certificates");
    week.plays("recover-certificates");
    for host in &servers {
        assert_eq!(week.on(host, DUE).await, "", "{host}");
    }
    week.assert_working().await;
}

/// The power fails on all members. The last write is only in their logs.
pub(super) async fn every_database_is_damaged(week: &mut Week<'_>) {
    week.backs_up();
    week.as_admin("kubectl create configmap after-the-backup").await;
    let members = week.members();
    for host in &members {
        week.on(host, DAMAGE).await;
    }
    for host in &members {
        week.kill(host).await.unwrap();
        week.start(host).await.unwrap();
    }
    for host in &members {
        eventually(week, host, 180, ETCD_CRASHES).await;
    }
    week.plays("recover-control-plane --identity backup.key");
    week.assert_working().await;
    week.as_admin("kubectl get configmap after-the-backup").await;
}

/// The registry is down too, so the images come from the backup.
pub(super) async fn everything_is_lost(week: &mut Week<'_>) {
    week.as_admin("kubectl create configmap before-total-loss").await;
    week.types("backup create").exits(0);
    let balancer = (week.combination.endpoint == Endpoint::LoadBalancer).then(|| "lb".to_owned());
    let hosts: Vec<_> = week.servers().into_iter().chain(balancer).collect();
    week.reinstalls(&hosts).await;
    week.on("bastion", "systemctl stop docker-registry").await;
    week.types("diagnose").says("bootstrap-from-backup");
    week.types("backup verify --identity backup.key").exits(0).says("etcd starts on the snapshot");
    week.plays("bootstrap-from-backup --at latest --identity backup.key");
    week.assert_working().await;
    week.as_admin("kubectl get configmap before-total-loss").await;
}
