//! The built-in playbook loads, and every template in it renders strictly, whatever was decided.

#[path = "support/layout.rs"]
mod layout;

use rrecover_base::etcd_data::SnapshotFile;
use rrecover_decisions::decision::kube::{ApiServer, JoiningNode, KubeDecision};
use rrecover_decisions::decision::{Action, DeadMember, EtcdDecision, JoiningMember, Restore};
use rrecover_playbook::modules::Args;
use rrecover_playbook::playbook::{Play, Playbook, Step, Task, load};
use rrecover_playbook::template::Scope;
use rrecover_recovery::catalog::Modules;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;

const HOSTS: [&str; 4] = ["node1", "node2", "node3", "node4"];

fn playbook() -> Playbook {
    load("recover-control-plane", &Modules).unwrap_or_else(|problems| panic!("{problems}"))
}

fn member(number: u8) -> JoiningMember {
    JoiningMember {
        host: format!("node{number}"),
        name: format!("etcd{number}"),
        peer_url: format!("https://10.0.0.{number}:2380"),
        client_url: format!("https://10.0.0.{number}:2379"),
        learner: true,
    }
}

fn decision(action: Action) -> EtcdDecision {
    EtcdDecision {
        action: Some(action),
        coordinator: Some("node2".into()),
        survivor: Some("node2".into()),
        ca_host: Some("node2".into()),
        programs_from: Some("node2".into()),
        promised: vec![member(2), member(3)],
        converge: vec!["node2".into(), "node3".into()],
        joining: vec![member(3)],
        ..EtcdDecision::default()
    }
}

fn repair() -> EtcdDecision {
    let dead = |id: &str, name: &str| DeadMember {
        id: id.into(),
        name: name.into(),
        peer_urls: vec!["https://10.0.0.1:2380".into()],
        host: None,
    };
    EtcdDecision {
        retire: vec!["node1".into()],
        dead: vec![dead("ab", "etcd1"), dead("cd", "")],
        forget_certificates_of: vec!["node9".into()],
        ..decision(Action::Repair)
    }
}

fn restore(snapshot: Option<SnapshotFile>) -> EtcdDecision {
    let restore = Restore {
        host: "node2".into(),
        name: "etcd2".into(),
        peer_url: "https://10.0.0.2:2380".into(),
        client_url: "https://10.0.0.2:2379".into(),
        data_dir: "/var/lib/etcd".into(),
        token: "k8s_etcd-rr-01RUN".into(),
        snapshot,
        tool: "etcdutl".into(),
        bump_revision: 1_000_000_000,
        revision_before: 42,
        cluster_id_before: None,
        needs_free_bytes: 5,
        ..Restore::default()
    };
    EtcdDecision {
        restore: Some(restore),
        retire: vec!["node1".into()],
        ..decision(Action::Restore)
    }
}

fn scope(etcd: &EtcdDecision, host: &str) -> Scope {
    // What tasks register.
    let results = json!({
        "saved": {"may_lack_writes": false},
        "member": {"found": false, "started": false},
        "added": {"initial_cluster": "etcd2=https://10.0.0.2:2380,etcd3=https://10.0.0.3:2380"},
        "user": {"rc": 1},
        "static_pods": {"files": []},
        "read": {"results": []},
        "api_proxy": {"found": true},
        "service": {"changed": true},
        "extras": {"files": [], "sysctls": {}, "timers": [], "left_out": []},
    });
    let etcd = serde_json::to_value(etcd).unwrap();
    Scope::default()
        .with(
            "cluster",
            json!({"distribution": "kubespray", "etcd": etcd, "kube": KubeDecision::default(), "layout": layout::usual(HOSTS)}),
        )
        .with("inventory_hostname", host)
        .with("run_id", "01RUN")
        .extend_data(results.as_object().unwrap().clone())
}

