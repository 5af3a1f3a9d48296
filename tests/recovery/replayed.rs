//! Histories of the simulation on real hosts: after every event, the members that serve are those of the model, and in the
//! end the same writes are there. `histories.jsonl` is written by `crates/recovery/src/tests/simulation/replay.rs`.

use super::rehearsal::{ALL, Rehearsal};
use serde::Deserialize;
use std::time::{Duration, Instant};

/// systemd starts etcd again after ten seconds, and an election may take as long.
const SETTLING: Duration = Duration::from_secs(90);

#[derive(Deserialize)]
struct History {
    events: Vec<Event>,
    /// The numbers of the writes that are left.
    writes: Vec<usize>,
}

#[derive(Deserialize)]
struct Event {
    what: String,
    /// A host, or the options of a recovery.
    with: String,
    /// Whether a recovery ends with exit code 0.
    succeeds: bool,
    /// The hosts whose members have quorum afterwards.
    serving: Vec<String>,
}

macro_rules! histories {
    ($($name:ident $line:literal)+) => {
        mod slow {
            $(#[tokio::test]
            async fn $name() {
                Box::pin(super::replay($line)).await;
            })+
        }
    };
}

histories!(history_01 0 history_02 1 history_03 2 history_04 3 history_05 4 history_06 5 history_07 6 history_08 7 history_09 8 history_10 9 history_11 10 history_12 11 history_13 12 history_14 13 history_15 14 history_16 15 history_17 16 history_18 17 history_19 18 history_20 19);

async fn replay(line: usize) {
    let history = include_str!("histories.jsonl").lines().nth(line).unwrap();
    let history: History = serde_json::from_str(history).unwrap();
    let mut lab = Rehearsal::three(&format!("replay{line}"), crate::NEWEST).await;
    let backup = lab.state().with_file_name("backup");
    std::fs::create_dir(&backup).unwrap();
    let snapshot = super::rehearsal::snapshot_in(&lab.back_up("etcd", &backup));
    let (mut marked, mut written): (Vec<&str>, usize) = (Vec::new(), 0);
    for Event { what, with, succeeds, serving } in &history.events {
        crate::say(&format!("{what} {with}"));
        match what.as_str() {
            "Write" => {
                written += 1;
                lab.etcdctl(&serving[0], &format!("put /write/{written} acknowledged"))
                    .await
                    .unwrap();
            }
            "MarkBroken" | "Unmark" => {
                marked.retain(|host| host != with);
                marked.extend((what == "MarkBroken").then_some(with.as_str()));
                lab.groups(&ALL, &marked);
            }
            "Recover" => {
                let options = with.replace("etcd_snapshot=FILE", &snapshot);
                let ran = lab.recover(&options.split_whitespace().collect::<Vec<_>>());
                assert_eq!(ran.code == 0, *succeeds, "{}{}", ran.stdout, ran.stderr);
            }
            "PowerOff" | "Destroy" => lab.stop(with).await.unwrap(),
            "PowerOn" => lab.start(with).await.unwrap(),
            "Reinstall" => lab.replace(with).await.unwrap(),
            fault => drop(lab.exec(with, script(fault)).await.unwrap()),
        }
        wait_until_serving(&lab, serving).await;
    }
    for host in ALL {
        lab.assert_keys(host).await;
        let keys = lab.keys(host, "/write/").await.unwrap().into_keys();
        let left: Vec<usize> = keys.map(|key| key["/write/".len()..].parse().unwrap()).collect();
        assert_eq!(left, history.writes, "{host}");
    }
}

fn script(fault: &str) -> &'static str {
    match fault {
        "Stop" => "systemctl stop etcd",
        "Restart" => "systemctl stop etcd; systemctl --no-block start etcd",
        "Wipe" => "systemctl stop etcd; rm -rf /var/lib/etcd/member",
        "Force" => "echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/etcd.env",
        "Image" => {
            "systemctl stop etcd; cp -a /var/lib/etcd/member /root/image; systemctl --no-block start etcd"
        }
        "StaleDisk" => {
            "systemctl stop etcd; rm -rf /var/lib/etcd/member; cp -a /root/image /var/lib/etcd/member"
        }
        other => unreachable!("`{other}` cannot be replayed"),
    }
}

async fn wait_until_serving(lab: &Rehearsal, expected: &[String]) {
    let start = Instant::now();
    loop {
        let serves = async |host: &'static str| {
            lab.etcdctl(host, "--command-timeout=2s get /none").await.is_ok().then_some(host)
        };
        let serving = futures_util::future::join_all(ALL.map(serves)).await;
        let serving: Vec<&str> = serving.into_iter().flatten().collect();
        if serving == expected {
            return;
        }
        assert!(start.elapsed() < SETTLING, "{serving:?} serve, and in the model {expected:?}");
    }
}
