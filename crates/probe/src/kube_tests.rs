//! Tests the probe of Kubernetes on stand-ins in a directory, and the parsing of `kube.sh` output.

use super::collector::tests::Directory;
use super::kube::look;
use super::objects::{NODES, SYSTEM};
use super::sections::Sections;
use rrecover_ssh::LocalConnection;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::layout::KubeLayout;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::Unit;
use serde_json::json;

const SERVER: &str = "{kind: Pod, metadata: {name: kube-apiserver}, spec: {containers: [
    {image: 'kube-apiserver:v1.20.2@sha256:0', args: [--etcd-servers, 'https://a:2379,https://b:2379']}]}}";

/// Probes a directory that stands in for `/etc/kubernetes` and for the directory of binaries.
async fn probe(place: &Directory) -> KubeHost {
    let (config_dir, manifest_dir, cert_dir) =
        (place.root().to_owned(), place.path("manifests"), place.path("pki"));
    let kube = KubePaths { config_dir, manifest_dir, cert_dir, ..KubePaths::default() };
    let etcd = EtcdPaths { bin_dir: place.root().to_owned(), ..EtcdPaths::default() };
    let here = LocalConnection::new(place.root());
    look(&here, None, (&kube, &etcd), &[], &super::ProbeLimits::patient()).await.unwrap()
}

/// Returns a host without Kubernetes, to which `text` is added as the output of `kube.sh`.
async fn read_with(text: &str, change: impl FnOnce(&mut KubeLayout)) -> KubeHost {
    let place = Directory::with(&[]);
    place.tool("systemctl", "");
    let mut host = probe(&place).await;
    change(&mut host.layout);
    super::kube_answers::add(host, &Sections::parse(text).unwrap(), "")
}

async fn read(text: &str) -> KubeHost {
    read_with(text, |_| ()).await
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

/// Shows an active kubelet and containerd, and no other unit.
const SYSTEMCTL: &str = r#"[ "$1" = show ] && shift 3 && for unit; do
    case $unit in kubelet | containerd) load=loaded ;; *) load=not-found ;; esac
    printf '%s\n' "Id=$unit.service" LoadState=$load ActiveState=active "ExecStart={ path=${0%/*}/$unit ; }" ''
done"#;

#[cfg(feature = "test-hosts")]
#[tokio::test]
async fn a_control_plane_is_read_whole() {
    let certificate = std::process::Command::new("openssl")
        .args(["req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "/dev/null"])
        .args(["-subj", "/O=system:nodes/CN=system:node:node1", "-days", "30"])
        .output()
        .unwrap();
    let place = Directory::with(&[
        // A file that ends in the middle of a line hides no other.
        ("pki/a.crt", "-----BEGIN CERTIFICATE-----\nMIIC"),
        ("pki/b.crt", &String::from_utf8(certificate.stdout).unwrap()),
        ("pki/b.key", ""),
        ("kubelet.conf", "    server: https://localhost:6443"),
        ("manifests/kube-apiserver.yaml", SERVER),
        ("containerd", "no program"),
    ]);
    place.tool("systemctl", SYSTEMCTL);
    place.tool("kubelet", "echo Kubernetes v1.20.2");
    place.tool("ctr", "");
    let host = probe(&place).await;
    assert_eq!(host.node.as_deref(), Some("node1"));
    assert_eq!((host.machine.as_str(), host.kubelet), (std::env::consts::ARCH, Unit::Active));
    assert_eq!(host.runtime, Some(("containerd".to_owned(), Unit::Active)));
    assert_eq!((&*host.tools["kubelet"], &*host.api_server_version), ("1.20.2", "1.20.2"));
    assert!(host.runtime_clients.contains(&"ctr".to_owned()));
    assert_eq!(host.disks[0].mount, "/");
    assert_eq!(host.manifests["kube-apiserver"].etcd_servers.len(), 2);
    let one = &host.certificates[0];
    assert_eq!((&one.path, one.has_key), (&place.path("pki/b.crt"), true));
    assert_eq!(one.not_after - one.not_before, 30 * 24 * 3600);
    assert!((one.not_before..=host.facts.system.now).contains(&one.written));
    assert_eq!(host.kubelet_server.as_deref(), Some("https://localhost:6443"));
    let damaged = &host.facts.inputs.damaged;
    assert_eq!(damaged[&place.path("containerd")], "is not a program");
    assert_eq!(damaged[&place.path("admin.conf")], "is missing");
    assert!(host.facts.has_intact(&place.path("kubelet")));
}

#[tokio::test]
async fn the_answers_of_the_api_server_and_the_backends_of_a_proxy_are_read() {
    let text = format!(
        "== proxy\n|is there\n|10.0.0.1:6443;\n|c2 10.0.0.2:6443\n\
         == api\n|0\n|[+]ping ok\n|[-]etcd failed: reason withheld\n|readyz check failed\n\
         {}\
         == csrs\n|listed\n|pending\n|\n== end\n",
        objects()
    );
    let host = read(&text).await;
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
    assert_eq!(nodes[0].kubelet_version, "v1.19.1");
}

#[tokio::test]
async fn kube_vip_can_hold_its_address_only_if_it_runs_or_waits_for_the_api_server() {
    let pod = "{kind: Pod, metadata: {name: kube-vip}, spec: {containers: [{image: a, env: [{name: address, value: 10.0.0.100}]}]}}";
    for (process, api, count) in
        [("", objects(), 0), ("|runs kube-vip\n", objects(), 1), ("", String::new(), 1)]
    {
        let text = format!("== endpoint\n{process}{api}== end\n");
        let host = read_with(&text, |layout| {
            layout.static_pod_path = Some(layout.manifest_dir.to_string());
            layout.pods.push(super::manifest("/kube-vip.json", pod));
        });
        assert_eq!(host.await.facts.endpoint.virtual_addresses.len(), count, "{text}");
    }
}

#[tokio::test]
async fn an_api_server_that_does_not_answer_says_why() {
    let text = "== api\n|1\n|The connection to the server was refused\n|\n== end\n";
    let api = read(text).await.api.unwrap();
    assert_eq!(api.unwrap_err(), "The connection to the server was refused");
    // `timeout` ends kubectl without a word.
    let text = "== api\n|124\n|\n== end\n";
    assert!(read(text).await.api.unwrap().unwrap_err().contains("no answer"));
}

#[tokio::test]
async fn a_host_without_kubernetes_shows_nothing_of_it() {
    let host = read("== proxy\n== end\n").await;
    assert_eq!(host.kubelet, Unit::Absent);
    assert!(
        host.runtime.is_none()
            && host.proxy_upstreams.is_none()
            && host.node.is_none()
            && host.api.is_none()
    );
}

/// The kubelet is a stand-in that counts its starts.
#[tokio::test]
async fn a_binary_is_asked_for_its_version_again_only_after_it_has_changed() {
    let place = Directory::with(&[]);
    for version in ["1.35.10", "1.36.3"] {
        place.tool("kubelet", &format!("printf x >>\"$0.starts\"; echo Kubernetes v{version}"));
        for _ in 0..2 {
            assert_eq!(probe(&place).await.tools["kubelet"], version);
        }
    }
    assert_eq!(std::fs::read_to_string(place.path("kubelet.starts")).unwrap(), "xx");
}
