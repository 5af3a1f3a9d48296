//! Clusters that Kubespray itself built are recovered, and Kubespray accepts them afterwards.

use crate::bootstrapped::back_up;
use crate::recovered::planes;
use crate::rehearsal::Rehearsal;
use futures_util::future::join_all;
use rrecover_lab::{Groups, Kubespray, Spec};
use std::collections::BTreeSet;

const CONTROL_PLANES: [&str; 3] = ["node1", "node2", "node3"];
const DESCRIBE: &str = include_str!("kubespray/describe-host.sh");
/// What no step may change.
const OBJECTS: &str = "set -e; kubectl get secret before -o jsonpath='{.data}'
    kubectl get namespaces,serviceaccounts,services,clusterroles -A -o jsonpath='{.items[*].metadata.uid}'";

/// How Kubespray is configured.
#[derive(Debug, Clone, Copy)]
enum Variation {
    Default = 1,
    Hardened,
    KubeadmsEtcd,
}

/// Each story takes half an hour with its first build, so `make test-all` runs the one that its seed selects.
mod needs_checkout_of_kubespray {
    use super::{Variation, story};

    #[tokio::test]
    async fn the_cluster_of_the_seed() {
        let all = [Variation::Default, Variation::Hardened, Variation::KubeadmsEtcd];
        Box::pin(story(all[crate::variation::seed() % all.len()])).await;
    }

    mod reliability {
        use super::{Variation, story};

        #[tokio::test]
        async fn the_default_cluster() {
            Box::pin(story(Variation::Default)).await;
        }

        #[tokio::test]
        async fn a_hardened_cluster() {
            Box::pin(story(Variation::Hardened)).await;
        }

        #[tokio::test]
        async fn a_cluster_with_kubeadms_etcd() {
            Box::pin(story(Variation::KubeadmsEtcd)).await;
        }
    }
}

/// Each variation has a subnet of its own, because a snapshot holds the hosts' addresses.
#[expect(clippy::print_stdout, reason = "the log says which variation has run")]
async fn story(variation: Variation) {
    println!("variation: {variation:?}");
    let (spec, hardened) = match variation {
        Variation::Default => (Spec::kubernetes(""), false),
        Variation::Hardened => (Spec::kubernetes(""), true),
        Variation::KubeadmsEtcd => (Spec::stacked(""), false),
    };
    let kubespray = Some(Kubespray { checkout: crate::checkout::of("kubespray"), hardened });
    let number = variation as u8;
    let spec = Spec { kubespray, subnet: Some(format!("10.214.{number}.0/24")), ..spec };
    let mut cluster = Rehearsal::with(&format!("kubespray{number}"), spec).await;
    cluster.on("node3", "kubectl create secret generic before --from-literal=a=b").await;
    let objects = cluster.on("node3", OBJECTS).await;
    let control_plane = cluster.on("node2", DESCRIBE).await;
    let worker = cluster.on("node4", DESCRIBE).await;

    for host in ["node1", "node2"] {
        cluster.replace(host).await.unwrap();
    }
    planes(&mut cluster, &CONTROL_PLANES, &["node1", "node2"]);
    let options = ["--limit", "etcd,kube_control_plane", "-e", "etcd_retries=10"];
    cluster.recover(&options).exits(0).says("VERIFIED").says("3 of 3 API servers ready");
    planes(&mut cluster, &CONTROL_PLANES, &[]);
    assert_eq!(cluster.on("node2", OBJECTS).await, objects);
    let mut differences = compare(&cluster, "node2", &control_plane).await;

    let kube_node = vec!["node4".to_owned(), cluster.add().await.unwrap()];
    let groups = Groups { kube_node, ..cluster.groups().clone() };
    cluster.set_groups(groups).unwrap();
    cluster.rrecover(&["play", "scale", "--yes"]).exits(0).says("VERIFIED");
    differences.extend(compare(&cluster, "node5", &worker).await);
    cluster.remove("node4").exits(0).says("VERIFIED");
    cluster.forget(&["node4"]);

    let (_store, backup) = back_up(&cluster, "etcd,control-plane,programs");
    for host in CONTROL_PLANES {
        cluster.replace(host).await.unwrap();
    }
    cluster
        .rrecover(&["play", "bootstrap-from-backup", "--yes", "-e", &backup])
        .exits(0)
        .says("VERIFIED");
    for host in CONTROL_PLANES {
        differences.extend(compare(&cluster, host, &control_plane).await);
    }

    reboot(&cluster).await;
    run_kubespray(&cluster).await;
    assert_eq!(cluster.on("node2", OBJECTS).await, objects);
    assert_listed(differences);
}

/// How a host differs from the description of one that Kubespray built.
async fn compare(cluster: &Rehearsal, host: &str, original: &str) -> Vec<String> {
    let rebuilt = cluster.on(host, DESCRIBE).await;
    let [original, rebuilt] =
        [original, &rebuilt].map(|text| text.lines().collect::<BTreeSet<_>>());
    let lacks = original.difference(&rebuilt).map(|line| format!("{host} lacks {line}"));
    let has = rebuilt.difference(&original).map(|line| format!("{host} has {line}"));
    lacks.chain(has).collect()
}

fn assert_listed(mut differences: Vec<String>) {
    let listed = std::fs::read_to_string("tests/kubernetes/kubespray/differences.txt").unwrap();
    let listed = listed.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let listed = regex::RegexSet::new(listed.map(|pattern| format!("^node. {pattern}"))).unwrap();
    differences.retain(|line| !listed.is_match(line));
    assert!(differences.is_empty(), "{differences:#?}");
}

async fn reboot(cluster: &Rehearsal) {
    let nodes = ["node1", "node2", "node3", "node5"];
    assert_eq!(cluster.nodes("node3").await, nodes);
    for host in nodes {
        cluster.kill(host).await.unwrap();
    }
    for host in nodes {
        cluster.start(host).await.unwrap();
    }
    for host in nodes {
        let ready = "until kubectl --kubeconfig /etc/kubernetes/kubelet.conf get --raw /readyz; do sleep 2; done";
        let ready = if host == "node5" { "until pgrep nginx; do sleep 2; done" } else { ready };
        cluster.on(host, ready).await;
    }
}

/// `cluster.yml` succeeds, and restarts neither etcd nor the worker's API proxy.
async fn run_kubespray(cluster: &Rehearsal) {
    let processes = async || {
        let etcd = join_all(CONTROL_PLANES.map(|host| cluster.on(host, "pgrep -x etcd"))).await;
        (etcd, cluster.on("node5", "pgrep -o nginx").await)
    };
    let before = processes().await;
    let mut play = std::process::Command::new(cluster.directory().join("kubespray/play"));
    assert!(play.args(["cluster.yml", "--diff"]).status().unwrap().success());
    assert_eq!(processes().await, before);
    cluster.rrecover(&["diagnose"]).exits(0).says("Kubernetes is healthy");
}
