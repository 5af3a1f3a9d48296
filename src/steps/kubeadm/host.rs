//! Probes whether a host has joined as a node, and which API server it uses.

use super::super::host_script::HostScript;
use crate::cluster::url::host_of;
use crate::cluster::version::Version;
use crate::steps::{Context, ModuleError};
use std::net::IpAddr;

/// The output of `look.sh`.
#[derive(Debug, Clone, Default)]
pub(in crate::steps) struct Host {
    text: String,
}

impl Host {
    /// Probes the host. `script` sets the variables for the host's directories.
    pub(in crate::steps) async fn look(
        script: &HostScript,
        context: &Context,
    ) -> Result<Self, ModuleError> {
        let script = script.clone().then(include_str!("look.sh"));
        let output = script.run(context, "checking whether the host is a node", "sed").await?;
        Ok(Self { text: output.stdout_text() })
    }

    pub(in crate::steps) fn is(&self, word: &str) -> bool {
        self.values("is").any(|value| value == word)
    }

    /// Returns the value of the first line that starts with `word`, or an empty string.
    pub(in crate::steps) fn value(&self, word: &str) -> &str {
        self.values(word).next().unwrap_or_default()
    }

    fn values<'a, 'w>(&'a self, word: &'w str) -> impl Iterator<Item = &'a str> + use<'a, 'w> {
        let lines = self.text.lines().filter_map(|line| line.split_once(' '));
        lines.filter(move |(name, _)| *name == word).map(|(_, value)| value)
    }

    /// Returns the first of the comma-separated addresses that the host does not have. Returns `None` if the host's
    /// addresses are unknown.
    pub(in crate::steps) fn lacks<'a>(&self, addresses: &'a str) -> Option<&'a str> {
        let own: Vec<IpAddr> = self.values("own").filter_map(|one| one.parse().ok()).collect();
        let is_strange = |one: &&str| one.parse::<IpAddr>().is_ok_and(|ip| !own.contains(&ip));
        addresses.split(',').map(str::trim).find(is_strange).filter(|_| !own.is_empty())
    }

    pub(in crate::steps) fn addresses(&self) -> String {
        self.values("own").take(6).collect::<Vec<_>>().join(", ")
    }

    pub(in crate::steps) fn kubeadm(&self, context: &Context) -> Result<Version, ModuleError> {
        Version::parse(self.value("kubeadm")).ok_or_else(|| {
            ModuleError::Failed(format!("there is no kubeadm on `{}`", context.connection.host()))
        })
    }

    /// Returns the server URL for the kubeconfig `conf`, following the example of `other`, a node of the same role.
    /// Returns `None` if the kubeconfig needs no change. `address` is this host's address.
    pub(in crate::steps) fn server_like(
        &self,
        other: &Self,
        conf: &str,
        address: &str,
    ) -> Option<String> {
        let theirs = other.value(conf);
        let at = host_of(theirs);
        let own = other.is_at(at);
        let server = match (is_local(theirs), own) {
            (true, _) if self.is("control-plane") || self.is("proxied") => theirs.to_owned(),
            (false, true) if self.is("control-plane") && !address.is_empty() => {
                theirs.replace(at, address)
            }
            _ => return None,
        };
        let written = self.value(conf);
        (!written.is_empty() && written != server).then_some(server)
    }

    /// Returns whether the kubelet connects to the API server at one of this host's own addresses.
    pub(in crate::steps) fn asks_own_address(&self) -> bool {
        self.is_at(host_of(self.value("kubelet")))
    }

    /// Whether an address is the host's for good. A control plane may also hold a load balancer's virtual address.
    fn is_at(&self, address: &str) -> bool {
        let has = |word| self.values(word).any(|one| one == address);
        has("own") && (has("serves") || self.value("serves").is_empty())
    }

    /// Returns the URL of this worker's API proxy, unless already in use, if `other`'s kubelet uses a local API server.
    pub(in crate::steps) fn own_proxy(&self, other: &Self, port: u64) -> Option<String> {
        let server = format!("https://localhost:{port}");
        let wanted = self.is("proxied") && other.asks_own_address();
        (wanted && self.value("kubelet") != server).then_some(server)
    }
}

/// Whether a URL has a loopback address.
pub(super) fn is_local(url: &str) -> bool {
    let at = host_of(url);
    at == "localhost" || at.starts_with("127.") || at == "::1"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(text: &str) -> Host {
        Host { text: text.to_owned() }
    }

    #[test]
    fn a_url_has_a_host() {
        for (url, host) in [
            ("https://10.0.0.1:6443", "10.0.0.1"),
            ("https://[fd00::1]:6443/", "fd00::1"),
            ("\"https://lb.example:443\"", "lb.example"),
            ("https://lb", "lb"),
        ] {
            assert_eq!(host_of(url), host);
        }
    }

    #[test]
    fn a_host_joins_at_an_address_of_its_own() {
        let seen = host("own 10.0.0.7\nown fd00::7\n");
        for own in ["", "10.0.0.7", "10.0.0.7,fd00:0::7"] {
            assert_eq!(seen.lacks(own), None, "{own}");
        }
        assert_eq!(seen.lacks("10.0.0.77"), Some("10.0.0.77"));
        assert_eq!(seen.lacks("10.0.0.7,fd00::8"), Some("fd00::8"));
        assert_eq!(host("is proxied\n").lacks("10.0.0.77"), None);
        assert_eq!(seen.addresses(), "10.0.0.7, fd00::7");
    }

    #[test]
    fn a_node_asks_whom_others_of_its_kind_ask() {
        let kubeadms = "is node\nkubelet https://10.0.0.1:6443\n";
        let worker = host(&format!("{kubeadms}is proxied\n"));
        let plane = host(&format!("{kubeadms}is control-plane\n"));
        let bare = host(kubeadms);
        let proxy = host("kubelet https://localhost:6443\nown 10.0.0.7\n");
        let local = Some("https://localhost:6443".to_owned());
        assert_eq!(worker.server_like(&proxy, "kubelet", "10.0.0.9"), local);
        assert_eq!(plane.server_like(&proxy, "kubelet", "10.0.0.9"), local);
        assert_eq!(bare.server_like(&proxy, "kubelet", "10.0.0.9"), None);
        // One that asks the API server of its own address.
        let own = host("kubelet https://10.0.0.7:6443\nown 10.0.0.7\n");
        let ours = Some("https://10.0.0.9:6443".to_owned());
        assert_eq!(plane.server_like(&own, "kubelet", "10.0.0.9"), ours);
        assert_eq!(worker.server_like(&own, "kubelet", "10.0.0.9"), None);
        assert_eq!(worker.own_proxy(&own, 6443), local);
        assert_eq!(bare.own_proxy(&own, 6443), None);
        // A load balancer comes from `cluster-info`.
        let balanced = host("kubelet https://lb:6443\nown 10.0.0.7\n");
        assert_eq!(plane.server_like(&balanced, "kubelet", "10.0.0.9"), None);
        let holder = host(
            "kubelet https://10.0.0.200:8443\nserves 10.0.0.7\nown 10.0.0.7\nown 10.0.0.200\n",
        );
        assert_eq!(plane.server_like(&holder, "kubelet", "10.0.0.9"), None);
        assert_eq!(proxy.server_like(&proxy, "kubelet", "10.0.0.9"), None);
    }
}
