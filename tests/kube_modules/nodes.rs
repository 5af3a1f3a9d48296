//! Tests how `kube_node` inspects, changes and waits for nodes.

use crate::servers::Servers;
use rrecover_playbook::modules::ModuleError;
use rrecover_testing::write_script;
use serde_json::{Value, json};
use std::time::Duration;

slow!(a_node_is_looked_at_changed_waited_for_and_missed);

fn of(name: &str, state: &str) -> Value {
    json!({"name": name, "state": state})
}

fn with(name: &str, state: &str, key: &str, value: Value) -> Value {
    let mut args = of(name, state);
    args[key] = value;
    args
}

fn error(result: Result<rrecover_playbook::modules::Outcome, ModuleError>) -> String {
    match result {
        Err(error) => error.to_string(),
        Ok(outcome) => panic!("it worked: {outcome:?}"),
    }
}

async fn a_node_is_looked_at_changed_waited_for_and_missed() {
    let mut servers = Servers::start();
    servers.node("w1");
    is_looked_at(&servers).await;
    is_changed(&servers).await;
    is_cordoned_and_back(&servers).await;
    is_changed_while_others_change_it(&servers).await;
    is_waited_for(&servers).await;
    wrong_ways_in_are_told(&servers).await;
    without_a_server(&mut servers).await;
}

async fn is_looked_at(servers: &Servers) {
    servers.pod("w1", "shop", &json!({}));
    servers.daemon("w1", "daemon");
    let seen = servers.done("kube_node", of("w1", "looked_up")).await;
    let values = &seen.values;
    assert!(!seen.changed && values["found"] == true && values["ready"] == true, "{seen:?}");
    assert_eq!(values["uid"], servers.get("/api/v1/nodes/w1")["metadata"]["uid"]);
    assert_eq!(values["addresses"][0], json!({"type": "InternalIP", "address": "10.0.0.1"}));
    assert_eq!(values["kubelet_version"], "v1.20.2");
    assert_eq!(values["pods"].as_array().unwrap().len(), 1);
    assert_eq!(values["pods"][0]["name"], "shop");

    // Its condition stays `True` when nobody is there to say otherwise.
    servers.beat("w1", 90);
    let seen = servers.done("kube_node", of("w1", "looked_up")).await;
    assert_eq!(seen.values["ready"], false);
    assert!(seen.msg.contains("last heartbeat was 9"), "{}", seen.msg);
    servers.beat("w1", 0);

    let seen = servers.done("kube_node", of("w9", "looked_up")).await;
    assert_eq!(seen.values["found"], false);
    let missing = error(servers.task("kube_node", of("w9", "cordoned")).await);
    assert!(missing.contains("no node `w9`"), "{missing}");
}

async fn is_changed(servers: &Servers) {
    let wanted = json!({
        "name": "w1", "state": "present",
        "labels": {"zone": "a", "rank": 1},
        "annotations": {"note": "it's \"here\" $HOME"},
        "taints": ["gpu=yes:NoSchedule"],
    });
    let would = servers.checked("kube_node", wanted.clone()).await;
    assert!(would.changed && would.msg.starts_with("would"), "{would:?}");
    let first = servers.done("kube_node", wanted.clone()).await;
    assert!(first.changed && first.diff.contains("+label zone=a"), "{first:?}");
    let node = servers.get("/api/v1/nodes/w1");
    assert_eq!(node["metadata"]["labels"], json!({"rank": "1", "zone": "a"}));
    assert_eq!(node["metadata"]["annotations"]["note"], "it's \"here\" $HOME");
    let second = servers.done("kube_node", wanted).await;
    assert!(!second.changed, "{second:?}");

    let less = json!({
        "name": "w1", "state": "present", "labels": {"rank": null}, "taints": ["gpu-"],
    });
    assert!(servers.done("kube_node", less.clone()).await.changed);
    let node = servers.get("/api/v1/nodes/w1");
    assert_eq!(node["metadata"]["labels"], json!({"zone": "a"}));
    let taints = node["spec"]["taints"].as_array().cloned().unwrap_or_default();
    assert!(!taints.iter().any(|taint| taint["key"] == "gpu"), "{node}");
    assert!(!servers.done("kube_node", less).await.changed);

    let bad = with("w1", "present", "labels", json!({"zone": "a b"}));
    let refused = error(servers.task("kube_node", bad).await);
    assert!(refused.contains("cannot change node `w1`") && refused.contains("label"), "{refused}");
}

async fn is_cordoned_and_back(servers: &Servers) {
    let unschedulable = || servers.get("/api/v1/nodes/w1")["spec"]["unschedulable"] == true;
    assert!(servers.checked("kube_node", of("w1", "cordoned")).await.changed);
    for (state, changed, want) in [
        ("cordoned", true, true),
        ("cordoned", false, true),
        ("uncordoned", true, false),
        ("uncordoned", false, false),
    ] {
        let outcome = servers.done("kube_node", of("w1", state)).await;
        assert_eq!((outcome.changed, unschedulable()), (changed, want), "{state}: {outcome:?}");
    }
    // A machine that was said to be off is in service again.
    let off = ["taint", "node", "w1", "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"];
    servers.must(&off, "");
    let back = servers.done("kube_node", of("w1", "uncordoned")).await;
    assert!(back.changed && back.msg.contains("no taint"), "{back:?}");
    let taints = servers.get("/api/v1/nodes/w1")["spec"]["taints"].to_string();
    assert!(!taints.contains("out-of-service"), "{taints}");
}

