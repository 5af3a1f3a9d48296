//! Plans the permanent removal of workers, control planes and etcd members.

use super::dead_members::{dead_member, is_converged};
use super::draft::{DecisionBuilder, RefusalBuilder};
use super::names::coordinator;
use super::{api_endpoint, embedded, endpoints, grow, names, refuse, signers};
use crate::decision::kube::{KubeDecision, LeavingNode};
use crate::decision::{Action, JoiningMember};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names as names_of, seen};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_state::goal::Removal;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::quorum::keeps_quorum;
use rrecover_state::status::{EtcdHost, HostStatus, Reach, Unit};
use rrecover_state::wanted::WantedNode;
use rrecover_state::words::are;

/// Plans to remove the hosts of `removal`. Any hosts that `draft` adds join first.
pub(super) fn decide(
    view: &EtcdView<'_>,
    removal: &Removal,
    mut draft: DecisionBuilder,
) -> Result<DecisionBuilder, RefusalBuilder> {
    let kube_view = KubeView::new(view.wanted, view.status);
    let joined = std::mem::take(&mut draft.etcd);
    let members = [joined.joining.as_slice(), draft.with_planes.as_slice()].concat();
    let nodes = draft.kube.take().unwrap_or_default();
    let leaving = Leaving { view, kube_view, removal, joined: &members };
    leaving.let_us_look()?;
    draft.action = if removal.hosts.is_empty() { Action::Follow } else { Action::Remove };
    leaving.etcd(&mut draft)?;
    leaving.kubernetes(&mut draft)?;
    leaving.confirm(&mut draft);
    // A leaving host may hold the only copy of the CA, so the remaining hosts must get the CA first.
    draft.etcd.ca_host = joined.ca_host.or_else(|| grow::ca_host(view, None));
    (draft.etcd.ca_key, draft.etcd.ca_key_copies) = (joined.ca_key, joined.ca_key_copies);
    (draft.etcd.programs_from, draft.etcd.image) = (joined.programs_from, joined.image);
    draft.etcd.joining.clone_from(&joined.joining);
    draft.etcd.standalone = joined.standalone;
    draft.etcd.operator = joined.operator;
    if let Some(kube) = &mut draft.kube {
        // Keep only hosts that are control planes or join in this run; the others have no API server.
        let joins = |host: &str| nodes.joining.iter().any(|one| one.host == host);
        let serves = |host: &str| leaving.kube(host).is_none_or(KubeHost::is_node) || joins(host);
        kube.api_servers.retain(|one| serves(&one.name));
        kube.gone.extend(nodes.gone);
        kube.cluster_uid = nodes.cluster_uid;
        (kube.joining, kube.forget) = (nodes.joining, nodes.forget);
        kube.kubelets = nodes.kubelets;
        signers::for_control_planes(view, kube);
        api_endpoint::repoint(view, kube);
    }
    signers::warn_of_leaving(view, &removal.hosts, &mut draft);
    if !leaving.anything(&draft) {
        draft.action = Action::Nothing;
        draft.confirm.clear();
    }
    Ok(draft)
}

fn without_nodes() -> RefusalBuilder {
    RefusalBuilder::new("P20", "no API server returned the list of nodes")
        .remedy("try again: the API server may only be slow")
}

struct Leaving<'p, 'a> {
    view: &'p EtcdView<'a>,
    kube_view: KubeView<'a>,
    removal: &'p Removal,
    /// Members that join before any are removed.
    joined: &'p [JoiningMember],
}

