//! `remove-node`: workers and control planes, online and off, the first and the others, behind a load
//! balancer.

use crate::rehearsal::Rehearsal;
use rrecover_lab::Fault;

/// No proxy, manifest, etcd or API of those that stay knows the address any more.
async fn no_trace(cluster: &Rehearsal, node: &str, stays: &[&str]) {
    let address = cluster.host(node).unwrap().address.clone();
    assert!(!cluster.nodes(stays[0]).await.contains(&node.to_owned()));
    for host in stays.iter().chain(&["lb"]) {
        let places = "/etc/haproxy/haproxy.cfg /etc/etcd.env \
                      /etc/kubernetes/manifests/kube-apiserver.yaml";
        let traces = format!(
            "for one in {places}; do grep -H '{address}[:,;]' $one 2>/dev/null; done; true"
        );
        assert_eq!(cluster.on(host, &traces).await, "", "{host}");
        // The API servers of all hosts show etcd the first one's `node` certificate.
        let certificates =
            format!("ls /etc/ssl/etcd/ssl 2>/dev/null | grep -e '^[am].*-{node}[.-]' || true");
        assert_eq!(cluster.on(host, &certificates).await, "", "{host}");
    }
}

async fn members(cluster: &Rehearsal, host: &str) -> Vec<String> {
    let list = cluster.etcdctl(host, "member list").await.unwrap();
    list.lines().filter_map(|line| line.split(", ").nth(2)).map(str::to_owned).collect()
}

pub(crate) async fn nodes_leave_one_after_the_other_until_one_control_plane_is_left(
    cluster: &mut Rehearsal,
) {
    cluster.clear().await;
    let all = ["node1", "node2", "node3", "node4", "node5"];
    cluster.wait_ready(&all).await.unwrap();
    cluster.apply_workload("node1").await.unwrap();

    // A name that no host has: nothing is contacted.
    cluster.remove("node9").exits(1).says("`node9`");
    // Two of three members would be left, of which one is down.
    cluster.inflict("node3", Fault::Kill).await.unwrap();
    cluster.remove("node1").exits(3).says("removing node1 would leave 1 of 2 voters healthy");
    cluster.inflict("node3", Fault::Start).await.unwrap();
    cluster.wait_ready(&all).await.unwrap();

    // An online worker whose pods a budget keeps until others are there.
    let uids = "get nodes -o jsonpath='{.items[*].metadata.uid}'";
    let ran = cluster.remove("node4").exits(0).says("VERIFIED").says("next: take node4 out");
    ran.says("Kubernetes is healthy: 3 of 3 API servers ready");
    no_trace(cluster, "node4", &["node1", "node2", "node3", "node5"]).await;
    cluster.wait_workload("node1").await.unwrap();
    cluster.on("node4", "! systemctl is-active kubelet && ! test -e /etc/kubernetes").await;
    cluster.on("node4", "! pgrep -x busybox && ! pgrep -x nginx").await;
    let before = cluster.kubectl("node1", uids).await.unwrap();
    let again = cluster.remove("node4").exits(0);
    assert!(again.said.contains("no changes needed"), "{}", again.said);
    assert_eq!(cluster.kubectl("node1", uids).await.unwrap(), before);
    cluster.forget(&["node4"]);

    // A control plane with its etcd member that is off: nothing waits for it.
    cluster.inflict("node3", Fault::Kill).await.unwrap();
    let ran = cluster.remove("node3").exits(0).says("VERIFIED").says("node3 is unreachable");
    ran.says("Kubernetes is healthy: 2 of 2 API servers ready").says("next: take node3 out");
    no_trace(cluster, "node3", &["node1", "node2", "node5"]).await;
    assert_eq!(members(cluster, "node2").await.len(), 2);
    cluster.forget(&["node3"]);

    // The first control plane, online, and a worker that is off, in one go.
    cluster.inflict("node5", Fault::Kill).await.unwrap();
    cluster.remove("node1,node5").exits(0).says("VERIFIED").says("next: take node1 and node5 out");
    for node in ["node1", "node5"] {
        no_trace(cluster, node, &["node2"]).await;
    }
    assert_eq!(members(cluster, "node2").await.len(), 1);
    cluster.on("node1", "! systemctl is-active etcd && ! test -e /etc/kubernetes").await;
    cluster
        .on("node1", "! find /etc /var/lib | grep -E '/(ca.key|ca-key.pem|sa.key|snap/db)$'")
        .await;
    cluster.on("lb", "[ $(grep -c '^ *server ' /etc/haproxy/haproxy.cfg) = 1 ]").await;
    cluster.forget(&["node1", "node5"]);
    cluster.wait_ready(&["node2"]).await.unwrap();
    cluster
        .rrecover(&["diagnose"])
        .exits(0)
        .says("Kubernetes is healthy: 1 of 1 API servers ready");
}
