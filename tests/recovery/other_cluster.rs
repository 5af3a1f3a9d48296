//! A backup of another cluster supplies neither data nor files, unless the operator asks for that.

use super::rehearsal::Rehearsal;
use rrecover_lab::Spec;

ci!(the_backup_of_another_cluster_is_refused);

/// The host then has none of the backup's CAs, and a fault that the backup could repair.
const OTHER_CA: &str = "cd /etc/ssl/etcd/ssl; systemctl stop etcd; rm member-node1-key.pem
    openssl req -x509 -newkey rsa:2048 -nodes -keyout ca-key.pem -subj /CN=other -out ca.pem";

async fn the_backup_of_another_cluster_is_refused() {
    let lab = Rehearsal::with("other", Spec { etcd: 1, ..Spec::new("") }).await;
    let store = lab.directory().join("store").display().to_string();
    lab.rrecover(&["backup", "init", &store, "--identity", "backup.key"]).exits(0);
    lab.rrecover(&["backup", "create", "--tags", "etcd,control-plane"]).exits(0);
    lab.exec("node1", OTHER_CA).await.unwrap();
    for data in [&[][..], &["-e", "backup=latest"]] {
        lab.recover(&[&["--identity", "backup.key"], data].concat()).exits(3).says("I-34");
    }
    lab.exec("node1", "test ! -e /etc/ssl/etcd/ssl/member-node1-key.pem").await.unwrap();
}
