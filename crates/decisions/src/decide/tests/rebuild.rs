//! Tests rebuilding after the loss of all control planes (node1 to node3, with etcd); worker1 and worker2 still run.

use super::join::{joining, wanting};
use super::lab::{Lab, lab, peer, three};
use super::remove::Case;
use crate::decision::Action;
use crate::testing::{bare, kube};
use rrecover_state::goal::Goal;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::paths::Deployment;
use rrecover_state::status::{EtcdHost, HostStatus, Reach, Tools, Unit};
use rrecover_state::wanted::{OpenedBackup, OpenedHost};

const PLANES: [&str; 3] = ["node1", "node2", "node3"];

fn backup(hosts: &[&str]) -> OpenedBackup {
    let saved = |host: &&str| OpenedHost {
        host: (*host).to_owned(),
        node: Some((*host).to_owned()),
        address: Some("10.0.0.1".to_owned()),
        files: format!("opened/{host}.files.tar"),
        control_plane: true,
        has_etcd_pod: false,
        etcd_image: None,
    };
    OpenedBackup {
        id: "BACKUP".to_owned(),
        taken_at: "2030-01-01T00:00:00Z".to_owned(),
        cluster_uid: Some("uid".to_owned()),
        hosts: hosts.iter().map(saved).collect(),
        programs: vec!["opened/node2.programs.tar".to_owned()],
        balancer: Some("opened/lb.programs.tar".to_owned()),
        images: vec!["opened/node2.images.tar".to_owned()],
        snapshot: Some("backup.db".to_owned()),
        ca_keys: Vec::new(),
        database: None,
    }
}

fn case(lab: &Lab) -> Case {
    let mut case = wanting(Goal::Bootstrap, &lab.clone().snapshot(1000));
    case.wanted.backup = Some(backup(&PLANES));
    case
}

/// New hosts with nothing on them.
fn lost() -> Case {
    let lab = three().each(&PLANES, Lab::reinstalled);
    PLANES.iter().fold(case(&lab), |case, name| case.fresh(name))
}

impl Case {
    fn with(mut self, name: &str, change: impl FnOnce(&mut HostStatus)) -> Self {
        change(&mut self.status.hosts[name]);
        self
    }
}

#[test]
fn one_host_is_made_from_the_backup_and_then_it_is_a_recovery() {
    let decision = lost().decided();
    assert_eq!(decision.action, Action::Rebuild);
    let [one] = decision.rebuild.as_slice() else { panic!("{:?}", decision.rebuild) };
    assert_eq!((one.host.as_str(), one.files.as_str()), ("node1", "opened/node1.files.tar"));
    assert!(one.node && one.addresses.is_empty() && !one.images.is_empty());
    assert!(decision.confirm[0].contains("must never come back"), "{:?}", decision.confirm);

    let made = lost().with("node1", |host| {
        let mut plane = kube("node1", true);
        plane.api = Some(Err("etcd does not answer".to_owned()));
        host.kube = Some(Ok(plane));
        let etcd = host.etcd.as_mut().unwrap();
        let version = || Some("3.4.30".to_owned());
        etcd.tools = Tools { etcd: version(), etcdctl: version(), ..Tools::default() };
        (etcd.unit, etcd.has_ca_key) = (Unit::Inactive, true);
    });
    // Its settings are the backup's: who they name besides is gone.
    let made = made.with("node1", |host| {
        let config = host.etcd.as_mut().unwrap().config.get_or_insert_default();
        config.initial_cluster = (1..=9).map(|n| (format!("etcd{n}"), peer(n))).collect();
    });
    let decision = made.decided();
    assert_eq!(decision.action, Action::Restore);
    assert_eq!(decision.etcd.restore.as_ref().unwrap().host, "node1");
    assert_eq!(joining(&decision), [("node2", "node1"), ("node3", "node1")]);
    assert_eq!(decision.kube.unwrap().cluster_uid.as_deref(), Some("uid"));
}

