//! Detects a cluster's distribution, from its inventory or its hosts.

use crate::distribution::{Conventions, Distribution};
use crate::status::{ClusterStatus, EtcdHost};
use crate::wanted::WantedCluster;

impl Distribution {
    /// The distribution of a cluster: the one that the inventory is for, else the one that its hosts show.
    pub fn detect(wanted: &WantedCluster, status: &ClusterStatus) -> Self {
        let hosts = || status.hosts.values().filter_map(|host| host.etcd.as_ref());
        wanted
            .distribution
            .or_else(|| hosts().filter_map(Self::recognized).min_by_key(|one| *one as u8))
            .or_else(|| hosts().find_map(Self::by_deployment))
            .unwrap_or_default()
    }

    /// The distribution whose mark the probe found on a host, where the inventory does not say how etcd runs.
    pub fn recognized(host: &EtcdHost) -> Option<Self> {
        Self::named(host.distribution.as_deref()?)
    }

    /// The distribution of an inventory that has `etcd_deployment_type` but no distribution's group. Of those that run
    /// etcd in this way, the data directory tells which.
    fn by_deployment(host: &EtcdHost) -> Option<Self> {
        let runs =
            |one: &Conventions| one.deployment.is_some() && one.deployment == host.deployment;
        let owns = |one: &Conventions| host.data.path.split('/').any(|part| part == one.name);
        Self::find(|one| runs(one) && owns(one)).or_else(|| Self::find(runs))
    }
}
