//! `recover-certificates`: all certificates of Kubernetes ended, on every node.

use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

/// Asks for the certificate of node $2 as a new node does; the request is called $1. kubeadm lets no other group
/// ask, and approves the requests of its own at once.
const ASK: &str = r#"kubectl create clusterrolebinding "$1" --clusterrole=system:node-bootstrapper --group=system:bootstrappers
request=$(openssl req -new -nodes -newkey rsa:2048 -keyout /dev/null \
    -subj "/O=system:nodes/CN=system:node:$2" 2>/dev/null | base64 -w 0)
kubectl --as=system:bootstrap:abcdef --as-group=system:bootstrappers --as-group=system:authenticated \
    create -f - <<END
apiVersion: certificates.k8s.io/v1
kind: CertificateSigningRequest
metadata: {name: $1}
spec:
  request: $request
  signerName: kubernetes.io/kube-apiserver-client-kubelet
  usages: [digital signature, key encipherment, client auth]
END
"#;

/// When the API server of a host started.
const SINCE: &str = "ps -o lstart= -C kube-apiserver";

impl Rehearsal {
    async fn ask(&self, name: &str, node: &str) {
        self.on("node1", &format!("set -- {name} {node}\n{ASK}")).await;
    }

    async fn condition(&self, name: &str) -> String {
        let get = format!("get csr {name} -o jsonpath='{{.status.conditions[*].type}}'");
        self.kubectl("node1", &get).await.unwrap()
    }

    async fn expire(&mut self, hosts: &[&str]) {
        for host in hosts {
            self.inflict(host, Fault::ExpireCerts).await.unwrap();
        }
    }
}

pub(crate) async fn a_cluster_comes_back_after_all_its_certificates_ended(cluster: &mut Rehearsal) {
    let all = ["node1", "node2", "node3"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.rrecover(&["play", "check-certificates"]).exits(0);

    cluster.ask("known", "node3").await;
    cluster.ask("foreign", "stranger").await;
    let workers_pods = "cat /proc/$(pgrep -xo nginx)/stat | cut -d ' ' -f 22";
    let untouched = cluster.on("node3", workers_pods).await;

    cluster.expire(&all).await;
    let ended = cluster.rrecover(&["play", "check-certificates"]).exits(2);
    ended.says("/etc/kubernetes/ssl/apiserver.crt  has expired");
    cluster.rrecover(&["diagnose"]).says("rrecover play recover-certificates");
    let renew = ["play", "recover-certificates", "--yes"];
    cluster
        .rrecover(&renew)
        .exits(0)
        .says("VERIFIED")
        .says("`stranger` is not one of the expected nodes");
    cluster.wait_ready(&all).await.unwrap();
    assert_eq!(cluster.condition("known").await, "Approved");
    assert_eq!(cluster.condition("foreign").await, "");
    cluster.on("node2", "kubectl get --raw /readyz").await;
    assert_eq!(cluster.on("node3", workers_pods).await, untouched);
    cluster.rrecover(&["play", "check-certificates"]).exits(0);
    cluster.rrecover(&renew).exits(0).says("no changes needed");

    // While one control plane works, it goes on.
    let since = cluster.on("node1", SINCE).await;
    cluster.expire(&["node2"]).await;
    cluster.rrecover(&renew).exits(0).says("VERIFIED");
    assert_eq!(cluster.on("node1", SINCE).await, since);
    cluster.on("node2", "kubectl get --raw /readyz").await;
}

pub(crate) async fn only_a_known_node_gets_its_certificate(cluster: &Rehearsal) {
    cluster.ask("unknown", "stranger").await;
    cluster.ask("late", "node2").await;
    let approve = ["play", "approve-csrs", "--yes"];
    cluster.rrecover(&approve).exits(0).says("approved: client certificate of node2");
    let again = cluster.rrecover(&approve).exits(0).says("there is nothing to approve");
    again.says("`stranger` is not one of the expected nodes");
    assert_eq!(
        [cluster.condition("late").await, cluster.condition("unknown").await],
        ["Approved", ""]
    );
    cluster.on("node1", "kubectl delete csr --all").await;
}
