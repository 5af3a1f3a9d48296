//! Plans to join hosts to Kubernetes, and to update the components that depend on the control planes.
//!
//! A host's role is read from the host itself, so it is known even when no API server responds. One run can therefore
//! recover etcd and then the control planes.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::{api_endpoint, at_once, endpoints, operator, quorum_kept, signers};
use crate::decision::Action;
use crate::decision::kube::{ApiServer, JoiningNode, KubeDecision};
use rrecover_diagnosis::chain::started_empty;
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::{KubeView, NodeVerdict};
use rrecover_state::kube::status::KubeHost;
use rrecover_state::status::{HostStatus, Reach, Unit};
use rrecover_state::wanted::WantedNode;

/// Plans to join the hosts of `kube_node` that are not Kubernetes nodes yet.
pub(super) fn workers(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let mut draft = DecisionBuilder::new(Action::Nothing);
    if view.operated() {
        operator::admit(view, |node| node.worker, &mut draft);
        return Ok(draft);
    }
    let joining = Joining::of(view, |node| node.worker && !node.control_plane);
    joining.decide(&mut draft)?;
    if let Some(kube) = &mut draft.kube {
        // Nothing depends on a worker: the other nodes are left alone.
        kube.control_plane.retain(|host| Some(host) == kube.coordinator.as_ref());
        kube.proxies.clear();
        kube.endpoint.clients.clear();
    }
    Ok(draft)
}

/// Plans to add control planes to a healthy cluster.
pub(super) fn more_control_planes(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    control_planes(view, growth(view)?)
}

/// Plans to add members to a healthy etcd cluster. The only change to Kubernetes is an update of the etcd endpoints.
pub(super) fn more_members(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let mut draft = growth(view)?;
    if !view.wanted.nodes.is_empty() {
        let confirm = draft.confirm.clone();
        Joining::of(view, |_| false).decide(&mut draft)?;
        draft.confirm = confirm;
        if let Some(kube) = &mut draft.kube {
            kube.forget.clear();
        }
    }
    Ok(draft)
}

/// Plans to add etcd members. Refuses if etcd is degraded, because it must be recovered first.
fn growth(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let refuse = |reason: &str| {
        let way = "recover etcd first: `rrecover play recover-control-plane`";
        Err(RefusalBuilder::new("I-05", reason).remedy(way))
    };
    if !view.quorum.present {
        return refuse("etcd has no quorum, so no member can be added");
    }
    let draft = quorum_kept::decide(view)?;
    if draft.action == Action::Start || !draft.etcd.dead.is_empty() {
        return refuse("etcd is degraded, so no member can be added yet");
    }
    Ok(draft)
}

/// Adds the Kubernetes part of a recovery to `draft`, assuming that the recovery of etcd succeeds.
pub(super) fn control_planes(
    view: &EtcdView<'_>,
    mut draft: DecisionBuilder,
) -> Result<DecisionBuilder, RefusalBuilder> {
    // After starting members, the run probes and decides again.
    if draft.action == Action::Start || view.wanted.nodes.is_empty() {
        return Ok(draft);
    }
    if view.operated() {
        operator::admit(view, |node| node.control_plane, &mut draft);
    } else {
        let mut joining = Joining::of(view, |node| node.control_plane);
        joining.lost = draft.with_planes.iter().map(|member| member.host.clone()).collect();
        joining.revives = true;
        joining.decide(&mut draft)?;
        // A stacked member is added only if its control plane joins.
        let joins = |host: &String| {
            draft.kube.iter().flat_map(|kube| &kube.joining).any(|node| node.host == *host)
        };
        joining.lost.retain(|host| !joins(host));
        draft.etcd.promised.retain(|member| !joining.lost.contains(&member.host));
    }
    Ok(draft)
}

struct Joining<'p, 'a> {
    view: &'p EtcdView<'a>,
    kube_view: KubeView<'a>,
    /// Selects the nodes that this run may join.
    who: fn(&WantedNode) -> bool,
    /// The control plane hosts whose stacked etcd member is lost, so that their API server is down too. These hosts
    /// join again even if they are already nodes.
    lost: Vec<String>,
    /// Whether the run is a recovery, which may restart control planes.
    revives: bool,
}

impl<'p, 'a> Joining<'p, 'a> {
    fn of(view: &'p EtcdView<'a>, who: fn(&WantedNode) -> bool) -> Self {
        let kube_view = KubeView::new(view.wanted, view.status);
        Self { view, kube_view, who, lost: Vec::new(), revives: false }
    }

