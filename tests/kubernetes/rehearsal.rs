//! A cluster, the binary, and what an operator would look at afterwards.

use crate::cut_off::{Operator, rrecover};
use crate::evidence::Evidence;
use crate::support::{TestLab, boot};
use crate::witnessed::{CommandWitness, Look, Witnessed, wait_for};
use rrecover_lab::{Groups, Spec};
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::process::Command;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// Links the binaries of `PATH` into `bin`, except those of etcd and Kubernetes, which an operator need not have.
const BINARIES: &str =
    "mkdir bin; IFS=:; for one in $PATH; do cp -sn \"$one\"/* bin; done; rm -f bin/etcd* bin/kube*";

/// A cluster to break.
pub(crate) struct Rehearsal {
    /// `backup follow`, which is killed when this is dropped.
    pub(crate) follower: Option<tokio::process::Child>,
    lab: TestLab,
    home: tempfile::TempDir,
    pub(crate) evidence: Evidence,
    witness: Mutex<CommandWitness>,
}

/// What the binary printed, and its exit code.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: i32,
    pub(crate) said: String,
}

impl Ran {
    /// Fails with everything that was printed when the exit code is another.
    #[track_caller]
    pub(crate) fn exits(self, code: i32) -> Self {
        assert_eq!(self.code, code, "{}", self.said);
        self
    }

    /// Fails unless it says so.
    #[track_caller]
    pub(crate) fn says(self, text: &str) -> Self {
        assert!(self.said.contains(text), "no `{text}` in\n{}", self.said);
        self
    }
}

impl Rehearsal {
    pub(crate) async fn with(tag: &str, spec: Spec) -> Self {
        let (evidence, home) = (Evidence::of(&spec), tempfile::tempdir().unwrap());
        Command::new("sh").args(["-c", BINARIES]).current_dir(&home).output().unwrap();
        let (lab, witness) = (boot(tag, spec).await, Mutex::default());
        let cluster = Self { follower: None, lab, home, evidence, witness };
        if let Some(path) = cluster.become_password_path() {
            let configuration = format!("[defaults]\nbecome_password_file = {}\n", path.display());
            cluster.write("ansible.cfg", &configuration);
        }
        cluster
    }

