//! Sets up the address at which the nodes of a packaged lab reach the API.

use super::super::balancer;
use super::{REGISTRY, run};
use crate::container::{BALANCER_NAME, here_document};
use crate::network::Subnet;
use crate::state::{Host, Role};
use crate::{Endpoint, Lab, LabError, cache, server};
use futures_util::future::try_join_all;
use std::path::PathBuf;

/// The port of an HAProxy on a control plane, whose API server has 6443.
const COLOCATED_PORT: u16 = 8443;
const KEEPALIVED: &str = include_str!("../../scripts/kube/packaged/keepalived.sh");
const KUBE_VIP_MANIFEST: &str = include_str!("../../scripts/kube/packaged/kube-vip/pod.yml");
const KUBE_VIP_BUILD: &str = include_str!("../../scripts/kube/packaged/kube-vip/build.sh");
const KUBE_VIP_SOURCE: [(&str, &str); 3] = [
    ("main.go", include_str!("../../scripts/kube/packaged/kube-vip/main.go")),
    ("lease.go", include_str!("../../scripts/kube/packaged/kube-vip/lease.go")),
    ("address.go", include_str!("../../scripts/kube/packaged/kube-vip/address.go")),
];

/// The shared endpoint as `HOST:PORT`, if the lab is packaged and has one.
pub(in super::super) fn shared(lab: &Lab) -> Result<Option<String>, LabError> {
    Ok(match lab.state.spec.endpoint() {
        Endpoint::None => None,
        Endpoint::Keepalived => Some(format!("{}:{COLOCATED_PORT}", virtual_address(lab)?)),
        Endpoint::LoadBalancer => Some(format!("{BALANCER_NAME}:6443")),
        Endpoint::KubeVip => Some(format!("{}:6443", virtual_address(lab)?)),
    })
}

fn virtual_address(lab: &Lab) -> Result<String, LabError> {
    Ok(Subnet::parse(&lab.state.subnet, false)?.balancer())
}

/// Starts what `kubeadm init` needs of the endpoint.
pub(in super::super) async fn before_init(lab: &Lab) -> Result<(), LabError> {
    let (spec, address) = (&lab.state.spec, virtual_address(lab)?);
    let install = async |host: &Host| {
        let script = match (spec.endpoint(), host.role) {
            (Endpoint::Keepalived, Role::ControlPlane) => format!(
                "{}address={address} port={COLOCATED_PORT} number={}\n{KEEPALIVED}",
                haproxy(lab, COLOCATED_PORT),
                host.number
            ),
            (Endpoint::LoadBalancer, Role::Balancer) => haproxy(lab, 6443),
            // `admin.conf` has no rights until kubeadm has reached the API at the endpoint.
            (Endpoint::KubeVip, Role::ControlPlane) if host.number == 1 => {
                kube_vip(&address, "super-admin.conf")
            }
            _ => return Ok(()),
        };
        run(spec, host, &script).await.map(drop)
    };
    try_join_all(lab.hosts().iter().map(install)).await.map(drop)
}

/// Starts what needs the kubeconfig of a control plane, on those that have joined.
pub(in super::super) async fn after_joins(lab: &Lab, joined: &[&Host]) -> Result<(), LabError> {
    let spec = &lab.state.spec;
    if spec.endpoint() == Endpoint::KubeVip {
        let script = kube_vip(&virtual_address(lab)?, "admin.conf");
        try_join_all(joined.iter().map(|host| run(spec, host, &script))).await?;
    }
    Ok(())
}

/// The script that installs HAProxy in front of all API servers.
fn haproxy(lab: &Lab, port: u16) -> String {
    format!(
        "DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends haproxy </dev/null\n\
         {}systemctl restart haproxy\n",
        here_document("/etc/haproxy/haproxy.cfg", &balancer::configuration(lab.hosts(), port))
    )
}

/// The script that writes the static pod of the stand-in for kube-vip.
fn kube_vip(address: &str, kubeconfig: &str) -> String {
    let manifest = KUBE_VIP_MANIFEST
        .replace("REGISTRY", REGISTRY)
        .replace("ADDRESS", address)
        .replace("KUBECONFIG", kubeconfig);
    here_document("/etc/kubernetes/manifests/kube-vip.yaml", &manifest)
}

/// Returns the directory with the binary of the stand-in for kube-vip, which is built the first time.
pub(super) async fn need_kube_vip() -> Result<PathBuf, LabError> {
    let key = cache::key(&[&KUBE_VIP_SOURCE.map(|(_, text)| text).concat(), KUBE_VIP_BUILD]);
    cache::filled(&format!("kube-vip-stand-in-{key}"), async |out| {
        tracing::info!("building the stand-in for kube-vip");
        let work = cache::workbench()?;
        for (name, text) in KUBE_VIP_SOURCE {
            let path = work.path().join(name);
            std::fs::write(&path, text).map_err(LabError::file("write", &path))?;
        }
        server::compile(KUBE_VIP_BUILD, &[], work.path(), out).await
    })
    .await
}
