//! Compares the copy of a file that is not a manifest with what the host last ran, by what kind of file it is.

use super::super::finding::Pod;
use crate::chain::pod_state;
use crate::chain::subject::{Host, Node};
use crate::repair_guard::{Effect, Settings};
use rrecover_state::kube::adapt::{adapted, file_name, is_authority, is_pem, other_half};
use rrecover_state::kube::encryption;
use rrecover_state::kube::last_ran::secrets::masked_url;
use rrecover_state::kube::last_ran::{File, Identity, digest, settings_of};
use rrecover_state::repair::{HostRepair, Regeneration, RepairAction, Source};
use rrecover_state::wanted::WantedNode;

/// The file that a repair would install.
pub(super) struct Copy<'a> {
    path: &'a str,
    /// `None` if its content is not known in advance.
    file: Option<File>,
    /// The other half of its key pair, at the same source.
    other: Option<&'a File>,
    /// The version of a binary.
    version: Option<String>,
    /// The host that it comes from.
    peer: Option<&'a str>,
    /// The inputs, if kubeadm creates the file.
    regeneration: Option<&'a Regeneration>,
}

impl<'a> Copy<'a> {
    /// Returns `None` if the repair installs no file.
    pub(super) fn of(host: &Host<'a>, repair: &'a HostRepair) -> Option<Self> {
        let path = repair.fix.path()?;
        let (half, binary) = (other_half(path).unwrap_or_default(), versioned(path));
        let mut copy =
            Self { path, file: None, other: None, version: None, peer: None, regeneration: None };
        match &repair.fix {
            RepairAction::Write { .. } => {
                let text = repair.content.clone();
                let digest = text.as_ref().map_or_default(digest);
                let record = host
                    .record()
                    .filter(|it| it.files.get(path).is_some_and(|it| it.digest == digest));
                let recorded =
                    record.and_then(|it| it.files.get(path)).cloned().unwrap_or_default();
                (copy.file, copy.other) = (
                    Some(File { digest, text, ..recorded }),
                    record.and_then(|it| it.files.get(&half)),
                );
            }
            RepairAction::Restore {
                source: Source::Host { host: name, path, replace, .. },
                ..
            } => {
                let peer = Host::new(host.cluster, name.clone());
                let own = |text: &Option<String>| text.as_ref().map(|it| adapted(it, replace));
                copy.file = peer.file(path).map(|it| File {
                    text: own(&it.text),
                    server: own(&it.server),
                    ..it.clone()
                });
                (copy.other, copy.version, copy.peer) =
                    (peer.file(&half), peer.versions().swap_remove(binary), Some(name.as_str()));
            }
            RepairAction::Restore { source: Source::Archive(tar), .. } => {
                let saved = host.cluster.wanted.saved_files.iter();
                let mut all = saved.flat_map(|saved| saved.hosts.values().chain(&saved.programs));
                if let Some(archive) = all.find(|archive| archive.path == *tar) {
                    (copy.file, copy.other) =
                        (archive.contents.get(path).cloned(), archive.contents.get(&half));
                    copy.version =
                        archive.record.as_ref().and_then(|it| it.versions.get(binary).cloned());
                }
            }
            RepairAction::Restore { source: Source::Kubeadm(how), .. } => {
                copy.regeneration = Some(how);
            }
            _ => return None,
        }
        Some(copy)
    }

    pub(super) fn text(&self) -> Option<String> {
        self.file.as_ref()?.text.clone()
    }
}

/// Returns the name of the binary that has the version of this one. A shim is released with containerd.
fn versioned(path: &str) -> &str {
    let name = file_name(path);
    if name.starts_with("containerd-shim") { "containerd" } else { name }
}

/// Returns the path on the host of the API server's encryption configuration.
pub(in crate::chain) fn encryption_configuration(node: &Node<'_>) -> Option<String> {
    encryption::configuration(node.kube.facts.manifests_of(Pod::ApiServer.name()).next()?)
}

/// Returns a version as a Node reports it: the kubelet drops a suffix that is not valid in a semantic version.
pub(super) fn as_reported(version: &str) -> &str {
    let suffix = version.trim_start_matches(|it: char| it.is_ascii_digit() || it == '.');
    let is_valid = suffix.starts_with(['-', '+']) && !suffix.contains(['~', '_']);
    if is_valid || suffix == version { version } else { &version[..version.len() - suffix.len()] }
}

