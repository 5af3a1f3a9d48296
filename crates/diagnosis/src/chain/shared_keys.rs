//! Compares, by fingerprint, what control planes must share: the CAs, the service accounts' key and the encryption keys.

use super::finding::{Fault, Pod, State};
use super::subject::Node;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::words::listed;
use std::collections::BTreeSet;

/// The API server's flag for the keys that verify service account tokens.
pub(super) const TOKEN_KEYS: &str = "service-account-key-file";
/// The API server's flag for the encryption configuration.
pub(super) const ENCRYPTION: &str = "encryption-provider-config";
/// The API server's flags that name a shared file, each with what the file is.
const SHARED: [(&str, &str); 5] = [
    ("client-ca-file", "the CA"),
    ("requestheader-client-ca-file", "the front proxy's CA"),
    ("etcd-cafile", "etcd's CA"),
    (TOKEN_KEYS, "the service accounts' key"),
    (ENCRYPTION, "the encryption configuration"),
];

/// A file of one control plane that most others do not share.
pub(super) struct Odd {
    pub(super) flag: &'static str,
    what: &'static str,
    pub(super) path: String,
    pub(super) own: BTreeSet<String>,
    /// The most common other fingerprints.
    pub(super) theirs: BTreeSet<String>,
    /// The hosts that have `theirs`.
    pub(super) hosts: Vec<String>,
    /// Whether these are more than half of the inventory's control planes.
    pub(super) is_majority: bool,
}

/// Returns the path of the intact file that a flag names, and the fingerprints of its keys.
pub(super) fn keys(kube: &KubeHost, flag: &str) -> Option<(String, BTreeSet<String>)> {
    let manifest = kube.facts.manifests_of(Pod::ApiServer.name()).next()?;
    // Of a flag that is repeated, only the last file is known.
    (manifest.text.matches(&format!("--{flag}")).count() < 2).then_some(())?;
    let path = manifest
        .on_host(manifest.flags.get(flag)?)
        .filter(|it| !kube.facts.inputs.damaged.contains_key(it))?;
    let keys: BTreeSet<String> = match flag {
        ENCRYPTION => kube.facts.inputs.encryption_keys.iter().cloned().collect(),
        _ => {
            kube.facts.inputs.files.get(&path)?.identities.iter().map(|it| it.key.clone()).collect()
        }
    };
    (!keys.is_empty()).then_some((path, keys))
}

/// Returns the first shared file in which the node differs from at least as many peers as agree with it.
pub(super) fn odd(node: &Node<'_>) -> Option<Odd> {
    SHARED.into_iter().find_map(|(flag, what)| {
        let (path, own) = keys(node.kube, flag)?;
        let peers = node.host.peers().filter(|it| !it.kube.joining);
        let peers: Vec<_> =
            peers.filter_map(|it| Some((&it.wanted.host, keys(it.kube, flag)?.1))).collect();
        let with = |keys: &BTreeSet<String>| -> Vec<String> {
            peers.iter().filter(|it| it.1 == *keys).map(|it| it.0.clone()).collect()
        };
        let theirs = peers
            .iter()
            .map(|it| &it.1)
            .filter(|it| **it != own)
            .max_by_key(|it| with(it).len())?
            .clone();
        let (hosts, planes) =
            (with(&theirs), node.host.cluster.hosts().iter().filter(|it| it.control_plane));
        let is_majority = hosts.len() * 2 > planes.count();
        (hosts.len() > with(&own).len()).then_some(Odd {
            flag,
            what,
            path,
            own,
            theirs,
            hosts,
            is_majority,
        })
    })
}

pub(super) fn check(node: &Node<'_>) -> Option<State> {
    let Odd { flag, what, path, own, theirs, hosts, is_majority } = odd(node)?;
    let [own, theirs] = [own, theirs]
        .map(|all| all.iter().map(|it| format!("{it:.12}")).collect::<Vec<_>>().join(", "));
    let remedy = match flag {
        ENCRYPTION => format!(
            "put the keys of all control planes into {path} on each, and restart the API servers"
        ),
        _ if is_majority => format!(
            "copy {path} from {} to WHO, and reissue what the other key has signed",
            hosts[0]
        ),
        _ => format!(
            "no majority shows which {path} is right: copy the original to the other control planes"
        ),
    };
    let seen = format!("{path} has the key {own}, but {theirs} on {}", listed(&hosts, "and"));
    Some(
        Fault::new(format!("{what} on WHO differs from that of other control planes"), remedy)
            .seen([seen])
            .into(),
    )
}
