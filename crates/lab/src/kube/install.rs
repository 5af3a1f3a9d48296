//! Installs the binaries, units, configuration and images of Kubernetes on a host, and starts only
//! its container runtime.

use super::config::{
    Layout, kubelet_configuration, kubelet_environment, nginx, pod_network_template,
};
use super::{Artefacts, balancer, packaged, runtime};
use crate::container::{container, here_document, script};
use crate::process::Process;
use crate::state::{Host, Role};
use crate::{Kubernetes, LabError, Runtime, Spec};
use std::path::PathBuf;
use std::time::Duration;

const KUBESPRAY_UNIT: &str = include_str!("../scripts/kube/kubelet-kubespray.service");
pub(super) const KUBEADM_UNIT: &str = include_str!("../scripts/kube/kubelet-kubeadm.service");
pub(super) const KUBEADM_DROP_IN: &str = include_str!("../scripts/kube/10-kubeadm.conf");
const NGINX_MANIFEST: &str = include_str!("../scripts/kube/nginx-proxy.yml");
/// 300 MB go onto a disk that many hosts share.
const COPY: Duration = Duration::from_secs(600);

/// Installs what the host's role needs. A spare host is left as it is.
pub(crate) async fn install(
    spec: &Spec,
    kubernetes: &Kubernetes,
    host: &Host,
    hosts: &[Host],
    artefacts: &Artefacts,
) -> Result<(), LabError> {
    match host.role {
        _ if spec.is_packaged() => packaged::install(spec, host).await,
        Role::ControlPlane | Role::Worker => {
            install_node(spec, kubernetes, host, hosts, artefacts).await
        }
        Role::Balancer => {
            let configuration = balancer::configuration(hosts, 6443);
            balancer::install(&spec.name, host, &configuration, artefacts).await
        }
        Role::Bastion | Role::Member | Role::Spare => Ok(()),
    }
}

async fn install_node(
    spec: &Spec,
    kubernetes: &Kubernetes,
    host: &Host,
    hosts: &[Host],
    artefacts: &Artefacts,
) -> Result<(), LabError> {
    let name = container(&spec.name, &host.name);
    let copy = Process::docker().args(["cp", "-", &format!("{name}:/")]);
    copy.input_file(artefacts.host()).deadline(COPY).output().await?;
    let layout = Layout::of(spec);
    let input = files(spec, kubernetes, host, hosts)?
        .into_iter()
        .map(|(path, text)| here_document(&path, &text))
        .chain(["systemctl daemon-reload\nsystemctl --quiet enable kubelet\n".to_owned()])
        .collect::<String>();
    let write = Process::docker().args(["exec", "--interactive", &name, "sh", "-s"]);
    write.input(format!("set -eu\n{}\n{input}", layout.prepare())).output().await?;
    runtime::start(spec, host).await?;
    for image in images(kubernetes, host.role) {
        load_images(&spec.name, spec.runtime, host, artefacts.image(image)).await?;
    }
    let running = format!("systemctl is-active --quiet {}", spec.runtime.unit());
    script(&spec.name, &host.name, &running).output().await.map(drop)
}

/// Loads an archive of images into the container runtime of a host.
pub(crate) async fn load_images(
    lab: &str,
    runtime: Runtime,
    host: &Host,
    archive: PathBuf,
) -> Result<(), LabError> {
    let name = container(lab, &host.name);
    let load = ["exec", "--interactive", &name, "sh", "-c", runtime.load()];
    Process::docker().args(load).input_file(archive).deadline(COPY).output().await.map(drop)
}

fn files(
    spec: &Spec,
    kubernetes: &Kubernetes,
    host: &Host,
    hosts: &[Host],
) -> Result<Vec<(String, String)>, LabError> {
    let (layout, release) = (Layout::of(spec), &spec.release());
    let unit = "/etc/systemd/system/kubelet.service";
    let needing = |text: &str| text.replace("containerd.service", spec.runtime.unit());
    let mut files = match layout {
        Layout::Kubespray => vec![
            (unit.to_owned(), needing(KUBESPRAY_UNIT)),
            (
                "/etc/kubernetes/kubelet.env".to_owned(),
                kubelet_environment(host, release, spec.runtime),
            ),
            (
                "/etc/kubernetes/kubelet-config.yaml".to_owned(),
                kubelet_configuration(layout, release, spec.runtime)?,
            ),
        ],
        Layout::Kubeadm => vec![
            (unit.to_owned(), needing(KUBEADM_UNIT)),
            (format!("{unit}.d/10-kubeadm.conf"), KUBEADM_DROP_IN.to_owned()),
        ],
    };
    if spec.ipv6 && spec.runtime == Runtime::Containerd {
        let path = "/etc/containerd/pod-network.conflist";
        files.push((path.to_owned(), pod_network_template(true)));
    }
    if host.role == Role::Worker && !kubernetes.haproxy && !spec.flavour.is_plain_kubeadm() {
        files.push(("/etc/nginx/nginx.conf".to_owned(), nginx(hosts)));
        let manifest = "/etc/kubernetes/manifests/nginx-proxy.yml";
        files.push((manifest.to_owned(), NGINX_MANIFEST.to_owned()));
    }
    Ok(files)
}

fn images(kubernetes: &Kubernetes, role: Role) -> Vec<&'static str> {
    let mut images = vec!["pause", "busybox"];
    if role == Role::ControlPlane {
        images.push("control-plane");
        if kubernetes.stacked_etcd {
            images.push("etcd");
        }
    } else if !kubernetes.haproxy {
        images.push("nginx");
    }
    images
}