fn hosts(play: &Play, etcd: &EtcdDecision) -> Vec<String> {
    let scope = scope(etcd, "localhost").extend(play.vars.clone());
    let value = scope.render_value(&play.hosts.value).unwrap();
    let list = value.as_array().unwrap_or_else(|| panic!("{value} is no list"));
    list.iter().map(|host| host.as_str().unwrap().to_owned()).collect()
}

/// Who calls which module with which arguments.
type Call = (String, String, Map<String, Value>);

/// The tasks of a run in which nothing fails.
fn tried(steps: &[Step]) -> Vec<&Task> {
    let tasks = steps.iter().flat_map(|step| match step {
        Step::Task(task) => vec![task.as_ref()],
        Step::Block(block) => [tried(&block.body), tried(&block.always)].concat(),
        Step::Role(role) => tried(&role.steps),
    });
    tasks.collect()
}

/// Renders the tasks of all plays that nothing keeps from running.
fn rendered(etcd: &EtcdDecision) -> Vec<Call> {
    let mut calls = Vec::new();
    for play in playbook().plays() {
        for host in hosts(play, etcd) {
            let scope = scope(etcd, &host).extend(play.vars.clone());
            for task in tried(&play.sections.main) {
                calls.extend(call(task, &host, &scope));
            }
        }
    }
    calls
}

/// The calls of a task on a host, one for each item; none where a condition does not hold.
fn call(task: &Task, host: &str, scope: &Scope) -> Vec<Call> {
    let place = &task.location;
    let items = match &task.repeat {
        None => vec![Value::Null],
        Some(repeat) => {
            scope.render_value(&repeat.items.value).unwrap().as_array().unwrap().clone()
        }
    };
    let one = |item| {
        let scope = scope.with("item", item);
        let runs = task.when.iter().all(|when| {
            let holds = scope.condition(&when.text);
            holds.unwrap_or_else(|error| panic!("{place}: {error}"))
        });
        if !runs {
            return None;
        }
        let args = scope.render_map(&task.args);
        let args = args.unwrap_or_else(|error| panic!("{place}: {error}"));
        let to = task.delegate_to.as_ref().map(|to| scope.render_value(&to.value));
        let on = to.map_or(host.to_owned(), |to| to.unwrap().as_str().unwrap().to_owned());
        Some((on, task.module.clone(), args))
    };
    items.into_iter().filter_map(one).collect()
}

fn named<'c>(calls: &'c [Call], module: &str) -> Vec<(&'c str, &'c Map<String, Value>)> {
    let of = calls.iter().filter(|(_, name, _)| name == module);
    of.map(|(host, _, args)| (host.as_str(), args)).collect()
}

#[test]
fn nothing_is_done_when_nothing_is_to_do() {
    let none = decision(Action::Nothing);
    let etcd = EtcdDecision { joining: vec![], converge: vec![], ..none };
    assert_eq!(rendered(&etcd), []);
}

#[test]
fn what_is_merely_stopped_is_started_and_nothing_else() {
    let etcd = EtcdDecision {
        action: Some(Action::Start),
        start: vec!["node1".into(), "node3".into()],
        ..EtcdDecision::default()
    };
    let calls = rendered(&etcd);
    let modules: BTreeMap<&str, usize> = calls.iter().fold(BTreeMap::new(), |mut all, call| {
        *all.entry(call.1.as_str()).or_default() += 1;
        all
    });
    assert_eq!(modules, BTreeMap::from([("etcd_health", 2), ("etcd_service", 2)]));
}

