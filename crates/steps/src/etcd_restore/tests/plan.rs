//! Tests that a restore uses the paths that the plan shows.

use super::{Bench, TOOL, task};
use rrecover_testing::newest_etcd;
use serde_json::{Value, json};
use std::path::Path;

/// What the plan says that a task does.
fn planned(args: &Value) -> Vec<String> {
    let module = crate::modules::find("etcd_restore").unwrap();
    module.preview(&crate::Args(args.as_object().unwrap().clone()))
}

#[tokio::test]
async fn the_old_data_goes_where_the_plan_says() {
    for mounted in [false, true] {
        let bench = Bench::new(newest_etcd(), mounted);
        let args = json!({"state": "aside", "data_dir": bench.data_dir, "unit": ""});
        let mut told = args.clone();
        told["mount_point"] = json!(mounted);
        let plan = planned(&told).concat().replace("(run)", "01RUN");
        let moved = task(&bench.cluster.context(), "etcd_restore", told).await.unwrap();
        let aside = moved.values["aside"].as_str().unwrap();
        assert_eq!(plan.rsplit(' ').next().unwrap(), aside);
        assert!(Path::new(aside).join("member/old").exists());
        // A plan that knows nothing of the host names both places.
        let either = planned(&args).concat().replace("(run)", "01RUN");
        assert!(either.contains(&plan) && either.contains("is a mount point"), "{either}");
    }
}

#[tokio::test]
async fn a_mount_point_below_a_link_is_one() {
    let bench = Bench::new(newest_etcd(), true);
    std::os::unix::fs::symlink(bench.path("var"), bench.path("link")).unwrap();
    let data_dir = bench.path("link/etcd");
    bench.restore(json!({"data_dir": data_dir})).await.unwrap();
    bench.assert_restored(true);
}

#[test]
fn on_a_mount_point_data_is_planned_to_move_inside_it() {
    let args = json!({
        "data_dir": "/data", "snapshot": "/s.db", "name": "etcd1", "mount_point": true,
        "peer_url": "https://10.0.0.1:2380", "token": "t",
    });
    let preview = planned(&args);
    assert!(preview[0].contains("--data-dir '/data/new-(run)'"), "{preview:?}");
    assert_eq!(
        preview[1..],
        ["mv /data/* /data/rrecover-(run)", "mv /data/new-(run)/member /data/member"]
    );
}

#[test]
fn the_plan_shows_the_command_and_the_moves() {
    let preview = planned(&json!({
        "data_dir": "/var/lib/etcd", "snapshot": "/s.db", "name": "etcd1", "mount_point": false,
        "peer_url": "https://10.0.0.1:2380", "token": "t", "bump_revision": 5,
    }));
    assert_eq!(
        preview[0],
        "etcdutl snapshot restore /s.db --data-dir '/var/lib/etcd.new-(run)' \
        --name etcd1 --initial-cluster etcd1=https://10.0.0.1:2380 \
        --initial-advertise-peer-urls https://10.0.0.1:2380 --initial-cluster-token t \
        --bump-revision 5 --mark-compacted"
    );
    assert_eq!(
        preview[1..],
        [
            "mv /var/lib/etcd /var/lib/etcd.rrecover-(run)".to_owned(),
            "mv /var/lib/etcd.new-(run) /var/lib/etcd".to_owned(),
        ]
    );
    assert!(TOOL.contains("--mark-compacted"));
}
