//! Tests that the built-in playbooks load with the real modules, and plan against real decisions.

#[path = "support/layout.rs"]
mod layout;

use rrecover_base::etcd_data::SnapshotFile;
use rrecover_decisions::decision::kube::KubeDecision;
use rrecover_decisions::decision::{
    Action, DeadMember, EtcdDecision, EtcdPlaces, JoiningMember, Restore,
};
use rrecover_playbook::inventory::{Inventory, Sources};
use rrecover_playbook::plan::{Plan, PlanInput, compile, text};
use rrecover_playbook::playbook::{Playbook, load};
use rrecover_recovery::catalog::{Modules, built_in_names, built_in_text, built_in_texts};
use rrecover_state::quorum::Quorum;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;

const INVENTORY: &str = "\
[etcd]
node1 ip=10.0.0.1
node3 ip=10.0.0.3

[broken_etcd]
node2 ip=10.0.0.2

[kube_control_plane]
node1

[kube_node]
worker1
";

fn inventory(text: &str) -> Arc<Inventory> {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("hosts.ini");
    std::fs::write(&path, text).unwrap();
    let inventory = vec![path.display().to_string()];
    // What has to be said and has no default.
    let extra_vars = ["backup=opened", "etcd_programs=etcd"].map(str::to_owned).to_vec();
    Arc::new(Inventory::load(&Sources { inventory, extra_vars, ..Sources::default() }).unwrap())
}

fn built_in(name: &str) -> Playbook {
    load(name, &Modules).unwrap_or_else(|problems| panic!("{problems}"))
}

fn plan(playbook: &Playbook, cluster: Option<Value>) -> Plan {
    plan_for(INVENTORY, playbook, cluster)
}

fn plan_for(hosts: &str, playbook: &Playbook, mut cluster: Option<Value>) -> Plan {
    if let Some(cluster) = &mut cluster {
        cluster.as_object_mut().unwrap().entry("distribution").or_insert(json!("kubespray"));
        cluster["layout"] = layout::usual(inventory(hosts).hosts());
    }
    let input = PlanInput {
        playbooks: std::slice::from_ref(playbook),
        catalog: &Modules,
        inventory: inventory(hosts),
        cluster,
        limit: None,
        tags: Vec::new(),
        skip_tags: Vec::new(),
        start_at_task: None,
        said: serde_json::Map::new(),
        run_id: "01RUN".to_owned(),
        user: None,
    };
    compile(&input).unwrap_or_else(|problems| panic!("{problems}"))
}

fn member(number: u8, learner: bool) -> JoiningMember {
    JoiningMember {
        host: format!("node{number}"),
        name: format!("etcd{number}"),
        peer_url: format!("https://10.0.0.{number}:2380"),
        client_url: format!("https://10.0.0.{number}:2379"),
        learner,
    }
}

/// One of three members is dead, its host answers.
fn repair() -> EtcdDecision {
    EtcdDecision {
        action: Some(Action::Repair),
        quorum: Quorum { voters: 3, needed: 2, healthy: 2, present: true },
        coordinator: Some("node1".to_owned()),
        retire: vec!["node2".to_owned()],
        dead: vec![DeadMember {
            id: "8211f1d0f64f3269".to_owned(),
            name: "etcd2".to_owned(),
            peer_urls: vec!["https://10.0.0.2:2380".to_owned()],
            host: Some("node2".to_owned()),
        }],
        joining: vec![member(2, true)],
        promised: vec![member(1, false), member(3, false), member(2, false)],
        converge: vec!["node1".to_owned(), "node3".to_owned(), "node2".to_owned()],
        ca_host: Some("node1".to_owned()),
        ca_key_copies: serde_json::from_value(serde_json::json!({
            "node2": {"host": "node1", "key": "/etc/ssl/etcd/ssl/ca-key.pem"}
        }))
        .unwrap(),
        programs_from: Some("node1".to_owned()),
        places: [place("node2")].into(),
        ..EtcdDecision::default()
    }
}

/// On one host the data directory is a mount point.
fn place(host: &str) -> (String, EtcdPlaces) {
    let data_dir = "/var/lib/etcd".to_owned();
    (host.to_owned(), EtcdPlaces { data_dir, mount_point: host == "node2", manifest_dir: None })
}

