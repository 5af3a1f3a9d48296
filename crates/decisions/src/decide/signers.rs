//! Chooses where certificates are signed, and which new hosts get a copy of a CA's key.
//!
//! A key stays where it is, unless a new host's role needs it or its predecessor had it.

use super::draft::DecisionBuilder;
use super::endpoints::kube;
use crate::decision::kube::KubeDecision;
use indexmap::IndexMap;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::ca_keys;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::kube::certificates::Issuer;
use rrecover_state::kube::status::Certificate;
use rrecover_state::status::Reach;

/// The advice for a CA whose key is on no reachable host.
pub(super) fn from_backup(view: &EtcdView<'_>) -> Remedy {
    if view.wanted.saved_files.is_some() {
        return Remedy::from("the key was not found in the backups either");
    }
    Remedy::from("if a backup has the key, sign with that").by("--identity BACKUP-KEY")
}

/// Returns the copies of the key of `ca`: those on hosts, and then those in the backup.
pub(super) fn keys_of(view: &EtcdView<'_>, ca: &Certificate) -> Vec<CaKey> {
    let mut keys = ca_keys::all(view.wanted, view.status);
    keys.retain(|key| key.identity == ca.identity());
    keys
}

/// Returns the copies of the key of the CA that the members trust. `near` is the host whose CA counts first.
pub(super) fn etcd_keys(view: &EtcdView<'_>, near: Option<&str>) -> Vec<CaKey> {
    let nodes = view.nodes.iter().filter(|node| node.etcd().is_some_and(|it| it.ca().is_some()));
    let trusted = nodes.min_by_key(|node| (node.host != near, node.is_refused(), node.declared()));
    trusted.and_then(|node| node.etcd()?.ca()).map_or_else(Vec::new, |ca| keys_of(view, ca))
}

/// Returns those of the new `members` that get the key of etcd's CA, each with the copy to take. `peers` are the members
/// that stay.
pub(super) fn for_members(
    view: &EtcdView<'_>,
    keys: &[CaKey],
    (members, peers): (&[&str], &[&str]),
) -> IndexMap<String, CaKey> {
    let Some(source) = keys.first() else { return IndexMap::new() };
    let has_key = |host: &&str| keys.iter().any(|it| it.archive.is_none() && it.host == *host);
    let is_kubesprays = |node: &EtcdNode<'_>| {
        node.etcd().is_some_and(|it| it.certificates.iter().any(|it| it.issuer() == Issuer::Etcd))
    };
    // Kubespray signs on whichever member is first in the inventory.
    let role_needs_it =
        view.nodes.iter().any(is_kubesprays) || (peers.len() > 1 && peers.iter().all(has_key));
    let mut hosts = members.to_vec();
    if !role_needs_it {
        let roles = view.roles;
        hosts = successors(view, keys, members, |old| roles.is_member(old) || !roles.is_node(old));
    }
    let lacking = hosts.into_iter().filter(|host| !has_key(host));
    lacking.map(|host| (host.to_owned(), source.clone())).collect()
}

/// Finds the keys that joining control planes need and their peer lacks. If one is nowhere, none is named, and the
/// preflight check refuses the join.
pub(super) fn for_control_planes(view: &EtcdView<'_>, decision: &mut KubeDecision) {
    let joining = decision.joining.iter().filter(|node| node.control_plane && !node.joined);
    let joining: Vec<String> = joining.map(|node| node.host.clone()).collect();
    let joining: Vec<&str> = joining.iter().map(String::as_str).collect();
    let Some(host) = decision.coordinator.as_deref().filter(|_| !joining.is_empty()) else {
        return;
    };
    let Some(peer) = kube(view.status, host).filter(|_| !view.wanted.signs_elsewhere) else {
        return;
    };
    let is_needed = |ca: &&Certificate| {
        let names = ["/ca.crt", "/front-proxy-ca.crt"];
        !ca.has_key
            && names.iter().any(|name| ca.path.ends_with(name))
            && (ca.authority() != "etcd-ca" || view.roles.is_stacked(host))
    };
    let needed = peer.certificates.iter().filter(is_needed).map(|ca| (ca, keys_of(view, ca)));
    let needed: Vec<(&Certificate, Vec<CaKey>)> = needed.collect();
    if needed.iter().any(|(_, keys)| keys.is_empty()) {
        return;
    }
    for (ca, keys) in needed {
        let roles = view.roles;
        let was_plane = |old: &str| roles.is_control_plane(old) || !roles.is_member(old);
        let heirs = successors(view, &keys, &joining, was_plane);
        for node in decision.joining.iter_mut().filter(|it| heirs.contains(&it.host.as_str())) {
            node.ca_keys.retain(|other| other.identity != ca.identity());
            node.ca_keys.push(keys[0].clone());
        }
        decision.signers.insert(ca.path.clone(), keys[0].clone());
    }
}

