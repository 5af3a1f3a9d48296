//! Lists where a lost file may come from: the host's record, the newest backup, a peer, kubeadm's copy, or kubeadm itself.
//!
//! A file with a host's own identity never comes from a peer. A CA or the service accounts' key is never created anew.

use super::super::copies::Peer;
use super::super::finding::Pod;
use super::super::reference::Origin;
use super::candidates::{best, writing};
use super::contents::{KUBELET_CERTIFICATE, encryption_configuration, replaced_by_kubeadm};
use crate::chain::subject::{Host, Node};
use indexmap::IndexMap;
use rrecover_state::kube::adapt::{is_authority, is_pem, manifest_stem, other_half};
use rrecover_state::kube::certificates::day;
use rrecover_state::kube::last_ran::secrets::unmasked_text;
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::paths::Deployment;
use rrecover_state::repair::{HostRepair, Regeneration, RepairAction, Source};
use rrecover_state::status::{EtcdHost, HostStatus};
use rrecover_state::unsafe_settings::FORCE;
use rrecover_state::url::host_of;
use rrecover_state::version::Version;

/// The ends of the paths that kubeadm can create again, each with its phase and the CA that signs the file.
#[rustfmt::skip]
const PHASES: &[(&str, &str, Option<&str>)] = &[
    ("/apiserver.crt", "certs apiserver", Some("/ca.crt")),
    ("/apiserver-kubelet-client.crt", "certs apiserver-kubelet-client", Some("/ca.crt")),
    ("/apiserver-etcd-client.crt", "certs apiserver-etcd-client", Some("/etcd/ca.crt")),
    ("/front-proxy-client.crt", "certs front-proxy-client", Some("/front-proxy-ca.crt")),
    ("/etcd/server.crt", "certs etcd-server", Some("/etcd/ca.crt")),
    ("/etcd/peer.crt", "certs etcd-peer", Some("/etcd/ca.crt")),
    ("/admin.conf", "kubeconfig admin", Some("/ca.crt")),
    ("/controller-manager.conf", "kubeconfig controller-manager", Some("/ca.crt")),
    ("/scheduler.conf", "kubeconfig scheduler", Some("/ca.crt")),
    ("/kubelet.conf", "kubeconfig kubelet", Some("/ca.crt")),
    (KUBELET_CERTIFICATE, "kubeconfig kubelet", Some("/ca.crt")),
    ("/etcd.yaml", "etcd local", None),
    ("/kube-apiserver.yaml", "control-plane apiserver", None),
    ("/kube-controller-manager.yaml", "control-plane controller-manager", None),
    ("/kube-scheduler.yaml", "control-plane scheduler", None),
    ("/kubelet/config.yaml", Regeneration::KUBELET_CONFIG, None),
];
/// How many peers are considered as the source of one file.
const MOST_PEERS: usize = 5;

/// Returns the best way to restore a file that this run has not tried.
pub(super) fn restore(host: &Host<'_>, path: &str) -> Option<HostRepair> {
    let mut all = candidates(host, path);
    // If both halves of a key pair are damaged, they have to come from the same source.
    let is_damaged = |it: &String| host.facts().any(|facts| facts.inputs.damaged.contains_key(it));
    let key = other_half(path)
        .filter(|it| is_damaged(it) && [".key", "-key.pem"].iter().any(|end| it.ends_with(end)));
    if let Some(of_key) = key.and_then(|key| restore(host, &key)) {
        let Some(origin) = origin_of(&of_key) else { return Some(of_key) };
        all.retain(|repair| origin_of(repair) == Some(origin));
    }
    best(host, all)
}

/// Returns the repair of a binary that is intact, but not executable.
pub(super) fn executable(host: &Host<'_>, path: &str) -> HostRepair {
    let fix = RepairAction::Permissions { path: path.to_owned(), owner: None };
    HostRepair::new(&host.name, format!("make {path} executable"), fix)
}

/// Returns the host or archive that a repair copies from.
fn origin_of(repair: &HostRepair) -> Option<&String> {
    match &repair.fix {
        RepairAction::Restore {
            source: Source::Host { host: origin, .. } | Source::Archive(origin),
            ..
        } => Some(origin),
        _ => None,
    }
}

