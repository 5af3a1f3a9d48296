//! Defines the view of etcd and of each member, with the questions that they answer.

use super::clusters::{Cluster, peer_list};
use crate::verdict::MemberVerdict;
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_state::distribution::{Advice, Distribution, Manager, Strategy, Topic};
use rrecover_state::paths::Deployment;
use rrecover_state::quorum::Quorum;
use rrecover_state::replica::Replica;
use rrecover_state::roles::Roles;
use rrecover_state::status::{
    Alarm, ClusterStatus, EtcdHost, HostStatus, LogSign, Member, MemberView, Reach, Salvaged,
};
use rrecover_state::wanted::{WantedCluster, WantedHost};
use std::collections::BTreeSet;

/// The number of bytes that etcd preallocates for each WAL file. etcd exits if the allocation fails.
const WAL_FILE_BYTES: u64 = 64 << 20;

/// A member of the authoritative cluster, or an inventory host that is not a member.
pub struct EtcdNode<'a> {
    pub member: Option<Member>,
    /// The status that the member reports, if it answers as part of the authoritative cluster.
    pub view: Option<&'a MemberView>,
    pub host: Option<&'a str>,
    pub wanted: Option<&'a WantedHost>,
    pub status: Option<&'a HostStatus>,
    pub verdict: MemberVerdict,
    /// Whether the member counts as a healthy voter.
    pub counted: bool,
    pub reasons: Vec<String>,
    /// The members whose data differs from this member's. Empty if this member's data is known to be correct.
    pub differs_from: Vec<String>,
}

/// The combined results of all etcd probes.
pub struct EtcdView<'a> {
    pub wanted: &'a WantedCluster,
    pub status: &'a ClusterStatus,
    pub distribution: Distribution,
    pub roles: Roles<'a>,
    /// Every etcd cluster that was found, the authoritative one first.
    pub clusters: Vec<Cluster<'a>>,
    /// Whether a running member reported the member list. Otherwise the list is inferred from configuration.
    pub membership_seen: bool,
    pub quorum: Quorum,
    /// The snapshot to restore; `None` if there is none, or if an interrupted run has already restored it.
    pub snapshot: Option<&'a SnapshotFile>,
    /// The host whose damaged files `snapshot` was salvaged from.
    pub salvaged: Option<(&'a str, &'a Salvaged)>,
    /// The members, followed by the inventory hosts that are not members.
    pub nodes: Vec<EtcdNode<'a>>,
}

