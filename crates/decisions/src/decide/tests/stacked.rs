//! Tests stacked etcd: it is evaluated like any other, but members join with their control planes, and the
//! configuration of a running static pod is never changed.

use super::join::{joining, wanting};
use super::lab::{Lab, lab, peer, three};
use super::{cases, decision};
use crate::decision::Action;
use rrecover_state::goal::Goal;
use rrecover_state::kube::status::Certificate;
use rrecover_state::status::{EtcdHost, Member, PeerList, Salvage, StoredMember};
use rrecover_state::url::host_of;
use serde_json::json;

cases! {
    whole: three().stacked() => "Ok: nothing = node1,node2,node3";
    one_is_stopped: three().stopped("node2").stacked() => "DegradedQuorumKept: start node2";
    one_is_off: three().dead("node3").declared("node3").stacked()
        => "DegradedQuorumKept: repair -etcd3 = node1,node2";
    two_are_off: three().each(&["node2", "node3"], |lab, name| lab.dead(name).declared(name)).stacked()
        => "QuorumLostSurvivor: restore on node1() = node1 ?2";
    one_was_added_and_never_ran: lab(1).unstarted("node2").stacked()
        => "QuorumLostSurvivor: restore on node1() = node1,node2 ?1";
}

#[test]
fn settings_of_pods_are_left_alone() {
    let etcd = decision(&three().dead("node3").moved("node3").stacked()).etcd;
    assert!(etcd.stacked && etcd.converge.is_empty() && etcd.forget_certificates_of.is_empty());
    let etcd = decision(&three().dead("node3").moved("node3")).etcd;
    assert!(!etcd.stacked && etcd.converge.len() == 2 && etcd.forget_certificates_of == ["node3"]);
}

#[test]
fn a_member_that_was_removed_before_the_snapshot_does_not_block_its_restore() {
    let left = lab(1).wiped("node1").snapshot(1000).stacked().etcd("node1", |etcd| {
        etcd.config.as_mut().unwrap().initial_cluster.push(("etcd9".to_owned(), peer(9)));
    });
    let mut case = wanting(Goal::RollBack, &left);
    assert_eq!(case.refused().rule, "I-02", "nothing says that etcd9 has left");
    case.wanted.snapshot.as_mut().unwrap().peer_urls = vec![peer(1)];
    assert_eq!(case.decided().action, Action::Restore);
    case.wanted.snapshot.as_mut().unwrap().peer_urls = vec![peer(1), peer(9)];
    assert_eq!(case.refused().rule, "I-02");
}

#[test]
fn the_database_or_the_log_shows_that_a_configured_member_was_removed() {
    let voters = |shown: &dyn Fn(&mut EtcdHost)| {
        let lab = lab(1).stopped("node1").stacked().etcd("node1", |etcd| {
            etcd.config.as_mut().unwrap().initial_cluster.push(("etcd9".to_owned(), peer(9)));
            shown(etcd);
        });
        crate::assess(&lab.wanted(), &lab.status()).quorum.voters
    };
    let urls = |ids: &[u64]| ids.iter().copied().map(peer).collect::<Vec<_>>();
    for (ids, expected) in [(&[1][..], 1), (&[1, 9], 2), (&[2], 2)] {
        let nameless = |id: &u64| StoredMember { peer_urls: urls(&[*id]), ..Default::default() };
        let stored = Some(ids.iter().map(nameless).collect());
        assert_eq!(voters(&|etcd| etcd.stored.members.clone_from(&stored)), expected, "{ids:?}");
        let member = |id: &u64| Member { peer_urls: urls(&[*id]), ..Member::default() };
        let logged =
            Salvage { members: Some(ids.iter().map(member).collect()), ..Salvage::default() };
        assert_eq!(
            voters(&|etcd| etcd.stored.salvage = Some(logged.clone().into())),
            expected,
            "{ids:?}"
        );
    }
}

#[test]
fn a_member_comes_with_its_control_plane() {
    let lab = three().reinstalled("node3").declared("node3").stacked();
    let mut case = wanting(Goal::Recover, &lab).fresh("node3");
    let decision = case.decided();
    assert_eq!((decision.action, decision.etcd.dead.len()), (Action::Repair, 1));
    assert!(decision.etcd.joining.is_empty() && decision.etcd.promised.len() == 3);
    assert_eq!(joining(&decision), [("node3", "node1")]);
    // Or not at all.
    case.wanted.limit = Some(vec!["node1".to_owned(), "node2".to_owned()]);
    let decision = case.decided();
    assert!(decision.etcd.promised.iter().all(|member| member.host != "node3"), "{decision:?}");
}

