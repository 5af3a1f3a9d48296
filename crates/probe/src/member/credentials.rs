//! Finds the TLS credentials with which a host connects to etcd, as a client or as a peer.

use crate::certificates;
use crate::collector::{Answers, Asked, all};
use rrecover_base::redact::Secret;
use rrecover_state::distribution::Deployment;
use rrecover_state::layout::{Installation, Layout, parent};
use rrecover_state::paths::EtcdPaths;

/// The most bytes of a private key.
const KEY_BYTES: usize = 32 << 10;

/// The paths of a CA, a certificate and its key.
type Paths = [String; 3];

/// A CA certificate, a client certificate and its key. Holds their paths on the host and, only in memory, their data.
#[derive(Debug, Clone)]
pub(crate) struct Credentials {
    pub(crate) ca_path: String,
    pub(crate) certificate_path: String,
    pub(crate) key_path: String,
    pub(crate) ca: String,
    pub(crate) certificate: String,
    pub(crate) key: Secret,
    /// The host's clock minus this machine's clock, in milliseconds.
    pub(crate) clock_offset_ms: i64,
}

/// Returns the first of these credentials whose files are not empty. This is where a private key leaves the host.
pub(crate) fn first_usable(host: &Answers, candidates: &[Paths]) -> Asked<Option<Credentials>> {
    let usable = all(candidates.iter().map(|paths| {
        let _ = (host.public_text(&paths[0]), host.public_text(&paths[1]));
        Ok((!all(paths.iter().map(|it| host.passes("-s", it)))?.contains(&false)).then_some(paths))
    }))?;
    let Some([ca, certificate, key]) = usable.into_iter().flatten().next() else { return Ok(None) };
    let bytes = host.bytes(key, KEY_BYTES)?.pop().map_or_default(|it| it.1);
    Ok(Some(Credentials {
        ca: host.public_text(ca)?.unwrap_or_default(),
        certificate: host.public_text(certificate)?.unwrap_or_default(),
        key: Secret::new(String::from_utf8_lossy(&bytes)),
        ca_path: ca.clone(),
        certificate_path: certificate.clone(),
        key_path: key.clone(),
        clock_offset_ms: 0,
    }))
}

/// Returns the paths of the member's peer credentials.
pub(crate) fn of_peer(etcd: &Installation) -> Paths {
    ["ETCD_PEER_TRUSTED_CA_FILE", "ETCD_PEER_CERT_FILE", "ETCD_PEER_KEY_FILE"]
        .map(|it| etcd.file(it))
}

/// Returns the credentials that a client may use, the best first.
pub(super) fn candidates(
    host: &Answers,
    layout: &Layout,
    declared: &EtcdPaths,
    etcd: &Installation,
) -> Asked<Vec<Paths>> {
    if etcd.is(Deployment::Kubeadm) {
        let of = |name| {
            [&"ca.crt".to_owned(), &format!("{name}.crt"), &format!("{name}.key")]
                .map(|it| format!("{}/{it}", etcd.pod_cert_dir))
        };
        return Ok(["healthcheck-client", "server", "peer"].map(of).into());
    }
    let own @ [ca, certificate, _] =
        &["ETCD_TRUSTED_CA_FILE", "ETCD_CERT_FILE", "ETCD_KEY_FILE"].map(|it| etcd.file(it));
    let text = host.public_text(if layout.has_member() { certificate } else { "" });
    // A server certificate may not allow client authentication; a peer certificate always does.
    let [_, peer_certificate, peer_key] = of_peer(etcd);
    let as_peer = text?
        .is_some_and(|it| certificates::forbids_clients(&it))
        .then(|| [ca.clone(), peer_certificate, peer_key]);
    Ok(of_kubespray(host, layout, declared)?
        .into_iter()
        .chain(as_peer)
        .chain([own.clone()])
        .collect())
}

/// Prefers the host's own certificate, but accepts any other: the host may have been renamed since they were issued.
pub(super) fn of_kubespray(
    host: &Answers,
    layout: &Layout,
    declared: &EtcdPaths,
) -> Asked<Vec<Paths>> {
    const KINDS: [&str; 3] = ["admin", "member", "node"];
    /// A control plane has a certificate of each node.
    const MOST_OTHERS: usize = 3;
    let mut directories = vec![&declared.cert_dir, &layout.cert_dir];
    directories.dedup();
    let found = all(directories.into_iter().map(|directory| {
        let present = host.passing("-s", &format!("{directory}/*.pem"))?;
        let key_of = |path: &str| format!("{}-key.pem", path.trim_end_matches(".pem"));
        let others = KINDS.into_iter().flat_map(|kind| {
            let start = format!("{directory}/{kind}-");
            present.iter().filter(move |it| it.starts_with(&start)).map(ToString::to_string)
        });
        let others =
            others.filter(|it| present.binary_search(&&*key_of(it)).is_ok()).take(MOST_OTHERS);
        let own = KINDS.map(|kind| format!("{directory}/{kind}-{}.pem", host.name()));
        let paths = |path: String| [format!("{directory}/ca.pem"), path.clone(), key_of(&path)];
        Ok(own.into_iter().chain(others).map(paths).collect::<Vec<_>>())
    }))?;
    Ok(found.concat())
}

/// Returns the paths of the CA's certificate and key, under the file names that Kubespray or openshift-ansible uses.
pub(super) fn ca_in(host: &Answers, directory: &str) -> Asked<[String; 2]> {
    let [usual, other] =
        ["ca.pem", "ca.crt"].map(|it| host.passes("-e", &format!("{directory}/{it}")));
    let names = if !usual? && other? { ["ca.crt", "ca/ca.key"] } else { ["ca.pem", "ca-key.pem"] };
    Ok(names.map(|it| format!("{directory}/{it}")))
}

/// Returns the path of the CA's key, if the host has it. Another key would sign certificates that no member accepts.
pub(crate) fn ca_key(host: &Answers, layout: &Layout) -> Asked<Option<String>> {
    let etcd = &layout.installation;
    let [peer_ca, peer_certificate, _] = of_peer(etcd);
    let configured = if peer_ca.is_empty() { etcd.file("ETCD_TRUSTED_CA_FILE") } else { peer_ca };
    let [mut certificate, mut key] = etcd.ca.clone();
    if layout.has_member() {
        let (stem, directory) =
            (configured.rsplit_once('.').map_or(&*configured, |it| it.0), parent(&configured));
        let beside = ["ca-key.pem", "ca.key", "ca/ca.key"].map(|it| format!("{directory}/{it}"));
        let named = [
            format!("{}-key.pem", configured.trim_end_matches(".pem")),
            format!("{stem}.key"),
            format!("{stem}-key.pem"),
        ];
        let found = all(named.into_iter().chain(beside).map(|it| {
            let _ = host.passes("-s", &it);
            Ok(host.passes("-e", &it)?.then_some(it))
        }));
        if host.passes("-s", &configured)? {
            (certificate, key) =
                (configured, found?.into_iter().flatten().next().unwrap_or_default());
        }
    }
    // An intermediate CA may be only in the peer certificate's chain.
    let fits = certificates::is_key_of(host, &key, &[&certificate, &peer_certificate]);
    Ok((host.passes("-s", &key)? && fits?).then_some(key))
}
