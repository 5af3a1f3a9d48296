//! Installs hosts as kubeadm's documentation does: from packages, with images from a registry.
//!
//! ```text
//!  every host: apt ──► /media/lab/packages       the lab's [`repository`], mounted read-only
//!  every node: containerd ──► bastion:5000       Debian's registry, which serves /media/lab/registry
//!  several control planes: keepalived holds a virtual address, and HAProxy listens on its port 8443
//! ```

pub(super) mod repository;

use super::{balancer, config};
use crate::container::{container, here_document};
use crate::network::Subnet;
use crate::process::Process;
use crate::state::{Host, Role};
use crate::{LabError, Spec};
use std::time::Duration;

/// The bastion's second name.
pub(crate) const REGISTRY_NAME: &str = "registry.lab.test";
/// kubeadm's `imageRepository`.
pub(super) const REGISTRY: &str = "registry.lab.test:5000";
/// Where hosts see the [`repository`].
pub(crate) const MOUNT: &str = "/media/lab";
/// HAProxy's port: the API server on the same host has 6443.
pub(super) const BALANCER_PORT: u16 = 8443;

const PREPARE: &str = include_str!("../../scripts/kube/packaged/prepare.sh");
const REGISTRY_SERVICE: &str = include_str!("../../scripts/kube/packaged/registry.sh");
const NODE: &str = include_str!("../../scripts/kube/packaged/node.sh");
const ENDPOINT: &str = include_str!("../../scripts/kube/packaged/endpoint.sh");
/// 400 MB go onto a disk that many hosts share.
const INSTALL: Duration = Duration::from_secs(600);

/// Returns the script that gives a new host the apt source, and the bastion its registry. It prints nothing on
/// standard output, and is empty for other flavours.
pub(crate) fn prepare(spec: &Spec, host: &Host) -> String {
    if !spec.packaged {
        return String::new();
    }
    let registry = if host.role == Role::Bastion { REGISTRY_SERVICE } else { "" };
    format!("(\nmount={MOUNT}\n{PREPARE}{registry}) >&2\n")
}

/// The address that keepalived holds, in a packaged lab with several control planes.
pub(super) fn virtual_address(spec: &Spec, subnet: &Subnet) -> Option<String> {
    let has_several = spec.kubernetes.as_ref().is_some_and(|one| one.control_plane > 1);
    (spec.packaged && has_several).then(|| subnet.balancer())
}

/// Installs the packages of a node, and starts containerd.
pub(super) async fn install_node(spec: &Spec, host: &Host) -> Result<(), LabError> {
    let network = config::pod_network_template(false).replace("{{.PodCIDR}}", "10.233.64.0/24");
    let input = [
        format!("version={} registry={REGISTRY}\n{NODE}", spec.release().version),
        here_document("/etc/cni/net.d/10-pods.conflist", &network),
        here_document("/etc/containerd/config.toml", &config::containerd(spec)),
        "systemctl restart containerd\n".to_owned(),
    ];
    run(spec, host, input.concat()).await
}

/// Installs and starts keepalived and HAProxy on a control plane.
pub(super) async fn install_endpoint(
    spec: &Spec,
    host: &Host,
    hosts: &[Host],
    address: &str,
) -> Result<(), LabError> {
    let input = [
        format!("address={address} port={BALANCER_PORT} number={}\n{ENDPOINT}", host.number),
        here_document("/etc/haproxy/haproxy.cfg", &balancer::configuration(hosts, BALANCER_PORT)),
        "systemctl restart haproxy keepalived\n".to_owned(),
    ];
    run(spec, host, input.concat()).await
}

async fn run(spec: &Spec, host: &Host, script: String) -> Result<(), LabError> {
    let shell = ["exec", "--interactive", &container(&spec.name, &host.name), "sh", "-s"];
    Process::docker().args(shell).input(script).deadline(INSTALL).output().await.map(drop)
}