/// Like [`restore`] for an intact file that its process rejects. A run replaces it only once.
pub(super) fn replace(host: &Host<'_>, path: &str) -> Option<HostRepair> {
    let own = host.file(path).and_then(|file| file.text.as_ref());
    let others =
        candidates(host, path).into_iter().filter(|it| own.is_none() || it.content.as_ref() != own);
    best(host, others).filter(|_| !host.was_changed(path))
}

/// Returns all ways to restore a file. The host's own copies come first, except for keys that control planes share.
/// A peer with another role comes last.
pub(super) fn candidates(host: &Host<'_>, path: &str) -> Vec<HostRepair> {
    let repair = |Way { how, caveat, source }| {
        let fix = RepairAction::Restore { path: path.to_owned(), source };
        HostRepair { caveat, ..HostRepair::new(&host.name, format!("restore {path} {how}"), fix) }
    };
    let of_peers = |is_alike: bool| -> Vec<HostRepair> {
        let role = host.wanted.is_some_and(|it| it.control_plane);
        let peers = host.peers().filter(|peer| (peer.wanted.control_plane == role) == is_alike);
        peers.filter_map(|peer| from_peer(host, peer, path)).take(MOST_PEERS).map(repair).collect()
    };
    let (recorded, saved) = (
        Vec::from_iter(from_record(host, path)),
        Vec::from_iter(from_backup(host, path).map(repair)),
    );
    let mut first = [recorded, saved, of_peers(true)];
    if is_pem(path)
        || host.node().and_then(|it| encryption_configuration(&it)).is_some_and(|it| it == path)
    {
        first.reverse();
    }
    let others = [from_member(host, path), from_saved_copy(host, path), from_kubeadm(host, path)];
    first
        .into_iter()
        .flatten()
        .chain(others.into_iter().flatten().map(repair))
        .chain(of_peers(false))
        .collect()
}

/// A record has no secrets, so another copy has to supply the lines that may be secret.
fn from_record(host: &Host<'_>, path: &str) -> Option<HostRepair> {
    let record = host.record()?;
    let file = record.files.get(path)?;
    let others = host
        .cluster
        .status
        .hosts
        .values()
        .flat_map(HostStatus::facts)
        .map(|facts| &facts.inputs.files);
    let others = others.chain(host.archive().map(|archive| &archive.contents));
    let copies: Vec<&str> = others.filter_map(|files| files.get(path)?.text.as_deref()).collect();
    let what = format!("restore {path} from {}", Origin::Record(record.at));
    Some(writing(
        &host.name,
        what,
        path,
        unmasked_text(file.text.as_ref()?, &copies)?,
        Some(file.permissions.clone()),
    ))
}

/// Like [`restore`] for a unit's file that systemd no longer knows, or a binary that is not found. The copies tell the whole path.
pub(super) fn restore_named(host: &Host<'_>, end: &str) -> Option<HostRepair> {
    let of_peers = host.peers().flat_map(|peer| peer.kube.facts.inputs.changed.keys());
    let programs = host.saved_programs();
    let saved = host.archive().into_iter().chain(programs).flat_map(|archive| &archive.files);
    let recorded = host.record().into_iter().flat_map(|record| record.files.keys());
    let mut paths = recorded
        .chain(saved)
        .chain(of_peers)
        .filter(|path| path.ends_with(end) && !path.contains(".wants/"))
        // A backup keeps optional files in a directory of its own.
        .filter(|path| !path.starts_with("/var/lib/rrecover/"));
    paths.find_map(|path| restore(host, path))
}

struct Way {
    how: String,
    caveat: String,
    source: Source,
}

fn pod_of(path: &str) -> Option<Pod> {
    Pod::ALL.into_iter().find(|pod| manifest_stem(path) == Some(pod.name()))
}

