//! Connects to the hosts, reads each of them, and has their etcd members queried.

use crate::queries::{ask_from, ask_the_unasked};
use crate::{EtcdAccess, LookError, ProbeHost, ProbeLimits, host, kube, local, sample};
use futures_util::future::{join, join_all};
use futures_util::stream::{self, StreamExt as _};
use indexmap::IndexMap;
use rrecover_ssh::{Connection, Pool, RunAs, TransportError};
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::server::Datastore;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::{ClusterStatus, DataContent, EtcdHost, HostStatus, Reach, Unit};
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::OnceLock;
use std::time::Duration;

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

pub(crate) fn too_slow(unanswered: &[String]) -> String {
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

/// Classifies a connection error. A host that does not answer may be off; a host that refuses the login is running.
pub(crate) fn reach(error: &TransportError) -> Reach {
    match error {
        // Omits the host's name, which is added when the reason is displayed.
        TransportError::Unreachable { address, reason, .. } => {
            Reach::Unreachable { reason: format!("{address} does not answer: {reason}") }
        }
        TransportError::Lost { .. } => Reach::Unreachable { reason: error.to_string() },
        _ => Reach::Denied { reason: error.to_string() },
    }
}
