//! Infers the membership from etcd's configuration and the inventory when no member answers.

use rrecover_state::goal::Goal;
use rrecover_state::paths::Deployment;
use rrecover_state::replica::{Replica, stragglers};
use rrecover_state::status::{ClusterStatus, EtcdHost, HostStatus, Member};
use rrecover_state::url::{host_of, same_url, share_url};
use rrecover_state::wanted::{WantedCluster, WantedHost};
use std::collections::BTreeMap;

/// Returns the member list that most hosts with data are configured with. It may be outdated.
pub(super) fn configured_members(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<Member> {
    let mut found: BTreeMap<Vec<(String, String)>, usize> = BTreeMap::new();
    let stragglers = stragglers(status);
    for (name, host) in &status.hosts {
        let (Some(etcd), Some(config)) = (&host.etcd, host.config()) else { continue };
        if config.initial_cluster.is_empty() || stragglers.iter().any(|one| one.host == name) {
            continue;
        }
        // A restore writes the configuration last, so prefer the member list in the restore record.
        let restored = Replica { host: name, etcd }.unused_restore();
        let mut list = restored.map_or(&config.initial_cluster, |record| &record.members).clone();
        if restored.is_none() {
            list.retain(|member| !is_removed(etcd, member));
        }
        list.retain(|(_, url)| !has_left(wanted, etcd, url));
        list.sort();
        let kept = etcd.has_data() || !etcd.marks.leftovers.is_empty();
        // Configuration restored from a backup lists members whose hosts no longer exist.
        if !kept && wanted.goal == Goal::Bootstrap {
            continue;
        }
        *found.entry(list).or_default() += match (restored, etcd.has_data(), kept) {
            (Some(_), ..) => 1_000_000,
            (_, true, _) => 10_000,
            (_, _, true) => 100,
            _ => 1,
        };
    }
    let most = found.into_iter().max_by_key(|(list, times)| (*times, list.len()));
    let learners = learners(status);
    let mut members: Vec<Member> = Vec::new();
    for (name, url) in most.map_or_default(|(list, _)| list) {
        let learner = learners.contains(&&name);
        match members.iter_mut().find(|member| member.name == name) {
            Some(member) => member.peer_urls.push(url),
            None => {
                members.push(Member { name, peer_urls: vec![url], learner, ..Member::default() });
            }
        }
    }
    // A server passes the member list to etcd only once, so its configuration lacks it after a restart. RKE2 keeps
    // it, but as it was when that member joined.
    let is_server = |etcd: &EtcdHost| match etcd.deployment {
        Some(Deployment::Embedded) => etcd.has_data(),
        other => other == Some(Deployment::Server),
    };
    let has_servers = status.hosts.values().flat_map(|host| &host.etcd).any(is_server);
    let is_embedded = |etcd: &EtcdHost| etcd.deployment == Some(Deployment::Embedded);
    let may_be_short =
        members.is_empty() || status.hosts.values().flat_map(|host| &host.etcd).any(is_embedded);
    let has_pods = status.hosts.values().flat_map(|host| &host.etcd).any(is_pod);
    if has_pods || (may_be_short && has_servers) {
        members.extend(joined_later(wanted, status, &members));
    }
    members.extend(only_in_data(status, &members));
    members
}

/// Returns the members that the most advanced data lists beyond the `known` ones. Neither the configuration nor the
/// inventory has to name them, and they may have quorum.
fn only_in_data(status: &ClusterStatus, known: &[Member]) -> Vec<Member> {
    let of_log =
        |one: Replica<'_>| Some((one.etcd.last_entry()?, one.etcd.logged_members()?.to_vec()));
    let of_database = |one: Replica<'_>| {
        // A restore by etcd 3.4 leaves the old members in the database, the host's own among them.
        let stored = one.etcd.stored.members.as_ref().filter(|_| one.ids().len() <= 1)?;
        let members = stored.iter().map(|it| Member {
            name: it.name.clone(),
            peer_urls: it.peer_urls.clone(),
            learner: it.learner,
            ..Member::default()
        });
        Some((one.etcd.stored.progress.as_ref().map(|at| (at.term, at.index))?, members.collect()))
    };
    let current = Replica::all(status).filter(|one| !one.is_superseded(status));
    let lists = current.filter_map(|one| of_log(one).or_else(|| of_database(one)));
    let is_known = |one: &Member| {
        known.iter().any(|it| it.name == one.name || share_url(&it.peer_urls, &one.peer_urls))
    };
    let newest = lists.max_by_key(|(position, _)| *position).map_or_default(|(_, list)| list);
    // A member without a name would count as never started, but the files may only lack the name.
    let named = |one: Member| {
        let address = host_of(one.peer_urls.first()?).to_owned();
        Some(Member { name: if one.started() { one.name } else { address }, id: 0, ..one })
    };
    // A known member may be listed at its former address.
    let more = newest.len().saturating_sub(known.len());
    newest.into_iter().filter(|one| !is_known(one)).filter_map(named).take(more).collect()
}

