//! Backups are taken, checked and used while the cluster is healthy.

use super::combination::Keys;
use super::operator::Week;

/// The keys that no running process needs.
const DELETE_KEYS: &str = "rm -fv /etc/etcd/pki/ca.key /etc/kubernetes/pki/etcd/ca.key \
    /etc/kubernetes/pki/front-proxy-ca.key";

pub(super) async fn a_first_backup_is_verified_and_rehearsed(week: &mut Week<'_>) {
    let store = week.directory().join("store");
    week.types(&format!("backup init {} --cluster prod --identity backup.key", store.display()))
        .exits(0);
    week.types("backup create").exits(0);
    if week.combination.keys == Keys::OnlyInTheBackup {
        let mut deleted = String::new();
        for host in week.servers() {
            deleted += &week.on(&host, DELETE_KEYS).await;
        }
        assert_eq!(deleted.lines().count(), 2, "{deleted}");
    }
    week.types("backup verify --identity backup.key").exits(0).says("etcd starts on the snapshot");
    week.types("backup rehearse --identity backup.key").exits(0).says("can restore the cluster");
    week.assert_working().await;
}

pub(super) async fn a_deleted_namespace_comes_back(week: &mut Week<'_>) {
    week.backs_up();
    week.as_admin("kubectl delete namespace shop; kubectl create configmap after-the-deletion")
        .await;
    week.types("backup restore-objects --namespace shop --identity backup.key --yes").exits(0);
    week.as_admin("kubectl get configmap after-the-deletion").await;
    week.assert_working().await;
}
