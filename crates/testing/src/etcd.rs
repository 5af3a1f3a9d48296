//! Runs real etcd processes on loopback for tests, and runs modules against them on this machine.

use crate::{completed, free_port};
use async_trait::async_trait;
use clap::ValueEnum as _;
use rrecover_lab::{EtcdVersion, etcd_programs};
use rrecover_playbook::modules::{Context, NoTemplates, Peers};
use rrecover_ssh::{BoxStream, Connection, LocalConnection, Output, RunAs, Sink, TransportError};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Every inventory name is this machine.
#[derive(Debug)]
struct Here;

#[async_trait]
impl Peers for Here {
    async fn peer(
        &self,
        host: &str,
    ) -> Result<(Arc<dyn Connection>, Option<RunAs>), TransportError> {
        Ok((Arc::new(LocalConnection::new(host)), None))
    }
}

/// This machine, with directories under the names of others.
#[derive(Debug, Clone)]
pub struct Elsewhere {
    inner: LocalConnection,
    moved: Vec<(String, String)>,
}

impl Elsewhere {
    /// What is asked about `from` is done at `to`.
    pub fn new(from: &Path, to: &Path) -> Self {
        Self { inner: LocalConnection::new("elsewhere"), moved: Vec::new() }.then(from, to)
    }

    /// The same for a further directory.
    #[must_use]
    pub fn then(mut self, from: &Path, to: &Path) -> Self {
        let text = |path: &Path| path.to_str().unwrap().to_owned();
        self.moved.push((text(from), text(to)));
        self
    }
}

#[async_trait]
impl Connection for Elsewhere {
    fn host(&self) -> &str {
        self.inner.host()
    }

    async fn run(&self, mut command: rrecover_ssh::Command) -> Result<Output, TransportError> {
        // The collector finds its answers by their paths, which have to be those that it has asked for.
        let is_batch = command.script.contains("with_paths");
        let back = Vec::from_iter(self.moved.iter().filter(|it| !command.script.contains(&it.1)));
        for (from, to) in &self.moved {
            command.script = command.script.replace(from, to);
        }
        let (Sink::Pieces(sender), true) = (command.stdout.clone(), is_batch) else {
            return self.inner.run(command).await;
        };
        let output = self.inner.run(command.stdout(Sink::Capture)).await?;
        let text =
            back.iter().fold(output.stdout_text(), |text, (from, to)| text.replace(to, from));
        sender.send(text.into()).await.unwrap();
        Ok(output)
    }

    async fn open_tcp(&self, address: &str, port: u16) -> Result<BoxStream, TransportError> {
        self.inner.open_tcp(address, port).await
    }
}

#[async_trait]
impl Peers for Elsewhere {
    async fn peer(
        &self,
        _host: &str,
    ) -> Result<(Arc<dyn Connection>, Option<RunAs>), TransportError> {
        Ok((Arc::new(self.clone()), None))
    }
}

/// A task on `host`, which is this machine; what it keeps lies in `directory`.
pub fn context(host: &str, directory: &Path) -> Context {
    let run_dir = directory.join("run-here");
    std::fs::create_dir_all(&run_dir).unwrap();
    Context {
        connection: Arc::new(LocalConnection::new(host)),
        run_as: None,
        peers: Arc::new(Here),
        templates: Arc::new(NoTemplates),
        check: false,
        diff: true,
        deadline: Duration::from_secs(60),
        environment: Vec::new(),
        run_id: "01RUN".to_owned(),
        run_dir,
        search_path: Vec::new(),
        playbook_dir: None,
    }
}

/// The programs of that version, as labs have them.
#[expect(clippy::print_stdout, reason = "`tools/test.py` records the version with the result")]
pub fn programs(version: &str) -> PathBuf {
    println!("lab: etcd {version}");
    let version = EtcdVersion::from_str(version, false).unwrap();
    completed(etcd_programs(version)).unwrap()
}

/// Members of one cluster, each a process of its own.
pub struct Cluster {
    pub directory: tempfile::TempDir,
    pub bin: PathBuf,
    pub members: Vec<Process>,
}

/// One member.
pub struct Process {
    pub name: String,
    pub client_url: String,
    pub peer_url: String,
    pub data_dir: PathBuf,
    pub child: Option<Child>,
}

