//! Locates MicroShift and its etcd.

use crate::collector::{Answers, Asked};
use crate::member::settings;
use crate::node::{binaries, system};
use crate::server::ServerLayout;
use rrecover_state::distribution::{Deployment, Distribution};
use rrecover_state::layout::Installation;

const ROOT: &str = "/var/lib/microshift";

pub(super) fn server(host: &Answers, _: &str) -> Asked<ServerLayout> {
    Ok(ServerLayout {
        root: ROOT.to_owned(),
        config: vec!["/etc/microshift/config.yaml".to_owned()],
        kubeconfig: format!("{ROOT}/resources/kubeadmin/kubeconfig"),
        kubectl: vec![binaries::in_path(host, "oc")?.unwrap_or("kubectl").to_owned()],
        encrypts: true,
        ..ServerLayout::default()
    })
}

fn applies(etcd: &Installation) -> bool {
    Distribution::of_server(&etcd.unit) == Some(Distribution::MicroShift)
}

/// Derives etcd's configuration: MicroShift starts its own etcd binary without a configuration file.
pub(super) fn etcd(host: &Answers, etcd: &mut Installation) -> Asked<()> {
    if !applies(etcd) {
        return Ok(());
    }
    let hostname = system::hostname(host);
    let name = host.first_line(&format!("{ROOT}/.nodename"))?.unwrap_or(hostname?);
    let tls = format!("{ROOT}/certs/etcd-signer");
    let derived = [
        format!("--name={name}"),
        format!("--data-dir={ROOT}/etcd"),
        "--advertise-client-urls=https://localhost:2379".to_owned(),
        "--initial-advertise-peer-urls=https://localhost:2380".to_owned(),
        format!("--initial-cluster={name}=https://localhost:2380"),
        format!("--trusted-ca-file={tls}/ca.crt"),
        format!("--cert-file={tls}/etcd-serving/peer.crt"),
        format!("--key-file={tls}/etcd-serving/peer.key"),
        format!("--peer-trusted-ca-file={tls}/ca.crt"),
        format!("--peer-cert-file={tls}/etcd-peer/peer.crt"),
        format!("--peer-key-file={tls}/etcd-peer/peer.key"),
    ];
    etcd.settings = etcd.is(Deployment::Server).then(|| settings::of_flags(&derived).collect());
    // etcd exits shortly after the MicroShift service.
    "microshift-etcd.scope".clone_into(&mut etcd.own_unit);
    Ok(())
}

pub(super) fn etcd_version(host: &Answers, etcd: &Installation) -> Asked<Option<String>> {
    let path = if applies(etcd) { binaries::in_path(host, "microshift-etcd")? } else { None };
    path.map_or(Ok(None), |it| {
        binaries::labelled_version(host, it, "version", "Base etcd Version:")
    })
}
