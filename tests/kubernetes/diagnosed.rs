//! What `diagnose` names: one cluster, broken in one way after another, beside hosts that hang.

use crate::rehearsal::Rehearsal;
use rrecover_lab::{Fault, Groups};
use std::time::{Duration, Instant};

/// Kubelets are missed after 40 s, and a container that ends is started again after a pause.
const PATIENCE: Duration = Duration::from_secs(180);

/// Diagnoses until the words are said of the host on one line, and gives all that was said.
fn until_said(cluster: &Rehearsal, host: &str, words: &str) -> String {
    let start = Instant::now();
    loop {
        let ran = cluster.rrecover(&["diagnose"]).exits(0);
        let named = |line: &str| {
            line.trim_start_matches("cause: ").starts_with(host) && line.contains(words)
        };
        if ran.said.lines().any(named) {
            return ran.said;
        }
        assert!(start.elapsed() < PATIENCE, "no `{words}` of {host} in\n{}", ran.said);
        std::thread::sleep(Duration::from_secs(1));
    }
}

/// The bastion sees the host, but the host sees no control plane.
async fn cut_off(cluster: &Rehearsal, host: &str) {
    for plane in ["node1", "node2", "node3"] {
        let address = &cluster.host(plane).unwrap().address;
        cluster.on(host, &format!("iptables -A OUTPUT -d {address} -j DROP")).await;
    }
}

pub(crate) async fn each_failure_of_a_cluster_is_named(cluster: &mut Rehearsal) {
    let whole = cluster.rrecover(&["diagnose"]).exits(0);
    let whole = whole.says("Kubernetes is healthy: 3 of 3 API servers ready");
    whole.says("etcd is healthy: 3 of 3 voters healthy");

    cluster.inflict("node3", Fault::CrashApiserver).await.unwrap();
    // Until its first start, the newest log is that of the killed process, which may have an error of its own.
    let said = until_said(cluster, "node3", "kube-apiserver exited: Error: unknown flag");
    assert!(said.contains("API server crashes"), "{said}");
    assert!(said.contains("2 of 3 API servers ready"), "{said}");

    cluster.inflict("node4", Fault::StopKubelet).await.unwrap();
    until_said(cluster, "node4", "kubelet is down");
    cluster.inflict("node4", Fault::Start).await.unwrap();

    cut_off(cluster, "node4").await;
    let said = until_said(cluster, "node4", "partitioned");
    assert!(said.contains("node4: cannot reach "), "{said}");
    cluster.on("node4", "iptables -F OUTPUT").await;
    cluster.wait_ready(&["node4"]).await.unwrap();

    cluster.inflict("node4", Fault::Kill).await.unwrap();
    let said = until_said(cluster, "node4", "unreachable");
    assert!(said.contains("node4 is unreachable"), "{said}");

    cluster.inflict("node4", Fault::Start).await.unwrap();
    cluster.recover(&[]).exits(0).says("3 of 3 API servers ready");
}

/// All at once, while half of the hosts accept connections and never answer.
pub(crate) async fn hosts_that_hang_hide_no_failure(cluster: &mut Rehearsal) {
    let spares = ["node6", "node7", "node8", "node9", "node10"];
    let groups = cluster.groups().clone();
    let kube_node = groups.kube_node.iter().cloned().chain(spares.map(str::to_owned)).collect();
    cluster.set_groups(Groups { kube_node, ..groups }).unwrap();
    for host in spares {
        cluster.inflict(host, Fault::Hang).await.unwrap();
    }

    cluster.inflict("node2", Fault::CrashApiserver).await.unwrap();
    cluster.inflict("node3", Fault::WipeData).await.unwrap();
    cluster.inflict("node4", Fault::FillDisk).await.unwrap();
    cluster.inflict("node5", Fault::Kill).await.unwrap();
    until_said(cluster, "node2", "API server crashes");
    let said = until_said(cluster, "node5", "unreachable");
    for (host, words) in [("node3", "storage lost"), ("node4", "disk full")] {
        let named = |line: &str| line.starts_with(host) && line.contains(words);
        assert!(said.lines().any(named), "no `{words}` of {host} in\n{said}");
    }
    cluster.inflict("node5", Fault::Start).await.unwrap();
    cut_off(cluster, "node5").await;
    until_said(cluster, "node5", "partitioned");
}
