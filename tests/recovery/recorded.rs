//! `backup follow` records every change, and any moment can be restored exactly.

use crate::cut_off::signal;
use crate::rehearsal::{ALL, Ran};
use crate::rolled_back::client;
use crate::s3::Seaweed;
use crate::site::{Site, Writer, state_of};
use etcd_client::{AlarmAction, AlarmType};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::sleep;

ci!(a_gap_is_named_and_never_bridged);
slow!(
    a_total_loss_costs_at_most_ten_seconds,
    any_moment_comes_back_although_the_follower_is_killed,
    an_etcd_with_authentication_is_followed,
    new_backups_are_taken_by_age_and_by_size,
    ten_minutes_without_the_store_lose_nothing
);

async fn any_moment_comes_back_although_the_follower_is_killed() {
    let site = Site::new("recorded", 3, crate::NEWEST).await;
    let (writer, follow) = (Writer::new(&site.lab).await, || site.follow(&["--tags", "etcd"]));
    let mut follower = follow();
    site.stored(1).await;
    let first = writer.write().await;
    writer.during(site.stored(first + 50)).await;
    site.stored(writer.last().0).await;
    let (time, then) = (jiff::Timestamp::now().to_string(), writer.last().1);

    let mut random = fastrand::Rng::with_seed(37);
    for round in 0..4 {
        let killed = async {
            sleep(Duration::from_millis(random.u64(..5000))).await;
            let stored = site.metric("stored_revision");
            follower.0.kill().unwrap();
            if round == 1 {
                writer.client.kv_client().compact(stored, None).await.unwrap();
            }
            follower = follow();
            site.stored(writer.last().0).await;
        };
        writer.during(killed).await;
    }
    // The member that is watched hangs, and so does the leader; one of them at a time.
    for host in ["node2", "node3", "node1"] {
        site.lab.exec(host, "pkill -STOP -x etcd").await.unwrap();
        let other = if host == "node1" { "node2" } else { "node1" };
        site.lab.wait_for_quorum(other).await;
        let put = client(&site.lab, other).await.put("/hung", host, None).await.unwrap();
        site.stored(put.header().unwrap().revision()).await;
        site.lab.exec(host, "pkill -CONT -x etcd").await.unwrap();
        site.lab.wait_for_quorum(host).await;
    }
    assert!(site.said().contains("has ended: no answer"), "{}", site.said());

    let (changes, away) = (site.file("store/lab/changes"), site.file("away"));
    fs::rename(&changes, &away).and_then(|()| fs::write(&changes, "")).unwrap();
    writer
        .during(site.until(|| site.said().contains("changes are buffered on this machine")))
        .await;
    signal(&follower.0, "-STOP");
    fs::remove_file(&changes).and_then(|()| fs::rename(&away, &changes)).unwrap();
    signal(&follower.0, "-CONT");
    let last = writer.write().await;
    site.stored(last).await;
    signal(&follower.0, "-TERM");
    assert!(follower.0.wait().unwrap().success(), "{}", site.said());
    assert!(!site.said().contains("gap"), "{}", site.said());
    crate::promtool::checked_metrics(site.file("metrics").as_ref());

    let history = writer.history.take();
    for _ in 0..20 {
        let (revision, expected) = random.choice(&history).unwrap();
        assert!(site.state_at(&revision.to_string()).await == *expected, "revision {revision}");
    }
    assert!(site.state_at(&time).await == then, "{time}");
    assert!(site.state_at("latest").await == history[&last]);
    damaged_segments_are_refused_by_name(&site, first);
}

