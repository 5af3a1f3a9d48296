//! Supports MicroShift, where each host is a separate cluster and the MicroShift service starts and configures etcd.
//!
//! etcd is reached at `localhost`, which works in every release: up to 4.20, etcd has no other address.

use super::conventions::{Conventions, Server};
use super::deployment::Deployment;
use super::kubespray;
use super::strategy::Strategy;

pub(super) const CONVENTIONS: Conventions = Conventions {
    name: "microshift",
    guide: "use an inventory with only this host in a group `microshift`",
    title: "MicroShift",
    group: Some("microshift"),
    etcd_group: "microshift",
    single_host: true,
    variables: &[
        ("etcd_data_dir", "/var/lib/microshift/etcd"),
        ("etcd_env_file", "/var/lib/microshift/etcd/config"),
        ("etcd_cert_dir", "/var/lib/microshift/certs/etcd-signer"),
        ("kube_cert_dir", "/var/lib/microshift/certs"),
        ("etcd_client_url", "https://localhost:2379"),
        ("etcd_member_name", "{{ inventory_hostname }}"),
    ],
    mark: Some("/etc/microshift"),
    deployment: Some(Deployment::Server),
    server: Some(Server {
        unit: "microshift",
        command: "microshift run",
        agents: "worker",
        errors: &[],
    }),
    env_file: Some("/var/lib/microshift/etcd/config"),
    ..Conventions::DEFAULT
};

/// Its one member is restored with etcd's tools, like any other.
pub(super) const STRATEGY: Strategy = kubespray::STRATEGY;
