//! Refuses to act when two groups of etcd members each have quorum: the operator must choose which data to keep.

use super::draft::RefusalBuilder;
use indexmap::IndexSet;
use rrecover_diagnosis::chain::{confirming, repairs};
use rrecover_diagnosis::etcd_view::{Cluster, EtcdView};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::repair::RepairAction;
use rrecover_state::words::{PLAY, listed};

/// Refuses if two quorums have different cluster IDs.
pub(super) fn split_brain(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    if !view.split_brain() {
        return Ok(());
    }
    let refusal = RefusalBuilder::new(
        "I-03",
        "two etcd clusters have quorum at the same time, and you must choose which cluster to keep",
    );
    // The first advice is to stop the cluster that is marked broken, or else least likely to be the right one.
    let mut clusters: Vec<_> =
        view.clusters.iter().rev().filter(|it| it.count.quorum.present).collect();
    let is_marked =
        |host: &&String| view.wanted.hosts.iter().any(|it| it.host == **host && it.declared_broken);
    clusters.sort_by_key(|cluster| !view.hosts_in(cluster).iter().any(is_marked));
    Err(clusters.into_iter().fold(refusal, |refusal, cluster| {
        let (seen, stop) = one_of_two(view, cluster);
        refusal.seen([seen]).remedy(stop)
    }))
}

/// Refuses every plan but the reset of a host that has become a second cluster, which is a repair.
pub(super) fn second_cluster(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let Some(host) = view.status.hosts.keys().find(|it| view.status.is_second_cluster(it)) else {
        return Ok(());
    };
    let reset = repairs(view).into_iter().find(|it| matches!(it.fix, RepairAction::Reset { .. }));
    let way = reset.and_then(|it| {
        Some(Remedy::from(it.to_string()).by(format!("{PLAY} {}", confirming(it.names())?)))
    });
    let way =
        way.unwrap_or_else(|| format!("run `kubeadm reset` on {host}, then try again").into());
    Err(RefusalBuilder::new("I-03", format!("{host} has become another cluster")).remedy(way))
}

/// Refuses if two quorums share one cluster ID, unless the operator has named the data to keep.
pub(super) fn rival_leaders(view: &EtcdView<'_>) -> Result<(), RefusalBuilder> {
    let leaders: Vec<String> = view.rival_leaders().into_iter().map(Into::into).collect();
    if leaders.is_empty() || view.wanted.consent.restore_from.is_some() {
        return Ok(());
    }
    let way = |host: &String| {
        Remedy::from(format!("to keep the data of {host}"))
            .by(format!("{PLAY} -e rr_restore_from={host}"))
            .losing("writes that only the other quorum has, if any")
    };
    let reason = format!(
        "{} each lead a quorum of their own, and you must choose whose data to keep",
        listed(&leaders, "and")
    );
    Err(RefusalBuilder::new("I-03", reason).ways(leaders.iter().map(way)))
}

/// Describes one of the two clusters, and how to stop it. If any of its hosts is unreachable over SSH, the text uses
/// member names instead of host names and includes no command.
fn one_of_two(view: &EtcdView<'_>, cluster: &Cluster<'_>) -> (String, Remedy) {
    let (id, hosts) = (cluster.id, view.hosts_in(cluster));
    let answers = cluster.members.iter().filter(|member| cluster.views.contains_key(&member.id));
    let members: Vec<String> = answers.map(|member| member.name.clone()).collect();
    let all_reached = hosts.len() == cluster.views.len();
    // A server's member stops with it.
    let unit = |host: &&String| {
        let (status, has_pod) = (view.status.hosts.get(*host)?, view.roles.has_pod(host));
        let of_member = || Some(&status.etcd.as_ref()?.layout.as_ref()?.unit);
        let unit = status.server().map(|it| &it.unit).or_else(of_member);
        (!has_pod).then(|| unit.map_or("etcd", String::as_str))
    };
    let units = hosts.iter().map(unit).collect::<Option<IndexSet<_>>>();
    let unit = units.filter(|it| all_reached && it.len() == 1).and_then(|mut it| it.pop());
    let names = if all_reached { hosts.into_iter().cloned().collect() } else { members };
    let on = listed(&names, "and");
    let revision = cluster.views.values().map(|view| view.revision).max().unwrap_or(0);
    let stop = if let Some(unit) = unit {
        let what = format!(
            "if {id:x} is the wrong cluster, stop it; a recovery then has {on} join the other"
        );
        Remedy::from(what)
            .by(format!("rrecover exec -b {} -- systemctl disable --now {unit}", names.join(",")))
    } else {
        format!("if {id:x} is the wrong cluster, stop and disable etcd on {on}, then retry").into()
    };
    let seen = format!("cluster {id:x} has quorum, at revision {revision}: {on}");
    (seen, stop.losing("the writes made to that cluster"))
}
