//! What a crash tears apart from etcd's data comes back: a checkpoint, runc, and containerd's database.

use crate::from_packages::eventually;
use crate::rehearsal::Rehearsal;

const CHECKPOINT: &str = "/var/lib/kubelet/cpu_manager_state";
const DATABASE: &str = "/var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db";

async fn keeps_exiting(cluster: &Rehearsal, unit: &str) {
    let restarted = format!("[ $(systemctl show {unit} -p NRestarts --value) -gt 1 ]");
    eventually(cluster, "node1", 90, &restarted).await;
}

pub(crate) async fn a_torn_checkpoint_is_moved_aside(cluster: &Rehearsal) {
    let tear =
        format!("systemctl stop kubelet; truncate -s 9 {CHECKPOINT}; systemctl start kubelet");
    cluster.on("node1", &tear).await;
    keeps_exiting(cluster, "kubelet").await;
    cluster.recover(&[]).exits(0).says(CHECKPOINT).says("VERIFIED");
    let kept = format!("stat -c %s /var/lib/rrecover/*/replaced{CHECKPOINT}");
    assert_eq!(cluster.on("node1", &kept).await.trim(), "9");
}

/// The record of the last run has its version.
pub(crate) async fn runc_comes_from_the_worker(cluster: &Rehearsal) {
    let before = cluster.on("node1", "cksum $(command -v runc) && rm $(command -v runc)").await;
    cluster.recover(&[]).exits(0).says("VERIFIED");
    assert_eq!(cluster.on("node1", "cksum $(command -v runc)").await, before);
}

/// The containers go on running without containerd. Only the backup of an earlier step has the control plane's images.
pub(crate) async fn containerd_starts_again_without_its_database(cluster: &Rehearsal) {
    let tear = format!(
        "systemctl stop containerd; size=$(stat -c %s {DATABASE})
        truncate -s 8192 {DATABASE}; truncate -s $size {DATABASE}; systemctl start --no-block containerd"
    );
    cluster.on("node1", &tear).await;
    keeps_exiting(cluster, "containerd").await;
    cluster.recover(&[]).exits(3).says("containers still run");
    cluster
        .recover(&["--identity=backup.key", &format!("-err_repair={DATABASE},containers/node1")])
        .exits(0)
        .says("VERIFIED");
    let left = "pgrep -cx etcd; ls /var/lib/containerd/rrecover-*/io.containerd.metadata.v1.bolt";
    assert_eq!(cluster.on("node1", left).await, "1\nmeta.db\n");
}
