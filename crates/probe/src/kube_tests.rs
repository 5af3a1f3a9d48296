//! Tests the parsing of `kube.sh` output, with samples from lab hosts.

use super::kube::look;
use super::objects::{NODES, SYSTEM};
use super::sections::Sections;
use rrecover_ssh::LocalConnection;
use rrecover_state::kube::facts::NodeFacts;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::layout::KubeLayout;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::Unit;
use serde_json::json;
use std::time::Duration;

const SERVER: &str = "{kind: Pod, metadata: {name: kube-apiserver}, spec: {containers: [
    {image: 'kube-apiserver:v1.20.2@sha256:0', args: [--etcd-servers, 'https://a:2379,https://b:2379']}]}}";

fn read(text: &str) -> KubeHost {
    let mut layout = KubeLayout::usual();
    layout.pods.push(super::manifest("/api.json", SERVER));
    super::kube::read(&Sections::parse(text).unwrap(), layout)
}

/// The sections with the cluster's UID and nodes.
fn objects() -> String {
    let addresses = json!([{"type": "Hostname", "address": "node2"}, {"type": "InternalIP", "address": "10.0.0.2"}]);
    let nodes = json!({"items": [
        {"metadata": {"labels": {"node-role.kubernetes.io/master": ""}}, "status": {"nodeInfo": {"kubeletVersion": "v1.19.1"}}},
        {"spec": {"unschedulable": true}, "status": {"addresses": addresses}},
    ]});
    format!(
        "== objects {SYSTEM}\n|{}\n== objects {NODES}\n|{nodes}\n",
        json!({"metadata": {"uid": "u-1"}})
    )
}

