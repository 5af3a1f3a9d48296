//! `backup follow` records every change, and any moment can be restored exactly.

use crate::cut_off::signal;
use crate::rehearsal::{ALL, Ran, Rehearsal, Running};
use crate::rolled_back::client;
use crate::s3::Seaweed;
use etcd_client::{
    AlarmAction, AlarmType, Client, DeleteOptions, GetOptions, PutOptions, Txn, TxnOp,
};
use rrecover::lab::{EtcdVersion, Spec, etcd_programs};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use tokio::time::sleep;

ci!(a_gap_is_named_and_never_bridged);
slow!(
    a_total_loss_costs_at_most_ten_seconds,
    any_moment_comes_back_although_the_follower_is_killed,
    an_etcd_with_authentication_is_followed,
    new_backups_are_taken_by_age_and_by_size,
    ten_minutes_without_the_store_lose_nothing
);

/// By key: the value, the revisions of its creation and its last change, its version, and its lease.
type State = BTreeMap<String, (String, i64, i64, i64, i64)>;

const LEASE: i64 = 77;

/// Writes, and works out by itself what etcd has to hold after each revision.
struct Writer {
    client: Client,
    history: RefCell<BTreeMap<i64, State>>,
}

impl Writer {
    async fn new(lab: &Rehearsal) -> Self {
        let mut client = client(lab, "node1").await;
        let lease = etcd_client::LeaseGrantOptions::new().with_id(LEASE);
        client.lease_grant(3600, Some(lease)).await.unwrap();
        Self { client, history: RefCell::default() }
    }

    fn last(&self) -> (i64, State) {
        self.history
            .borrow()
            .last_key_value()
            .map(|(at, state)| (*at, state.clone()))
            .unwrap_or_default()
    }

    /// One revision: two keys are put, one of them with a lease, and sometimes a range is deleted.
    async fn write(&self) -> i64 {
        let (before, mut state) = self.last();
        let mut random = fastrand::Rng::with_seed(before.unsigned_abs());
        let keys = [("a", 0), ("b", LEASE)].map(|(name, lease)| {
            (format!("/w/{name}/{}/{}", random.u8(..5), random.u8(..9)), lease)
        });
        let value = format!("after {before}");
        let put = |(key, lease): &(String, i64)| {
            TxnOp::put(&**key, &*value, Some(PutOptions::new().with_lease(*lease)))
        };
        let range = format!("/w/b/{}/", random.u8(..5));
        let deletes = random.u8(..10) == 0;
        let mut operations: Vec<_> = keys.iter().map(put).collect();
        if deletes {
            operations[1] = TxnOp::delete(&*range, Some(DeleteOptions::new().with_prefix()));
            state.retain(|key, _| !key.starts_with(&range));
        }
        let (mut etcd, txn) = (self.client.kv_client(), Txn::new().and_then(operations));
        let revision = etcd.txn(txn).await.unwrap().header().unwrap().revision();
        for (key, lease) in keys.into_iter().take(if deletes { 1 } else { 2 }) {
            let (created, version) = state.get(&key).map_or((revision, 0), |old| (old.1, old.3));
            state.insert(key, (value.clone(), created, revision, version + 1, lease));
        }
        self.history.borrow_mut().insert(revision, state);
        revision
    }

