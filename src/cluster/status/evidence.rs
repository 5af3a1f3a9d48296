//! Finds a host's facts and evidence, whether it is a node, an etcd host, or both.

use super::HostStatus;
use crate::cluster::kube::facts::NodeFacts;
use crate::cluster::kube::last_ran::Evidence;

impl HostStatus {
    /// Returns the facts of the host's node, then those of its etcd unit.
    pub(crate) fn facts(&self) -> impl Iterator<Item = &NodeFacts> + Clone {
        let of_etcd = self.etcd.as_ref().map(|etcd| &*etcd.facts);
        self.kube().map(|kube| &*kube.facts).into_iter().chain(of_etcd).filter(|it| !it.is_empty())
    }

    /// Returns the host's evidence; `None` if the probe has no facts of the host.
    pub(crate) fn evidence(&self) -> Option<&Evidence> {
        self.facts().next().map(|facts| &facts.evidence)
    }

    /// Like [`Self::evidence`], to add to it.
    pub(crate) fn evidence_mut(&mut self) -> Option<&mut Evidence> {
        let of_node = self.kube.iter_mut().flatten().map(|kube| &mut kube.facts);
        let mut all = of_node.chain(self.etcd.iter_mut().map(|etcd| &mut etcd.facts));
        all.find(|facts| !facts.is_empty()).map(|facts| &mut facts.evidence)
    }
}
