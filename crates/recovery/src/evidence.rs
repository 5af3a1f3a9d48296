//! Adds to a probe what repairs and their verification need: what broken hosts last ran, and whether repaired ones work.

use super::integrity::Integrity;
use super::references::{References, add_firewalls};
use super::session::Session;
use futures_util::future::join_all;
use indexmap::{IndexMap, IndexSet};
use rrecover_diagnosis::chain::{Gap, gaps, started_empty};
use rrecover_probe::{ApiServer, data_directories, stored_objects};
use rrecover_ssh::Pool;
use rrecover_state::kube::last_ran::{DataDirectory, Objects};
use rrecover_state::status::{ClusterStatus, DataContent, HostStatus};
use rrecover_state::wanted::WantedCluster;
use std::sync::{Arc, PoisonError};

/// How often a failing request to a ready API server is sent.
const ATTEMPTS: usize = 3;

/// What a command has read about the past. It is read once: a database is large, and a repair replaces mirror pods.
#[derive(Debug, Clone, Default)]
pub(crate) struct Past {
    objects: Arc<Objects>,
    /// The hosts about which the API was asked.
    asked: IndexSet<String>,
    has_read_database: bool,
    pub(super) references: References,
    /// The results of checking datastores, by host and by how many repairs had been made.
    pub(super) integrity: IndexMap<(String, usize), Integrity>,
}

impl Session {
    /// Collects the evidence that repairs need. Copies no database of more than `most_bytes`. Returns the hosts that
    /// have to be probed again, each with the directory that its etcd last ran on.
    pub async fn add_evidence(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
        most_bytes: u64,
    ) -> IndexMap<String, String> {
        let mut past = self.past.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut open = share(&past, wanted, status);
        let lacks = |open: &IndexMap<String, Gap>| -> Vec<String> {
            open.iter().filter(|(_, gap)| gap.objects).map(|(host, _)| host.clone()).collect()
        };
        let unasked: Vec<_> =
            lacks(&open).into_iter().filter(|host| !past.asked.contains(host)).collect();
        if !past.has_read_database
            && !unasked.is_empty()
            && let Some(api) = api_servers(pool, status).await.first()
        {
            for host in unasked {
                api.add_objects(
                    &node_name(wanted, status, &host),
                    Arc::make_mut(&mut past.objects),
                )
                .await;
                past.asked.insert(host);
            }
            open = share(&past, wanted, status);
        }
        let is_compared = open.values().any(|gap| gap.manifests || gap.kubelet);
        if is_compared
            && !past.references.has_configurations
            && let Some(api) = api_servers(pool, status).await.first()
        {
            api.add_configurations(Arc::make_mut(&mut past.objects)).await;
            // An empty cluster has none, but the data that it has replaced does.
            past.references.has_configurations = started_empty(wanted, status).is_none();
            open = share(&past, wanted, status);
        }
        search(pool, &open, status).await;
        let lacks_configurations = is_compared && !past.references.has_configurations;
        if !past.has_read_database && (lacks_configurations || !lacks(&open).is_empty()) {
            past.has_read_database = true;
            if let Some(mut objects) = from_database(pool, status, most_bytes).await {
                // The API also has the objects that are encrypted in the database.
                objects.mirrors.extend(past.objects.mirrors.clone());
                objects.mutates_pods |= past.objects.mutates_pods;
                objects.versions.extend(past.objects.versions.clone());
                // Those in the database may be encrypted.
                if past.references.has_configurations {
                    objects.cluster_configuration.clone_from(&past.objects.cluster_configuration);
                    objects.kubelet_configuration.clone_from(&past.objects.kubelet_configuration);
                }
                past.objects = Arc::new(objects);
                open = share(&past, wanted, status);
                search(pool, &open, status).await;
            }
        }
        if past.references.add(pool, &open, (&past.objects, status)).await {
            // A reversal may let etcd start.
            open = gaps(wanted, status);
            search(pool, &open, status).await;
        }
        add_firewalls(pool, wanted, &open, status).await;
        *self.past.lock().unwrap_or_else(PoisonError::into_inner) = past;
        add_heartbeats(pool, wanted, status).await;
        open.into_iter().filter_map(|(host, gap)| Some((host, gap.data_dir?))).collect()
    }
}

/// Gives the objects to all hosts, and returns what is still unknown.
fn share(past: &Past, wanted: &WantedCluster, status: &mut ClusterStatus) -> IndexMap<String, Gap> {
    for evidence in status.hosts.values_mut().filter_map(HostStatus::evidence_mut) {
        evidence.objects = Arc::clone(&past.objects);
    }
    gaps(wanted, status)
}