/// Returns those of the `joining` hosts that take the place of a host with one of `keys`: one of the same name, or one
/// of the same role that is broken, leaves, or is no longer in the inventory.
fn successors<'h>(
    view: &EtcdView<'_>,
    keys: &[CaKey],
    joining: &[&'h str],
    had_role: impl Fn(&str) -> bool,
) -> Vec<&'h str> {
    let wanted = view.wanted;
    let is_replaced = |host: &str| {
        !view.status.hosts.contains_key(host)
            || wanted.goal.leaves(host)
            || wanted.hosts.iter().any(|it| it.host == host && it.declared_broken)
            || wanted.nodes.iter().any(|it| it.host == host && it.declared_broken)
    };
    let held = keys.iter().filter(|key| !key.is_withdrawn);
    let mut old: Vec<&str> = held.map(|key| key.host.as_str()).collect();
    old.sort_unstable();
    old.dedup();
    let (same, new): (Vec<&str>, Vec<&str>) = joining.iter().partition(|host| old.contains(host));
    old.retain(|host| !same.contains(host) && had_role(host) && is_replaced(host));
    same.into_iter().chain(new.into_iter().take(old.len())).collect()
}

/// Returns each key that only one host has; none unless every etcd host and control plane was probed.
fn only_copies(view: &EtcdView<'_>) -> Vec<CaKey> {
    let is_probed = |host: &str| {
        let seen = view.status.hosts.get(host);
        seen.is_some_and(|it| it.reach == Reach::Reached && !matches!(it.kube, Some(Err(_))))
    };
    if view.distribution.conventions().group.is_some() || !view.roles.hosts().all(is_probed) {
        return Vec::new();
    }
    let all = ca_keys::all(view.wanted, view.status);
    let is_only = |key: &&CaKey| {
        let mut copies = all.iter().filter(|other| other.identity == key.identity);
        copies.all(|other| other.archive.is_none() && other.host == key.host)
    };
    all.iter().filter(is_only).cloned().collect()
}

/// Warns of keys that would be lost with a host that the cluster can do without.
pub(super) fn at_risk(view: &EtcdView<'_>) -> Option<Remedy> {
    let is_expendable = |host: &str| {
        let votes = view.voters().any(|node| node.host == Some(host));
        (!votes || view.quorum.voters > view.quorum.needed)
            && view.roles.control_planes().filter(|other| *other != host).count()
                >= usize::from(view.roles.is_control_plane(host))
    };
    let keys = only_copies(view).into_iter().filter(|key| is_expendable(&key.host));
    let places: Vec<String> = keys.map(|it| format!("{} has {}", it.host, it.key)).collect();
    (!places.is_empty()).then(|| {
        Remedy::from(format!(
            "only {}: copy a CA's key to a second host, or keep a backup, from which `--identity` takes it",
            places.join(", and only ")
        ))
    })
}

/// Warns of keys that only a leaving host has, and that no successor gets.
pub(super) fn warn_of_leaving(
    view: &EtcdView<'_>,
    leaving: &[String],
    draft: &mut DecisionBuilder,
) {
    let joining = draft.kube.iter().flat_map(|kube| &kube.joining);
    let copied = joining.flat_map(|node| &node.ca_keys).chain(draft.etcd.ca_key_copies.values());
    let copied: Vec<String> = copied.map(|key| key.identity.clone()).collect();
    // A new control plane gets all keys of its peer.
    let peer = draft.kube.as_ref().filter(|kube| kube.joining.iter().any(|it| it.control_plane));
    let peer = peer.and_then(|kube| kube.coordinator.clone());
    for key in only_copies(view) {
        let is_kept = copied.contains(&key.identity) || peer.as_ref() == Some(&key.host);
        if leaving.contains(&key.host) && !is_kept {
            let CaKey { host, key, .. } = key;
            draft.warn(format!("no other host has the CA key {key}: copy it from {host} first"));
        }
    }
}
