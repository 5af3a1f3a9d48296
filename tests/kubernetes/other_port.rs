//! The API servers do not listen on 6443, and the inventory says so.

use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

/// Sets up a control plane as if the cluster had been built with port 8443.
const MOVE: &str = r"set -e
for map in kube-system/kubeadm-config kube-public/cluster-info; do
    kubectl -n ${map%/*} get configmap ${map#*/} -o yaml | sed 's/\b6443\b/8443/g' | kubectl replace -f -
done
cd /etc/kubernetes
sed -i --follow-symlinks 's/\b6443\b/8443/g' *.conf *.yaml manifests/kube-apiserver.yaml /root/.kube/config
systemctl restart kubelet
pkill -f '^kube-(scheduler|controller-manager)' || :
until kubectl get --raw /readyz; do sleep 1; done";

pub(crate) async fn a_lost_quorum_is_recovered_with_the_port_of_the_inventory(
    cluster: &mut Rehearsal,
) {
    let all = ["node1", "node2"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.kubectl("node1", "create secret generic before --from-literal=a=b").await.unwrap();
    cluster.on("node1", MOVE).await;
    cluster.inflict("node2", Fault::Replace).await.unwrap();
    let variables = cluster.inventory_path().join("group_vars/all/port.yml");
    std::fs::write(variables, "kube_apiserver_port: 8443\n").unwrap();

    cluster.recover(&[]).exits(0).says("VERIFIED");
    for host in all {
        cluster.kubectl(host, "--server https://127.0.0.1:8443 get secret before").await.unwrap();
    }
}
