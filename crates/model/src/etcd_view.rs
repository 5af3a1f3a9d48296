//! Combines the probes of all hosts into one view of etcd: the authoritative cluster, its members, and their hosts.

mod clusters;
mod configured;
mod divergence;
mod member_health;
mod peers;
mod roles;
mod salvage;
mod trouble;
mod words;

pub(super) use self::clusters::{Cluster, rank};
pub(super) use self::peers::{not_checked, unreachable_peers};
pub(super) use self::salvage::{best_salvage, may_salvage};
pub(super) use self::words::{names, option, seen};

use self::clusters::{clusters, peer_list};
use self::configured::configured_members;
use super::decision::{MemberVerdict, Quorum, SnapshotFile, WantedCluster, WantedHost};
use super::goal::Goal;
use super::paths::Deployment;
use super::replica::Replica;
use super::roles::Roles;
use super::status::{
    Alarm, ClusterStatus, DataContent, EtcdHost, HostStatus, LeftoverKind, LogSign, Member,
    MemberView, Reach, Salvaged, Unit,
};
use super::url::{same_url, share_url};
use crate::distribution::{Advice, Distribution, Manager, Strategy, Topic};
use std::collections::BTreeSet;

/// The number of bytes that etcd preallocates for each WAL file. etcd exits if the allocation fails.
const WAL_FILE_BYTES: u64 = 64 << 20;

/// A member of the authoritative cluster, or an inventory host that is not a member.
pub(super) struct EtcdNode<'a> {
    pub(super) member: Option<Member>,
    /// The status that the member reports, if it answers as part of the authoritative cluster.
    pub(super) view: Option<&'a MemberView>,
    pub(super) host: Option<&'a str>,
    pub(super) wanted: Option<&'a WantedHost>,
    pub(super) status: Option<&'a HostStatus>,
    pub(super) verdict: MemberVerdict,
    /// Whether the member counts as a healthy voter.
    pub(super) counted: bool,
    pub(super) reasons: Vec<String>,
    /// The members whose data differs from this member's. Empty if this member's data is known to be correct.
    pub(super) differs_from: Vec<String>,
}

/// The combined results of all etcd probes.
pub(super) struct EtcdView<'a> {
    pub(super) wanted: &'a WantedCluster,
    pub(super) status: &'a ClusterStatus,
    pub(super) distribution: Distribution,
    pub(super) roles: Roles<'a>,
    /// Every etcd cluster that was found, the authoritative one first.
    pub(super) clusters: Vec<Cluster<'a>>,
    /// Whether a running member reported the member list. Otherwise the list is inferred from configuration.
    pub(super) membership_seen: bool,
    pub(super) quorum: Quorum,
    /// The snapshot to restore; `None` if there is none, or if an interrupted run has already restored it.
    pub(super) snapshot: Option<&'a SnapshotFile>,
    /// The host whose damaged files `snapshot` was salvaged from.
    pub(super) salvaged: Option<(&'a str, &'a Salvaged)>,
    /// The members, followed by the inventory hosts that are not members.
    pub(super) nodes: Vec<EtcdNode<'a>>,
}

impl<'a> EtcdView<'a> {
    pub(super) fn new(wanted: &'a WantedCluster, status: &'a ClusterStatus) -> Self {
        let clusters = clusters(status);
        let answered = clusters.first().filter(|cluster| !cluster.members.is_empty());
        let told = peer_list(status).map(|list| &list.members);
        let listed = answered.map(|cluster| &cluster.members).or(told).cloned();
        let membership_seen = listed.is_some();
        let members = listed.unwrap_or_else(|| configured_members(wanted, status));
        let quorum = answered.map_or_else(
            || {
                let voters = members.iter().filter(|member| !member.learner).count();
                Quorum { voters, needed: super::quorum::needed(voters), healthy: 0, present: false }
            },
            |cluster| cluster.count.quorum,
        );
        let snapshot = wanted.snapshot.as_ref();
        let nodes = Vec::new();
        let distribution = Distribution::detect(wanted, status);
        let mut view = Self {
            wanted,
            status,
            distribution,
            roles: Roles::new(wanted, status),
            clusters,
            membership_seen,
            quorum,
            snapshot,
            salvaged: None,
            nodes,
        };
        if !view.has_etcd() {
            return Self { quorum: Quorum::default(), ..view };
        }
        view.nodes = view.place_nodes(members);
        peers::judge(&mut view.nodes);
        divergence::judge(&mut view);
        if view.grows_from_restore() {
            view.snapshot = None;
        }
        view
    }

