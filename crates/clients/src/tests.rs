//! Tests the shell functions that run a temporary etcd, with a real etcd.

use super::SCRATCH_ETCD;
use rrecover_shell::COMMON;
use rrecover_testing::etcd::Cluster;
use rrecover_testing::newest_etcd;
use std::os::unix::fs::FileExt as _;
use std::os::unix::net::UnixStream;
use std::process::{Command, Output};
use std::time::{Duration, Instant};

fn stopped_member(version: &str) -> Cluster {
    let mut cluster = Cluster::start(version, 1);
    cluster.stop(0);
    cluster
}

/// Starts a temporary etcd on the member's data for `seconds`, waits until it accepts a write, and runs `then`.
fn run(cluster: &Cluster, seconds: u8, then: &str) -> Output {
    let script = format!(
        "set -eu\nPATH=$1:$PATH scratch=$2 seconds={seconds}\n{COMMON}{SCRATCH_ETCD}enter_scratch\n\
         run_scratch_etcd --data-dir .\nwait_for_scratch_etcd 60 etcdctl put key value\n{then}"
    );
    let arguments = [&cluster.bin, &cluster.members[0].data_dir];
    Command::new("sh").args(["-c", &script, "sh"]).args(arguments).output().unwrap()
}

#[test]
fn a_database_above_the_default_quota_accepts_writes_without_an_alarm() {
    const BYTES: u64 = 2100 << 20;
    for cluster in ["3.4", newest_etcd()].map(stopped_member) {
        let path = cluster.members[0].data_dir.join("member/snap/db");
        let database = std::fs::File::options().read(true).write(true).open(path).unwrap();
        // A sparse file, with a higher page count and a new FNV-1a checksum in both of bbolt's meta pages.
        database.set_len(BYTES).unwrap();
        let (mut meta, mut start) = ([0; 56], 16);
        for _ in 0..2 {
            database.read_exact_at(&mut meta, start).unwrap();
            let page = u64::from(u32::from_ne_bytes(meta[8..12].try_into().unwrap()));
            meta[40..48].copy_from_slice(&(BYTES / page).to_ne_bytes());
            let add = |sum: u64, byte: &u8| (sum ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
            let checksum = meta.iter().fold(0xcbf2_9ce4_8422_2325, add);
            database.write_all_at(&[&meta[..], &checksum.to_ne_bytes()].concat(), start).unwrap();
            start += page;
        }
        let output = run(&cluster, 100, "ask_scratch_etcd etcdctl alarm list");
        assert!(output.status.success() && output.stdout.is_empty(), "{output:?}");
        assert!(!cluster.members[0].data_dir.exists());
    }
}

#[test]
fn etcd_stops_at_its_deadline_after_the_script_was_killed() {
    let cluster = stopped_member(newest_etcd());
    let output = run(&cluster, 15, "kill -KILL $$");
    let listens = || UnixStream::connect(cluster.members[0].data_dir.join("client:1")).is_ok();
    assert!(output.status.code().is_none() && listens(), "{output:?}");
    let end = Instant::now() + Duration::from_secs(30);
    while listens() {
        assert!(Instant::now() < end, "etcd outlives its deadline");
        std::thread::sleep(Duration::from_millis(200));
    }
}

#[test]
fn the_wait_ends_with_the_error_of_an_etcd_that_exits() {
    let cluster = stopped_member(newest_etcd());
    let begun = Instant::now();
    let again = "stop_scratch_etcd\nrun_scratch_etcd --data-dir . --election-timeout 1\n\
                 wait_for_scratch_etcd 60 true";
    let output = run(&cluster, 100, again);
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && error.contains("--election-timeout"), "{output:?}");
    assert!(begun.elapsed() < Duration::from_secs(60));
}