impl<'a> EtcdView<'a> {
    /// Returns the authoritative cluster: the one that is treated as the real cluster if several were found.
    pub fn authority(&self) -> Option<&Cluster<'a>> {
        self.clusters.first()
    }

    /// Whether the datastore is etcd. If not, the view has no members. Of empty hosts, only the backup tells.
    pub fn has_etcd(&self) -> bool {
        let was_sqlite = self.wanted.backup.as_ref().is_some_and(|it| it.database.is_some());
        self.status.other_datastore().is_none() && !was_sqlite
    }

    pub fn strategy(&self) -> &'static Strategy {
        self.distribution.strategy()
    }

    /// Returns the distribution's advice on a topic, if it has any.
    pub fn advice(&self, topic: Topic<'_>) -> Option<Advice> {
        (self.strategy().advice)(topic)
    }

    /// Whether etcd is embedded in the distribution's servers (as in k3s), which also add its members.
    pub fn embedded(&self) -> bool {
        self.strategy().manager == Manager::Servers
    }

    /// Whether a Kubernetes Operator manages etcd and the control planes, as in OpenShift 4.
    pub fn operated(&self) -> bool {
        self.strategy().manager == Manager::Operator
    }

    /// Returns the error with which a member exits at every start. A server that runs etcd may crash although its
    /// member answers; in a larger cluster, it may just be waiting for peers.
    pub fn crash(&self, node: &EtcdNode<'_>) -> Option<&'a str> {
        let etcd = self.status.hosts.get(node.host?)?.etcd.as_ref().filter(|_| node.reached())?;
        let counts = if node.is_run(Deployment::Server) {
            self.quorum.voters == 1
        } else {
            node.view.is_none() && (self.quorum.voters == 1 || !node.is_run(Deployment::Embedded))
        };
        etcd.log.crash.as_deref().filter(|_| counts)
    }

    /// Returns the errors in a host's etcd log. Without quorum, ignores cluster ID mismatches and removals if the
    /// host's data belongs to the cluster. Both sides log a mismatch, and a logged removal may refer to earlier data.
    pub fn log_signs(&self, node: &EtcdNode<'_>) -> Vec<LogSign> {
        let Some((host, etcd)) = node.host.zip(node.etcd()) else { return Vec::new() };
        let is_outdated = |sign: &LogSign| {
            matches!(sign, LogSign::ClusterIdMismatch | LogSign::PermanentlyRemoved)
                && !self.quorum.present
                && Replica { host, etcd }.belongs(self.status)
        };
        etcd.log.signs.iter().copied().filter(|sign| !is_outdated(sign)).collect()
    }

    /// Returns the cluster ID in hexadecimal.
    pub fn cluster_id(&self) -> Option<String> {
        let told = || peer_list(self.status).map(|list| list.cluster_id);
        self.authority().map(|cluster| cluster.id).or_else(told).map(|id| format!("{id:x}"))
    }

    /// Returns the hosts that run a member of `cluster`.
    pub fn hosts_in(&self, cluster: &Cluster<'_>) -> Vec<&'a String> {
        let runs = |host: &HostStatus| host.own().is_some_and(|own| own.cluster_id == cluster.id);
        self.status.hosts.iter().filter(|(_, host)| runs(host)).map(|(name, _)| name).collect()
    }

    /// Returns the leaders' hosts, highest revision first, if several leaders share one cluster ID. That happens when a
    /// member was started with `force-new-cluster` and is partitioned from the others.
    pub fn rival_leaders(&self) -> Vec<&'a str> {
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
    pub fn split_brain(&self) -> bool {
        self.clusters.iter().filter(|cluster| cluster.count.quorum.present).count() > 1
    }

    pub fn members(&self) -> impl Iterator<Item = &EtcdNode<'a>> {
        self.nodes.iter().filter(|node| node.member.is_some())
    }

    pub fn voters(&self) -> impl Iterator<Item = &EtcdNode<'a>> {
        self.nodes.iter().filter(|node| node.voter())
    }

    /// Returns the leaderless running voters that are not marked broken. If quorum exists, these are partitioned.
    pub fn cut_off(&self) -> impl Iterator<Item = &EtcdNode<'a>> {
        self.voters()
            .filter(|node| node.verdict == MemberVerdict::NoQuorumSurvivor && !node.declared())
    }

    /// Returns the running members that will stop because their disk has no space for the next WAL file.
    pub(crate) fn full_disks(&self) -> Vec<&EtcdNode<'a>> {
        let full =
            |etcd: &EtcdHost| etcd.data.space().is_some_and(|(free, _)| free < WAL_FILE_BYTES);
        self.members().filter(|node| node.view.is_some() && node.etcd().is_some_and(full)).collect()
    }

    /// Whether all members have lost their data and formed a new cluster, to which nothing was written yet.
    ///
    /// With Kubernetes, its API servers write at once, and the missing objects are the evidence instead.
    pub fn is_emptied(&self) -> bool {
        let served =
            |node: &EtcdNode<'_>| node.etcd().is_some_and(|etcd| etcd.log.served_other_data);
        self.wanted.nodes.is_empty() && self.revision() == Some(1) && self.members().all(served)
    }

    /// Returns all active alarms as (member ID, alarm).
    pub fn alarms(&self) -> BTreeSet<(u64, Alarm)> {
        let views = self.authority().into_iter().flat_map(|cluster| cluster.views.values());
        views.flat_map(|view| view.alarms.iter().copied()).collect()
    }

    /// Describes the alarms of removed members. Such alarms stay raised, and make etcd reject writes.
    pub fn stale_alarms(&self) -> Option<String> {
        let listed = |id: u64| self.members().flat_map(|node| &node.member).any(|one| one.id == id);
        let stale = self.alarms().into_iter().filter(|(id, _)| !listed(*id));
        let words: Vec<String> =
            stale.map(|(id, alarm)| format!("{} of {id:x}", alarm.word())).collect();
        (!words.is_empty()).then(|| {
            format!("etcd takes no writes: removed members have alarms: {}", words.join(", "))
        })
    }

    /// Returns the highest revision that any member reports.
    pub fn revision(&self) -> Option<i64> {
        self.clusters.iter().flat_map(|one| one.views.values()).map(|view| view.revision).max()
    }

    /// Returns the oldest etcd version among the responding members, which limits the features of the cluster.
    pub fn version(&self) -> Option<rrecover_state::version::Version> {
        let views = self.authority()?.views.values();
        views.filter_map(|view| rrecover_state::version::Version::parse(&view.version)).min()
    }

    /// Whether a host's clock differs from the median of all hosts by more than two seconds.
    pub fn clock_is_off(&self, host: &HostStatus) -> bool {
        let mut offsets: Vec<i64> =
            self.status.hosts.values().filter_map(|host| host.clock_offset_ms).collect();
        offsets.sort_unstable();
        let middle = offsets.get(offsets.len() / 2).copied().unwrap_or(0);
        host.clock_offset_ms.is_some_and(|offset| (offset - middle).abs() > 2000)
    }
}