#[test]
fn a_load_balancer_is_rebuilt_only_if_its_host_has_none() {
    let rebuilt = |change: fn(&mut KubeHost)| {
        let (mut case, mut found) = (lost(), bare());
        change(&mut found);
        let seen = HostStatus { kube: Some(Ok(found)), ..HostStatus::unseen(Reach::Reached) };
        case.status.hosts.insert("lb".to_owned(), seen);
        case.wanted.balancers.push("lb".to_owned());
        let old = OpenedHost { host: "lb".to_owned(), ..OpenedHost::default() };
        case.wanted.backup.as_mut().unwrap().hosts.push(old);
        case.decided().rebuild.into_iter().find(|one| one.host == "lb")
    };
    let empty = rebuilt(|_| ()).unwrap();
    assert!(empty.balancer && !empty.kubelet && empty.programs == ["opened/lb.programs.tar"]);
    assert_eq!(rebuilt(|it| it.proxy_upstreams = Some(Vec::new())), None);
    assert_eq!(rebuilt(|it| it.facts.endpoint.has_other_balancer = true), None);
    let interrupted = rebuilt(|it| {
        it.proxy_upstreams = Some(Vec::new());
        it.rebuilding = true;
    });
    assert_eq!(interrupted, Some(empty));
}

#[test]
fn a_host_that_was_not_finished_is_made_again() {
    let half = lost().with("node1", |host| {
        let mut plane = kube("node1", true);
        (plane.rebuilding, plane.kubelet) = (true, Unit::Inactive);
        host.kube = Some(Ok(plane));
    });
    assert_eq!(half.decided().rebuild[0].host, "node1");
}

#[test]
fn a_host_that_has_all_of_a_backup_and_lacks_programs_is_not_made_again() {
    let mut case = lost();
    assert_eq!(case.decided().rebuild[0].host, "node1");
    case.wanted.progress.rebuilt.push("node1".to_owned());
    let refusal = case.refused();
    assert!(refusal.reason.contains("node1 was rebuilt from the backup"), "{refusal:?}");
    assert!(refusal.evidence.contains(&"there is no `etcd` binary".to_owned()), "{refusal:?}");
}

#[test]
fn a_backup_without_binaries_is_refused_before_a_host_is_changed() {
    let mut case = lost();
    case.wanted.backup.as_mut().unwrap().programs.clear();
    assert_eq!(case.refused().evidence, ["node1: there is no `etcd` binary"]);
}

#[test]
fn only_a_host_that_the_backup_knows_by_its_name_or_its_nodes_can_be_the_first() {
    let mut case = lost();
    case.wanted.backup = Some(backup(&["node3"]));
    assert_eq!(case.decided().rebuild[0].host, "node3");
    case.wanted.backup = Some(backup(&["old"]));
    let refusal = case.refused();
    assert_eq!(refusal.rule, "P12");
    assert!(refusal.reason.contains("has files of old"), "{}", refusal.reason);
    case.wanted.nodes.iter_mut().find(|node| node.host == "node2").unwrap().node = "old".to_owned();
    assert_eq!(case.decided().rebuild[0].host, "node2");
}

#[test]
fn a_new_address_takes_the_place_of_the_old_one() {
    let mut case = lost();
    case.wanted.nodes.iter_mut().find(|node| node.host == "node1").unwrap().address =
        Some("10.9.9.9".to_owned());
    let addresses = &case.decided().rebuild[0].addresses;
    assert_eq!(addresses.get("10.0.0.1").unwrap(), "10.9.9.9");
}

#[test]
fn a_control_plane_that_lives_or_was_not_seen_is_never_replaced() {
    // With a cluster that lives it is a repair, and the backup is not touched.
    let decision = case(&three()).decided();
    assert_eq!((decision.action, decision.rebuild.len()), (Action::Nothing, 0));
    let one_left = lost().with("node2", |host| host.kube = Some(Ok(kube("node2", true))));
    assert!(one_left.decided().rebuild.iter().all(|one| one.host != "node2"));
    let unseen = lost().with("node3", |host| {
        host.reach = Reach::Unreachable { reason: "timed out".to_owned() };
        (host.etcd, host.kube) = (None, None);
    });
    let refusal = unseen.refused();
    assert_eq!(refusal.rule, "I-02");
    assert!(refusal.reason.starts_with("node3 is unreachable"), "{}", refusal.reason);
}

