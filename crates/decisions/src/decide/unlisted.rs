//! Keeps etcd from being restored beside a member that runs on a host outside the inventory. The member list that counts
//! may lack it: hosts without data have none, and `force-new-cluster` empties it.

use super::draft::RefusalBuilder;
use indexmap::IndexSet;
use rrecover_diagnosis::chain::confirming;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::quorum_options::has_no_data;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::replica::Replica;
use rrecover_state::status::{ClusterStatus, EtcdHost};
use rrecover_state::url::{host, host_of};
use rrecover_state::wanted::WantedCluster;
use rrecover_state::words::{are, listed};
use std::net::IpAddr;

/// The name in `rr_repair` that confirms a restore beside such a member.
const SECOND_CLUSTER: &str = "second-cluster";

/// Returns the peer URLs that the snapshot or any host lists, and that belong to no host of the inventory. Empty unless
/// a restore may be planned.
pub fn unlisted_members(wanted: &WantedCluster, status: &ClusterStatus) -> Vec<String> {
    let etcds = || status.hosts.values().flat_map(|it| &it.etcd);
    let has_quorum = etcds().flat_map(|it| &it.own_view).any(|it| it.linearizable_read);
    let is_requested = wanted.consent.restore_from.is_some()
        || wanted.snapshot.iter().any(|snapshot| !etcds().any(|it| it.restored_from(snapshot)));
    let is_confirmed = wanted.consent.confirmed_repairs.iter().any(|it| it == SECOND_CLUSTER);
    if is_confirmed || (has_quorum && !is_requested) {
        return Vec::new();
    }
    let is_unlisted = outside_inventory(&EtcdView::new(wanted, status));
    let saved = wanted.snapshot.iter().flat_map(|it| &it.peer_urls);
    let all: IndexSet<&String> = saved.chain(etcds().flat_map(peer_urls)).collect();
    all.into_iter().filter(|url| is_unlisted(url)).cloned().collect()
}

/// Returns a test for a peer URL whose address belongs to no host of the inventory.
fn outside_inventory(view: &EtcdView<'_>) -> impl Fn(&str) -> bool + use<> {
    let etcds = || view.status.hosts.values().flat_map(|it| &it.etcd);
    let placed = view.nodes.iter().filter(|it| it.host.is_some()).flat_map(|it| &it.member);
    let known: Vec<String> = (view.wanted.hosts.iter().map(|it| &it.peer_url))
        .chain(placed.flat_map(|it| &it.peer_urls))
        .chain(etcds().flat_map(|it| &it.config).flat_map(|it| &it.peer_urls))
        .filter_map(|url| host(url))
        .chain(etcds().flat_map(|it| it.marks.moved.keys().cloned()))
        .collect();
    let is_local = |name: &str| {
        name == "localhost"
            || name.parse().is_ok_and(|it: IpAddr| it.is_loopback() || it.is_unspecified())
    };
    move |url| host(url).is_some_and(|it| !known.contains(&it) && !is_local(&it))
}

/// Returns the peer URLs in a host's configuration, and in the member lists of its process and its files.
fn peer_urls(etcd: &EtcdHost) -> impl Iterator<Item = &String> {
    let members = (etcd.own_view.iter().flat_map(|it| &it.members).flatten())
        .chain(etcd.peers.list.iter().flat_map(|it| &it.members))
        .chain(etcd.logged_members().unwrap_or_default());
    (members.flat_map(|it| &it.peer_urls))
        .chain(etcd.stored.members.iter().flatten().flat_map(|it| &it.peer_urls))
        .chain(etcd.config.iter().flat_map(|it| &it.initial_cluster).map(|(_, url)| url))
}

/// Returns the addresses of those that accept connections, as a phrase; `None` if there are none.
fn running(view: &EtcdView<'_>) -> Option<String> {
    let urls = view.status.unlisted_members.iter();
    let hosts: Vec<String> = urls.map(|url| host_of(url).to_owned()).collect();
    (!hosts.is_empty()).then(|| listed(&hosts, "and"))
}