pub(super) fn effect(host: &Host<'_>, copy: &Copy<'_>) -> Effect {
    let (path, file) = (copy.path, copy.file.as_ref());
    let recorded = host.record().and_then(|record| record.files.get(path));
    if host.is_binary(path) && recorded.is_none() {
        let line = |it: String| vec![format!("version {} {}", file_name(path), as_reported(&it))];
        let binary = versioned(path);
        let installed = host.versions().swap_remove(binary).filter(|_| binary != file_name(path));
        let last = installed.or_else(|| host.last_version(binary));
        return comparing(last.map(line), copy.version.clone().map(line));
    }
    if let Some(how) = copy.regeneration.filter(|how| how.phase != Regeneration::KUBELET_CONFIG) {
        return reissued(host, path, how);
    }
    // Of a webhook's kubeconfig, a record has only the digest.
    let is_kubeconfig = |file: &File| file.server.is_some();
    if is_pem(path) || (file.is_some_and(is_kubeconfig) && recorded.is_none_or(is_kubeconfig)) {
        return credential(host, copy);
    }
    let as_text = recorded.or(host.file(path)).is_some_and(|it| it.text.is_some());
    let lines = |file: &File| {
        if as_text { file.text.as_deref().map(settings_of) } else { Some(content(file)) }
    };
    let mut effect = comparing(recorded.and_then(lines), file.and_then(lines));
    if let Some((settings, own)) = effect.settings.as_mut().zip(host.file(path)) {
        (settings.present, settings.error) = (lines(own).unwrap_or_default(), Some(errors(host)));
    }
    if host.node().and_then(|node| encryption_configuration(&node)).is_some_and(|it| it == path) {
        // An API server is ready only if it can decrypt every Secret with the file that it has read.
        let has_read = |wanted: &WantedNode| {
            let peer =
                Host { wanted: Some(wanted), ..Host::new(host.cluster, wanted.host.clone()) };
            peer.node().is_some_and(|node| {
                node.works(Pod::ApiServer)
                    && encryption_configuration(&node).is_some_and(|it| it == path)
                    && !node.unread_by(Pod::ApiServer).contains(path)
            })
        };
        if host.peers().any(|it| Some(&*it.wanted.host) == copy.peer && has_read(it.wanted)) {
            return Effect::default();
        }
        let needed = host.evidence().and_then(|it| it.objects.encryption_keys.clone());
        let keys = copy.text().and_then(|text| encryption::Rules::parse(&text));
        effect.keys = Some(
            keys.map_or((Vec::new(), None), |it| (it.all_keys().into_keys().collect(), needed)),
        );
    }
    effect
}

fn comparing(last: Option<Vec<String>>, result: Option<Vec<String>>) -> Effect {
    Effect { settings: Some(Settings { last, result, ..Settings::default() }), ..Effect::default() }
}

/// Stands for a content that is not shown.
fn content(file: &File) -> Vec<String> {
    vec![format!("content with the SHA-256 {:.12}", file.digest)]
}

/// Returns the errors of the host's units, and those with which the kubelet fails to start a pod.
fn errors(host: &Host<'_>) -> String {
    let all = host.facts().flat_map(|facts| {
        let exits = [&facts.runtime, &facts.kubelet]
            .into_iter()
            .filter_map(|it| it.exit.as_ref()?.error.clone());
        exits.chain(
            Pod::ALL
                .into_iter()
                .filter_map(|pod| pod_state::not_started(facts, pod.name()).cloned()),
        )
    });
    all.collect::<Vec<_>>().join("\n")
}

/// Returns the certificates in the host's intact files. Of a lost CA, the record's counts, unless it is `path`.
fn kept(host: &Host<'_>, path: &str) -> Vec<Identity> {
    let own = host
        .facts()
        .flat_map(|facts| facts.inputs.files.keys())
        .filter_map(|it| Some((it, host.file(it)?)));
    let recorded = host.record().into_iter().flat_map(|record| &record.files);
    let lost = recorded.filter(|(it, _)| is_authority(it) && host.file(it).is_none());
    own.chain(lost)
        .filter(|(it, _)| *it != path)
        .flat_map(|(_, file)| file.identities.clone())
        .collect()
}

