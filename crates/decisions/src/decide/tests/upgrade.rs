//! Tests that the upgrade check reports every blocker and changes nothing.

use super::join::wanting;
use super::lab::{Lab, three};
use super::remove::Case;
use crate::decision::Action;
use rrecover_state::goal::Goal;
use rrecover_state::status::{SeenBackup, StoredMember};

fn in_the_way(lab: &Lab) -> String {
    wanting(Goal::CheckUpgrade, lab).refused().way_out.join("\n")
}

#[test]
fn a_cluster_that_is_well_is_told_how_to_get_back() {
    let decision = wanting(Goal::CheckUpgrade, &three()).decided();
    assert_eq!(decision.action, Action::Nothing);
    let ([backup], [ready]) = (&*decision.warnings, &*decision.afterwards) else {
        panic!("{decision:?}")
    };
    assert!(backup.contains("no backup was checked") && ready.contains("ready for an upgrade"));
}

#[test]
fn what_has_to_be_done_first_is_named() {
    let zombie = StoredMember { id: 0x77, name: "etcd9".into(), ..StoredMember::default() };
    let zombie = three().etcd("node2", |etcd| etcd.stored.members = Some(vec![zombie]));
    assert!(
        in_the_way(&zombie).contains("etcd9 (77), which was removed"),
        "{}",
        in_the_way(&zombie)
    );
    let mut older = wanting(Goal::CheckUpgrade, &three());
    let etcd = older.status.hosts["node2"].etcd.as_mut().unwrap();
    etcd.own_view.as_mut().unwrap().version = "3.4.1".to_owned();
    let older = older.refused().way_out.join("\n");
    assert!(older.contains("update etcd on node2 to"), "{older}");
    assert!(in_the_way(&three().dead("node3")).contains("node3"));
    assert!(in_the_way(&three().learner("node4")).contains("node4"));
}

/// Three control planes and two workers, with these versions of API servers and kubelets.
fn versions(servers: [&str; 3], worker: &str) -> Case {
    let mut case = wanting(Goal::CheckUpgrade, &three());
    for (host, version) in ["node1", "node2", "node3"].into_iter().zip(servers) {
        let kube = case.kube(host);
        version.clone_into(&mut kube.api_server_version);
        let nodes = kube.api.as_mut().unwrap().as_mut().unwrap().nodes.as_mut().unwrap();
        for node in nodes {
            let version = if node.name == "worker1" { worker } else { servers[0] };
            node.kubelet_version = format!("v{version}");
        }
    }
    case
}

#[test]
fn versions_may_be_as_far_apart_as_the_next_kubernetes_allows() {
    let same = ["1.36.3"; 3];
    for worker in ["1.36.3", "1.34.9"] {
        assert_eq!(versions(same, worker).decided().action, Action::Nothing);
    }
    let way = |case: Case| case.refused().way_out.join("\n");
    let old = way(versions(same, "1.33.2"));
    assert!(
        old.contains(
            "kubelet on worker1 (v1.33.2): Kubernetes 1.37 supports no kubelet older than 1.34"
        ),
        "{old}"
    );
    assert!(way(versions(same, "1.37.0")).contains("kubelet on worker1 (v1.37.0) is newer"));
    assert!(
        way(versions(["1.26.0"; 3], "1.24.0")).contains("1.27 supports no kubelet older than 1.25")
    );
    let half = way(versions(["1.36.3", "1.36.3", "1.35.1"], "1.35.1"));
    assert!(half.contains("upgrade the API server on node3 to 1.36.3"), "{half}");
}

#[test]
fn there_has_to_be_a_way_back() {
    let with = |backup: Result<SeenBackup, String>| {
        let mut case = wanting(Goal::CheckUpgrade, &three());
        case.status.observed_at = "1970-01-03T00:00:00Z".to_owned();
        case.status.backup = Some(backup);
        case
    };
    let backup = |hours: i64, rehearsed| {
        Ok(SeenBackup { id: "B1".to_owned(), taken_at: (48 - hours) * 3600, rehearsed })
    };
    assert_eq!(with(backup(5, true)).decided().warnings.len(), 0);
    let way = |backup| with(backup).refused().way_out.join("\n");
    assert!(way(backup(30, true)).contains("`backup create`: the newest backup is 30 hours old"));
    assert!(way(backup(5, false)).contains("backup B1 was never rehearsed"));
    assert!(way(Err("there is none".to_owned())).contains("there is none"));
}
