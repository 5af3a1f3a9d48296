//! Tests the verdict for each kind of Kubernetes failure.

use super::{KubeDiagnosis, KubeVerdict, NodeVerdict};
use crate::chain::judge;
use crate::testing::{Cluster, NOW, PLANES, api, whole};
use rrecover_state::kube::service::Exit;
use rrecover_state::kube::status::{ApiView, Certificate, FileSystem, KubeHost, PodLog};
use rrecover_state::status::Unit;

/// The cluster's verdict, the host's, and what the sentence says.
fn expect(cluster: &Cluster, verdict: KubeVerdict, host: &str, is: NodeVerdict, says: &str) {
    let judged = cluster.judged();
    assert_eq!(judged.verdict, verdict, "{judged:#?}");
    let finding =
        judged.findings.iter().find(|finding| finding.host.as_deref() == Some(host)).unwrap();
    assert_eq!(finding.verdict, is, "{finding:?}");
    assert!(judged.sentence.contains(says), "{}", judged.sentence);
    if is != NodeVerdict::Healthy {
        assert!(judged.sentence.contains(host), "{}", judged.sentence);
        assert!(judged.next.contains(host), "{}", judged.next);
    }
}

#[test]
fn a_whole_cluster_is_healthy_and_nothing_is_to_be_done() {
    let judged = whole().judged();
    assert_eq!(judged.verdict, KubeVerdict::Ok);
    assert_eq!(judged.next, "");
    assert_eq!(judged.cluster_uid.as_deref(), Some("uid"));
    assert_eq!(judged.api_servers, PLANES);
}

#[test]
fn an_inventory_without_kubernetes_is_not_judged() {
    let mut cluster = whole();
    cluster.wanted.nodes.clear();
    assert!(judge(&cluster.wanted, &cluster.status).is_none());
}

#[test]
fn a_machine_that_is_down_is_told_from_one_that_only_ssh_does_not_reach() {
    let down = whole().off("c1").not_ready("c1");
    expect(&down, KubeVerdict::Degraded, "c1", NodeVerdict::HostDown, "c1 is unreachable");
    let serves = whole().off("w2");
    expect(
        &serves,
        KubeVerdict::Degraded,
        "w2",
        NodeVerdict::ServingWithoutSsh,
        "there is no SSH access to w2",
    );
}

#[test]
fn an_api_server_that_crashes_is_named_with_its_last_words() {
    let cluster = whole().host("c2", |kube| {
        kube.api = Some(Err("connection refused".to_owned()));
        kube.processes.clear();
        let exit = Exit { status: None, error: Some("unknown flag: --nonsense".to_owned()) };
        kube.facts.pods.exits.insert("kube-apiserver".to_owned(), exit);
    });
    expect(&cluster, KubeVerdict::Degraded, "c2", NodeVerdict::ApiServerCrash, "crashes");
    let finding = &cluster.judged().findings[1];
    assert!(finding.reasons.iter().any(|reason| reason.contains("--nonsense")), "{finding:?}");
}

#[test]
fn api_servers_without_an_etcd_do_not_crash_they_wait() {
    let mut cluster = whole().no_api("context deadline exceeded");
    for name in PLANES {
        cluster = cluster.host(name, |kube| {
            kube.processes.clear();
            let tail = vec!["dial tcp 10.0.0.1:2379: connect: connection refused".to_owned()];
            kube.logs.insert("kube-apiserver".to_owned(), PodLog { restarts: 4, tail });
        });
    }
    expect(
        &cluster,
        KubeVerdict::ApiDown,
        "c1",
        NodeVerdict::ApiServerDown,
        "the Kubernetes API is down",
    );
    assert!(cluster.judged().next.contains("repair etcd first"));
}

#[test]
fn an_api_server_that_is_up_and_not_ready_says_which_check_fails() {
    let cluster = whole().host("c3", |kube| {
        kube.api = Some(Ok(ApiView { failing: vec!["etcd".to_owned()], ..api() }));
    });
    expect(&cluster, KubeVerdict::Degraded, "c3", NodeVerdict::ApiServerDown, "2 of 3");
}

#[test]
fn a_full_disk_is_the_cause_of_what_comes_after_it() {
    let cluster = whole().not_ready("w1").host("w1", |kube| {
        kube.disks[0].free_bytes = 1 << 20;
        kube.kubelet = Unit::Failed;
    });
    expect(&cluster, KubeVerdict::Degraded, "w1", NodeVerdict::DiskFull, "the disk of w1 is full");
    let inodes = whole().host("w1", |kube| kube.disks[0].inodes_used_percent = Some(100));
    expect(&inodes, KubeVerdict::Degraded, "w1", NodeVerdict::DiskFull, "the disk of w1 is full");
    // A file system of 50 MiB, of which most is free, is not full.
    let small = whole().host("w1", |kube| {
        kube.disks[0] =
            FileSystem { size_bytes: 50 << 20, free_bytes: 40 << 20, ..kube.disks[0].clone() };
    });
    expect(&small, KubeVerdict::Ok, "w1", NodeVerdict::Healthy, "healthy");
}

#[test]
fn expired_certificates_are_judged_by_the_time_of_the_observation() {
    let mut cluster = whole().no_api("x509: certificate has expired or is not yet valid");
    for name in PLANES {
        cluster = cluster.host(name, |kube| kube.certificates[0].not_after = 1_700_000_000);
    }
    expect(&cluster, KubeVerdict::ApiDown, "c1", NodeVerdict::CertExpired, "have expired");
    assert!(cluster.judged().next.contains("clock"), "{}", cluster.judged().next);
}

