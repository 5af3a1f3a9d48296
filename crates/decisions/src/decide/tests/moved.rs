//! Tests changed host addresses. node1 to node3 are control planes with etcd; worker1 and worker2 are workers.

use super::join::wanting;
use super::lab::{Lab, three};
use super::remove::Case;
use crate::decision::Action;
use crate::decision::kube::Moved;
use crate::verify;
use rrecover_state::goal::Goal;

/// The inventory has every member and control plane in another network.
fn moved(lab: &Lab) -> Case {
    let mut case = wanting(Goal::Move, lab);
    let there = |text: &mut String| *text = text.replace("10.0.0.", "10.9.9.");
    for host in &mut case.wanted.hosts {
        there(&mut host.peer_url);
        there(&mut host.client_url);
    }
    for node in &mut case.wanted.nodes {
        node.address.as_mut().map(there);
        node.api_server.as_mut().map(there);
    }
    case
}

fn addresses(case: &Case) -> Vec<(String, String)> {
    case.decided().kube.unwrap().moved.addresses.into_iter().collect()
}

#[test]
fn who_is_where_the_inventory_says_does_not_move() {
    assert_eq!(wanting(Goal::Move, &three()).decided().action, Action::Nothing);
}

#[test]
fn all_are_told_where_members_and_control_planes_are() {
    let case = moved(&three());
    let decision = case.decided();
    assert_eq!(decision.action, Action::Follow);
    assert_eq!(decision.etcd.promised[0].client_url, "https://10.9.9.1:2379");
    let kube = decision.kube.clone().unwrap();
    assert_eq!(kube.gone, ["10.0.0.1:6443", "10.0.0.2:6443", "10.0.0.3:6443"]);
    assert_eq!((kube.etcd_servers.len(), kube.proxies.len()), (3, 2));
    let Moved { addresses, hosts, one_by_one, left, .. } = kube.moved;
    assert_eq!(addresses["10.0.0.2"], "10.9.9.2");
    assert_eq!((addresses.len(), hosts.len(), left.len()), (3, 5, 0));
    assert_eq!(hosts["node3"], "10.9.9.3");
    assert_eq!(one_by_one.len(), 3);
    // Nothing has changed yet.
    let findings = verify(&decision, &case.status, &case.wanted).findings;
    assert!(findings.contains(&"node1 is not a member".to_owned()), "{findings:?}");
}

#[test]
fn without_quorum_hosts_get_their_old_addresses_back_once() {
    let lost = three().each(&["node1", "node2", "node3"], Lab::stopped);
    let mut case = moved(&lost);
    let decision = case.decided();
    assert_eq!((decision.action, decision.etcd.start.len()), (Action::Start, 3));
    assert_eq!(decision.kube.unwrap().moved.stranded.len(), 5);
    case.wanted.progress.started = decision.etcd.start;
    assert_eq!(case.refused().rule, "I-05");
}

#[test]
fn what_an_earlier_run_has_moved_is_known_by_its_mark() {
    let mut case = moved(&three());
    case.wanted.hosts[0].peer_url = "https://10.0.0.1:2380".to_owned();
    case.wanted.nodes[0].address = Some("10.0.0.1".to_owned());
    assert_eq!(addresses(&case).len(), 2);
    let mark = [("10.7.7.1", "10.0.0.1"), ("10.7.7.2", "10.6.6.6")];
    let mark = mark.map(|(old, new)| (old.to_owned(), new.to_owned()));
    case.status.hosts["node2"].etcd.as_mut().unwrap().marks.moved = mark.clone().into();
    assert_eq!(addresses(&case).len(), 3);
    assert!(addresses(&case).contains(&mark[0]));
}

#[test]
fn a_member_that_was_cut_off_while_it_moved_is_found_by_its_name() {
    let lab = three().etcd("node1", |etcd| {
        let config = etcd.config.as_mut().unwrap();
        config.peer_urls = vec!["https://10.9.9.1:2380".to_owned()];
        config.client_urls = vec!["https://10.9.9.1:2379".to_owned()];
    });
    let mut case = moved(&lab);
    case.status.hosts["node1"].etcd.as_mut().unwrap().own_view = Err("it starts".to_owned());
    let mark = [("10.0.0.9".to_owned(), "10.9.9.1".to_owned())];
    case.status.hosts["node2"].etcd.as_mut().unwrap().marks.moved = mark.into();
    let promised = case.decided().etcd.promised;
    assert!(promised.iter().any(|one| one.host == "node1"), "{promised:?}");
}

#[test]
fn nobody_moves_without_quorum_or_beside_a_member_that_is_not_well_or_to_an_address_in_use() {
    assert_eq!(wanting(Goal::Move, &three().dead("node1").dead("node2")).refused().rule, "I-05");
    assert_eq!(moved(&three().dead("node3")).refused().rule, "I-05");
    let mut case = wanting(Goal::Move, &three());
    case.wanted.hosts[0].peer_url = "https://10.0.0.2:2380".to_owned();
    case.wanted.hosts[1].peer_url = "https://10.0.0.4:2380".to_owned();
    assert_eq!(case.refused().rule, "P16");
}