/// Whether a copy of a manifest has the host's version and, for etcd, the data directory that was probed.
fn fits(host: &Host<'_>, pod: Pod, copy: &PodManifest, beside: &[PodManifest]) -> bool {
    let Some(node) = host.node() else { return false };
    let versions = |all: &[PodManifest]| -> Vec<String> {
        let of_kubernetes =
            all.iter().filter(|it| Pod::ALL[1..].iter().any(|pod| pod.name() == it.name));
        of_kubernetes.map(|it| it.tag().to_owned()).collect()
    };
    let (own, theirs) = (versions(&node.kube.facts.pods.manifests), versions(beside));
    let data = host.etcd.and_then(|(_, node)| node.etcd()).map(|etcd| &etcd.data.path);
    let kubelet = node.kube.tools.get("kubelet").and_then(|version| Version::parse(version));
    let like_kubelet =
        |tag: &String| Version::parse(tag).zip(kubelet).is_some_and(|(a, b)| a.same_minor(b));
    theirs.iter().any(|tag| if own.is_empty() { like_kubelet(tag) } else { own.contains(tag) })
        && (pod != Pod::Etcd
            || (copy.etcd_paths().get("ETCD_DATA_DIR") == data && !copy.flags.contains_key(FORCE)))
}

fn from_peer(host: &Host<'_>, peer: Peer<'_>, path: &str) -> Option<Way> {
    let (node, role) = (host.node()?, host.wanted?.control_plane);
    let is_binary = host.is_binary(path);
    let has = |peer: &Peer<'_>| {
        let facts = &peer.kube.facts;
        facts.has_intact(path)
            && match pod_of(path) {
                Some(pod) => {
                    peer.runs(pod)
                        && facts
                            .manifests_of(pod.name())
                            .any(|it| fits(host, pod, it, &facts.pods.manifests))
                }
                None if is_pem(path) => is_authority(path),
                // A kubelet's kubeconfig has no identity of its own if it refers to the rotated certificate.
                None if path == node.kube.layout.kubelet_kubeconfig.value => {
                    peer.wanted.control_plane == role
                        && facts.kubelet.needs.iter().any(|it| it.ends_with(KUBELET_CERTIFICATE))
                }
                None => {
                    !peer.kube.kubeconfigs.contains_key(path)
                        && (!is_binary || peer.kube.machine == node.kube.machine)
                }
            }
    };
    let text = peer
        .kube
        .facts
        .inputs
        .files
        .get(path)
        .and_then(|it| it.text.as_deref())
        .unwrap_or_default();
    (has(&peer) && !text.contains("providerID") && !text.contains("--provider-id")).then_some(())?;
    let (from, is_same) = (peer.wanted.host.clone(), is_binary || is_pem(path));
    let replace = if is_same { IndexMap::new() } else { peer.renamed(&node) };
    let caveat =
        if is_same { "" } else { "without the changes that only this host had" }.to_owned();
    // Without its key, a control plane's CA cannot sign. Other nodes, and clients of an external etcd, never get one.
    let is_stacked = host.etcd.is_some_and(|(_, node)| node.is_run(Deployment::Kubeadm));
    let with_key = role && is_authority(path) && (is_stacked || !path.contains("/etcd"));
    let how = format!("{}from {from}", if with_key { "with its key pair " } else { "" });
    Some(Way {
        how,
        caveat,
        source: Source::Host { host: from, path: path.to_owned(), replace, with_key },
    })
}

/// Another member has the CA certificate of an etcd that is not part of a Kubernetes node.
fn from_member(host: &Host<'_>, path: &str) -> Option<Way> {
    let (view, _) = host.etcd.filter(|_| is_authority(path))?;
    let has = |etcd: &EtcdHost| etcd.certificates.iter().any(|it| it.path == path);
    let from = view.members().find(|node| node.healthy() && node.etcd().is_some_and(has))?.label();
    Some(Way {
        how: format!("from {from}"),
        caveat: String::new(),
        source: Source::copy(&from, path),
    })
}

fn from_backup(host: &Host<'_>, path: &str) -> Option<Way> {
    let archive = host.archive_with(path)?;
    if let Some(pod) = pod_of(path) {
        archive.manifests.iter().find(|it| {
            it.path == path && it.error.is_none() && fits(host, pod, it, &archive.manifests)
        })?;
    }
    let taken = day(host.cluster.wanted.saved_files.as_ref()?.taken_at);
    let caveat = format!("without the changes since {taken}");
    Some(Way {
        how: "from the newest backup".to_owned(),
        caveat,
        source: Source::Archive(archive.path.clone()),
    })
}

fn from_saved_copy(host: &Host<'_>, path: &str) -> Option<Way> {
    let (pod, saved) = (
        pod_of(path).filter(|pod| *pod != Pod::Etcd)?,
        &host.node()?.kube.facts.pods.saved_manifests,
    );
    let copy = saved.iter().find(|it| it.name == pod.name() && fits(host, pod, it, saved))?;
    let source = Source::copy(&host.name, &copy.path);
    let caveat = "without the changes since kubeadm saved it".to_owned();
    Some(Way { how: format!("from {}", copy.path), caveat, source })
}

