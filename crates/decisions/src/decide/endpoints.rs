//! Decides which clients of the API servers and of etcd need updating when those endpoints change.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::names::staying;
use crate::decision::kube::{ApiServer, KubeDecision};
use crate::decision::{Action, JoiningMember};
use rrecover_diagnosis::etcd_view::EtcdView;
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::status::{ClusterStatus, HostStatus, Unit};
use rrecover_state::url::{same_url, same_urls};
use rrecover_state::wanted::WantedNode;
use rrecover_state::words::listed;

/// Whether rrecover, and not an installer or operator, configures the nodes.
pub(super) fn manages_nodes(view: &EtcdView<'_>) -> bool {
    !view.operated() && !view.strategy().installs_nodes
}

/// Plans to point every API proxy at the inventory's API servers.
pub(super) fn proxies(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    let nodes = &view.wanted.nodes;
    let api_servers: Vec<ApiServer> = nodes
        .iter()
        .filter(|node| node.control_plane && !node.declared_broken)
        .filter_map(api_server)
        .collect();
    if api_servers.is_empty() {
        return Err(RefusalBuilder::new(
            "P24",
            "no control plane in the inventory has a known address",
        )
        .remedy("set `ip` for the hosts in `kube_control_plane`"));
    }
    let hosts: Vec<String> = senders(view).cloned().collect();
    let mut draft =
        DecisionBuilder::new(if hosts.is_empty() { Action::Nothing } else { Action::Follow });
    draft.kube = Some(KubeDecision { proxies: hosts, api_servers, ..KubeDecision::default() });
    unseen_balancers(view, &mut draft);
    Ok(draft)
}

/// Returns the probed hosts that run a proxy or load balancer in front of the API servers.
pub(super) fn senders<'a>(view: &EtcdView<'a>) -> impl Iterator<Item = &'a String> {
    let status = view.status;
    let sends = |kube: &KubeHost| kube.proxy_upstreams.is_some();
    view.wanted.senders().filter(move |host| kube(status, host).is_some_and(sends))
}

/// Returns the hosts whose proxy does not forward to `servers`. Hosts outside `--limit` only cause a warning.
pub(super) fn stale_proxies(
    view: &EtcdView<'_>,
    servers: &[ApiServer],
    draft: &mut DecisionBuilder,
) -> Vec<String> {
    let follows = |host: &str| proxy_follows(view.status, host, servers);
    unseen_balancers(view, draft);
    let stale = view.wanted.senders().filter(|host| !follows(host)).cloned();
    within_limit(view, stale, draft)
}

/// Returns those of the hosts with a proxy that `--limit` includes, and warns of the others.
pub(super) fn within_limit(
    view: &EtcdView<'_>,
    hosts: impl Iterator<Item = String>,
    draft: &mut DecisionBuilder,
) -> Vec<String> {
    let limit = view.wanted.limit.as_ref();
    let (told, left): (Vec<String>, Vec<String>) =
        hosts.partition(|host| limit.is_none_or(|limit| limit.contains(host)));
    if !left.is_empty() {
        draft.warn(format!(
            "the API proxy on {} is not updated, because `--limit` excludes the host: run again \
                 without `--limit`",
            left.join(", ")
        ));
    }
    told
}

/// Warns of load balancers that can't be probed: they may still forward to API servers that are gone.
pub(super) fn unseen_balancers(view: &EtcdView<'_>, draft: &mut DecisionBuilder) {
    let unseen = |host: &&String| kube(view.status, host).is_none();
    for host in view.wanted.balancers.iter().filter(unseen) {
        draft.warn(format!(
            "the load balancer on {host} can't be probed: check manually which API servers it forwards to"
        ));
    }
}

pub(super) fn kube<'a>(status: &'a ClusterStatus, host: &str) -> Option<&'a KubeHost> {
    status.hosts.get(host).and_then(HostStatus::kube)
}

