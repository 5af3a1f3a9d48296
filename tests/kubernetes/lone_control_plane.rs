//! The only API server has lost its etcd, and its kubelet has no other to ask.

use crate::rehearsal::Rehearsal;

pub(crate) async fn its_api_server_gets_another_etcd(cluster: &Rehearsal) {
    let manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml";
    let old = cluster.on("node1", "pgrep -x kube-apiserver").await;
    cluster.on("node1", &format!("sed -i '/--etcd-servers=/s/2379/9999/' {manifest}")).await;
    let anew = format!(
        "until now=$(pgrep -x kube-apiserver) && [ \"$now\" != {} ]; do sleep 1; done",
        old.trim()
    );
    cluster.on("node1", &anew).await;

    let address = cluster.host("node1").unwrap().address.clone();
    let playbook = format!(
        "- hosts: node1\n  gather_facts: false\n  become: true\n  tasks:\n    \
         - service: {{name: kubelet, state: restarted}}\n    \
         - static_pod: {{name: kube-apiserver, arguments: {{etcd-servers: 'https://{address}:2379'}}}}\n      \
         timeout: 400\n"
    );
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("etcd.yml");
    std::fs::write(&path, playbook).unwrap();
    cluster.rrecover(&["play", path.to_str().unwrap(), "--yes"]).exits(0);
    cluster.on("node1", "kubectl get --raw /readyz").await;
    assert!(cluster.becomes_healthy());
}
