//! Tests `etcd_snapshot` with real etcd members.

mod log;
mod scratch;

use crate::testing::Tasks as _;
use crate::testing::task;
use crate::{ModuleError, Outcome};
use rrecover_testing::etcd::{Cluster, context};
use rrecover_testing::newest_etcd;
use serde_json::{Value, json};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

fn with_keys(version: &str) -> Cluster {
    let cluster = Cluster::start(version, 1);
    for number in 0..10 {
        cluster.etcdctl(0, &["put", &format!("key{number}"), "value"]).unwrap();
    }
    cluster
}

async fn take(cluster: &Cluster, source: &str) -> Result<Outcome, ModuleError> {
    let args = json!({
        "source": source,
        "data_dir": cluster.members[0].data_dir,
        "remote_dir": cluster.directory.path().join("state"),
    });
    cluster.task(0, "etcd_snapshot", args).await
}

fn refusal(result: Result<Outcome, ModuleError>) -> String {
    match result {
        Err(ModuleError::Refused { reason, .. }) => reason,
        other => panic!("not refused: {other:?}"),
    }
}

fn mode(path: &Path) -> u32 {
    std::fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[tokio::test]
async fn a_live_member_is_saved_verified_and_fetched() {
    for version in ["3.4", newest_etcd()] {
        let cluster = with_keys(version);
        let outcome = take(&cluster, "auto").await.unwrap();
        assert!(outcome.changed);
        assert_eq!(outcome.values["source"], "live");
        assert_eq!(outcome.values["skip_hash_check"], false);
        assert_eq!(outcome.values["revision"], 11);
        assert!(outcome.values["total_keys"].as_u64().unwrap() >= 10);
        let there = PathBuf::from(outcome.values["path"].as_str().unwrap());
        assert_eq!(there, cluster.directory.path().join("state/01RUN/etcd-snapshot.db"));
        let here = PathBuf::from(outcome.values["local_path"].as_str().unwrap());
        assert_eq!(std::fs::read(&there).unwrap(), std::fs::read(&here).unwrap());
        assert_eq!(super::local_digests(&here).await.unwrap().whole, outcome.values["sha256"]);
        assert_eq!(outcome.values["bytes"], std::fs::metadata(&here).unwrap().len());
        assert_eq!((mode(&there), mode(&here)), (0o600, 0o600));
        assert_eq!(mode(there.parent().unwrap()), 0o700);
    }
}

#[tokio::test]
async fn a_stopped_member_is_saved_whole_without_any_certificate() {
    for version in ["3.4", newest_etcd()] {
        let mut cluster = with_keys(version);
        cluster.stop(0);
        let outcome = take(&cluster, "auto").await.unwrap();
        assert_eq!(outcome.values["source"], "stopped");
        assert_eq!(outcome.values["skip_hash_check"], false, "{outcome:?}");
        assert_eq!(outcome.values["may_lack_writes"], false, "{outcome:?}");
        assert_eq!(outcome.values["reason"], Value::Null, "{outcome:?}");
        assert!(outcome.msg.ends_with("etcd on a copy of the member's data"), "{outcome:?}");
        assert_eq!(outcome.values["revision"], 11);
        assert!(cluster.members[0].data_dir.join("member/snap/db").exists());
    }
}

#[tokio::test]
async fn a_database_in_use_is_not_copied() {
    let cluster = with_keys(newest_etcd());
    assert!(refusal(take(&cluster, "stopped").await).contains("runs and answers"));
    cluster.pause(0);
    assert!(refusal(take(&cluster, "auto").await).contains("does not answer"));
}

#[tokio::test]
async fn check_mode_takes_nothing() {
    let cluster = with_keys(newest_etcd());
    let mut check = cluster.context();
    check.check = true;
    let state = cluster.directory.path().join("state");
    let args = cluster.args(0, &json!({"remote_dir": state}));
    let outcome = task(&check, "etcd_snapshot", args).await.unwrap();
    assert!(outcome.changed && !state.exists());
    assert!(!outcome.values["path"].as_str().unwrap().is_empty());
}

/// The operator's file, brought to a host.
struct Given {
    cluster: Cluster,
    file: PathBuf,
}

impl Given {
    fn new() -> Self {
        let cluster = with_keys(newest_etcd());
        let file = cluster.directory.path().join("given.db");
        cluster.etcdctl(0, &["snapshot", "save", file.to_str().unwrap()]).unwrap();
        Self { cluster, file }
    }

    async fn bring(&self, more: &Value) -> Result<Outcome, ModuleError> {
        let mut args = json!({
            "source": "file",
            "src": self.file,
            "remote_dir": self.cluster.directory.path().join("state"),
        });
        for (name, value) in more.as_object().unwrap() {
            args[name] = value.clone();
        }
        let args = self.cluster.args(0, &args);
        task(&context("node1", self.cluster.directory.path()), "etcd_snapshot", args).await
    }
}

#[tokio::test]
async fn the_operators_file_is_brought_once() {
    let given = Given::new();
    let first = given.bring(&json!({})).await.unwrap();
    assert!(first.changed);
    assert_eq!(first.values["revision"], 11);
    let there = PathBuf::from(first.values["path"].as_str().unwrap());
    assert_eq!(std::fs::read(&there).unwrap(), std::fs::read(&given.file).unwrap());
    assert_eq!(mode(&there), 0o600);
    assert!(!given.bring(&json!({})).await.unwrap().changed);
}

#[tokio::test]
async fn a_file_that_cannot_be_trusted_is_refused() {
    let given = Given::new();
    let good = std::fs::read(&given.file).unwrap();

    let mut flipped = good.clone();
    let middle = flipped.len() / 2;
    flipped[middle] ^= 1;
    std::fs::write(&given.file, &flipped).unwrap();
    assert!(refusal(given.bring(&json!({})).await).contains("the stored digest"));

    std::fs::write(&given.file, &good[..good.len() / 2 + 7]).unwrap();
    let reason = refusal(given.bring(&json!({})).await);
    assert!(reason.contains("no digest") || reason.contains("cannot read the file"), "{reason}");

    // Without a digest only when the operator accepts it.
    std::fs::write(&given.file, &good[..good.len() - 32]).unwrap();
    assert!(refusal(given.bring(&json!({})).await).contains("no digest"));
    let accepted = given.bring(&json!({"skip_hash_check": true})).await.unwrap();
    assert_eq!(accepted.values["skip_hash_check"], true);

    std::fs::write(&given.file, &good).unwrap();
    let other = json!({"sha256": "00"});
    assert!(refusal(given.bring(&other).await).contains("not 00"));
    std::fs::remove_file(&given.file).unwrap();
    assert!(refusal(given.bring(&json!({})).await).contains("there is no file"));
}