/// Returns whether an API server runs on the host, or would run if etcd responded.
pub(super) fn runs_api_server(status: &ClusterStatus, host: &str) -> bool {
    kube(status, host).is_some_and(|kube| {
        let serves = kube.manifests.contains_key("kube-apiserver");
        kube.is_node() && serves && kube.kubelet == Unit::Active
    })
}

/// Returns the name and address under which proxies reach the host's API server; `None` if it has no address.
pub(super) fn api_server(node: &WantedNode) -> Option<ApiServer> {
    let address = node.api_server.clone()?;
    Some(ApiServer { name: node.host.clone(), address })
}

/// Returns the members' client URLs if an API server on `nodes` has different URLs in `--etcd-servers`.
pub(super) fn etcd_servers<'a>(
    view: &EtcdView<'_>,
    mut nodes: impl Iterator<Item = &'a WantedNode>,
    members: &[JoiningMember],
) -> Vec<String> {
    let urls = client_urls(members);
    if nodes.any(|node| has_other_servers(view, &node.host, &urls)) { urls } else { Vec::new() }
}

fn client_urls(members: &[JoiningMember]) -> Vec<String> {
    members.iter().map(|one| one.client_url.clone()).collect()
}

/// Whether the host's `--etcd-servers` are not `urls`. That of a stacked host has only the local member.
fn has_other_servers(view: &EtcdView<'_>, host: &str, urls: &[String]) -> bool {
    let manifest = kube(view.status, host).and_then(|kube| kube.manifests.get("kube-apiserver"));
    manifest
        .is_some_and(|it| !it.etcd_servers.is_empty() && !names_all(view, &it.etcd_servers, urls))
        && !view.roles.is_stacked(host)
}

/// Whether `kubeadm-config`, with which the next control plane joins, has other external endpoints than `members`.
pub(crate) fn has_stale_config(view: &EtcdView<'_>, members: &[JoiningMember]) -> bool {
    let kubes = view.status.hosts.values().filter_map(HostStatus::kube);
    let mut stored =
        kubes.map(|kube| &kube.facts.kubeadm.etcd_endpoints).filter(|urls| !urls.is_empty());
    !members.is_empty() && stored.any(|urls| !names_all(view, urls, &client_urls(members)))
}

/// Whether `servers` names the same members as `urls`. A member may advertise several URLs, and any of them will do.
fn names_all(view: &EtcdView<'_>, servers: &[String], urls: &[String]) -> bool {
    let usual = |server: &String| {
        let advertised = view.members().filter_map(|node| Some(&node.member.as_ref()?.client_urls));
        let mut own = advertised.filter(|all| all.iter().any(|url| same_url(url, server)));
        let first = own.next().filter(|_| own.next().is_none()).and_then(|all| all.first());
        first.unwrap_or(server).clone()
    };
    same_urls(servers, urls) || same_urls(&servers.iter().map(usual).collect::<Vec<_>>(), urls)
}

/// Advises updating the API servers and `kubeadm-config` if they do not list etcd's members.
pub(super) fn advice(view: &EtcdView<'_>) -> Option<Remedy> {
    let members: Vec<JoiningMember> = view.voters().map(staying).collect();
    let urls = client_urls(&members);
    let stale = view.roles.control_planes().filter(|host| has_other_servers(view, host, &urls));
    let mut places: Vec<String> = stale.map(|host| format!("`--etcd-servers` on {host}")).collect();
    places.extend(has_stale_config(view, &members).then(|| "`kubeadm-config`".to_owned()));
    (!places.is_empty() && !view.operated()).then(|| {
        Remedy::from(format!("list etcd's current members in {}", listed(&places, "and")))
            .by("rrecover play sync-etcd-endpoints")
    })
}

/// Returns the new `--etcd-servers-overrides` value; empty if all API servers have the current URLs of the events etcd.
pub(super) fn etcd_overrides<'a>(
    view: &EtcdView<'_>,
    mut nodes: impl Iterator<Item = &'a WantedNode>,
) -> String {
    let urls: Vec<String> =
        view.wanted.events.iter().map(|member| member.client_url.clone()).collect();
    let stale = |node: &WantedNode| {
        let manifest = kube(view.status, &node.host)?.manifests.get("kube-apiserver")?;
        overridden(&manifest.etcd_overrides, &urls)
    };
    if urls.is_empty() { String::new() } else { nodes.find_map(stale).unwrap_or_default() }
}

