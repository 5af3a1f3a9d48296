//! Locates a k3s or RKE2 server, and chooses its datastore in the order in which the server does.

mod files;

use crate::collector::{Answers, Asked, all};
use crate::identity::Identity;
use crate::node::binaries;
use crate::server::{ServerLayout, Settings, external, open_files};
use regex::regex;
use rrecover_base::redact::Secret;
use rrecover_state::kube::server::Datastore;

const K3S: &str = "k3s";

pub(super) fn server(host: &Answers, unit: &str) -> Asked<ServerLayout> {
    let (found, settings) = locate(host, unit, K3S)?;
    let encrypts =
        settings.has(&["secrets-encryption"]) || settings.mentions("encryption-provider-config");
    Ok(ServerLayout { kubectl: vec![K3S.to_owned(), "kubectl".to_owned()], encrypts, ..found })
}

/// Returns what is the same in both products, and the settings for the rest.
pub(super) fn locate(host: &Answers, unit: &str, product: &str) -> Asked<(ServerLayout, Settings)> {
    let (usual_config, usual_root) =
        (format!("/etc/rancher/{product}/config.yaml"), format!("/var/lib/rancher/{product}"));
    let usual_kubeconfig = format!("/etc/rancher/{product}/{product}.yaml");
    let patterns = |config: &str| vec![config.to_owned(), format!("{config}.d/*.y*ml")];
    host.guess(|| {
        let _ = (host.is_file(&usual_kubeconfig), Identity::read(host, &usual_kubeconfig));
        let _ = (has_wal(host, &usual_root), binaries::in_path(host, product));
        all(patterns(&usual_config).iter().map(|it| host.texts(it)))
    });
    let (open, settings) = (open_files(host, unit), Settings::of_unit(host, unit)?);
    let config =
        patterns(&settings.or(&["config", "c"], &settings.or(&["config-file"], &usual_config)));
    let settings = settings.with_files(host, &config)?;
    let open: Vec<&str> = open?.iter().map(|it| it.target).collect();
    let root = root_in_use(
        host,
        settings.or(&["data-dir", "d"], &usual_root).trim_end_matches('/'),
        &open,
    )?;
    let (tls, cred) = (format!("{root}/server/tls"), format!("{root}/server/cred"));
    let kubeconfig = settings.or(&["write-kubeconfig", "o"], &usual_kubeconfig);
    let is_written = host.is_file(&kubeconfig);
    let (token_file, stored_token_file) =
        (settings.get(&["token-file"]), format!("{root}/server/token"));
    // The stored token stands in for a variable that only a wrapper script sets.
    let token =
        settings.get(&["token", "t"]).filter(|it| token_file.is_none() && !it.starts_with('$'));
    let mut found = ServerLayout {
        config,
        born: format!("{cred}/ipsec.psk"),
        ca: format!("{tls}/server-ca.crt"),
        snapshots: settings.or(&["etcd-snapshot-dir"], &format!("{root}/server/db/snapshots")),
        stored: stored(&tls, &cred),
        caches: caches(&root, &tls),
        containerd: Some([format!("{root}/agent/containerd"), "/run/k3s/containerd".to_owned()]),
        moved: (root != usual_root).then(|| [tls, format!("{root}/server/db/etcd")]),
        node: if settings.has(&["disable-agent"]) {
            String::new()
        } else {
            format!("{root}/agent/client-kubelet.crt")
        },
        without_api: settings.has(&["disable-apiserver"]),
        founds: !settings.has(&["server", "s"]) && !settings.has(&["url"]),
        token: token.map(Secret::new),
        token_file: token_file.unwrap_or_else(|| stored_token_file.clone()),
        stored_token_file,
        root,
        ..ServerLayout::default()
    };
    let has_database_open = open.iter().any(|it| it.contains("/server/db/state.db"));
    choose_datastore(host, &settings, (product, has_database_open), &mut found)?;
    found.kubeconfig = if is_written? { kubeconfig } else { format!("{cred}/admin.kubeconfig") };
    Ok((found, settings))
}

/// Returns the data directory. A wrapper script, or an edit since the start, can make the settings name a database that
/// is not in use.
fn root_in_use(host: &Answers, configured: &str, open: &[&str]) -> Asked<String> {
    let database = regex!(r"^(.*)/server/db/(?:state\.db|etcd/member/snap/db)(?: \(deleted\))?$");
    let in_use = open.iter().find_map(|it| Some(database.captures(it)?.extract::<1>().1[0]));
    let Some(in_use) = in_use.filter(|it| *it != configured) else {
        return Ok(configured.to_owned());
    };
    let real = host.real_directory(&format!("{configured}/server/db"));
    let is_other = host.passes("-d", &format!("{in_use}/server/tls"))?
        && real? != Some(&format!("{in_use}/server/db"));
    Ok(if is_other { in_use } else { configured }.to_owned())
}

fn has_wal(host: &Answers, root: &str) -> Asked<bool> {
    host.passes("-d", &format!("{root}/server/db/etcd/member/wal"))
}

fn choose_datastore(
    host: &Answers,
    settings: &Settings,
    (product, has_database_open): (&str, bool),
    found: &mut ServerLayout,
) -> Asked<()> {
    let directory = format!("{}/server/db", found.root);
    let path = format!("{directory}/state.db");
    let is_sqlite = match settings.get(&["datastore-endpoint"]) {
        _ if has_wal(host, &found.root)? => false,
        _ if has_database_open => true,
        Some(endpoint) => {
            found.datastore = external(endpoint.split_once("://").unwrap_or_default().0);
            false
        }
        None if settings.has(&["disable-etcd"]) => {
            // Without a server to join, RKE2 then uses SQLite, and k3s exits.
            found.without_etcd = product == K3S || !found.founds;
            !found.without_etcd
        }
        None if product != K3S || settings.has(&["cluster-init"]) || !found.founds => false,
        None => {
            // A server that has lost etcd's data may no longer have the flag with which it was installed.
            let places = [
                format!("{directory}/etcd*"),
                format!("{directory}/etcd/config"),
                found.snapshots.clone(),
            ];
            let traces = all(places.map(|it| host.passing("-e", &it)));
            let [exists, was_born] = [&path, &found.born].map(|it| host.passes("-e", it));
            let had_etcd = traces?.concat().iter().any(|it| *it != format!("{directory}/etcd"));
            exists? || (was_born? && !had_etcd)
        }
    };
    if is_sqlite {
        found.datastore = Datastore::Sqlite { path, is_lost: false };
    }
    Ok(())
}

fn stored(tls: &str, cred: &str) -> Vec<String> {
    let credentials = ["passwd", "ipsec.psk", "encryption-config.json", "encryption-state.json"];
    let authorities = ["server", "client", "request-header", "etcd/server", "etcd/peer"];
    let halves = ["crt", "key"].map(|half| authorities.map(|it| format!("{tls}/{it}-ca.{half}")));
    [
        &[format!("{tls}/service.key")][..],
        &credentials.map(|it| format!("{cred}/{it}")),
        &halves.concat(),
    ]
    .concat()
}

fn caches(root: &str, tls: &str) -> Vec<String> {
    let issued = ["client-*", "serving-*", "kube-*/*", "etcd/*client"];
    let halves = ["crt", "key"].map(|half| issued.map(|it| format!("{tls}/{it}.{half}")));
    [&[format!("{tls}/dynamic-cert.json"), format!("{root}/agent/*.key")][..], &halves.concat()]
        .concat()
}