#[cfg(feature = "test-hosts")]
#[test]
fn a_control_plane_is_read_whole() {
    let certificate = std::process::Command::new("openssl")
        .args(["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "/dev/null"])
        .args(["-subj", "/O=system:nodes/CN=system:node:node1", "-days", "30"])
        .output()
        .unwrap();
    let pem = String::from_utf8(certificate.stdout).unwrap();
    let pem: String = pem.lines().flat_map(|line| ["|", line, "\n"]).collect();
    let text = format!(
        "== machine\n|x86_64\n\
         == units\n|kubelet active\n|containerd active\n|crio absent\n|docker absent\n\
         == tools\n|kubelet 1.20.2\n|kubeadm 1.20.2\n|kubectl \n|ctr \n\
         == disks\n|/dev/vda 264129536 12000000 84000000 13% /\t/dev/vda 100 10 90 10% /\n\
         |/dev/vda 264129536 12000000 84000000 13% /\t/dev/vda 100 10 90 10% /\n\
         |tmpfs 1024 1024 0 100% /var/lib/my disk\ttmpfs 100 100 0 - /var/lib/my disk\n\
         == processes\n|kubelet 1700000000\n|kube-apiserver 1700000009\n|kube-apiserver 1700000005\n\
         == logs\n|kube-apiserver 3\n|-T stderr F one\n|-T stderr F two\n|kube-scheduler 0\n\
         == certificates\n|file /var/lib/kubelet/pki/kubelet-client-current.pem\n{pem}\
         |kubeconfig /etc/kubernetes/kubelet.conf\n|server https://localhost:6443\n\
         |path /var/lib/kubelet/pki/kubelet-client-current.pem\n\
         |written 1700000001 /var/lib/kubelet/pki/kubelet-client-current.pem\n\
         == proxy\n|is there\n|10.0.0.1:6443;\n|c2 10.0.0.2:6443\n\
         == api\n|0\n|[+]ping ok\n|[-]etcd failed: reason withheld\n|readyz check failed\n\
         {}\
         == csrs\n|listed\n|pending\n|\n== end\n",
        objects()
    );
    let host = read(&text);
    assert_eq!(host.node.as_deref(), Some("node1"));
    assert_eq!((host.machine.as_str(), host.kubelet), ("x86_64", Unit::Active));
    assert_eq!(host.runtime, Some(("containerd".to_owned(), Unit::Active)));
    assert_eq!(host.tools["kubelet"], "1.20.2");
    assert_eq!(host.runtime_clients, ["ctr"]);
    let disks: Vec<_> =
        host.disks.iter().map(|disk| (disk.mount.as_str(), disk.free_bytes)).collect();
    assert_eq!(disks, [("/", 84_000_000 * 1024), ("/var/lib/my disk", 0)]);
    assert_eq!(host.disks[0].inodes_used_percent, Some(10));
    assert_eq!(host.disks[1].inodes_used_percent, None);
    assert_eq!(host.manifests["kube-apiserver"].etcd_servers.len(), 2);
    assert_eq!(host.logs["kube-apiserver"].restarts, 3);
    assert_eq!(host.logs["kube-apiserver"].tail, ["T stderr F one", "T stderr F two"]);
    assert_eq!(host.certificates.len(), 1);
    let one = &host.certificates[0];
    assert_eq!((one.not_after - one.not_before, one.written), (30 * 24 * 3600, 1_700_000_001));
    assert_eq!(host.processes["kube-apiserver"], 1_700_000_005);
    assert_eq!(host.kubelet_server.as_deref(), Some("https://localhost:6443"));
    assert_eq!(host.kubeconfigs["/etc/kubernetes/kubelet.conf"], "https://localhost:6443");
    assert_eq!(host.proxy_upstreams.unwrap(), ["10.0.0.1:6443", "10.0.0.2:6443"]);
    let api = host.api.unwrap().unwrap();
    assert_eq!(api.failing, ["etcd"]);
    assert_eq!(api.cluster_uid.as_deref(), Some("u-1"));
    assert_eq!(api.pending_csrs, Some(1));
    let nodes = api.nodes.unwrap();
    assert_eq!(nodes.len(), 2);
    assert!(nodes[0].control_plane && !nodes[0].unschedulable);
    assert!(!nodes[1].control_plane && nodes[1].unschedulable);
    assert_eq!(nodes[1].addresses, ["10.0.0.2"]);
}

#[test]
fn versions_are_read() {
    let host = read(&format!("== units\n== api\n|0\n|[+]ping ok\n{}== end\n", objects()));
    let nodes = host.api.unwrap().unwrap().nodes.unwrap();
    assert_eq!((&*host.api_server_version, &*nodes[0].kubelet_version), ("1.20.2", "v1.19.1"));
}

#[test]
fn kube_vip_can_hold_its_address_only_if_it_runs_or_waits_for_the_api_server() {
    let pod = "{kind: Pod, metadata: {name: kube-vip}, spec: {containers: [{image: a, env: [{name: address, value: 10.0.0.100}]}]}}";
    for (process, api, count) in
        [("", objects(), 0), ("|runs kube-vip\n", objects(), 1), ("", String::new(), 1)]
    {
        let text = format!("== units\n== endpoint\n{process}{api}== end\n");
        let mut layout = KubeLayout::usual();
        layout.static_pod_path = Some(layout.manifest_dir.to_string());
        layout.pods.push(super::manifest("/kube-vip.json", pod));
        let facts =
            super::node::with_pods(NodeFacts::default(), &Sections::parse(&text).unwrap(), &layout);
        assert_eq!(facts.endpoint.virtual_addresses.len(), count, "{text}");
    }
}

#[test]
fn an_api_server_that_does_not_answer_says_why() {
    let text = "== units\n== api\n|1\n|The connection to the server was refused\n|\n== end\n";
    let api = read(text).api.unwrap();
    assert_eq!(api.unwrap_err(), "The connection to the server was refused");
    // `timeout` ends kubectl without a word.
    let text = "== units\n== api\n|124\n|\n== end\n";
    assert!(read(text).api.unwrap().unwrap_err().contains("no answer"));
    assert!(read("== units\n== end\n").api.is_none());
}

#[test]
fn a_host_without_kubernetes_shows_nothing_of_it() {
    let host = read("== units\n|kubelet absent\n|containerd absent\n== proxy\n== end\n");
    assert_eq!(host.kubelet, Unit::Absent);
    assert!(host.runtime.is_none() && host.proxy_upstreams.is_none() && host.node.is_none());
}

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_file_that_ends_in_the_middle_of_a_line_hides_no_other() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    std::fs::write(path("a.crt"), "-----BEGIN CERTIFICATE-----\nMIIC").unwrap();
    let made = std::process::Command::new("openssl")
        .args(["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "/dev/null"])
        .args(["-subj", "/CN=whole", "-out", &path("b.crt")])
        .output();
    assert!(made.unwrap().status.success());
    for name in ["admin.conf", "kubelet.conf"] {
        std::fs::write(path(name), "    server: https://localhost:6443").unwrap();
    }
    std::fs::write(path("kube-apiserver.yaml"), SERVER).unwrap();
    let (config_dir, manifest_dir, cert_dir) = (path("."), path("."), path("."));
    let kube = KubePaths { config_dir, manifest_dir, cert_dir, ..KubePaths::default() };
    let (here, paths) = (LocalConnection::new("node1"), (&kube, &EtcdPaths::default()));
    let limits = super::ProbeLimits { host: Duration::from_secs(60), ..Default::default() };
    let host = look(&here, None, paths, &[], &limits).await.unwrap();
    assert!(host.certificates.iter().any(|one| one.path.ends_with("b.crt")));
    assert_eq!(host.kubelet_server.as_deref(), Some("https://localhost:6443"));
    assert_eq!(host.api_server_version, "1.20.2");
}

/// The kubelet is a stand-in that counts its starts.
#[tokio::test]
async fn a_binary_is_asked_for_its_version_again_only_after_it_has_changed() {
    let directory = tempfile::tempdir().unwrap();
    let bin_dir = directory.path().display().to_string();
    let (kube, etcd) = (KubePaths::default(), EtcdPaths { bin_dir, ..EtcdPaths::default() });
    let (here, limits) = (LocalConnection::new("upgraded"), super::ProbeLimits::patient());
    for version in ["1.35.10", "1.36.3"] {
        let script = format!("#!/bin/sh\nprintf x >>\"$0.starts\"; echo Kubernetes v{version}");
        rrecover_testing::write_script(directory.path().join("kubelet"), &script);
        for _ in 0..2 {
            let host = look(&here, None, (&kube, &etcd), &[], &limits).await.unwrap();
            assert_eq!(host.tools["kubelet"], version);
        }
    }
    assert_eq!(std::fs::read_to_string(directory.path().join("kubelet.starts")).unwrap(), "xx");
}
