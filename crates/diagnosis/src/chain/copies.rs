//! Finds the other copies of a host's files: on its peers, and in the newest backup.

use super::finding::Pod;
use super::subject::{Host, Node};
use indexmap::IndexMap;
use rrecover_state::kube::saved::HostArchive;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::status::Unit;
use rrecover_state::wanted::WantedNode;

/// Another node whose kubelet and container runtime are running.
#[derive(Clone, Copy)]
pub(super) struct Peer<'a> {
    pub(super) wanted: &'a WantedNode,
    pub(super) kube: &'a KubeHost,
}

impl Peer<'_> {
    pub(super) fn runs(self, pod: Pod) -> bool {
        self.kube.processes.contains_key(pod.process())
    }

    /// Maps the peer's names and address to those of `node`.
    pub(super) fn renamed(self, node: &Node<'_>) -> IndexMap<String, String> {
        let identity = |wanted: &WantedNode, kube: &KubeHost, advertised: Option<String>| {
            let address = advertised.or(wanted.address.clone()).unwrap_or_default();
            [node.host.cluster.name(wanted), kube.facts.system.hostname.clone(), address]
        };
        let flag = "advertise-address";
        let theirs =
            self.kube.facts.pods.manifests.iter().find_map(|it| it.flags.get(flag).cloned());
        let own = node
            .host
            .wanted
            .map_or_default(|it| identity(it, node.kube, node.api_server_flag(flag)));
        let pairs = identity(self.wanted, self.kube, theirs).into_iter().zip(own);
        pairs.filter(|(theirs, own)| !theirs.is_empty() && !own.is_empty()).collect()
    }
}

impl<'a> Host<'a> {
    /// Returns the nodes that are not marked broken, those with this host's role first.
    pub(super) fn peers(&self) -> impl Iterator<Item = Peer<'a>> {
        let (cluster, role) = (self.cluster, self.wanted.is_some_and(|it| it.control_plane));
        let of_role =
            move |role| cluster.wanted.nodes.iter().filter(move |it| it.control_plane == role);
        let others = of_role(role).chain(of_role(!role));
        others.filter(|it| it.host != self.name && !it.declared_broken).filter_map(move |wanted| {
            let kube = cluster.status.hosts.get(&wanted.host)?.kube()?;
            let runtime_runs = kube.runtime.as_ref().is_some_and(|(_, unit)| *unit == Unit::Active);
            (kube.kubelet == Unit::Active && runtime_runs).then_some(Peer { wanted, kube })
        })
    }

    /// Whether one of the host's units executes this file.
    pub(super) fn is_binary(&self, path: &str) -> bool {
        self.status.is_some_and(|status| status.facts().any(|facts| facts.is_binary(path)))
    }

    /// Returns the host's files in the newest backup, unless the host had another address then.
    pub(super) fn archive(&self) -> Option<&'a HostArchive> {
        let archive = self.cluster.wanted.saved_files.as_ref()?.hosts.get(&self.name)?;
        let address = self.wanted.and_then(|wanted| wanted.address.as_ref());
        // A backup has the inventory's address, which may be only that of SSH.
        let advertised = archive.pods().find_map(|pod| pod.flags.get("advertise-address"));
        address
            .zip(archive.address.as_ref())
            .is_none_or(|(now, then)| now == then || Some(now) == advertised)
            .then_some(archive)
    }

    /// Returns the binaries of the newest backup, unless they are for another architecture.
    pub(super) fn saved_programs(&self) -> impl Iterator<Item = &'a HostArchive> + use<'a> {
        let own = self.status.and_then(|it| it.kube()).map(|it| &it.machine);
        let programs = self.cluster.wanted.saved_files.iter().flat_map(|saved| &saved.programs);
        programs.filter(move |it| {
            let both = own.filter(|own| !own.is_empty()).zip(it.machine.as_ref());
            both.is_none_or(|(own, saved)| own == saved)
        })
    }

    /// Returns the archive of the newest backup that has this file of the host, or this binary.
    pub(super) fn archive_with(&self, path: &str) -> Option<&'a HostArchive> {
        let programs = self.saved_programs().filter(|_| self.is_binary(path));
        let mut archives = self.archive().into_iter().chain(programs);
        archives.find(|archive| archive.files.iter().any(|file| file == path))
    }

    /// Whether the host had this file when it last worked. Without a record, whether a peer or the backup has it.
    pub(super) fn has_copy(&self, path: &str) -> bool {
        if let Some(record) = self.record() {
            return record.files.contains_key(path);
        }
        self.archive_with(path).is_some()
            || self.peers().any(|peer| peer.kube.facts.has_intact(path))
    }
}
