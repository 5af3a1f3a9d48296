//! Lists the links in the order of their dependencies, and checks them.

use super::finding::{Fault, Link, Pod, State};
use super::subject::{Host, Node};
use super::{
    api, clocks, disks, edges, etcd, host, kills, pods, repair, server, services, shared_keys,
    stale,
};
use crate::etcd_view::EtcdView;
use crate::kube_view::{KubeView, NodeVerdict};
use Link::{
    Access, Addons, Address, AdminKubeconfig, Admission, ApiServer, Certificates, Clock,
    Controller, Database, Disks, Edge, Endpoint, EtcdPod, EtcdUnit, Hostname, Identity, Kubelet,
    Leases, Manifest, Memory, Mounts, Objects, Quorum, Restarts, Role, Runtime, Server, Shared,
    Stale,
};
use indexmap::IndexMap;
use rrecover_state::kube::server::ServerFacts;
use rrecover_state::wanted::WantedNode;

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
    (Manifest(Pod::Etcd), Check::Node(|node| pods::manifest(node, Pod::Etcd)), &[]),
    (Manifest(Pod::ApiServer), Check::Node(|node| pods::manifest(node, Pod::ApiServer)), &[]),
    (Manifest(Pod::ControllerManager), Check::Node(|node| pods::manifest(node, Pod::ControllerManager)), &[]),
    (Manifest(Pod::Scheduler), Check::Node(|node| pods::manifest(node, Pod::Scheduler)), &[]),
    (Database, Check::Server(server::database), &[Disks]),
    (Server, Check::Server(server::unit), &[Clock, Disks, Certificates, Database]),
    (EtcdUnit, Check::Host(etcd::unit), &[Access, Server]),
    (EtcdPod, Check::Host(etcd::pod), &[Access, Address, Clock, Disks, Memory, Certificates, Runtime, Kubelet, Manifest(Pod::Etcd)]),
    (Quorum, Check::Cluster(etcd::quorum), &[Server, EtcdUnit, EtcdPod]),
    (Edge(Pod::ApiServer), Check::Node(edges::to_etcd),
        &[Clock, Disks, Memory, Certificates, Runtime, Kubelet, Manifest(Pod::ApiServer), EtcdPod, Quorum]),
    (ApiServer, Check::Node(pods::api_server), &[Clock, Disks, Memory, Certificates, Runtime, Kubelet, Manifest(Pod::ApiServer), EtcdPod, Quorum, Edge(Pod::ApiServer)]),
    (ApiServer, Check::Server(server::api), &[Clock, Disks, Certificates, Database, Server, EtcdUnit, Quorum]),
    (Restarts, Check::Node(kills::repeated), &[Memory, EtcdPod, Quorum, ApiServer]),
    (Objects, Check::Cluster(api::objects), &[Manifest(Pod::Etcd)]),
    (AdminKubeconfig, Check::Node(api::admin_kubeconfig), &[Access, Clock, Certificates, Manifest(Pod::ApiServer), ApiServer, Objects]),
    (Endpoint, Check::Node(api::endpoint), &[Access, Address, Clock, Certificates, Runtime, Kubelet, Manifest(Pod::ApiServer), ApiServer, Objects]),
    (Endpoint, Check::Node(edges::unchecked), &[]),
    (Admission, Check::Cluster(api::admission), &[Database, Quorum, Objects]),
    (Edge(Pod::ControllerManager), Check::Node(|node| Some(edges::to_api(node, Pod::ControllerManager.name())?.into())),
        &[Access, Address, Clock, Certificates, Manifest(Pod::ControllerManager), Manifest(Pod::ApiServer), ApiServer, Objects]),
    (Edge(Pod::Scheduler), Check::Node(|node| Some(edges::to_api(node, Pod::Scheduler.name())?.into())),
        &[Access, Address, Clock, Certificates, Manifest(Pod::Scheduler), Manifest(Pod::ApiServer), ApiServer, Objects]),
    (Controller(Pod::ControllerManager), Check::Node(|node| pods::controller(node, Pod::ControllerManager)), &[Clock, Disks, Memory, Certificates, Runtime, Kubelet, Manifest(Pod::ControllerManager), Manifest(Pod::ApiServer), Edge(Pod::ControllerManager), ApiServer, Restarts, Objects, Admission]),
    (Controller(Pod::Scheduler), Check::Node(|node| pods::controller(node, Pod::Scheduler)), &[Clock, Disks, Memory, Certificates, Runtime, Kubelet, Manifest(Pod::Scheduler), Manifest(Pod::ApiServer), Edge(Pod::Scheduler), ApiServer, Restarts, Objects, Admission]),
    (Controller(Pod::ControllerManager), Check::Server(|_, it| server::pod(it, Pod::ControllerManager)), &[Server, Quorum, ApiServer]),
    (Controller(Pod::Scheduler), Check::Server(|_, it| server::pod(it, Pod::Scheduler)), &[Server, Quorum, ApiServer]),
    (Stale(None), Check::Node(stale::kubelet), &[Runtime, Kubelet, Admission]),
    (Stale(Some(Pod::ApiServer)), Check::Node(stale::api_server), &[Shared, Kubelet, Manifest(Pod::ApiServer)]),
    (Stale(Some(Pod::ControllerManager)), Check::Node(|node| stale::controller(node, Pod::ControllerManager)),
        &[Shared, Kubelet, Manifest(Pod::ControllerManager), Admission]),
    (Stale(Some(Pod::Scheduler)), Check::Node(|node| stale::controller(node, Pod::Scheduler)),
        &[Shared, Kubelet, Manifest(Pod::Scheduler), Admission]),
    (Leases, Check::Cluster(api::leases), &[Server, Quorum, Restarts, Objects, Admission, Controller(Pod::ControllerManager), Controller(Pod::Scheduler),
        Edge(Pod::ControllerManager), Edge(Pod::Scheduler), Stale(Some(Pod::ControllerManager)), Stale(Some(Pod::Scheduler))]),
    (Link::Node, Check::Node(api::node), &[Address, Hostname, Clock, Disks, Certificates, Runtime, Kubelet, ApiServer, Objects, Endpoint, Admission, Stale(None)]),
    (Link::Node, Check::Server(server::node), &[Clock, Disks, Certificates, Database, Server, ApiServer, Objects, Admission]),
    (Role, Check::Node(api::role), &[ApiServer, Objects, AdminKubeconfig, Admission]),
    (Addons, Check::Cluster(api::addons), &[Quorum, Objects, Admission, Leases]),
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
            repair::of_host(self, link, fault);
        }
        Some(state)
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
                    repair::of_cluster(cluster, *link, fault);
                }
                chain.add(None, *link, needs, state);
            }
            for host in hosts.values() {
                chain.add(Some(&host.name), *link, needs, host.examine(*link, check));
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
            same_file
                || (is_near && earlier.link.explains_all())
                || (!fault.independent && needs.contains(&earlier.link))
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
