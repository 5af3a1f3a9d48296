//! Names and addresses of members, and which of them speaks to the cluster.

use super::super::decision::JoiningMember;
use super::super::etcd_view::{EtcdNode, EtcdView};
use super::super::wanted::{CLIENT_PORT, PEER_PORT, url_at};
use super::draft::RefusalBuilder;

/// What a member on this host is called and where it is reached. The name that the member list or
/// the host's own configuration has wins over the inventory's; the inventory's address wins over
/// both, since a host may have come back under another one. A name that another member has is
/// never given twice: `initial-cluster` would take both for one.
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
    // As Kubespray does where the inventory has no address.
    let address = node.etcd().and_then(|etcd| etcd.layout.as_ref()?.address.as_deref());
    let peer_url = node
        .wanted
        .map(|wanted| wanted.peer_url.clone())
        .filter(|url| !url.is_empty())
        .or_else(|| config.and_then(|config| first(&config.peer_urls)))
        .or_else(|| node.member.as_ref().and_then(|member| first(&member.peer_urls)))
        .or_else(|| Some(url_at(address?, PEER_PORT)));
    let client_url = node
        .wanted
        .map(|wanted| wanted.client_url.clone())
        .filter(|url| !url.is_empty())
        .or_else(|| config.and_then(|config| first(&config.client_urls)))
        .or_else(|| node.member.as_ref().and_then(|member| first(&member.client_urls)))
        .or_else(|| Some(url_at(address?, CLIENT_PORT)));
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

/// A member that stays, as it is in the member list.
pub(super) fn staying(node: &EtcdNode<'_>) -> JoiningMember {
    let member = node.member.as_ref();
    let first = |urls: Option<&Vec<String>>| urls.and_then(|urls| urls.first()).cloned();
    JoiningMember {
        host: node.label(),
        name: member.map(|member| member.name.clone()).unwrap_or_default(),
        peer_url: first(member.map(|member| &member.peer_urls)).unwrap_or_default(),
        client_url: first(member.map(|member| &member.client_urls)).unwrap_or_default(),
        learner: false,
    }
}

fn free_name(others: &[JoiningMember]) -> String {
    let taken = |name: &String| others.iter().any(|member| member.name == *name);
    // One more name than there are members: one is free.
    (1..=others.len() + 1)
        .map(|number| format!("etcd{number}"))
        .find(|name| !taken(name))
        .unwrap_or_default()
}

/// The healthy voter that speaks to the cluster: one with its client, rather a follower, and the
/// same one in whatever order the inventory is.
pub(super) fn coordinator(view: &EtcdView<'_>, stays: &[&EtcdNode<'_>]) -> Option<String> {
    let leader = view.authority().and_then(|cluster| cluster.count.leader);
    stays
        .iter()
        .filter(|node| node.counted && node.etcd().is_some())
        .min_by_key(|node| {
            // One that only others hear does not answer with the certificates on its host.
            let client = node
                .etcd()
                .is_some_and(|etcd| etcd.tools.etcdctl.is_some() && etcd.own_view.is_ok());
            let leads = node.member.as_ref().map(|member| member.id) == leader;
            (!client, leads, node.label())
        })
        .map(|node| node.label())
}
