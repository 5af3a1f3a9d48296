//! Tests that `kube_addresses` replaces the addresses of removed API servers and moved hosts in all namespaces.

use crate::servers::Servers;
use serde_json::{Value, json};

slow!(objects_of_all_namespaces_follow_and_their_readers_restart);

fn daemon_set(servers: &Servers, name: &str, mut pod: Value) -> impl Fn(&Servers) -> Value + use<> {
    let labels = json!({"app": name});
    pod["containers"][0]["name"] = name.into();
    pod["containers"][0]["image"] = "none".into();
    let template = json!({"metadata": {"labels": labels}, "spec": pod});
    servers.create(&json!({
        "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": name, "namespace": "network"},
        "spec": {"selector": {"matchLabels": labels}, "template": template},
    }));
    let path = format!("/apis/apps/v1/namespaces/network/daemonsets/{name}");
    move |servers| servers.get(&path)
}

async fn objects_of_all_namespaces_follow_and_their_readers_restart() {
    let servers = Servers::start();
    servers.must(&["create", "namespace", "network"], "");
    let kubeconfig = "--from-literal=kubeconfig=server: https://10.0.0.1:6443";
    let targets = "--from-literal=targets=10.0.0.1:9100";
    servers.must(&["create", "configmap", "proxy", "--namespace=network", kubeconfig, targets], "");
    let data = || servers.get("/api/v1/namespaces/network/configmaps/proxy")["data"].clone();
    let volumes = json!([{"name": "config", "configMap": {"name": "proxy"}}]);
    let proxy = daemon_set(&servers, "proxy", json!({"containers": [{}], "volumes": volumes}));
    let env = json!([{"name": "KUBERNETES_SERVICE_HOST", "value": "10.0.0.1"}]);
    let agent = daemon_set(&servers, "agent", json!({"containers": [{"env": env}]}));
    let overlay = daemon_set(&servers, "overlay", json!({"containers": [{}], "hostNetwork": true}));
    let generations = || {
        [proxy(&servers), agent(&servers), overlay(&servers)]
            .map(|it| it["metadata"]["generation"].clone())
    };

    let gone = json!({"gone": ["10.0.0.1:6443"], "successor": "10.0.0.2:6443"});
    assert!(servers.checked("kube_addresses", gone.clone()).await.changed);
    assert_eq!(generations(), [1, 1, 1]);
    assert!(servers.done("kube_addresses", gone.clone()).await.changed);
    assert_eq!(
        data(),
        json!({"kubeconfig": "server: https://10.0.0.2:6443", "targets": "10.0.0.1:9100"})
    );
    assert_eq!(
        agent(&servers)["spec"]["template"]["spec"]["containers"][0]["env"][0]["value"],
        "10.0.0.2"
    );
    assert_eq!(generations(), [2, 2, 1]);
    assert!(!servers.done("kube_addresses", gone).await.changed);

    let moved = json!({"moved": {"10.0.0.1": "10.0.9.1", "10.0.0.2": "10.0.9.2"}});
    let monitors = "--from-literal=monitors=a=10.0.0.1:6789";
    servers
        .must(&["create", "configmap", "storage", "--namespace=default", kubeconfig, monitors], "");
    let of_system =
        json!({"gone": ["10.0.0.1:6443"], "successor": "api:6443", "applications": false});
    assert!(!servers.done("kube_addresses", of_system).await.changed);
    let done = servers.done("kube_addresses", moved.clone()).await;
    assert!(
        done.msg.ends_with("(in application namespaces): ConfigMap default/storage"),
        "{}",
        done.msg
    );
    assert_eq!(
        servers.get("/api/v1/namespaces/default/configmaps/storage")["data"],
        json!({"kubeconfig": "server: https://10.0.9.1:6443", "monitors": "a=10.0.0.1:6789"})
    );
    assert_eq!(
        data(),
        json!({"kubeconfig": "server: https://10.0.9.2:6443", "targets": "10.0.9.1:9100"})
    );
    assert_eq!(generations(), [3, 3, 2]);
    assert!(!servers.done("kube_addresses", moved).await.changed);
}
