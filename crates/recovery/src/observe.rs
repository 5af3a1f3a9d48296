//! Probes every host that should run etcd or Kubernetes, and repeats the probe until the cluster settles.

use super::last_run::note_resumable;
use super::records;
use super::session::Session;
use super::standstill::{has_moved, is_at_standstill, is_leaderless};
use indexmap::IndexSet;
use rrecover_backup::Console;
use rrecover_base::error::{Failure, Problem};
use rrecover_decisions::decide::unlisted_members;
use rrecover_probe::{Awaited, ProbeHost, ProbeLimits, listening, observe_telling};
use rrecover_ssh::Pool;
use rrecover_state::goal::Goal;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::layout::KubeLayout;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::quorum::unsettled_for;
use rrecover_state::status::{ClusterStatus, EtcdHost, HostStatus, Unit};
use rrecover_state::upstreams::keep_own;
use rrecover_state::wanted::WantedCluster;
use serde_json::{Map, Value};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::{Duration, Instant};

/// Seconds between two probes of a cluster that has not settled yet.
const BETWEEN_LOOKS: u32 = 1;
/// The least and most seconds before each probe while repaired pods start. Probes take processor time from them, so
/// they get only a third of the time.
const WHILE_PODS_START: (u32, u32) = (4, 15);
/// How many seconds a cluster may take after a run to reach the planned state.
pub(super) const SETTLING: u32 = 120;
/// How many seconds Kubernetes may keep reporting a powered-off node as ready. The controller manager detects a missing
/// kubelet after 40 s (50 s from 1.32). If the active controller manager is down too, a standby takes over after 15 s
/// and restarts that timer.
pub(super) const MISSED: u32 = 120;
/// The factor by which a run extends the probe timeout for a busy host. The result is long enough for a loaded host,
/// and wastes only half a minute on a host whose disk hangs.
const MORE_TIME: u32 = 3;
/// The minimum number of probes before rrecover stops waiting for quorum. Loaded hosts answer slowly, so a single probe
/// may take as long as a whole leader election.
const FEWEST_LOOKS: usize = 4;

/// How long a command waits for slow hosts, and a callback that reports the wait to the operator.
#[derive(Clone)]
pub(crate) struct Patience {
    /// The value of `--probe-timeout`.
    timeout: Option<Duration>,
    said: Arc<Once>,
}

impl Patience {
    /// Creates the policy. With a `timeout`, probes wait that long for any host; without, only while output arrives.
    pub(crate) fn new(timeout: Option<Duration>) -> Self {
        Self { timeout, said: Arc::new(Once::new()) }
    }

    /// Returns the probe limits. A `more_time` above 1 extends the no-output timeout by that multiple of its default.
    fn limits(&self, more_time: u32) -> ProbeLimits {
        let usual = ProbeLimits::default();
        match self.timeout {
            Some(total) => ProbeLimits {
                connect: usual.connect.max(total),
                host: (total / 4).clamp(usual.host, usual.host * MORE_TIME),
                busy_host: total,
                member: (total / 20).clamp(usual.member, usual.member * MORE_TIME),
                total,
                ..usual
            },
            None if more_time > 1 => ProbeLimits { busy_host: usual.host * more_time, ..usual },
            None => usual,
        }
    }

    /// Tells the operator, only once, that the probe is waiting, and for what.
    fn waits_for(&self, console: &dyn Console, host: &str, awaited: Awaited, total: Duration) {
        self.said.call_once(|| {
            let how = if self.timeout.is_some() { "" } else { ", while output keeps arriving," };
            let what = match awaited {
                Awaited::Host => format!("{host} is slow to answer: waiting{how}"),
                Awaited::Kubernetes => format!("waiting for Kubernetes on {host}"),
            };
            console.talk(&format!("{what} for up to {} s (`--probe-timeout`)", total.as_secs()));
        });
    }
}

/// Whether hashing was skipped for any member because its database is too large.
pub(super) fn hashes_postponed(status: &ClusterStatus) -> bool {
    let views = status.hosts.values().filter_map(|host| host.etcd.as_ref()?.own_view.as_ref().ok());
    views.flat_map(|view| &view.sample).any(|one| one.hash_postponed)
}

/// Whether every host accepted the login but timed out, so that nothing is known about the cluster.
fn all_too_busy(status: &ClusterStatus) -> bool {
    let busy = |host: &HostStatus| !host.unanswered.is_empty() && host.etcd.is_none();
    !status.hosts.is_empty() && status.hosts.values().all(busy)
}

