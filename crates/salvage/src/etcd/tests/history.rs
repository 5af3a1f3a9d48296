//! Lets real etcd write a history as Kubernetes would, and keeps its files and keys at many points.

use super::server::{Server, Stored, encoded, number};
use crate::testing;
use fastrand::Rng;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The size of a segment of the log, in bytes.
pub(super) const SEGMENT: u64 = 64_000_000;

/// A member between two requests.
#[derive(Clone)]
pub(super) struct State {
    pub(super) database: Vec<u8>,
    /// The name of the log's last segment, and its bytes without the preallocated zeros.
    pub(super) log: (String, Vec<u8>),
    /// Raft's snapshots, by name.
    pub(super) snapshots: BTreeMap<String, Vec<u8>>,
    pub(super) keys: BTreeMap<String, Stored>,
    pub(super) leases: Vec<i64>,
}

impl State {
    /// Writes the files into a data directory.
    pub(super) fn write(&self, data: &Path) {
        let [snap, wal] = ["member/snap", "member/wal"].map(|it| data.join(it));
        fs::create_dir_all(&snap).unwrap();
        fs::create_dir_all(&wal).unwrap();
        fs::write(snap.join("db"), &self.database).unwrap();
        self.snapshots.iter().for_each(|(name, bytes)| fs::write(snap.join(name), bytes).unwrap());
        fs::write(wal.join(&self.log.0), &self.log.1).unwrap();
        fs::File::options()
            .write(true)
            .open(wal.join(&self.log.0))
            .unwrap()
            .set_len(SEGMENT)
            .unwrap();
    }
}

fn listed(directory: &Path, extension: &str) -> BTreeMap<String, PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|it| it.unwrap().path());
    let paths = paths.filter(|path| path.extension().is_some_and(|it| it == extension));
    paths.map(|path| (path.file_name().unwrap().to_str().unwrap().to_owned(), path)).collect()
}

/// A client that writes, with stale reads and retries among its requests.
pub(super) struct Writer {
    pub(super) server: Server,
    data: PathBuf,
    random: Rng,
    /// The revision at which each key was last written, as far as this client knows.
    known: BTreeMap<String, i64>,
    leases: Vec<i64>,
    /// The current revision, and the one at the last compaction.
    revisions: (i64, i64),
    steps: usize,
}

impl Writer {
    pub(super) fn start(bin: &Path, data: &Path, seed: u64) -> Self {
        let (server, random) = (Server::start(bin, data), Rng::with_seed(seed));
        Self {
            data: data.to_owned(),
            random,
            known: BTreeMap::new(),
            leases: vec![number(&server.call("lease/grant", &json!({"TTL": 7200}))["ID"])],
            server,
            revisions: (1, 1),
            steps: 0,
        }
    }

    fn call(&mut self, path: &str, request: &Value) -> Value {
        let answer = self.server.call(path, request);
        self.revisions.0 = self.revisions.0.max(number(&answer["header"]["revision"]));
        answer
    }

    pub(super) fn step(&mut self) {
        self.steps += 1;
        let key = testing::key(&mut self.random);
        let lease = if key.ends_with('7') { *self.random.choice(&self.leases).unwrap() } else { 0 };
        let put = json!({"key": encoded(&key), "value": encoded(testing::value(&key, &mut self.random)), "lease": lease});
        match self.random.u8(..100) {
            // Like the API server, it compacts what is one interval old.
            _ if self.steps.is_multiple_of(60) => {
                let (now, before) = self.revisions;
                self.call("kv/compaction", &json!({"revision": before, "physical": true}));
                self.revisions.1 = now;
            }
            0..3 => {
                let id = number(&self.call("lease/grant", &json!({"TTL": 7200}))["ID"]);
                self.leases.push(id);
            }
            3..5 => {
                drop(self.call("lease/revoke", &json!({"ID": self.leases[self.leases.len() / 2]})));
            }
            5..8 => drop(self.call("kv/put", &put)),
            8 => drop(self.call(
                "kv/deleterange",
                &json!({"key": encoded(&key), "range_end": encoded(key + "5")}),
            )),
            9 => {
                let compare = json!({"key": encoded(&key), "target": "VERSION", "result": "GREATER", "version": 1});
                let other = json!({"request_put": {"key": encoded("/counter"), "value": encoded(self.steps.to_string())}});
                self.call("kv/txn", &json!({"compare": [compare], "success": [{"request_put": put}, other], "failure": [other]}));
            }
            choice => {
                let deletes = choice < 30 && self.known.get(&key).is_some_and(|it| *it > 0);
                let write = if deletes {
                    json!({"request_delete_range": {"key": encoded(&key)}})
                } else {
                    json!({"request_put": put})
                };
                let compare = json!({"key": encoded(&key), "target": "MOD", "mod_revision": self.known.get(&key).unwrap_or(&0)});
                let read = json!({"request_range": {"key": encoded(&key)}});
                let txn = json!({"compare": [compare], "success": [write], "failure": [read]});
                let answer = self.call("kv/txn", &txn);
                let revision = match answer["succeeded"].as_bool() {
                    Some(_) if deletes => 0,
                    Some(_) => self.revisions.0,
                    None => {
                        number(&answer["responses"][0]["response_range"]["kvs"][0]["mod_revision"])
                    }
                };
                self.known.insert(key, revision);
                // A retry after a lost answer.
                if choice == 99 {
                    self.call("kv/txn", &txn);
                }
            }
        }
    }

