use super::newcomer::Newcomer;
use crate::testing::Tasks as _;
use crate::testing::task;
use crate::{Args, ModuleError};
use rrecover_testing::etcd::{Cluster, context};
use rrecover_testing::{newest_etcd, write_script};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::time::Instant;

fn id_of(cluster: &Cluster, asked: usize, peer_url: &str) -> String {
    let list = cluster.etcdctl(asked, &["member", "list"]).unwrap();
    let line = list.lines().find(|line| line.contains(peer_url)).unwrap();
    line.split(',').next().unwrap().to_owned()
}

fn refused(result: Result<crate::Outcome, ModuleError>) -> String {
    match result {
        Err(ModuleError::Refused { reason, .. }) => reason,
        other => panic!("not refused: {other:?}"),
    }
}

async fn a_dead_member_is_replaced(version: &str) {
    let mut cluster = Cluster::start(version, 3);
    cluster.etcdctl(1, &["put", "key", "value"]).unwrap();
    let healthy = id_of(&cluster, 1, &cluster.members[1].peer_url);
    let dead = id_of(&cluster, 1, &cluster.members[0].peer_url);
    cluster.kill(0);

    // The others are needed for the quorum: only the dead one may go.
    let removal = cluster.task(1, "etcd_member", json!({"state": "absent", "id": healthy})).await;
    assert!(refused(removal).contains("I-05"));

    // Check mode says it and leaves the list alone.
    let mut check = cluster.context();
    check.check = true;
    let args = cluster.args(1, &json!({"state": "absent", "id": dead}));
    let would = task(&check, "etcd_member", args).await.unwrap();
    assert!(would.changed && would.msg.starts_with("would remove"), "{would:?}");
    assert_eq!(id_of(&cluster, 1, &cluster.members[0].peer_url), dead);

    let absent = json!({"state": "absent", "id": dead, "retries": 5});
    let first = cluster.task(1, "etcd_member", absent.clone()).await.unwrap();
    assert!(first.changed);
    assert_eq!(cluster.etcdctl(1, &["member", "list"]).unwrap().lines().count(), 2);
    let second = cluster.task(1, "etcd_member", absent).await.unwrap();
    assert!(!second.changed, "{second:?}");

    grow_back(&mut cluster).await;
}

async fn grow_back(cluster: &mut Cluster) {
    let new = cluster.prepare();
    let (name, url) = (cluster.members[new].name.clone(), cluster.members[new].peer_url.clone());
    let look = json!({"state": "looked_up", "peer_url": url});
    let seen = cluster.task(1, "etcd_member", look.clone()).await.unwrap();
    assert_eq!(seen.values["found"], false);

    let present =
        json!({"state": "present", "name": name, "peer_url": url, "learner": true, "retries": 5});
    let added = cluster.task(1, "etcd_member", present.clone()).await.unwrap();
    assert!(added.changed, "{added:?}");
    let initial = added.values["initial_cluster"].as_str().unwrap().to_owned();
    assert!(initial.split(',').any(|entry| entry == format!("{name}={url}")), "{initial}");
    assert_eq!(initial.split(',').count(), 3);
    assert!(!initial.split(',').any(|entry| entry.starts_with('=')), "{initial}");

    // Cut off here, a second run adopts it; a third member has to wait.
    let adopted = cluster.task(1, "etcd_member", present).await.unwrap();
    assert!(!adopted.changed && adopted.values["id"] == added.values["id"], "{adopted:?}");
    assert_eq!(adopted.values["initial_cluster"], initial.as_str());
    let other = json!({"state": "present", "name": "etcd9", "peer_url": "http://127.0.0.1:1"});
    let reason = refused(cluster.task(1, "etcd_member", other).await);
    assert!(reason.contains("has not started"), "{reason}");

    cluster.run(new, &initial, "existing");
    let promote = json!({"state": "promoted", "peer_url": url, "deadline": 60});
    let promoted = cluster.task(1, "etcd_member", promote.clone()).await.unwrap();
    assert!(promoted.changed && promoted.values["learner"] == false, "{promoted:?}");
    let again = cluster.task(1, "etcd_member", promote).await.unwrap();
    assert!(!again.changed);
    let seen = cluster.task(1, "etcd_member", look).await.unwrap();
    assert_eq!(seen.values["started"], true);
    let value = cluster.etcdctl(new, &["get", "key", "--print-value-only"]).unwrap();
    assert_eq!(value.trim(), "value");
}

