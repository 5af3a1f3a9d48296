//! Adds what RKE2 has beyond k3s: static pods, and requirements of the host.

use crate::collector::{Answers, Asked};
use crate::server::ServerLayout;
use rrecover_state::distribution::{Deployment, Distribution};
use rrecover_state::layout::Installation;

pub(super) fn server(host: &Answers, unit: &str) -> Asked<ServerLayout> {
    let (found, settings) = super::k3s::locate(host, unit, "rke2")?;
    Ok(ServerLayout {
        kubectl: vec![format!("{}/bin/kubectl", found.root)],
        pods: &[
            "etcd",
            "kube-apiserver",
            "kube-controller-manager",
            "kube-scheduler",
            "cloud-controller-manager",
        ],
        kubelet_log: format!("{}/agent/logs/kubelet.log", found.root),
        encrypts: true,
        uses_selinux: settings.has(&["selinux"]),
        is_hardened: settings.has(&["profile"]),
        ..found
    })
}

#[expect(clippy::unnecessary_wraps, reason = "all distributions' readers have one type")]
pub(super) fn etcd(_: &Answers, etcd: &mut Installation) -> Asked<()> {
    etcd.is_pod_of_server = etcd.is(Deployment::Embedded)
        && Distribution::of_server(&etcd.unit) == Some(Distribution::Rke2);
    Ok(())
}
