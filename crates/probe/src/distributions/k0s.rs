//! Locates a k0s controller and its etcd.

use crate::collector::{Answers, Asked, Run};
use crate::member::{process, settings};
use crate::node::{processes, system};
use crate::server::{ServerLayout, Settings, external};
use rrecover_state::distribution::{Deployment, Distribution};
use rrecover_state::kube::adapt::file_name;
use rrecover_state::kube::server::Datastore;
use rrecover_state::layout::{Installation, documents};
use serde_json::Value;

const CONFIG: &str = "/etc/k0s/k0s.yaml";
const ROOT: &str = "/var/lib/k0s";

/// Returns the values of a field below `spec.storage` that are not empty. A damaged file has its fields at the top.
fn storage<'a>(documents: &'a [Value], field: &str) -> Vec<&'a str> {
    let (pointer, name) = (format!("/spec/storage/{field}"), file_name(field));
    let values = documents.iter().filter_map(|it| it.pointer(&pointer).or(it.get(name))?.as_str());
    values.filter(|it| !it.is_empty()).collect()
}

/// Any datastore but its own etcd counts as external.
pub(super) fn server(host: &Answers, unit: &str) -> Asked<ServerLayout> {
    host.guess(|| host.text(CONFIG));
    let settings = Settings::of_unit(host, unit)?;
    let (root, config) =
        (settings.or(&["data-dir"], ROOT), vec![settings.or(&["config", "c"], CONFIG)]);
    let has_etcd = host.passes("-d", &format!("{root}/pki/etcd"));
    let settings = settings.with_files(host, &config)?;
    let (is_single, field) = (settings.has(&["single"]), |name| storage(&settings.documents, name));
    let is_node = is_single || settings.has(&["enable-worker"]);
    let datastore = if !field("etcd/externalCluster/etcdPrefix").is_empty() {
        external("etcd")
    } else if field("type").contains(&"kine") || (is_single && !has_etcd?) {
        external(
            field("kine/dataSource")
                .pop()
                .and_then(|it| it.split_once("://"))
                .map_or("sqlite", |it| it.0),
        )
    } else {
        Datastore::Etcd
    };
    Ok(ServerLayout {
        config,
        kubeconfig: format!("{root}/pki/admin.conf"),
        kubectl: vec!["k0s".to_owned(), "kubectl".to_owned()],
        born: format!("{root}/pki/front-proxy-ca.key"),
        node: if is_node {
            format!("{root}/kubelet/pki/kubelet-client-current.pem")
        } else {
            String::new()
        },
        containerd: is_node
            .then(|| [format!("{root}/containerd"), "/run/k0s/containerd".to_owned()]),
        datastore,
        encrypts: true,
        root,
        ..ServerLayout::default()
    })
}

/// Derives etcd's configuration: from the flags if etcd is running, or else as k0s would.
pub(super) fn etcd(host: &Answers, etcd: &mut Installation) -> Asked<()> {
    if !etcd.is(Deployment::Server)
        || Distribution::of_server(&etcd.unit) != Some(Distribution::K0s)
    {
        return Ok(());
    }
    let (name, addresses, running) =
        (system::hostname(host), host.run(Run::new("hostname -I")), process::any(host));
    let config = documents(&host.text(CONFIG)?.unwrap_or_default());
    let first = addresses?.lines.first().and_then(|it| it.split(' ').next());
    let address = storage(&config, "etcd/peerAddress").pop().or(first).unwrap_or_default();
    let tls = format!("{ROOT}/pki/etcd");
    let derived = [
        format!("--name={}", name?),
        format!("--data-dir={ROOT}/etcd"),
        "--advertise-client-urls=https://127.0.0.1:2379".to_owned(),
        format!("--initial-advertise-peer-urls=https://{address}:2380"),
        format!("--trusted-ca-file={tls}/ca.crt"),
        format!("--cert-file={tls}/server.crt"),
        format!("--key-file={tls}/server.key"),
        format!("--peer-trusted-ca-file={tls}/ca.crt"),
        format!("--peer-cert-file={tls}/peer.crt"),
        format!("--peer-key-file={tls}/peer.key"),
    ];
    let flags = running?.map_or(Ok(Vec::new()), |pid| processes::command_line(host, pid))?;
    etcd.settings = Some(settings::of_flags(&derived).chain(settings::of_flags(&flags)).collect());
    Ok(())
}
