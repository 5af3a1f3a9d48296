//! Chooses the etcd members that are queried from a host, and adds their answers to its status.

use crate::{EtcdAccess, ProbeHost, host, largest_prefix, stored};
use futures_util::future::join_all;
use indexmap::IndexMap;
use rrecover_state::status::{EtcdConfig, EtcdHost, HostStatus, Member, MemberView};
use rrecover_state::url::same_url;

/// Queries the members' client and peer ports from a host, and adds the results to that host's etcd status.
pub(crate) async fn ask_from(
    access: &EtcdAccess,
    look: host::Look,
    target: &ProbeHost,
) -> EtcdHost {
    let known = other_peers(&look.etcd);
    let database = stored::database(&look.etcd);
    let (mut asked, answers, stored) = tokio::join!(
        ask_members(look.etcd, look.local_url, access, target),
        access.peer_answers(&known),
        stored::members(access, database, access.deadline),
    );
    asked.stored.members = stored;
    Box::pin(stored::read_idle_data(&mut asked, access, &target.name, access.deadline)).await;
    asked.peers.answers.extend(answers);
    // Also checks members that joined after this host's configuration was written.
    let more = unasked_peers(&asked);
    asked.peers.answers.extend(access.peer_answers(&more).await);
    size_up(&mut asked, look.quota, access, target).await;
    asked
}

/// Records the space quota, because etcd before 3.6 does not report it. If the database is nearly full, also records
/// the key prefix that uses the most space.
async fn size_up(etcd: &mut EtcdHost, quota: i64, access: &EtcdAccess, target: &ProbeHost) {
    let urls = own_urls(target, etcd.config.as_ref());
    if let Ok(view) = &mut etcd.own_view {
        if view.db_size_quota == 0 {
            view.db_size_quota = quota;
        }
        view.fullest = largest_prefix::fullest(access, &urls, view).await;
    }
}

/// Returns the other members' peer URLs according to the host's configuration.
fn other_peers(etcd: &EtcdHost) -> Vec<String> {
    let Some(config) = &etcd.config else { return Vec::new() };
    let mut urls: Vec<String> = config.initial_cluster.iter().map(|(_, url)| url.clone()).collect();
    urls.retain(|url| !config.peer_urls.iter().any(|own| same_url(own, url)));
    dedup(&mut urls);
    urls
}

/// Returns the peer URLs that still need the peer certificate check. Skips members that answer no client request.
fn unasked_peers(etcd: &EtcdHost) -> Vec<String> {
    let Ok(own) = &etcd.own_view else { return Vec::new() };
    let answers = |member: &&Member| {
        let mut views = etcd.peers.views.values().flatten();
        member.id != own.member_id && views.any(|view| view.member_id == member.id)
    };
    let members = own.members.iter().flatten().filter(answers);
    let mut urls: Vec<String> = members.flat_map(|member| member.peer_urls.clone()).collect();
    urls.retain(|url| !etcd.peers.answers.keys().any(|asked| same_url(asked, url)));
    urls
}

/// Queries the host's own member and all other members in parallel.
async fn ask_members(
    mut etcd: EtcdHost,
    local_url: Option<String>,
    access: &EtcdAccess,
    target: &ProbeHost,
) -> EtcdHost {
    let mut own = own_urls(target, etcd.config.as_ref());
    own.extend(local_url.filter(|_| etcd.running_for.is_some()));
    let mut peers: Vec<_> = target.peers.iter().filter(|url| !own.contains(url)).cloned().collect();
    dedup(&mut peers);

    let urls: Vec<_> = own.iter().chain(&peers).cloned().collect();
    let mut views = access.views(&urls).await;
    let peer_views = views.split_off(own.len());
    etcd.own_view = first_answer(views);
    if etcd.own_view.is_err() && etcd.running_for.is_some() {
        let url = etcd.config.iter().flat_map(|config| &config.peer_urls).next();
        etcd.peers.list = match url {
            Some(url) => access.peer_list(url).await,
            None => None,
        };
    }
    etcd.peers.views = peers.into_iter().zip(peer_views).collect::<IndexMap<_, _>>();
    etcd
}

/// Returns the client URLs of the host's own member. Combines the URL from the inventory with the URLs that the member
/// advertises, because the inventory's URL may be missing or outdated.
pub(crate) fn own_urls(target: &ProbeHost, config: Option<&EtcdConfig>) -> Vec<String> {
    let mut own = vec![target.client_url.clone()];
    own.extend(config.iter().flat_map(|config| config.client_urls.clone()));
    own.retain(|url| !url.is_empty());
    dedup(&mut own);
    own
}

/// Returns the first successful view, or else the first error.
fn first_answer(views: Vec<Result<MemberView, String>>) -> Result<MemberView, String> {
    let mut reason = None;
    for view in views {
        match view {
            Ok(view) => return Ok(view),
            Err(error) => reason = reason.or(Some(error)),
        }
    }
    Err(reason.unwrap_or_else(|| "no client URL is known".to_owned()))
}

fn dedup(urls: &mut Vec<String>) {
    let mut seen = std::collections::HashSet::new();
    urls.retain(|url| seen.insert(url.clone()));
}

/// Queries, from every host, the members that are in a member list but not in the inventory. Without this query, such
/// a member would be wrongly counted as dead.
pub(crate) async fn ask_the_unasked(
    hosts: &mut IndexMap<String, HostStatus>,
    ways: &[(String, EtcdAccess)],
    targets: &[ProbeHost],
) {
    let urls = unasked(hosts, targets);
    if urls.is_empty() {
        return;
    }
    let views = join_all(ways.iter().map(|(_, access)| access.views(&urls))).await;
    for ((name, _), views) in ways.iter().zip(views) {
        if let Some(etcd) = hosts.get_mut(name).and_then(|host| host.etcd.as_mut()) {
            etcd.peers.views.extend(urls.iter().cloned().zip(views));
        }
    }
}

/// Returns the client URLs of members that are in a member list but have not answered. Skips URLs in the inventory.
fn unasked(hosts: &IndexMap<String, HostStatus>, targets: &[ProbeHost]) -> Vec<String> {
    let etcds = hosts.values().filter_map(|host| host.etcd.as_ref());
    let views: Vec<&MemberView> = etcds
        .flat_map(|etcd| etcd.own_view.iter().chain(etcd.peers.views.values().flatten()))
        .collect();
    let silent = |member: &&Member| views.iter().all(|view| view.member_id != member.id);
    let asked = |url: &String| {
        let known = |target: &ProbeHost| target.peers.iter().any(|peer| same_url(peer, url));
        targets.iter().any(known)
    };
    let listed = views.iter().filter_map(|view| view.members.as_ref()).flatten();
    let mut urls: Vec<String> =
        listed.filter(silent).flat_map(|member| member.client_urls.clone()).collect();
    urls.retain(|url| !asked(url));
    dedup(&mut urls);
    urls
}
