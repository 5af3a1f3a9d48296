//! Supports RKE 1, which runs all components in Docker containers. RKE's `cluster.yml` is the inventory.
//!
//! A container's arguments matter only while etcd has no data, so a restored member keeps its container. New members
//! are left to RKE, which creates their containers and certificates.

use super::conventions::Shell;
use super::{Advice, Conventions, Deployment, Manager, Strategy, Topic};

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
    shell: Shell { etcd: Some(include_str!("etcd.sh")), ..Shell::NONE },
    ..Conventions::DEFAULT
};

pub(super) const STRATEGY: Strategy = Strategy {
    manager: Manager::Installer,
    installs_nodes: false,
    needs_restore_tool: true,
    unsupported: |_| None,
    advice,
};

fn advice(topic: Topic<'_>) -> Option<Advice> {
    Some(match topic {
        Topic::Removed { hosts, only_etcd: true } => Advice::new(format!(
            "take `etcd` out of the `role` of {hosts} in `cluster.yml`, then run `rke up`"
        )),
        Topic::Removed { hosts, only_etcd: false } => {
            Advice::new(format!("take {hosts} out of `cluster.yml`, then run `rke up`"))
        }
        // RKE does not add a host that it takes for a member. It asks its hosts for the members in their order, and
        // hangs on one that does not answer.
        Topic::Waiting { hosts } => Advice::new(format!(
            "take {hosts} out of `cluster.yml` (for a working control plane, only its `etcd` role), run `rke up`, \
             then add the replaced hosts back at the end of `nodes`, and run `rke up` again"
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