impl Cluster {
    /// Starts that many members of that version and waits until each of them knows the leader.
    pub fn start(version: &str, count: usize) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut cluster = Self { bin: programs(version), members: Vec::new(), directory };
        for _ in 0..count {
            cluster.prepare();
        }
        let all: Vec<String> =
            cluster.members.iter().map(|one| format!("{}={}", one.name, one.peer_url)).collect();
        for index in 0..count {
            cluster.run(index, &all.join(","), "new");
        }
        cluster.wait_for_leader();
        cluster
    }

    /// A further member with free ports, not started.
    pub fn prepare(&mut self) -> usize {
        let number = self.members.len() + 1;
        self.members.push(Process {
            name: format!("etcd{number}"),
            client_url: format!("http://127.0.0.1:{}", free_port()),
            peer_url: format!("http://127.0.0.1:{}", free_port()),
            data_dir: self.directory.path().join(format!("data{number}")),
            child: None,
        });
        number - 1
    }

    /// Starts a member's process.
    pub fn run(&mut self, index: usize, initial_cluster: &str, state: &str) {
        let member = &mut self.members[index];
        let log = self.directory.path().join(format!("{}.log", member.name));
        let log = std::fs::File::options().create(true).append(true).open(log).unwrap();
        let child = Command::new(self.bin.join("etcd"))
            .args(["--name", &member.name])
            .arg("--data-dir")
            .arg(&member.data_dir)
            .args(["--listen-client-urls", &member.client_url])
            .args(["--advertise-client-urls", &member.client_url])
            .args(["--listen-peer-urls", &member.peer_url])
            .args(["--initial-advertise-peer-urls", &member.peer_url])
            .args(["--initial-cluster", initial_cluster, "--initial-cluster-state", state])
            .args(["--heartbeat-interval", "50", "--election-timeout", "500"])
            // A disk that is busy for longer than that would cost the leader its place.
            .arg("--unsafe-no-fsync")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .unwrap();
        member.child = Some(child);
    }

    /// Ends a member's process at once, as a power cut does.
    pub fn kill(&mut self, index: usize) {
        if let Some(mut child) = self.members[index].child.take() {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    /// Ends a member's process in order.
    pub fn stop(&mut self, index: usize) {
        if let Some(mut child) = self.members[index].child.take() {
            signal(&child, "TERM");
            child.wait().unwrap();
        }
    }

    pub fn pause(&self, index: usize) {
        signal(self.members[index].child.as_ref().unwrap(), "STOP");
    }

    /// Runs etcdctl against a member; gives its output when it succeeded.
    pub fn etcdctl(&self, index: usize, words: &[&str]) -> Option<String> {
        let output = Command::new(self.bin.join("etcdctl"))
            .env("ETCDCTL_API", "3")
            .args(["--endpoints", &self.members[index].client_url, "--command-timeout=5s"])
            .args(words)
            .output()
            .unwrap();
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    }

    /// Raises an alarm for the member with this id, as etcd would; etcdctl cannot.
    pub fn raise(&self, index: usize, id: &str, alarm: &str) {
        let id = u64::from_str_radix(id, 16).unwrap();
        let url = format!("{}/v3/maintenance/alarm", self.members[index].client_url);
        let body = format!(r#"{{"action":"ACTIVATE","memberID":"{id}","alarm":"{alarm}"}}"#);
        let raised =
            Command::new("curl").args(["-sf", "-X", "POST", &url, "-d", &body]).output().unwrap();
        assert!(raised.status.success());
    }

    /// Waits until every member that runs answers a read, for which it needs the leader.
    pub fn wait_for_leader(&self) {
        let end = Instant::now() + Duration::from_secs(60);
        let runs = |index: &usize| self.members[*index].child.is_some();
        for index in (0..self.members.len()).filter(runs) {
            while self.etcdctl(index, &["get", "nothing"]).is_none() {
                assert!(Instant::now() < end, "no leader");
            }
        }
    }

    /// The arguments that every etcd module needs here, with `more`.
    pub fn args(&self, index: usize, more: &Value) -> Value {
        let mut args = serde_json::json!({
            "endpoint": self.members[index].client_url,
            "bin_dir": self.bin.to_str().unwrap(),
        });
        for (name, value) in more.as_object().unwrap() {
            args[name] = value.clone();
        }
        args
    }

    pub fn context(&self) -> Context {
        context("node1", self.directory.path())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for member in &mut self.members {
            if let Some(child) = &mut member.child {
                // Also one that was paused; it may be gone already.
                let _ = child.kill();
                let _ = child.wait();
            }
        }
    }
}

/// Sends a signal to a process of ours.
pub fn signal(child: &Child, name: &str) {
    let status = Command::new("kill").args(["-s", name, &child.id().to_string()]).status().unwrap();
    assert!(status.success());
}
