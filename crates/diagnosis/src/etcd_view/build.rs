//! Builds the view: places each member on its host, and evaluates it.

use super::clusters::{clusters, peer_list};
use super::configured::configured_members;
use super::view::{EtcdNode, EtcdView};
use super::{divergence, member_health, peers};
use crate::verdict::MemberVerdict;
use rrecover_state::distribution::Distribution;
use rrecover_state::goal::Goal;
use rrecover_state::quorum::Quorum;
use rrecover_state::roles::Roles;
use rrecover_state::status::{ClusterStatus, EtcdHost, HostStatus, LeftoverKind, Member};
use rrecover_state::url::{same_url, share_url};
use rrecover_state::wanted::{WantedCluster, WantedHost};

impl<'a> EtcdView<'a> {
    pub fn new(wanted: &'a WantedCluster, status: &'a ClusterStatus) -> Self {
        let clusters = clusters(status);
        let answered = clusters.first().filter(|cluster| !cluster.members.is_empty());
        let told = peer_list(status).map(|list| &list.members);
        let listed = answered.map(|cluster| &cluster.members).or(told).cloned();
        let membership_seen = listed.is_some();
        let members = listed.unwrap_or_else(|| configured_members(wanted, status));
        let quorum = answered.map_or_else(
            || {
                let voters = members.iter().filter(|member| !member.learner).count();
                Quorum {
                    voters,
                    needed: rrecover_state::quorum::needed(voters),
                    healthy: 0,
                    present: false,
                }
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

    pub(super) fn node(&self, member: Option<Member>, host: Option<&'a str>) -> EtcdNode<'a> {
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
    pub(super) fn host_of(&self, member: &Member) -> Option<&'a str> {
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