#[test]
fn data_that_survives_is_newer_than_the_backups() {
    let lab =
        three().each(&["node2", "node3"], Lab::reinstalled).declared("node2").declared("node3");
    let mut case = ["node2", "node3"].into_iter().fold(case(&lab), Case::fresh);
    let decision = case.decided();
    assert_eq!((decision.action, decision.rebuild.len()), (Action::Restore, 0));
    assert!(decision.etcd.restore.unwrap().snapshot.is_none(), "node1 has more");
    let said = decision.confirm.last().unwrap();
    assert!(said.contains("at revision 1000, is kept: the backup's snapshot"), "{said}");
    // One that the operator names is what they want.
    case.wanted.snapshot.as_mut().unwrap().path = "newer.db".to_owned();
    assert!(case.decided().etcd.restore.unwrap().snapshot.is_some());
}

/// The control planes are there, and the backup's snapshot is at 5000.
fn ahead(lab: &Lab) -> Case {
    let mut case = case(lab);
    case.wanted.snapshot.as_mut().unwrap().revision = 5000;
    case
}

#[test]
fn an_etcd_that_runs_with_less_than_the_backup_is_not_taken_for_what_was_saved() {
    let mut empty = ahead(&three());
    let refusal = empty.refused();
    assert_eq!(refusal.rule, "P12");
    assert_eq!(refusal.evidence, ["etcd is at revision 1000, `backup.db` at revision 5000"]);
    // A named snapshot is not left out silently.
    empty.wanted.backup.as_mut().unwrap().snapshot = None;
    assert_eq!(empty.refused().rule, "I-03");
    // Far ahead, but not the cluster that was saved.
    let mut other = case(&three().each(&PLANES, |lab, host| lab.at(host, 5, 9000, 9000)));
    assert_eq!(other.decided().action, Action::Nothing);
    other.wanted.backup.as_mut().unwrap().cluster_uid = Some("another".to_owned());
    assert!(other.refused().reason.contains("is not the cluster in the backup"));
}

#[test]
fn older_data_gives_way_to_the_backup_and_is_never_started() {
    let decision = ahead(&lab(1).stopped_at("node1", 900)).decided();
    assert_eq!(decision.action, Action::Restore);
    assert!(decision.etcd.restore.unwrap().snapshot.is_some());
    let asked = &decision.confirm[0];
    assert!(asked.contains("revision 5000 of `backup.db`"), "{asked}");
    assert!(asked.contains("at revision 900, is older and is kept aside"), "{asked}");

    let newer = ahead(&lab(1).stopped_at("node1", 5001)).decided();
    assert_eq!((newer.action, newer.etcd.start.len()), (Action::Start, 1));
    assert!(newer.warnings.iter().any(|text| text.contains("5001, is kept")), "{newer:?}");
}

#[test]
fn data_that_cannot_be_compared_with_the_backup_is_the_operators_choice() {
    let mut unread = ahead(&lab(1).stopped("node1"));
    let refusal = unread.refused();
    assert_eq!(refusal.rule, "P12");
    assert!(refusal.way_out[0].contains("`-e etcd_snapshot=backup.db`"), "{refusal:?}");
    unread.wanted.backup.as_mut().unwrap().snapshot = None;
    assert!(unread.decided().etcd.restore.unwrap().snapshot.is_some(), "it was named");
}

