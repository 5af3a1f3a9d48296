//! Determines each host's roles, and how it runs etcd. No property of the whole cluster stands in for these.
//!
//! A host that shows nothing, because it is new or unreachable, is taken to be like the other hosts of its role.

use crate::paths::Deployment;
use crate::status::{ClusterStatus, EtcdHost, HostStatus, Unit};
use crate::wanted::{OpenedHost, WantedCluster};

/// The roles of a cluster's hosts, from the hosts themselves, the inventory and the backup.
#[derive(Clone, Copy)]
pub struct Roles<'a> {
    wanted: &'a WantedCluster,
    status: &'a ClusterStatus,
}

impl<'a> Roles<'a> {
    pub fn new(wanted: &'a WantedCluster, status: &'a ClusterStatus) -> Self {
        Self { wanted, status }
    }

    /// Whether the inventory gives the host an etcd member, or marks that member as broken.
    pub fn is_member(self, host: &str) -> bool {
        self.wanted.hosts.iter().any(|it| it.host == host)
    }

    /// Whether the inventory lists the host as a control plane or a worker.
    pub fn is_node(self, host: &str) -> bool {
        self.wanted.nodes.iter().any(|it| it.host == host)
    }

    /// Whether the host is a control plane, or is to become one.
    pub fn is_control_plane(self, host: &str) -> bool {
        if !self.wanted.nodes.is_empty() {
            return self.control_planes().any(|it| it == host) || self.has_api_server(host);
        }
        // An inventory may list only etcd's hosts, although they are control planes too.
        match self.found(host) {
            Some(_) => self.has_api_server(host),
            None => self.members().any(|peer| self.has_api_server(peer)),
        }
    }

    /// Whether the host's etcd is a static pod with kubeadm's manifest, or will be one.
    pub fn has_pod(self, host: &str) -> bool {
        self.deployment(host) == Some(Deployment::Kubeadm)
    }

    /// Whether the host is a control plane with such a pod. Its member is added and removed with its node.
    pub fn is_stacked(self, host: &str) -> bool {
        self.is_control_plane(host) && self.has_pod(host)
    }

    /// Returns the etcd hosts and control planes, in the inventory's order.
    pub fn hosts(self) -> impl Iterator<Item = &'a str> {
        self.members().chain(self.control_planes().filter(move |host| !self.is_member(host)))
    }

    /// Returns the hosts that the inventory gives a member.
    pub fn members(self) -> impl Iterator<Item = &'a str> {
        self.wanted.hosts.iter().map(|it| it.host.as_str())
    }

    /// Returns the inventory's control planes, including those that are marked broken.
    pub fn control_planes(self) -> impl Iterator<Item = &'a str> {
        let planes = self.wanted.nodes.iter().filter(|it| it.control_plane || it.declared_broken);
        planes.map(|it| it.host.as_str())
    }

    /// Returns how the host runs etcd, from the strongest evidence: its own member, that of a peer, files that a
    /// member has left, and then the backup.
    fn deployment(self, host: &str) -> Option<Deployment> {
        if let Some(own) = self.found(host) {
            return Some(own);
        }
        let is_plane = self.is_control_plane(host);
        let peers = || self.hosts().filter(|peer| self.is_control_plane(peer) == is_plane);
        let left = |host: &str| self.etcd(host)?.deployment;
        let saved = || {
            let mut hosts = self.wanted.backup.iter().flat_map(|backup| &backup.hosts);
            let had_pod = |old: &OpenedHost| old.has_etcd_pod && old.control_plane == is_plane;
            hosts.any(had_pod).then_some(Deployment::Kubeadm)
        };
        peers()
            .find_map(|peer| self.found(peer))
            .or_else(|| self.members().find_map(|it| self.found(it)).filter(|_| !is_plane))
            .or_else(|| left(host).or_else(|| peers().find_map(left)))
            .or_else(saved)
    }

    /// Returns how the member on this host runs. An empty host only repeats what the inventory declares, and etcd's CA
    /// certificate is no sign of a pod: the clients of an external etcd have it too.
    fn found(self, host: &str) -> Option<Deployment> {
        let Some(etcd) = self.etcd(host) else {
            let kube = self.status.hosts.get(host).and_then(HostStatus::kube)?;
            return kube.manifests.contains_key("etcd").then_some(Deployment::Kubeadm);
        };
        let has_member = etcd.unit != Unit::Absent || etcd.has_data();
        let is_configured = |how: &Deployment| *how != Deployment::Kubeadm && etcd.config.is_some();
        etcd.deployment.filter(|how| has_member || is_configured(how))
    }

    /// Whether the host has an API server's manifest.
    pub(crate) fn has_api_server(self, host: &str) -> bool {
        let layout = self.etcd(host).and_then(|it| it.layout.as_ref()?.kubernetes.as_ref());
        layout.is_some_and(|it| it.api_manifest.is_found())
    }

    fn etcd(self, host: &str) -> Option<&'a EtcdHost> {
        self.status.hosts.get(host)?.etcd.as_ref()
    }
}