/// Whether to probe again because of a slow host. True if a host's Kubernetes probe failed. Also true if etcd has a
/// leader and API servers run, but no API server has both reported ready and listed the cluster components.
fn too_slow(status: &ClusterStatus) -> bool {
    let kubes = || status.hosts.values().filter_map(HostStatus::kube);
    let ready = |kube: &KubeHost| {
        let Some(Ok(api)) = &kube.api else { return false };
        api.failing.is_empty() && api.components.iter().all(|all| all.unchecked.is_none())
    };
    let runs = |kube: &KubeHost| {
        let serves = kube.facts.server.as_ref().is_some_and(|it| it.state == Unit::Active);
        (serves && kube.facts.api.admin_error.is_none())
            || (kube.processes.contains_key("kube-apiserver")
                && kube.facts.pods.etcd_error.is_none())
    };
    let members =
        status.hosts.values().filter_map(|host| host.etcd.as_ref()?.own_view.as_ref().ok());
    let stopped = |etcd: &EtcdHost| etcd.running_for.is_none() && etcd.own_view.is_err();
    let all_stopped =
        status.hosts.values().flat_map(|host| &host.etcd).map(stopped).min() == Some(true);
    let leaderless = (all_stopped && status.other_datastore().is_none())
        || members.map(|view| view.leader).max() == Some(None);
    status.hosts.values().any(|host| matches!(host.kube, Some(Err(_))))
        || (!leaderless && kubes().any(runs) && !kubes().any(ready))
}

/// Tries, from the etcd hosts, the members outside the inventory.
async fn add_unlisted_members(pool: &Pool, wanted: &WantedCluster, status: &mut ClusterStatus) {
    let probed = status.hosts.iter().filter(|(_, host)| host.etcd.is_some());
    let hosts: Vec<&String> = probed.map(|(name, _)| name).collect();
    status.unlisted_members = listening(pool, &hosts, unlisted_members(wanted, status)).await;
}

impl Session {
    /// Probes every etcd and Kubernetes host, including broken ones, regardless of `--limit`. Repeats the probe while
    /// an election may be in progress or quorum is not yet verified.
    pub async fn observe(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
    ) -> Result<ClusterStatus, Failure> {
        self.observe_again(pool, wanted, None).await
    }

    /// Like [`Self::observe`], moments after the `earlier` probe. If the cluster has been at a standstill since, only
    /// etcd is probed, which spares the wait for API servers that have no etcd.
    pub(super) async fn observe_again(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        earlier: Option<&ClusterStatus>,
    ) -> Result<ClusterStatus, Failure> {
        let limits = self.patience.limits(MORE_TIME);
        // A recovery hashes databases of any size. A data mismatch that is missed now would fail verification later.
        let hash_bytes = if wanted.goal == Goal::Recover { u64::MAX } else { limits.hash_bytes };
        self.look(pool, wanted, ProbeLimits { hash_bytes, ..limits }, earlier).await
    }

    /// Like [`Self::observe`], but faster: unresponsive hosts get extra time only if no host has answered.
    pub async fn observe_promptly(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
    ) -> Result<ClusterStatus, Failure> {
        self.look(pool, wanted, self.patience.limits(1), None).await
    }

    async fn look(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        mut limits: ProbeLimits,
        earlier: Option<&ClusterStatus>,
    ) -> Result<ClusterStatus, Failure> {
        let (mut hosts, wanted) = (self.probe_hosts(wanted)?, &mut wanted.clone());
        let start = Instant::now();
        let mut earlier = earlier.filter(|it| is_at_standstill(it));
        let (mut looks, total, waited) = (0, limits.total, AtomicBool::new(false));
        let waits_for = |host: &str, awaited| {
            waited.store(true, Ordering::Relaxed);
            self.patience.waits_for(&*self.console, host, awaited, total);
        };
        loop {
            let begun = Instant::now();
            let mut status = observe_telling(pool, &hosts, &limits, &waits_for, earlier).await;
            rrecover_steps::note_probe(is_leaderless(&status));
            if earlier.take().is_some_and(|earlier| has_moved(earlier, &status)) {
                continue;
            }
            // Probes again only if enough time is left, because a probe that times out returns less data.
            let in_time = start.elapsed() + begun.elapsed() < total;
            if in_time && limits.busy_host.is_zero() && all_too_busy(&status) {
                limits.busy_host = limits.host * MORE_TIME;
                continue;
            }
            // The hosts have tried to reach each other at the inventory's addresses.
            if in_time && self.adopt_layouts(wanted, &status) {
                hosts = self.probe_hosts(wanted)?;
                continue;
            }
            looks += 1;
            let seconds = u32::try_from(unsettled_for(&status)).unwrap_or(u32::MAX);
            let patience = self.second * seconds;
            let enough =
                looks >= FEWEST_LOOKS && start.elapsed() + self.second * BETWEEN_LOOKS > patience;
            let again = !patience.is_zero() && !enough;
            let slow = too_slow(&status);
            if !in_time || (!again && (looks > 1 || !slow)) {
                Box::pin(self.add_past(pool, wanted, (hosts, &limits), &mut status)).await;
                Box::pin(self.add_copies(wanted, &mut status)).await;
                Box::pin(add_unlisted_members(pool, wanted, &mut status)).await;
                keep_own(wanted, &mut status);
                note_resumable(&mut status);
                self.compare_layouts(&mut status);
                return Ok(status);
            }
            if slow && (waited.load(Ordering::Relaxed) || !limits.busy_host.is_zero()) {
                limits.host = ProbeLimits::default().host * MORE_TIME;
            }
            tokio::time::sleep(self.second * BETWEEN_LOOKS).await;
        }
    }