    /// Whether a run restored the snapshot and was then interrupted while a second member was joining. In that state,
    /// the only started member is on the restored host, and the member list has another member. If both are voters,
    /// there is no quorum. The restored member may already have newer data than any snapshot.
    fn grows_from_restore(&self) -> bool {
        let mut started =
            self.members().filter(|node| node.member.as_ref().is_some_and(Member::started));
        let (Some(seed), None) = (started.next(), started.next()) else { return false };
        let replaced = |etcd: &EtcdHost| {
            etcd.has_data()
                && etcd.has_left(LeftoverKind::Aside)
                && self.snapshot.is_some_and(|snapshot| etcd.restored_from(snapshot))
        };
        self.membership_seen
            && seed.view.is_some()
            && self.members().count() > 1
            && seed.etcd().is_some_and(replaced)
    }

    /// Returns the authoritative cluster: the one that is treated as the real cluster if several were found.
    pub(super) fn authority(&self) -> Option<&Cluster<'a>> {
        self.clusters.first()
    }

    /// Whether the datastore is etcd. If not, the view has no members. Of empty hosts, only the backup tells.
    pub(super) fn has_etcd(&self) -> bool {
        let was_sqlite = self.wanted.backup.as_ref().is_some_and(|it| it.database.is_some());
        self.status.other_datastore().is_none() && !was_sqlite
    }

    pub(super) fn strategy(&self) -> &'static Strategy {
        self.distribution.strategy()
    }

    /// Returns the distribution's advice on a topic, if it has any.
    pub(super) fn advice(&self, topic: Topic<'_>) -> Option<Advice> {
        (self.strategy().advice)(topic)
    }

    /// Whether etcd is embedded in the distribution's servers (as in k3s), which also add its members.
    pub(super) fn embedded(&self) -> bool {
        self.strategy().manager == Manager::Servers
    }

    /// Whether a Kubernetes Operator manages etcd and the control planes, as in OpenShift 4.
    pub(super) fn operated(&self) -> bool {
        self.strategy().manager == Manager::Operator
    }

    /// Returns the error with which a member exits at every start. A server that runs etcd may crash although its
    /// member answers; in a larger cluster, it may just be waiting for peers.
    pub(super) fn crash(&self, node: &EtcdNode<'_>) -> Option<&'a str> {
        let etcd = self.status.hosts.get(node.host?)?.etcd.as_ref().filter(|_| node.reached())?;
        let counts = if node.is_run(Deployment::Server) {
            self.quorum.voters == 1
        } else {
            node.view.is_none() && (self.quorum.voters == 1 || !node.is_run(Deployment::Embedded))
        };
        etcd.crash.as_deref().filter(|_| counts)
    }

    /// Returns the errors in a host's etcd log. Without quorum, ignores cluster ID mismatches and removals if the
    /// host's data belongs to the cluster. Both sides log a mismatch, and a logged removal may refer to earlier data.
    pub(super) fn log_signs(&self, node: &EtcdNode<'_>) -> Vec<LogSign> {
        let Some((host, etcd)) = node.host.zip(node.etcd()) else { return Vec::new() };
        let is_outdated = |sign: &LogSign| {
            matches!(sign, LogSign::ClusterIdMismatch | LogSign::PermanentlyRemoved)
                && !self.quorum.present
                && Replica { host, etcd }.belongs(self.status)
        };
        etcd.log_signs.iter().copied().filter(|sign| !is_outdated(sign)).collect()
    }

    /// Returns the cluster ID in hexadecimal.
    pub(super) fn cluster_id(&self) -> Option<String> {
        let told = || peer_list(self.status).map(|list| list.cluster_id);
        self.authority().map(|cluster| cluster.id).or_else(told).map(|id| format!("{id:x}"))
    }

    /// Returns the hosts that run a member of `cluster`.
    pub(super) fn hosts_in(&self, cluster: &Cluster<'_>) -> Vec<&'a String> {
        let runs = |host: &HostStatus| host.own().is_some_and(|own| own.cluster_id == cluster.id);
        self.status.hosts.iter().filter(|(_, host)| runs(host)).map(|(name, _)| name).collect()
    }

    /// Returns the leaders' hosts, highest revision first, if several leaders share one cluster ID. That happens when a
    /// member was started with `force-new-cluster` and is partitioned from the others.
    pub(super) fn rival_leaders(&self) -> Vec<&'a str> {
        let leads =
            |one: &Replica<'_>| one.serving().is_some_and(|own| own.leader == Some(own.member_id));
        let mut leaders: Vec<Replica<'a>> = Replica::all(self.status).filter(leads).collect();
        leaders.sort_by_key(|one| std::cmp::Reverse(one.revision()));
        // Members are queried in turn, so an election can also show two leaders, but with the same member list.
        // Members that were each restored by hand with the same options have the same ID.
        let differ = leaders.windows(2).any(|two| {
            two[0].members(false) != two[1].members(false) || two[0].ids() == two[1].ids()
        });
        leaders.iter().filter(|_| differ).map(|one| one.host).collect()
    }

    /// Whether two clusters have quorum at the same time.
    pub(super) fn split_brain(&self) -> bool {
        self.clusters.iter().filter(|cluster| cluster.count.quorum.present).count() > 1
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &EtcdNode<'a>> {
        self.nodes.iter().filter(|node| node.member.is_some())
    }

    pub(super) fn voters(&self) -> impl Iterator<Item = &EtcdNode<'a>> {
        self.nodes.iter().filter(|node| node.voter())
    }

    /// Returns the leaderless running voters that are not marked broken. If quorum exists, these are partitioned.
    pub(super) fn cut_off(&self) -> impl Iterator<Item = &EtcdNode<'a>> {
        self.voters()
            .filter(|node| node.verdict == MemberVerdict::NoQuorumSurvivor && !node.declared())
    }

    /// Returns the running members that will stop because their disk has no space for the next WAL file.
    pub(super) fn full_disks(&self) -> Vec<&EtcdNode<'a>> {
        let full =
            |etcd: &EtcdHost| etcd.data.free_bytes < WAL_FILE_BYTES && etcd.data.size_bytes > 0;
        self.members().filter(|node| node.view.is_some() && node.etcd().is_some_and(full)).collect()
    }

    /// Whether all members have lost their data and formed a new cluster, to which nothing was written yet.
    ///
    /// With Kubernetes, its API servers write at once, and the missing objects are the evidence instead.
    pub(super) fn is_emptied(&self) -> bool {
        let served = |node: &EtcdNode<'_>| node.etcd().is_some_and(|etcd| etcd.served_other_data);
        self.wanted.nodes.is_empty() && self.revision() == Some(1) && self.members().all(served)
    }

    /// Returns all active alarms as (member ID, alarm).
    pub(super) fn alarms(&self) -> BTreeSet<(u64, Alarm)> {
        let views = self.authority().into_iter().flat_map(|cluster| cluster.views.values());
        views.flat_map(|view| view.alarms.iter().copied()).collect()
    }

    /// Describes the alarms of removed members. Such alarms stay raised, and make etcd reject writes.
    pub(super) fn stale_alarms(&self) -> Option<String> {
        let listed = |id: u64| self.members().flat_map(|node| &node.member).any(|one| one.id == id);
        let stale = self.alarms().into_iter().filter(|(id, _)| !listed(*id));
        let words: Vec<String> =
            stale.map(|(id, alarm)| format!("{} of {id:x}", alarm.word())).collect();
        (!words.is_empty()).then(|| {
            format!("etcd takes no writes: removed members have alarms: {}", words.join(", "))
        })
    }

    /// Returns the highest revision that any member reports.
    pub(super) fn revision(&self) -> Option<i64> {
        self.clusters.iter().flat_map(|one| one.views.values()).map(|view| view.revision).max()
    }

    /// Returns the oldest etcd version among the responding members, which limits the features of the cluster.
    pub(super) fn version(&self) -> Option<super::version::Version> {
        let views = self.authority()?.views.values();
        views.filter_map(|view| super::version::Version::parse(&view.version)).min()
    }

    /// Whether a host's clock differs from the median of all hosts by more than two seconds.
    pub(super) fn clock_is_off(&self, host: &HostStatus) -> bool {
        let mut offsets: Vec<i64> =
            self.status.hosts.values().filter_map(|host| host.clock_offset_ms).collect();
        offsets.sort_unstable();
        let middle = offsets.get(offsets.len() / 2).copied().unwrap_or(0);
        host.clock_offset_ms.is_some_and(|offset| (offset - middle).abs() > 2000)
    }

    fn place_nodes(&self, members: Vec<Member>) -> Vec<EtcdNode<'a>> {
        let mut nodes: Vec<EtcdNode<'a>> = Vec::new();
        for member in members {
            let host = self.host_of(&member);
            let host = host.filter(|host| nodes.iter().all(|node| node.host != Some(*host)));
            nodes.push(self.node(Some(member), host));
        }
        for host in &self.wanted.hosts {
            if nodes.iter().all(|node| node.host != Some(host.host.as_str())) {
                nodes.push(self.node(None, Some(&host.host)));
            }
        }
        nodes
    }

    fn node(&self, member: Option<Member>, host: Option<&'a str>) -> EtcdNode<'a> {
        let authority = self.authority();
        let view = member
            .as_ref()
            .and_then(|member| authority.and_then(|one| one.views.get(&member.id).copied()));
        let counted = match (&member, authority) {
            (Some(member), Some(one)) => one.count.healthy.contains(&member.id),
            _ => false,
        };
        let wanted =
            host.and_then(|host| self.wanted.hosts.iter().find(|candidate| candidate.host == host));
        let status = host.and_then(|host| self.status.hosts.get(host));
        let verdict = MemberVerdict::Unknown;
        let (reasons, differs_from) = (Vec::new(), Vec::new());
        let mut node = EtcdNode {
            member,
            view,
            host,
            wanted,
            status,
            verdict,
            counted,
            reasons,
            differs_from,
        };
        (node.verdict, node.reasons) = member_health::judge(self, &node);
        node
    }

    /// Finds a member's host by member ID, then by peer URL. Matches by name only if the host's address is unknown,
    /// because default names derive from the inventory order and may belong to another host.
    fn host_of(&self, member: &Member) -> Option<&'a str> {
        let id = self.authority().map(|cluster| cluster.id);
        let runs = |host: &HostStatus| {
            host.own().is_some_and(|own| Some(own.cluster_id) == id && own.member_id == member.id)
        };
        let configured = |host: &HostStatus| {
            host.config().is_some_and(|config| share_url(&config.peer_urls, &member.peer_urls))
        };
        let by = |test: &dyn Fn(&HostStatus) -> bool| {
            self.status.hosts.iter().find(|(_, host)| test(host)).map(|(name, _)| name.as_str())
        };
        // After an interrupted address change, the configured address differs from the one in the member list.
        let called = |host: &HostStatus| {
            self.wanted.goal == Goal::Move
                && host.config().is_some_and(|config| config.name == member.name)
        };
        by(&runs)
            .or_else(|| self.wanted_at(&member.peer_urls))
            .or_else(|| by(&configured))
            .or_else(|| by(&called))
            .or_else(|| {
                let named = |host: &&WantedHost| {
                    host.peer_url.is_empty()
                        && !member.name.is_empty()
                        && host.member_name == member.name
                };
                self.wanted.hosts.iter().find(named).map(|host| host.host.as_str())
            })
    }

    fn wanted_at(&self, urls: &[String]) -> Option<&'a str> {
        let at = |host: &&WantedHost| urls.iter().any(|url| same_url(url, &host.peer_url));
        self.wanted.hosts.iter().find(at).map(|host| host.host.as_str())
    }
}