fn damaged_segments_are_refused_by_name(site: &Site, after: i64) {
    let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
    let is_needed = |path: &PathBuf| {
        let numbers: Vec<i64> = name(path).split('-').map_while(|one| one.parse().ok()).collect();
        after < numbers[0] && numbers[0] <= numbers[1]
    };
    let segments: Vec<_> = site.segments().into_iter().filter(is_needed).collect();
    let (one, next) = (&segments[0], &segments[1]);
    let (mut bytes, following) = (fs::read(one).unwrap(), fs::read(next).unwrap());
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(one, bytes).unwrap();
    site.fetch("latest").exits(3).says(&name(one)).says("was changed after it was signed");
    fs::write(one, following).unwrap();
    site.fetch("latest").exits(3).says(&name(one)).says("has been moved");
    fs::remove_file(one).unwrap();
    site.fetch("latest").exits(3).says(&name(next)).says("follows a missing segment");
    assert!(!Path::new(&site.file("12:00")).exists());
}

async fn a_total_loss_costs_at_most_ten_seconds() {
    let mut site = Site::new("lost-seconds", 3, crate::NEWEST).await;
    let key = site.file("key");
    site.lab.rrecover(&["backup", "create"]).exits(0);
    let mut verify = site.lab.command(&["backup", "verify", "--identity", &key]);
    Ran::of(verify.env("RRECOVER_INVENTORY", site.lab.inventory_path()))
        .exits(0)
        .says("etcd starts on the");
    let (writer, follower) = (Writer::new(&site.lab).await, site.follow(&[]));
    writer.during(site.stored(1)).await;
    writer.during(sleep(Duration::from_secs(5))).await;
    let certain = writer.last().0;
    writer.during(sleep(Duration::from_secs(10))).await;
    drop(follower);
    site.lab.lose(&ALL).await;
    site.lab.groups(&ALL, &[]);

    // The replay uses the binaries of the backup.
    site.lab.environment.clear();
    let bootstrap =
        ["play", "bootstrap-from-backup", "--yes", "--at", "latest", "--identity", &key];
    site.lab.rrecover(&bootstrap).exits(0).says("VERIFIED");
    site.lab.assert_cluster(&ALL).await;
    let state = state_of(&client(&site.lab, "node2").await).await;
    let reached = state.values().map(|record| record.2).max().unwrap();
    assert!(reached >= certain, "{reached} is before {certain}");
    assert!(state == writer.history.borrow()[&reached]);
    assert_eq!(fs::read_dir(site.lab.state().join("rrecover/opened")).unwrap().count(), 0);
}

async fn a_gap_is_named_and_never_bridged() {
    let site = Site::new("gap", 1, crate::OLDEST).await;
    let (writer, follow) = (Writer::new(&site.lab).await, || site.follow(&["--tags", "etcd"]));
    let follower = follow();
    site.stored(1).await;
    let before = writer.write().await;
    site.stored(before).await;
    drop(follower);
    let missed = [writer.write().await, writer.write().await, writer.write().await];
    writer.client.kv_client().compact(missed[2], None).await.unwrap();

    // The new backup is of an etcd that is full.
    let mut alarms = writer.client.maintenance_client();
    alarms.alarm(AlarmAction::Activate, AlarmType::Nospace, None).await.unwrap();
    let follower = follow();
    site.stored(missed[2]).await;
    alarms.alarm(AlarmAction::Deactivate, AlarmType::Nospace, None).await.unwrap();
    assert!(site.said().contains("gap: etcd has compacted"), "{}", site.said());
    let after = writer.write().await;
    site.stored(after).await;
    site.lab
        .rrecover(&["diagnose", "--exit-code"])
        .says("the recorded changes have a gap from")
        .exits(10);
    drop(follower);
    let listed = site.lab.rrecover(&["backup", "list"]).exits(0).stdout;
    let starts: Vec<_> = listed
        .lines()
        .filter_map(|line| line.strip_prefix("changes: from ")?.split(' ').next())
        .collect();
    assert_eq!(starts.len(), 2, "{listed}");
    for start in starts {
        site.fetch(start).exits(0);
    }
    site.fetch(&missed[0].to_string()).exits(3).says("is not recorded");
    for revision in [before, after] {
        assert!(site.state_at(&revision.to_string()).await == writer.history.borrow()[&revision]);
    }

    // The older timeline goes with its backup.
    let prune = ["backup", "prune", "--keep", "1", "--check"];
    site.lab.rrecover(&prune).exits(0).says("would delete backup");
    site.fetch(&before.to_string()).exits(0);
    site.lab.rrecover(&prune[..4]).exits(0);
    site.fetch(&before.to_string()).exits(3).says("is not recorded");
    let (key, at) = (site.file("key"), after.to_string());
    writer.write().await;
    let restore = ["play", "restore-cluster-state", "--yes", "--identity", &key, "--at", &at];
    site.lab.rrecover(&restore).exits(0).says("VERIFIED");
    assert!(state_of(&client(&site.lab, "node1").await).await == writer.history.borrow()[&after]);

    site.lab.rrecover(&["backup", "create", "--tags", "etcd"]).exits(0);
    site.fetch("latest").exits(3).says("is newer than the recorded changes");
}

