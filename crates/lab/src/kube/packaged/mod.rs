//! Installs hosts as kubeadm's documentation does: from packages, with images from a registry.
//!
//! ```text
//!  every host: apt ──► /media/lab/packages       the lab's [`repository`], mounted read-only
//!  every node: containerd ──► bastion:5000       Debian's registry, which serves /media/lab/registry
//! ```
//!
//! The lab's [`Choices`](crate::Choices) select its [`etcd`], its [`endpoint`], and where the keys of its
//! [`authorities`] are.

pub(super) mod authorities;
pub(super) mod endpoint;
pub(crate) mod etcd;
pub(super) mod repository;

use super::config;
use crate::container::{BALANCER_NAME, container, here_document};
use crate::process::Process;
use crate::state::{Host, Role};
use crate::{Access, LabError, Spec, Topology};
use std::time::Duration;

/// The bastion's second name.
pub(crate) const REGISTRY_NAME: &str = "registry.lab.test";
/// kubeadm's `imageRepository`.
pub(super) const REGISTRY: &str = "registry.lab.test:5000";
/// Where hosts see the [`repository`].
pub(crate) const MOUNT: &str = "/media/lab";

const PREPARE: &str = include_str!("../../scripts/kube/packaged/prepare.sh");
const REGISTRY_SERVICE: &str = include_str!("../../scripts/kube/packaged/registry.sh");
const PROXY_SERVICE: &str = include_str!("../../scripts/kube/packaged/proxy.sh");
const BASTION_ONLY: &str = include_str!("../../scripts/kube/packaged/bastion-only.sh");
const NODE: &str = include_str!("../../scripts/kube/packaged/node.sh");
const KUBELET_PROXY: &str = include_str!("../../scripts/kube/packaged/kubelet-proxy.sh");
/// 400 MB go onto a disk that many hosts share.
const INSTALL: Duration = Duration::from_secs(600);

/// Returns the script that gives a new host the apt source and its rules of access, and the bastion its services. It
/// prints nothing on standard output, and is empty for other flavours.
pub(crate) fn prepare(spec: &Spec, host: &Host) -> String {
    if !spec.is_packaged() {
        return String::new();
    }
    let own = match (host.role, spec.choices.access) {
        (Role::Bastion, Access::Proxy) => [REGISTRY_SERVICE, PROXY_SERVICE].concat(),
        (Role::Bastion, _) => REGISTRY_SERVICE.to_owned(),
        (_, Access::Bastion) => BASTION_ONLY.to_owned(),
        _ => String::new(),
    };
    format!("(\nmount={MOUNT}\n{PREPARE}{own}) >&2\n")
}

/// Installs containerd, the kubelet and kubeadm if the host is to run pods, and starts containerd.
pub(super) async fn install(spec: &Spec, host: &Host) -> Result<(), LabError> {
    let runs_etcd_pod = host.member && spec.choices.topology == Topology::Pods;
    if !host.role.is_node() && !runs_etcd_pod {
        return Ok(());
    }
    let mut input = format!("version={} registry={REGISTRY}\n{NODE}", spec.release().version);
    if host.role.is_node() {
        let network = config::pod_network_template(false).replace("{{.PodCIDR}}", "10.233.64.0/24");
        input += &here_document("/etc/cni/net.d/10-pods.conflist", &network);
    }
    if spec.choices.access == Access::Proxy {
        input += &format!("address={} balancer={BALANCER_NAME}\n{KUBELET_PROXY}", host.address);
    }
    input += &here_document("/etc/containerd/config.toml", &config::containerd(spec));
    run(spec, host, &(input + "systemctl restart containerd\n")).await.map(drop)
}

/// Runs a script, which may have secrets, until its first error, and returns its output.
pub(crate) async fn run(spec: &Spec, host: &Host, script: &str) -> Result<String, LabError> {
    let shell = ["exec", "--interactive", &container(&spec.name, &host.name), "sh", "-eus"];
    Process::docker().args(shell).input(script).deadline(INSTALL).output().await
}
