//! Hosts behind the bastion, with all that an operator has of them.

use crate::server::{Answer, bastion, kind};
use jiff::Timestamp;
use rrecover_playbook::journal::{Record, State};
use russh::keys::{PrivateKey, load_secret_key};
use serde_json::Value;
use std::collections::HashMap;
use std::fmt::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// Of the playbook: each adds a line to its host's file.
pub(crate) const TASKS: usize = 5;

/// The operator's home.
pub(crate) struct Fleet(tempfile::TempDir);

/// How the binary has ended, and what it took.
pub(crate) struct Ran {
    pub(crate) code: i32,
    pub(crate) events: String,
    pub(crate) seconds: f64,
    pub(crate) mebibytes: usize,
}

impl Ran {
    /// The last result of each host.
    pub(crate) fn results(&self) -> HashMap<String, Value> {
        let events = self.events.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let results = events.filter(|event| event["event"] == "host_result");
        results.map(|result| (result["host"].as_str().unwrap().to_owned(), result)).collect()
    }
}

impl Fleet {
    /// The first host is the control plane. `reinstalled` is known by another key than it has.
    pub(crate) async fn new(hosts: &[String], answer: Option<Answer>) -> Self {
        let home = tempfile::tempdir().unwrap();
        let (file, place) = (|name: &str| home.path().join(name), home.path().display());
        let keys = ["key", "old"].map(|name| key(&file(name)));
        let [public, old] = keys.each_ref().map(|key| key.public_key().to_openssh().unwrap());
        let port = bastion(keys[0].clone(), answer).await;
        let mut known = format!("[127.0.0.1]:{port} {public}\n");
        for host in hosts {
            writeln!(known, "{host} {}", if host == "reinstalled" { &old } else { &public })
                .unwrap();
        }
        let inventory = format!(
            "[bastion]\njump\n[bastion:vars]\nansible_host=127.0.0.1\nansible_port={port}\n\
             [etcd]\n{0}\n[kube_control_plane]\n{0}\n\
             [kube_node]\n{1}\n[all:vars]\nansible_user=root\nansible_ssh_private_key_file={place}/key\n",
            hosts[0],
            hosts.join("\n")
        );
        let task = format!(
            "    - {{shell: 'echo >>{place}/done/{{{{ inventory_hostname }}}}', timeout: 20}}\n"
        );
        let play =
            format!("- hosts: kube_node\n  gather_facts: false\n  tasks:\n{}", task.repeat(TASKS));
        for directory in [".ssh", "done"] {
            std::fs::create_dir(file(directory)).unwrap();
        }
        for (name, text) in
            [(".ssh/known_hosts", known), ("inventory", inventory), ("play.yml", play)]
        {
            std::fs::write(file(name), text).unwrap();
        }
        Self(home)
    }

    /// Each host is a connection of its own to the bastion's port from now on.
    pub(crate) fn without_bastion(&self) {
        let path = self.0.path().join("inventory");
        let text = std::fs::read_to_string(&path).unwrap();
        std::fs::write(path, text.replace("[bastion]\njump\n[bastion:vars]", "[kube_node:vars]"))
            .unwrap();
    }

    /// With more forks than hosts that take one for their whole timeout.
    pub(crate) async fn play(&self) -> Ran {
        self.run(&["play", "play.yml", "--forks=300", "--timeout=20"]).await
    }

    /// How many tasks have run on a host.
    pub(crate) fn done(&self, host: &str) -> usize {
        std::fs::read(self.0.path().join("done").join(host)).unwrap_or_default().len()
    }

    /// The most seconds between two records of healthy hosts in the run's journal.
    pub(crate) fn longest_wait(&self) -> f64 {
        let mut runs = self.0.path().join("state/rrecover/runs").read_dir().unwrap();
        let mut times: Vec<Timestamp> = Vec::new();
        State::read_with(&runs.next().unwrap().unwrap().path(), |line| {
            if let Record::StepStarted { step } | Record::StepFinished { step, .. } = &line.record
                && kind(&step.host) == "healthy"
            {
                times.push(line.at.parse().unwrap());
            }
        })
        .unwrap();
        let waits = times.windows(2).map(|pair| pair[1].duration_since(pair[0]).as_secs_f64());
        waits.fold(0.0, f64::max)
    }

    pub(crate) async fn run(&self, arguments: &[&str]) -> Ran {
        let (home, start) = (self.0.path(), Instant::now());
        // Fewer open files than hosts, as most systems begin.
        let mut run = Command::new("sh")
            .args([
                "-c",
                "ulimit -Sn 256; exec \"$@\" >events",
                "sh",
                env!("CARGO_BIN_EXE_rrecover"),
            ])
            .args(arguments)
            .args(["-i", "inventory", "--output=json"])
            .current_dir(home)
            .env("HOME", home)
            .env("XDG_STATE_HOME", home.join("state"))
            .env_remove("SSH_AUTH_SOCK")
            .stdin(Stdio::null())
            .spawn()
            .unwrap();
        let mut kibibytes = 0;
        while run.try_wait().unwrap().is_none() {
            kibibytes = kibibytes.max(memory_of(run.id()).unwrap_or_default());
            assert!(start.elapsed() < Duration::from_mins(15), "it does not end");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        Ran {
            seconds: start.elapsed().as_secs_f64(),
            code: run.wait().unwrap().code().unwrap(),
            events: std::fs::read_to_string(home.join("events")).unwrap(),
            mebibytes: kibibytes / 1024,
        }
    }
}

fn key(file: &Path) -> PrivateKey {
    let made =
        Command::new("ssh-keygen").args(["-q", "-t", "ed25519", "-N", "", "-f"]).arg(file).status();
    assert!(made.unwrap().success());
    load_secret_key(file, None).unwrap()
}

/// The most memory that a process has had, in KiB; `None` when it is gone.
fn memory_of(process: u32) -> Option<usize> {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = status.lines().find(|line| line.starts_with("VmHWM:"))?;
    line.split_whitespace().nth(1)?.parse().ok()
}