/// Two of three members are lost; the survivor, or the operator's snapshot, is restored.
fn restore(snapshot: Option<SnapshotFile>) -> EtcdDecision {
    // The ways differ in who begins.
    let at_once = snapshot.is_none();
    let begin = if at_once { 1..=3 } else { 3..=3 };
    let initial_cluster: Vec<String> =
        begin.map(|number| format!("etcd{number}=https://10.0.0.{number}:2380")).collect();
    EtcdDecision {
        action: Some(Action::Restore),
        quorum: Quorum { voters: 3, needed: 2, healthy: 1, present: false },
        coordinator: Some("node3".to_owned()),
        survivor: Some("node3".to_owned()),
        retire: vec!["node1".to_owned(), "node2".to_owned()],
        restore: Some(Restore {
            tool_from: None,
            host: "node3".to_owned(),
            name: "etcd3".to_owned(),
            peer_url: "https://10.0.0.3:2380".to_owned(),
            client_url: "https://10.0.0.3:2379".to_owned(),
            data_dir: "/var/lib/etcd".to_owned(),
            source_dir: "/var/lib/etcd".to_owned(),
            token: "rrecover-01RUN".to_owned(),
            snapshot,
            tool: "etcdutl".to_owned(),
            bump_revision: 1_000_000_000,
            revision_before: 4711,
            cluster_id_before: Some("cdf818194e3a8c32".to_owned()),
            needs_free_bytes: 4_294_967_296,
            at_once,
            initial_cluster: initial_cluster.join(","),
            in_place: Vec::new(),
            time: None,
            expected_loss: "nothing that the survivor had".to_owned(),
        }),
        joining: vec![member(1, true), member(2, true)],
        promised: vec![member(3, false), member(1, false), member(2, false)],
        converge: vec!["node3".to_owned(), "node1".to_owned(), "node2".to_owned()],
        ca_host: Some("node3".to_owned()),
        programs_from: Some("node3".to_owned()),
        places: ["node1", "node2", "node3"].map(place).into(),
        ..EtcdDecision::default()
    }
}

fn snapshot() -> SnapshotFile {
    SnapshotFile {
        path: "/backup/etcd.db".to_owned(),
        bytes: 20_000_000,
        sha256: "ab".repeat(32),
        has_digest: true,
        revision: 4000,
        total_keys: 900,
        cluster_version: Some("3.5.0".to_owned()),
        ..SnapshotFile::default()
    }
}

#[test]
fn every_built_in_playbook_loads_and_plans_before_anything_is_observed() {
    let names = built_in_names();
    assert!(names.contains(&"recover-control-plane".to_owned()));
    for name in names {
        let plan = plan(&built_in(&name), None);
        // One of them is nothing but its decision.
        assert!(!plan.plays.is_empty() || name == "check-upgrade", "{name}");
    }
}

/// What a task registers counts more than what plays define, and stays for the whole run: a play that follows, also in
/// a later round, would read it in the place of its own variable.
#[test]
fn nothing_is_registered_under_the_name_of_a_variable() {
    let (_, registered, defined) = all_names();
    let both: Vec<_> = registered.intersection(&defined).collect();
    assert!(both.is_empty(), "{both:?}");
}

/// No plan can tell, and a `rescue` may hide the failure.
#[test]
fn what_is_read_of_another_host_is_registered() {
    let (text, registered, _) = all_names();
    let read = regex::Regex::new(r"hostvars\[[^\]]+\]\.(\w+)\.").unwrap();
    assert!(read.is_match(&text));
    for found in read.captures_iter(&text) {
        assert!(registered.contains(&found[1]), "{}", &found[0]);
    }
}

/// The text of all playbooks, the names that they register, and those that they define.
#[cfg(test)]
fn all_names() -> (String, BTreeSet<String>, BTreeSet<String>) {
    let (mut all, mut registered, mut defined) = (String::new(), BTreeSet::new(), BTreeSet::new());
    for text in built_in_texts() {
        for one in &rrecover_base::yaml::parse("playbook", text).unwrap() {
            names(&one.value(), &mut registered, &mut defined);
        }
        all += text;
    }
    assert!(registered.len() > 50 && defined.len() > 50);
    (all, registered, defined)
}

