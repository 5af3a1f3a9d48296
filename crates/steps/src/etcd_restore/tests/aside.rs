//! `state: aside`: a retired host's data is moved out of the way.

use super::Bench;
use crate::testing::task;
use rrecover_testing::newest_etcd;
use serde_json::json;

#[tokio::test]
async fn a_retired_hosts_data_is_moved_aside_once() {
    for mounted in [false, true] {
        let bench = Bench::new(newest_etcd(), mounted);
        let mut check = bench.cluster.context();
        check.check = true;
        let args = json!({"state": "aside", "data_dir": bench.data_dir, "unit": ""});
        let would = task(&check, "etcd_restore", args.clone()).await.unwrap();
        assert!(would.changed && bench.data_dir.join("member/old").exists(), "{would:?}");
        let moved = task(&bench.cluster.context(), "etcd_restore", args.clone()).await.unwrap();
        assert!(moved.changed);
        assert_eq!(moved.values["aside"], bench.aside(mounted).to_str().unwrap());
        assert!(bench.aside(mounted).join("member/old").exists());
        assert!(!bench.data_dir.join("member").exists());
        let again = task(&bench.cluster.context(), "etcd_restore", args).await.unwrap();
        assert!(!again.changed, "{again:?}");
    }
}

#[tokio::test]
async fn a_file_in_place_of_a_retired_hosts_directory_is_moved_aside() {
    let bench = Bench::new(newest_etcd(), false);
    std::fs::remove_dir_all(&bench.data_dir).unwrap();
    std::fs::write(&bench.data_dir, "no data").unwrap();
    let args = json!({"state": "aside", "data_dir": bench.data_dir, "unit": ""});
    let moved = task(&bench.cluster.context(), "etcd_restore", args).await.unwrap();
    let kept = std::fs::read_to_string(moved.values["aside"].as_str().unwrap()).unwrap();
    assert_eq!(kept, "no data");
    assert_eq!(std::fs::read_dir(&bench.data_dir).unwrap().count(), 0);
}
