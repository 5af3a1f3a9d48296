//! Bootstraps the cluster on prepared hosts: `kubeadm init` on the first, then `kubeadm join` on the others.

use super::config::{Cluster, Layout};
use super::packaged;
use crate::container::{self, here_document, script};
use crate::install_etcd::events_servers;
use crate::process::Process;
use crate::state::{Host, Role};
use crate::{Kubernetes, Lab, LabError, Spec, programs};
use futures_util::future::{try_join, try_join_all};
use rrecover_base::redact::Secret;
use std::time::Duration;

const FINISH: &str = include_str!("../scripts/kube/finish-node.sh");
/// Half a minute on an idle machine; several hosts share its processors.
const KUBEADM: Duration = Duration::from_secs(480);

/// Makes the cluster and waits until every node is ready and every API server answers.
pub(crate) async fn boot(lab: &Lab, kubernetes: &Kubernetes) -> Result<(), LabError> {
    let spec = &lab.state.spec;
    let etcd = if spec.is_packaged() {
        packaged::repository::etcd_tag(&programs::need(spec.etcd_version).await?).await?
    } else {
        spec.etcd_version.number().to_owned()
    };
    let cluster = Cluster {
        kubernetes,
        layout: Layout::of(spec),
        runtime: spec.runtime,
        ipv6: spec.ipv6,
        plain: spec.flavour.is_plain_kubeadm(),
        packaged: spec.is_packaged(),
        shared_endpoint: packaged::endpoint::shared(lab)?,
        release: &spec.release(),
        hosts: lab.hosts(),
        etcd: &etcd,
        token: token()?,
        certificate_key: Secret::new(random::<32>()?),
        events: events_servers(spec, lab.hosts()),
    };
    let control_plane = cluster.of_role(Role::ControlPlane);
    let workers = cluster.of_role(Role::Worker);
    let Some((first, others)) = control_plane.split_first() else { return Ok(()) };
    tracing::info!("creating a cluster of {} nodes", control_plane.len() + workers.len());
    if spec.is_packaged() {
        try_join(packaged::etcd::start(lab, first), packaged::endpoint::before_init(lab)).await?;
    }
    let configuration = here_document("/etc/kubernetes/kubeadm-config.yaml", &cluster.init(first)?);
    let upload = if spec.is_packaged() && others.is_empty() { "" } else { "--upload-certs" };
    let init = format!(
        "kubeadm init --config /etc/kubernetes/kubeadm-config.yaml --skip-phases=addon {} {upload}",
        preflight(spec)
    );
    run_kubeadm(spec, &cluster, first, &configuration, &init).await?;
    if cluster.layout == Layout::Kubeadm {
        lab.save_etcd_client(&first.name).await?;
    }
    let join_control_plane = async {
        if kubernetes.stacked_etcd {
            // One new member of etcd at a time.
            for host in others {
                join(spec, &cluster, host).await?;
            }
            return Ok(());
        }
        try_join_all(others.iter().map(|host| join(spec, &cluster, host))).await.map(drop)
    };
    let join_workers = try_join_all(workers.iter().map(|host| join(spec, &cluster, host)));
    try_join(join_control_plane, join_workers).await?;
    if spec.is_packaged() {
        packaged::endpoint::after_joins(lab, others).await?;
        packaged::authorities::place(lab).await?;
    }
    let nodes: Vec<&str> =
        control_plane.iter().chain(&workers).map(|host| host.name.as_str()).collect();
    lab.wait_ready(&nodes).await?;
    // kubeadm does not wait for the API server of a control plane that joins.
    lab.wait_api_servers(&control_plane).await
}

async fn join(spec: &Spec, cluster: &Cluster<'_>, host: &Host) -> Result<(), LabError> {
    let (file, also) = match host.role {
        Role::ControlPlane => {
            let kept = "/etc/kubernetes/kubeadm-config.yaml";
            ("kubeadm-controlplane.yaml", here_document(kept, &cluster.init(host)?))
        }
        _ => ("kubeadm-client.conf", String::new()),
    };
    let path = format!("/etc/kubernetes/{file}");
    let files = also + &here_document(&path, &cluster.join(host)?);
    let command = format!("kubeadm join --config {path} {}", preflight(spec));
    run_kubeadm(spec, cluster, host, &files, &command).await
}

/// kubeadm's option for its preflight phase. That phase pulls the images, but a container fails its checks of the machine.
fn preflight(spec: &Spec) -> &'static str {
    if spec.is_packaged() { "--ignore-preflight-errors=all" } else { "--skip-phases=preflight" }
}

/// Writes files that hold secrets, runs kubeadm and points the host at the API server it is to use.
async fn run_kubeadm(
    spec: &Spec,
    cluster: &Cluster<'_>,
    host: &Host,
    files: &str,
    command: &str,
) -> Result<(), LabError> {
    tracing::info!("running kubeadm on {}", host.name);
    let server = cluster.server(host.role);
    let input =
        format!("set -eu\numask 077\n{files}\numask 022\n{command}\nSERVER={server}\n{FINISH}");
    Process::docker()
        .args(["exec", "--interactive", &container::container(&spec.name, &host.name), "sh", "-s"])
        .input(input)
        .deadline(KUBEADM)
        .output()
        .await?;
    script(&spec.name, &host.name, "systemctl is-active --quiet kubelet").output().await.map(drop)
}

/// A bootstrap token, `abcdef.0123456789abcdef`.
fn token() -> Result<Secret, LabError> {
    Ok(Secret::new(format!("{}.{}", random::<3>()?, random::<8>()?)))
}

/// So many random bytes, in hexadecimal.
fn random<const N: usize>() -> Result<String, LabError> {
    let mut bytes = [0_u8; N];
    getrandom::fill(&mut bytes)
        .map_err(|error| LabError::invalid(format!("cannot get random bytes: {error}")))?;
    Ok(hex::encode(bytes))
}