#[test]
fn what_the_kubelet_signs_itself_may_end() {
    let cluster = whole().host("w1", |kube| {
        let path = "/var/lib/kubelet/pki/kubelet.crt".to_owned();
        let ended = Certificate { path, not_after: 1_700_000_000, ..kube.certificates[0].clone() };
        kube.certificates.push(ended);
    });
    expect(&cluster, KubeVerdict::Ok, "w1", NodeVerdict::Healthy, "healthy");
}

#[test]
fn a_kubelet_and_a_runtime_that_are_down_are_told_apart() {
    let kubelet = whole().not_ready("w1").host("w1", |kube| kube.kubelet = Unit::Inactive);
    expect(&kubelet, KubeVerdict::Degraded, "w1", NodeVerdict::KubeletDown, "the kubelet is down");
    let runtime = whole().not_ready("w1").host("w1", |kube| {
        kube.runtime = Some(("containerd".to_owned(), Unit::Failed));
    });
    expect(&runtime, KubeVerdict::Degraded, "w1", NodeVerdict::RuntimeDown, "runtime is down");
}

#[test]
fn a_partition_is_a_node_that_runs_and_reaches_no_api_server() {
    let cut = whole().not_ready("w1").host("w1", |kube| {
        for way in kube.reaches.values_mut() {
            *way = Err("timed out".to_owned());
        }
    });
    expect(&cut, KubeVerdict::Degraded, "w1", NodeVerdict::CutOff, "w1 cannot reach");
    // One way that is open is no partition.
    let one = whole().not_ready("w1").host("w1", |kube| {
        kube.reaches[0] = Err("timed out".to_owned());
    });
    expect(&one, KubeVerdict::Degraded, "w1", NodeVerdict::NotReady, "not ready");
    // Where sshd forbids forwarding nobody knows.
    let unknown = whole().not_ready("w1").host("w1", |kube| kube.reaches.clear());
    expect(&unknown, KubeVerdict::Degraded, "w1", NodeVerdict::NotReady, "not ready");
}

#[test]
fn a_host_that_is_to_join_and_a_node_that_nobody_wrote_down_are_named() {
    let mut cluster = whole();
    for host in cluster.status.hosts.values_mut() {
        let Some(Ok(KubeHost { api: Some(Ok(api)), .. })) = &mut host.kube else { continue };
        for node in api.nodes.iter_mut().flatten().filter(|node| node.name == "w2") {
            node.name = "stranger".to_owned();
        }
    }
    expect(&cluster, KubeVerdict::Degraded, "w2", NodeVerdict::NotJoined, "not registered");
    let judged = cluster.judged();
    let stranger = judged.findings.last().unwrap();
    assert_eq!((stranger.host.as_deref(), stranger.verdict), (None, NodeVerdict::Unlisted));
    assert_eq!(stranger.node, "stranger");
    let fresh = whole().host("w2", |kube| {
        kube.kubelet = Unit::Inactive;
        kube.node = None;
        kube.manifests.clear();
    });
    expect(&fresh, KubeVerdict::Degraded, "w2", NodeVerdict::Fresh, "not a node yet");
}

#[test]
fn a_proxy_that_sends_to_a_host_that_is_gone_is_remarked() {
    let cluster =
        whole().host("w1", |kube| kube.proxy_upstreams = Some(vec!["10.0.0.9:6443".to_owned()]));
    expect(&cluster, KubeVerdict::Ok, "w1", NodeVerdict::Healthy, "healthy");
    let finding = &cluster.judged().findings[3];
    assert_eq!(finding.reasons, ["the API proxy still forwards to 10.0.0.9:6443"]);
}

#[test]
fn a_certificate_that_ends_soon_or_is_not_in_use_yet_is_remarked() {
    let now = NOW.parse::<jiff::Timestamp>().unwrap().as_second();
    let soon = whole().host("c1", |kube| kube.certificates[0].not_after = now + 86_400);
    let reloaded = whole().host("c1", |kube| kube.certificates[0].written = now - 60);
    assert_eq!(reloaded.judged().next, "", "an API server reloads its serving certificate");
    let client = "/etc/kubernetes/ssl/apiserver-kubelet-client.crt";
    let renewed = reloaded.host("c1", |kube| client.clone_into(&mut kube.certificates[0].path));
    for (cluster, says) in
        [(soon, "apiserver.crt expires on 2026-11-22"), (renewed, "its old certificate")]
    {
        expect(&cluster, KubeVerdict::Ok, "c1", NodeVerdict::Healthy, "healthy");
        let reasons = &cluster.judged().findings[0].reasons;
        assert!(reasons.len() == 1 && reasons[0].contains(says), "{reasons:?}");
    }
}

#[test]
fn a_declared_host_that_is_well_is_said_so() {
    let mut cluster = whole();
    cluster.wanted.nodes[0].declared_broken = true;
    let judged = cluster.judged();
    assert_eq!(judged.verdict, KubeVerdict::Degraded);
    assert!(judged.sentence.contains("but c1 is still marked broken"), "{}", judged.sentence);
}

#[test]
fn without_a_look_at_any_control_plane_nothing_is_claimed() {
    let mut cluster = whole();
    for name in PLANES {
        cluster = cluster.off(name);
    }
    assert_eq!(cluster.judged().verdict, KubeVerdict::Unknown);
    let worker = &cluster.judged().findings[3];
    assert_eq!(worker.verdict, NodeVerdict::Unknown);
}

impl Cluster {
    pub(crate) fn judged(&self) -> KubeDiagnosis {
        judge(&self.wanted, &self.status).unwrap()
    }
}
