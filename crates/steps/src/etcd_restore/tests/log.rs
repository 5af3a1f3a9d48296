//! Tests that a write-ahead log in a separate directory is moved aside and restored with the data.

use super::super::{EtcdRestore, RESTORE};
use super::{Bench, list, script};
use crate::{Args, Module as _};
use rrecover_testing::newest_etcd;
use serde_json::{Value, json};

/// A stopped member whose log is in `log`, relative to the test's directory. Gives the arguments that say so.
fn with_log(mounted: bool, log: &str) -> (Bench, Value) {
    let bench = Bench::new(newest_etcd(), mounted);
    super::run(
        std::process::Command::new("mv")
            .arg(bench.data_dir.join("member/wal"))
            .arg(bench.path(log)),
    );
    std::fs::write(bench.path(log).join("old"), "old").unwrap();
    let (data, log) = (bench.data_dir.display(), bench.path(log));
    let variables =
        format!("ETCD_INITIAL_CLUSTER=a=b\nETCD_DATA_DIR={data}\nETCD_WAL_DIR={}\n", log.display());
    std::fs::write(bench.path("etcd.env"), variables).unwrap();
    let args = json!({"env_file": bench.path("etcd.env")});
    (bench, args)
}

async fn run(bench: &Bench, more: &Value, state: &str) {
    let mut args = bench.args(more);
    args["state"] = json!(state);
    let args = Args(args.as_object().unwrap().clone());
    EtcdRestore.run(&bench.cluster.context(), &args).await.unwrap();
}

async fn killed_at_every_mark_and_undone(mounted: bool, log: &str) {
    let place = script();
    let lines = [place.as_str(), RESTORE].into_iter().flat_map(str::lines);
    let marks = lines.filter_map(|line| line.trim().strip_prefix("#@ "));
    let (bench, args) = with_log(mounted, log);
    let old = list(&bench.path(log));
    for mark in marks.filter(|mark| mounted || *mark != "aside_made") {
        assert!(!bench.run_until(mark, "kill -9 $$", &args).await.status.success(), "{mark}");
        run(&bench, &args, "restored").await;
        let new = list(&bench.path(log));
        assert!(
            matches!(&new[..], [name] if name.starts_with("0000000000000000-")),
            "{mark}: {new:?}"
        );
        assert_eq!(list(&bench.data_dir.join("member")), ["snap"], "{mark}");
        assert_eq!(list(&bench.aside(mounted).join("member/wal")), old, "{mark}");

        run(&bench, &args, "undone").await;
        assert_eq!(list(&bench.path(log)), old, "{mark}");
        assert_eq!(list(&bench.data_dir.join("member")), ["old", "snap"], "{mark}");
        for undone in ["var/etcd.undone-01RUN", "var/etcd/undone-01RUN", "log.undone-01RUN"] {
            drop(std::fs::remove_dir_all(bench.path(undone)));
        }
    }
}

#[tokio::test]
async fn on_another_disk() {
    killed_at_every_mark_and_undone(true, "log").await;
}

#[tokio::test]
async fn inside_the_data_directory() {
    killed_at_every_mark_and_undone(false, "var/etcd/log").await;
}

#[tokio::test]
async fn inside_a_data_directory_that_is_a_mount_point() {
    killed_at_every_mark_and_undone(true, "var/etcd/log").await;
}

#[tokio::test]
async fn a_log_that_has_lost_its_data_is_set_aside() {
    let (bench, args) = with_log(false, "log");
    std::fs::remove_dir_all(&bench.data_dir).unwrap();
    run(&bench, &args, "aside").await;
    assert!(!bench.path("log").exists() && bench.path("log.rrecover-01RUN/old").exists());
}

#[tokio::test]
async fn inside_the_target_of_a_linked_data_directory() {
    let (bench, args) = with_log(false, "var/etcd/log");
    std::os::unix::fs::symlink(&bench.data_dir, bench.path("link")).unwrap();
    let variables = std::fs::read_to_string(bench.path("etcd.env")).unwrap();
    std::fs::write(bench.path("etcd.env"), variables.replace("var/etcd\n", "link\n")).unwrap();
    run(&bench, &args, "restored").await;
    assert_eq!(list(&bench.path("link/log")).len(), 1);
    assert!(bench.aside(false).join("member/wal/old").exists());
}
