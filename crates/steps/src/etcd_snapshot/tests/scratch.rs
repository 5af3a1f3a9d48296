//! Tests saving members that do not answer, by starting etcd on a copy of their data.

use super::{mode, refusal, with_keys};
use crate::testing::task;
use crate::{Context, ModuleError, Outcome};
use rrecover_testing::etcd::Cluster;
use rrecover_testing::{free_port, newest_etcd, write_script};
use serde_json::{Value, json};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

fn run(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// A host of one member, with a `systemctl` of its own.
struct Host {
    cluster: Cluster,
    bin: PathBuf,
}

impl Host {
    fn new(cluster: Cluster) -> Self {
        let host = Self { bin: cluster.directory.path().join("bin"), cluster };
        std::fs::create_dir(&host.bin).unwrap();
        for program in ["etcd", "etcdctl", "etcdutl"] {
            let there = host.cluster.bin.join(program);
            if there.exists() {
                symlink(there, host.bin.join(program)).unwrap();
            }
        }
        host.write_settings();
        host
    }

    fn path(&self, name: &str) -> PathBuf {
        self.cluster.directory.path().join(name)
    }

    fn write_settings(&self) {
        // What belongs to the service only: scratch etcd must not listen there, nor join anybody.
        let settings = format!(
            "ETCD_NAME=etcd1\nETCD_DATA_DIR={}\nETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:1\n\
             ETCD_INITIAL_CLUSTER=other=http://127.0.0.1:2\nETCD_DISCOVERY_SRV=localhost\n",
            self.cluster.members[0].data_dir.display(),
        );
        std::fs::write(self.path("etcd.env"), settings).unwrap();
    }

    /// A service `etcd` whose process is the first member's; what is asked of it is written down.
    fn serve(&self, state: &str) {
        let pid = self.cluster.members[0].child.as_ref().map_or(0, std::process::Child::id);
        let stop = match pid {
            0 => ":".to_owned(),
            // Its parent is the test, so that it stays as a zombie, without any open file.
            _ => format!("kill -9 {pid}; while [ \"$(ls /proc/{pid}/fd)\" ]; do sleep 0.1; done"),
        };
        let script = format!(
            "#!/bin/sh\necho \"$*\" >>{calls}\ncase $* in\n\
             'show -p MainPID etcd') echo MainPID={pid} ;;\n\
             'is-active etcd') echo {state} ;;\n\
             'stop etcd') {stop} ;;\n\
             '--no-block start etcd') ;;\n*) exit 1 ;;\nesac\n",
            calls = self.path("calls").display(),
        );
        write_script(self.bin.join("systemctl"), &script);
    }

    /// What was changed about the service.
    fn changes(&self) -> Vec<String> {
        let calls = std::fs::read_to_string(self.path("calls")).unwrap_or_default();
        let is_query = |line: &&str| line.starts_with("is-") || line.starts_with("show ");
        calls
            .lines()
            .filter(|line| line.contains("st") && !is_query(line))
            .map(str::to_owned)
            .collect()
    }

    fn args(&self, source: &str) -> Value {
        let args = json!({
            "source": source, "data_dir": self.cluster.members[0].data_dir,
            "remote_dir": self.path("state"), "env_file": self.path("etcd.env"),
            "cert_dir": self.path("none"), "bin_dir": self.bin,
        });
        self.cluster.args(0, &args)
    }

    async fn take(&self, source: &str) -> Result<Outcome, ModuleError> {
        task(&self.cluster.context(), "etcd_snapshot", self.args(source)).await
    }

    /// The original is as it was, and nothing is left beside it.
    fn assert_clean(&self, before: &str) {
        assert_eq!(digest(&self.cluster.members[0].data_dir), before, "the data was touched");
        let left = std::fs::read_dir(self.cluster.directory.path()).unwrap();
        let names: Vec<_> = left.map(|entry| entry.unwrap().file_name()).collect();
        assert!(!names.iter().any(|name| name.to_string_lossy().contains("scratch")), "{names:?}");
    }
}

/// Of all files and their content.
fn digest(directory: &Path) -> String {
    let script = "find . -type f | sort | xargs sha256sum | sha256sum";
    let output = Command::new("sh").args(["-c", script]).current_dir(directory).output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

/// The keys that a member restored from this snapshot holds.
fn keys_in(host: &Host, snapshot: &str, version: &str) -> usize {
    let tool = if version == "3.4" { "etcdctl" } else { "etcdutl" };
    let data_dir = host.path("restored");
    run(Command::new(host.bin.join(tool))
        .env("ETCDCTL_API", "3")
        .args(["snapshot", "restore", snapshot, "--data-dir"])
        .arg(&data_dir));
    let (client, peer) = (free_port(), free_port());
    let mut etcd = Command::new(host.bin.join("etcd"))
        .arg("--data-dir")
        .arg(&data_dir)
        .arg(format!("--listen-client-urls=http://127.0.0.1:{client}"))
        .arg(format!("--advertise-client-urls=http://127.0.0.1:{client}"))
        .arg(format!("--listen-peer-urls=http://127.0.0.1:{peer}"))
        .stderr(std::process::Stdio::null())
        .spawn()
        .unwrap();
    let end = std::time::Instant::now() + Duration::from_secs(20);
    let found = loop {
        let output = Command::new(host.bin.join("etcdctl"))
            .env("ETCDCTL_API", "3")
            .arg(format!("--endpoints=http://127.0.0.1:{client}"))
            .args(["get", "--prefix", "key", "--keys-only"])
            .output()
            .unwrap();
        if output.status.success() {
            let text = String::from_utf8(output.stdout).unwrap();
            break text.lines().filter(|line| !line.is_empty()).count();
        }
        assert!(std::time::Instant::now() < end, "the restored member does not start");
    };
    etcd.kill().unwrap();
    etcd.wait().unwrap();
    found
}

/// A member that is killed right after the last of its writes was acknowledged.
async fn the_tail_is_kept(version: &str, members: usize) {
    let mut cluster = Cluster::start(version, members);
    for number in 0..50 {
        cluster.etcdctl(0, &["put", &format!("key{number:02}"), "value"]).unwrap();
    }
    // At once: what was acknowledged last is not yet noted as committed.
    cluster.kill(0);
    let host = Host::new(cluster);
    let before = digest(&host.cluster.members[0].data_dir);
    let outcome = host.take("auto").await.unwrap();
    assert_eq!(outcome.values["source"], "stopped", "{outcome:?}");
    assert_eq!(outcome.values["skip_hash_check"], false, "{outcome:?}");
    assert_eq!(outcome.values["revision"], 51, "{outcome:?}");
    host.assert_clean(&before);
    let file = outcome.values["path"].as_str().unwrap();
    assert_eq!(mode(Path::new(file)), 0o600);
    assert_eq!(keys_in(&host, file, version), 50);
}

#[tokio::test]
async fn what_only_the_write_ahead_log_holds_is_kept_on_the_newest_etcd() {
    the_tail_is_kept(newest_etcd(), 1).await;
    the_tail_is_kept(newest_etcd(), 3).await;
}

/// An `etcdctl` that runs `script` before its own work when it saves a snapshot.
fn spy(host: &Host, script: &str) {
    let real = host.cluster.bin.join("etcdctl");
    let spy = host.bin.join("etcdctl");
    std::fs::remove_file(&spy).unwrap();
    let text = format!(
        "#!/bin/sh\ncase $* in *'snapshot save'*)\n{script}\n;;\nesac\nexec {} \"$@\"\n",
        real.display()
    );
    write_script(&spy, &text);
}

#[tokio::test]
async fn scratch_etcd_serves_only_who_may_enter_its_directory() {
    let mut cluster = with_keys(newest_etcd());
    cluster.kill(0);
    let host = Host::new(cluster);
    let seen = host.path("seen");
    spy(&host, &format!("echo \"$ETCDCTL_ENDPOINTS $(stat -c %a .)\" >{}", seen.display()));
    host.take("stopped").await.unwrap();
    assert_eq!(std::fs::read_to_string(seen).unwrap(), "unix://client:1 700\n");
}

#[tokio::test]
async fn a_live_member_that_refuses_this_hosts_certificate_is_given_up_at_once() {
    let host = Host::new(with_keys(newest_etcd()));
    let silent = "#!/bin/sh\ncase $* in *'snapshot save'*) exec sleep 60 ;; esac\n\
        echo 'x509: certificate signed by unknown authority' >&2\n\
        echo 'Error: context deadline exceeded' >&2\nexit 1\n";
    std::fs::remove_file(host.bin.join("etcdctl")).unwrap();
    write_script(host.bin.join("etcdctl"), silent);
    let begun = std::time::Instant::now();
    let reason = refusal(host.take("live").await);
    assert!(reason.contains("x509: certificate signed by unknown authority"), "{reason}");
    assert!(begun.elapsed().as_secs() < 20, "{:?}", begun.elapsed());
}

#[tokio::test]
async fn an_etcdctl_that_does_not_run_is_named() {
    let host = Host::new(with_keys(newest_etcd()));
    std::fs::remove_file(host.bin.join("etcdctl")).unwrap();
    // A wrapper, because this machine may have another etcdctl in PATH.
    write_script(host.bin.join("etcdctl"), "#!/bin/sh\nexec missing-etcdctl\n");
    let reason = refusal(host.take("live").await);
    assert!(reason.contains("etcdctl does not run on this host"), "{reason}");
    assert!(reason.contains("missing-etcdctl"), "{reason}");
}

#[tokio::test]
async fn a_snapshot_of_which_nothing_arrives_is_given_up() {
    let host = Host::new(with_keys(newest_etcd()));
    spy(&host, "exec sleep 60");
    let context = Context { deadline: Duration::from_secs(6), ..host.cluster.context() };
    let reason = refusal(task(&context, "etcd_snapshot", host.args("live")).await);
    assert!(reason.contains("sent no snapshot data within 3 s"), "{reason}");
}

#[tokio::test]
async fn a_database_whose_write_ahead_log_is_broken_is_copied_alone() {
    let mut cluster = with_keys(newest_etcd());
    cluster.stop(0);
    let host = Host::new(cluster);
    let logs = std::fs::read_dir(host.cluster.members[0].data_dir.join("member/wal")).unwrap();
    for log in logs {
        std::fs::write(log.unwrap().path(), vec![0xff; 4096]).unwrap();
    }
    let before = digest(&host.cluster.members[0].data_dir);
    let outcome = host.take("auto").await.unwrap();
    assert_eq!(outcome.values["skip_hash_check"], true);
    assert_eq!(outcome.values["may_lack_writes"], true);
    let reason = outcome.values["reason"].as_str().unwrap();
    assert!(reason.starts_with("etcd does not start with a copy of the data: "), "{reason}");
    assert!(outcome.msg.ends_with(reason), "{}", outcome.msg);
    host.assert_clean(&before);
}

#[tokio::test]
async fn a_member_that_runs_without_answering_is_stopped_for_the_copy_and_started_again() {
    let cluster = with_keys(newest_etcd());
    cluster.pause(0);
    let host = Host::new(cluster);
    host.serve("active");
    let check = Context { check: true, ..host.cluster.context() };
    let would = task(&check, "etcd_snapshot", host.args("auto")).await.unwrap();
    assert!(would.msg.contains("would be stopped for the copy"), "{}", would.msg);
    assert_eq!(host.changes(), Vec::<String>::new());
    assert!(!host.path("state").exists());

    let outcome = host.take("auto").await.unwrap();
    assert_eq!(host.changes(), ["stop etcd", "--no-block start etcd"]);
    assert!(outcome.msg.contains("stopped for the copy and started again"), "{}", outcome.msg);
    assert_eq!(outcome.values["skip_hash_check"], false);
}

#[tokio::test]
async fn a_member_that_was_stopped_is_started_again_although_the_copy_failed() {
    let cluster = with_keys(newest_etcd());
    cluster.pause(0);
    let host = Host::new(cluster);
    host.serve("active");
    write_script(host.bin.join("cp"), "#!/bin/sh\nexit 1\n");
    host.take("auto").await.unwrap_err();
    assert_eq!(host.changes(), ["stop etcd", "--no-block start etcd"]);
    assert!(!host.path("data1.scratch-01RUN").exists());
}

#[tokio::test]
async fn a_service_between_two_starts_is_kept_from_starting_while_its_data_is_copied() {
    let mut cluster = with_keys(newest_etcd());
    cluster.kill(0);
    let host = Host::new(cluster);
    host.serve("activating");
    host.take("auto").await.unwrap();
    assert_eq!(host.changes(), ["stop etcd", "--no-block start etcd"]);
}

#[tokio::test]
async fn too_little_space_is_refused_with_numbers_before_anything_is_stopped() {
    let cluster = with_keys(newest_etcd());
    cluster.pause(0);
    let host = Host::new(cluster);
    host.serve("active");
    write_script(host.bin.join("df"), "#!/bin/sh\necho head\necho disk 9 8 1 90% /\n");
    let reason = refusal(host.take("auto").await);
    assert!(reason.contains("1024 bytes are free"), "{reason}");
    assert_eq!(host.changes(), Vec::<String>::new());
}

/// These take the same path on the oldest etcd as on the newest.
mod slow {
    #[tokio::test]
    async fn what_only_the_write_ahead_log_holds_is_kept_on_3_4() {
        super::the_tail_is_kept("3.4", 1).await;
        super::the_tail_is_kept("3.4", 3).await;
    }
}
