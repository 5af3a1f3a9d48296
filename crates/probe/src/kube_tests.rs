//! Tests the probe of Kubernetes on stand-ins in a directory.

use crate::api::objects::{Objects, SYSTEM};
use crate::collector::Collector;
use crate::collector::tests::Directory;
use crate::kube::Kubernetes;
use crate::node::{Adaptation, endpoint};
use crate::parts::Inspector;
use rrecover_ssh::LocalConnection;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::kube::status::KubeHost;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::status::Unit;
use rrecover_testing::fake::FakeConnection;
use rrecover_testing::virtual_host::VirtualHost;

const SERVER: &str = "{kind: Pod, metadata: {name: kube-apiserver}, spec: {containers: [
    {image: 'kube-apiserver:v1.20.2@sha256:0', args: [--etcd-servers, 'https://a:2379,https://b:2379']}]}}";

/// Probes a directory that stands in for `/etc/kubernetes` and for the directory of binaries.
async fn probe(place: &Directory) -> KubeHost {
    let (config_dir, manifest_dir, cert_dir) =
        (place.root().to_owned(), place.path("manifests"), place.path("pki"));
    let kube = KubePaths { config_dir, manifest_dir, cert_dir, ..KubePaths::default() };
    let etcd = EtcdPaths { bin_dir: place.root().to_owned(), ..EtcdPaths::default() };
    let here = LocalConnection::new(place.root());
    let limits = super::ProbeLimits::patient();
    let reader = Kubernetes::new((&kube, &etcd), &limits, Some(&[]));
    Box::pin(Collector::new(&here, None, &limits, place.root()).read(|host| reader.read(host)))
        .await
        .unwrap()
}

/// Returns a host without Kubernetes.
async fn empty() -> KubeHost {
    let place = Directory::with(&[]);
    place.tool("systemctl", "");
    probe(&place).await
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

/// The host's files are stand-ins.
#[tokio::test]
async fn a_proxy_has_its_backends_and_kube_vip_its_address_only_if_it_runs_or_waits_for_the_api_server()
 {
    let pod = "{kind: Pod, metadata: {name: kube-vip}, spec: {containers: [{image: a, env: [{name: address, value: 10.0.0.100}]}]}}";
    let mut host = empty().await;
    host.layout.static_pod_path = Some(host.layout.manifest_dir.to_string());
    host.layout.pods.push(super::manifest("/kube-vip.json", pod));
    for (process, answer, count) in [
        ("", r#"{"metadata":{"uid":"1"}}"#, 0),
        ("kube-vip", r#"{"metadata":{"uid":"1"}}"#, 1),
        ("", "", 1),
    ] {
        let files = VirtualHost::default()
            .file("/proc/7/comm", process)
            .file(&format!("{}/nginx-proxy.yml", host.layout.manifest_dir), "")
            .file(
                "/etc/nginx/nginx.conf",
                "server 10.0.0.1:6443;\nserver c2 10.0.0.2:6443\nserver 10.0.0.3:80;\n",
            );
        let connection = FakeConnection::new("node").answering(move |it| {
            Some(Ok(FakeConnection::says(files.answer(&it.script, |_| None))))
        });
        let read = |it: &Inspector<'_>| endpoint::read(it, &[], &Adaptation::default());
        let found =
            crate::parts::inspect((&connection, None), &host.layout, None, read).await.unwrap();
        let mut objects = Objects::default();
        objects.add(SYSTEM, answer);
        found.add_to(&mut host, &objects);
        assert_eq!(host.facts.endpoint.virtual_addresses.len(), count, "{process} {answer}");
        assert_eq!(host.proxy_upstreams.take().unwrap(), ["10.0.0.1:6443", "10.0.0.2:6443"]);
    }
}

#[tokio::test]
async fn a_host_without_kubernetes_shows_nothing_of_it() {
    let host = empty().await;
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
