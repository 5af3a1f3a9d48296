//! What differs from k3s while the cluster keeps its data: pods that fail under a running server, and pods that
//! answer while it is stopped.

use super::{HEALTHY, NO_PODS, drop_in, is_diagnosed, servers, until};
use crate::rehearsal::Rehearsal;

const MANIFESTS: &str = "/var/lib/rancher/rke2/agent/pod-manifests";

pub(super) async fn faults_of_pods_are_named_and_stopped_servers_are_started() {
    let lab = servers("rke2-faults", 3, 0).await;
    is_diagnosed(&lab, HEALTHY);
    failing_pods_are_named(&lab).await;
    a_member_whose_pod_crashes_on_its_data_is_replaced(&lab).await;
    a_stopped_server_is_started_although_its_member_is_healthy(&lab).await;
    a_slow_start_is_waited_for(&lab).await;
}

/// The server writes its manifests again when it starts.
async fn failing_pods_are_named(lab: &Rehearsal) {
    let unknown_flag = "s/^  - args:/&\\n    - --no-such-flag/";
    for (pod, edit, named) in [
        ("kube-scheduler", unknown_flag, "kube-scheduler exits: "),
        ("kube-apiserver", unknown_flag, "unknown flag: --no-such-flag"),
        ("etcd", "s/image: .*/image: gone\\n    imagePullPolicy: Never/", "ErrImageNeverPull"),
    ] {
        let edit = format!("sed -i -e '{edit}' -e 's/^  uid: ./  uid: 00/' {MANIFESTS}/{pod}.yaml");
        lab.exec("node3", &edit).await.unwrap();
        is_diagnosed(lab, named);
    }
    lab.exec("node3", "systemctl restart rke2-server").await.unwrap();
    is_diagnosed(lab, HEALTHY);
}

/// Only the pod's log has the error: the server keeps running.
async fn a_member_whose_pod_crashes_on_its_data_is_replaced(lab: &Rehearsal) {
    let damage = "pkill -STOP -x etcd; cd /var/lib/rancher/rke2/server/db/etcd/member/snap
        dd if=/dev/urandom of=db bs=4096 count=4 conv=notrunc; pkill -KILL -x etcd";
    lab.exec("node3", damage).await.unwrap();
    // A container that has just restarted has logged no error yet, and a probe at that moment makes the run refuse.
    let backs_off = "grep -q 'back-off 1m20s restarting failed container=etcd' /var/lib/rancher/rke2/agent/logs/kubelet.log";
    until(lab, "node3", backs_off).await;
    is_diagnosed(lab, "etcd's log reports a checksum error");
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.assert_keys("node3").await;
}

async fn a_stopped_server_is_started_although_its_member_is_healthy(lab: &Rehearsal) {
    lab.exec("node2", "systemctl stop rke2-server && pgrep -x etcd").await.unwrap();
    lab.rrecover(&["diagnose"]).says("rke2-server is down on node2");
    lab.recover(&[]).exits(0).says("VERIFIED");
    lab.exec("node2", "systemctl is-active rke2-server").await.unwrap();
}

/// The delay stands in for the import of images. Members that are still starting must not be taken for lost ones.
async fn a_slow_start_is_waited_for(lab: &Rehearsal) {
    let members = lab.members("node1").await;
    for host in ["node2", "node3"] {
        lab.exec(host, &format!("rke2-killall.sh; until {NO_PODS}; do sleep 1; done"))
            .await
            .unwrap();
        drop_in(lab, host, "ExecStartPre=sleep 100").await;
    }
    lab.recover(&[]).exits(0).says("VERIFIED");
    assert_eq!(lab.members("node1").await, members);
    for host in ["node2", "node3"] {
        drop_in(lab, host, "").await;
    }
}
