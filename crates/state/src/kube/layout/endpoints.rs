//! Chooses the API server that a new node connects to, from the example of another node.

use super::kube_layout::KubeLayout;
use crate::url::{bracketed, host_of, is_local};
use std::net::IpAddr;

impl KubeLayout {
    /// Whether the host has a manifest for this static pod, even a damaged one.
    pub(crate) fn has_manifest(&self, name: &str) -> bool {
        self.pods.iter().any(|pod| pod.name == name || pod.stem() == Some(name))
    }

    pub fn is_control_plane(&self) -> bool {
        self.has_manifest("kube-apiserver")
    }

    fn has_proxy(&self) -> bool {
        self.has_manifest("nginx-proxy") || self.has_manifest("haproxy")
    }

    /// Returns the first of the comma-separated addresses that the host lacks; `None` if its addresses are unknown.
    pub fn lacks<'a>(&self, addresses: &'a str) -> Option<&'a str> {
        let own: Vec<IpAddr> = self.addresses.iter().filter_map(|one| one.parse().ok()).collect();
        let is_foreign = |one: &&str| one.parse::<IpAddr>().is_ok_and(|ip| !own.contains(&ip));
        addresses.split(',').map(str::trim).find(is_foreign).filter(|_| !own.is_empty())
    }

    /// Returns the URLs for the kubelet's and the administrator's kubeconfig, like those of `other`, a node of the same
    /// role; `None` for one that needs no change. `address` is this host's.
    pub fn servers_like(&self, other: &Self, address: &str) -> [Option<String>; 2] {
        [(&self.api_endpoint, &other.api_endpoint), (&self.admin_endpoint, &other.admin_endpoint)]
            .map(|(own, theirs)| {
                let at = host_of(theirs);
                let server = match (is_local(theirs), other.is_at(at)) {
                    (true, _) if self.is_control_plane() || self.has_proxy() => theirs.to_string(),
                    (false, true) if self.is_control_plane() && !address.is_empty() => {
                        theirs.replace(at, address.split(',').next()?)
                    }
                    _ => return None,
                };
                (!own.is_empty() && own.value != server).then_some(server)
            })
    }

    /// Returns the DNS name of another host at which the kubelet, or else the administrator, connects to the API.
    pub fn endpoint_name(&self) -> Option<&str> {
        let mut names = [host_of(&self.api_endpoint), host_of(&self.admin_endpoint)].into_iter();
        names.find(|name| !name.is_empty() && name.parse::<IpAddr>().is_err() && !is_local(name))
    }

    /// Whether the kubelet connects to the API server at one of this host's own addresses.
    pub fn asks_own_address(&self) -> bool {
        self.is_at(host_of(&self.api_endpoint))
    }

    /// Whether an address is permanently the host's. A control plane may also hold a load balancer's virtual address.
    fn is_at(&self, address: &str) -> bool {
        let serves = ["", address].contains(&&*self.node_address)
            || self.api_host.value == bracketed(address);
        self.addresses.iter().any(|it| it == address) && (serves || !self.is_control_plane())
    }

    /// Returns the URL of this worker's API proxy, unless already in use, if `other`'s kubelet uses a local API server.
    pub fn own_proxy(&self, other: &Self, port: u64) -> Option<String> {
        let server = format!("https://localhost:{port}");
        (self.has_proxy() && other.asks_own_address() && self.api_endpoint.value != server)
            .then_some(server)
    }
}

#[cfg(test)]
mod tests {
    use super::super::Located;
    use super::*;
    use crate::kube::manifest::PodManifest;

    /// A host with one static pod, whose kubelet connects to `server`.
    fn host(pod: &str, server: &str) -> KubeLayout {
        KubeLayout {
            pods: vec![PodManifest { name: pod.into(), ..PodManifest::default() }],
            api_endpoint: Located::usual(format!("https://{server}:6443")),
            node_address: Located::usual("10.0.0.7"),
            addresses: ["10.0.0.7", "10.0.0.200", "fd00::7"].map(Into::into).into(),
            ..KubeLayout::default()
        }
    }

    #[test]
    fn a_host_joins_at_an_address_of_its_own() {
        for own in ["", "10.0.0.7", "10.0.0.7,fd00:0::7"] {
            assert_eq!(host("", "").lacks(own), None, "{own}");
        }
        assert_eq!(host("", "").lacks("10.0.0.7,fd00::8"), Some("fd00::8"));
        assert_eq!(KubeLayout::default().lacks("10.0.0.77"), None);
    }

    #[test]
    fn a_node_connects_like_the_others_of_its_role() {
        let (plane, worker) = ("kube-apiserver", "nginx-proxy");
        for (pod, theirs, expected) in [
            (worker, "localhost", Some("localhost")),
            (plane, "localhost", Some("localhost")),
            ("", "localhost", None),
            (plane, "10.0.0.7", Some("10.0.0.9")),
            (worker, "10.0.0.7", None),
            // A load balancer comes from `cluster-info`.
            (plane, "lb", None),
            (plane, "10.0.0.200", None),
        ] {
            let [server, _] = host(pod, "10.0.0.1").servers_like(&host(plane, theirs), "10.0.0.9");
            assert_eq!(server.as_deref().map(host_of), expected, "{pod} {theirs}");
        }
        let (own, proxied) = (host(plane, "10.0.0.7"), host(worker, "localhost"));
        assert_eq!(host(worker, "a").own_proxy(&own, 6443), Some(proxied.api_endpoint.to_string()));
        assert_eq!(host("", "a").own_proxy(&own, 6443), None);
        assert_eq!(proxied.servers_like(&proxied, "10.0.0.9"), [None, None]);
    }
}