impl<'a> EtcdNode<'a> {
    /// Returns the display name: the host name, or else the member's name, peer URL or ID.
    pub fn label(&self) -> String {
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
    pub fn revision(&self) -> Option<i64> {
        let stopped = || self.etcd().and_then(EtcdHost::data_revision);
        self.view.map(|view| view.revision).or_else(stopped)
    }

    pub fn voter(&self) -> bool {
        self.member.as_ref().is_some_and(|member| !member.learner)
    }

    /// Whether a certificate problem, on either side, prevents the member from connecting to its peers.
    pub fn is_refused(&self) -> bool {
        matches!(self.verdict, MemberVerdict::CertExpired | MemberVerdict::CertMismatch)
    }

    /// Whether etcd has lost its configuration file, and runs with its defaults: without its data and its addresses.
    pub fn runs_unconfigured(&self) -> bool {
        self.etcd().filter(|it| self.view.is_none() && it.running_for.is_some()).is_some_and(|it| {
            let is_damaged = |path: &String| it.facts.inputs.damaged.contains_key(path);
            it.config.as_ref().is_some_and(|it| it.peer_urls.is_empty())
                && it.facts.etcd.needs.iter().any(is_damaged)
        })
    }

    /// Whether the host has data that a remount would make usable.
    pub fn has_read_only_data(&self) -> bool {
        self.etcd().is_some_and(|etcd| etcd.has_data() && etcd.data.read_only)
    }

    pub fn declared(&self) -> bool {
        self.wanted.is_some_and(|wanted| wanted.declared_broken)
    }

    pub fn in_etcd(&self) -> bool {
        self.wanted.is_some_and(|wanted| wanted.in_etcd)
    }

    pub fn reached(&self) -> bool {
        self.status.is_some_and(|status| status.reach == Reach::Reached)
    }

    pub fn denied(&self) -> Option<&'a str> {
        match &self.status?.reach {
            Reach::Denied { reason } => Some(reason),
            _ => None,
        }
    }

    /// Whether the probe of the member's host timed out.
    pub fn slow(&self) -> bool {
        self.status.is_some_and(|status| !status.unanswered.is_empty())
    }

    /// Returns advice on how to regain access to the host.
    pub fn access(&self) -> String {
        let known = self.status.and_then(|status| status.remedy.clone());
        known.unwrap_or_else(|| format!("fix the access to {}, then try again", self.label()))
    }

    pub fn etcd(&self) -> Option<&'a EtcdHost> {
        self.status.filter(|_| self.reached()).and_then(|status| status.etcd.as_ref())
    }

    /// Whether the host was probed and its etcd is deployed as `by`.
    pub fn is_run(&self, by: Deployment) -> bool {
        self.etcd().is_some_and(|etcd| etcd.deployment == Some(by))
    }

    /// Whether the member is healthy, even if its host is not reachable over SSH.
    pub fn healthy(&self) -> bool {
        matches!(self.verdict, MemberVerdict::Healthy | MemberVerdict::ServingWithoutSsh)
    }
}
