//! A cluster with backups and a follower, and a client that knows what etcd has to hold.

use crate::rehearsal::{Ran, Rehearsal, Running};
use crate::rolled_back::client;
use etcd_client::{Client, DeleteOptions, GetOptions, PutOptions, Txn, TxnOp};
use rrecover_lab::{EtcdVersion, Spec, etcd_programs};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use tokio::time::sleep;

/// By key: the value, the revisions of its creation and its last change, its version, and its lease.
pub(crate) type State = BTreeMap<String, (String, i64, i64, i64, i64)>;

const LEASE: i64 = 77;

/// Writes, and works out by itself what etcd has to hold after each revision.
pub(crate) struct Writer {
    pub(crate) client: Client,
    pub(crate) history: RefCell<BTreeMap<i64, State>>,
}

impl Writer {
    pub(crate) async fn new(lab: &Rehearsal) -> Self {
        let mut client = client(lab, "node1").await;
        let lease = etcd_client::LeaseGrantOptions::new().with_id(LEASE);
        client.lease_grant(3600, Some(lease)).await.unwrap();
        Self { client, history: RefCell::default() }
    }

    pub(crate) fn last(&self) -> (i64, State) {
        self.history.borrow().last_key_value().map_or_default(|(at, state)| (*at, state.clone()))
    }

    /// One revision: two keys are put, one of them with a lease, and sometimes a range is deleted.
    pub(crate) async fn write(&self) -> i64 {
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
    pub(crate) async fn during(&self, other: impl Future<Output = ()>) {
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

pub(crate) async fn state_of(client: &Client) -> State {
    let found = client.kv_client().get("/w/", Some(GetOptions::new().with_prefix())).await.unwrap();
    let record = |kv: &etcd_client::KeyValue| {
        let (key, value) = (kv.key_str().unwrap().into(), kv.value_str().unwrap().into());
        (key, (value, kv.create_revision(), kv.mod_revision(), kv.version(), kv.lease()))
    };
    found.kvs().iter().map(record).collect()
}

/// A cluster whose backups are set up.
pub(crate) struct Site {
    pub(crate) lab: Rehearsal,
    directory: tempfile::TempDir,
    programs: PathBuf,
}

impl Site {
    pub(crate) async fn new(tag: &str, etcd: usize, etcd_version: EtcdVersion) -> Self {
        let mut lab = Rehearsal::with(tag, Spec { etcd, etcd_version, ..Spec::new("") }).await;
        let programs = etcd_programs(etcd_version).await.unwrap();
        lab.environment
            .push(("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap())));
        let site = Self { lab, directory: tempfile::tempdir().unwrap(), programs };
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

    pub(crate) fn file(&self, name: &str) -> String {
        self.directory.path().join(name).display().to_string()
    }

    pub(crate) fn said(&self) -> String {
        fs::read_to_string(self.file("said")).unwrap_or_default()
    }

    pub(crate) fn follow(&self, more: &[&str]) -> Running {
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

    pub(crate) fn metric(&self, name: &str) -> i64 {
        let text = fs::read_to_string(self.file("metrics")).unwrap_or_default();
        let line = text.lines().find(|line| line.starts_with(&format!("rrecover_follow_{name}")));
        line.map_or(0, |line| line.rsplit(' ').next().unwrap().parse().unwrap())
    }

    pub(crate) async fn until(&self, holds: impl Fn() -> bool) {
        let deadline = Instant::now() + Duration::from_secs(180);
        while !holds() {
            assert!(Instant::now() < deadline, "{}", self.said());
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// Waits until this revision can be restored.
    pub(crate) async fn stored(&self, revision: i64) {
        self.until(|| {
            self.metric("stored_revision") >= revision && self.metric("restorable_timestamp") > 0
        })
        .await;
    }

    pub(crate) fn segments(&self) -> Vec<PathBuf> {
        let list = |path: &Path| fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path());
        let mut all: Vec<_> =
            list(self.file("store/lab/changes").as_ref()).flat_map(|one| list(&one)).collect();
        all.sort();
        all
    }

    pub(crate) fn fetch(&self, at: &str) -> Ran {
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
        Ran::of(&mut self.lab.command(&fetch))
    }

    /// What an etcd of the test's own finds in the snapshot of this moment.
    pub(crate) async fn state_at(&self, at: &str) -> State {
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
