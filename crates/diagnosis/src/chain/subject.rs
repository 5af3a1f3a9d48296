//! Defines the host and the node that a check looks at.

use crate::etcd_view::{EtcdNode, EtcdView};
use crate::kube_view::KubeView;
use indexmap::IndexMap;
use rrecover_state::distribution::{Distribution, Manager};
use rrecover_state::kube::status::{KubeHost, NodeView};
use rrecover_state::status::HostStatus;
use rrecover_state::wanted::WantedNode;

/// A host of the inventory, or an etcd member that has none.
pub struct Host<'a> {
    pub name: String,
    pub(super) cluster: &'a KubeView<'a>,
    pub(super) status: Option<&'a HostStatus>,
    /// The host's entry among the Kubernetes nodes of the inventory.
    pub(super) wanted: Option<&'a WantedNode>,
    /// The host's etcd member, with the view of the cluster that it belongs to.
    pub(super) etcd: Option<(&'a EtcdView<'a>, &'a EtcdNode<'a>)>,
}

/// A host that is a Kubernetes node or a server, and was probed.
pub struct Node<'a> {
    pub host: &'a Host<'a>,
    pub(super) kube: &'a KubeHost,
    /// The Node object, if an API server lists one.
    pub(super) object: Option<&'a NodeView>,
}

impl<'a> Host<'a> {
    pub(super) fn new(cluster: &'a KubeView<'a>, name: String) -> Self {
        Self { status: cluster.status.hosts.get(&name), name, cluster, wanted: None, etcd: None }
    }

    /// Returns the etcd hosts and the nodes, by name.
    pub fn all(cluster: &'a KubeView<'a>, etcd: &'a EtcdView<'a>) -> IndexMap<String, Self> {
        let mut hosts: IndexMap<String, Host<'_>> = IndexMap::new();
        let new = |name: &String| Host::new(cluster, name.clone());
        for node in &etcd.nodes {
            hosts.entry(node.label()).or_insert_with_key(new).etcd = Some((etcd, node));
        }
        for node in cluster.hosts() {
            hosts.entry(node.host.clone()).or_insert_with_key(new).wanted = Some(node);
        }
        hosts
    }

    pub(super) fn object(&self) -> Option<&'a NodeView> {
        self.cluster.node(&self.cluster.name(self.wanted?))
    }

    /// Whether the run has repaired this file. A process's last error may then be from before the repair.
    pub(super) fn was_changed(&self, path: &str) -> bool {
        let mut own =
            self.cluster.wanted.progress.repaired.iter().filter(|tried| tried.host == self.name);
        own.any(|tried| tried.fix.path().is_some_and(|it| it == path))
    }

    /// Returns the distribution that installed the host, if rrecover checks only etcd there.
    pub(super) fn other_distribution(&self) -> Option<Distribution> {
        let found = Distribution::recognized(self.status?.etcd.as_ref()?)?;
        (found.strategy().manager != Manager::Operator).then_some(found)
    }

    /// Returns the host as a node; `None` if it is none, or if only its etcd is checked.
    pub fn node(&self) -> Option<Node<'_>> {
        let kube = self.wanted.and(self.status)?.kube()?;
        let is_checked =
            !kube.is_fresh() && kube.facts.server.is_none() && self.other_distribution().is_none();
        is_checked.then(|| Node { host: self, kube, object: self.object() })
    }
}
