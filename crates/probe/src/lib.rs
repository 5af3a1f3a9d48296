//! Probes hosts in parallel and builds a [`ClusterStatus`]. Every probe is read-only and has a deadline.
//!
//! On each host, the collector fetches the local state. Then all members are queried from
//! that host, through a tunnel in the SSH connection, or with etcdctl if its sshd forbids tunnels: see [`EtcdAccess`].
//! Members that appear only in member lists are queried last. Probe failures are recorded in the status, not returned.
//! Each member's peer certificate is also presented to the other members: see `peer_trust`.
#![expect(missing_docs, reason = "some older items have none")]
#![cfg_attr(all(test, not(feature = "test-hosts")), allow(dead_code, unused_imports))]

mod access;
mod api;
mod certificates;
pub mod collector;
mod copied;
mod data_dir;
mod discover;
mod distributions;
mod edges;
mod error;
pub mod etcd_json;
mod etcdctl;
mod files;
mod firewall;
mod generated;
mod host;
mod host_tools;
mod identity;
mod key_search;
mod kube;
mod kube_layout;
pub mod kubeconfig_readers;
mod largest_prefix;
mod layout;
mod left_behind;
mod listening;
mod local;
mod manifest;
mod marks;
pub mod member;
mod node;
mod packages;
pub mod parts;
mod past;
mod peer;
mod peer_port;
mod peer_trust;
mod recording;
pub mod relay;
mod running_pods;
mod sample;
pub mod scrubber;
mod server;
mod snapshot;
mod stored;
mod tunnel;

#[cfg(test)]
mod kube_tests;
#[cfg(test)]
mod tests;

pub use access::EtcdAccess;
pub use api::client::client_script;
pub use api::server::ApiServer;
pub use api::waiting::awaited_by_pod;
pub use certificates::{CertificatePaths, certificate, certificates};
pub use collector::of_any_length;
pub use copied::{download, read_copy, save_output};
pub use discover::discover;
pub use edges::try_as_kubelet;
pub use error::AccessError;
pub use files::describe;
pub use firewall::firewall;
pub use generated::{for_init, generated_manifests};
pub use host::LookError;
pub use kube_layout::kube_layout;
pub use layout::{MOST_BYTES as MOST_FILE_BYTES, configuration, layout, with_layout};
pub use listening::listening;
pub use manifest::manifest;
pub use member::log::blames_data;
pub use packages::modified_files;
pub use past::{data_directories, stored_objects};
pub use recording::Recording;
pub use running_pods::running_pods;
pub use server::{ServerLayout, server_layout, server_with_tokens};
pub use stored::progress_of;
pub use tunnel::with_causes;

use futures_util::future::{join, join_all};
use futures_util::stream::{self, StreamExt as _};
use indexmap::IndexMap;
use rrecover_ssh::{Connection, Pool, RunAs, TransportError};
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::kube::server::Datastore;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::{
    ClusterStatus, DataContent, EtcdConfig, EtcdHost, HostStatus, Member, MemberView, Reach, Unit,
};
use rrecover_state::url::same_url;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::OnceLock;
use std::time::Duration;

/// A host to probe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeHost {
    /// The host's name in the inventory.
    pub name: String,
    /// etcd's paths on the host.
    pub paths: EtcdPaths,
    /// The client URL of the host's member according to the inventory; empty if no address is known.
    pub client_url: String,
    /// The client URLs of all desired members. The list may include the URL of this host's member.
    pub peers: Vec<String>,
    /// Whether to probe etcd.
    pub etcd: bool,
    /// Kubernetes' paths on the host; `None` if Kubernetes is not probed.
    pub kube: Option<KubePaths>,
    /// The API servers as `host:port`.
    pub api_servers: Vec<String>,
}

