//! Real etcd processes on loopback, ended by their process ids.

use clap::ValueEnum as _;
use rrecover_lab::{EtcdVersion, etcd_programs};
use rrecover_testing::{completed, free_port, newest_etcd};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

/// The versions that everything is tested with.
pub(crate) fn versions() -> [&'static str; 2] {
    ["3.4", newest_etcd()]
}

/// The versions for what does not differ between them: the newest one, and with `RRECOVER_ETCD=all` both.
pub(crate) fn one_version() -> Vec<&'static str> {
    let all = std::env::var_os("RRECOVER_ETCD").is_some_and(|which| which == "all");
    if all { versions().into() } else { vec![newest_etcd()] }
}

/// The directory of etcd's programs, as labs have them.
#[expect(clippy::print_stdout, reason = "`tools/test.py` records the version with the result")]
pub(crate) fn programs(version: &str) -> PathBuf {
    println!("lab: etcd {version}");
    let version = EtcdVersion::from_str(version, false).unwrap();
    completed(etcd_programs(version)).unwrap()
}

/// One process, killed when it is dropped.
pub(crate) struct Process(Child);

impl Process {
    pub(crate) fn start(command: &mut Command) -> Self {
        Self(command.spawn().unwrap())
    }

    pub(crate) fn freeze(&self) {
        let id = self.0.id().to_string();
        let status = Command::new("kill").args(["-STOP", &id]).status().unwrap();
        assert!(status.success());
    }

    pub(crate) fn kill(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Tries `attempt` until it gives something, for a minute.
pub(crate) fn eventually<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        if let Some(value) = attempt() {
            return value;
        }
        assert!(Instant::now() < deadline, "not within a minute: {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// [`eventually`], for an attempt that is awaited.
pub(crate) async fn in_time<T>(what: &str, mut attempt: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        if let Some(value) = attempt().await {
            return value;
        }
        assert!(Instant::now() < deadline, "not within a minute: {what}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// All that a host sends for a backup.
pub(crate) async fn sent(
    source: impl AsyncFnOnce(tokio::sync::mpsc::Sender<bytes::Bytes>) -> Result<(), String>,
) -> Vec<u8> {
    let (sender, mut pieces) = tokio::sync::mpsc::channel::<bytes::Bytes>(16);
    let mut all = Vec::new();
    let take = async {
        while let Some(piece) = pieces.recv().await {
            all.extend_from_slice(&piece);
        }
    };
    let (done, ()) = tokio::join!(source(sender), take);
    done.unwrap();
    all
}

/// One etcd without TLS, for snapshots.
pub(crate) struct LoneEtcd {
    pub(crate) programs: PathBuf,
    pub(crate) data: PathBuf,
    endpoint: String,
    process: Process,
}

impl LoneEtcd {
    pub(crate) fn start(version: &str, directory: &Path) -> Self {
        let programs = programs(version);
        let [client, peer] = [free_port(), free_port()].map(|it| format!("http://127.0.0.1:{it}"));
        let data = directory.join("data");
        let log = std::fs::File::create(directory.join("log")).unwrap();
        let process = Process::start(
            Command::new(programs.join("etcd"))
                .arg("--data-dir")
                .arg(&data)
                .args(["--listen-client-urls", &client, "--advertise-client-urls", &client])
                .args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer])
                .args(["--initial-cluster", &format!("default={peer}"), "--unsafe-no-fsync"])
                .stdout(Stdio::null())
                .stderr(log),
        );
        let etcd = Self { programs, data, endpoint: client, process };
        eventually("etcd is healthy", || {
            etcd.try_ctl(&["endpoint", "health"], "").status.success().then_some(())
        });
        etcd
    }

    fn try_ctl(&self, arguments: &[&str], stdin: &str) -> Output {
        let mut child = Command::new(self.programs.join("etcdctl"))
            .env("ETCDCTL_API", "3")
            .args(["--endpoints", &self.endpoint])
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        child.stdin.take().unwrap().write_all(stdin.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    }

    pub(crate) fn ctl(&self, arguments: &[&str]) -> String {
        self.ctl_reading(arguments, "")
    }

    pub(crate) fn ctl_reading(&self, arguments: &[&str], stdin: &str) -> String {
        let output = self.try_ctl(arguments, stdin);
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "etcdctl {arguments:?}: {errors}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// What etcd's own tool says of a snapshot, as JSON: from 3.6 on only `etcdutl` does.
    pub(crate) fn snapshot_status(&self, path: &str) -> String {
        let utility = self.programs.join("etcdutl");
        let tool = if utility.exists() { utility } else { self.programs.join("etcdctl") };
        let arguments = ["snapshot", "status", path, "-w", "json"];
        let output = Command::new(tool).env("ETCDCTL_API", "3").args(arguments).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    pub(crate) fn stop(&mut self) {
        self.process.kill();
    }
}