    fn decide(&self, draft: &mut DecisionBuilder) -> Result<(), RefusalBuilder> {
        let hosts = self.hosts(draft);
        let planes = self.planes(&hosts);
        let works: Vec<&WantedNode> =
            planes.iter().copied().filter(|node| self.works(node)).collect();
        let coordinator = self.coordinator(&works);
        if !hosts.is_empty() {
            self.possible(&hosts, coordinator, draft)?;
            draft.warnings.extend(coordinator.and_then(|peer| self.carried_over(peer, &hosts)));
        }
        let restart = self.restart(&works, hosts.is_empty(), draft);
        let (told, untold): (Vec<&WantedNode>, Vec<&WantedNode>) =
            works.iter().copied().partition(|node| self.is_told(node, &restart, draft));
        let api_servers: Vec<ApiServer> =
            planes.iter().filter_map(|node| endpoints::api_server(node)).collect();
        let backup = self.view.wanted.backup.as_ref();
        let saved_uid = || backup.and_then(|backup| backup.cluster_uid.clone());
        // A cluster that has started without its data has a new identity, which a restore is meant to replace.
        let is_replaced = draft.etcd.restore.is_some()
            && started_empty(self.view.wanted, self.view.status).is_some();
        let mut kube = KubeDecision {
            coordinator: coordinator.map(|node| node.host.clone()),
            joining: hosts.iter().map(|node| self.joining(node)).collect::<Result<_, _>>()?,
            // Without a control plane no node can be deleted.
            forget: coordinator.map_or_else(Vec::new, |_| self.forget(&hosts, draft)),
            proxies: endpoints::stale_proxies(self.view, &api_servers, draft),
            control_plane: told.iter().map(|node| node.host.clone()).collect(),
            etcd_servers: match draft.etcd.promised.as_slice() {
                [] => Vec::new(),
                members => endpoints::etcd_servers(self.view, told.iter().copied(), members),
            },
            stale_config: endpoints::has_stale_config(self.view, &draft.etcd.promised),
            etcd_overrides: endpoints::etcd_overrides(self.view, told.iter().copied()),
            gone: self.gone(&works, &restart),
            restart,
            serves_first: draft.etcd.restore.as_ref().is_some_and(|restore| !restore.at_once)
                && (draft.etcd.joining.is_empty()
                    || at_once::api_serves_first(self.view, &draft.etcd.joining)),
            api_servers,
            cluster_uid: self.kube_view.cluster_uid().filter(|_| !is_replaced).or_else(saved_uid),
            ..KubeDecision::default()
        };
        signers::for_control_planes(self.view, &mut kube);
        api_endpoint::repoint(self.view, &mut kube);
        let idle = kube.joining.is_empty() && kube.forget.is_empty() && kube.restart.is_empty();
        if idle && endpoints::follow(self.view.status, &kube) {
            return Ok(());
        }
        // When only workers join, the control planes need no update.
        if !draft.etcd.promised.is_empty() {
            endpoints::warn_untold(untold.iter().map(|node| &node.host), draft);
        }
        if draft.action == Action::Nothing {
            draft.action = Action::Join;
        }
        draft.kube = Some(kube);
        Ok(())
    }