/// The time and size limits of a probe. A probe connects, runs the script, queries the members in the inventory, and
/// then queries the other members. Each query may be retried once with etcdctl. In the worst case, all timeouts add up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeLimits {
    /// The fallback timeout for connecting and logging in. It must exceed the connection pool's own timeout, so that
    /// the pool times out first and records which hosts did not answer.
    pub connect: Duration,
    /// The no-output timeout of a host's probe script. The timeout doubles after the script's first output.
    pub host: Duration,
    /// Extra time for a busy host. The probe script's no-output timeout is at least `host` plus this value.
    pub busy_host: Duration,
    /// The timeout for the whole probe script. It applies even if the script still makes progress.
    pub total: Duration,
    /// The timeout for querying a member, including the time to connect.
    pub member: Duration,
    /// The size in bytes above which a database is not hashed. Hashing reads the whole file and delays etcd's writes.
    pub hash_bytes: u64,
}

impl Default for ProbeLimits {
    fn default() -> Self {
        Self {
            connect: Duration::from_secs(15),
            host: Duration::from_secs(8),
            busy_host: Duration::ZERO,
            total: Duration::from_secs(120),
            member: Duration::from_secs(3),
            hash_bytes: 512 << 20,
        }
    }
}

impl ProbeLimits {
    /// Returns limits with longer timeouts. Playbook steps use them, because a step can wait for a busy host.
    pub fn patient() -> Self {
        let usual = Self::default();
        Self { busy_host: usual.total, ..usual }
    }
}

/// The advice for a host that accepted the login but did not answer in time.
pub const BUSY: &str =
    "wait until the load is lower, or allow more time with `--probe-timeout SECONDS`";

/// A host counts as slow if its probe takes longer than this. The value exceeds the probe's API server timeout.
const SLOW: Duration = Duration::from_secs(9);
/// The factor by which the deadline for member requests grows on a slow host.
const SLOW_MEMBERS: u32 = 3;

/// How many hosts are probed concurrently. A cluster may have thousands of workers.
const MOST_AT_ONCE: usize = 100;

/// What a long probe waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Awaited {
    Host,
    /// The host has answered the probe of etcd, so it is not slow itself.
    Kubernetes,
}

/// Probes `targets`, up to 100 at a time, and returns their state in the same order. Changes nothing.
pub async fn observe(pool: &Pool, targets: &[ProbeHost], limits: &ProbeLimits) -> ClusterStatus {
    observe_telling(pool, targets, limits, &|_, _| (), None).await
}

/// Like [`observe`], and calls `slow` with the name of each host whose probe takes long. Kubernetes is not
/// probed again on the hosts where the `earlier` probe has seen it.
pub async fn observe_telling(
    pool: &Pool,
    targets: &[ProbeHost],
    limits: &ProbeLimits,
    slow: &(dyn Fn(&str, Awaited) + Sync),
    earlier: Option<&ClusterStatus>,
) -> ClusterStatus {
    let observed_at = jiff::Timestamp::now().to_string();
    let look = async |(at, target)| {
        (at, Box::pin(observe_host(pool, target, limits, slow, earlier)).await)
    };
    // Collects results in any order, so that a powered-off host does not delay the others.
    let looks = stream::iter(targets.iter().enumerate().map(look)).buffer_unordered(MOST_AT_ONCE);
    let mut seen: BTreeMap<usize, _> = looks.collect().await;
    let again = like_their_peers(targets, seen.values().map(|(host, _)| host));
    seen.extend(join_all(again.iter().map(|(at, target)| look((*at, target)))).await);
    let (mut hosts, mut ways) = (IndexMap::new(), Vec::new());
    for (target, (host, access)) in targets.iter().zip(seen.into_values()) {
        ways.extend(access.map(|access| (target.name.clone(), access)));
        hosts.insert(target.name.clone(), host);
    }
    ask_the_unasked(&mut hosts, &ways, targets).await;
    Box::pin(sample::add(&mut hosts, &ways, targets, limits.hash_bytes)).await;
    ClusterStatus { observed_at, hosts, ..ClusterStatus::default() }.with_inherited_layouts()
}

