//! A cluster, the binary, and what an operator would look at afterwards.

use crate::cut_off::{Operator, rrecover};
use crate::evidence::Evidence;
use crate::support::{TestLab, boot};
use rrecover::lab::{Groups, Spec};
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::process::Command;

/// A cluster to break.
pub(crate) struct Rehearsal {
    lab: TestLab,
    home: tempfile::TempDir,
    pub(crate) evidence: Evidence,
}

/// What the binary printed, and its exit code.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: i32,
    pub(crate) said: String,
}

impl Ran {
    /// Fails with everything that was printed when the exit code is another.
    pub(crate) fn exits(self, code: i32) -> Self {
        assert_eq!(self.code, code, "{}", self.said);
        self
    }

    /// Fails unless it says so.
    pub(crate) fn says(self, text: &str) -> Self {
        assert!(self.said.contains(text), "no `{text}` in\n{}", self.said);
        self
    }
}

impl Rehearsal {
    pub(crate) async fn with(tag: &str, spec: Spec) -> Self {
        let evidence = Evidence::of(&spec);
        Self { lab: boot(tag, spec).await, home: tempfile::tempdir().unwrap(), evidence }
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
    pub(crate) fn here_with(&self, variables: &[(&str, &str)], arguments: &[&str]) -> Ran {
        let output = self
            .evidence
            .run(self.command(arguments).envs(variables.iter().copied()), &self.state());
        let said =
            [output.stdout, output.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
        Ran { code: output.status.code().unwrap_or(-1), said: said.concat() }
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
        rrecover(self.home.path(), arguments)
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