/// Advises adding their hosts to the inventory.
pub(super) fn add_to_inventory(view: &EtcdView<'_>) -> Option<Remedy> {
    let hosts = running(view)?;
    Some(
        format!("add {hosts} to the inventory, then run `rrecover diagnose`: etcd runs there")
            .into(),
    )
}

/// Adds the advice to complete the inventory if `ways` lose data, and the probed hosts have no data and list no member.
/// A survivor outside the inventory would then go unseen, unless a known backup lists it.
pub(super) fn advise_survivor(view: &EtcdView<'_>, ways: &mut Vec<Remedy>) {
    let mut etcds = view.status.hosts.values().flat_map(|it| &it.etcd);
    if let Some(at) = ways.iter().position(|way| !way.loses.is_empty())
        && (has_no_data(view) || !view.nodes.iter().any(EtcdNode::reached))
        && etcds.all(|it| peer_urls(it).next().is_none())
        && view.status.stored.is_none()
        && !view.distribution.conventions().single_host
    {
        let way = "add any other host that ran etcd to the inventory: its data may have survived";
        ways.insert(at, way.into());
    }
}

/// Refuses a restore while such a member accepts connections.
pub(super) fn still_running(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let Some(hosts) = running(view) else { return Ok(()) };
    let reason = format!(
        "etcd runs on {hosts}, outside the inventory, so a restore would start a second cluster"
    );
    let urls = &view.status.unlisted_members;
    let anyway = confirming([SECOND_CLUSTER].into_iter())
        .map(|option| Remedy::from("only if you intend to run a second cluster").by(option));
    Err(RefusalBuilder::new("I-16", reason)
        .seen(
            urls.iter().map(|url| format!("{url} is listed as a member, and accepts connections")),
        )
        .ways(add_to_inventory(view))
        .ways(anyway))
}

/// Refuses to restore the data that `rr_restore_from` names while a voter of its own member list is outside the inventory,
/// and not confirmed to be off. Such voters may form their cluster again, even if they do not run now.
pub(super) fn peers_of_source(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let consent = &view.wanted.consent;
    let mut replicas = Replica::all(view.status);
    // A restore by etcd 3.4 leaves the old members in the database.
    let Some(source) =
        replicas.find(|it| consent.restore_from.as_deref() == Some(it.host) && it.ids().len() == 1)
    else {
        return Ok(());
    };
    let listed_now = source.view().and_then(|it| it.members.as_deref());
    let members = listed_now.or(source.etcd.logged_members()).unwrap_or_default().iter();
    let stored = source.etcd.stored.members.iter().flatten();
    let all = members.map(|it| (it.id, &it.name, &it.peer_urls));
    let all = all.chain(stored.map(|it| (it.id, &it.name, &it.peer_urls)));
    let (voters, is_unlisted) = (source.members(false), outside_inventory(view));
    let unknown: IndexSet<String> = all
        .filter(|(id, _, urls)| voters.contains(id) && urls.iter().all(|url| is_unlisted(url)))
        .filter(|(id, name, _)| {
            !name.is_empty()
                && !consent.fenced.iter().any(|it| it == *name || *it == format!("{id:x}"))
        })
        .map(|(_, name, _)| name.clone())
        .collect();
    if unknown.is_empty() {
        return Ok(());
    }
    let unknown = Vec::from_iter(unknown);
    let (list, are) = (listed(&unknown, "and"), are(unknown.len(), "is", "are"));
    let fenced = [&consent.fenced[..], &unknown].concat().join(",");
    let fence = format!("only if {list} {are} permanently gone, or certain to stay powered off");
    let reason = format!("the data on {} lists {list}, which the inventory lacks", source.host);
    Err(RefusalBuilder::new("I-02", reason)
        .remedy(format!("add {list} to the inventory, then run `rrecover diagnose`"))
        .remedy(Remedy::from(fence).by(format!("-e rr_fence_confirmed={fenced}"))))
}
