//! Reads a host's part in the API endpoint: its load balancer, and the virtual addresses that it can hold.

use super::Adaptation;
use crate::api::objects::Objects;
use crate::parts::{Inspector, upstreams};
use regex::regex;
use rrecover_state::kube::endpoint::{EndpointFacts, control_plane_endpoint, kube_vip_address};
use rrecover_state::kube::keepalived::virtual_addresses;
use rrecover_state::kube::status::{KubeHost, Upstreams};

/// The static pods that forward to the API servers, each with its configuration.
const PROXIES: [(&str, &str); 2] =
    [("nginx-proxy", "/etc/nginx/nginx.conf"), ("haproxy", "/etc/haproxy/haproxy.cfg")];

/// What the host itself shows.
pub(crate) struct Endpoint {
    upstreams: Option<Upstreams>,
    facts: EndpointFacts,
    runs_kube_vip: bool,
}

/// Each of `api_servers` has the form `HOST:PORT`.
pub(crate) fn read(
    host: &Inspector<'_>,
    api_servers: &[String],
    adaptation: &Adaptation,
) -> Endpoint {
    let mut facts = EndpointFacts::default();
    let mut found = of_pod(host);
    let is_installed = |name: &&str| host.is("-d", &format!("/etc/{name}")) | host.runs(name);
    let installed = Vec::from_iter(["haproxy", "nginx"].into_iter().filter(is_installed));
    for name in installed.into_iter().filter(|_| !adaptation.has_shared_balancer) {
        if found.is_some() {
            break;
        }
        let (files, servers) =
            (host.balancer_files(name), Vec::from_iter(api_servers.iter().map(String::as_str)));
        let is_active = host.unit(name).is_active();
        match host.upstream_file(files.clone(), &servers).filter(|_| is_active) {
            Some(path) => {
                found = Some(Upstreams {
                    lists: lists(host, &path, Some(&host.layout.api_port)),
                    is_service: true,
                });
            }
            None => facts.has_other_balancer |= !host.listing_servers(files).is_empty(),
        }
    }
    if host.runs("keepalived") {
        let text: String = host.keepalived_files().iter().map(|it| host.text(it) + "\n").collect();
        facts.virtual_addresses =
            virtual_addresses(&text).iter().map(ToString::to_string).collect();
        facts.virtual_addresses.dedup();
        facts.unicast = regex!(r"(?m)^[^#!\n]*\bunicast_peer\b").is_match(&text);
    }
    let resolved = host.layout.endpoint_name().map_or_default(|it| host.addresses_of(it));
    facts.resolves_to = resolved.iter().map(ToString::to_string).collect();
    Endpoint { upstreams: found, facts, runs_kube_vip: host.runs("kube-vip") }
}

fn lists(host: &Inspector<'_>, path: &str, port: Option<&str>) -> Vec<Vec<String>> {
    upstreams(&host.text(path), port)
        .into_iter()
        .map(|list| list.into_iter().map(str::to_owned).collect())
        .collect()
}

/// A worker may not know the API servers' port, so without a backend on that port, any counts.
fn of_pod(host: &Inspector<'_>) -> Option<Upstreams> {
    let has_manifest = |pod: &str| {
        !host.passing("-f", &format!("{}/{pod}.y*ml", host.layout.manifest_dir)).is_empty()
    };
    let (_, path) = *Vec::from_iter(PROXIES.into_iter().filter(|it| has_manifest(it.0))).first()?;
    let own = lists(host, path, Some(&host.layout.api_port));
    Some(Upstreams {
        lists: if own.is_empty() { lists(host, path, None) } else { own },
        is_service: false,
    })
}

impl Endpoint {
    /// Adds it to a host, with what the API server's `objects` say.
    pub(crate) fn add_to(self, host: &mut KubeHost, objects: &Objects) {
        let Self { upstreams, mut facts, runs_kube_vip } = self;
        // kube-vip exits while its API server is down, and returns with it.
        if runs_kube_vip || objects.of_system("uid").is_none() {
            facts
                .virtual_addresses
                .extend(host.layout.read_pods().iter().filter_map(kube_vip_address));
        }
        facts.configured =
            objects.kubeadm_config().map(|text| control_plane_endpoint(text).unwrap_or_default());
        host.proxy_upstreams = upstreams.as_ref().map(|it| it.lists.concat());
        (host.upstreams, host.facts.endpoint) = (upstreams, facts);
    }
}
