//! Tests kubeadm's external etcd: pods on node1 to node3, which are no nodes, and the control planes cp1 and cp2.

use super::lab::{Lab, three};
use super::remove::Case;
use crate::decision::Action;
use crate::testing::kube;
use crate::testing::{bare, whole_api};
use rrecover_diagnosis::verdict::{Diagnosis, Verdict};
use rrecover_state::goal::Goal;
use rrecover_state::kube::ca_key::CaKey;
use rrecover_state::kube::status::{Certificate, KubeHost};
use rrecover_state::paths::Deployment;
use rrecover_state::status::{EtcdHost, HostStatus, Reach};
use rrecover_state::wanted::WantedNode;

const PLANES: [&str; 2] = ["cp1", "cp2"];
const KEY: &str = "/etc/kubernetes/pki/etcd/ca.key";

fn ca() -> Certificate {
    Certificate {
        path: "/etc/kubernetes/pki/etcd/ca.crt".to_owned(),
        common_name: "etcd-ca".to_owned(),
        issued_by: "etcd-ca".to_owned(),
        not_before: 0,
        not_after: 4_000_000_000,
        written: 1_600_000_000,
        has_key: false,
        authority: Some("fingerprint".to_owned()),
    }
}

/// Returns a cluster in which only node1 has the key of etcd's CA, as kubeadm's guide leaves it.
fn pods() -> Lab {
    let lab = three().laid_out(None, Deployment::Kubeadm);
    lab.each(&["node1", "node2", "node3"], |lab, name| {
        lab.etcd(name, |etcd| {
            (etcd.certificates, etcd.has_ca_key) = (vec![ca()], name == "node1");
            etcd.layout.get_or_insert_default().ca_key = Some(KEY.to_owned());
        })
    })
}

fn case(lab: &Lab) -> Case {
    let (mut wanted, mut status) = (lab.wanted(), lab.status());
    for host in status.hosts.values_mut().filter(|host| host.reach == Reach::Reached) {
        let has_data = host.etcd.as_ref().is_some_and(EtcdHost::has_data);
        let mut own = if has_data { KubeHost { node: None, ..kube("", false) } } else { bare() };
        own.proxy_upstreams = None;
        host.kube = Some(Ok(own));
    }
    for (number, name) in (1..).zip(PLANES) {
        wanted.nodes.push(WantedNode {
            host: name.to_owned(),
            node: name.to_owned(),
            api_server: Some(format!("10.0.1.{number}:6443")),
            address: Some(format!("10.0.1.{number}")),
            control_plane: true,
            ..WantedNode::default()
        });
        let mut own = KubeHost { api: Some(Ok(whole_api(&PLANES))), ..kube(name, true) };
        own.manifests["kube-apiserver"].etcd_servers =
            (1..=3).map(|number| format!("https://10.0.0.{number}:2379")).collect();
        let seen = HostStatus { kube: Some(Ok(own)), ..HostStatus::unseen(Reach::Reached) };
        status.hosts.insert(name.to_owned(), seen);
    }
    Case { wanted, status }
}

fn saved_key() -> CaKey {
    let archive = Some("opened/node1.files.tar".to_owned());
    CaKey { archive, ..CaKey::next_to(&ca(), "node1").unwrap() }
}

fn diagnosis(case: &Case) -> Diagnosis {
    crate::decide(&case.wanted, &case.status).map_or_else(|it| it.diagnosis, |it| it.diagnosis)
}

/// Returns all advice of a diagnosis, as text.
fn advice(case: &Case) -> String {
    format!("{:?}", diagnosis(case))
}

#[test]
fn a_pod_on_a_host_of_its_own_joins_as_a_member_and_not_as_a_node() {
    let decision = case(&pods().reinstalled("node3")).decided();
    let etcd = &decision.etcd;
    assert!(!etcd.stacked && etcd.stacked_hosts.is_empty());
    assert_eq!(etcd.pods, ["node1", "node2", "node3"]);
    assert_eq!(etcd.joining.iter().map(|it| &*it.host).collect::<Vec<_>>(), ["node3"]);
    assert_eq!(etcd.standalone.iter().map(|it| &*it.host).collect::<Vec<_>>(), ["node3"]);
    assert!(decision.kube.iter().all(|kube| kube.joining.is_empty()));
    assert_eq!(etcd.ca_host.as_deref(), Some("node1"));
    assert!(etcd.ca_key_copies.is_empty(), "node3 never had the key");
}

#[test]
fn the_backup_signs_for_the_successor_of_the_only_host_with_the_key() {
    let mut case = case(&pods().dead("node1").declared("node1").fresh("node4"));
    case.wanted.saved_keys = vec![saved_key()];
    let decision = case.decided();
    assert_eq!(decision.action, Action::Repair);
    assert_eq!((decision.etcd.ca_host, decision.etcd.ca_key), (None, Some(saved_key())));
    assert_eq!(Vec::from_iter(decision.etcd.ca_key_copies), [("node4".to_owned(), saved_key())]);
}