fn from_kubeadm(host: &Host<'_>, path: &str) -> Option<Way> {
    let (wanted, node) = (host.wanted?, host.node()?);
    let kube = node.kube;
    let certificate =
        path.strip_suffix(".key").map_or(path.to_owned(), |stem| format!("{stem}.crt"));
    let (_, phase, authority) = PHASES.iter().find(|(end, ..)| certificate.ends_with(end))?;
    let member = host
        .etcd
        .filter(|(_, node)| node.is_run(Deployment::Kubeadm))
        .and_then(|(_, node)| node.etcd());
    let can = kube.tools.contains_key("kubeadm")
        && authority.is_none_or(|end| can_sign(kube, end))
        && (member.is_some() || !phase.contains("etcd"));
    let (read_on, database) = stored_objects(host).filter(|_| can)?;
    let old = replaced_by_kubeadm(host, path);
    let mut siblings = Pod::ALL[1..].iter().flat_map(|pod| kube.facts.manifests_of(pod.name()));
    let version =
        siblings.next().map(|it| it.tag().to_owned()).filter(|it| Version::parse(it).is_some());
    let regeneration = Regeneration {
        phase: (*phase).to_owned(),
        node: host.cluster.name(wanted),
        api_server: api_server(&node)?,
        version: version.filter(|_| pod_of(path).is_some()),
        names: old
            .as_ref()
            .and_then(|it| Some(it.identities.first()?.names.clone()))
            .unwrap_or_default(),
        server: old.and_then(|it| it.server),
        data_dir: member
            .filter(|_| pod_of(path) == Some(Pod::Etcd))
            .map(|etcd| etcd.data.path.clone()),
        read_on,
        database,
    };
    let caveat =
        "without what was added by hand or by patches, and is not in `kubeadm-config`".to_owned();
    Some(Way {
        how: "with kubeadm".to_owned(),
        caveat,
        source: Source::Kubeadm(Box::new(regeneration)),
    })
}

/// Returns the address and port that the host's API server advertises. SSH may reach the host at another address.
fn api_server(node: &Node<'_>) -> Option<String> {
    let wanted = node.host.wanted?;
    let declared = wanted.api_server.as_ref()?;
    let own = wanted.node_ips.first().filter(|ip| ip.contains(':') == declared.starts_with('['));
    let address = node
        .api_server_flag("advertise-address")
        .or(own.cloned())
        .unwrap_or(host_of(declared).to_owned());
    let port =
        node.api_server_flag("secure-port").or(declared.rsplit(':').next().map(str::to_owned))?;
    Some(if address.contains(':') {
        format!("[{address}]:{port}")
    } else {
        format!("{address}:{port}")
    })
}

/// Whether the host has this CA with an intact key. Without one, kubeadm signs nothing.
fn can_sign(kube: &KubeHost, end: &str) -> bool {
    let mut named = kube.certificates.iter().filter(|it| {
        it.path.ends_with(end) && it.path.contains("/etcd/") == end.contains("/etcd/")
    });
    named.any(|it| {
        it.has_key && !kube.facts.inputs.damaged.contains_key(&it.path.replace(".crt", ".key"))
    })
}

/// Returns a host from which the cluster's objects can be read, with its etcd database unless its API server is ready.
fn stored_objects(host: &Host<'_>) -> Option<(String, Option<String>)> {
    let hosts = &host.cluster.status.hosts;
    let has_client = |name: &&str| {
        hosts[*name]
            .kube()
            .is_some_and(|it| !it.facts.inputs.damaged.contains_key(&it.layout.admin_conf()))
    };
    let database = |name: &String| {
        let etcd = hosts
            .get(name)?
            .etcd
            .as_ref()
            .filter(|etcd| etcd.has_data() && !etcd.stored.database_damaged)?;
        Some((name.clone(), Some(format!("{}/member/snap/db", etcd.data.path))))
    };
    let api = host.cluster.ready_apis().find(has_client).map(|name| (name.to_owned(), None));
    api.or_else(|| [&host.name].into_iter().chain(hosts.keys()).find_map(database))
}