/// Replaces the servers for `/events` in `text` with `urls`, keeping other resources; `None` if nothing changes.
fn overridden(text: &str, urls: &[String]) -> Option<String> {
    let mut changed = false;
    let part = |part: &str| match part.split_once('#') {
        Some(("/events", servers)) => {
            let servers: Vec<String> = servers.split(';').map(str::to_owned).collect();
            changed |= !same_urls(&servers, urls);
            format!("/events#{}", urls.join(";"))
        }
        _ => part.to_owned(),
    };
    let parts: Vec<String> = text.split(',').map(part).collect();
    changed.then(|| parts.join(","))
}

/// Returns whether the API server on `host` can be reconfigured: it is ready, or it points to no current etcd member.
/// If it is unhealthy for another reason, its update would fail and block the updates of other hosts.
pub(super) fn listens(view: &EtcdView<'_>, host: &str, members: &[JoiningMember]) -> bool {
    let kube_view = KubeView::new(view.wanted, view.status);
    let manifest = kube(view.status, host).and_then(|kube| kube.manifests.get("kube-apiserver"));
    let servers = manifest.map_or(&[][..], |manifest| &manifest.etcd_servers);
    let is_there = |url: &String| members.iter().any(|member| same_url(&member.client_url, url));
    let astray =
        !view.roles.is_stacked(host) && !servers.is_empty() && !servers.iter().any(is_there);
    kube_view.serves(host) || (astray && !members.is_empty())
}

/// Warns of control planes that are not updated because their API server is not ready.
pub(super) fn warn_untold<'a>(
    hosts: impl Iterator<Item = &'a String>,
    draft: &mut DecisionBuilder,
) {
    let hosts: Vec<&str> = hosts.map(String::as_str).collect();
    if !hosts.is_empty() {
        draft.warn(format!(
            "the API server on {} is not ready, so it is not reconfigured: fix the API server, then run again",
            hosts.join(", ")
        ));
    }
}

/// Returns whether the host's API proxy forwards to exactly these API servers; true if it has no proxy.
pub(super) fn proxy_follows(status: &ClusterStatus, host: &str, servers: &[ApiServer]) -> bool {
    let servers: Vec<String> = servers.iter().map(|one| one.address.clone()).collect();
    let upstreams = kube(status, host).and_then(|kube| kube.proxy_upstreams.as_ref());
    upstreams.is_none_or(|upstreams| same_urls(upstreams, &servers))
}

/// Returns whether the proxies, API servers and kubeconfigs already use the endpoints in `decision`.
pub(super) fn follow(status: &ClusterStatus, decision: &KubeDecision) -> bool {
    let mut planes = decision.control_plane.iter().filter_map(|host| kube(status, host));
    decision.etcd_servers.is_empty()
        && !decision.stale_config
        && decision.etcd_overrides.is_empty()
        && decision.proxies.iter().all(|host| proxy_follows(status, host, &decision.api_servers))
        && decision.endpoint.clients.is_empty()
        && planes.all(|plane| decision.astray(plane).next().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_servers_for_events_are_exchanged() {
        let urls = ["https://b:2383".to_owned(), "https://c:2383".to_owned()];
        let new = |text| overridden(text, &urls);
        assert_eq!(
            new("/events#https://a:2383;https://b:2383,/apps/x#https://d:2379").unwrap(),
            "/events#https://b:2383;https://c:2383,/apps/x#https://d:2379"
        );
        assert_eq!(
            new("/events#https://c:2383;https://b:2383"),
            None,
            "the order is no difference"
        );
        assert_eq!(new("/apps/x#https://d:2379"), None);
        assert_eq!(new(""), None);
    }
}
