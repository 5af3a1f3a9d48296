//! Installs haproxy on a dedicated host in front of the API servers.

use super::Artefacts;
use crate::LabError;
use crate::container::{container, here_document};
use crate::process::Process;
use crate::state::{Host, Role};

const UNIT: &str = include_str!("../scripts/kube/haproxy.service");

/// Puts haproxy on a host and starts it with these settings.
pub(crate) async fn install(
    lab: &str,
    host: &Host,
    configuration: &str,
    artefacts: &Artefacts,
) -> Result<(), LabError> {
    let name = container(lab, &host.name);
    let copy = Process::docker().args(["cp", "-", &format!("{name}:/")]);
    copy.input_file(artefacts.balancer()).output().await?;
    let files = here_document("/etc/haproxy/haproxy.cfg", configuration)
        + &here_document("/etc/systemd/system/haproxy.service", UNIT);
    let user = "useradd --system --home-dir /var/lib/haproxy --shell /usr/sbin/nologin haproxy";
    let start = "systemctl daemon-reload\nsystemctl --quiet enable --now haproxy\n";
    let write = Process::docker().args(["exec", "--interactive", &name, "sh", "-s"]);
    write.input(format!("set -eu\n{user}\n{files}{start}")).output().await.map(drop)
}

/// `/etc/haproxy/haproxy.cfg` for an haproxy that listens on `port`.
pub(super) fn configuration(hosts: &[Host], port: u16) -> String {
    let servers = hosts
        .iter()
        .filter(|host| host.role == Role::ControlPlane)
        .map(|host| format!("    server {} {}:6443 check\n", host.name, host.in_url()))
        .collect::<Vec<_>>()
        .concat();
    format!(
        "global\n    log stdout format raw local0 notice\n    user haproxy\n    group haproxy\n\n\
         defaults\n    mode tcp\n    log global\n    timeout connect 2s\n    timeout client 10m\n    \
           timeout server 10m\n    timeout check 2s\n\n\
         frontend kube_apiserver\n    bind *:{port}\n    default_backend kube_apiserver\n\n\
         backend kube_apiserver\n    balance roundrobin\n    option httpchk GET /readyz\n    \
           http-check expect status 200\n    \
           default-server check-ssl verify none inter 2s fall 2 rise 2\n{servers}"
    )
}
