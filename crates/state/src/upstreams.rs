//! Tells this cluster's API servers in a load balancer from those of other clusters, which use the same port.

use crate::kube::status::{KubeHost, Upstreams};
use crate::status::{ClusterStatus, HostStatus};
use crate::url::{host_of, is_local};
use crate::wanted::WantedCluster;
use std::collections::BTreeSet;

/// Returns the positions of the lists that have one of the `addresses`, or else one of the hosts with these `names`.
pub fn lists_with(lists: &[Vec<String>], addresses: &[&str], names: &[&str]) -> Vec<usize> {
    let with = |is_own: &dyn Fn(&str) -> bool| -> Vec<usize> {
        (0..lists.len()).filter(|at| lists[*at].iter().any(|it| is_own(host_of(it)))).collect()
    };
    let by_address = with(&|host| addresses.contains(&host));
    let is_named =
        |host: &str| names.iter().any(|it| *it == host || host.split('.').next() == Some(it));
    if by_address.is_empty() { with(&is_named) } else { by_address }
}

/// Reduces each host's upstreams to those that are shown to be the cluster's: the lists with one of its hosts, or else
/// the only list of a static pod, or of a host that serves the cluster's endpoint.
pub fn keep_own(wanted: &WantedCluster, status: &mut ClusterStatus) {
    let nodes = || {
        wanted
            .nodes
            .iter()
            .chain(&wanted.others)
            .filter(|it| it.control_plane || it.declared_broken)
    };
    let kubes = || status.hosts.values().filter_map(HostStatus::kube);
    let planes = kubes().filter(|it| it.manifests.contains_key("kube-apiserver"));
    let addresses: Vec<String> = planes
        .flat_map(|it| it.layout.own_addresses())
        .chain(nodes().filter_map(|it| it.address.clone()))
        .collect();
    let addresses: Vec<&str> = addresses.iter().map(String::as_str).collect();
    let names: Vec<&str> = nodes().flat_map(|it| [&*it.host, &*it.node]).collect();
    let shared: BTreeSet<(String, String)> =
        kubes().flat_map(endpoints).filter(|it| !is_local(&it.0)).collect();
    for kube in status.hosts.values_mut().filter_map(|it| it.kube.as_mut()?.as_mut().ok()) {
        let Some(Upstreams { lists, is_service }) = kube.upstreams.take() else { continue };
        let own = lists_with(&lists, &addresses, &names);
        if !own.is_empty() {
            kube.proxy_upstreams = Some(own.into_iter().flat_map(|at| lists[at].clone()).collect());
        } else if lists.len() > 1 || (is_service && !serves(kube, &shared)) {
            (kube.proxy_upstreams, kube.facts.endpoint.has_other_balancer) = (None, true);
        }
    }
}

/// Returns each address and port at which a host's kubeconfigs reach the API.
fn endpoints(kube: &KubeHost) -> impl Iterator<Item = (String, String)> {
    kube.kubeconfigs.values().flat_map(|url| {
        let port = url.trim_end_matches('/').rsplit(':').next().unwrap_or_default();
        let resolved = kube.facts.endpoint.resolves_to.iter().map(String::as_str);
        resolved.chain([host_of(url)]).map(move |address| (address.to_owned(), port.to_owned()))
    })
}

/// Whether something other than an API server on this host has to answer its own kubeconfigs, or a `shared` endpoint.
fn serves(kube: &KubeHost, shared: &BTreeSet<(String, String)>) -> bool {
    let facts = &kube.facts;
    let is_here = |address: &String| {
        is_local(address)
            || facts.system.addresses.contains(address)
            || facts.endpoint.virtual_addresses.contains(address)
    };
    let is_api_server = |port: &str| {
        kube.manifests.contains_key("kube-apiserver") && port == kube.layout.api_port.value
    };
    endpoints(kube)
        .chain(shared.iter().cloned())
        .any(|(address, port)| is_here(&address) && !is_api_server(&port))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::whole;

    /// Returns what is left of the `lists` of a worker's HAProxy, if its kubelet uses `endpoint`.
    fn own(lists: &[&str], endpoint: &str) -> Option<String> {
        let lists: Vec<Vec<String>> = lists
            .iter()
            .map(|list| list.split(' ').map(|it| format!("{it}:6443")).collect())
            .collect();
        let mut cluster = whole().host("w1", |kube| {
            kube.proxy_upstreams = Some(lists.concat());
            kube.upstreams = Some(Upstreams { lists: lists.clone(), is_service: true });
            kube.kubeconfigs = [("kubelet.conf".to_owned(), format!("https://{endpoint}"))].into();
        });
        keep_own(&cluster.wanted, &mut cluster.status);
        let left = cluster.status.hosts["w1"].kube()?.proxy_upstreams.as_ref()?;
        Some(left.join(" ").replace(":6443", ""))
    }

    #[test]
    fn only_a_list_that_is_shown_to_be_the_clusters_counts() {
        let (direct, local) = ("10.0.0.1:6443", "127.0.0.1:6443");
        for (lists, endpoint, expected) in [
            (&["10.9.0.1 10.9.0.2"][..], direct, None),
            (&["10.9.0.1 10.9.0.2"], local, Some("10.9.0.1 10.9.0.2")),
            (&["10.9.0.1", "10.8.0.1"], local, None),
            (&["10.9.0.1", "10.0.0.9 10.0.0.2"], direct, Some("10.0.0.9 10.0.0.2")),
            (&["c1.other.test", "10.0.0.2"], direct, Some("10.0.0.2")),
            (&["10.9.0.1", "c1.own.test"], direct, Some("c1.own.test")),
        ] {
            assert_eq!(own(lists, endpoint).as_deref(), expected, "{lists:?} {endpoint}");
        }
    }
}