#[test]
fn a_repair_saves_removes_one_by_one_and_grows() {
    let calls = rendered(&repair());
    assert_eq!(calls[0].1, "etcd_snapshot", "the way back comes first");
    assert_eq!(calls[0].0, "node2");
    let members = named(&calls, "etcd_member");
    let states: Vec<&str> =
        members.iter().map(|(_, args)| args["state"].as_str().unwrap()).collect();
    assert_eq!(states, ["absent", "absent", "disarmed", "looked_up", "present", "promoted"]);
    assert!(members.iter().all(|(host, _)| *host == "node2"), "all through the coordinator");
    assert_eq!(members[1].1["id"], "cd");
    assert_eq!(members[4].1["learner"], true);
    // Only the host of the dead member loses its data's place, and the joiner's is cleaned.
    let aside: Vec<&str> = named(&calls, "etcd_restore").iter().map(|(host, _)| *host).collect();
    assert_eq!(aside, ["node1", "node3"]);
    let forgotten: Vec<_> = named(&calls, "pki")
        .into_iter()
        .filter(|(_, args)| args["action"] == "forget")
        .map(|(host, args)| (host, args["hosts"].clone()))
        .collect();
    assert_eq!(forgotten, [("node2", json!(["node9"])), ("node3", json!(["node9"]))]);
    let settled = named(&calls, "etcd_config").last().unwrap().1["set"].clone();
    let whole = "etcd2=https://10.0.0.2:2380,etcd3=https://10.0.0.3:2380";
    assert_eq!(settled["ETCD_INITIAL_CLUSTER"].as_str().unwrap().trim(), whole);
    assert_eq!(settled["ETCD_INITIAL_CLUSTER"], whole);
    let last = named(&calls, "etcd_health").last().unwrap().1.clone();
    assert_eq!(last["members"], json!(["https://10.0.0.2:2380", "https://10.0.0.3:2380"]));
}

#[test]
fn a_member_that_does_not_come_up_is_removed_again_and_the_reason_told() {
    let (etcd, playbook) = (repair(), playbook());
    let named = |play: &&Arc<Play>| play.name.as_deref() == Some("Add an etcd member");
    let play = playbook.plays().find(named).unwrap();
    let blocks = play.sections.main.iter().filter_map(|step| match step {
        Step::Block(block) => Some(block),
        _ => None,
    });
    let rescue: Vec<&Task> = blocks.flat_map(|block| tried(&block.rescue)).collect();
    let failed = |withdrawn: bool| -> Vec<Call> {
        let scope = scope(&etcd, "node3")
            .extend(play.vars.clone())
            .with("ansible_failed_result", json!({"msg": "no progress for 30 s"}))
            .with("back", json!({"withdrawn": withdrawn, "msg": "etcd3 is healthy and stays"}));
        rescue.iter().flat_map(|task| call(task, "node3", &scope)).collect()
    };
    let modules = |calls: &[Call]| -> Vec<String> {
        calls.iter().map(|(host, module, _)| format!("{host} {module}")).collect()
    };
    let told = |calls: &[Call]| calls.last().unwrap().2["msg"].as_str().unwrap().to_owned();

    let removed = failed(true);
    let back = ["node2 etcd_member", "node3 etcd_service", "node3 etcd_restore", "node3 file"];
    assert_eq!(modules(&removed)[..4], back);
    let text = told(&removed);
    assert!(
        text.starts_with("node3 did not join etcd: no progress for 30 s. It was rem"),
        "{text}"
    );

    let stays = failed(false);
    assert_eq!(modules(&stays), ["node2 etcd_member", "node3 fail"], "what it has is left alone");
    assert!(told(&stays).contains("not removed: etcd3 is healthy and stays"), "{}", told(&stays));
}

/// node3 joins as a control plane, whose member kubeadm adds. With `joined`, an earlier run has done that.
fn joins_with_its_member(joined: bool) -> Scope {
    let stacked_hosts = HOSTS.map(str::to_owned).to_vec();
    let etcd = EtcdDecision { stacked_hosts, joining: vec![], ..decision(Action::Join) };
    let joining = JoiningNode {
        host: "node3".into(),
        node: "node3".into(),
        address: Some("10.0.0.3".into()),
        control_plane: true,
        joined,
        ..JoiningNode::default()
    };
    let server = ApiServer { name: "node2".into(), address: "10.0.0.2:6443".into() };
    let kube = KubeDecision {
        coordinator: Some("node2".into()),
        joining: vec![joining],
        api_servers: vec![server],
        ..KubeDecision::default()
    };
    scope(&etcd, "node3")
        .with("cluster", json!({"distribution": "kubespray", "etcd": etcd, "kube": kube, "layout": layout::usual(HOSTS)}))
}

