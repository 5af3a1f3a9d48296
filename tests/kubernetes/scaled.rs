//! A small cluster loses a control plane, grows by a worker and a control plane, and exchanges one.
//! It begins as Kubespray's case `ha-recover`: of three etcd members one is on a
//! worker.

use crate::rehearsal::Rehearsal;
use rrecover_lab::{Fault, Groups};

/// How a host is set up, and since when it runs so: nothing of it changes when it is left alone.
const STATE: &str = "systemctl show kubelet containerd --property=ExecMainStartTimestamp; \
                     find /etc /usr/local/bin /opt/cni -type f -exec sha256sum {} + | sort";

fn names(hosts: &[&str]) -> Vec<String> {
    hosts.iter().map(ToString::to_string).collect()
}

pub(crate) async fn a_control_plane_recovers_and_a_worker_joins(cluster: &mut Rehearsal) {
    cluster.wait_healthy().await.unwrap();

    // The second control plane is installed anew, under its old name.
    cluster.inflict("node2", Fault::Replace).await.unwrap();
    let broken = Groups {
        etcd: names(&["node3", "node1", "node2"]),
        broken_etcd: names(&["node2"]),
        broken_kube_control_plane: names(&["node2"]),
        ..cluster.groups().clone()
    };
    cluster.set_groups(broken).unwrap();
    let limit = ["--limit", "etcd:kube_control_plane", "-e", "etcd_retries=10"];
    cluster.recover(&limit).exits(0).says("VERIFIED").says("2 of 2 API servers ready");
    cluster.wait_ready(&["node1", "node2", "node3"]).await.unwrap();
    assert!(cluster.recover(&limit).exits(0).said.contains("no changes needed"));

    // A worker joins: nobody else notices. Its workload's images come along.
    let worker = cluster.add().await.unwrap();
    let (before, groups) = (cluster.state(&["node1", "node3"]).await, cluster.groups().clone());
    let kube_node = [groups.kube_node.clone(), vec![worker.clone()]].concat();
    let whole =
        Groups { kube_node, broken_etcd: vec![], broken_kube_control_plane: vec![], ..groups };
    cluster.set_groups(whole).unwrap();
    let scale = ["play", "scale", "--limit", &worker, "-e", "node_images=all"];
    cluster.rrecover(&scale).exits(0).says("VERIFIED");
    assert_eq!(cluster.state(&["node1", "node3"]).await, before);
    assert_eq!(cluster.nodes("node1").await, ["node1", "node2", "node3", "node4"]);
    cluster.runs_pod("node1", "scaled", &worker).await;
    assert!(cluster.rrecover(&scale).exits(0).said.contains("no changes needed"));
    // It was given a token, and nobody can use that any more.
    let tokens = "get secrets -n kube-system -o name | grep -c bootstrap-token || true";
    let tokens = cluster.kubectl("node1", tokens).await.unwrap();
    assert_eq!(tokens.trim(), "2", "only those of the lab's own boot are left");
}

/// The proxies send to the new one.
pub(crate) async fn a_control_plane_is_exchanged(cluster: &mut Rehearsal) {
    let plane = cluster.add().await.unwrap();
    let groups = cluster.groups().clone();
    let more = |group: &Vec<String>| [group.clone(), vec![plane.clone()]].concat();
    let (kube_control_plane, etcd) = (more(&groups.kube_control_plane), more(&groups.etcd));
    cluster.set_groups(Groups { kube_control_plane, etcd, ..groups }).unwrap();
    let replace = ["play", "replace-control-plane", "--yes", "-e", "node=node1"];
    cluster.rrecover(&replace).exits(0).says("VERIFIED");
    cluster.rrecover(&replace).exits(0).says("no changes needed");
    assert_eq!(cluster.nodes(&plane).await, ["node2", "node3", "node4", "node5"]);
    cluster.wait_ready(&["node2", "node3", "node4", "node5"]).await.unwrap();
    cluster.forget(&["node1"]);
    let add = ["play", "add-control-plane"];
    cluster.rrecover(&add).exits(0).says("no changes needed");
    cluster
        .rrecover(&["diagnose"])
        .exits(0)
        .says("Kubernetes is healthy: 2 of 2 API servers ready");
}

impl Rehearsal {
    /// `rrecover play recover-control-plane --yes …`.
    pub(crate) fn recover(&self, more: &[&str]) -> crate::rehearsal::Ran {
        self.rrecover(&[&["play", "recover-control-plane", "--yes"], more].concat())
    }

    async fn state(&self, hosts: &[&str]) -> Vec<String> {
        let mut states = Vec::new();
        for host in hosts {
            states.push(self.on(host, STATE).await);
        }
        states
    }

    /// Makes a pod on a node and waits until it runs there.
    pub(crate) async fn runs_pod(&self, api: &str, name: &str, node: &str) {
        let spec = format!("{{\"spec\":{{\"nodeName\":\"{node}\"}}}}");
        let image = "docker.io/library/busybox:1.35.0";
        let run = format!(
            "run {name} --image={image} --image-pull-policy=IfNotPresent --overrides='{spec}' \
             --restart=Never -- /bin/busybox sleep 9999"
        );
        self.kubectl(api, &run).await.unwrap();
        let wait = format!("wait pod/{name} --for=condition=Ready --timeout=120s");
        self.on(api, &format!("kubectl --kubeconfig /etc/kubernetes/admin.conf {wait}")).await;
    }
}