    /// Corrects the ports and addresses in `wanted` by the hosts' layouts. Returns whether any has changed.
    pub fn adopt_layouts(&self, wanted: &mut WantedCluster, status: &ClusterStatus) -> bool {
        let names = [
            "ip",
            "ip6",
            "access_ip",
            "access_ip6",
            "etcd_access_address",
            "etcd_peer_url",
            "etcd_client_url",
        ];
        wanted.adopt_layouts(status, |host| names.iter().any(|name| self.scope(host).has(name)))
    }

    /// Adds what the hosts last ran, and records what the healthy ones run. If a host has lost etcd's configuration,
    /// probes again with the data directory that it last used.
    async fn add_past(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        (mut hosts, limits): (Vec<ProbeHost>, &ProbeLimits),
        status: &mut ClusterStatus,
    ) {
        records::load(status);
        self.check_datastores(pool, wanted, status, limits.hash_bytes).await;
        if wanted.goal == Goal::Recover {
            let elsewhere = self.add_evidence(pool, wanted, status, limits.hash_bytes).await;
            if !elsewhere.is_empty() {
                for host in &mut hosts {
                    host.paths.data_dir =
                        elsewhere.get(&host.name).unwrap_or(&host.paths.data_dir).clone();
                }
                *status = observe_telling(pool, &hosts, limits, &|_, _| (), None).await;
                records::load(status);
                self.check_datastores(pool, wanted, status, limits.hash_bytes).await;
                self.add_evidence(pool, wanted, status, limits.hash_bytes).await;
            }
            Box::pin(self.examine(pool, wanted, status, limits.hash_bytes)).await;
        }
        records::save(wanted, status);
    }

    /// Records in `status` where the inventory differs from the layout found on each host.
    fn compare_layouts(&self, status: &mut ClusterStatus) {
        for (name, host) in &mut status.hosts {
            let Some(layout) = host.etcd.as_mut().and_then(|etcd| etcd.layout.as_mut()) else {
                continue;
            };
            layout
                .compare(|variable| Some(self.lookup(name, variable).ok()??.as_str()?.to_owned()));
        }
    }

    /// Probes repeatedly until `holds` is true or `seconds` have passed. A single probe is not enough, because a newly
    /// started API server may be slow to answer on a busy host.
    pub async fn observe_until(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        seconds: u32,
        holds: impl Fn(&ClusterStatus) -> bool,
    ) -> Result<ClusterStatus, Failure> {
        self.look_until(pool, wanted, self.patience.limits(MORE_TIME), seconds, holds).await
    }

    async fn look_until(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        limits: ProbeLimits,
        seconds: u32,
        holds: impl Fn(&ClusterStatus) -> bool,
    ) -> Result<ClusterStatus, Failure> {
        let end = Instant::now() + self.second * seconds;
        let has_pods = !wanted.progress.repaired.is_empty() && !wanted.nodes.is_empty();
        let (least, most) =
            if has_pods { WHILE_PODS_START } else { (BETWEEN_LOOKS, BETWEEN_LOOKS) };
        let mut pause = self.second * if has_pods { least } else { 0 };
        loop {
            tokio::time::sleep(pause).await;
            let begun = Instant::now();
            let status = self.look(pool, wanted, limits, None).await?;
            if holds(&status) || Instant::now() >= end {
                return Ok(status);
            }
            pause = (begun.elapsed() * 2).clamp(self.second * least, self.second * most);
        }
    }