/// Compares a certificate, key or kubeconfig. A CA has to keep its keys; any other certificate only its identity.
fn credential(host: &Host<'_>, copy: &Copy<'_>) -> Effect {
    let (path, half) = (copy.path, other_half(copy.path).unwrap_or_default());
    let own = host.file(&half);
    // Control planes share their CAs, so a working one is a later reference than the record. Neither counts if it has
    // another key pair, as after a rotation.
    let is_ready = |name: &str| is_authority(path) && host.cluster.serves(name);
    let peers =
        host.peers().filter(|peer| is_ready(&peer.wanted.host) && peer.kube.facts.has_intact(path));
    let mut references =
        peers.map(|peer| &peer.kube.facts.inputs.files).chain(host.record().map(|it| &it.files));
    let reference = references.find(|files| {
        own.zip(files.get(&half)).is_none_or(|(now, then)| now.half() == then.half())
    });
    let lines = |file: &File| match (is_authority(path), &file.identities[..]) {
        (true, []) => content(file),
        (true, all) => all.iter().map(|it| format!("public key {}", it.key)).collect(),
        (false, all) => {
            let subject =
                all.first().map(|it| format!("subject {}, issued by {}", it.subject, it.issuer));
            let names = all.first().map_or_default(|it| &it.names[..]);
            subject.into_iter().chain(addresses(names, file.server.as_ref())).collect()
        }
    };
    let (last, result) =
        (reference.and_then(|it| it.get(path)).map(lines), copy.file.as_ref().map(lines));
    let halves =
        own.zip(copy.other).map(|(own, other)| (own.half().to_owned(), other.half().to_owned()));
    // The step also copies the other half if the host has lost it.
    let copies = copy.file.iter().chain(copy.other.filter(|_| own.is_none()));
    let (installed, kept): (Vec<_>, _) =
        (copies.flat_map(|it| it.identities.clone()).collect(), kept(host, path));
    // Without a record, the host's other files have to vouch for the copy. All nodes share their CAs.
    let fits = halves.is_some()
        || copy.peer.is_some()
        || kept.iter().any(|it| it.is_issued_by(&installed).is_some())
        || installed.iter().any(|it| it.is_issued_by(&kept).is_some());
    let is_unpaired = own.is_some() && halves.is_none() && !is_authority(path);
    let last = last.or(result.clone().filter(|_| fits));
    Effect { halves, installed, kept, ..comparing(last, result.filter(|_| !is_unpaired)) }
}

fn addresses(names: &[String], server: Option<&String>) -> Vec<String> {
    let mut names: Vec<String> = names.iter().map(|name| format!("name {name}")).collect();
    names.sort();
    names.into_iter().chain(server.map(|url| format!("server {}", masked_url(url)))).collect()
}

/// Returns the newest known state of the certificate or kubeconfig that kubeadm replaces to restore `path`.
pub(super) fn replaced_by_kubeadm(host: &Host<'_>, path: &str) -> Option<File> {
    let path = match path.strip_suffix(".key") {
        Some(stem) => format!("{stem}.crt"),
        None if path.ends_with(super::contents::KUBELET_CERTIFICATE) => host
            .facts()
            .flat_map(|it| &it.kubelet.needs)
            .find(|it| it.ends_with("/kubelet.conf"))?
            .clone(),
        None => path.to_owned(),
    };
    let recorded = || host.record()?.files.get(&path);
    host.file(&path)
        .or_else(recorded)
        .or_else(|| host.archive()?.contents.get(&path))
        .cloned()
        .or_else(|| {
            // API servers share their names, apart from those of the hosts.
            let node = host.node().filter(|_| file_name(&path) == "apiserver.crt")?;
            let peer = host.peers().find(|peer| peer.kube.facts.has_intact(&path))?;
            let (mut file, replace) =
                (peer.kube.facts.inputs.files.get(&path)?.clone(), peer.renamed(&node));
            let names = &mut file.identities.first_mut()?.names;
            // The peer's own address may also be the cluster's endpoint.
            names.extend(names.clone().iter().filter_map(|name| replace.get(name).cloned()));
            Some(file)
        })
}

/// kubeadm issues a new key pair with the host's CA. That has to keep the issuer, and every known name and address.
fn reissued(host: &Host<'_>, path: &str, how: &Regeneration) -> Effect {
    let Some(old) = replaced_by_kubeadm(host, path) else {
        // Only the API server has clients outside the cluster, whose names for it kubeadm may not know.
        return if how.phase == "certs apiserver" {
            comparing(None, None)
        } else {
            Effect::default()
        };
    };
    let (first, cas) = (old.identities.first(), kept(host, path));
    let mut last = addresses(first.map_or_default(|it| &it.names[..]), old.server.as_ref());
    let is_foreign = |it: &&Identity| cas.iter().all(|ca| ca.subject != it.issuer);
    last.extend(first.filter(is_foreign).map(|it| format!("issued by {}", it.issuer)));
    comparing(Some(last), Some(addresses(&how.names, how.server.as_ref())))
}

pub(super) const KUBELET_CERTIFICATE: &str = "/kubelet-client-current.pem";
