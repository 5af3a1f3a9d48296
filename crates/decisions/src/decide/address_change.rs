//! Plans to update the cluster after the IP addresses of its hosts have changed.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::{endpoints, names, peer_urls};
use crate::decision::kube::{ApiServer, KubeDecision, Moved};
use crate::decision::{Action, JoiningMember};
use indexmap::{IndexMap, IndexSet};
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView, names as names_of, seen};
use rrecover_diagnosis::kube_view::KubeView;
use rrecover_diagnosis::kube_view::endpoint::Client;
use rrecover_state::status::{HostStatus, Reach};
use rrecover_state::url::{host_of, is_local};
use rrecover_state::{ca_keys, url};
use std::net::IpAddr;

/// Plans the address change. Members restart one at a time at their new addresses, which requires quorum.
pub(super) fn decide(view: &EtcdView<'_>) -> Result<DecisionBuilder, RefusalBuilder> {
    if !view.quorum.present
        && let Some(draft) = bring_back(view)
    {
        return Ok(draft);
    }
    let mut draft = peer_urls::decide(view)?;
    let addresses = addresses(view);
    if addresses.is_empty() {
        return Ok(DecisionBuilder::new(Action::Nothing));
    }
    possible(view, &addresses)?;
    let kube_view = KubeView::new(view.wanted, view.status);
    let is_used = |client: &Client<'_>| {
        is_local(client.server) || addresses.contains_key(host_of(client.server))
    };
    if kube_view.clients().iter().any(is_used) {
        super::unseen_nodes::refuse_unlisted(
            &kube_view,
            "would keep the old addresses of the API servers",
        )?;
    }
    draft.action = Action::Follow;
    draft.etcd.readdress.clear();
    draft.confirm.push(
        "etcd and the control plane restart on each host that moves, one host after the other"
            .into(),
    );
    if !view.wanted.nodes.is_empty() {
        draft.confirm.push(
            "ConfigMaps and workloads in all namespaces that name an old address as their API server get the new one, which restarts their pods"
                .into(),
        );
    }
    let voters: Vec<&EtcdNode<'_>> = view.voters().collect();
    draft.etcd.coordinator = names::coordinator(view, &voters);
    for member in &mut draft.etcd.promised {
        if let Some(wanted) = view.wanted.hosts.iter().find(|host| host.host == member.host) {
            member.client_url.clone_from(&wanted.client_url);
        }
    }
    let hosts = hosts(view);
    let left = view.status.hosts.iter().filter(|(_, host)| host.reach != Reach::Reached);
    let left: Vec<String> = left.map(|(host, _)| host.clone()).collect();
    if !left.is_empty() {
        draft.warn(format!(
            "{} can't be reached, and will still use the old addresses: restore SSH access, then run again",
            left.join(", ")
        ));
    }
    let one_by_one = one_by_one(view, &hosts);
    let ca_keys = ca_keys::one_of_each(ca_keys::all(view.wanted, view.status));
    let moved = Moved { addresses, hosts, one_by_one, left, ca_keys, ..Moved::default() };
    draft.kube = Some(kubernetes(view, moved, &draft.etcd.promised));
    endpoints::unseen_balancers(view, &mut draft);
    Ok(draft)
}

/// Refuses if two hosts would share an address, or if members would restart while another is unhealthy.
fn possible(
    view: &EtcdView<'_>,
    addresses: &IndexMap<String, String>,
) -> Result<(), RefusalBuilder> {
    if let Some((old, new)) = addresses.iter().find(|(_, new)| addresses.contains_key(*new)) {
        let reason = format!("{new}, which replaces {old}, is still another host's address");
        return Err(RefusalBuilder::new("P16", reason)
            .remedy("move the hosts to unused temporary addresses first, then to the final ones"));
    }
    let unwell: Vec<&EtcdNode<'_>> = view.voters().filter(|one| !one.healthy()).collect();
    // After an interrupted run, a member may be unhealthy only because it was just restarted.
    if unwell.is_empty() || *addresses != outdated(view) {
        return Ok(());
    }
    let reason = format!("{} must be healthy before other members restart", names_of(&unwell));
    Err(RefusalBuilder::new("I-05", reason)
        .seen(seen(&unwell))
        .remedy("repair etcd first: `rrecover play recover-control-plane`"))
}

/// Plans to point the clients of the API servers and of etcd at the new addresses.
fn kubernetes(view: &EtcdView<'_>, moved: Moved, members: &[JoiningMember]) -> KubeDecision {
    let nodes = &view.wanted.nodes;
    let planes = nodes.iter().filter(|node| node.control_plane && !node.declared_broken);
    let api_servers: Vec<ApiServer> = planes.clone().filter_map(endpoints::api_server).collect();
    let was = |(old, new): (&String, &String)| {
        let at = |one: &&ApiServer| url::host(&one.address).as_ref() == Some(new);
        api_servers.iter().find(at).map(|one| one.address.replacen(new, old, 1))
    };
    let is_there = |host: &String| moved.hosts.contains_key(host);
    let control_plane: Vec<String> =
        planes.map(|node| node.host.clone()).filter(is_there).collect();
    let ready = KubeView::new(view.wanted, view.status).ready_apis().next().map(str::to_owned);
    KubeDecision {
        // API servers are briefly not ready after their host's old IP address is removed, so fall back to any.
        coordinator: ready.or_else(|| control_plane.first().cloned()),
        control_plane,
        proxies: endpoints::senders(view).cloned().collect(),
        etcd_servers: endpoints::etcd_servers(view, nodes.iter(), members),
        gone: moved.addresses.iter().filter_map(was).collect(),
        api_servers,
        moved,
        ..KubeDecision::default()
    }
}

