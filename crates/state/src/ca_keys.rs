//! Finds the private keys of the cluster's CAs: on any host, or in a backup.

use crate::kube::adapt::other_half;
use crate::kube::ca_key::{Authority, CaKey};
use crate::kube::status::Certificate;
use crate::status::{ClusterStatus, EtcdHost, HostStatus};
use crate::wanted::WantedCluster;
use std::collections::{BTreeMap, HashSet};

impl EtcdHost {
    /// Returns the CA that the member trusts for its peers.
    pub fn ca(&self) -> Option<&Certificate> {
        let mut all = self.certificates.iter().rev();
        all.clone()
            .find(|it| it.authority.is_some())
            .or_else(|| all.next().filter(|_| all.len() > 0))
    }
}

impl ClusterStatus {
    /// Returns the CAs that the hosts trust.
    pub fn authorities(&self) -> Vec<Authority> {
        let keys: Vec<CaKey> =
            self.hosts.iter().flat_map(|(name, host)| on_host(name, host)).collect();
        let certificates = self.hosts.values().flat_map(|host| {
            let of_kube = host.kube().into_iter().flat_map(|kube| &kube.certificates);
            host.etcd.as_ref().and_then(EtcdHost::ca).into_iter().chain(of_kube)
        });
        let cas = certificates.filter_map(|ca| Some((ca.authority.as_ref()?, &ca.common_name)));
        let authority = |(identity, name): (&String, &String)| {
            let copies = keys.iter().filter(|key| key.identity == *identity);
            let hosts_with_key = copies.map(|key| key.host.clone()).collect();
            Authority { name: name.clone(), identity: identity.clone(), hosts_with_key }
        };
        cas.collect::<BTreeMap<_, _>>().into_iter().map(authority).collect()
    }
}

/// Returns every known copy of a CA's key: those on hosts, and then those in the backup.
pub fn all(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<CaKey> {
    let on_hosts = status.hosts.iter().flat_map(|(name, host)| on_host(name, host));
    on_hosts.chain(wanted.saved_keys.iter().cloned()).collect()
}

/// Returns the first key of each CA.
pub fn one_of_each(mut keys: Vec<CaKey>) -> Vec<CaKey> {
    let mut seen = HashSet::new();
    keys.retain(|key| seen.insert(key.identity.clone()));
    keys
}

fn on_host(name: &str, host: &HostStatus) -> Vec<CaKey> {
    let of_member = host.etcd.as_ref().filter(|it| it.has_ca_key).and_then(|etcd| {
        let (ca, found) = (etcd.ca()?, etcd.layout.as_ref().and_then(|it| it.ca_key.clone()));
        Some(CaKey::at(found.or_else(|| other_half(&ca.path))?, ca, name))
    });
    let certificates = host.kube().into_iter().flat_map(|kube| &kube.certificates);
    let others = certificates.filter(|it| it.has_key && it.is_ca());
    // The probe of a member has also checked that the key belongs to the CA.
    let is_members = |ca: &&Certificate| {
        host.etcd.as_ref().and_then(EtcdHost::ca).is_some_and(|own| own.path == ca.path)
    };
    let others = others.filter(|ca| !is_members(ca)).filter_map(|ca| CaKey::next_to(ca, name));
    of_member.into_iter().chain(others).collect()
}
