//! Finds a host's facts and evidence, whether it is a node, an etcd host, or both.

use super::cluster::{ClusterStatus, HostStatus};
use crate::kube::facts::NodeFacts;
use crate::kube::last_ran::Evidence;
use crate::kube::server::{Datastore, ServerFacts};
use crate::unit::Unit;

impl HostStatus {
    /// Returns the facts of the host's server, if it was probed as one.
    pub fn server(&self) -> Option<&ServerFacts> {
        self.kube()?.facts.server.as_ref()
    }

    /// Returns the facts of the host's node, then those of its etcd unit.
    pub fn facts(&self) -> impl Iterator<Item = &NodeFacts> + Clone {
        let of_etcd = self.etcd.as_ref().map(|etcd| &*etcd.facts);
        self.kube().map(|kube| &*kube.facts).into_iter().chain(of_etcd).filter(|it| !it.is_empty())
    }

    /// Returns the host's evidence; `None` if the probe has no facts of the host.
    pub fn evidence(&self) -> Option<&Evidence> {
        self.facts().next().map(|facts| &facts.evidence)
    }

    /// Like [`Self::evidence`], to add to it.
    pub fn evidence_mut(&mut self) -> Option<&mut Evidence> {
        let of_node = self.kube.iter_mut().flatten().map(|kube| &mut kube.facts);
        let mut all = of_node.chain(self.etcd.iter_mut().map(|etcd| &mut etcd.facts));
        all.find(|facts| !facts.is_empty()).map(|facts| &mut facts.evidence)
    }
}

impl ClusterStatus {
    /// Returns the hosts whose servers use the etcd of other servers.
    pub fn servers_without_etcd(&self) -> Vec<String> {
        let hosts =
            self.hosts.iter().filter(|(_, it)| it.server().is_some_and(|it| it.without_etcd));
        hosts.map(|(name, _)| name.clone()).collect()
    }

    /// Returns the datastore with a host that uses it, if the servers have no etcd. SQLite serves only one host: among
    /// several, it shows a server that has lost its configuration.
    pub fn other_datastore(&self) -> Option<(&str, &Datastore)> {
        let all = || self.hosts.iter().filter_map(|(name, host)| Some((name, host.server()?)));
        let (host, first) = all().find(|(_, it)| it.datastore != Datastore::Etcd)?;
        let is_shared = match first.datastore {
            Datastore::Sqlite { .. } => self.hosts.len() == 1,
            _ => all().all(|(_, it)| it.datastore == first.datastore || it.state == Unit::Absent),
        };
        is_shared.then_some((host, &first.datastore))
    }
}
