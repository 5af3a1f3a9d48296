//! Fakes an etcd cluster whose hosts answer probes and apply commands.
//!
//! Hosts are `node1` to `node3` with members of the same number. A task of a test's playbook says `etcd-DO WHAT`,
//! and the cluster is then as if that had been done.

use rrecover_ssh::{Command, Connection, Pool, TransportError};
use rrecover_testing::fake::{Answer, FakeConnection};
use rrecover_testing::virtual_host::VirtualHost;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

/// What one host is like.
#[derive(Debug, Clone)]
pub(super) struct Host {
    pub(super) on: bool,
    pub(super) runs: bool,
    pub(super) data: bool,
    /// The cluster that its data belongs to.
    cluster: u64,
    /// What stands in its lock; empty when nobody holds it.
    pub(super) lock: String,
    /// The directories that interrupted runs have left, oldest first.
    pub(super) leftovers: Vec<String>,
}

/// What the hosts have in common.
#[derive(Debug)]
pub(super) struct State {
    pub(super) hosts: BTreeMap<String, Host>,
    /// The numbers of the members.
    pub(super) members: Vec<u64>,
    cluster: u64,
    revision: i64,
    /// How often a host was looked at.
    pub(super) looks: usize,
    /// What was done, `remove 3 on node1`.
    pub(super) done: Vec<String>,
    /// Tasks that only say that they did it, `remove`.
    pub(super) idle: Vec<&'static str>,
    /// Tasks that fail.
    pub(super) failing: Vec<&'static str>,
    /// Tasks during which the connection is lost.
    pub(super) losing: Vec<&'static str>,
}

impl State {
    fn runs(&self, number: u64) -> bool {
        let host = &self.hosts[&name(number)];
        let member = self.members.contains(&number) && host.cluster == self.cluster;
        member && host.on && host.runs && host.data
    }

    fn leader(&self) -> u64 {
        let running = self.members.iter().filter(|number| self.runs(**number));
        let quorum = running.clone().count() * 2 > self.members.len();
        if quorum { running.min().copied().unwrap_or(0) } else { 0 }
    }

    /// Does what a task says, on the host that it runs on.
    fn act(&mut self, host: &str, what: &str, number: Option<u64>) {
        self.done.push(format!("{what} on {host}"));
        let word = what.split(' ').next().unwrap_or_default();
        if self.idle.contains(&word) {
            return;
        }
        let (cluster, own) = (self.cluster, host.trim_start_matches("node").parse().unwrap());
        match word {
            "remove" => self.members.retain(|member| Some(*member) != number),
            "join" => self.members.push(own),
            "restore" => (self.cluster, self.members) = (cluster + 1, vec![own]),
            _ => {}
        }
        let now = self.cluster;
        let host = self.hosts.get_mut(host).unwrap();
        match word {
            "start" => host.runs = true,
            "retire" => (host.runs, host.data) = (false, false),
            "restore" | "join" => (host.runs, host.data, host.cluster) = (true, true, now),
            _ => {}
        }
    }
}

/// Something that happens to the cluster by itself.
type Happening = Box<dyn FnOnce(&mut State) + Send>;

/// The cluster, shared by its hosts.
#[derive(Clone)]
pub(super) struct Cluster {
    state: Arc<Mutex<State>>,
    /// What happens before a host is looked at for the so many-th time.
    later: Arc<Mutex<Vec<(usize, Happening)>>>,
}

pub(super) fn name(number: u64) -> String {
    format!("node{number}")
}