#[tokio::test]
async fn a_dead_member_is_removed_and_grown_back_on_the_newest_etcd() {
    a_dead_member_is_replaced(newest_etcd()).await;
}

#[tokio::test]
async fn a_second_voter_is_waited_for_although_quorum_is_away_until_it_starts() {
    let mut cluster = Cluster::start(newest_etcd(), 1);
    let new = cluster.prepare();
    let url = cluster.members[new].peer_url.clone();
    let present = json!({
        "state": "present", "name": "etcd2", "peer_url": url, "learner": false, "retries": 5
    });
    let added = cluster.task(0, "etcd_member", present).await.unwrap();
    let initial = added.values["initial_cluster"].as_str().unwrap().to_owned();
    let promote = json!({"state": "promoted", "peer_url": url, "deadline": 60});
    // The wait begins while there is no quorum, and goes on when the member has started.
    let (context, args) = (cluster.context(), cluster.args(0, &promote));
    let waiting = tokio::spawn(async move { task(&context, "etcd_member", args).await });
    tokio::time::sleep(std::time::Duration::from_secs(2)).await;
    assert!(cluster.etcdctl(0, &["get", "key"]).is_none(), "one of two voters is no quorum");
    cluster.run(new, &initial, "existing");
    let promoted = waiting.await.unwrap().unwrap();
    assert!(!promoted.changed && promoted.values["started"] == true, "{promoted:?}");
}

#[tokio::test]
async fn a_member_that_does_not_make_it_is_taken_back_on_the_newest_etcd() {
    a_member_that_does_not_make_it_is_taken_back(newest_etcd()).await;
}

async fn a_member_that_does_not_make_it_is_taken_back(version: &str) {
    let mut cluster = Cluster::start(version, 1);
    let new = cluster.prepare();
    let url = cluster.members[new].peer_url.clone();
    let present = |learner: bool| {
        json!({
            "state": "present", "name": "etcd2", "peer_url": url, "learner": learner, "retries": 5
        })
    };
    let withdrawn = json!({"state": "withdrawn", "name": "etcd2", "peer_url": url});
    cluster.task(0, "etcd_member", present(true)).await.unwrap();
    let back = cluster.task(0, "etcd_member", withdrawn.clone()).await.unwrap();
    assert!(back.changed && back.values["withdrawn"] == true, "{back:?}");
    assert_eq!(cluster.etcdctl(0, &["member", "list"]).unwrap().lines().count(), 1);
    let again = cluster.task(0, "etcd_member", withdrawn.clone()).await.unwrap();
    assert!(!again.changed && again.values["withdrawn"] == true, "{again:?}");
    // Added again within the second in which it was removed, etcd gives it the id that is gone.
    for _ in 0..3 {
        cluster.task(0, "etcd_member", present(true)).await.unwrap();
        cluster.task(0, "etcd_member", withdrawn.clone()).await.unwrap();
    }

    // A second voter that never started has taken the quorum with it: that is said, and no failure.
    let added = cluster.task(0, "etcd_member", present(false)).await.unwrap();
    let stays = cluster.task(0, "etcd_member", withdrawn.clone()).await.unwrap();
    assert!(!stays.changed && stays.values["withdrawn"] == false, "{stays:?}");
    let reason =
        "etcd has no quorum until etcd2 runs, so the member list cannot change. No data is lost.";
    let way = "run `rrecover play recover-control-plane` to continue without that member";
    assert!(stays.msg.starts_with(reason) && stays.msg.ends_with(way), "{}", stays.msg);

    cluster.run(new, added.values["initial_cluster"].as_str().unwrap(), "existing");
    cluster.wait_for_leader();
    cluster.task(0, "etcd_health", json!({"deadline": 60})).await.unwrap();
    let healthy = cluster.task(0, "etcd_member", withdrawn).await.unwrap();
    assert!(
        healthy.values["withdrawn"] == false && healthy.msg.contains("not removed"),
        "{healthy:?}"
    );
    assert_eq!(cluster.etcdctl(0, &["member", "list"]).unwrap().lines().count(), 2);
}