    /// Probes until `holds` is true or the settling time is over. Hashes large databases only once `holds` is true.
    pub(super) async fn observe_result(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        holds: impl Fn(&ClusterStatus) -> bool,
    ) -> Result<ClusterStatus, Failure> {
        let status = self.observe_until(pool, wanted, SETTLING, &holds).await?;
        if !holds(&status) || !hashes_postponed(&status) {
            return Ok(status);
        }
        let limits = ProbeLimits { hash_bytes: u64::MAX, ..self.patience.limits(MORE_TIME) };
        self.look_until(pool, wanted, limits, SETTLING, holds).await
    }

    /// Builds the probe targets: the etcd hosts first, then the other Kubernetes hosts and the load balancers.
    pub fn probe_hosts(&self, wanted: &WantedCluster) -> Result<Vec<ProbeHost>, Problem> {
        let peers: Vec<String> = wanted
            .hosts
            .iter()
            .map(|host| host.client_url.clone())
            .filter(|url| !url.is_empty())
            .collect();
        let senders: IndexSet<&str> = wanted.senders().map(String::as_str).collect();
        let mut names: IndexSet<&str> =
            wanted.hosts.iter().map(|host| host.host.as_str()).collect();
        names.extend(&senders);
        names.extend(wanted.servers.iter().map(|server| server.host.as_str()));
        // Certificate renewal and a rebuild from backup also affect hosts that are not nodes.
        let all = matches!(wanted.goal, Goal::Renew { .. } | Goal::Bootstrap);
        names.extend(wanted.others.iter().filter(|_| all).map(|other| other.host.as_str()));
        let api_servers: Vec<String> =
            wanted.nodes.iter().filter_map(|node| node.api_server.clone()).collect();
        let probe_host = |name: &str| -> Result<ProbeHost, Problem> {
            let etcd = wanted.hosts.iter().find(|host| host.host == name);
            let sends = senders.contains(name) || wanted.servers.iter().any(|it| it.host == name);
            Ok(ProbeHost {
                name: name.to_owned(),
                paths: self.paths(name)?,
                client_url: etcd.map_or_default(|host| host.client_url.clone()),
                peers: peers.clone(),
                etcd: etcd.is_some(),
                kube: (sends || all).then(|| self.kube_paths(name)).transpose()?,
                api_servers: api_servers.clone(),
            })
        };
        names.into_iter().map(probe_host).collect()
    }

    pub fn paths(&self, host: &str) -> Result<EtcdPaths, Problem> {
        let found = self.rendered(host, &EtcdPaths::VARIABLES)?;
        EtcdPaths::from_variables(|name| found.get(name).cloned(), &self.kube_paths(host)?)
            .or_else(|error| self.usual(Problem::new(format!("host `{host}`: {error}"))))
    }

    /// Returns the hosts that may have etcd's binaries, with their paths: the group `etcd`, then the control planes.
    pub fn etcd_hosts(&self) -> Result<Vec<(String, EtcdPaths)>, Problem> {
        use rrecover_state::groups::{CONTROL_PLANE, ETCD};
        let groups = [ETCD].into_iter().chain(CONTROL_PLANE);
        let names: IndexSet<String> =
            groups.flat_map(|it| self.inventory.group_hosts(it)).collect();
        names.into_iter().map(|name| self.paths(&name).map(|paths| (name, paths))).collect()
    }

    pub fn kube_paths(&self, host: &str) -> Result<KubePaths, Problem> {
        let found = self.rendered(host, &KubePaths::VARIABLES)?;
        KubePaths::from_variables(|name| found.get(name).cloned())
            .or_else(|error| self.usual(Problem::new(format!("host `{host}`: {error}"))))
    }

    /// Returns the layout of Kubernetes that the inventory declares for a host.
    pub(super) fn declared_layout(&self, host: &str) -> Result<Box<KubeLayout>, Problem> {
        Ok(Box::new(KubeLayout::declared(&self.kube_paths(host)?, &self.paths(host)?.bin_dir)))
    }

    /// Records `problem` and returns the default value if the command is read-only. Otherwise fails with `problem`.
    fn usual<T: Default>(&self, problem: Problem) -> Result<T, Problem> {
        self.go_on_without(problem).map(|()| T::default())
    }

    /// Renders the variables in `names` for a host, and skips those that are undefined.
    fn rendered(&self, host: &str, names: &[&str]) -> Result<Map<String, Value>, Problem> {
        let mut found = Map::new();
        for name in names {
            if let Some(value) = self.lookup(host, name)? {
                found.insert((*name).to_owned(), value);
            }
        }
        Ok(found)
    }
}
