use crate::ModuleError;
use crate::testing::Tasks as _;
use rrecover_testing::etcd::Cluster;
use rrecover_testing::newest_etcd;
use serde_json::json;

#[tokio::test]
async fn space_is_given_back_where_it_pays_and_never_while_a_member_is_unwell() {
    let mut cluster = Cluster::start(newest_etcd(), 3);
    let idle = cluster.task(0, "etcd_space", json!({})).await.unwrap();
    assert!(!idle.changed && idle.msg.starts_with("no member has much space"), "{}", idle.msg);
    let value = "x".repeat(1 << 20);
    for _ in 0..40 {
        cluster.etcdctl(0, &["put", "/registry/events/default/one", &value[..100_000]]).unwrap();
    }
    cluster.kill(2);
    let error = cluster.task(0, "etcd_space", json!({})).await.unwrap_err();
    assert!(
        matches!(&error, ModuleError::Refused { reason, .. } if reason.contains("etcd3")),
        "{error}"
    );
}