#[tokio::test]
async fn a_member_that_stands_still_is_not_waited_for() {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path().join("data");
    std::fs::create_dir(&data).unwrap();
    let settings = format!("ETCD_DATA_DIR={}\n", data.display());
    std::fs::write(directory.path().join("etcd.env"), settings).unwrap();
    let Value::Object(args) = json!({"env_file": directory.path().join("etcd.env")}) else {
        panic!("arguments are a map")
    };
    let args = Args(args);
    let context = context("node1", directory.path());
    let mut newcomer = Newcomer::on(&context, &args, "node2", Duration::ZERO).await.unwrap();
    assert_eq!(newcomer.stands_still("false").await, None, "the first look");
    std::fs::write(data.join("snapshot"), vec![7; 1 << 20]).unwrap();
    assert_eq!(newcomer.stands_still("false").await, None, "data comes in");
    assert_eq!(newcomer.stands_still("true").await, None, "it has started");
    let still = newcomer.stands_still("true").await.unwrap();
    newcomer.reads(8 << 30);
    assert_eq!(newcomer.stands_still("true").await, None, "it has much to read");
    assert!(still.starts_with("no progress for 0 s; etcd"), "{still}");
}

#[tokio::test]
async fn a_kubelet_gets_more_time_to_start_the_pod() {
    let directory = tempfile::tempdir().unwrap();
    let manifest = "spec:\n  containers:\n  - command:\n    - etcd\n    \
        - --advertise-client-urls=https://198.51.100.9:2379\n    image: etcd:9.9.9-0\n";
    std::fs::write(directory.path().join("etcd.yaml"), manifest).unwrap();
    let Value::Object(args) = json!({"stacked": true, "manifest_dir": directory.path()}) else {
        panic!("arguments are a map")
    };
    let context = context("node1", directory.path());
    let mut newcomer = Newcomer::on(&context, &Args(args), "node2", Duration::ZERO).await.unwrap();
    for _ in 0..2 {
        assert_eq!(newcomer.stands_still("false").await, None);
    }
}

#[tokio::test]
async fn a_learner_that_waits_for_its_own_word_is_restarted_once() {
    let directory = tempfile::tempdir().unwrap();
    let (log, settings) = (directory.path().join("log"), directory.path().join("etcd.env"));
    std::fs::write(&settings, "").unwrap();
    let systemctl =
        format!("#!/bin/sh\necho ActiveState=activating\necho \"$*\" >>{}\n", log.display());
    write_script(directory.path().join("systemctl"), &systemctl);
    let Value::Object(args) = json!({"env_file": settings, "bin_dir": directory.path()}) else {
        panic!("arguments are a map")
    };
    let args = Args(args);
    let context = context("node1", directory.path());
    let mut newcomer = Newcomer::on(&context, &args, "node2", Duration::ZERO).await.unwrap();
    assert!(!newcomer.serves(Instant::now()).await);
    for _ in 0..2 {
        newcomer.wake().await;
    }
    let called = std::fs::read_to_string(log).unwrap();
    assert_eq!(called.matches("--no-block restart etcd").count(), 1, "{called}");
}

/// An alarm outlives its member. Until it is taken back nothing is written.
async fn a_member_with_an_alarm_is_replaced(version: &str, alarm: &str) {
    let mut cluster = Cluster::start(version, 3);
    let bad = id_of(&cluster, 1, &cluster.members[0].peer_url);
    cluster.raise(1, &bad, alarm);
    assert!(cluster.etcdctl(1, &["put", "key", "value"]).is_none(), "nothing can be written");
    let disarmed = json!({"state": "disarmed"});
    let early = cluster.task(1, "etcd_member", disarmed.clone()).await.unwrap();
    assert!(!early.changed, "it is a member's: {early:?}");

    cluster.kill(0);
    let absent = json!({"state": "absent", "id": bad, "retries": 5});
    assert!(cluster.task(1, "etcd_member", absent).await.unwrap().changed);
    let first = cluster.task(1, "etcd_member", disarmed.clone()).await.unwrap();
    assert!(first.changed && first.msg.contains(alarm), "{first:?}");
    cluster.etcdctl(1, &["put", "key", "value"]).unwrap();
    assert!(!cluster.task(1, "etcd_member", disarmed).await.unwrap().changed);
    grow_back(&mut cluster).await;
}