    /// Writes a file in the operator's home, where the binary runs.
    pub(crate) fn write(&self, name: &str, text: &str) {
        let path = self.home.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    /// The inventory's control planes, then its workers.
    pub(crate) fn node_names(&self) -> Vec<&str> {
        let groups = self.groups();
        groups.kube_control_plane.iter().chain(&groups.kube_node).map(String::as_str).collect()
    }

    /// The hosts of etcd's members. Without a group `etcd`, it is stacked.
    pub(crate) fn members(&self) -> Vec<String> {
        let groups = self.groups();
        if groups.etcd.is_empty() { &groups.kube_control_plane } else { &groups.etcd }.clone()
    }

    /// The inventory's first worker, or else its first control plane: hosts that joined later lack the tests' image.
    pub(crate) fn worker(&self) -> String {
        let groups = self.groups();
        groups.kube_node.first().or(groups.kube_control_plane.first()).unwrap().clone()
    }

    /// Deletes what earlier steps have left in the namespace `default`.
    pub(crate) async fn clear(&self) {
        let delete = "kubectl delete daemonsets,deployments,pdb,configmaps,secrets --all &&
            while kubectl delete pods --all --grace-period=1 | grep deleted; do :; done";
        self.on(self.node_names()[0], delete).await;
    }

    /// Waits up to two minutes until `diagnose` calls Kubernetes healthy, and returns whether it does. After a restart,
    /// controllers first wait for their leases.
    pub(crate) fn becomes_healthy(&self) -> bool {
        let deadline = Instant::now() + Duration::from_secs(120);
        let mut attempts = (0..).take_while(|_| Instant::now() < deadline);
        attempts.any(|_| self.rrecover(&["diagnose"]).said.contains("Kubernetes is healthy"))
    }

    /// Writes `inventory.ini` from the address of `node1`.
    pub(crate) fn discover(&self) -> Ran {
        let lab = self.directory().display();
        let key = format!("--private-key={lab}/key");
        let known = format!("--ssh-common-args=-o UserKnownHostsFile={lab}/known_hosts");
        let login = format!("rrecover@{}", self.host("node1").unwrap().address);
        self.here(&["inventory", "discover", &login, "--into", "inventory.ini", &key, &known])
            .exits(0)
    }

    /// Starts the follower with these options, and waits until it records.
    pub(crate) async fn follow(&mut self, options: &[&str]) {
        let command =
            self.command(&[&["backup", "follow", "--metrics", "follow.prom"], options].concat());
        self.follower =
            Some(tokio::process::Command::from(command).kill_on_drop(true).spawn().unwrap());
        self.wait_recorded().await;
    }

    /// Waits until the follower's metrics say that everything up to now can be restored.
    pub(crate) async fn wait_recorded(&self) {
        let (now, deadline) =
            (jiff::Timestamp::now().as_second(), Instant::now() + Duration::from_secs(300));
        let is_later = |line: &str| {
            line.starts_with("rrecover_follow_restorable")
                && line.rsplit(' ').next().unwrap().parse::<i64>().unwrap() > now
        };
        let metrics = self.home.path().join("follow.prom");
        while !std::fs::read_to_string(&metrics).unwrap_or_default().lines().any(is_later) {
            assert!(Instant::now() < deadline, "the follower has not caught up");
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }

    /// Runs the binary with the words of a command line.
    pub(crate) fn typed(&self, line: &str) -> Ran {
        self.here(&line.split(' ').collect::<Vec<_>>())
    }

    /// Runs the binary with the lab's inventory.
    pub(crate) fn rrecover(&self, arguments: &[&str]) -> Ran {
        let inventory = self.lab.inventory_path().display().to_string();
        self.here(&[arguments, &["-i", &inventory]].concat())
    }

    /// Runs the binary without an inventory.
    pub(crate) fn here(&self, arguments: &[&str]) -> Ran {
        self.here_with(&[], arguments)
    }

    /// The same with these variables in its environment.
    #[expect(clippy::print_stdout, reason = "the log shows what led to a failure")]
    pub(crate) fn here_with(&self, variables: &[(&str, &str)], arguments: &[&str]) -> Ran {
        let (witnessed, began) = (self.witness_before(arguments), Instant::now());
        let output = self
            .evidence
            .run(self.command(arguments).envs(variables.iter().copied()), &self.state());
        let said =
            [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
        println!("$ rrecover {} ({:.0?})\n{}", arguments.join(" "), began.elapsed(), said.concat());
        self.witness_after(witnessed, output.status.code(), &said.concat());
        Ran { code: output.status.code().unwrap_or(-1), said: said.concat() }
    }

    /// Lets the witness look at the cluster, if the command may change it.
    pub(crate) fn witness_before(&self, arguments: &[&str]) -> Option<Witnessed> {
        let (witness, lab) = (&mut *self.witness.lock().unwrap(), &*self.lab);
        wait_for(witness.before(lab, arguments, self.home.path()))
    }

    /// Fails if the witness disagrees with the command's exit code or output.
    pub(crate) fn witness_after(&self, command: Option<Witnessed>, code: Option<i32>, said: &str) {
        let Some(command) = command else { return };
        let findings =
            wait_for(self.witness.lock().unwrap().after(&self.lab, &command, code, said));
        assert!(
            findings.is_empty(),
            "the witness disagrees with exit code {code:?}: {findings:#?}"
        );
    }

    /// Lets the witness write to the cluster, and returns what works.
    pub(crate) fn witness_writes(&self) -> Look {
        let look = wait_for(Look::at(&self.lab));
        wait_for(self.witness.lock().unwrap().write(&self.lab, &look));
        look
    }

    /// Reads a file in the operator's home.
    pub(crate) fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.home.path().join(name)).unwrap()
    }

    /// `rrecover play remove-node --yes -e node=NODES`. The workload's pods never end by themselves,
    /// so they get little time to.
    pub(crate) fn remove(&self, nodes: &str) -> Ran {
        let node = format!("node={nodes}");
        let grace = "drain_grace_period=5";
        self.rrecover(&["play", "remove-node", "--yes", "-e", &node, "-e", grace])
    }

    /// Takes hosts out of every group, as the operator does after they were removed.
    pub(crate) fn forget(&mut self, hosts: &[&str]) {
        let kept = |names: &[String]| {
            names.iter().filter(|name| !hosts.contains(&name.as_str())).cloned().collect()
        };
        let groups = self.lab.groups();
        let groups = Groups {
            kube_control_plane: kept(&groups.kube_control_plane),
            etcd: kept(&groups.etcd),
            kube_node: kept(&groups.kube_node),
            ..groups.clone()
        };
        self.lab.set_groups(groups).unwrap();
    }

    /// The nodes' names in the eyes of the API server on `host`.
    pub(crate) async fn nodes(&self, host: &str) -> Vec<String> {
        let names = "get nodes -o jsonpath='{.items[*].metadata.name}'";
        let names = self.lab.kubectl(host, names).await.unwrap();
        names.split_whitespace().map(str::to_owned).collect()
    }

    /// What a script prints on a host; a bad exit fails.
    pub(crate) async fn on(&self, host: &str, script: &str) -> String {
        let finished = self.lab.run(host, script).await.unwrap();
        assert!(finished.success(), "{host}: {script}\n{}{}", finished.stdout, finished.stderr);
        finished.stdout
    }
}

impl Operator for Rehearsal {
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = rrecover(self.home.path(), arguments);
        command.env("PATH", self.home.path().join("bin"));
        command
    }

    fn state(&self) -> PathBuf {
        self.home.path().join("state")
    }

    fn inventory(&self) -> PathBuf {
        self.lab.inventory_path()
    }
}

impl Deref for Rehearsal {
    type Target = TestLab;

    fn deref(&self) -> &TestLab {
        &self.lab
    }
}

impl DerefMut for Rehearsal {
    fn deref_mut(&mut self) -> &mut TestLab {
        &mut self.lab
    }
}
