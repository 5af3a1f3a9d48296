//! The support matrix: how thoroughly each operation has been tested on each distribution.
//!
//! `make matrix` generates `caveats.tsv` and the table in `docs/distributions/README.md` from the strategies and from the
//! results of passing tests in `tests/results.tsv`.

#[cfg(test)]
mod tests;

use super::registry::Distribution;
use crate::goal::Goal;

/// A line for each cell of a goal that has not run on the real distribution: column, operation and warning.
const CAVEATS: &str = include_str!("caveats.tsv");

/// Where kubeadm's static pods run etcd. It selects a column, and decides nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EtcdPods {
    /// No host has such a pod.
    None,
    /// Only control planes have one.
    Stacked,
    /// A host that is no control plane has one.
    External,
}

impl Distribution {
    /// The warning for a plan whose goal has not run on this distribution itself; `None` if it has.
    pub fn caveat(self, pods: EtcdPods, goal: &Goal) -> Option<&'static str> {
        let cell = format!("{}\t{}\t", self.column(pods), operation(goal));
        CAVEATS.lines().find_map(|line| line.strip_prefix(&cell))
    }

    /// The name of its column, which is also the name of its page.
    fn column(self, pods: EtcdPods) -> &'static str {
        match self {
            Self::Kubespray if pods == EtcdPods::External => "kubeadm-external",
            Self::Kubespray if pods == EtcdPods::Stacked => "kubeadm",
            Self::OpenShift4 => "openshift4",
            _ => self.name(),
        }
    }
}

/// The name of a goal's row, which is the name of its playbook.
fn operation(goal: &Goal) -> &'static str {
    match goal {
        Goal::Recover => "recover-control-plane",
        Goal::Bootstrap => "bootstrap-from-backup",
        Goal::RollBack => "restore-cluster-state",
        Goal::Remove(removal) if removal.only_etcd => "remove-etcd",
        Goal::Remove(_) => "remove-node",
        Goal::Scale => "scale",
        Goal::AddControlPlane => "add-control-plane",
        Goal::GrowEtcd => "grow-etcd",
        Goal::Replace(removal) if removal.only_etcd => "replace-etcd",
        Goal::Replace(_) => "replace-control-plane",
        Goal::RepairPeerUrls => "repair-peer-urls",
        Goal::Move => "change-addresses",
        Goal::Follow => "sync-etcd-endpoints",
        Goal::Promote(_) => "promote-first-control-plane",
        Goal::RestartProxies => "restart-api-proxy",
        Goal::Renew { .. } => "recover-certificates",
        Goal::ReplaceAuthority => "replace-ca",
        Goal::RetireAuthority => "retire-ca",
        Goal::Approve => "approve-csrs",
        Goal::Tidy => "tidy-after-restore",
        Goal::CheckUpgrade => "check-upgrade",
    }
}