/// A later host that fails to join in every run ends each of them after this play.
#[test]
fn a_control_plane_that_an_earlier_run_joined_is_finished_before_the_next_joins() {
    let playbook = playbook();
    let join =
        playbook.plays().find(|play| play.name.as_deref() == Some("Join the cluster")).unwrap();
    let scope = joins_with_its_member(true).extend(join.vars.clone());
    let last = tried(&join.sections.main).pop().unwrap();
    assert_eq!(call(last, "node3", &scope)[0].2["path"], "/var/lib/rrecover/joining");
}

/// The task that takes a member back is skipped then, and registers that.
#[test]
fn a_failed_join_without_a_member_reports_its_cause() {
    let playbook = playbook();
    let join =
        playbook.plays().find(|play| play.name.as_deref() == Some("Join the cluster")).unwrap();
    let report = join.sections.main.iter().find_map(|step| match step {
        Step::Block(block) => tried(&block.rescue).pop(),
        _ => None,
    });
    let scope = joins_with_its_member(false)
        .extend(join.vars.clone())
        .with("ansible_failed_result", json!({"msg": "its disk is full"}))
        .with("back", json!({"changed": false, "skipped": true}));
    let text = "node3 did not join: its disk is full. Fix that, then run the same command again";
    assert_eq!(call(report.unwrap(), "node3", &scope)[0].2["msg"], text);
}

#[test]
fn a_member_that_kubeadm_adds_is_proved_before_and_taken_back() {
    let playbook = playbook();
    let join = playbook.plays().find(|play| play.name.as_deref() == Some("Join the cluster"));
    let join = join.unwrap();
    let scope =
        joins_with_its_member(false).extend(join.vars.clone()).with("ansible_check_mode", false);
    let calls = |tasks: Vec<&Task>, scope: &Scope| -> Vec<Call> {
        tasks.into_iter().flat_map(|task| call(task, "node3", scope)).collect()
    };
    let modules = |calls: &[Call]| -> Vec<String> {
        calls.iter().map(|(host, module, _)| format!("{host} {module}")).collect()
    };

    let joins = calls(tried(&join.sections.main), &scope);
    let at = |module: &str, state: Option<&str>| {
        let is = |args: &Map<String, Value>| args.get("state").and_then(Value::as_str) == state;
        joins.iter().position(|(_, name, args)| name == module && is(args)).unwrap()
    };
    let (brought, proved) = (at("kubeadm", Some("supplied")), at("etcd_address", None));
    assert!(brought < proved && proved < at("kubeadm", Some("joined")), "{:?}", modules(&joins));
    assert_eq!(joins[proved].2["peer_url"], "https://10.0.0.3:2380");

    let rescue = join.sections.main.iter().filter_map(|step| match step {
        Step::Block(block) => Some(tried(&block.rescue)),
        _ => None,
    });
    let rescue: Vec<&Task> = rescue.flatten().collect();
    let failed = |changed: bool, withdrawn: bool| {
        let back = json!({"changed": changed, "withdrawn": withdrawn, "msg": "etcd has no quorum"});
        let reason = json!({"msg": "its disk is full"});
        let scope = scope.with("ansible_failed_result", reason).with("back", back);
        let calls = calls(rescue.clone(), &scope);
        let told = calls.last().unwrap().2["msg"].as_str().unwrap().to_owned();
        (modules(&calls), told)
    };
    let (did, told) = failed(true, true);
    let back = [
        "node2 etcd_member",
        "node3 etcd_service",
        "node3 etcd_restore",
        "node3 kube_reset",
        "node2 kube_node",
        "node3 file",
        "node3 file",
        "node3 fail",
    ];
    assert_eq!(did, back);
    let text = "node3 did not join: its disk is full. Its etcd member was removed again, and the other members \
                are not affected. Fix that, then run the same command again";
    assert_eq!(told, text);
    // It never was a member, or cannot be removed: what the host has is left alone.
    let (did, told) = failed(false, true);
    assert_eq!(did, ["node2 etcd_member", "node3 fail"]);
    let text = "node3 did not join: its disk is full. Fix that, then run the same command again";
    assert_eq!(told, text);
    let (did, told) = failed(false, false);
    assert_eq!(did, ["node2 etcd_member", "node3 fail"]);
    assert!(told.ends_with("full. Its etcd member was not removed: etcd has no quorum"), "{told}");
}