/// Whether a host's log, or else its database, shows that a member was removed after the configuration was written. They
/// show nothing before they have the host's own member.
fn is_removed(etcd: &EtcdHost, (name, url): &(String, String)) -> bool {
    let Some(own) = &etcd.config else { return false };
    let has = |urls: &[String], url: &String| urls.iter().any(|it| same_url(it, url));
    if let Some(logged) = etcd.logged_members() {
        return logged.iter().any(|it| share_url(&it.peer_urls, &own.peer_urls))
            && logged.iter().all(|it| !has(&it.peer_urls, url));
    }
    let stored = etcd.stored.members.as_deref().unwrap_or_default();
    stored.iter().any(|it| it.name == own.name || share_url(&it.peer_urls, &own.peer_urls))
        && stored.iter().all(|it| {
            let is_named = !it.name.is_empty() || !it.peer_urls.is_empty();
            is_named && it.name != *name && !has(&it.peer_urls, url)
        })
}

/// Whether the snapshot shows that a member in the manifest of a pod without data was removed. That list is as old as the
/// pod's own member, so a snapshot with that member is newer.
fn has_left(wanted: &WantedCluster, etcd: &EtcdHost, peer_url: &str) -> bool {
    let saved = wanted.snapshot.iter().flat_map(|it| &it.peer_urls);
    let is_saved = |url: &str| saved.clone().any(|it| same_url(it, url));
    is_pod(etcd)
        && !etcd.has_data()
        && etcd.config.iter().flat_map(|it| &it.peer_urls).any(|own| is_saved(own))
        && !is_saved(peer_url)
        && wanted.hosts.iter().all(|it| !same_url(&it.peer_url, peer_url))
}

fn is_pod(etcd: &EtcdHost) -> bool {
    etcd.deployment == Some(Deployment::Kubeadm)
}

/// Returns the learners' names from the most advanced database. The configuration does not identify learners.
fn learners(status: &ClusterStatus) -> Vec<&String> {
    let current = Replica::all(status).filter(|one| !one.is_superseded(status));
    let newest =
        current.max_by_key(|one| one.etcd.stored.progress.as_ref().map(|at| (at.term, at.index)));
    let stored = newest.into_iter().flat_map(|one| one.etcd.stored.members.iter().flatten());
    stored.filter(|one| one.learner).map(|one| &one.name).collect()
}

/// Returns the inventory hosts that may have joined after the `known` members. A static pod manifest lists only the
/// members that existed when its own member joined. Skips hosts that show no trace of a member.
fn joined_later(wanted: &WantedCluster, status: &ClusterStatus, known: &[Member]) -> Vec<Member> {
    let has_none = |host: &WantedHost| {
        let etcd = status.hosts.get(&host.host).and_then(|seen| seen.etcd.as_ref());
        !host.declared_broken
            && etcd.is_some_and(|etcd| !etcd.has_traces() && etcd.marks.leftovers.is_empty())
    };
    let is_known = |host: &WantedHost| {
        // A host whose address has changed still has its member's URL in its own configuration.
        let config = status.hosts.get(&host.host).and_then(HostStatus::config);
        let mut urls =
            config.into_iter().flat_map(|config| &config.peer_urls).chain([&host.peer_url]);
        urls.any(|own| {
            known.iter().flat_map(|member| &member.peer_urls).any(|url| same_url(url, own))
        })
    };
    let later = wanted.hosts.iter().filter(|host| !host.peer_url.is_empty());
    later
        .filter(|host| !is_known(host) && !has_none(host))
        .map(|host| Member {
            name: host.member_name.clone(),
            peer_urls: vec![host.peer_url.clone()],
            ..Member::default()
        })
        .collect()
}
