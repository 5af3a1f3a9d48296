//! Supports RKE2, which shares the strategy and plays of k3s but runs its control plane as static pods. These keep
//! running when the server's unit stops. The inventory is rke2-ansible's.

use super::conventions::{Conventions, Server};
use super::deployment::Deployment;

pub(super) const CONVENTIONS: Conventions = Conventions {
    name: "rke2",
    guide: "use the inventory of rke2-ansible, or one with a group `rke2_cluster` and its servers in the group \
            `rke2_servers`",
    title: "RKE2",
    group: Some("rke2_cluster"),
    etcd_group: "rke2_servers",
    variables: &[
        ("etcd_data_dir", "/var/lib/rancher/rke2/server/db/etcd"),
        ("etcd_env_file", "/var/lib/rancher/rke2/server/db/etcd/config"),
        ("etcd_cert_dir", "/var/lib/rancher/rke2/server/tls/etcd"),
        ("kube_cert_dir", "/var/lib/rancher/rke2/server/tls"),
        ("etcd_member_name", "{{ inventory_hostname }}"),
    ],
    mark: Some("/var/lib/rancher/rke2/server/db/etcd"),
    deployment: Some(Deployment::Embedded),
    server: Some(Server {
        unit: "rke2-server",
        command: "rke2 server",
        agents: "rke2_agents",
        errors: super::k3s::ERRORS,
    }),
    env_file: Some("/var/lib/rancher/rke2/server/db/etcd/config"),
    read_by: &[
        ("/etc/rancher/rke2", "rke2-server"),
        ("/etc/default/rke2-server", "rke2-server"),
        ("/etc/sysconfig/rke2-server", "rke2-server"),
    ],
    ..Conventions::DEFAULT
};
