//! Reports the operations that a test has run successfully. `tools/test.py` records them if the test passes, and the
//! support matrix is generated from that record.

use crate::cut_off::run_directories;
use rrecover_lab::Topology;
use rrecover_lab::{Flavour, Spec};
use std::path::Path;
use std::process::{Command, Output};

/// The operations that count for Kubespray in a lab without Kubernetes.
const ONLY_ETCD: [&str; 4] = ["maintain-etcd", "remove-etcd", "restore-files", "update-etcd"];

/// The distribution that a lab is evidence for.
pub(crate) struct Evidence {
    /// Its column in the support matrix, by the name of its page.
    pub(crate) distribution: &'static str,
    only_etcd: bool,
}

impl Evidence {
    pub(crate) fn of(spec: &Spec) -> Self {
        let distribution = match spec.flavour {
            Flavour::Kubeadm | Flavour::Packaged if spec.is_stacked() => "kubeadm",
            Flavour::Packaged if spec.choices.topology == Topology::Pods => "kubeadm-external",
            // The column is about etcd's pods.
            Flavour::Kubeadm | Flavour::Packaged => "kubeadm-units",
            // Its variables hide what the manual's inventory for kubeadm lacks, so it counts for no column.
            Flavour::Kubespray | Flavour::Docker if spec.is_stacked() => "kubespray-stacked",
            Flavour::Kubespray | Flavour::Docker => "kubespray",
            Flavour::Okd3 => "okd3",
            Flavour::Openshift4 => "openshift4",
            // The column is about the real RKE.
            Flavour::Rke1 if spec.kubernetes.is_none() => "rke1-stand-in",
            Flavour::Rke1 => "rke1",
            Flavour::Rke2 => "rke2",
            Flavour::K3s => "k3s",
            Flavour::Microshift => "microshift",
            Flavour::K0s => "k0s",
        };
        Self { distribution, only_etcd: distribution == "kubespray" && spec.kubernetes.is_none() }
    }

    /// Runs the binary, whose journals are in `state`, and reports its operation if it exits with 0. An operation
    /// that changes clusters counts only if it has changed something.
    #[expect(clippy::print_stdout, reason = "`tools/test.py` reads it")]
    pub(crate) fn run(&self, command: &mut Command, state: &Path) -> Output {
        let earlier = run_directories(state);
        let output = command.output().unwrap();
        let has = |text: &str| {
            run_directories(state).iter().filter(|run| !earlier.contains(run)).any(|run| {
                let journal = std::fs::read_to_string(run.join("journal.jsonl"));
                journal.is_ok_and(|journal| journal.contains(text))
            })
        };
        let changed = || has(r#""status":"changed""#);
        let arguments: Vec<_> = command.get_args().filter_map(|one| one.to_str()).collect();
        let is_preview = |one: &&str| ["--check", "-C", "--help"].contains(one);
        let operation = match arguments[..] {
            _ if !output.status.success() || arguments.iter().any(is_preview) => return output,
            [name @ "diagnose", ..] | ["play", name @ "check-upgrade", ..] => name.to_owned(),
            ["resume", ..] => newest_playbook(state),
            // These playbooks run the operations that the matrix has rows for.
            ["play", "deprecate-master" | "deprecate-node", ..] if changed() => {
                "remove-node".to_owned()
            }
            ["play", "recover-single-node", ..] if changed() => "recover-control-plane".to_owned(),
            // The row is about undoing a restore.
            ["undo", ..] if has(r#""action":"restore""#) => "undo".to_owned(),
            // A path is a test's own playbook.
            ["play", name, ..] if !name.contains('/') && changed() => name.to_owned(),
            ["backup", name @ ("create" | "rehearse" | "restore-objects"), ..] => {
                format!("backup {name}")
            }
            _ => return output,
        };
        if !self.only_etcd || ONLY_ETCD.contains(&operation.as_str()) {
            println!("lab: ran {}/{operation}", self.distribution);
        }
        output
    }
}

/// The playbook of the newest run in `state`; empty if there is no run, or it has no playbook.
fn newest_playbook(state: &Path) -> String {
    let file = run_directories(state).pop().unwrap_or_default().join("invocation.json");
    let text = std::fs::read_to_string(file).unwrap_or_default();
    let invocation: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
    invocation["playbooks"][0].as_str().unwrap_or_default().to_owned()
}
