//! Lists the links in the order of their dependencies, and checks them.

use super::finding::{Fault, Link, Pod, State};
use super::subject::{Host, Node};
use super::{
    api, authorization, clocks, disks, edges, edits, etcd, host, kills, network, pods, repair,
    server, services, shared_keys, stale, workloads,
};
use crate::etcd_view::EtcdView;
use crate::kube_view::{KubeView, NodeVerdict};
use Link::{
    Access, Addons, Address, AdminKubeconfig, Admission, ApiServer, Authorization, Canary,
    Capacity, Certificates, Clock, Controller, Database, Disks, Edge, Enabled, Endpoint, EtcdPod,
    EtcdUnit, Hostname, Identity, Joining, Kubelet, Latency, Leases, Load, Manifest, Memory,
    Mounts, Objects, Ports, Pressure, Probes, Quorum, Restarts, Role, Room, Runtime, Scheduling,
    Server, Service, Shared, Stale, Starting, Workloads,
};
use indexmap::IndexMap;
use rrecover_state::kube::activity::Awaited;
use rrecover_state::kube::server::ServerFacts;
use rrecover_state::wanted::WantedNode;
use std::collections::HashSet;

/// Checks one link; `None` means that it holds.
pub(super) enum Check {
    /// For every host.
    Host(fn(&Host<'_>) -> Option<State>),
    /// For every Kubernetes node that was probed.
    Node(fn(&Node<'_>) -> Option<State>),
    /// For every server that was probed.
    Server(fn(&Node<'_>, &ServerFacts) -> Option<State>),
    /// Once for the cluster.
    Cluster(fn(&KubeView<'_>, &EtcdView<'_>) -> Option<State>),
}

/// The links in the order of their dependencies: each with its check, and the earlier links that it needs.
#[rustfmt::skip]
pub(super) const CHAIN: &[(Link, Check, &[Link])] = &[
    (Access, Check::Host(host::access), &[]),
    (Mounts, Check::Host(disks::mounted), &[]),
    (Identity, Check::Node(host::identity), &[]),
    (Identity, Check::Cluster(etcd::one_cluster), &[]),
    (Address, Check::Node(host::address), &[]),
    (Hostname, Check::Node(host::hostname), &[]),
    (Clock, Check::Node(clocks::clock), &[]),
    (Clock, Check::Server(|node, _| clocks::clock(node)), &[]),
    (Disks, Check::Node(disks::writable), &[]),
    (Disks, Check::Server(|node, _| disks::writable(node)), &[]),
    (Memory, Check::Node(kills::memory), &[]),
    (Certificates, Check::Node(clocks::certificates), &[Clock]),
    (Certificates, Check::Server(|node, _| clocks::authorities(node)), &[Clock]),
    (Shared, Check::Node(shared_keys::check), &[]),
    (Runtime, Check::Node(services::runtime), &[Disks]),
    (Kubelet, Check::Node(services::kubelet), &[Clock, Disks, Certificates, Runtime]),
    (Capacity, Check::Node(workloads::capacity), &[]),
    (Manifest(Pod::Etcd), Check::Node(|node| pods::manifest(node, Pod::Etcd)), &[]),
    (Manifest(Pod::ApiServer), Check::Node(|node| pods::manifest(node, Pod::ApiServer)), &[]),
    (Manifest(Pod::ControllerManager), Check::Node(|node| pods::manifest(node, Pod::ControllerManager)), &[]),
    (Manifest(Pod::Scheduler), Check::Node(|node| pods::manifest(node, Pod::Scheduler)), &[]),
    (Ports, Check::Node(network::ports), &[]),
    (Authorization, Check::Cluster(authorization::components), &[]),
    (Probes(Pod::Etcd), Check::Node(|node| kills::probes(node, Pod::Etcd)), &[]),
    (Probes(Pod::ApiServer), Check::Node(|node| kills::probes(node, Pod::ApiServer)), &[Manifest(Pod::Etcd), Ports, Authorization]),
    (Probes(Pod::ControllerManager), Check::Node(|node| kills::probes(node, Pod::ControllerManager)), &[]),
    (Probes(Pod::Scheduler), Check::Node(|node| kills::probes(node, Pod::Scheduler)), &[]),
    (Database, Check::Server(server::database), &[Disks]),
    (Server, Check::Server(server::unit), &[Clock, Disks, Certificates, Database]),
    (EtcdUnit, Check::Host(etcd::unit), &[Access, Ports, Server]),
    (EtcdPod, Check::Host(etcd::pod), &[Access, Address, Clock, Disks, Memory, Certificates, Runtime, Kubelet, Capacity, Manifest(Pod::Etcd), Ports, Probes(Pod::Etcd)]),
    (Quorum, Check::Cluster(etcd::quorum), &[Server, EtcdUnit, EtcdPod]),
    (Latency, Check::Cluster(disks::latency), &[]),
    (Edge(Pod::ApiServer), Check::Node(edges::to_etcd),
        &[Clock, Disks, Memory, Certificates, Runtime, Kubelet, Manifest(Pod::ApiServer), Ports, Probes(Pod::Etcd), EtcdPod, Quorum]),
    (ApiServer, Check::Node(pods::api_server), &[Clock, Disks, Memory, Certificates, Runtime, Kubelet, Capacity, Manifest(Pod::ApiServer), Ports, Authorization,
        Probes(Pod::Etcd), Probes(Pod::ApiServer), EtcdPod, Quorum, Latency, Edge(Pod::ApiServer)]),
    (ApiServer, Check::Server(server::api), &[Clock, Disks, Certificates, Database, Server, EtcdUnit, Quorum, Latency]),
    (Restarts, Check::Node(kills::repeated), &[Memory, Ports, Authorization, Probes(Pod::Etcd), Probes(Pod::ApiServer), Probes(Pod::ControllerManager), Probes(Pod::Scheduler),
        EtcdPod, Quorum, Latency, ApiServer]),
    (Objects, Check::Cluster(api::objects), &[Manifest(Pod::Etcd)]),
    (Joining, Check::Cluster(authorization::joining), &[Authorization, Objects]),
    (AdminKubeconfig, Check::Node(api::admin_kubeconfig), &[Access, Clock, Certificates, Manifest(Pod::ApiServer), Ports, Authorization, ApiServer, Objects]),
    (Endpoint, Check::Node(api::endpoint), &[Access, Address, Clock, Certificates, Runtime, Kubelet, Manifest(Pod::ApiServer), Ports, Authorization, ApiServer, Objects]),
    (Endpoint, Check::Node(edges::unchecked), &[]),
    (Admission, Check::Cluster(api::admission), &[Database, Quorum, Latency, Objects]),
    (Load, Check::Cluster(workloads::load), &[Latency]),
    (Edge(Pod::ControllerManager), Check::Node(|node| Some(edges::to_api(node, Pod::ControllerManager.name())?.into())),
        &[Access, Address, Clock, Certificates, Manifest(Pod::ControllerManager), Manifest(Pod::ApiServer), Ports, Authorization, ApiServer, Objects]),
    (Edge(Pod::Scheduler), Check::Node(|node| Some(edges::to_api(node, Pod::Scheduler.name())?.into())),
        &[Access, Address, Clock, Certificates, Manifest(Pod::Scheduler), Manifest(Pod::ApiServer), Ports, Authorization, ApiServer, Objects]),
    (Controller(Pod::ControllerManager), Check::Node(|node| pods::controller(node, Pod::ControllerManager)), &[Clock, Disks, Memory, Certificates, Runtime, Kubelet, Capacity, Manifest(Pod::ControllerManager), Manifest(Pod::ApiServer),
        Ports, Authorization, Probes(Pod::Etcd), Probes(Pod::ApiServer), Probes(Pod::ControllerManager), Latency, Edge(Pod::ControllerManager), ApiServer, Restarts, Objects, Admission, Load]),
    (Controller(Pod::Scheduler), Check::Node(|node| pods::controller(node, Pod::Scheduler)), &[Clock, Disks, Memory, Certificates, Runtime, Kubelet, Capacity, Manifest(Pod::Scheduler), Manifest(Pod::ApiServer),
        Ports, Authorization, Probes(Pod::Etcd), Probes(Pod::ApiServer), Probes(Pod::Scheduler), Latency, Edge(Pod::Scheduler), ApiServer, Restarts, Objects, Admission, Load]),
    (Controller(Pod::ControllerManager), Check::Server(|_, it| server::pod(it, Pod::ControllerManager)), &[Server, Quorum, ApiServer]),
    (Controller(Pod::Scheduler), Check::Server(|_, it| server::pod(it, Pod::Scheduler)), &[Server, Quorum, ApiServer]),
    (Enabled, Check::Node(workloads::enabled), &[]),
    (Stale(None), Check::Node(stale::kubelet), &[Runtime, Kubelet, Admission]),
    (Stale(Some(Pod::ApiServer)), Check::Node(stale::api_server), &[Shared, Kubelet, Manifest(Pod::ApiServer)]),
    (Stale(Some(Pod::ControllerManager)), Check::Node(|node| stale::controller(node, Pod::ControllerManager)),
        &[Shared, Kubelet, Manifest(Pod::ControllerManager), Admission]),
    (Stale(Some(Pod::Scheduler)), Check::Node(|node| stale::controller(node, Pod::Scheduler)),
        &[Shared, Kubelet, Manifest(Pod::Scheduler), Admission]),
    (Leases, Check::Cluster(api::leases), &[Identity, Server, Authorization, Probes(Pod::Etcd), Probes(Pod::ApiServer), Quorum, Latency, Restarts, Objects, Admission, Load,
        Controller(Pod::ControllerManager), Controller(Pod::Scheduler),
        Edge(Pod::ControllerManager), Edge(Pod::Scheduler), Stale(Some(Pod::ControllerManager)), Stale(Some(Pod::Scheduler))]),
    (Link::Node, Check::Node(api::node), &[Address, Hostname, Clock, Disks, Certificates, Runtime, Kubelet, Authorization, Latency, ApiServer, Objects, Endpoint, Admission, Stale(None)]),
    (Link::Node, Check::Server(server::node), &[Clock, Disks, Certificates, Database, Server, ApiServer, Objects, Admission]),
    (Role, Check::Node(api::role), &[ApiServer, Objects, AdminKubeconfig, Admission]),
    (Pressure, Check::Node(workloads::pressure), &[Disks]),
    (Pressure, Check::Server(|node, _| workloads::pressure(node)), &[Disks]),
    (Starting, Check::Node(workloads::starting), &[Runtime, Kubelet, Authorization, Endpoint, Link::Node, Pressure]),
    (Starting, Check::Server(|node, _| workloads::starting(node)), &[Server, Authorization, Link::Node, Pressure]),
    (Workloads, Check::Cluster(|cluster, _| workloads::handled(cluster, Awaited::Controller)),
        &[Authorization, Probes(Pod::Etcd), Probes(Pod::ApiServer), Latency, Restarts, Admission, Load, Edge(Pod::ControllerManager), Controller(Pod::ControllerManager), Enabled, Leases]),
    (Scheduling, Check::Cluster(|cluster, _| workloads::handled(cluster, Awaited::Scheduler)),
        &[Authorization, Probes(Pod::Etcd), Probes(Pod::ApiServer), Latency, Restarts, Admission, Load, Edge(Pod::Scheduler), Controller(Pod::Scheduler), Leases]),
    (Room, Check::Cluster(workloads::room), &[Pressure, Starting]),
    (Service, Check::Cluster(network::service), &[Address, Ports]),
    (Addons, Check::Cluster(api::addons), &[Quorum, Objects, Admission, Leases, Workloads, Scheduling, Room, Service]),
    (Canary, Check::Cluster(workloads::canary), &[Authorization, Objects, Admission, Enabled, Leases, Starting, Workloads, Scheduling, Room]),
];

impl Host<'_> {
    pub(super) fn check(&self, check: &Check) -> Option<State> {
        match check {
            Check::Host(check) => check(self),
            Check::Node(check) => check(&self.node()?),
            Check::Server(check) => {
                let kube = self.wanted.and(self.status)?.kube()?;
                check(
                    &Node { host: self, kube, object: self.object() },
                    kube.facts.server.as_ref()?,
                )
            }
            Check::Cluster(_) => None,
        }
    }

    /// Like [`Self::check`], and plans the repair of a broken link.
    fn examine(&self, link: Link, check: &Check) -> Option<State> {
        let mut state = self.check(check)?;
        if let State::Broken(fault) = &mut state {
            clocks::without_idle_renewal(self.cluster, fault);
            self.trace(fault, true);
            repair::of_host(self, link, fault);
        }
        Some(state)
    }

    /// Adds the edits of the fault's suspects on this host to its changes.
    fn trace(&self, fault: &mut Fault, is_of_host: bool) {
        for suspect in fault.suspects.clone().iter().rev().filter(|it| it.host == self.name) {
            self.node().inspect(|node| edits::add(node, suspect, fault, is_of_host));
        }
    }
}

/// A broken link.
pub(super) struct Broken {
    /// `None` for a link of the whole cluster.
    pub(super) host: Option<String>,
    pub(super) link: Link,
    pub(super) fault: Fault,
    /// The index of the broken link that is the root cause of this one; `None` if this one is a cause.
    pub(super) cause: Option<usize>,
}

/// The links that do not hold, in the order of [`CHAIN`].
#[derive(Default)]
pub(super) struct Chain {
    pub(super) broken: Vec<Broken>,
    /// The indexes in `broken` for each host.
    pub(super) of_host: IndexMap<Option<String>, Vec<usize>>,
    /// The links that were not checked, each with its host and the reason.
    pub(super) unchecked: Vec<(Option<String>, Link, String)>,
}

impl Chain {
    /// Checks every link of every host and of the cluster.
    pub(super) fn of(cluster: &KubeView<'_>, etcd: &EtcdView<'_>) -> Self {
        let hosts = Host::all(cluster, etcd);
        let mut chain = Self::default();
        for (link, check, needs) in CHAIN {
            if let Check::Cluster(check) = check {
                let mut state = check(cluster, etcd);
                if let Some(State::Broken(fault)) = &mut state {
                    let suspected = fault.suspects.first().and_then(|it| hosts.get(&it.host));
                    suspected.inspect(|host| host.trace(fault, false));
                    repair::of_cluster(cluster, &hosts, *link, fault);
                }
                chain.add(None, *link, needs, state);
            }
            for host in hosts.values() {
                chain.add(Some(&host.name), *link, needs, host.examine(*link, check));
            }
        }
        chain
    }

    /// Checks only the links of the whole cluster.
    pub(super) fn of_cluster(cluster: &KubeView<'_>, etcd: &EtcdView<'_>) -> Self {
        let mut chain = Self::default();
        for (link, check, needs) in CHAIN {
            if let Check::Cluster(check) = check {
                chain.add(None, *link, needs, check(cluster, etcd));
            }
        }
        chain
    }

    /// Checks only the links of one host.
    pub(super) fn of_one(host: &Host<'_>) -> Self {
        let mut chain = Self::default();
        for (link, check, needs) in CHAIN {
            chain.add(Some(&host.name), *link, needs, host.examine(*link, check));
        }
        chain
    }

    pub(super) fn add(
        &mut self,
        host: Option<&String>,
        link: Link,
        needs: &[Link],
        state: Option<State>,
    ) {
        let fault = match state {
            None => return,
            Some(State::NotChecked(why)) => return self.unchecked.push((host.cloned(), link, why)),
            Some(State::Broken(fault)) => *fault,
        };
        let host = host.cloned();
        let explains = |at: &usize| {
            let earlier = &self.broken[*at];
            let same_file = fault.file.is_some() && earlier.fault.file == fault.file;
            let is_near = host.is_some() || matches!(link, Quorum | Objects);
            // Load may explain any timeout, but no fault for which a repair is known.
            let is_vague = matches!(earlier.link, Latency | Load) && !fault.repairs.is_empty();
            same_file
                || (is_near && earlier.link.explains_all())
                || (!fault.independent && !is_vague && needs.contains(&earlier.link))
        };
        let earlier = if host.is_some() {
            let near = [&host, &None, &fault.via];
            near.into_iter()
                .filter_map(|host| self.of_host.get(host))
                .flatten()
                .copied()
                .find(explains)
        } else {
            (0..self.broken.len()).find(explains)
        };
        let cause = earlier.map(|at| self.broken[at].cause.unwrap_or(at));
        self.of_host.entry(host.clone()).or_default().push(self.broken.len());
        self.broken.push(Broken { host, link, fault, cause });
    }

    pub(super) fn causes(&self) -> impl Iterator<Item = &Broken> {
        self.broken.iter().filter(|broken| broken.cause.is_none())
    }

    pub(super) fn is_broken(&self, link: Link) -> bool {
        self.broken.iter().any(|broken| broken.link == link)
    }
}

impl KubeView<'_> {
    /// Returns the names of the nodes whose hosts are known to start no pod. They stay ready for a while.
    pub fn stranded_nodes(&self) -> HashSet<String> {
        let is_stranded = |wanted: &&WantedNode| {
            let host = Host { wanted: Some(wanted), ..Host::new(self, wanted.host.clone()) };
            let needed =
                CHAIN.iter().filter(|it| matches!(it.0, Access | Runtime | Kubelet | Endpoint));
            needed.into_iter().any(|it| matches!(host.check(&it.1), Some(State::Broken(_))))
        };
        self.hosts().iter().filter(is_stranded).map(|it| self.name(it)).collect()
    }

    /// Returns the verdict on an inventory host, with the reasons. Its first broken link decides.
    pub fn judged(&self, wanted: &WantedNode) -> (NodeVerdict, Vec<String>) {
        let host = Host { wanted: Some(wanted), ..Host::new(self, wanted.host.clone()) };
        let chain = Chain::of_one(&host);
        let mut faults = chain.broken.into_iter().map(|broken| broken.fault);
        if let Some((verdict, fault)) = faults.find_map(|fault| Some((fault.verdict?, fault))) {
            return (verdict, fault.evidence);
        }
        let is_essential = |link: Link| {
            matches!(link, Access | Link::Node) || (link == ApiServer && self.has_servers())
        };
        match chain.unchecked.into_iter().find(|(_, link, _)| is_essential(*link)) {
            Some((.., why)) => (NodeVerdict::Unknown, vec![why]),
            None => (NodeVerdict::Healthy, self.remarks(wanted)),
        }
    }
}
