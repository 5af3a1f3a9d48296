//! Tests restoring a member on a k0s controller.

use super::{Cluster, task};
use rrecover_testing::newest_etcd;
use serde_json::json;

/// k0s leaves a survivor alone: etcd makes a cluster of one with its data.
#[tokio::test]
async fn a_survivor_of_k0s_goes_on_alone() {
    let mut cluster = Cluster::start(newest_etcd(), 3);
    cluster.etcdctl(0, &["put", "key", "acknowledged"]).unwrap();
    for member in 0..3 {
        cluster.stop(member);
    }
    let data_dir = cluster.members[0].data_dir.clone();
    let args = json!({
        "data_dir": data_dir,
        "snapshot": data_dir,
        "tool": "k0s",
        "name": "etcd1",
        "peer_url": cluster.members[0].peer_url,
        "token": "embedded-rr-01RUN",
        "bin_dir": cluster.bin,
        "remote_dir": cluster.directory.path().join("state"),
        "unit": "",
    });
    assert!(task(&cluster.context(), "etcd_restore", args).await.unwrap().changed);
    cluster.run(0, &format!("etcd1={}", cluster.members[0].peer_url), "existing");
    cluster.wait_for_leader();
    assert_eq!(cluster.etcdctl(0, &["member", "list"]).unwrap().lines().count(), 1);
    assert!(cluster.etcdctl(0, &["get", "key"]).unwrap().contains("acknowledged"));
}