impl HostStatus {
    /// Returns the status that the host's own member reports.
    pub(super) fn own(&self) -> Option<&MemberView> {
        self.etcd.as_ref().and_then(|etcd| etcd.own_view.as_ref().ok())
    }

    pub(super) fn config(&self) -> Option<&super::status::EtcdConfig> {
        self.etcd.as_ref().and_then(|etcd| etcd.config.as_ref())
    }
}

impl EtcdHost {
    pub fn has_data(&self) -> bool {
        matches!(self.data.content, DataContent::Present { .. })
    }

    /// Returns the revision of the data directory, as read from the database file.
    pub(super) fn data_revision(&self) -> Option<i64> {
        match self.data.content {
            DataContent::Present { revision, .. } => revision,
            _ => None,
        }
    }

    /// Whether an earlier run left a directory of this kind on the host.
    pub(super) fn has_left(&self, kind: LeftoverKind) -> bool {
        self.leftovers.iter().any(|leftover| leftover.kind == kind)
    }

    /// Whether the newest restore on this host used `snapshot`.
    pub(super) fn restored_from(&self, snapshot: &SnapshotFile) -> bool {
        let made_from = self.restored.as_ref().and_then(|record| record.snapshot.as_ref());
        made_from == Some(&snapshot.sha256)
    }

