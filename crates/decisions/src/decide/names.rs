//! Determines the names and URLs of members, and picks the coordinator, the host that sends requests to etcd.

use super::draft::RefusalBuilder;
use crate::decision::JoiningMember;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_state::distribution::kubespray::defaults::{ETCD_CLIENT_PORT, ETCD_PEER_PORT};
use rrecover_state::url::url_at;

/// Returns the name and URLs for a member on this host. The name comes from the member list, else the host's
/// configuration, else the inventory. The inventory's URLs take precedence, as the host's address may have changed. A
/// name in `others` is never reused, because `initial-cluster` would treat the two members as one.
pub(super) fn identity(
    node: &EtcdNode<'_>,
    others: &[JoiningMember],
) -> Result<JoiningMember, RefusalBuilder> {
    let config = node.etcd().and_then(|etcd| etcd.config.as_ref());
    let listed = node.member.as_ref().map(|member| member.name.clone());
    let written = config.map(|config| config.name.clone());
    let wished = node.wanted.map(|wanted| wanted.member_name.clone());
    let taken = |name: &String| others.iter().any(|member| member.name == *name);
    let name = [listed, written, wished]
        .into_iter()
        .flatten()
        .find(|name| !name.is_empty() && !taken(name))
        .unwrap_or_else(|| free_name(others));
    let first = |urls: &[String]| urls.first().cloned();
    // Like Kubespray, fall back to the host's own address if the inventory has none.
    let address = node.etcd().and_then(|etcd| etcd.layout.as_ref()?.address.as_deref());
    let peer_url = node
        .wanted
        .map(|wanted| wanted.peer_url.clone())
        .filter(|url| !url.is_empty())
        .or_else(|| config.and_then(|config| first(&config.peer_urls)))
        .or_else(|| node.member.as_ref().and_then(|member| first(&member.peer_urls)))
        .or_else(|| Some(url_at(address?, ETCD_PEER_PORT)));
    let client_url = node
        .wanted
        .map(|wanted| wanted.client_url.clone())
        .filter(|url| !url.is_empty())
        .or_else(|| config.and_then(|config| first(&config.client_urls)))
        .or_else(|| node.member.as_ref().and_then(|member| first(&member.client_urls)))
        .or_else(|| Some(url_at(address?, ETCD_CLIENT_PORT)));
    let (Some(peer_url), Some(client_url)) = (peer_url, client_url) else {
        let host = node.label();
        return Err(RefusalBuilder::new(
            "I-20",
            format!("{host} has no address for its etcd member"),
        )
        .remedy(format!("set `ip` or `access_ip` for {host} in the inventory")));
    };
    Ok(JoiningMember { host: node.label(), name, peer_url, client_url, learner: false })
}

/// Returns the name and URLs of an existing member, from the member list.
pub(super) fn staying(node: &EtcdNode<'_>) -> JoiningMember {
    let member = node.member.as_ref();
    let first = |urls: Option<&Vec<String>>| urls.and_then(|urls| urls.first()).cloned();
    JoiningMember {
        host: node.label(),
        name: member.map_or_default(|member| member.name.clone()),
        peer_url: first(member.map(|member| &member.peer_urls)).unwrap_or_default(),
        client_url: first(member.map(|member| &member.client_urls)).unwrap_or_default(),
        learner: false,
    }
}

fn free_name(others: &[JoiningMember]) -> String {
    let taken = |name: &String| others.iter().any(|member| member.name == *name);
    // There is one more candidate than there are members, so one name is always free.
    (1..=others.len() + 1)
        .map(|number| format!("etcd{number}"))
        .find(|name| !taken(name))
        .unwrap_or_default()
}

/// Picks the healthy voter whose host sends the run's requests to etcd. Prefers a host with a working `etcdctl`, then a
/// follower. The choice does not depend on the inventory's order.
pub(super) fn coordinator(view: &EtcdView<'_>, stays: &[&EtcdNode<'_>]) -> Option<String> {
    let leader = view.authority().and_then(|cluster| cluster.count.leader);
    stays
        .iter()
        .filter(|node| node.counted && node.etcd().is_some())
        .min_by_key(|node| {
            // If the member responds only to its peers, the client certificates on its host do not work.
            let client = node
                .etcd()
                .is_some_and(|etcd| etcd.tools.etcdctl.is_some() && etcd.own_view.is_ok());
            let leads = node.member.as_ref().map(|member| member.id) == leader;
            (!client, leads, node.label())
        })
        .map(|node| node.label())
}
