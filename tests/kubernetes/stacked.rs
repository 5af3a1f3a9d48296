//! kubeadm's own etcd, a member on every control plane: one cluster that lives through all that the
//! others live through one by one.

use crate::bootstrapped::back_up;
use crate::recovered::{lose_the_etcd_of_two, lose_the_first, planes, reinstall_two};
use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

/// Nothing of a control plane is left on the host.
const LEFT: &str = "! pgrep -x etcd && ! systemctl is-active kubelet && ! test -e /etc/kubernetes && \
                    ! find /etc /var/lib | grep -E '/(ca.key|sa.key|snap/db)$'";

pub(crate) async fn control_planes_and_their_members_come_back_and_leave_together(
    cluster: &mut Rehearsal,
) {
    cluster.rrecover(&["diagnose"]).exits(0).says("etcd is healthy: 3 of 3 voters healthy");

    // A member that is merely stopped is started, and nothing else happens.
    cluster.inflict("node2", Fault::StopEtcd).await.unwrap();
    cluster.rrecover(&["diagnose"]).exits(0).says("node2: etcd is stopped; its data is still in");
    cluster.remove("node1").exits(3).says("removing node1 would leave 1 of 2 voters healthy");
    cluster.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 voters healthy");
    cluster.on("node2", "pgrep -x etcd && ! ls -d /var/lib/etcd.rrecover-*").await;
    cluster.wait_ready(&["node2"]).await.unwrap();

    lose_the_first(cluster).await;
    reinstall_two(cluster).await;
    // A node that lost its etcd joins again.
    lose_the_etcd_of_two(cluster, &["node2", "node4"]).await;

    // One leaves that is off, one that is on, and a worker.
    planes(cluster, &["node2", "node3", "node5"], &[]);
    cluster.inflict("node2", Fault::Kill).await.unwrap();
    cluster.remove("node2").exits(0).says("VERIFIED").says("node2 is unreachable");
    planes(cluster, &["node3", "node5"], &[]);
    cluster.remove("node3,node4").exits(0).says("VERIFIED");
    cluster.on("node3", LEFT).await;
    assert_eq!(cluster.nodes("node5").await, ["node5"]);
    let members = cluster.etcdctl("node5", "member list").await.unwrap();
    assert_eq!(members.lines().count(), 1, "{members}");
}

/// Ends kubeadm once etcd has failed to start: old ones would wait for that until their deadline, ten minutes.
const IMPATIENT: &str = "systemd-run --quiet --unit impatient sh -c 'until grep -qs \"no space left\" \
                         /var/log/pods/*_etcd-*/etcd/*.log; do sleep 1; done; pkill -x kubeadm'";

/// kubeadm adds the member itself, and starts it later.
pub(crate) async fn a_control_plane_whose_member_cannot_join_weakens_nobody(
    cluster: &mut Rehearsal,
) {
    assert_eq!(cluster.add().await.unwrap(), "node3");
    planes(cluster, &["node1", "node2", "node3"], &[]);
    let add = ["play", "add-control-plane", "--yes"];

    // The address is its own, and nobody reaches it.
    let closed = "INPUT -p tcp --dport 2380 -j REJECT --reject-with tcp-reset";
    cluster.on("node3", &format!("iptables -I {closed}")).await;
    let refused = cluster.rrecover(&add).exits(2).says("cannot reach node3 at https://");
    refused.says("Connection refused. No member was added");
    assert_eq!(cluster.members_at("node1").await, 2);
    cluster.on("node3", &format!("iptables -D {closed}")).await;

    // It is reached, and its disk is full.
    let fill = "mkdir -p /var/lib/etcd && mount -t tmpfs -o size=8m full /var/lib/etcd";
    cluster.on("node3", fill).await;
    cluster.on("node3", IMPATIENT).await;
    let failed = cluster.rrecover(&add).exits(2).says("node3 did not join: ");
    failed.says("no space left on device").says("Its etcd member was removed again");
    assert_eq!(cluster.members_at("node1").await, 2);
    assert_eq!(cluster.nodes("node2").await, ["node1", "node2"]);

    cluster.on("node3", "systemctl stop impatient; umount --lazy /var/lib/etcd").await;
    cluster.rrecover(&add).exits(0).says("VERIFIED");
    assert_eq!(cluster.members_at("node3").await, 3);
    cluster.wait_healthy().await.unwrap();
}

/// Such a kubelet does not stop a static pod whose manifest is removed.
pub(crate) async fn a_survivor_whose_kubelet_has_reached_no_api_server_is_restored(
    cluster: &mut Rehearsal,
) {
    cluster.kubectl("node1", "create configmap before").await.unwrap();
    cluster.inflict("node2", Fault::Replace).await.unwrap();
    cluster.on("node1", "pkill -KILL -x kube-apiserver; systemctl restart kubelet").await;

    planes(cluster, &["node1", "node2"], &["node2"]);
    cluster.recover(&[]).exits(0).says("VERIFIED").says("2 of 2 API servers ready");
    cluster.kubectl("node2", "get configmap before").await.unwrap();
}

/// One member loses its data; then a rollback replaces the data of all. No host is reset.
pub(crate) async fn members_are_replaced_without_their_control_planes(cluster: &mut Rehearsal) {
    let kept = "kubectl get nodes -o jsonpath={..uid}; cd /etc/kubernetes; cksum pki/etcd/*; grep -hv initial-cluster manifests/*";
    let before = cluster.on("node3", kept).await;
    cluster.inflict("node3", Fault::WipeData).await.unwrap();
    cluster.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 API servers ready");

    let (_store, backup) = back_up(cluster, "etcd");
    cluster.kubectl("node1", "create configmap later").await.unwrap();
    cluster
        .rrecover(&["play", "restore-cluster-state", "--yes", "-e", &backup])
        .exits(0)
        .says("VERIFIED");
    for host in cluster.node_names() {
        let maps =
            format!("--server https://{}:6443 get configmaps", cluster.host(host).unwrap().address);
        assert!(!cluster.kubectl(host, &maps).await.unwrap().contains("later"), "{host}");
        assert_eq!(cluster.members_at(host).await, 3);
    }
    assert_eq!(cluster.on("node3", kept).await, before);
}

impl Rehearsal {
    /// How many members the one on `host` knows.
    async fn members_at(&self, host: &str) -> usize {
        self.etcdctl(host, "member list").await.unwrap().lines().count()
    }
}