#[test]
fn a_reachable_host_whose_member_was_removed_is_advised_to_join() {
    let lab = three().reinstalled("node3").no_member("node3").stacked();
    let case = wanting(Goal::Recover, &lab).fresh("node3");
    let ways = crate::assess(&case.wanted, &case.status).ways;
    assert_eq!(ways[0].command, rrecover_state::words::PLAY, "{ways:?}");
    assert!(ways.iter().all(|way| !way.what.contains("back online")), "{ways:?}");
}

#[test]
fn a_control_plane_that_lost_its_member_joins_anew() {
    // The first of all: nobody gets programs from it, and nobody is sent to its API server.
    let decision = wanting(Goal::Recover, &three().wiped("node1").stacked()).decided();
    assert_eq!(decision.etcd.retire, ["node1"]);
    assert_eq!(joining(&decision), [("node1", "node2")]);
    let kube = decision.kube.as_ref().unwrap();
    assert!(kube.joining[0].leftovers && kube.control_plane == ["node2", "node3"], "{kube:?}");
    let asked = decision.confirm.iter().any(|text| text.contains("reset node1"));
    assert!(asked, "{:?}", decision.confirm);
    // An API server of an external etcd has other members to ask.
    let decision = wanting(Goal::Recover, &three().wiped("node1")).decided();
    assert!(decision.kube.is_none_or(|kube| kube.joining.is_empty()));
}

#[test]
fn a_control_plane_with_its_own_address_and_the_ca_keeps_its_node() {
    for (ca, has_address, keeps) in
        [("ours", true, true), ("other", true, false), ("ours", false, false)]
    {
        let mut case = wanting(Goal::Recover, &three().wiped("node1").stacked());
        for (host, ca) in [("node1", ca), ("node2", "ours"), ("node3", "ours")] {
            let leaf = json!({"path": "", "common_name": "", "not_before": 0, "not_after": u32::MAX, "written": 0, "has_key": true});
            let leaf: Certificate = serde_json::from_value(leaf).unwrap();
            let ca = Certificate { authority: Some(ca.to_owned()), ..leaf.clone() };
            case.status.hosts[host].etcd.as_mut().unwrap().certificates = vec![leaf, ca];
        }
        // The inventory has only the address for SSH.
        let own = std::mem::replace(
            &mut case.wanted.hosts[0].peer_url,
            "https://192.0.2.1:2380".to_owned(),
        );
        let addresses = Vec::from_iter(has_address.then(|| host_of(&own).to_owned()));
        let decision = case.on("node1", |kube| kube.facts.system.addresses = addresses).decided();
        let kube = decision.kube.unwrap();
        assert_eq!(decision.etcd.joining.iter().any(|it| it.peer_url == own), keeps);
        assert_eq!((kube.joining.is_empty(), kube.forget.is_empty()), (keeps, keeps));
    }
}

#[test]
fn two_of_three_are_lost_and_one_run_brings_them_back() {
    let names = ["node2", "node3"];
    let lab = three().each(&names, |lab, name| lab.reinstalled(name).declared(name)).stacked();
    let decision = wanting(Goal::Recover, &lab).fresh("node2").fresh("node3").decided();
    assert_eq!(decision.action, Action::Restore);
    assert_eq!(joining(&decision), [("node2", "node1"), ("node3", "node1")]);
    assert!(decision.etcd.joining.is_empty() && decision.etcd.promised.len() == 3);
}

#[test]
fn members_neither_join_nor_leave_alone() {
    let refusal = wanting(Goal::GrowEtcd, &three().stacked()).refused();
    assert!(refusal.way_out[0].contains("add-control-plane"), "{refusal:?}");
}

/// One that was started without a quorum tells its peers what its settings do not know.
#[test]
fn who_is_a_member_is_not_read_from_a_pods_settings() {
    let alone = |etcd: &mut EtcdHost| {
        let config = etcd.config.as_mut().unwrap();
        config.initial_cluster = vec![("etcd1".to_owned(), config.peer_urls[0].clone())];
    };
    let lost = three().hanging("node1", &[]).each(&["node2", "node3"], Lab::dead);
    let lab = lost.etcd("node1", alone).stacked();
    // By the inventory there were others, which nobody saw.
    assert_eq!(super::outcome(&lab), "Unknown: refuse I-02");
    let lab = lab.each(&["node2", "node3"], Lab::unlisted);
    let lab = lab.fenced(&["etcd2", "etcd3"]);
    assert_eq!(super::outcome(&lab), "QuorumLostRecoverable: refuse I-03");
    let members = three().status().hosts["node2"].own().unwrap().members.clone().unwrap();
    let told = Some(PeerList { cluster_id: 7, members });
    let lab = lab.etcd("node1", |etcd| etcd.peers.list = told);
    assert_eq!(super::outcome(&lab), "QuorumLostSurvivor: restore on node1() = node1 ?1");
    assert_eq!(decision(&lab).etcd.restore.unwrap().cluster_id_before.unwrap(), "7");
}