    fn kube(&self, node: &WantedNode) -> Option<&'a KubeHost> {
        endpoints::kube(self.view.status, &node.host)
    }

    fn is_off(&self, node: &WantedNode) -> bool {
        let seen = self.view.status.hosts.get(&node.host);
        seen.is_some_and(|seen| matches!(seen.reach, Reach::Unreachable { .. }))
    }

    /// Returns whether an API server runs on the node, or would run if etcd responded.
    fn works(&self, node: &WantedNode) -> bool {
        endpoints::runs_api_server(self.view.status, &node.host) && !self.lost.contains(&node.host)
    }

    /// Returns the control planes whose static pods are restarted.
    fn restart(&self, works: &[&WantedNode], alone: bool, draft: &DecisionBuilder) -> Vec<String> {
        let limit = self.view.wanted.limit.as_ref();
        let may = |host: &String| self.revives && limit.is_none_or(|limit| limit.contains(host));
        // Recreating a member may also have replaced the API server's etcd client certificate.
        let anew = |host: &String| draft.etcd.joining.iter().any(|one| one.host == *host);
        let needs = |node: &&&WantedNode| {
            draft.action == Action::Restore
                || anew(&node.host)
                // Restart a crash-looping API server only if no host joins: a failed restart would block joins.
                || may(&node.host) && (self.is_outdated(node) || (alone && self.waits(node)))
        };
        works.iter().filter(needs).map(|node| node.host.clone()).collect()
    }

    /// Returns whether the node's control plane pods predate the last restore and still cache the old data. This
    /// happens if a run was interrupted before restarting them.
    fn is_outdated(&self, node: &WantedNode) -> bool {
        let hosts = &self.view.status.hosts;
        let ahead = |host: &HostStatus| host.clock_offset_ms.unwrap_or(0) / 1000;
        let restored = hosts
            .values()
            .filter_map(|host| Some(host.etcd.as_ref()?.marks.restored.as_ref()?.at - ahead(host)));
        // A timestamp in the future was written with a different clock, and is ignored.
        let restored = restored.filter(|time| *time <= self.kube_view.now()).max();
        let ahead = hosts.get(&node.host).map_or(0, ahead);
        let knows = |time| self.kube(node).is_some_and(|kube| kube.knows_from_before(time + ahead));
        restored.is_some_and(knows)
    }

    /// Returns whether the node's API server exited while etcd was down. Once etcd is back, the kubelet's back-off may
    /// delay the API server's restart by up to five minutes.
    fn waits(&self, node: &WantedNode) -> bool {
        let runs = |kube: &KubeHost| kube.processes.contains_key("kube-apiserver");
        self.view.quorum.present
            && self.kube_view.judged(node).0 == NodeVerdict::ApiServerDown
            && !self.kube(node).is_some_and(runs)
    }

    /// Returns whether to update the endpoints on this control plane. Always true if no API server is ready, because
    /// the control plane's own health is then unknown.
    fn is_told(&self, node: &WantedNode, restart: &[String], draft: &DecisionBuilder) -> bool {
        !self.kube_view.has_api()
            || restart.contains(&node.host)
            || endpoints::listens(self.view, &node.host, &draft.etcd.promised)
    }

    /// Returns whether an interrupted run joined the node, but did not finish setting it up.
    fn has_joined(&self, node: &WantedNode) -> bool {
        let half = |kube: &KubeHost| kube.joining && kube.is_node();
        self.kube(node).is_some_and(half) && !self.lost.contains(&node.host)
    }

    /// Returns the hosts that join, control planes first.
    fn hosts(&self, draft: &mut DecisionBuilder) -> Vec<&'a WantedNode> {
        let mut hosts = Vec::new();
        let wanted = self.view.wanted;
        let stays = |node: &&WantedNode| !wanted.goal.leaves(&node.host);
        for node in wanted.nodes.iter().filter(|node| (self.who)(node)).filter(stays) {
            let host = &node.host;
            let limited = wanted.limit.as_ref().is_some_and(|limit| !limit.contains(host));
            let name = self.kube_view.name(node);
            let ready = self.kube_view.is_ready(&name);
            let answers = self.kube_view.has_api();
            // For a while after a host is reinstalled, Kubernetes still reports its node as ready.
            let runs = |kube: &KubeHost| kube.is_node() || (ready && !kube.is_fresh());
            match self.kube(node) {
                Some(_) if answers && !limited && self.has_joined(node) => hosts.push(node),
                Some(kube) if runs(kube) && !self.lost.contains(host) => {
                    self.stays(node, draft);
                }
                Some(_) if limited => {
                    draft.warn(format!("{host} does not join: `--limit` excludes it"));
                }
                Some(kube) if kube.is_node() => {
                    draft
                        .confirm
                        .push(format!("reset {host} and join it again: its etcd member is lost"));
                    hosts.push(node);
                }
                Some(_) => hosts.push(node),
                None if ready || limited => {}
                None => draft.warn_in_plan(format!("{host} can't be probed and does not join")),
            }
        }
        hosts.sort_by_key(|node| !node.control_plane);
        hosts
    }

    fn stays(&self, node: &WantedNode, draft: &mut DecisionBuilder) {
        // Without etcd, no node can be healthy, nor can one whose stacked member the plan replaces.
        let is_replaced = draft.etcd.joining.iter().any(|member| member.host == node.host);
        if !self.view.quorum.present || (is_replaced && self.view.roles.is_stacked(&node.host)) {
            return;
        }
        let host = &node.host;
        let (verdict, reasons) = self.kube_view.judged(node);
        if verdict != NodeVerdict::Healthy {
            draft.warn(format!("{host} is left unchanged: {}", reasons.join("; ")));
        } else if node.declared_broken {
            draft.warn(format!(
                "{host} is marked broken, but is healthy, so it is kept: run `rrecover inventory unmark \
                 {host}`"
            ));
        }
    }

    /// Returns the hosts that will be control planes after the run. Unprobed hosts count unless marked broken.
    fn planes(&self, joining: &[&'a WantedNode]) -> Vec<&'a WantedNode> {
        let joins = |node: &WantedNode| joining.iter().any(|one| one.host == node.host);
        let is_one = |node: &WantedNode| match self.kube(node) {
            Some(kube) => kube.is_node(),
            None => !node.declared_broken,
        };
        let nodes = self.view.wanted.nodes.iter().filter(|node| node.control_plane);
        nodes.filter(|node| joins(node) || is_one(node)).collect()
    }

    /// Returns the addresses of dead API servers. One that only waits for etcd, or for its `restart`, is not dead.
    fn gone(&self, works: &[&WantedNode], restart: &[String]) -> Vec<String> {
        let ready: Vec<&str> = self.kube_view.ready_apis().collect();
        let answers = |node: &WantedNode| match ready.as_slice() {
            [] => works.iter().any(|one| one.host == node.host),
            ready => ready.contains(&node.host.as_str()) || restart.contains(&node.host),
        };
        let nodes = self.view.wanted.nodes.iter();
        let planes = nodes.filter(|node| node.control_plane || node.declared_broken);
        planes.filter(|node| !answers(node)).filter_map(|node| self.address(node)).collect()
    }

    /// Picks the control plane to send requests to, preferring one that is ready and not marked broken.
    fn coordinator(&self, works: &[&'a WantedNode]) -> Option<&'a WantedNode> {
        let ready = |node: &WantedNode| self.kube_view.serves(&node.host);
        works
            .iter()
            .copied()
            .min_by_key(|node| (!ready(node), node.declared_broken, !self.holds(node)))
    }

    /// Returns whether the node can hold a virtual address, which a new control plane inherits from its peer.
    fn holds(&self, node: &WantedNode) -> bool {
        self.kube(node).is_some_and(|kube| !kube.facts.endpoint.virtual_addresses.is_empty())
    }

    /// Checks that the hosts can join now, or will be able to once etcd is restored.
    fn possible(
        &self,
        hosts: &[&WantedNode],
        coordinator: Option<&WantedNode>,
        draft: &DecisionBuilder,
    ) -> Result<(), RefusalBuilder> {
        let names: Vec<&str> = hosts.iter().map(|node| node.host.as_str()).collect();
        let names = names.join(", ");
        let Some(coordinator) = coordinator else {
            self.seen()?;
            let reason = format!("no working control plane is left for {names} to join");
            return Err(RefusalBuilder::new("P12", reason)
                .remedy("recover a control plane first; `rrecover diagnose` shows what is wrong")
                .remedy("or restore the configuration of a control plane from a backup"));
        };
        if coordinator.api_server.is_none() {
            let host = &coordinator.host;
            return Err(RefusalBuilder::new(
                "I-20",
                format!("no address is known for the API server of {host}"),
            )
            .remedy(format!("set `access_ip` or `ip` of {host} in the inventory")));
        }
        if draft.action != Action::Restore && !self.kube_view.has_api() {
            return Err(RefusalBuilder::new(
                "P22",
                format!("{names} cannot join: no API server is ready"),
            )
            .remedy("`rrecover diagnose` shows what is wrong with each API server"));
        }
        let off = |node: &&&WantedNode| {
            let seen = self.view.status.hosts.get(&node.host);
            seen.is_some_and(|seen| self.view.clock_is_off(seen))
        };
        match hosts.iter().find(off) {
            None => Ok(()),
            Some(node) => {
                let reason = format!(
                    "the clock of {} is wrong, so certificates would not be valid",
                    node.host
                );
                Err(RefusalBuilder::new("I-28", reason)
                    .remedy("synchronize the clock (chrony or systemd-timesyncd), then run again"))
            }
        }
    }

    /// Names the settings that joining control planes get from `peer`, beyond those of kubeadm.
    fn carried_over(&self, peer: &WantedNode, hosts: &[&WantedNode]) -> Option<String> {
        let added = Some(&self.kube(peer)?.facts.kubeadm.added_by_hand)
            .filter(|added| !added.is_empty())?;
        hosts.iter().any(|node| node.control_plane && !self.has_joined(node)).then(|| {
            format!(
                "new control planes get the settings of {} beyond kubeadm's defaults: {}",
                peer.host,
                added.join(", ")
            )
        })
    }

    /// Refuses if a control plane could not be probed: it may still work, so it is not assumed lost.
    fn seen(&self) -> Result<(), RefusalBuilder> {
        let reason = |node: &WantedNode| {
            let seen = self.view.status.hosts.get(&node.host)?;
            let reason = seen.kube.as_ref()?.as_ref().err()?;
            Some(format!("{}: {reason}", node.host))
        };
        let planes = self.view.wanted.nodes.iter().filter(|node| node.control_plane);
        let unseen: Vec<String> = planes.filter_map(reason).collect();
        if unseen.is_empty() {
            return Ok(());
        }
        Err(RefusalBuilder::new(
            "I-02",
            "no control plane could be probed, but the control planes may still be running",
        )
        .seen(unseen)
        .remedy("run again; if a host is too busy to answer, reduce its load first"))
    }

    fn joining(&self, node: &WantedNode) -> Result<JoiningNode, RefusalBuilder> {
        let joined = self.has_joined(node);
        let source = match self.source(node) {
            Err(_) if self.view.wanted.bootstrap || joined => None,
            source => Some(source?),
        };
        let leftovers = !joined && self.kube(node).is_some_and(|kube| !kube.is_fresh());
        Ok(JoiningNode {
            host: node.host.clone(),
            node: node.node.clone(),
            address: node.address.clone(),
            node_ips: node.node_ips.clone(),
            control_plane: node.control_plane,
            worker: node.worker,
            from: source.map(|source| source.host.clone()),
            from_node: source.map(|source| self.kube_view.name(source)),
            leftovers,
            joined,
            ca_keys: Vec::new(),
        })
    }

    /// Picks a running node of the same architecture to copy binaries from. Control planes copy from their peers.
    fn source(&self, joiner: &WantedNode) -> Result<&'a WantedNode, RefusalBuilder> {
        let machine = self.kube(joiner).map_or("", |kube| kube.machine.as_str());
        let fits = |node: &&WantedNode| {
            node.host != joiner.host
                && (node.control_plane || !joiner.control_plane)
                && !self.lost.contains(&node.host)
                && self.kube(node).is_some_and(|kube| {
                    kube.is_node() && kube.kubelet == Unit::Active && kube.machine == machine
                })
        };
        let sources = self.view.wanted.nodes.iter().filter(fits);
        let ready = |node: &WantedNode| self.kube_view.is_ready(&self.kube_view.name(node));
        let best = sources.min_by_key(|node| {
            (
                node.control_plane != joiner.control_plane,
                node.declared_broken || self.kube(node).is_some_and(|kube| kube.joining),
                !ready(node),
                !self.holds(node),
            )
        });
        best.ok_or_else(|| {
            let host = &joiner.host;
            let kind = if joiner.control_plane { "control plane" } else { "node" };
            let reason = format!("no running {kind} has the architecture `{machine}`");
            RefusalBuilder::new(
                "P21",
                format!("{host} has no host to copy its binaries from: {reason}"),
            )
            .remedy("install the binaries with your own playbook: `-e node_bootstrap=PLAYBOOK`")
        })
    }

    /// Returns the Node objects to delete: those of reinstalled hosts and of permanently lost control planes.
    fn forget(&self, joining: &[&WantedNode], draft: &mut DecisionBuilder) -> Vec<String> {
        let known = self.kube_view.lists_nodes();
        let listed = |name: &str| !known || self.kube_view.node(name).is_some();
        let joining = joining.iter().filter(|node| !self.has_joined(node));
        let joining = joining.map(|node| node.node.clone());
        let mut forget: Vec<String> = joining.filter(|name| listed(name)).collect();
        let gone = |node: &&WantedNode| node.declared_broken && self.is_off(node);
        for node in self.view.wanted.nodes.iter().filter(gone) {
            if self.kube_view.is_ready(&node.node) {
                draft.warn(format!(
                    "{} is marked broken and does not answer over SSH, but its node is ready: the node \
                     stays; power the host off, or remove it with `rrecover play remove-node`",
                    node.host
                ));
            } else if listed(&node.node) {
                draft.confirm.push(format!(
                    "delete node {}: {} is marked broken and doesn't answer",
                    node.node, node.host
                ));
                forget.push(node.node.clone());
            }
        }
        forget
    }

    /// Returns the address of the node's API server, or its former address if the node is no longer a control plane.
    fn address(&self, node: &WantedNode) -> Option<String> {
        let port = || {
            let servers = self.view.wanted.nodes.iter().filter_map(|one| one.api_server.as_ref());
            servers.filter_map(|server| server.rsplit_once(':')).map(|(_, port)| port).next()
        };
        let given_up = || Some(format!("{}:{}", node.address.as_ref()?, port()?));
        node.api_server.clone().or_else(given_up)
    }
}