/// Plans to give the hosts their old IP addresses until all have moved. This restores quorum, as members know their
/// peers only by the old addresses. Returns `None` if the run already tried this, or if no address has changed.
fn bring_back(view: &EtcdView<'_>) -> Option<DecisionBuilder> {
    let addresses = addresses(view);
    let mut draft = DecisionBuilder::new(Action::Start);
    let members = view.members().filter(|node| node.reached()).filter_map(|node| node.host);
    draft.etcd.start = members.map(str::to_owned).collect();
    if outdated(view).is_empty()
        || draft.etcd.start.iter().any(|host| view.wanted.progress.started.contains(host))
    {
        return None;
    }
    draft.warn("the old addresses are gone, so etcd has no quorum: adding them back until all hosts have moved");
    let hosts = hosts(view);
    let planes = view.wanted.nodes.iter().filter(|node| node.control_plane);
    draft.kube = Some(KubeDecision {
        control_plane: planes
            .map(|node| node.host.clone())
            .filter(|host| hosts.contains_key(host))
            .collect(),
        moved: Moved { addresses, stranded: hosts.into_keys().collect(), ..Moved::default() },
        ..KubeDecision::default()
    });
    Some(draft)
}

/// Maps each old address that the cluster still uses to the host's new address in the inventory.
fn outdated(view: &EtcdView<'_>) -> IndexMap<String, String> {
    let kube_view = KubeView::new(view.wanted, view.status);
    let mut known: Vec<(String, String)> = Vec::new();
    for node in view.members() {
        let Some(now) = node.wanted.and_then(|wanted| url::host(&wanted.peer_url)) else {
            continue;
        };
        let listed =
            node.member.iter().flat_map(|one| one.peer_urls.iter().chain(&one.client_urls));
        let config = node.status.and_then(HostStatus::config);
        let written =
            config.into_iter().flat_map(|one| one.peer_urls.iter().chain(&one.client_urls));
        let hosts = listed.chain(written).filter_map(|url| url::host(url));
        known.extend(hosts.map(|host| (host, now.clone())));
    }
    for wanted in &view.wanted.nodes {
        let node = kube_view.node(&kube_view.name(wanted));
        for old in node.into_iter().flat_map(|node| &node.addresses) {
            known.extend(own_addresses(view, &wanted.host).map(|new| (old.clone(), new)));
        }
    }
    known.into_iter().filter(|(old, new)| is_move(old, new)).collect()
}

/// Returns whether `old` and `new` are different IP addresses (not DNS names) of one family, and `old` is not loopback.
fn is_move(old: &str, new: &str) -> bool {
    let (Ok(old), Ok(new)) = (old.parse::<IpAddr>(), new.parse::<IpAddr>()) else { return false };
    old != new && old.is_ipv4() == new.is_ipv4() && !old.is_loopback()
}

/// Returns the address changes from `outdated`, plus those that an earlier run recorded. A host that has already moved
/// no longer shows its old address, but files on other hosts still contain it.
fn addresses(view: &EtcdView<'_>) -> IndexMap<String, String> {
    let mut addresses = outdated(view);
    let all: IndexSet<String> =
        view.status.hosts.keys().flat_map(|host| own_addresses(view, host)).collect();
    for etcd in view.status.hosts.values().filter_map(|host| host.etcd.as_ref()) {
        let moved =
            etcd.marks.moved.iter().filter(|(old, new)| all.contains(*new) && !all.contains(*old));
        addresses.extend(moved.map(|(old, new)| (old.clone(), new.clone())));
    }
    addresses
}

fn own_addresses<'a>(view: &EtcdView<'a>, host: &str) -> impl Iterator<Item = String> + use<'a> {
    let node = view.wanted.nodes.iter().find(|node| node.host == host);
    let member = view.wanted.hosts.iter().find(|member| member.host == host);
    let ips = node.map(|node| node.node_ips.clone()).filter(|ips| !ips.is_empty());
    let one =
        || node.and_then(|node| node.address.clone()).or_else(|| url::host(&member?.peer_url));
    ips.unwrap_or_else(|| one().into_iter().collect()).into_iter()
}

/// Returns the reachable members and nodes, each with its address from the inventory.
fn hosts(view: &EtcdView<'_>) -> IndexMap<String, String> {
    let reached = view.status.hosts.iter().filter(|(_, host)| host.reach == Reach::Reached);
    let hosts =
        reached.filter_map(|(host, _)| Some((host.clone(), own_addresses(view, host).next()?)));
    hosts.collect()
}

/// Orders the etcd and control plane hosts for restarting. An unhealthy host comes first, as an earlier run was
/// interrupted there; the leader comes last, so that there is only one election.
///
/// An API server gets all new addresses of etcd at once. So the control planes without a member follow the first
/// member: from then on, one answers at an old address and one at a new one.
fn one_by_one(view: &EtcdView<'_>, hosts: &IndexMap<String, String>) -> Vec<String> {
    let leader = view.authority().and_then(|cluster| cluster.count.leader);
    let member = |host: &String| view.members().find(|node| node.host == Some(host.as_str()));
    let is_plane = |host: &String| {
        view.wanted.nodes.iter().any(|node| node.host == *host && node.control_plane)
    };
    let (mut members, others): (Vec<String>, Vec<String>) =
        hosts.keys().cloned().partition(|host| member(host).is_some());
    members.sort_by_key(|host| {
        let member = member(host);
        let leads = member.and_then(|node| node.member.as_ref()).map(|one| one.id) == leader;
        (member.is_some_and(EtcdNode::healthy), leads)
    });
    let rest = members.split_off(members.len().min(1));
    members.into_iter().chain(others.into_iter().filter(is_plane)).chain(rest).collect()
}
