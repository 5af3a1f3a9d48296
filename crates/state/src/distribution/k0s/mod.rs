//! Supports k0s, whose controllers start etcd and add and remove members. Members serve only local clients.

use super::conventions::{Conventions, Server};
use super::deployment::Deployment;
use super::strategy::{Advice, Manager, Strategy, Topic};
use crate::goal::Goal;

pub(super) const CONVENTIONS: Conventions = Conventions {
    name: "k0s",
    guide: "use k0sctl's `k0sctl.yaml` as the inventory, or one with a group `k0s` and its controllers in the group \
            `controller`",
    title: "k0s",
    group: Some("k0s"),
    etcd_group: "controller",
    variables: &[
        ("bin_dir", "/var/lib/k0s/bin"),
        ("etcd_data_dir", "/var/lib/k0s/etcd"),
        ("etcd_cert_dir", "/var/lib/k0s/pki/etcd"),
        ("etcd_client_url", "https://127.0.0.1:2379"),
        ("etcd_member_name", "{{ inventory_hostname }}"),
    ],
    mark: Some("/var/lib/k0s/pki/etcd"),
    deployment: Some(Deployment::Server),
    server: Some(Server {
        unit: "k0scontroller",
        command: "k0s controller",
        agents: "worker",
        errors: &[],
    }),
    env_file: Some("/etc/k0s/k0s.yaml"),
    restores_snapshots: true,
    ..Conventions::DEFAULT
};

pub(super) const STRATEGY: Strategy = Strategy {
    manager: Manager::Servers,
    installs_nodes: false,
    needs_restore_tool: false,
    unsupported,
    advice,
};

fn unsupported(goal: &Goal) -> Option<(&'static str, &'static str)> {
    Some(match goal {
        Goal::Recover | Goal::RollBack | Goal::Bootstrap | Goal::Renew { .. } | Goal::Remove(_) => {
            return None;
        }
        Goal::Approve => (
            "k0s signs its kubelets' certificates itself",
            "restart the controller or worker of a node that is not ready",
        ),
        Goal::ReplaceAuthority | Goal::RetireAuthority => {
            ("k0s manages its own CAs", "see the k0s documentation on replacing CAs")
        }
        Goal::Tidy => (
            "k0s starts its kubelets itself",
            "restart k0s on each worker in turn: the kubelet then stops pods that are unknown to the API server",
        ),
        _ => (
            "etcd is run by k0s, which adds an etcd member when a controller joins",
            "add the controller to the inventory, then run `rrecover play recover-control-plane`",
        ),
    })
}

fn advice(topic: Topic<'_>) -> Option<Advice> {
    Some(match topic {
        // `rrecover inventory` does not edit `k0sctl.yaml`.
        Topic::Removed { hosts, .. } => Advice::new(format!("take {hosts} out of the inventory")),
        Topic::ThirdMember => Advice::new("install a third controller"),
        _ => return None,
    })
}