    /// Whether the host has any trace of a member: etcd data, or an etcd service that is running, failed or enabled.
    pub(super) fn has_traces(&self) -> bool {
        let runs = matches!(self.unit, Unit::Active | Unit::Activating | Unit::Failed);
        let data = !matches!(self.data.content, DataContent::Missing | DataContent::Empty);
        runs || data || (self.enabled && self.unit != Unit::Absent)
    }
}

impl<'a> EtcdNode<'a> {
    /// Returns the display name: the host name, or else the member's name, peer URL or ID.
    pub(super) fn label(&self) -> String {
        if let Some(host) = self.host {
            return host.to_owned();
        }
        match &self.member {
            Some(member) if member.started() => member.name.clone(),
            Some(member) => member.peer_urls.first().cloned().unwrap_or_else(|| member.hex_id()),
            None => String::new(),
        }
    }

    /// Returns the revision that the member reports or, if it does not answer, the revision of its data on disk.
    pub(super) fn revision(&self) -> Option<i64> {
        let stopped = || self.etcd().and_then(EtcdHost::data_revision);
        self.view.map(|view| view.revision).or_else(stopped)
    }

    pub(super) fn voter(&self) -> bool {
        self.member.as_ref().is_some_and(|member| !member.learner)
    }

    /// Whether a certificate problem, on either side, prevents the member from connecting to its peers.
    pub(super) fn is_refused(&self) -> bool {
        matches!(self.verdict, MemberVerdict::CertExpired | MemberVerdict::CertMismatch)
    }

