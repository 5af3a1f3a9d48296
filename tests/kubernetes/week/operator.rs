//! What the operator types, and what happens to the hosts, in several steps.

use super::combination::{Combination, Inventory, Keys};
use crate::from_packages::run;
use crate::rehearsal::{Ran, Rehearsal};
use rrecover_lab::{Fault, Groups};
use std::ops::{Deref, DerefMut};

/// A cluster during one step of the week.
pub(super) struct Week<'a> {
    pub(super) cluster: &'a mut Rehearsal,
    pub(super) combination: Combination,
}

impl Week<'_> {
    /// Runs the binary with the operator's inventory.
    pub(super) fn types(&self, command: &str) -> Ran {
        run(self, command)
    }

    /// Runs a playbook, which has to be verified. Unless every host has the keys of the CAs, it may open the backup.
    pub(super) fn plays(&self, playbook: &str) -> Ran {
        let needs_key =
            self.combination.keys != Keys::OnAllHosts && !playbook.contains("--identity");
        let identity = if needs_key { " --identity backup.key" } else { "" };
        self.types(&format!("play {playbook}{identity} --yes")).exits(0).says("VERIFIED")
    }

    /// Takes a backup without binaries and images, which an earlier one has.
    pub(super) fn backs_up(&self) {
        self.types("backup create --tags etcd,control-plane").exits(0);
    }

    pub(super) fn control_planes(&self) -> Vec<String> {
        self.groups().kube_control_plane.clone()
    }

    /// The control planes, then the dedicated etcd hosts.
    pub(super) fn servers(&self) -> Vec<String> {
        let is_dedicated = self.combination.topology().has_dedicated_hosts();
        [self.control_planes(), if is_dedicated { self.members() } else { Vec::new() }].concat()
    }

    pub(super) fn lists_workers(&self) -> bool {
        self.combination.inventory != Inventory::WithoutWorkers
    }

    pub(super) fn address(&self, host: &str) -> String {
        self.host(host).unwrap().address.clone()
    }

    /// Runs a script on the first control plane, where `kubectl` is the administrator's.
    pub(super) async fn as_admin(&self, script: &str) -> String {
        let script = format!("set -e; export KUBECONFIG=/etc/kubernetes/admin.conf\n{script}");
        self.on(&self.control_planes()[0], &script).await
    }

    /// Boots a bare host, and adds it to these groups of the operator's inventory and of the lab.
    pub(super) async fn adds_host(&mut self, groups: &[&str]) -> String {
        let host = self.add().await.unwrap();
        let mut expected: Groups = self.groups().clone();
        for group in groups {
            match *group {
                "etcd" => expected.etcd.push(host.clone()),
                "kube_control_plane" => expected.kube_control_plane.push(host.clone()),
                _ => expected.kube_node.push(host.clone()),
            }
        }
        self.set_groups(expected).unwrap();
        let (groups, address) = (groups.join(" --group "), self.address(&host));
        self.types(&format!("inventory add {host} --group {groups} --set ansible_host={address}"))
            .exits(0);
        host
    }

    /// Cuts the power of a host that does not come back.
    pub(super) async fn loses(&mut self, host: &str) {
        self.kill(host).await.unwrap();
        self.forget(&[host]);
    }

    /// The hosts fail together, and come back bare with their names and addresses.
    pub(super) async fn reinstalls(&mut self, hosts: &[String]) {
        for host in hosts {
            self.kill(host).await.unwrap();
        }
        for host in hosts {
            self.inflict(host, Fault::Replace).await.unwrap();
        }
    }
}

impl Deref for Week<'_> {
    type Target = Rehearsal;

    fn deref(&self) -> &Rehearsal {
        self.cluster
    }
}

impl DerefMut for Week<'_> {
    fn deref_mut(&mut self) -> &mut Rehearsal {
        self.cluster
    }
}
