//! Tests how `kube_node` drains a node.

use crate::servers::Servers;
use serde_json::{Value, json};
use std::time::{Duration, Instant};

slow!(pods_are_moved_away_and_what_stays_is_told);

fn drain(more: &Value) -> Value {
    // Without a kubelet a pod ends only when it is given no time to.
    let mut args = json!({"name": "w1", "state": "drained", "grace_period": 0, "retries": 0});
    for (key, value) in more.as_object().unwrap() {
        args[key] = value.clone();
    }
    args
}

async fn pods_are_moved_away_and_what_stays_is_told() {
    let servers = Servers::with_controllers();
    servers.node("w1");
    everything_that_moves_is_moved(&servers).await;
    a_budget_is_kept_and_named(&servers).await;
    pods_that_nobody_ends_are_named(&servers).await;
    a_pod_gets_its_own_time_and_none_too_long(&servers).await;
    let nowhere = json!({"name": "w9", "state": "drained"});
    assert!(!servers.done("kube_node", nowhere).await.changed);
}

async fn everything_that_moves_is_moved(servers: &Servers) {
    servers.pod("w1", "alone", &json!({}));
    servers.daemon("w1", "daemon");
    let mirror = json!({"kubernetes.io/config.mirror": "x"});
    let labels = json!({"app": "static"});
    servers.pod("w1", "static", &json!({"annotations": mirror, "labels": labels}));
    let would = servers.checked("kube_node", drain(&json!({}))).await;
    assert!(would.changed && would.msg.contains("default/alone"), "{would:?}");
    let first = servers.done("kube_node", drain(&json!({}))).await;
    assert!(first.changed && first.values["pods"][0]["name"] == "alone", "{first:?}");
    assert_eq!(servers.pods(), ["daemon", "static"]);
    assert_eq!(servers.get("/api/v1/nodes/w1")["spec"]["unschedulable"], true);
    let second = servers.done("kube_node", drain(&json!({}))).await;
    assert!(!second.changed && second.msg == "is already drained", "{second:?}");
}

async fn a_budget_is_kept_and_named(servers: &Servers) {
    servers.pod("w1", "shop-1", &json!({}));
    servers.create(&json!({
        "apiVersion": "policy/v1beta1", "kind": "PodDisruptionBudget",
        "metadata": {"name": "shop", "namespace": "default"},
        "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "shop"}}},
    }));
    wait_for_budget(servers, 0);
    let start = Instant::now();
    let blocked = drain(&json!({"timeout": "3s", "retries": 1, "delay": 1}));
    let outcome = servers.task("kube_node", blocked).await.unwrap();
    assert!(outcome.failed && outcome.changed, "{outcome:?}");
    assert!(start.elapsed() > Duration::from_secs(7), "it was tried twice");
    assert!(
        outcome
            .msg
            .contains("default/shop-1: the disruption budget default/shop blocks its eviction")
    );
    assert_eq!(outcome.values["budgets"], json!(["default/shop"]));
    assert_eq!(outcome.values["pods"][0]["name"], "shop-1");
    assert!(servers.pods().contains(&"shop-1".to_owned()));

    // With a second one elsewhere the first may go.
    servers.node("w2");
    servers.pod("w2", "shop-2", &json!({}));
    wait_for_budget(servers, 1);
    assert!(servers.done("kube_node", drain(&json!({"timeout": 30}))).await.changed);
    assert!(!servers.pods().contains(&"shop-1".to_owned()));
}

async fn pods_that_nobody_ends_are_named(servers: &Servers) {
    servers.pod("w1", "slow", &json!({"labels": {"app": "other"}}));
    let args = drain(&json!({"timeout": 3, "grace_period": 30}));
    let outcome = servers.task("kube_node", args).await.unwrap();
    let told = "default/slow: is terminating, but has not stopped";
    assert!(outcome.failed && outcome.msg.contains(told), "{}", outcome.msg);
    assert_eq!(outcome.values["pods"][0]["deleting"], true);
}

async fn a_pod_gets_its_own_time_and_none_too_long(servers: &Servers) {
    for (name, seconds) in [("quick", 7), ("patient", 900)] {
        servers.create(&json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"},
            "spec": {
                "nodeName": "w1", "terminationGracePeriodSeconds": seconds,
                "containers": [{"name": "c", "image": "nothing"}],
            },
        }));
    }
    let own = json!({"name": "w1", "state": "drained", "timeout": 1, "retries": 0});
    assert!(servers.task("kube_node", own).await.unwrap().failed, "no kubelet ends them");
    for (name, seconds) in [("quick", 7), ("patient", 300)] {
        let pod = servers.get(&format!("/api/v1/namespaces/default/pods/{name}"));
        assert_eq!(pod["metadata"]["deletionGracePeriodSeconds"], seconds, "{name}");
    }
}

fn wait_for_budget(servers: &Servers, allowed: i64) {
    let path = "/apis/policy/v1beta1/namespaces/default/poddisruptionbudgets/shop";
    let end = Instant::now() + Duration::from_secs(30);
    loop {
        let budget = servers.get(path);
        let status = &budget["status"];
        if status["disruptionsAllowed"] == allowed && status["currentHealthy"] == allowed + 1 {
            return;
        }
        assert!(Instant::now() < end, "{budget}");
        std::thread::sleep(Duration::from_millis(200));
    }
}