#[test]
fn a_backup_that_was_restored_is_not_restored_again_by_the_next_run() {
    let reinstalled = |lab: Lab, host: &str| lab.reinstalled(host).declared(host);
    let lab = three().each(&["node2", "node3"], reinstalled).restored_on("node1");
    for named in [false, true] {
        let mut case = ahead(&lab);
        if named {
            case.wanted.backup.as_mut().unwrap().snapshot = None;
        }
        let decision = case.decided();
        assert_eq!(decision.action, Action::Repair);
        let said = decision.confirm.iter().chain(&decision.warnings);
        assert!(said.into_iter().any(|text| text.contains("was already restored on node1")));
    }
}

#[test]
fn nothing_is_made_from_a_backup_without_a_snapshot_or_while_a_member_was_not_seen() {
    let mut without = lost();
    without.wanted.snapshot = None;
    assert!(without.refused().reason.contains("has no etcd snapshot"));
    let mut unseen = lost().with("node3", |host| {
        host.reach = Reach::Unreachable { reason: "timed out".to_owned() };
        (host.etcd, host.kube) = (None, None);
    });
    unseen.wanted.nodes.clear();
    assert_eq!(unseen.refused().rule, "I-02");
}

#[test]
fn etcd_on_hosts_of_its_own_gets_one_of_them_back() {
    let mut case = lost();
    for node in &mut case.wanted.nodes {
        node.control_plane = node.host == "worker1";
    }
    case.status.hosts["worker1"].kube = Some(Ok(bare()));
    case.wanted.backup = Some(backup(&["node2", "worker1"]));
    let hosts: Vec<(String, bool)> =
        case.decided().rebuild.into_iter().map(|one| (one.host, one.node)).collect();
    assert_eq!(hosts, [("worker1".to_owned(), true), ("node2".to_owned(), false)]);
}

#[test]
fn on_openshift_3_each_new_host_that_the_backup_has_becomes_what_it_was() {
    let mut case = lost();
    (case.wanted.nodes, case.wanted.others) = (Vec::new(), case.wanted.nodes.clone());
    case.wanted.distribution = Some(rrecover_state::distribution::Distribution::Okd3);
    case.wanted.backup = Some(backup(&["node1", "node3", "worker1"]));
    let made = |case: &Case| -> Vec<String> {
        case.decided().rebuild.into_iter().map(|one| one.host).collect()
    };
    assert_eq!(made(&case), ["node1", "node3"], "workers live, and the backup has no node2");
    // A run was cut off on it after it had its certificates.
    let half = case.with("node1", |host| {
        host.kube = Some(Ok(KubeHost { rebuilding: true, ..kube("node1", true) }));
    });
    assert_eq!(made(&half), ["node1", "node3"]);
}

#[test]
fn a_server_that_runs_etcd_itself_comes_from_the_backup() {
    let mut case = lost();
    for host in case.status.hosts.values_mut() {
        let bare = EtcdHost { deployment: Some(Deployment::Embedded), ..EtcdHost::default() };
        host.etcd = Some(bare);
    }
    assert_eq!(case.decided().action, Action::Rebuild);
    case.wanted.backup.as_mut().unwrap().programs.clear();
    assert!(case.refused().way_out[0].contains("`programs`"));
}

#[test]
fn a_node_gets_no_archive_of_a_standalone_kubelet() {
    let mut case = lost();
    let backup = case.wanted.backup.as_mut().unwrap();
    (backup.hosts[2].control_plane, backup.hosts[2].has_etcd_pod) = (false, true);
    backup.programs.push("opened/node3.programs.tar".to_owned());
    assert_eq!(case.decided().rebuild[0].programs, ["opened/node2.programs.tar"]);
}

#[test]
fn the_backup_says_whether_etcd_on_empty_hosts_is_stacked() {
    for stacked in [false, true] {
        let mut case = lost();
        case.status
            .hosts
            .values_mut()
            .flat_map(|host| &mut host.etcd)
            .for_each(|etcd| etcd.deployment = None);
        let saved = case.wanted.backup.iter_mut().flat_map(|backup| &mut backup.hosts);
        saved.for_each(|host| host.has_etcd_pod = stacked);
        assert_eq!(case.decided().etcd.stacked, stacked);
    }
}
