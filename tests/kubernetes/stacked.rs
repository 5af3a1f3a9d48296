//! kubeadm's own etcd, a member on every control plane: one cluster that lives through all that the
//! others live through one by one.

use crate::recovered::{lose_control_planes, planes};
use crate::rehearsal::Rehearsal;
use rrecover::lab::{Fault, Kubernetes, Spec};

slow!(
    control_planes_and_their_members_come_back_and_leave_together,
    a_control_plane_whose_member_cannot_join_weakens_nobody,
    a_survivor_whose_kubelet_has_reached_no_api_server_is_restored
);

/// Nothing of a control plane is left on the host but what was set aside.
const LEFT: &str = "! pgrep -x etcd && ! systemctl is-active kubelet && ! test -e /etc/kubernetes && \
                    ls -d /var/lib/etcd.rrecover-*";

async fn control_planes_and_their_members_come_back_and_leave_together() {
    let mut cluster = Rehearsal::with("stacked", Spec::stacked("")).await;
    cluster.wait_ready(&["node1", "node2", "node3", "node4"]).await.unwrap();
    cluster.rrecover(&["diagnose"]).exits(0).says("etcd is healthy: 3 of 3 voters healthy");

    // A member that is merely stopped is started, and nothing else happens.
    cluster.inflict("node2", Fault::StopEtcd).await.unwrap();
    cluster.rrecover(&["diagnose"]).exits(0).says("node2: etcd is stopped; its data is still in");
    cluster.remove("node1").exits(3).says("removing node1 would leave 1 of 2 voters healthy");
    cluster.recover(&[]).exits(0).says("VERIFIED").says("3 of 3 voters healthy");
    cluster.on("node2", "pgrep -x etcd && ! ls -d /var/lib/etcd.rrecover-*").await;
    cluster.wait_ready(&["node2"]).await.unwrap();

    // A node that lost its etcd joins anew.
    lose_control_planes(&mut cluster, &["node2", "node4"]).await;

    // One leaves that is off, one that is on, and a worker.
    planes(&mut cluster, &["node2", "node3", "node5"], &[]);
    cluster.inflict("node2", Fault::Kill).await.unwrap();
    cluster.remove("node2").exits(0).says("VERIFIED").says("node2 is unreachable");
    planes(&mut cluster, &["node3", "node5"], &[]);
    cluster.remove("node3,node4").exits(0).says("VERIFIED");
    cluster.on("node3", LEFT).await;
    assert_eq!(cluster.nodes("node5").await, ["node5"]);
    let members = cluster.etcdctl("node5", "member list").await.unwrap();
    assert_eq!(members.lines().count(), 1, "{members}");
}

/// Ends kubeadm once etcd has failed to start: old ones would wait for that until their deadline, ten minutes.
const IMPATIENT: &str = "systemd-run --quiet --unit impatient sh -c 'until grep -qs \"new etcd member to join\" \
                         /var/lib/rrecover/*/join/kubeadm.log && grep -qs \"no space left\" \
                         /var/log/pods/*_etcd-*/etcd/*.log; do sleep 1; done; pkill -x kubeadm'";

/// kubeadm adds the member itself, and starts it later.
async fn a_control_plane_whose_member_cannot_join_weakens_nobody() {
    let mut cluster = two_control_planes("stacked-joining").await;
    assert_eq!(cluster.add().await.unwrap(), "node3");
    planes(&mut cluster, &["node1", "node2", "node3"], &[]);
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
async fn a_survivor_whose_kubelet_has_reached_no_api_server_is_restored() {
    let mut cluster = two_control_planes("stacked-restarted").await;
    cluster.kubectl("node1", "create configmap before").await.unwrap();
    cluster.inflict("node2", Fault::Replace).await.unwrap();
    cluster.on("node1", "pkill -KILL -x kube-apiserver; systemctl restart kubelet").await;

    planes(&mut cluster, &["node1", "node2"], &["node2"]);
    cluster.recover(&[]).exits(0).says("VERIFIED").says("2 of 2 API servers ready");
    cluster.kubectl("node2", "get configmap before").await.unwrap();
}

/// Starts a cluster of two control planes and no worker.
async fn two_control_planes(tag: &str) -> Rehearsal {
    let whole = Spec::stacked("");
    let two = |one| Kubernetes { control_plane: 2, workers: 0, ..one };
    let kubernetes = whole.kubernetes.clone().map(two);
    let cluster = Rehearsal::with(tag, Spec { kubernetes, ..whole }).await;
    cluster.wait_ready(&["node1", "node2"]).await.unwrap();
    cluster
}

impl Rehearsal {
    /// How many members the one on `host` knows.
    async fn members_at(&self, host: &str) -> usize {
        self.etcdctl(host, "member list").await.unwrap().lines().count()
    }
}
