//! Tests the removal of a powered-off node: its pods, its volumes and the Node object.

use crate::servers::Servers;
use rrecover_playbook::modules::ModuleError;
use serde_json::{Value, json};

slow!(a_machine_that_is_off_is_let_go_of);

fn evict(more: &Value) -> Value {
    let mut args = json!({"name": "w1", "state": "evicted_by_force"});
    for (key, value) in more.as_object().unwrap() {
        args[key] = value.clone();
    }
    args
}

async fn a_machine_that_is_off_is_let_go_of() {
    let servers = Servers::start();
    servers.node("w1");
    servers.node("w2");
    its_pods_are_taken_only_when_it_is_off(&servers).await;
    a_finalizer_is_named(&servers).await;
    its_volumes_are_waited_for(&servers).await;
    it_is_deleted(&servers).await;
}

async fn its_pods_are_taken_only_when_it_is_off(servers: &Servers) {
    servers.pod("w1", "shop", &json!({}));
    servers.pod("w2", "elsewhere", &json!({}));
    servers.daemon("w1", "daemon");
    let fenced = evict(&json!({"fenced": "true"}));
    for (args, reason) in [
        (evict(&json!({})), "may still run"),
        (evict(&json!({"fenced": "false"})), "may still run"),
        (fenced.clone(), "is not off"),
    ] {
        match servers.task("kube_node", args).await {
            Err(ModuleError::Refused { reason: got, .. }) => {
                assert!(got.contains(reason), "{got}");
            }
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(servers.pods(), ["daemon", "elsewhere", "shop"]);

    servers.beat("w1", 120);
    let would = servers.checked("kube_node", fenced.clone()).await;
    assert!(would.changed && would.msg.contains("default/shop"), "{would:?}");
    let first = servers.done("kube_node", fenced.clone()).await;
    assert!(first.changed && first.msg.contains("removed default/shop"), "{first:?}");
    assert_eq!(servers.pods(), ["daemon", "elsewhere"]);
    let node = servers.get("/api/v1/nodes/w1");
    assert_eq!(node["spec"]["unschedulable"], true);
    // 1.20 does not know what the taint means: nobody would act on it.
    assert!(!node["spec"]["taints"].to_string().contains("out-of-service"), "{node}");
    let second = servers.done("kube_node", fenced).await;
    assert!(!second.changed, "{second:?}");
}

async fn a_finalizer_is_named(servers: &Servers) {
    let pod = servers.pod("w1", "held", &json!({"finalizers": ["example.org/held"]}));
    let args = evict(&json!({"fenced": true, "deadline": 1}));
    let outcome = servers.task("kube_node", args).await.unwrap();
    assert!(outcome.failed, "{outcome:?}");
    assert!(outcome.msg.contains("default/held (example.org/held)"), "{}", outcome.msg);
    assert!(!pod.is_null());
    let free = r#"{"metadata":{"finalizers":null}}"#;
    servers.must(&["patch", "pod", "held", "--type", "merge", "-p", free], "");
}

async fn its_volumes_are_waited_for(servers: &Servers) {
    let attach = |name: &str, node: &str, volume: &str| {
        servers.create(&json!({
            "apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment",
            "metadata": {"name": name},
            "spec": {
                "attacher": "csi.example.org", "nodeName": node,
                "source": {"persistentVolumeName": volume},
            },
        }));
    };
    attach("one", "w1", "pv-1");
    attach("two", "w2", "pv-2");
    let args = json!({"name": "w1", "state": "detached", "deadline": 1});
    let would = servers.checked("kube_node", args.clone()).await;
    assert!(!would.failed && would.msg.starts_with("would wait for 1"), "{would:?}");
    let outcome = servers.task("kube_node", args.clone()).await.unwrap();
    assert!(outcome.failed && outcome.msg.contains("pv-1"), "{outcome:?}");
    assert_eq!(outcome.values["volumes"], json!(["pv-1"]));
    servers.must(&["delete", "volumeattachment", "one"], "");
    assert!(!servers.done("kube_node", args).await.changed);
}

async fn it_is_deleted(servers: &Servers) {
    let absent = json!({"name": "w1", "state": "absent"});
    let would = servers.checked("kube_node", absent.clone()).await;
    assert!(would.changed, "{would:?}");
    assert!(servers.done("kube_node", absent.clone()).await.changed);
    assert!(servers.get("/api/v1/nodes/w1").is_null());
    assert!(!servers.get("/api/v1/nodes/w2").is_null());
    assert!(!servers.done("kube_node", absent).await.changed);

    // Pods that a deleted node has left behind can be taken too.
    servers.pod("w1", "left", &json!({}));
    let first = servers.done("kube_node", evict(&json!({"fenced": true}))).await;
    assert!(first.changed, "{first:?}");
    assert_eq!(servers.pods(), ["daemon", "elsewhere"]);
    let home = std::path::Path::new(&std::env::var_os("HOME").unwrap()).join(".kube/cache");
    let here = home.join("discovery").join(format!("127.0.0.1_{}", servers.port()));
    assert!(!here.exists(), "the module leaves no cache of discovery behind");
}
