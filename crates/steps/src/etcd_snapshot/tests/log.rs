//! Tests reading and amending the write-ahead log of a real etcd through commands on its host.

use super::super::commit_script;
use super::{take, with_keys};
use crate::Context;
use rrecover_testing::etcd::Cluster;
use rrecover_testing::newest_etcd;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};

fn log_directory(cluster: &Cluster) -> PathBuf {
    cluster.members[0].data_dir.join("member/wal")
}

fn segments(cluster: &Cluster) -> Vec<PathBuf> {
    let files = std::fs::read_dir(log_directory(cluster)).unwrap().map(|file| file.unwrap().path());
    let mut segments: Vec<_> = files.filter(|path| path.extension().unwrap() == "wal").collect();
    segments.sort();
    segments
}

/// Writes `count` values of `bytes` bytes each.
async fn put(cluster: &Cluster, count: usize, bytes: usize) {
    let mut client =
        etcd_client::Client::connect([&cluster.members[0].client_url], None).await.unwrap();
    for _ in 0..count {
        client.put("key", "secret".repeat(bytes / 6), None).await.unwrap();
    }
}

/// The script that amends the first member's log, and how many bytes the host sent for it.
async fn script(cluster: &Cluster) -> (String, usize) {
    let (context, sent): (&Context, _) = (&cluster.context(), &AtomicUsize::new(0));
    let run = |script| async move {
        let output = context.sh(script).await;
        output.inspect(|output| _ = sent.fetch_add(output.stdout.len(), Ordering::Relaxed))
    };
    let script = commit_script(log_directory(cluster).to_str().unwrap(), run).await.unwrap();
    (script, sent.load(Ordering::Relaxed))
}

#[tokio::test]
async fn only_the_tail_of_the_log_leaves_the_host() {
    let mut cluster = Cluster::start(newest_etcd(), 1);
    put(&cluster, 20, 100_000).await;
    put(&cluster, 5, 100).await;
    cluster.kill(0);
    let (script, sent) = script(&cluster).await;
    assert!(script.starts_with("commit_record='\\0"), "{script}");
    assert!(sent < 5000, "{sent} bytes");
    assert!(!script.contains("secret"));
}

#[tokio::test]
async fn a_log_that_changed_since_it_was_read_is_not_amended() {
    let mut cluster = with_keys(newest_etcd());
    let (script, _) = script(&cluster).await;
    put(&cluster, 1, 100).await;
    cluster.kill(0);
    let before = std::fs::read(&segments(&cluster)[0]).unwrap();
    let scratch = cluster.members[0].data_dir.display();
    let amend = format!("scratch={scratch}\nrefuse() {{ exit 3; }}\n{script}commit_all");
    assert_eq!(cluster.context().sh(amend).await.unwrap().rc, 3);
    assert!(std::fs::read(&segments(&cluster)[0]).unwrap() == before);
}

/// etcd takes the gap for the end of its log, and starts without an error.
#[tokio::test]
async fn a_gap_before_the_tail_is_reported_as_a_possible_loss() {
    let mut cluster = Cluster::start(newest_etcd(), 1);
    put(&cluster, 1, 100_000).await;
    put(&cluster, 60, 100).await;
    cluster.kill(0);
    let segment = std::fs::File::options().write(true).open(&segments(&cluster)[0]).unwrap();
    segment.write_all_at(&[0; 512], 51_200).unwrap();
    let outcome = take(&cluster, "stopped").await.unwrap();
    assert_eq!(outcome.values["may_lack_writes"], true, "{outcome:?}");
}

/// Kills etcd after writes that need several reads of the tail, and counts them in the snapshot.
async fn large_writes_are_kept(version: &str, count: usize) -> Cluster {
    let mut cluster = Cluster::start(version, 1);
    put(&cluster, count, 1_000_000).await;
    cluster.kill(0);
    let outcome = take(&cluster, "stopped").await.unwrap();
    assert_eq!(outcome.values["may_lack_writes"], false, "{version}: {outcome:?}");
    assert_eq!(outcome.values["revision"], count + 1, "{version}: {outcome:?}");
    cluster
}

#[tokio::test]
async fn a_large_last_write_is_kept() {
    large_writes_are_kept(newest_etcd(), 4).await;
}

mod slow {
    /// The 64th write fills the first segment, so the second has no entry yet.
    #[tokio::test]
    async fn the_write_that_fills_a_segment_is_kept_on_each_version() {
        for version in ["3.4", "3.5", "3.6", "3.7"] {
            let cluster = super::large_writes_are_kept(version, 64).await;
            assert_eq!(super::segments(&cluster).len(), 2, "{version}");
        }
    }
}
