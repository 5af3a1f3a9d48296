//! Finds the certificates and keys that a working etcd is known to start with, even if they have changed since its
//! start. etcd reads them for each handshake, so a new connection proves them.

use super::finding::Pod;
use super::subject::Node;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::status::ROUNDED;
use rrecover_state::status::{EtcdHost, PeerAnswer};
use rrecover_state::url::same_url;
use std::path::Path;

/// Returns the host's paths of the proven pairs. etcd `started` in seconds since 1970.
pub(super) fn by_etcd(node: &Node<'_>, started: i64) -> Vec<String> {
    let Some(pod) = node.kube.facts.manifests_of(Pod::Etcd.name()).next() else {
        return Vec::new();
    };
    let pair = |flags: [&str; 2]| -> Vec<String> {
        let paths = flags.into_iter().filter_map(|flag| pod.on_host(pod.flags.get(flag)?));
        paths.filter(|path| is_visible(node, pod, path, started)).collect()
    };
    let (mut server, peer) =
        (pair(["cert-file", "key-file"]), pair(["peer-cert-file", "peer-key-file"]));
    // Only then has the probe's own connection used the server's pair.
    let urls = pod.flags.get("listen-client-urls");
    if !urls.is_some_and(|urls| urls.split(',').all(|url| url.starts_with("https://"))) {
        server.clear();
    }
    let permissions = |paths: &[String]| -> Vec<_> {
        paths.iter().map(|path| node.host.file(path).map(|it| &it.permissions)).collect()
    };
    let etcd = node.host.status.and_then(|it| it.etcd.as_ref());
    let has_peer_pair = etcd.filter(|it| it.peers.key_matches).is_some_and(|etcd| {
        match etcd.own_view.as_ref().ok().and_then(|view| view.members.as_deref()) {
            // Nobody connects to a sole member's peer port, so etcd only has to be able to read the pair.
            Some([_]) => permissions(&peer) == permissions(&server),
            _ => is_accepted_by_peers(node, etcd),
        }
    });
    server.into_iter().chain(peer.into_iter().filter(|_| has_peer_pair)).collect()
}

/// Whether the container sees the host's present file. A mount keeps the old file or directory when that is replaced;
/// a replaced directory has no input that is older than the process.
fn is_visible(node: &Node<'_>, pod: &PodManifest, path: &str, started: i64) -> bool {
    let is_older_neighbor = |other: String| {
        Path::new(&other).parent() == Path::new(path).parent()
            && node.kube.facts.inputs.changed.get(&other).is_some_and(|at| *at <= started + ROUNDED)
    };
    pod.mounts.values().flatten().all(|source| source != path)
        && pod.inputs_on_host().any(is_older_neighbor)
}

/// Whether the member's peer certificate is accepted in both directions, and rejected by no member.
fn is_accepted_by_peers(node: &Node<'_>, etcd: &EtcdHost) -> bool {
    let own_urls = || etcd.config.iter().flat_map(|config| &config.peer_urls);
    let hosts = node.host.cluster.status.hosts.values().filter_map(|host| host.etcd.as_ref());
    let incoming = hosts
        .flat_map(|other| &other.peers.answers)
        .filter(|(url, _)| own_urls().any(|own| same_url(own, url)));
    are_accepted(etcd.peers.answers.values()) && are_accepted(incoming.map(|(_, answer)| answer))
}

/// Whether some connections were checked, and all of those were accepted. Former members cannot be checked.
fn are_accepted<'a>(answers: impl Iterator<Item = &'a PeerAnswer>) -> bool {
    let mut checked = answers.filter(|it| !matches!(it, PeerAnswer::NotChecked { .. })).peekable();
    checked.peek().is_some() && checked.all(|it| *it == PeerAnswer::Accepted)
}