async fn an_etcd_with_authentication_is_followed() {
    let site = Site::new("followed-auth", 1, crate::NEWEST).await;
    let etcdctl =
        |command: &str| format!("set -a; . /etc/etcd.env; etcdctl --user root:secret {command}");
    for command in ["user add root:secret", "user grant-role root root", "auth enable"] {
        site.lab.exec("node1", &etcdctl(command)).await.unwrap();
    }
    let _follower = site.follow(&["--tags", "etcd"]);
    site.stored(1).await;
    let before = site.metric("stored_revision");
    site.lab.exec("node1", &etcdctl("put /w/late written-after-the-backup")).await.unwrap();
    site.stored(before + 1).await;
    site.fetch("latest").exits(0);
    let snapshot = fs::read(site.file("12:00/node1.etcd.db")).unwrap();
    assert!(String::from_utf8_lossy(&snapshot).contains("written-after-the-backup"));
}

async fn new_backups_are_taken_by_age_and_by_size() {
    let site = Site::new("due", 1, crate::NEWEST).await;
    let backups = || site.said().matches(" of lab: ").count();
    let follower = site.follow(&["--tags=etcd", "--backup-after=1"]);
    site.stored(1).await;
    assert_eq!(backups(), 1, "{}", site.said());
    let (mut etcd, mut random) = (client(&site.lab, "node1").await, fastrand::Rng::with_seed(1));
    for _ in 0..3 {
        let mut value = vec![0; 500_000];
        random.fill(&mut value);
        etcd.put("/large", value, None).await.unwrap();
    }
    site.until(|| backups() == 2).await;
    drop(follower);
    let _follower = site.follow(&["--tags=etcd", "--backup-every=5s"]);
    site.until(|| backups() >= 4).await;
}

async fn ten_minutes_without_the_store_lose_nothing() {
    let (mut site, mut server) = (Site::new("no-store", 1, crate::NEWEST).await, Seaweed::new());
    site.lab.environment.extend(server.environment());
    site.lab.environment.push(("RRECOVER_BACKUP_STORE", "s3://backups".to_owned()));
    let (writer, _follower) = (Writer::new(&site.lab).await, site.follow(&["--tags", "etcd"]));
    writer.during(site.stored(1)).await;
    server.stop();
    let mut revisions = Vec::new();
    for _ in 0..10 {
        revisions.push(writer.write().await);
        sleep(Duration::from_secs(61)).await;
        // From now on only the follower has the earlier changes.
        writer.client.kv_client().compact(writer.last().0, None).await.unwrap();
    }
    assert!(site.metric("stored_revision") < revisions[0]);
    server.start();
    site.stored(writer.last().0).await;
    assert!(!site.said().contains("gap"), "{}", site.said());
    for revision in revisions {
        assert!(site.state_at(&revision.to_string()).await == writer.history.borrow()[&revision]);
    }
}
