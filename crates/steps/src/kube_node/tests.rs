//! Tests the patches that are sent for a node that other clients keep changing.

use crate::testing::task;
use crate::{Context, ModuleError, Outcome};
use rrecover_ssh::Output;
use rrecover_testing::etcd::context;
use rrecover_testing::fake::FakeConnection;
use serde_json::{Value, json};
use std::sync::Arc;

const GET: &str = "get --raw /api/v1/nodes/w1";

/// Returns the output of a request for a node that has taints with these keys.
fn node(keys: &[&str]) -> Output {
    let taints: Vec<Value> =
        keys.iter().map(|key| json!({"key": key, "effect": "NoSchedule"})).collect();
    let metadata = json!({"name": "w1", "uid": "u", "resourceVersion": "7"});
    FakeConnection::says(format!(
        "1\n{}",
        json!({"metadata": metadata, "spec": {"taints": taints}})
    ))
}

/// Returns a control plane on which the node's resource version is outdated as soon as it is read.
fn busy() -> FakeConnection {
    let conflict = "Error from server (Conflict): the object has been modified";
    rrecover_testing::fake_host("plane")
        .on("resourceVersion", FakeConnection::fails(1, conflict))
        .on("/leases/", FakeConnection::says("1\n{}"))
}

async fn run(host: &Arc<FakeConnection>, args: Value) -> Result<Outcome, ModuleError> {
    let directory = tempfile::tempdir().unwrap();
    let context = Context { connection: host.clone(), ..context("plane", directory.path()) };
    task(&context, "kube_node", args).await
}

#[tokio::test]
async fn a_node_that_changes_all_the_time_is_patched() {
    let host = Arc::new(busy().on(GET, node(&["a"])).on("patch node", FakeConnection::says("")));
    for args in [
        json!({"name": "w1", "state": "cordoned"}),
        json!({"name": "w1", "state": "present", "labels": {"zone": "a"}, "taints": ["a-"]}),
    ] {
        assert!(run(&host, args).await.unwrap().changed);
    }
}

#[tokio::test]
async fn a_taint_that_is_added_meanwhile_is_kept() {
    let host = busy()
        .on_each(GET, vec![node(&["a"]), node(&["a", "theirs"])])
        .on("theirs", FakeConnection::says(""))
        .on("--type json", FakeConnection::fails(1, "The request is invalid"));
    let host = Arc::new(host);
    let outcome = run(&host, json!({"name": "w1", "state": "present", "taints": ["a-"]})).await;
    assert_eq!(outcome.unwrap().msg, "no taint a:NoSchedule");
    host.assert_sent(r#""add","path":"/spec/taints","value":[{"key":"theirs""#);
}

#[tokio::test]
async fn a_rejected_patch_is_reported_with_its_reason() {
    let invalid = FakeConnection::fails(1, "The Node \"w1\" is invalid");
    let host = Arc::new(busy().on(GET, node(&[])).on("patch node", invalid));
    let args = json!({"name": "w1", "state": "present", "taints": ["a b:NoSchedule"]});
    let error = run(&host, args).await.unwrap_err().to_string();
    assert_eq!(error, "cannot change node `w1`: The Node \"w1\" is invalid");
}

/// Waits for a node that reports no CNI configuration at these `(time, heartbeat)`, and then is ready.
async fn wait(
    times: &[(i64, i64)],
    daemon: Value,
    ranges: &[&str],
) -> Result<Outcome, ModuleError> {
    let at = |(now, heartbeat): (i64, i64), status: &str| {
        let ready = json!({
            "type": "Ready", "status": status, "reason": "KubeletNotReady",
            "message": "NetworkReady=false message:Network plugin returns error: cni plugin not initialized",
            "lastHeartbeatTime": jiff::Timestamp::from_second(heartbeat).unwrap().to_string(),
        });
        let node =
            json!({"metadata": {"name": "w1", "uid": "u"}, "status": {"conditions": [ready]}});
        FakeConnection::says(format!("{now}\n{node}"))
    };
    let answers = times.iter().map(|it| at(*it, "False")).chain([at((999, 999), "True")]);
    let list = |items: Value| FakeConnection::says(format!("1\n{}", json!({"items": items})));
    let range = |name| json!({"metadata": {"name": name}, "spec": {"podCIDR": "10.0.0.0/24"}});
    let host = busy()
        .on_each(GET, answers.collect())
        .on("wait node", FakeConnection::says(""))
        .on("/daemonsets", list(json!([{"spec": {"template": {"spec": daemon}}}])))
        .on("/pods?", list(json!([{"spec": mounting("/etc/kubernetes/pki")}])))
        .on("--raw /api/v1/nodes;", list(ranges.iter().map(range).collect()));
    run(&Arc::new(host), json!({"name": "w1", "state": "ready"})).await
}

fn mounting(path: &str) -> Value {
    json!({"volumes": [{"hostPath": {"path": path}}]})
}

const HALF_A_MINUTE: [(i64, i64); 2] = [(100, 100), (130, 130)];

#[tokio::test]
async fn a_node_that_nothing_gives_a_cni_configuration_fails_early() {
    for ranges in [&[][..], &["c1", "w1"]] {
        let error =
            wait(&HALF_A_MINUTE, mounting("/lib/modules"), ranges).await.unwrap_err().to_string();
        assert!(
            error.starts_with("node `w1` cannot become ready: it has no CNI configuration"),
            "{error}"
        );
    }
}

#[tokio::test]
async fn a_node_that_may_still_get_a_cni_configuration_is_waited_for() {
    for daemon in
        [mounting("/etc/cni/net.d"), mounting("/"), mounting("/etc/"), json!({"hostPID": true})]
    {
        wait(&HALF_A_MINUTE, daemon, &[]).await.unwrap();
    }
    wait(&HALF_A_MINUTE, json!({}), &["c1"]).await.unwrap();
    // The file was just written; the kubelet is silent; it has just come back.
    for times in [[(100, 100), (120, 120)], [(100, 100), (200, 100)], [(100, 10), (103, 103)]] {
        wait(&times, json!({}), &[]).await.unwrap();
    }
}
