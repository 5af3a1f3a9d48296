//! Supports k3s, whose servers embed etcd and keep one member per server node. The inventory is k3s-ansible's.
//!
//! After quorum is lost, k3s resets one server, and the others join it when they start without data. Each server thus
//! keeps its member name and its certificates.

use super::conventions::{Conventions, Server};
use super::deployment::Deployment;
use super::strategy::{Advice, Manager, Strategy, Topic};
use crate::goal::Goal;

pub(super) const CONVENTIONS: Conventions = Conventions {
    name: "k3s",
    guide: "use the inventory of k3s-ansible, or one with a group `k3s_cluster` and its servers in the group `server`",
    title: "k3s",
    group: Some("k3s_cluster"),
    etcd_group: "server",
    variables: &[
        (
            "etcd_data_dir",
            "{{ k3s_server_location | default('/var/lib/rancher/k3s') }}/server/db/etcd",
        ),
        (
            "etcd_env_file",
            "{{ k3s_server_location | default('/var/lib/rancher/k3s') }}/server/db/etcd/config",
        ),
        (
            "etcd_cert_dir",
            "{{ k3s_server_location | default('/var/lib/rancher/k3s') }}/server/tls/etcd",
        ),
        ("kube_cert_dir", "{{ k3s_server_location | default('/var/lib/rancher/k3s') }}/server/tls"),
        ("etcd_member_name", "{{ inventory_hostname }}"),
    ],
    mark: Some("/var/lib/rancher/k3s/server/db/etcd"),
    deployment: Some(Deployment::Embedded),
    server: Some(Server { unit: "k3s", command: "k3s server", agents: "agent", errors: ERRORS }),
    env_file: Some("/var/lib/rancher/k3s/server/db/etcd/config"),
    read_by: &[("/etc/rancher/k3s", "k3s")],
    is_salvageable: true,
    ..Conventions::DEFAULT
};

/// The errors of the code that k3s and RKE2 share.
#[rustfmt::skip]
pub(super) const ERRORS: &[(&str, &str)] = &[
    ("encrypted with different token", TOKEN),
    ("failed to normalize", TOKEN),
    ("newer than datastore", "move the files that the error lists aside on WHO: the server then takes them from the datastore"),
    ("critical configuration value mismatch", "give WHO the same network and encryption settings as the other servers"),
    ("not a member of the etcd cluster", "give WHO the address that the error lists under `Found` back, also in `node-ip`"),
    ("remove the cluster-reset flag", "remove `cluster-reset` from the server's unit and configuration on WHO"),
    ("node password rejected", PASSWORD),
    ("node password not set", PASSWORD),
    ("value for \"k3s-node-password", PASSWORD),
    ("failed to find memory cgroup", "add `cgroup_memory=1 cgroup_enable=memory` to the kernel's command line on WHO, and reboot"),
];
const PASSWORD: &str = "restore /etc/rancher/node/password on WHO; or remove it, and delete the node's Secret `NAME.node-password.*` in kube-system";
const TOKEN: &str = "correct the token in the server's configuration on WHO: `server/token` in its data directory has the cluster's";

/// RKE2 uses this strategy, too.
pub(super) const STRATEGY: Strategy = Strategy {
    manager: Manager::Servers,
    installs_nodes: false,
    needs_restore_tool: true,
    unsupported,
    advice,
};

fn unsupported(goal: &Goal) -> Option<(&'static str, &'static str)> {
    Some(match goal {
        Goal::Recover | Goal::RollBack | Goal::Bootstrap | Goal::Renew { .. } | Goal::Remove(_) => {
            return None;
        }
        Goal::Approve => (
            "k3s and RKE2 sign their kubelets' certificates themselves",
            "restart the server or agent of a node that is not ready",
        ),
        Goal::ReplaceAuthority | Goal::RetireAuthority => (
            "k3s and RKE2 manage their own CAs",
            "on k3s, see `k3s certificate rotate-ca`; on RKE2, `rke2 certificate rotate-ca`",
        ),
        Goal::Tidy => (
            "the kubelets of k3s and RKE2 are part of their servers and agents",
            "restart each server or agent in turn: the kubelet then stops pods that are unknown to the API server",
        ),
        _ => (
            "etcd is run by k3s or RKE2, which adds an etcd member when a server joins",
            "add the server to the inventory, then run `rrecover play recover-control-plane`",
        ),
    })
}

fn advice(topic: Topic<'_>) -> Option<Advice> {
    Some(Advice::new(match topic {
        Topic::ThirdMember => "install a third server",
        _ => return None,
    }))
}