#[test]
fn a_key_that_only_an_older_backup_has_signs_and_stays_off_the_hosts() {
    let mut case = case(&pods().dead("node1").declared("node1").fresh("node4"));
    case.wanted.saved_keys = vec![CaKey { is_withdrawn: true, ..saved_key() }];
    let etcd = case.decided().etcd;
    assert!(etcd.ca_key.is_some() && etcd.ca_key_copies.is_empty());
}

#[test]
fn the_authorities_name_the_hosts_with_their_keys() {
    let status = case(&pods().etcd("node3", |etcd| etcd.has_ca_key = true)).status;
    let [ca] = &status.authorities()[..] else { panic!("{:?}", status.authorities()) };
    assert_eq!(ca.hosts_with_key, ["node1", "node3"]);
}

#[test]
fn without_any_key_the_advice_is_the_backup() {
    let case = case(&pods().dead("node1").declared("node1").fresh("node4"));
    let decided = format!("{:?}", crate::decide(&case.wanted, &case.status));
    assert!(decided.contains("--identity"), "{decided}");
}

#[test]
fn a_key_on_one_expendable_host_is_a_warning() {
    assert!(advice(&case(&pods())).contains(&format!("only node1 has {KEY}")));
    let mut upgrade = case(&pods());
    upgrade.wanted.goal = Goal::CheckUpgrade;
    assert_eq!(upgrade.decided().action, Action::Nothing);
    let copied = pods().etcd("node2", |etcd| etcd.has_ca_key = true);
    assert!(!advice(&case(&copied)).contains(KEY));
    assert!(!advice(&case(&pods().dead("node2"))).contains(KEY), "node2 may have a copy");
}

#[test]
fn api_servers_and_kubeadm_config_that_lack_a_member_are_named() {
    assert!(!advice(&case(&pods())).contains("sync-etcd-endpoints"));
    let stale = case(&pods())
        .on("cp2", |kube| kube.manifests["kube-apiserver"].etcd_servers.truncate(2))
        .on("cp1", |kube| {
            kube.facts.kubeadm.etcd_endpoints = vec!["https://10.0.0.9:2379".to_owned()];
        });
    let said = advice(&stale);
    assert!(said.contains("`--etcd-servers` on cp2 and `kubeadm-config`"), "{said}");
}

#[test]
fn an_api_server_may_use_any_url_that_a_member_advertises() {
    let mut case = case(&pods());
    let views = case.status.hosts.values_mut().filter_map(|host| host.etcd.as_mut());
    for view in views.filter_map(|etcd| etcd.own_view.as_mut().ok()) {
        for member in view.members.iter_mut().flatten() {
            member.client_urls.insert(0, member.client_urls[0].replace("10.0.0.", "10.0.9."));
        }
    }
    assert!(!advice(&case).contains("sync-etcd-endpoints"), "{}", advice(&case));
}

#[test]
fn etcd_on_hosts_that_the_inventory_lacks_is_unknown_and_not_lost() {
    let mut case = case(&pods());
    let empty = Some(EtcdHost { deployment: Some(Deployment::Kubeadm), ..EtcdHost::default() });
    case.status.hosts.retain(|name, _| PLANES.contains(&&**name));
    case.status.hosts.values_mut().for_each(|host| host.etcd.clone_from(&empty));
    case.wanted.hosts.truncate(2);
    for (member, name) in case.wanted.hosts.iter_mut().zip(PLANES) {
        name.clone_into(&mut member.host);
        member.peer_url = member.peer_url.replace("10.0.0.", "10.0.1.");
        member.client_url = member.client_url.replace("10.0.0.", "10.0.1.");
    }
    assert_eq!(diagnosis(&case).verdict, Verdict::Unknown);
    assert_eq!(case.refused().rule, "I-02");

    // The cluster once had stacked etcd.
    let data = pods().status().hosts["node1"].etcd.clone().unwrap().data;
    case.status.hosts[PLANES[0]].etcd.as_mut().unwrap().data = data;
    assert_eq!(diagnosis(&case).verdict, Verdict::Unknown);
    assert_eq!(case.refused().rule, "I-02");
}

#[test]
fn control_planes_move_after_the_first_member_and_before_the_last() {
    let mut case = case(&pods());
    case.wanted.goal = Goal::Move;
    for host in &mut case.wanted.hosts {
        host.peer_url = host.peer_url.replace("10.0.0.", "10.9.9.");
    }
    let order = case.decided().kube.unwrap().moved.one_by_one;
    assert_eq!(order[1..=PLANES.len()], PLANES, "{order:?}");
    assert_eq!(order.len(), 3 + PLANES.len());
}
