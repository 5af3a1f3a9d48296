//! Supports RKE 1, which runs all components in Docker containers. RKE's `cluster.yml` is the inventory.
//!
//! A container's arguments matter only while etcd has no data, so a restored member keeps its container. New members
//! are left to RKE, which creates their containers and certificates.

use super::conventions::Conventions;
use super::deployment::Deployment;
use super::strategy::{Advice, Manager, Strategy, Topic};
use crate::goal::Goal;

pub(super) const CONVENTIONS: Conventions = Conventions {
    name: "rke1",
    guide: "use RKE's `cluster.yml` as the inventory: `-i cluster.yml`",
    title: "RKE",
    group: Some("rke"),
    node_groups: Some(["controlplane", "worker"]),
    variables: &[("etcd_cert_dir", "/etc/kubernetes/ssl")],
    mark: Some("/etc/kubernetes/ssl/kube-ca.pem"),
    deployment: Some(Deployment::Container),
    certificates: &["/etc/kubernetes/ssl/kube-"],
    ..Conventions::DEFAULT
};

pub(super) const STRATEGY: Strategy = Strategy {
    manager: Manager::Installer,
    installs_nodes: false,
    needs_restore_tool: true,
    unsupported,
    advice,
};

fn unsupported(goal: &Goal) -> Option<(&'static str, &'static str)> {
    Some(match goal {
        Goal::Recover
        | Goal::RollBack
        | Goal::Bootstrap
        | Goal::Renew { .. }
        | Goal::Remove(_)
        | Goal::RepairPeerUrls
        | Goal::CheckUpgrade => return None,
        Goal::Scale | Goal::AddControlPlane | Goal::GrowEtcd => (
            "RKE adds hosts itself",
            "add the host at the end of `nodes` in `cluster.yml`, then run `rke up` where `cluster.rkestate` is",
        ),
        Goal::Replace(_) | Goal::Move => (
            "RKE adds hosts itself, and knows each by its address",
            "run `rrecover play remove-node -e node=NAME`, and do what it says next; only then add the host again",
        ),
        Goal::Follow | Goal::RestartProxies => (
            "RKE puts the lists of members and API servers into the arguments of its containers",
            "correct `cluster.yml`, then run `rke up` where `cluster.rkestate` is",
        ),
        Goal::Promote(_) => (
            "RKE has no first control plane",
            "remove any control plane: `rrecover play remove-node -e node=NAME`",
        ),
        Goal::ReplaceAuthority | Goal::RetireAuthority => {
            ("RKE keeps its CAs in its state file", "run `rke cert rotate --rotate-ca`")
        }
        Goal::Approve => (
            "RKE issues its kubelets' certificates itself",
            "if they have expired, run `rrecover play recover-certificates`",
        ),
        Goal::Tidy => (
            "the Kubernetes API of RKE is not read",
            "run `docker restart kubelet` on each node: it then stops pods that are unknown to the API server",
        ),
    })
}

/// The state file may be lost, and a cluster that Rancher has created has none.
const STATE: &str = "never run it without `cluster.rkestate`, or it replaces the CA";

fn advice(topic: Topic<'_>) -> Option<Advice> {
    Some(match topic {
        Topic::Removed { hosts, only_etcd: true } => Advice::new(format!(
            "take `etcd` out of the `role` of {hosts} in `cluster.yml`, then run `rke up`; {STATE}"
        )),
        Topic::Removed { hosts, only_etcd: false } => {
            // RKE deletes a node without evicting its pods.
            Advice::new(format!(
                "run `kubectl drain`, take {hosts} out of `cluster.yml`, then run `rke up`; {STATE}"
            ))
        }
        // RKE does not add a host that it takes for a member. It asks its hosts for the members in their order, and
        // hangs on one that does not answer. It adds a second new member so soon that etcd refuses it.
        Topic::Waiting { hosts } => Advice::new(format!(
            "take {hosts} out of `cluster.yml` (for a working control plane, only its `etcd` role), run `rke up`, \
             then add the replaced hosts back at the end of `nodes` one at a time, each followed by `rke up`; {STATE}"
        )),
        Topic::AddMember => Advice::new("run `rke up` to add the member and its etcd container"),
        Topic::ThirdMember => {
            Advice::new("give a third host the role `etcd` in `cluster.yml`, then run `rke up`")
        }
        Topic::LostCaKey { .. } => Advice {
            what: "or have RKE issue new certificates with the state file's CA key".to_owned(),
            command: "rke cert rotate --config cluster.yml".to_owned(),
        },
        _ => return None,
    })
}