    /// Writes fifty times a second until `other` ends.
    async fn during(&self, other: impl Future<Output = ()>) {
        let ended = Cell::new(false);
        let writing = async {
            while !ended.get() {
                self.write().await;
                sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::join!(writing, async {
            other.await;
            ended.set(true);
        });
    }
}

async fn state_of(client: &Client) -> State {
    let found = client.kv_client().get("/w/", Some(GetOptions::new().with_prefix())).await.unwrap();
    let record = |kv: &etcd_client::KeyValue| {
        let (key, value) = (kv.key_str().unwrap().into(), kv.value_str().unwrap().into());
        (key, (value, kv.create_revision(), kv.mod_revision(), kv.version(), kv.lease()))
    };
    found.kvs().iter().map(record).collect()
}

/// A cluster whose backups are set up.
struct Site {
    lab: Rehearsal,
    directory: tempfile::TempDir,
    programs: PathBuf,
}

impl Site {
    async fn new(tag: &str, etcd: usize, etcd_version: EtcdVersion) -> Self {
        let lab = Rehearsal::with(tag, Spec { etcd, etcd_version, ..Spec::new("") }).await;
        let site = Self {
            lab,
            directory: tempfile::tempdir().unwrap(),
            programs: etcd_programs(etcd_version).await.unwrap(),
        };
        let init = [
            "backup",
            "init",
            &site.file("store"),
            "--cluster",
            "lab",
            "--identity",
            &site.file("key"),
        ];
        site.lab.rrecover(&init).exits(0).says("rrecover backup create");
        site
    }

    fn file(&self, name: &str) -> String {
        self.directory.path().join(name).display().to_string()
    }

    fn said(&self) -> String {
        fs::read_to_string(self.file("said")).unwrap_or_default()
    }

    fn follow(&self, more: &[&str]) -> Running {
        let inventory = self.lab.inventory_path().display().to_string();
        let follow = ["backup", "follow", "-i", &inventory, "--metrics", &self.file("metrics")];
        let _ = fs::remove_file(self.file("metrics"));
        let said = fs::File::options().create(true).append(true).open(self.file("said")).unwrap();
        Running(
            self.lab
                .command(&[&follow[..], more].concat())
                .stdout(said.try_clone().unwrap())
                .stderr(said)
                .spawn()
                .unwrap(),
        )
    }

    fn metric(&self, name: &str) -> i64 {
        let text = fs::read_to_string(self.file("metrics")).unwrap_or_default();
        let line = text.lines().find(|line| line.starts_with(&format!("rrecover_follow_{name}")));
        line.map_or(0, |line| line.rsplit(' ').next().unwrap().parse().unwrap())
    }

    async fn until(&self, holds: impl Fn() -> bool) {
        let deadline = Instant::now() + Duration::from_secs(180);
        while !holds() {
            assert!(Instant::now() < deadline, "{}", self.said());
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// Waits until this revision can be restored.
    async fn stored(&self, revision: i64) {
        self.until(|| {
            self.metric("stored_revision") >= revision && self.metric("restorable_timestamp") > 0
        })
        .await;
    }

    fn segments(&self) -> Vec<PathBuf> {
        let list = |path: &Path| fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path());
        let mut all: Vec<_> =
            list(self.file("store/lab/changes").as_ref()).flat_map(|one| list(&one)).collect();
        all.sort();
        all
    }

    fn fetch(&self, at: &str) -> Ran {
        let _ = fs::remove_dir_all(self.file("12:00"));
        let inventory = self.lab.inventory_path().display().to_string();
        let fetch = [
            "backup",
            "fetch",
            "-i",
            &inventory,
            "--at",
            at,
            "--identity",
            &self.file("key"),
            "--into",
            &self.file("12:00"),
        ];
        let path = format!("{}:{}", self.programs.display(), std::env::var("PATH").unwrap());
        Ran::of(self.lab.command(&fetch).env("PATH", path))
    }

    /// What an etcd of the test's own finds in the snapshot of this moment.
    async fn state_at(&self, at: &str) -> State {
        self.fetch(at).exits(0);
        let opened = PathBuf::from(self.file("12:00"));
        let snapshot = crate::rehearsal::snapshot_in(&opened);
        let tool = ["etcdutl", "etcdctl"]
            .map(|name| self.programs.join(name))
            .into_iter()
            .find(|tool| tool.exists());
        let restore = ["snapshot", "restore", snapshot.trim_start_matches("etcd_snapshot=")];
        Ran::of(Command::new(tool.unwrap()).args(restore).current_dir(&opened)).exits(0);
        let address = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let url = format!("http://{address}");
        let mut etcd = Command::new(self.programs.join("etcd"));
        etcd.args([
            "--listen-client-urls",
            &url,
            "--advertise-client-urls",
            &url,
            "--listen-peer-urls",
            "unix://peer:1",
        ]);
        let _etcd = Running(etcd.current_dir(&opened).stderr(Stdio::null()).spawn().unwrap());
        self.until(|| std::net::TcpStream::connect(address).is_ok()).await;
        state_of(&Client::connect([url], None).await.unwrap()).await
    }
}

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
    site.lab.rrecover(&["backup", "prune", "--keep", "1"]).exits(0);
    site.fetch(&before.to_string()).exits(3).says("is not recorded");
    let (key, at) = (site.file("key"), after.to_string());
    writer.write().await;
    let restore = ["play", "restore-cluster-state", "--yes", "--identity", &key, "--at", &at];
    let inventory = site.lab.inventory_path().display().to_string();
    let path = format!("{}:{}", site.programs.display(), std::env::var("PATH").unwrap());
    Ran::of(site.lab.command(&restore).args(["-i", &inventory]).env("PATH", path))
        .exits(0)
        .says("VERIFIED");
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
    site.lab.environment = server.environment();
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