/// Returns the hosts without an etcd member, and their indexes, for a second probe. That probe inspects the data
/// directory path that the peers use, because a new member will use that path, and old data may still be there.
fn like_their_peers<'a>(
    targets: &[ProbeHost],
    seen: impl Iterator<Item = &'a HostStatus> + Clone,
) -> Vec<(usize, ProbeHost)> {
    let layout = |host: &'a HostStatus| host.etcd.as_ref()?.layout.as_deref();
    let Some(peer) =
        seen.clone().filter_map(layout).find(|it| it.has_member() || it.pod().is_some())
    else {
        return Vec::new();
    };
    let again = |(at, (target, host)): (usize, (&ProbeHost, &'a HostStatus))| {
        // A node that has only lost etcd's manifest may have had another directory.
        let is_new = peer.has_member() || host.kube().is_some_and(KubeHost::is_fresh);
        layout(host).filter(|it| is_new && !it.has_member() && it.data_dir != peer.data_dir)?;
        let paths = EtcdPaths { data_dir: peer.data_dir.clone(), ..target.paths.clone() };
        Some((at, ProbeHost { paths, ..target.clone() }))
    };
    targets.iter().zip(seen).enumerate().filter_map(again).collect()
}

/// Queries, from every host, the members that are in a member list but not in the inventory. Without this query, such
/// a member would be wrongly counted as dead.
async fn ask_the_unasked(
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

/// Probes one host. Returns the host's status, and a client that queries etcd members from that host.
async fn observe_host(
    pool: &Pool,
    target: &ProbeHost,
    limits: &ProbeLimits,
    slow: &(dyn Fn(&str, Awaited) + Sync),
    earlier: Option<&ClusterStatus>,
) -> (HostStatus, Option<EtcdAccess>) {
    let not_seen = |reach| (HostStatus::unseen(reach), None);
    let failed = |error: &TransportError| match error {
        TransportError::Deadline { .. } => (unfinished(vec!["begin".to_owned()]), None),
        _ => (HostStatus { remedy: error.hint(), ..HostStatus::unseen(reach(error)) }, None),
    };
    let connected = tokio::time::timeout(limits.connect, pool.connect(&target.name)).await;
    let run_as = pool.run_as(&target.name);
    let connection = match connected {
        Ok(Ok(connection)) => connection,
        Ok(Err(error)) => return failed(&error),
        Err(_) => {
            let reason = format!("no connection after {:?}", limits.connect);
            return not_seen(Reach::Unreachable { reason });
        }
    };
    let (read, was_slow) =
        read_host(&*connection, run_as.clone(), target, limits, slow, earlier).await;
    let (look, kube) = match read {
        Ok(both) => both,
        Err(LookError::Transport(error)) => return failed(&error),
        Err(LookError::Unanswered(late)) => return (unfinished(late), None),
        Err(error) => return not_seen(Reach::Denied { reason: error.to_string() }),
    };
    let (whole, data_seen) = (look.unanswered.is_empty(), look.data_seen);
    let seen = if whole {
        HostStatus::unseen(Reach::Reached)
    } else {
        unfinished(look.unanswered.clone())
    };
    let seen = HostStatus { clock_offset_ms: look.clock_offset_ms, kube, ..seen };
    if !target.etcd || seen.server().is_some_and(|it| it.without_etcd) {
        return (seen, None);
    }
    if seen.server().is_some_and(|it| it.datastore != Datastore::Etcd) {
        // The probe of etcd has also read the marks of earlier runs.
        let etcd = EtcdHost { running_for: None, ..look.etcd };
        return (HostStatus { etcd: Some(etcd), ..seen }, None);
    }
    let deadline = limits.member * if was_slow && whole { SLOW_MEMBERS } else { 1 };
    let access = EtcdAccess::new(connection, run_as, &target.paths, &look).deadline(deadline);
    let mut etcd = ask_from(&access, look, target).await;
    // Without its configuration the member cannot be queried, and a live cluster could be mistaken for a lost one.
    if whole && etcd.config.is_none() && etcd.own_view.is_err() && etcd.unit == Unit::Active {
        let EtcdPaths { unit, env_file, .. } = &target.paths;
        let reason = format!(
            "etcd runs, but neither the unit `{unit}` nor `{env_file}` configures a member"
        );
        let remedy = Distribution::of_server(unit).is_none().then(|| format!(
            "set `etcd_unit` or `etcd_env_file` in the inventory; if this etcd is only a package's default service, \
             stop it: `systemctl disable --now {unit}`"
        ));
        return (HostStatus { remedy, ..HostStatus::unseen(Reach::Denied { reason }) }, None);
    }
    // An uninspected data directory must not count as missing. If the member answers, uses the size that it reports.
    if !data_seen {
        let Ok(view) = &etcd.own_view else { return (seen, Some(access)) };
        let db_bytes = u64::try_from(view.db_size).unwrap_or(0);
        etcd.data.content = DataContent::Present { db_bytes, revision: None };
    }
    (HostStatus { etcd: Some(etcd), ..seen }, Some(access))
}

/// Returns the status of a host whose probe timed out. The host counts as unreached, so no decision uses partial data.
fn unfinished(unanswered: Vec<String>) -> HostStatus {
    let unseen = HostStatus::unseen(Reach::Denied { reason: too_slow(&unanswered) });
    HostStatus { remedy: Some(BUSY.to_owned()), unanswered, ..unseen }
}

fn too_slow(unanswered: &[String]) -> String {
    format!("the host is too slow: the probe timed out in section `{}`", unanswered.join("`, `"))
}

/// Reads etcd and Kubernetes on a host. The last return value is true if the host was slow.
async fn read_host(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    target: &ProbeHost,
    limits: &ProbeLimits,
    slow: &(dyn Fn(&str, Awaited) + Sync),
    earlier: Option<&ClusterStatus>,
) -> (Result<(host::Look, Option<Result<KubeHost, String>>), LookError>, bool) {
    let known =
        earlier.and_then(|it| it.hosts.get(&target.name)?.kube()).filter(|_| target.kube.is_some());
    let paths = target.kube.as_ref().filter(|_| known.is_none());
    let reader = paths
        .map(|it| kube::Kubernetes::new((it, &target.paths), limits, Some(&target.api_servers)));
    let answered = OnceLock::new();
    let mut both = pin!(async {
        let servers = paths.map_or(&[][..], |_| &target.api_servers);
        let local = local::read((connection, run_as), target, reader, limits, || {
            answered.get_or_init(|| ());
        });
        let (local, reaches) =
            join(Box::pin(local), kube::reaches(connection, servers, limits.host / 2)).await;
        let (look, mut node) = local?;
        if let Some(Ok(node)) = &mut node {
            node.reaches = reaches;
            node.facts.edges.unreachable =
                kube::unreachable(connection, node, limits.host / 4).await;
        }
        Ok((look, known.cloned().map(Ok).or(node.map(|it| it.map_err(|error| error.to_string())))))
    });
    if let Ok(read) = tokio::time::timeout(SLOW, &mut both).await {
        return (read, false);
    }
    slow(&target.name, answered.get().map_or(Awaited::Host, |()| Awaited::Kubernetes));
    (both.await, true)
}

/// Queries the members' client and peer ports from a host, and adds the results to that host's etcd status.
async fn ask_from(access: &EtcdAccess, look: host::Look, target: &ProbeHost) -> EtcdHost {
    let known = other_peers(&look.etcd);
    let database = stored::database(&look.etcd);
    let (mut asked, answers, stored) = tokio::join!(
        ask_members(look.etcd, access, target),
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

/// Classifies a connection error. A host that does not answer may be off; a host that refuses the login is running.
fn reach(error: &TransportError) -> Reach {
    match error {
        // Omits the host's name, which is added when the reason is displayed.
        TransportError::Unreachable { address, reason, .. } => {
            Reach::Unreachable { reason: format!("{address} does not answer: {reason}") }
        }
        TransportError::Lost { .. } => Reach::Unreachable { reason: error.to_string() },
        _ => Reach::Denied { reason: error.to_string() },
    }
}

/// Queries the host's own member and all other members in parallel.
async fn ask_members(mut etcd: EtcdHost, access: &EtcdAccess, target: &ProbeHost) -> EtcdHost {
    let own = own_urls(target, etcd.config.as_ref());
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
fn own_urls(target: &ProbeHost, config: Option<&EtcdConfig>) -> Vec<String> {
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
