//! Describes one host's part in the API endpoint: the address at which kubelets and other clients reach the API.

use super::layout::KubeLayout;
use super::manifest::PodManifest;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::net::IpAddr;

/// What the probe reads about the endpoint on one node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct EndpointFacts {
    /// kubeadm's `controlPlaneEndpoint`: empty if it is not set, `None` if the configuration was not read.
    #[serde(skip)]
    pub configured: Option<String>,
    /// The addresses that a running keepalived or a kube-vip pod can move to this host.
    pub virtual_addresses: Vec<String>,
    /// Whether keepalived sends its advertisements only to the peers that its configuration lists.
    pub unicast: bool,
    /// The addresses of the endpoint's DNS name, as this host resolves it.
    pub resolves_to: Vec<String>,
    /// Whether HAProxy or nginx lists API servers, but is stopped, or has no file that is clearly this cluster's.
    #[serde(skip)]
    pub has_other_balancer: bool,
}

impl EndpointFacts {
    /// Whether there is nothing to show in a report.
    pub fn is_empty(&self) -> bool {
        self.virtual_addresses.is_empty() && self.resolves_to.is_empty()
    }
}

/// Parses the first document of a YAML text.
pub fn document(text: &str) -> Option<Value> {
    Some(rrecover_base::yaml::parse("", text).ok()?.first()?.value())
}

/// Returns `controlPlaneEndpoint` of kubeadm's `ClusterConfiguration`, unless it is missing or empty.
pub fn control_plane_endpoint(configuration: &str) -> Option<String> {
    let documents = rrecover_base::yaml::parse("", configuration).ok()?;
    let endpoint = documents.iter().find_map(|it| it.get("controlPlaneEndpoint")?.as_str());
    endpoint.filter(|it| !it.is_empty()).map(str::to_owned)
}

/// Returns `etcd.external.endpoints` of kubeadm's `ClusterConfiguration`; empty if kubeadm runs etcd itself.
pub fn etcd_endpoints(configuration: &str) -> Vec<String> {
    let urls = document(configuration)
        .and_then(|mut it| Some(it.pointer_mut("/etcd/external/endpoints")?.take()));
    urls.and_then(|urls| serde_json::from_value(urls).ok()).unwrap_or_default()
}

/// Returns the virtual address or DNS name that a kube-vip pod announces; `None` for any other pod.
pub fn kube_vip_address(pod: &PodManifest) -> Option<String> {
    let document = document(&pod.text).filter(|_| is_pod_of(pod, "kube-vip"))?;
    variable(&document, &["address", "vip_address"]).map(str::to_owned)
}

/// Returns the value of the first variable of a pod's container that has one of these names.
fn variable<'a>(pod: &'a Value, names: &[&str]) -> Option<&'a str> {
    let variables = pod.pointer("/spec/containers/0/env")?.as_array()?;
    variables.iter().find(|it| names.iter().any(|name| it["name"] == *name))?["value"].as_str()
}

/// If kube-vip's manifest names an interface that is not among the host's `links`, returns it with the interface on the
/// virtual address's network, or else with the node's.
pub fn kube_vip_on_own_interface(
    text: &str,
    links: &[String],
    host: &KubeLayout,
) -> Option<String> {
    let pod = document(text)?;
    let is_missing = |name: &&str| !name.is_empty() && links.iter().all(|it| it != name);
    let missing = variable(&pod, &["vip_interface"]).filter(is_missing)?;
    let address: Option<IpAddr> = variable(&pod, &["address", "vip_address"])?.parse().ok();
    let nearby =
        host.interfaces.iter().find(|it| address.is_some_and(|at| it.network.contains(&at)));
    let own = nearby.or(host.permanent_addresses().first().copied())?;
    let line = |line: &str| match line.split_once("value:") {
        Some((_, value)) if value.trim().trim_matches(['"', '\'']) == missing => {
            line.replace(missing, &own.name)
        }
        _ => line.to_owned(),
    };
    Some(text.split_inclusive('\n').map(line).collect())
}

/// Whether the pod's name or image says that it runs `binary`.
pub fn is_pod_of(pod: &PodManifest, binary: &str) -> bool {
    pod.name.contains(binary) || pod.image.contains(binary)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kube::interface::Interface;

    #[test]
    fn kube_vip_gets_an_interface_that_the_host_has() {
        let text = |name| {
            format!(
                "spec:\n containers:\n - env:\n   - name: vip_interface\n     value: {name}\n   - {{name: address, value: 10.0.0.100}}\n"
            )
        };
        let lines = ["2: ens3 inet 10.9.0.4/24", "3: ens4 inet 10.0.0.4/24"];
        let interfaces = lines.into_iter().filter_map(Interface::parse).collect();
        let (host, links) = (KubeLayout { interfaces, ..KubeLayout::default() }, ["lo".to_owned()]);
        assert_eq!(kube_vip_on_own_interface(&text("eth0"), &links, &host), Some(text("ens4")));
        assert_eq!(kube_vip_on_own_interface(&text("lo"), &links, &host), None);
    }
}