/// Searches the hosts for data directories, unless this probe has found all that are named.
async fn search(pool: &Pool, open: &IndexMap<String, Gap>, status: &mut ClusterStatus) {
    let searches = status.hosts.iter_mut().map(async |(name, host)| {
        let (named, evidence) = (open.get(name)?.data.as_ref()?, host.evidence_mut()?);
        let is_found =
            |path: &String| evidence.data_directories.iter().flatten().any(|it| it.path == *path);
        (!named.iter().all(is_found)).then_some(())?;
        let connection = pool.connect(name).await.ok()?;
        evidence.data_directories = data_directories(&*connection, pool.run_as(name), named).await;
        Some(())
    });
    join_all(searches).await;
}

/// Reads the objects from the data of a member with quorum, or else from the data that was written last.
async fn from_database(pool: &Pool, status: &ClusterStatus, most_bytes: u64) -> Option<Objects> {
    let candidates = status.hosts.iter().filter_map(|(name, host)| {
        let etcd = host.etcd.as_ref()?;
        let is_large = matches!(etcd.data.content, DataContent::Present { db_bytes, .. } if db_bytes > most_bytes);
        let found = host.evidence().and_then(|it| DataDirectory::newest(it.data_directories.as_ref()?));
        let probed = (etcd.has_data() && !etcd.stored.database_damaged).then_some((&etcd.data.path, etcd.stored.data_time));
        let (path, written) = found.map(|it| (&it.path, it.written)).or(probed).filter(|_| !is_large)?;
        Some((etcd.own_view.as_ref().is_ok_and(|it| it.linearizable_read), written.map(|it| it.at), name, path))
    });
    let (.., name, path) = candidates.max()?;
    let objects = stored_objects(&*pool.connect(name).await.ok()?, pool.run_as(name), path).await;
    objects
        .inspect_err(|why| tracing::warn!("warning: what last ran is not known from {name}: {why}"))
        .ok()
}

/// Returns the API servers that are ready.
async fn api_servers(pool: &Pool, status: &ClusterStatus) -> Vec<ApiServer> {
    let servers = status.hosts.iter().map(async |(name, host)| {
        let kube = host.kube().filter(|kube| kube.api.is_some())?;
        ApiServer::new(pool.connect(name).await.ok()?, pool.run_as(name), kube)
    });
    join_all(servers).await.into_iter().flatten().collect()
}

fn node_name(wanted: &WantedCluster, status: &ClusterStatus, host: &str) -> String {
    let certified = status.hosts.get(host).and_then(|it| it.kube()?.node.as_ref());
    let declared = wanted.nodes.iter().find(|node| node.host == host).map(|node| &node.node);
    certified.or(declared).cloned().unwrap_or_default()
}

/// A node stays ready for a while after its kubelet has stopped, so a repaired one has to show a new heartbeat.
async fn add_heartbeats(pool: &Pool, wanted: &WantedCluster, status: &mut ClusterStatus) {
    let repaired =
        wanted.progress.repaired.iter().filter(|it| it.units.iter().any(|unit| unit == "kubelet"));
    let repaired: IndexSet<&String> = repaired.map(|repair| &repair.host).collect();
    for host in repaired {
        let Some(api) = api_servers(pool, status).await.into_iter().next() else { return };
        let heartbeat = api.heartbeat(&node_name(wanted, status, host)).await;
        if let Some(evidence) = status.hosts.get_mut(host).and_then(HostStatus::evidence_mut) {
            evidence.heartbeat = Some(heartbeat);
        }
    }
}

/// Checks that each ready API server reads a Secret, and accepts a token that the next one has issued. Returns the
/// failures, and apart from them the checks that the cluster's policy does not allow.
pub(super) async fn try_api_servers(
    pool: &Pool,
    status: &ClusterStatus,
) -> (Vec<String>, Vec<String>) {
    let servers = api_servers(pool, status).await;
    let check = async |(server, issuer): (&ApiServer, &ApiServer)| {
        let (secret, token) = tokio::join!(
            error_of(|| server.read_secret()),
            error_of(|| server.accept_token_of(issuer))
        );
        let errors = [
            ("reading a Secret".to_owned(), secret),
            (format!("using a token from {}", issuer.host()), token),
        ];
        errors.map(|(what, error)| {
            Some(format!("{what} fails on the API server of {}: {}", server.host(), error?))
        })
    };
    let errors = join_all(servers.iter().zip(servers.iter().cycle().skip(1)).map(check)).await;
    errors.into_iter().flatten().flatten().partition(|it| {
        ["(Forbidden)", "(NotFound)", "denied the request"].iter().all(|why| !it.contains(why))
    })
}

/// Returns the error of a request that fails at every attempt.
async fn error_of<F: Future<Output = Result<(), String>>>(
    request: impl Fn() -> F,
) -> Option<String> {
    for _ in 1..ATTEMPTS {
        request().await.err()?;
    }
    request().await.err()
}
