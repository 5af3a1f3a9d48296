//! Plans to correct peer URLs. A peer URL is wrong if `force-new-cluster` set it to `localhost` or the host has moved.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::names::coordinator;
use super::{names, refuse};
use crate::decision::{Action, ReaddressedMember};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_state::status::{Member, Reach};
use rrecover_state::url::same_url;

pub(super) fn decide(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    if !view.quorum.present {
        return Err(RefusalBuilder::new("I-05", "etcd has no quorum, so peer URLs can't change")
            .remedy("get quorum back first: `rrecover play recover-control-plane`"));
    }
    let mut draft = DecisionBuilder::new(Action::Nothing);
    let voters: Vec<&EtcdNode<'_>> = view.voters().collect();
    for node in &voters {
        let mut member = names::staying(node);
        let wanted = node.wanted.map_or("", |wanted| wanted.peer_url.as_str());
        let listed = node.member.iter().flat_map(|member| &member.peer_urls);
        if !wanted.is_empty() && !listed.clone().any(|url| same_url(url, wanted)) {
            draft.etcd.readdress.push(ReaddressedMember {
                id: node.member.as_ref().map_or_default(Member::hex_id),
                host: member.host.clone(),
                from: listed.cloned().collect(),
                peer_url: wanted.to_owned(),
            });
            wanted.clone_into(&mut member.peer_url);
        }
        draft.etcd.promised.push(member);
    }
    if draft.etcd.readdress.is_empty() {
        return Ok(draft);
    }
    draft.action = Action::Follow;
    draft.etcd.coordinator = coordinator(view, &voters);
    if draft.etcd.coordinator.is_none() {
        return Err(refuse::no_coordinator(view, &voters));
    }
    let reached = |host: &String| {
        view.status.hosts.get(host).is_some_and(|seen| seen.reach == Reach::Reached)
    };
    let hosts = draft.etcd.promised.iter().map(|one| one.host.clone());
    // kubeadm writes the member list into a pod's manifest only once.
    draft.etcd.converge = hosts.filter(|host| !view.roles.has_pod(host) && reached(host)).collect();
    Ok(draft)
}