/// The names that tasks register, and those that `vars` define.
fn names(tree: &Value, registered: &mut BTreeSet<String>, defined: &mut BTreeSet<String>) {
    if let Some(name) = tree["register"].as_str() {
        registered.insert(name.to_owned());
    }
    defined.extend(tree["vars"].as_object().into_iter().flat_map(|vars| vars.keys().cloned()));
    let children: Vec<&Value> = match tree {
        Value::Array(items) => items.iter().collect(),
        Value::Object(map) => map.values().collect(),
        _ => Vec::new(),
    };
    for one in children {
        names(one, registered, defined);
    }
}

#[test]
fn recover_control_plane_is_planned_for_each_way() {
    let playbook = built_in("recover_control_plane.yml");
    assert_eq!(playbook.decisions(), ["recover-control-plane"]);
    let start = EtcdDecision {
        action: Some(Action::Start),
        start: vec!["node1".to_owned(), "node2".to_owned()],
        ..EtcdDecision::default()
    };
    let nothing = EtcdDecision { action: Some(Action::Nothing), ..EtcdDecision::default() };
    let ways = [
        ("nothing", nothing),
        ("start", start),
        ("repair", repair()),
        ("restore_survivor", restore(None)),
        ("restore_snapshot", restore(Some(snapshot()))),
    ];
    for (name, decision) in ways {
        let plan =
            plan(&playbook, Some(json!({ "etcd": decision, "kube": KubeDecision::default() })));
        insta::assert_snapshot!(name, text(&plan));
    }
}

#[test]
fn a_repair_never_restores_and_a_restore_never_removes_members() {
    let playbook = built_in("recover-control-plane");
    let modules = |decision: EtcdDecision| -> Vec<String> {
        let plan =
            plan(&playbook, Some(json!({ "etcd": decision, "kube": KubeDecision::default() })));
        let acting = plan.plays.iter().filter(|play| !play.batches.is_empty());
        acting.flat_map(|play| play.tasks().into_iter().map(|task| task.name.clone())).collect()
    };
    let restores = "Restore the snapshot, then swap it into place".to_owned();
    let removes = "Remove the member and wait until the others are healthy".to_owned();
    let repair = modules(repair());
    assert!(repair.contains(&removes) && !repair.contains(&restores), "{repair:?}");
    let restore = modules(restore(None));
    assert!(!restore.contains(&removes) && restore.contains(&restores), "{restore:?}");
}

#[test]
fn api_servers_of_rke_restart_one_after_the_other() {
    let hosts = "\
[rke]
node1
node2

[rke:vars]
rke_state_file=cluster.rkestate

[controlplane]
node1
node2
";
    let mut kube = KubeDecision::default();
    for host in ["node1", "node2"] {
        kube.renew
            .again
            .insert(host.to_owned(), vec!["/etc/kubernetes/ssl/kube-node.pem".to_owned()]);
    }
    let cluster = json!({ "distribution": "rke1", "etcd": EtcdDecision::default(), "kube": kube });
    let plan = plan_for(hosts, &built_in("recover-certificates"), Some(cluster));
    let restart = plan.plays.iter().find(|play| play.name == "Restart the RKE control planes");
    assert_eq!(restart.unwrap().batches, [["node1"], ["node2"]]);
}

#[test]
fn the_reference_has_every_field_of_a_decision() {
    let text = include_str!("../docs/reference/playbooks.md");
    for (name, fields) in
        [("etcd", json!(EtcdDecision::default())), ("kube", json!(KubeDecision::default()))]
    {
        let (_, table) = text.split_once(&format!("| `cluster.{name}.…`")).unwrap();
        let (table, _) = table.split_once("\n\n").unwrap();
        for field in fields.as_object().unwrap().keys() {
            assert!(table.contains(&format!("`{field}`")), "cluster.{name}.{field}");
        }
    }
}

/// The lab's cri-dockerd has Kubespray's unit, so no story sees that of the packages.
#[test]
fn a_rebuild_starts_the_unit_of_every_runtime() {
    let text = built_in_text("bootstrap-from-backup").unwrap();
    let started = text.lines().find(|line| line.contains("| intersect(units)")).unwrap();
    for unit in ["containerd", "crio", "docker", "cri-docker", "cri-dockerd"] {
        assert!(started.contains(&format!("'{unit}.service'")), "{unit}");
    }
}
