//! Every part runs, but one does not fit the others.

use crate::rehearsal::Rehearsal;

const OWN_KEY: &str = "cd /etc/kubernetes/pki; openssl genrsa -out sa.key 2048 && openssl rsa -in sa.key -pubout -out sa.pub";
const KEYS: &str = "cksum /etc/kubernetes/pki/sa.*";

/// Creates a cluster of one node, with a new CA.
const SECOND_INIT: &str = r"set -e; cd /etc/kubernetes
{ kubectl -n kube-system get configmap kubeadm-config -o jsonpath={.data.ClusterConfiguration} | sed /^controlPlaneEndpoint/d
  echo ---; cat /var/lib/kubelet/config.yaml; } >/run/init.yaml
rm admin.conf; kubeadm reset --force
kubeadm init --config /run/init.yaml --skip-phases=preflight,addon";

pub(crate) async fn another_service_account_key_is_replaced_by_the_majoritys(cluster: &Rehearsal) {
    cluster.on("node3", OWN_KEY).await;
    cluster
        .rrecover(&["diagnose", "--exit-code"])
        .exits(10)
        .says("the service accounts' key on node3 differs");
    cluster.recover(&[]).exits(3);
    cluster.recover(&["-e", "rr_repair=/etc/kubernetes/pki/sa.pub"]).exits(0).says("VERIFIED");
    assert_eq!(cluster.on("node3", KEYS).await, cluster.on("node1", KEYS).await);
}

pub(crate) async fn a_host_that_became_another_cluster_joins_again(cluster: &Rehearsal) {
    cluster.on("node1", "kubectl create configmap before-the-init").await;
    cluster.on("node3", SECOND_INIT).await;
    let etcd = cluster.on("node1", "pgrep -x etcd").await;
    cluster.recover(&[]).exits(3).says("node3 has become another cluster");
    cluster.recover(&["-e", "rr_repair=reset/node3"]).exits(0).says("3 of 3 API servers ready");
    assert_eq!(cluster.on("node1", "pgrep -x etcd").await, etcd, "nothing is restored");
    cluster.kubectl("node3", "get configmap before-the-init").await.unwrap();
}

pub(crate) async fn a_node_that_registered_again_gets_its_role_and_taint(cluster: &Rehearsal) {
    let again = "kubectl delete node node1; systemctl restart kubelet; until kubectl get node node1 | grep -w Ready; do sleep 1; done";
    cluster.on("node1", again).await;
    cluster.recover(&[]).exits(0).says("VERIFIED");
    let taints =
        "kubectl get nodes -l node-role.kubernetes.io/control-plane -o jsonpath={..taints}";
    assert!(cluster.on("node1", taints).await.contains("control-plane"));
}

pub(crate) async fn a_scheduler_with_a_replaced_kubeconfig_is_restarted(cluster: &Rehearsal) {
    let wrong = r"cd /etc/kubernetes; cp scheduler.conf /run/; sed -i s/:6443/:9/ scheduler.conf; pkill -9 kube-scheduler
        until ps -o etimes= -C kube-scheduler | grep -qw 18; do sleep 0.3; done";
    cluster.on("node1", wrong).await;
    cluster
        .rrecover(&["diagnose"])
        .exits(0)
        .says("kube-scheduler on node1 cannot use the API")
        .says("port is closed");
    // With the right file, only the lease shows the fault. It counts as expired after twice its 15 seconds.
    let right = r#"set -e; cat /run/scheduler.conf >/etc/kubernetes/scheduler.conf
        renewed=$(kubectl -n kube-system get lease kube-scheduler -o jsonpath={.spec.renewTime})
        until [ "$(date +%s)" -gt "$(date -d "$renewed + 30 seconds" +%s)" ]; do sleep 1; done"#;
    cluster.on("node1", right).await;
    cluster.recover(&[]).exits(0).says("restart kube-scheduler").says("VERIFIED");
}
