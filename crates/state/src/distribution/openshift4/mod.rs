//! Supports OpenShift 4, where the etcd operator runs etcd as static pods and manages the members. OpenShift's own
//! scripts take and restore backups.

use super::conventions::Conventions;
use super::strategy::{Advice, Manager, Strategy, Topic};
use crate::goal::Goal;

/// Its name, by which the probe reports its hosts.
pub const NAME: &str = "ocp4";

pub(super) const CONVENTIONS: Conventions = Conventions {
    name: NAME,
    guide: "OpenShift's etcd operator adds members itself, as soon as their hosts are back or replaced: see \
            `oc get clusteroperator etcd`",
    title: "OpenShift",
    mark: Some("/etc/kubernetes/static-pod-resources"),
    bootstrappers: &["system:serviceaccount:openshift-machine-config-operator:node-bootstrapper"],
    ..Conventions::DEFAULT
};

pub(super) const STRATEGY: Strategy = Strategy {
    manager: Manager::Operator,
    installs_nodes: false,
    needs_restore_tool: false,
    unsupported,
    advice,
};

fn unsupported(goal: &Goal) -> Option<(&'static str, &'static str)> {
    Some(match goal {
        Goal::Promote(_) => (
            "OpenShift has no first control plane",
            "remove any control plane: `rrecover play remove-node -e node=NAME`",
        ),
        Goal::Follow | Goal::RestartProxies => (
            "OpenShift's operators update the lists of members and API servers",
            "check whether the operators are done: `oc get clusteroperators`",
        ),
        Goal::ReplaceAuthority | Goal::RetireAuthority => (
            "OpenShift's operators manage their own CAs",
            "see OpenShift's documentation on replacing each CA",
        ),
        Goal::Move => (
            "OpenShift control planes keep their addresses",
            "replace each control plane in turn: `rrecover play remove-node -e node=NAME`, then add a new machine",
        ),
        _ => return None,
    })
}

fn advice(topic: Topic<'_>) -> Option<Advice> {
    Some(match topic {
        Topic::Restore { host, from_backup } => Advice::new(format!(
            "run OpenShift's {}-restore.sh on {host}: the etcd operator adds the other members",
            if from_backup { "cluster" } else { "quorum" }
        )),
        Topic::NoUndo => Advice::new(
            "OpenShift's scripts restored etcd, and an undo needs the earlier static pod resources, which were \
             not saved",
        ),
        _ => return None,
    })
}