    /// Fills the log's segment with writes that fail, so that the database stays small.
    pub(super) fn fill_segment(&mut self) {
        let compare = json!({"key": encoded("/filler"), "target": "VERSION", "version": 1});
        let put = json!({"request_put": {"key": encoded("/filler"), "value": encoded(vec![1; 1_400_000])}});
        let txn = json!({"compare": [compare], "success": [put]});
        while listed(&self.data.join("member/wal"), "wal").len() == 1 {
            self.call("kv/txn", &txn);
        }
    }

    /// Restarts etcd, which then purges the segments before its last snapshot.
    pub(super) fn purge(self, bin: &Path) -> Self {
        drop(self.server);
        let server = Server::start(bin, &self.data);
        let end = std::time::Instant::now() + std::time::Duration::from_secs(90);
        while listed(&self.data.join("member/wal"), "wal").len() > 1 {
            assert!(std::time::Instant::now() < end, "etcd purges no segment");
            std::thread::sleep(std::time::Duration::from_millis(50));
        }
        Self { server, ..self }
    }

    /// Reads the database until it has not changed meanwhile.
    pub(super) fn database(&self) -> Vec<u8> {
        let read = || fs::read(self.data.join("member/snap/db")).unwrap();
        std::iter::repeat_with(|| (read(), read())).find(|(one, other)| one == other).unwrap().0
    }

    pub(super) fn state(&self) -> State {
        use std::io::Read as _;
        let (name, path) = listed(&self.data.join("member/wal"), "wal").pop_last().unwrap();
        let mut log = Vec::new();
        fs::File::open(path).unwrap().take(8 << 20).read_to_end(&mut log).unwrap();
        let blank = log.rchunks(512).take_while(|it| crate::is_zero(it)).count();
        assert!(blank > 0, "the log is longer than what is read");
        log.truncate(log.len() - 512 * blank);
        log.shrink_to_fit();
        let snapshots = listed(&self.data.join("member/snap"), "snap").into_iter();
        let snapshots =
            snapshots.filter_map(|(name, path)| Some((name, fs::read(path).ok()?))).collect();
        State {
            database: self.database(),
            log: (name, log),
            snapshots,
            keys: self.server.keys(),
            leases: self.server.leases(),
        }
    }
}

/// A member whose first segment is purged.
pub(super) struct History {
    /// The database at many points, also before the log that is left.
    pub(super) databases: Vec<Vec<u8>>,
    /// Points after the purge, each with its position in `databases` and the state one request earlier.
    pub(super) states: Vec<(usize, State, State)>,
}

impl History {
    pub(super) fn write(bin: &Path, seed: u64) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut writer = Writer::start(bin, &directory.path().join("data"), seed);
        let mut history = Self { databases: Vec::new(), states: Vec::new() };
        for step in 1..=760 {
            match step {
                500 => writer.fill_segment(),
                600 => writer = writer.purge(bin),
                _ => {}
            }
            // Every fourth of these requests is a compaction.
            let before = (step > 600 && step % 15 == 0).then(|| writer.state());
            writer.step();
            if let Some(before) = before {
                // This commits the request.
                writer.server.call("maintenance/hash", &json!({}));
                history.states.push((history.databases.len(), before, writer.state()));
            }
            if step > 400 && step % 10 == 0 {
                history.databases.push(writer.database());
            }
        }
        history
    }
}
