//! Creates nodes, pods and related objects through the API, as test fixtures.

use crate::servers::Servers;
use serde_json::{Value, json};

impl Servers {
    /// Makes an object and gives what the API made of it.
    pub(crate) fn create(&self, object: &Value) -> Value {
        let made = self.must(&["create", "-o", "json", "-f", "-"], &object.to_string());
        serde_json::from_str(&made).unwrap()
    }

    /// A node as its kubelet registers it, which has just called it ready.
    pub(crate) fn node(&self, name: &str) {
        self.create(&json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}}));
        self.say_ready(name, "True");
        self.beat(name, 0);
    }

    /// What the kubelet says of its node.
    pub(crate) fn say_ready(&self, name: &str, status: &str) {
        let path = format!("/api/v1/nodes/{name}");
        let mut node = self.get(&path);
        node["status"]["conditions"] = json!([{
            "type": "Ready", "status": status, "reason": "KubeletReady",
            "message": "kubelet is posting ready status",
        }]);
        node["status"]["addresses"] = json!([
            {"type": "InternalIP", "address": "10.0.0.1"},
            {"type": "Hostname", "address": name},
        ]);
        node["status"]["nodeInfo"]["kubeletVersion"] = json!("v1.20.2");
        self.must(&["replace", "--raw", &format!("{path}/status"), "-f", "-"], &node.to_string());
    }

    /// A heartbeat of the kubelet that many seconds ago.
    pub(crate) fn beat(&self, name: &str, ago: i64) {
        let at = jiff::Timestamp::now().as_second() - ago;
        let at = jiff::Timestamp::from_second(at).unwrap();
        let space = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
        let path = format!("{space}/{name}");
        let mut lease = self.get(&path);
        let spec = json!({
            "holderIdentity": name,
            "leaseDurationSeconds": 40,
            "renewTime": at.strftime("%Y-%m-%dT%H:%M:%S.000000Z").to_string(),
        });
        if lease.is_null() {
            let _ = self.kubectl(&["create", "namespace", "kube-node-lease"], "");
            self.create(&json!({
                "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
                "metadata": {"name": name, "namespace": "kube-node-lease"}, "spec": spec,
            }));
        } else {
            lease["spec"] = spec;
            self.must(&["replace", "--raw", &path, "-f", "-"], &lease.to_string());
        }
    }

    /// A pod that runs on a node. `metadata` is merged into its own.
    pub(crate) fn pod(&self, node: &str, name: &str, metadata: &Value) -> Value {
        let mut all = json!({"name": name, "namespace": "default", "labels": {"app": "shop"}});
        for (key, value) in metadata.as_object().unwrap() {
            all[key] = value.clone();
        }
        self.create(&json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": all,
            "spec": {
                "nodeName": node,
                "containers": [{"name": "c", "image": "nothing"}],
                "volumes": [{"name": "scratch", "emptyDir": {}}],
            },
        }));
        let path = format!("/api/v1/namespaces/default/pods/{name}");
        let mut pod = self.get(&path);
        pod["status"]["phase"] = json!("Running");
        pod["status"]["conditions"] = json!([{"type": "Ready", "status": "True"}]);
        let status = format!("{path}/status");
        self.must(&["replace", "--raw", &status, "-f", "-"], &pod.to_string());
        pod
    }

    /// A pod of a DaemonSet.
    pub(crate) fn daemon(&self, node: &str, name: &str) {
        let labels = json!({"app": "daemon"});
        let set = self.create(&json!({
            "apiVersion": "apps/v1", "kind": "DaemonSet",
            "metadata": {"name": "daemon", "namespace": "default"},
            "spec": {
                "selector": {"matchLabels": labels},
                "template": {
                    "metadata": {"labels": labels},
                    "spec": {"containers": [{"name": "c", "image": "nothing"}]},
                },
            },
        }));
        let owner = json!([{
            "apiVersion": "apps/v1", "kind": "DaemonSet", "name": "daemon",
            "uid": set["metadata"]["uid"], "controller": true,
        }]);
        self.pod(node, name, &json!({"labels": labels, "ownerReferences": owner}));
    }

    /// The names of all pods that there are.
    pub(crate) fn pods(&self) -> Vec<String> {
        let pods = self.get("/api/v1/pods");
        let pods = pods["items"].as_array().unwrap().iter();
        let mut names: Vec<String> =
            pods.map(|pod| pod["metadata"]["name"].as_str().unwrap().to_owned()).collect();
        names.sort();
        names
    }
}