#[tokio::test]
async fn a_corrupt_member_is_replaced_on_the_newest_etcd() {
    a_member_with_an_alarm_is_replaced(newest_etcd(), "CORRUPT").await;
}

#[tokio::test]
async fn a_member_without_space_is_replaced() {
    a_member_with_an_alarm_is_replaced(newest_etcd(), "NOSPACE").await;
}

#[tokio::test]
async fn an_alarm_is_kept_while_a_member_cannot_be_compared() {
    let mut cluster = Cluster::start(newest_etcd(), 3);
    cluster.raise(0, "ab", "CORRUPT");
    cluster.kill(2);
    let disarmed = json!({"state": "disarmed", "deadline": 1});
    let kept = cluster.task(0, "etcd_member", disarmed).await.unwrap_err().to_string();
    assert!(kept.contains("etcd3 does not answer"), "{kept}");
    assert!(cluster.etcdctl(0, &["alarm", "list"]).unwrap().contains("CORRUPT"));
}

#[tokio::test]
async fn the_last_voter_stays() {
    let cluster = Cluster::start(newest_etcd(), 1);
    let id = id_of(&cluster, 0, &cluster.members[0].peer_url);
    let removal = cluster.task(0, "etcd_member", json!({"state": "absent", "id": id})).await;
    assert!(refused(removal).contains("I-07"));
}

#[tokio::test]
async fn an_id_that_is_no_hexadecimal_number_is_refused() {
    let cluster = Cluster::start(newest_etcd(), 1);
    for id in ["0x12", "12 ", "DDCE", "node1"] {
        let removal = cluster.task(0, "etcd_member", json!({"state": "absent", "id": id})).await;
        assert!(matches!(removal, Err(ModuleError::Argument { .. })), "{id}: {removal:?}");
    }
}

#[tokio::test]
async fn under_check_mode_no_quorum_is_what_the_steps_before_would_have_mended() {
    let mut cluster = Cluster::start(newest_etcd(), 3);
    cluster.kill(1);
    cluster.kill(2);
    let mut check = cluster.context();
    check.check = true;
    let url = "http://127.0.0.1:1";
    let ask = |state: &str| {
        let more = json!({"state": state, "peer_url": url, "name": "etcd9", "id": "ab"});
        let mut args = cluster.args(0, &more);
        if state != "absent" {
            args.as_object_mut().unwrap().remove("id");
        }
        let check = &check;
        async move { task(check, "etcd_member", args).await }
    };
    let seen = ask("looked_up").await.unwrap();
    assert_eq!((&seen.values["found"], &seen.values["started"]), (&json!(false), &json!(false)));
    assert!(!seen.changed && seen.msg.starts_with("not known until"), "{seen:?}");
    for state in ["present", "promoted", "absent"] {
        let would = ask(state).await.unwrap();
        assert!(would.changed && would.msg.starts_with("would "), "{state}: {would:?}");
    }
    let added = ask("present").await.unwrap();
    assert_eq!(added.values["initial_cluster"], "etcd9=http://127.0.0.1:1");
}

/// These take the same path on the oldest etcd as on the newest.
mod slow {
    #[tokio::test]
    async fn a_dead_member_is_removed_and_grown_back_on_3_4() {
        super::a_dead_member_is_replaced("3.4").await;
    }

    #[tokio::test]
    async fn a_member_that_does_not_make_it_is_taken_back_on_3_4() {
        super::a_member_that_does_not_make_it_is_taken_back("3.4").await;
    }

    #[tokio::test]
    async fn a_corrupt_member_is_replaced_on_3_4() {
        super::a_member_with_an_alarm_is_replaced("3.4", "CORRUPT").await;
    }
}