impl Cluster {
    /// Three healthy members.
    pub(super) fn new() -> Self {
        let host = Host {
            on: true,
            runs: true,
            data: true,
            cluster: 7,
            lock: String::new(),
            leftovers: Vec::new(),
        };
        let state = State {
            hosts: (1..=3).map(|number| (name(number), host.clone())).collect(),
            members: vec![1, 2, 3],
            cluster: 7,
            revision: 1000,
            looks: 0,
            done: Vec::new(),
            idle: Vec::new(),
            failing: Vec::new(),
            losing: Vec::new(),
        };
        Self { state: Arc::new(Mutex::new(state)), later: Arc::default() }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Changes a host.
    pub(super) fn host(self, number: u64, change: impl FnOnce(&mut Host)) -> Self {
        change(self.state().hosts.get_mut(&name(number)).unwrap());
        self
    }

    /// The machine is off.
    pub(super) fn off(self, number: u64) -> Self {
        self.host(number, |host| host.on = false)
    }

    /// etcd is stopped, and its data is there.
    pub(super) fn stopped(self, number: u64) -> Self {
        self.host(number, |host| host.runs = false)
    }

    /// Lets something happen right before all hosts are looked at for the so many-th time.
    pub(super) fn before_look(
        self,
        look: usize,
        happens: impl FnOnce(&mut State) + Send + 'static,
    ) -> Self {
        self.later.lock().unwrap().push((look, Box::new(happens)));
        self
    }

    /// The way to its hosts.
    pub(super) fn pool(&self) -> Arc<Pool> {
        let hosts: Vec<String> = self.state().hosts.keys().cloned().collect();
        let connection = |host: String| {
            let (cluster, at) = (self.clone(), host.clone());
            let answer = move |command: &Command| Some(cluster.answer(&at, command));
            Arc::new(FakeConnection::new(host).answering(answer)) as Arc<dyn Connection>
        };
        Arc::new(Pool::of(hosts.into_iter().map(connection).collect()))
    }

    fn answer(&self, host: &str, command: &Command) -> Answer {
        // Behind its look at the lock.
        let fenced = command.script.strip_prefix("if [ -w /var/lib ]");
        let fenced = fenced.and_then(|script| script.split_once("\nfi\n"));
        let script = fenced.map_or(command.script.as_str(), |(_, script)| script);
        if script.contains("section user") && host == "node1" {
            self.happen();
        }
        let mut state = self.state();
        if !state.hosts[host].on {
            let (host, reason) = (host.to_owned(), "connection timed out".to_owned());
            return Err(TransportError::Unreachable {
                address: format!("{host}:22"),
                host,
                reason,
            });
        }
        if script.contains("with_paths") {
            let said = files(&state, host).answer(script, |line| run(&state, line));
            return Ok(FakeConnection::says(said));
        }
        if script.contains("/var/lib/rrecover/lock") {
            return Ok(lock(&mut state, host, command));
        }
        let Some((_, what)) = script.rsplit_once("etcd-") else {
            return Ok(FakeConnection::says(""));
        };
        let what = what.trim_matches(|c: char| !c.is_alphanumeric()).replace(['\'', '"'], "");
        let word = what.split(' ').next().unwrap_or_default().to_owned();
        if state.losing.contains(&word.as_str()) {
            let (host, reason) = (host.to_owned(), "the connection was reset".to_owned());
            return Err(TransportError::Lost { host, reason });
        }
        if state.failing.contains(&word.as_str()) {
            return Ok(FakeConnection::fails(1, "it does not work\n"));
        }
        let number = what.split(' ').nth(1).and_then(|id| u64::from_str_radix(id, 16).ok());
        state.act(host, &what, number);
        Ok(FakeConnection::says(""))
    }

    fn happen(&self) {
        self.state().looks += 1;
        let now = self.state().looks;
        let mut later = self.later.lock().unwrap();
        while let Some(at) = later.iter().position(|(look, _)| *look == now) {
            (later.remove(at).1)(&mut self.state());
        }
    }
}

/// The unit and the files of a host.
fn files(state: &State, name: &str) -> VirtualHost {
    let host = &state.hosts[name];
    let (active, pid) = if host.runs { ("active", 42) } else { ("inactive", 0) };
    let enabled = if host.data { "enabled" } else { "disabled" };
    let peers: Vec<String> =
        state.members.iter().map(|number| format!("etcd{number}={}", url(*number, 2380))).collect();
    let number: u64 = name.trim_start_matches("node").parse().unwrap();
    let settings = format!(
        "ETCD_NAME=etcd{number}\nETCD_ADVERTISE_CLIENT_URLS={}\nETCD_INITIAL_ADVERTISE_PEER_URLS={}\nETCD_INITIAL_CLUSTER={}\n",
        url(number, 2379),
        url(number, 2380),
        peers.join(",")
    );
    let data = ["snap/db", "wal/0.wal"]
        .into_iter()
        .filter(|_| host.data)
        .map(|it| format!("/var/lib/etcd/member/{it}"));
    let keys =
        ["ca", "ca-key", "admin-a", "admin-a-key"].map(|it| format!("/etc/ssl/etcd/ssl/{it}.pem"));
    let binaries = ["etcd", "etcdctl", "etcdutl"].map(|it| format!("/usr/local/bin/{it}"));
    let others = data
        .chain(keys)
        .chain(binaries)
        .chain(host.leftovers.iter().map(|it| format!("{it}/.complete")));
    others
        .fold(VirtualHost::default(), |all, path| all.file(&path, "x"))
        .file("/var/lib/etcd/.keep", "")
        .file("/etc/etcd.env", &settings)
        .file("/proc/uptime", "900.0")
        .file("/proc/42/stat", &format!("42 (etcd) S{}", " 0".repeat(20)))
        .unit("etcd", &format!("ActiveState={active} UnitFileState={enabled} MainPID={pid}"))
}

/// The output of a command on a host.
fn run(state: &State, line: &str) -> Option<String> {
    let asked = |kind| {
        let (_, address) = line.split_once("https://10.0.0.")?;
        let number = address[..1].parse().unwrap();
        member(state, number, kind, &url(number, 2379)).map(|it| it.to_string())
    };
    match line {
        _ if line.contains(" date ") => Some("1000:+0000:0".to_owned()),
        _ if line.contains(" df ") => Some("/dev/sda1 99999999 1 99999998 1% /".to_owned()),
        _ if line.contains(" ls ") || line.contains(" dd ") => Some(String::new()),
        _ if line.ends_with("version") => Some(
            ["etcd V", "etcdctl v", "etcdutl v"].map(|it| format!("{it}ersion: 3.5.16\n")).concat(),
        ),
        _ if line.contains("snapshot status") => {
            Some(format!(r#"{{"hash":1,"revision":{}}}"#, state.revision))
        }
        _ if line.ends_with("endpoint status") => asked("status"),
        _ if line.ends_with("/member/list") => asked("members"),
        _ if line.contains("hashkv") => asked("hash"),
        _ if line.ends_with("rrecover-probe") => asked("read"),
        _ => None,
    }
}

fn url(number: u64, port: u16) -> String {
    format!("https://10.0.0.{number}:{port}")
}

fn member(state: &State, number: u64, kind: &str, endpoint: &str) -> Option<Value> {
    if !state.runs(number) {
        return None;
    }
    let leader = state.leader();
    let header = json!({
        "cluster_id": state.cluster, "member_id": number, "revision": state.revision, "raft_term": 3,
    });
    let listed = |number: &u64| {
        json!({
            "ID": number,
            "name": format!("etcd{number}"),
            "peerURLs": [url(*number, 2380)],
            "clientURLs": [url(*number, 2379)],
        })
    };
    match kind {
        "status" => Some(json!([{"Endpoint": endpoint, "Status": {
            "header": header, "version": "3.5.16", "dbSize": 24576, "dbSizeInUse": 24576,
            "leader": leader, "raftIndex": 5000, "raftTerm": 3, "raftAppliedIndex": 5000,
        }}])),
        "members" => {
            let members: Vec<Value> = state.members.iter().map(listed).collect();
            Some(json!({"header": header, "members": members}))
        }
        "hash" => Some(json!([{"Endpoint": endpoint, "HashKV": {"header": header, "hash": 1}}])),
        _ => (leader != 0).then(|| json!({"header": header})),
    }
}

/// The lock of a host: taken, looked at or given back.
fn lock(state: &mut State, host: &str, command: &Command) -> rrecover_ssh::Output {
    let held = &mut state.hosts.get_mut(host).unwrap().lock;
    if command.script.contains("grep -Fq") {
        held.clear();
        return FakeConnection::says("");
    }
    let taken_over = command.script.contains("mine.old\" ]") || command.script.contains("&& mv ");
    if !held.is_empty() && !taken_over {
        return rrecover_ssh::Output { rc: 75, ..FakeConnection::says(held.as_str()) };
    }
    if let rrecover_ssh::Input::Bytes(holder) = &command.stdin {
        *held = String::from_utf8_lossy(holder).into_owned();
    }
    FakeConnection::says("")
}