/// Before each patch another client annotates the node, and before the first one it also adds a taint.
async fn is_changed_while_others_change_it(servers: &Servers) {
    servers.node("w2");
    servers.must(&["patch", "node", "w2", "-p", r#"{"spec": {"taints": null}}"#], "");
    let real = servers.args(&json!({}))["bin_dir"].as_str().unwrap().to_owned();
    let (directory, admin, port) =
        (servers.path("busy"), servers.path("admin.conf"), servers.port());
    std::fs::create_dir(&directory).unwrap();
    let script = format!(
        r#"#!/bin/sh
other() {{ '{real}/kubectl' --kubeconfig '{admin}' --server https://127.0.0.1:{port} --tls-server-name kubernetes "$@"; }}
case " $* " in *' patch '*)
    other annotate --overwrite node w2 beat=$$ >/dev/null
    other taint --overwrite node w2 theirs:NoSchedule >/dev/null ;;
esac
exec '{real}/kubectl' "$@"
"#
    );
    write_script(format!("{directory}/kubectl"), &script);
    for mut args in
        [with("w2", "present", "taints", json!(["ours:NoSchedule"])), of("w2", "cordoned")]
    {
        args["bin_dir"] = json!(directory);
        assert!(servers.done("kube_node", args).await.changed);
    }
    let taint = |key: &str| json!({"key": key, "effect": "NoSchedule"});
    let spec = json!({"unschedulable": true, "taints": [taint("theirs"), taint("ours")]});
    assert_eq!(servers.get("/api/v1/nodes/w2")["spec"], spec);
}

async fn is_waited_for(servers: &Servers) {
    assert!(!servers.done("kube_node", of("w1", "ready")).await.changed);
    servers.beat("w1", 600);
    let would = servers.checked("kube_node", of("w1", "ready")).await;
    assert!(would.msg.starts_with("would wait") && !would.changed, "{would:?}");
    let late = with("w1", "ready", "deadline", json!(1));
    let late = error(servers.task("kube_node", late).await);
    assert!(late.contains("after 1 s") && late.contains("journalctl -u kubelet"), "{late}");

    // One whose clock is ten minutes late is ready when its heartbeat moves.
    let waiting = servers.done("kube_node", with("w1", "ready", "deadline", json!("20s")));
    let moving = async {
        tokio::time::sleep(Duration::from_secs(2)).await;
        servers.beat("w1", 590);
    };
    let (outcome, ()) = tokio::join!(waiting, moving);
    assert!(!outcome.changed && outcome.values["found"] == true, "{outcome:?}");

    servers.say_ready("w1", "Unknown");
    let late = error(servers.task("kube_node", with("w1", "ready", "deadline", json!(1))).await);
    assert!(late.contains("the Ready condition is Unknown"), "{late}");
    servers.say_ready("w1", "True");
    servers.beat("w1", 0);
}

async fn wrong_ways_in_are_told(servers: &Servers) {
    let look = |key: &str, value: Value| with("w1", "looked_up", key, value);
    let said = error(servers.task("kube_node", look("kubeconfig", json!("/nowhere"))).await);
    assert!(said.contains("/nowhere is missing"), "{said}");
    let admin = std::fs::read_to_string(servers.path("admin.conf")).unwrap();
    let lines = admin.lines().filter(|line| !line.contains("client-"));
    let text =
        lines.map(|line| line.replace("kubernetes-admin\n", "\n") + "\n").collect::<String>();
    std::fs::write(servers.path("nobody.conf"), text).unwrap();
    let nobody = look("kubeconfig", json!(servers.path("nobody.conf")));
    let said = error(servers.task("kube_node", nobody).await);
    assert!(said.contains("rejects the credentials") || said.contains("forbidden"), "{said}");
    let other = Servers::start();
    let stranger = look("kubeconfig", json!(other.path("admin.conf")));
    let said = error(servers.task("kube_node", stranger).await);
    assert!(said.contains("cannot be trusted"), "{said}");
    let wrong = with("w1", "cordoned", "labels", json!({"a": "b"}));
    let said = error(servers.task("kube_node", wrong).await);
    assert!(said.contains("is for `state: present`"), "{said}");
}

async fn without_a_server(servers: &mut Servers) {
    servers.kill("etcd");
    servers.kill("kube-apiserver");
    for state in ["looked_up", "cordoned", "drained", "detached"] {
        let said = error(servers.task("kube_node", of("w1", state)).await);
        assert!(said.contains("does not answer") && said.contains("crictl"), "{state}: {said}");
        let would = servers.checked("kube_node", of("w1", state)).await;
        assert!(would.msg.starts_with("not known until the earlier steps have run"), "{would:?}");
        assert_eq!(would.changed, ["cordoned", "drained"].contains(&state), "{state}");
    }
    let absent = json!({"name": "w1", "state": "absent", "retries": 1, "delay": 1});
    let said = error(servers.task("kube_node", absent).await);
    assert!(said.contains("cannot delete node `w1`"), "{said}");
}
