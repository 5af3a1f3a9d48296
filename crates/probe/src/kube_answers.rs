//! Adds the output of `kube.sh` to what the collector has found on a host.

use super::sections::{Sections, value, values};
use super::{api_answers, kubeconfig_readers, objects};
use rrecover_state::kube::by_hand::added_by_hand;
use rrecover_state::kube::endpoint::{
    EndpointFacts, control_plane_endpoint, etcd_endpoints, kube_vip_address,
};
use rrecover_state::kube::facts::KubeadmFacts;
use rrecover_state::kube::status::{KubeHost, Upstreams};
use rrecover_state::layout::KubeLayout;

/// Adds the API server's answers and the API endpoint. `configured` is the text of kubeadm's files on the host.
pub(super) fn add(mut host: KubeHost, sections: &Sections<'_>, configured: &str) -> KubeHost {
    let (layout, facts) = (&host.layout, &mut host.facts);
    host.api = sections.get("api").map(|lines| api_answers::view(lines, sections, layout));
    host.upstreams = upstreams(sections.lines("proxy"));
    host.proxy_upstreams = host.upstreams.as_ref().map(|it| it.lists.concat());
    for one in &mut host.certificates {
        one.has_key &= !sections.lines("other_key").contains(&&*one.path);
    }
    let stored = objects::kubeadm_config(sections);
    let texts = [stored.as_deref().unwrap_or_default(), configured];
    let words = texts
        .into_iter()
        .flat_map(|it| it.split(|it: char| !it.is_alphanumeric() && !"-_".contains(it)));
    facts.kubeadm = KubeadmFacts {
        added_by_hand: added_by_hand(layout.read_pods(), &words.collect::<Vec<_>>()),
        has_kubeadm_config: stored.is_some(),
        lacks_kubeadm_config: sections.lines("super_admin").concat().contains("(NotFound)"),
        etcd_endpoints: stored.as_deref().map_or_default(etcd_endpoints),
        upgrading: facts.kubeadm.upgrading,
    };
    facts.api = api_answers::facts(sections);
    facts.endpoint = endpoint(sections, stored.as_deref(), layout);
    facts.inputs.encryption_keys = sections.owned("encryption_keys");
    facts.pods.static_pod_path.clone_from(&layout.static_pod_path);
    facts.pods.manifests = layout.read_pods().to_vec();
    let stale = kubeconfig_readers::stale(sections.lines("kubeconfig_readers"), facts.system.now);
    facts.pods.stale_pods = stale.into_iter().map(|it| it.name).collect();
    if let Some(server) = &mut facts.server {
        let created =
            objects::of_system(sections, "creationTimestamp").and_then(|it| it.parse().ok());
        server.created = created.map(jiff::Timestamp::as_second);
    }
    host
}

/// Parses the host's part in the API endpoint. `stored` is kubeadm's `ClusterConfiguration`.
fn endpoint(sections: &Sections<'_>, stored: Option<&str>, layout: &KubeLayout) -> EndpointFacts {
    let lines = sections.lines("endpoint");
    let all = |name| {
        let mut all: Vec<String> = values(lines, name).map(str::to_owned).collect();
        all.dedup();
        all
    };
    // kube-vip exits while its API server is down, and returns with it.
    let can_hold = value(lines, "runs").is_some() || objects::of_system(sections, "uid").is_none();
    let of_pods = layout.read_pods().iter().filter(|_| can_hold).filter_map(kube_vip_address);
    EndpointFacts {
        configured: stored.map(|text| control_plane_endpoint(text).unwrap_or_default()),
        virtual_addresses: all("virtual").into_iter().chain(of_pods).collect(),
        unicast: value(lines, "unicast").is_some(),
        resolves_to: all("resolves"),
        has_other_balancer: value(lines, "configured").is_some(),
    }
}

/// Returns the upstreams of the host's API server load balancer (nginx or HAProxy); `None` if the host has none.
fn upstreams(lines: &[&str]) -> Option<Upstreams> {
    let (kind, servers) = lines.split_first()?;
    let address = |line: &&str| Some(line.rsplit(' ').next()?.trim_end_matches(';').to_owned());
    let lists =
        servers.split(|line| line.is_empty()).map(|list| list.iter().filter_map(address).collect());
    Some(Upstreams { lists: lists.collect(), is_service: *kind == "is a service" })
}
