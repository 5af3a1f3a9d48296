//! Sets up the external etcd of a packaged lab: kubeadm's static pods under standalone kubelets, or units as an operator
//! writes them.
//!
//! The first member creates the CA. Every member gets its key to sign its own certificates, and keeps it until
//! [`authorities::place`](super::authorities::place) runs.

use super::super::config::render;
use super::super::release::Release;
use super::authorities::{archive, etcd_directory, unpack};
use super::{repository, run};
use crate::container::{container, here_document};
use crate::process::Process;
use crate::state::Host;
use crate::{Lab, LabError, Spec, programs};
use futures_util::future::try_join_all;
use serde_json::json;
use std::path::Path;

const POD: &str = include_str!("../../scripts/kube/packaged/etcd-pod.sh");
const UNIT: &str = include_str!("../../scripts/kube/packaged/etcd-unit.sh");
const KUBEADM: &str = include_str!("../../templates/etcd-kubeadm.yaml.j2");
const KUBELET: &str = include_str!("../../templates/etcd-kubelet.yaml.j2");

/// Defines `etcdctl` on a host with a unit, with the deadlines that a busy machine needs.
pub(crate) const ETCDCTL: &str = "etcdctl() {
    command etcdctl --dial-timeout=20s --command-timeout=20s --endpoints=https://127.0.0.1:2379 \\
        --cacert=/etc/etcd/pki/ca.crt --cert=/etc/etcd/pki/peer.crt --key=/etc/etcd/pki/peer.key \"$@\"
}
";

/// Deletes what the unit's script has installed, and the data.
pub(crate) const WIPE: &str = "set -e; systemctl disable --now --quiet etcd
rm -rf /etc/systemd/system/etcd.service /etc/etcd /usr/local/bin/etcd*
systemctl daemon-reload
find /var/lib/etcd -mindepth 1 -delete
userdel etcd";

/// Starts the members, waits for them, and gives `control_plane` the files with which an API server reaches them. Does
/// nothing if etcd is stacked.
pub(in super::super) async fn start(lab: &Lab, control_plane: &Host) -> Result<(), LabError> {
    let spec = &lab.state.spec;
    let members: Vec<&Host> = lab.hosts().iter().filter(|host| host.member).collect();
    let Some(first) = members.first() else { return Ok(()) };
    tracing::info!("creating an etcd of {} members", members.len());
    let binaries = programs::need(spec.etcd_version).await?;
    let tag = repository::etcd_tag(&binaries).await?;
    let peers = members.iter().map(|one| format!("{}=https://{}:2380", one.name, one.address));
    let peers = peers.collect::<Vec<_>>().join(",");
    let call = async |host: &Host, function: &str| {
        run(spec, host, &(functions(spec, host, &peers, &tag)? + function)).await
    };

    call(first, "create_ca").await?;
    let directory = etcd_directory(spec);
    let ca = run(spec, first, &archive(directory, "ca.crt ca.key")).await?;
    try_join_all(members.iter().map(async |host| {
        if spec.choices.topology.has_units() {
            copy_binaries(spec, host, &binaries).await?;
        }
        call(host, &(unpack(directory, &ca) + "start_member")).await
    }))
    .await?;
    lab.wait_healthy().await?;
    let client = call(first, "print_client").await?;
    run(spec, control_plane, &unpack("/etc/kubernetes/pki", &client)).await.map(drop)
}

/// The script that defines `create_ca`, `start_member` and `print_client` for a member.
fn functions(spec: &Spec, host: &Host, peers: &str, tag: &str) -> Result<String, LabError> {
    let Host { name, address, .. } = host;
    if spec.choices.topology.has_units() {
        return Ok(format!("name={name} address={address} peers={peers}\n{UNIT}"));
    }
    let Release { version, api, registry, .. } = spec.release();
    let variables = json!({
        "api": api, "version": version, "registry": registry, "etcd": tag,
        "node": name, "address": address, "peers": peers,
    });
    let kubeadm = render("etcd-kubeadm.yaml.j2", KUBEADM, variables.clone())?;
    let kubelet = render("etcd-kubelet.yaml.j2", KUBELET, variables)?;
    Ok(here_document("/root/kubeadmcfg.yaml", &kubeadm)
        + &here_document("/etc/systemd/system/kubelet.service.d/kubelet.conf", &kubelet)
        + POD)
}

async fn copy_binaries(spec: &Spec, host: &Host, binaries: &Path) -> Result<(), LabError> {
    let to = format!("{}:/usr/local/bin", container(&spec.name, &host.name));
    Process::docker().arg("cp").arg(binaries.join(".")).arg(to).output().await.map(drop)
}