    /// Whether the host has data that a remount would make usable.
    pub(super) fn has_read_only_data(&self) -> bool {
        self.etcd().is_some_and(|etcd| etcd.has_data() && etcd.data.read_only)
    }

    pub(super) fn declared(&self) -> bool {
        self.wanted.is_some_and(|wanted| wanted.declared_broken)
    }

    pub(super) fn in_etcd(&self) -> bool {
        self.wanted.is_some_and(|wanted| wanted.in_etcd)
    }

    pub(super) fn reached(&self) -> bool {
        self.status.is_some_and(|status| status.reach == Reach::Reached)
    }

    pub(super) fn denied(&self) -> Option<&'a str> {
        match &self.status?.reach {
            Reach::Denied { reason } => Some(reason),
            _ => None,
        }
    }

    /// Whether the probe of the member's host timed out.
    pub(super) fn slow(&self) -> bool {
        self.status.is_some_and(|status| !status.unanswered.is_empty())
    }

    /// Returns advice on how to regain access to the host.
    pub(super) fn access(&self) -> String {
        let known = self.status.and_then(|status| status.remedy.clone());
        known.unwrap_or_else(|| format!("fix the access to {}, then try again", self.label()))
    }

    pub(super) fn etcd(&self) -> Option<&'a EtcdHost> {
        self.status.filter(|_| self.reached()).and_then(|status| status.etcd.as_ref())
    }

    /// Whether the host was probed and its etcd is deployed as `by`.
    pub(super) fn is_run(&self, by: Deployment) -> bool {
        self.etcd().is_some_and(|etcd| etcd.deployment == Some(by))
    }

    /// Whether the member is healthy, even if its host is not reachable over SSH.
    pub(super) fn healthy(&self) -> bool {
        matches!(self.verdict, MemberVerdict::Healthy | MemberVerdict::ServingWithoutSsh)
    }
}