#[test]
fn a_restore_is_proved_before_anything_stops() {
    for (snapshot, path) in [
        (None, "/var/lib/rrecover/01RUN/etcd-snapshot.db"),
        (
            Some(SnapshotFile {
                path: "/here/s.db".into(),
                sha256: "ab".into(),
                has_digest: true,
                ..SnapshotFile::default()
            }),
            "/var/lib/rrecover/01RUN/etcd-snapshot-given.db",
        ),
    ] {
        let calls = rendered(&restore(snapshot));
        let first_stop = calls.iter().position(|call| call.1 == "etcd_service").unwrap();
        let trial = calls.iter().position(|(_, _, args)| args.get("trial").is_some()).unwrap();
        assert!(trial < first_stop);
        assert_eq!(calls[trial].2["snapshot"], path);
        assert_eq!(calls[trial].2["needs_free_bytes"], 5);
        let lost =
            calls.iter().position(|(_, _, args)| args.get("state") == Some(&json!("no_quorum")));
        assert!(lost.is_some_and(|at| trial < at && at < first_stop), "checked right before");
        let stopped: Vec<&str> = named(&calls, "etcd_service")
            .into_iter()
            .filter(|(_, args)| args.get("state") == Some(&json!("stopped")))
            .map(|(host, _)| host)
            .collect();
        assert_eq!(stopped, ["node1", "node2", "node3"], "retired and seed first, then the joiner");
        let real = named(&calls, "etcd_restore")
            .into_iter()
            .find(|(_, args)| !args.contains_key("trial") && !args.contains_key("state"))
            .unwrap();
        assert_eq!(real.0, "node2");
        assert_eq!(real.1["snapshot"], path);
        assert_eq!(real.1["token"], "k8s_etcd-rr-01RUN");
        assert_eq!(real.1["bump_revision"], 1_000_000_000);
        let proof = named(&calls, "etcd_health")
            .into_iter()
            .find(|(_, args)| args.contains_key("write_probe"))
            .unwrap();
        assert_eq!(proof.1["min_revision"], 42);
        assert_eq!(proof.1["members"], json!(["https://10.0.0.2:2380"]));
    }
}

#[test]
fn what_changes_anything_for_good_says_so_and_how_it_is_undone() {
    for play in playbook().plays() {
        for task in play.tasks() {
            assert_eq!(task.destructive, task.undo.is_some(), "{}", task.location);
            let state = task.args.get("state").and_then(Value::as_str).unwrap_or_default();
            let dangerous = match task.module.as_str() {
                "etcd_restore" => !task.args.contains_key("trial"),
                "etcd_member" => ["absent", "present", "withdrawn"].contains(&state),
                "etcd_service" | "service" => state == "stopped",
                "embedded_etcd" => state == "reset",
                // An annotation has k3s remove the node's member.
                "kube_node" => state == "absent" || task.args.contains_key("annotations"),
                "salvage" => ["stopped", "held", "undone"].contains(&state),
                "pki" => task.args["action"] == "forget",
                "host_repair" | "restore_files" => true,
                // None of its arguments says what a program does.
                "command" | "shell" => task.destructive,
                _ => false,
            };
            assert_eq!(task.destructive, dangerous, "{}", task.location);
        }
    }
}

#[test]
fn the_plan_has_the_commands_of_every_dangerous_step() {
    for (_, module, args) in rendered(&restore(None)) {
        if module.starts_with("etcd_") {
            let preview = rrecover_steps::modules::find(&module).unwrap().preview(&Args(args));
            assert!(!preview.is_empty(), "{module}");
        }
    }
}