impl<'a> Leaving<'_, 'a> {
    fn leaves(&self, host: &str) -> bool {
        self.removal.hosts.iter().any(|one| one == host)
    }

    /// Returns the hosts whose nodes are removed; empty if only etcd members are removed.
    fn nodes(&self) -> &[String] {
        if self.removal.only_etcd { &[] } else { &self.removal.hosts }
    }

    fn seen(&self, host: &str) -> Option<&'a HostStatus> {
        self.view.status.hosts.get(host)
    }

    fn reached(&self, host: &str) -> bool {
        self.seen(host).is_some_and(|seen| seen.reach == Reach::Reached)
    }

    fn kube(&self, host: &str) -> Option<&'a KubeHost> {
        endpoints::kube(self.view.status, host)
    }

    /// Refuses if a leaving host responds but can't be probed: its pods still run, and it cannot be reset.
    fn let_us_look(&self) -> Result<(), RefusalBuilder> {
        for host in self.removal.hosts.iter().filter(|_| self.removal.reset) {
            let seen = self.seen(host).map(|seen| (&seen.reach, &seen.kube));
            let Some((Reach::Denied { reason }, _) | (_, Some(Err(reason)))) = seen else {
                continue;
            };
            let text = format!("{host} can't be probed");
            return Err(RefusalBuilder::new("P20", text)
                .seen([reason.clone()])
                .remedy(format!("fix SSH access to {host}, or retry if the host was slow"))
                .remedy("or leave the host unchanged: `-e reset_nodes=false`"));
        }
        Ok(())
    }

    /// Plans to remove the etcd members of the leaving hosts without losing quorum.
    fn etcd(&self, draft: &mut DecisionBuilder) -> Result<(), RefusalBuilder> {
        let view = self.view;
        let of_leaving = |node: &&EtcdNode<'a>| node.host.is_some_and(|host| self.leaves(host));
        let mut dead: Vec<&EtcdNode<'a>> = view.members().filter(of_leaving).collect();
        // Remove unhealthy members first, so that each removal preserves quorum.
        dead.sort_by_key(|node| (node.voter(), node.counted));
        let stays: Vec<&EtcdNode<'a>> = view.voters().filter(|node| !of_leaving(node)).collect();
        let kept = stays.iter().map(|node| names::staying(node));
        let joined = self.joined.iter().map(|one| JoiningMember { learner: false, ..one.clone() });
        let kept: Vec<JoiningMember> = kept.chain(joined).collect();
        let etcd = &mut draft.etcd;
        etcd.promised.clone_from(&kept);
        etcd.coordinator = coordinator(view, &stays);
        etcd.retire = self.retire();
        etcd.embedded = view.embedded().then(|| embedded::unchanged(view));
        if !view.embedded() {
            let has_unit = |host: &&String| view.roles.is_member(host) && !view.roles.has_pod(host);
            etcd.forget_certificates_of =
                self.removal.hosts.iter().filter(has_unit).cloned().collect();
            etcd.converge = grow::configured(view, &kept);
        }
        etcd.dead = dead.iter().filter_map(|node| dead_member(node)).collect();
        if !dead.is_empty() {
            self.removable(&dead, &stays)?;
        }
        if dead.is_empty() && etcd.retire.is_empty() && is_converged(view, &kept) {
            etcd.converge.clear();
            etcd.forget_certificates_of.clear();
        }
        let changes = !etcd.dead.is_empty() || !etcd.converge.is_empty() || self.compares();
        if changes && !view.quorum.present {
            return Err(RefusalBuilder::new("I-05", "etcd has no quorum")
                .remedy("get quorum back first: `rrecover play recover-control-plane`"));
        }
        if changes && etcd.coordinator.is_none() {
            return Err(refuse::no_coordinator(view, &stays));
        }
        let voters = kept.len();
        if !etcd.dead.is_empty() && voters.is_multiple_of(2) {
            // With two members left, removing another would leave only one copy of the data.
            let way = if voters == 2 { "add a member" } else { "add a member, or remove one more" };
            draft.warn(format!("{voters} members are left: {}; {way}", grow::tolerance(voters)));
        }
        Ok(())
    }

    /// Refuses if the removal would lose quorum or remove the last member, or if a remaining member is unhealthy.
    fn removable(
        &self,
        dead: &[&EtcdNode<'_>],
        stays: &[&EtcdNode<'_>],
    ) -> Result<(), RefusalBuilder> {
        let quorum = self.view.quorum;
        if !quorum.present {
            return Err(RefusalBuilder::new(
                "I-05",
                "etcd has no quorum, so no member can be removed",
            )
            .remedy("get quorum back first: `rrecover play recover-control-plane`"));
        }
        if stays.is_empty() {
            return Err(RefusalBuilder::new("I-07", "the last etcd member can't be removed")
                .remedy("add other members first"));
        }
        let (mut voters, mut healthy) = (quorum.voters, quorum.healthy);
        for node in dead.iter().filter(|node| node.voter()) {
            healthy -= usize::from(node.counted);
            if !keeps_quorum(voters, healthy) {
                let left = voters - 1;
                let reason = format!(
                    "removing {} would leave {healthy} of {left} voters healthy: no quorum",
                    node.label()
                );
                return Err(RefusalBuilder::new("I-05", reason).seen(seen(dead)).remedy(
                    "repair the other members first: `rrecover play recover-control-plane`",
                ));
            }
            voters -= 1;
        }
        let unwell: Vec<&EtcdNode<'_>> =
            stays.iter().copied().filter(|node| !node.healthy()).collect();
        if unwell.is_empty() {
            return Ok(());
        }
        let reason = format!(
            "{} {} not healthy, so no other member can be removed",
            names_of(&unwell),
            are(unwell.len(), "is", "are")
        );
        Err(RefusalBuilder::new("I-05", reason)
            .seen(seen(&unwell))
            .remedy("repair etcd first: `rrecover play recover-control-plane`"))
    }

    /// Returns the hosts being removed that are reachable and still have an etcd service, etcd data, or a
    /// server without a member.
    fn retire(&self) -> Vec<String> {
        let traces = |host: &&String| {
            let etcd = self.seen(host).and_then(|seen| seen.etcd.as_ref());
            let server = self.seen(host).and_then(HostStatus::server).filter(|it| it.without_etcd);
            etcd.is_some_and(EtcdHost::has_traces)
                || server
                    .is_some_and(|it| it.state != Unit::Inactive || it.service.enabled == "enabled")
        };
        self.removal.hosts.iter().filter(traces).cloned().collect()
    }

    fn kubernetes(&self, draft: &mut DecisionBuilder) -> Result<(), RefusalBuilder> {
        let wanted = &self.view.wanted.nodes;
        if wanted.is_empty() {
            return if self.view.embedded() { self.servers(draft) } else { Ok(()) };
        }
        let stays = || wanted.iter().filter(|node| !self.nodes().contains(&node.host));
        let planes: Vec<&WantedNode> = stays().filter(|node| node.control_plane).collect();
        let ready = |node: &&&WantedNode| self.kube_view.serves(&node.host);
        let coordinator = planes.iter().find(ready).map(|node| node.host.clone());
        if coordinator.is_none() {
            return Err(RefusalBuilder::new("P20", "none of the remaining API servers is ready")
                .remedy("fix an API server first; `rrecover diagnose` shows what is wrong")
                .remedy(
                    "the last control plane can't be removed: that would destroy the cluster",
                ));
        }
        if !self.nodes().is_empty() && !self.kube_view.lists_nodes() {
            return Err(without_nodes());
        }
        endpoints::unseen_balancers(self.view, draft);
        let proxies = endpoints::senders(self.view).filter(|host| !self.nodes().contains(host));
        let proxies = endpoints::within_limit(self.view, proxies.cloned(), draft);
        let members = &draft.etcd.promised;
        let (told, untold): (Vec<&WantedNode>, Vec<&WantedNode>) = planes
            .iter()
            .copied()
            .filter(|node| self.kube(&node.host).is_some_and(KubeHost::is_node))
            .partition(|node| endpoints::listens(self.view, &node.host, members));
        // kubeadm does not manage nodes that the distribution's installer set up.
        let kubeadm = !self.view.strategy().installs_nodes;
        let only = |hosts: Vec<String>, when: bool| if when { hosts } else { Vec::new() };
        draft.kube = Some(KubeDecision {
            coordinator,
            remove: self.leaving_nodes(wanted, self.nodes()),
            reset: only(self.reset(), kubeadm),
            stop: only(self.reset(), !kubeadm),
            api_servers: planes.iter().filter_map(|node| endpoints::api_server(node)).collect(),
            proxies,
            control_plane: only(told.iter().map(|node| node.host.clone()).collect(), kubeadm),
            etcd_servers: endpoints::etcd_servers(self.view, told.iter().copied(), members),
            stale_config: endpoints::has_stale_config(self.view, members),
            etcd_overrides: endpoints::etcd_overrides(self.view, told.iter().copied()),
            gone: self.nodes().iter().filter_map(|host| self.api_server(host)).collect(),
            ..KubeDecision::default()
        });
        endpoints::warn_untold(untold.iter().map(|node| &node.host), draft);
        Ok(())
    }

    fn api_server(&self, host: &str) -> Option<String> {
        self.view.wanted.nodes.iter().find(|node| node.host == host)?.api_server.clone()
    }

    /// Plans to drain and delete the nodes of leaving servers. A server stops with its member, so its node always goes.
    fn servers(&self, draft: &mut DecisionBuilder) -> Result<(), RefusalBuilder> {
        let (servers, hosts) = (&self.view.wanted.servers, &self.removal.hosts);
        let is_node = |host: &String| self.kube(host).is_some_and(|it| it.node.is_some());
        if hosts.iter().any(is_node) && !self.kube_view.lists_nodes() {
            return Err(without_nodes());
        }
        let mut remove = self.leaving_nodes(servers, hosts);
        remove.retain(|it| it.registered);
        for node in &mut remove {
            // A stopped server has no kubelet that would end the pods.
            let server = self.seen(&node.host).and_then(HostStatus::server);
            node.online = self.kube_view.is_ready(&node.node)
                && server.is_none_or(|it| it.state == Unit::Active);
        }
        let stays = servers.iter().map(|it| &it.host).filter(|host| !self.leaves(host));
        let coordinator = stays.clone().find(|host| self.kube_view.serves(host)).cloned();
        if !remove.is_empty() {
            let coordinator = coordinator.or_else(|| draft.etcd.coordinator.clone());
            draft.kube = Some(KubeDecision { coordinator, remove, ..KubeDecision::default() });
        }
        Ok(())
    }

    /// Describes the nodes of those of `all` that are among `hosts`.
    fn leaving_nodes(&self, all: &[WantedNode], hosts: &[String]) -> Vec<LeavingNode> {
        let leaving = hosts.iter().filter_map(|host| all.iter().find(|it| it.host == *host));
        let describe = |wanted: &WantedNode| {
            let node = self.kube_view.name(wanted);
            let seen = self.kube_view.node(&node);
            let mut addresses = seen.map_or_default(|seen| seen.addresses.clone());
            addresses.extend(wanted.address.clone().filter(|address| !addresses.contains(address)));
            LeavingNode {
                host: wanted.host.clone(),
                addresses,
                registered: seen.is_some(),
                online: self.reached(&wanted.host) || self.kube_view.is_ready(&node),
                control_plane: wanted.control_plane,
                node,
            }
        };
        leaving.map(describe).collect()
    }

    /// Returns the hosts to reset: those being removed that still have static pods, or a configured or running kubelet.
    fn reset(&self) -> Vec<String> {
        let traces = |host: &&String| {
            let kube = self.kube(host);
            kube.is_some_and(|kube| {
                !kube.manifests.is_empty()
                    || kube.kubelet_server.is_some()
                    || matches!(kube.kubelet, Unit::Active | Unit::Activating)
            })
        };
        let hosts = self.nodes().iter().filter(traces);
        if self.removal.reset { hosts.cloned().collect() } else { Vec::new() }
    }

    fn confirm(&self, draft: &mut DecisionBuilder) {
        for host in &self.removal.hosts {
            let member = draft.etcd.dead.iter().find(|dead| dead.host.as_ref() == Some(host));
            let node = draft.kube.as_ref().and_then(|kube| {
                kube.remove.iter().find(|node| node.host == *host && node.registered)
            });
            let stays = self.removal.only_etcd && self.view.roles.is_node(host);
            let departs = self.removal.reset && self.reached(host) && !stays;
            let what: Vec<String> = [
                node.map(|node| format!("node {}", node.node)),
                member.map(|member| format!("etcd member {}", member.id)),
                member.filter(|_| departs).map(|_| "its data and keys".to_owned()),
            ]
            .into_iter()
            .flatten()
            .collect();
            if !what.is_empty() {
                draft.confirm.push(format!("remove {host} permanently: {}", what.join(", ")));
            }
            if !self.reached(host) && self.seen(host).is_some() {
                draft.warn(match node {
                    Some(node) if node.online => format!(
                        "there is no SSH access to {host}, but its node is ready: the node is drained, but Kubernetes \
                         stays installed; power the host off afterwards, and wipe it before it comes back"
                    ),
                    _ if self.removal.only_etcd => format!(
                        "{host} is unreachable, and keeps its data: make sure that the host is powered off, \
                         and wipe it before it comes back"
                    ),
                    _ => format!(
                        "{host} is unreachable: its pods may still be running, and its data is not deleted; make \
                         sure that the host is powered off, and wipe it before it comes back"
                    ),
                });
            }
        }
    }

    /// Returns whether the playbook must check the distribution's own etcd member lists, though no host is removed.
    fn compares(&self) -> bool {
        self.removal.hosts.is_empty() && self.view.strategy().installs_nodes
    }

    /// Returns whether the plan changes anything.
    fn anything(&self, draft: &DecisionBuilder) -> bool {
        let etcd = &draft.etcd;
        let of_etcd = !etcd.dead.is_empty()
            || !etcd.retire.is_empty()
            || !etcd.joining.is_empty()
            || !etcd.converge.is_empty();
        let of_kube = draft.kube.as_ref().is_some_and(|kube| {
            let left = kube.remove.iter().any(|node| node.registered);
            let joins = !kube.joining.is_empty();
            let stops = !kube.reset.is_empty() || !kube.stop.is_empty();
            left || joins || stops || !endpoints::follow(self.view.status, kube)
        });
        of_etcd || of_kube || self.compares()
    }
}
