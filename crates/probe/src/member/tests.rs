//! Tests how etcd is found on a host, which is a stand-in.

use crate::ProbeLimits;
use crate::collector::Collector;
use crate::host::Look;
use rrecover_state::layout::Installation;
use rrecover_state::paths::{Deployment, EtcdPaths};
use rrecover_state::status::{DataContent, EtcdHost, LogSign, Unit};
use rrecover_testing::fake::FakeConnection;
use rrecover_testing::virtual_host::VirtualHost;
use serde_json::json;

/// As kubeadm writes it, with what an operator may have added.
const MANIFEST: &str = "\
metadata:
  annotations:
    kubeadm.kubernetes.io/etcd.advertise-client-urls: https://10.0.0.1:2379
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls=https://10.0.0.1:2379
    - --client-cert-auth=true
    - --data-dir=/var/lib/etcd
    - \"--initial-cluster=node1=https://10.0.0.1:2380,node2=https://10.0.0.2:2380\"
    - '--listen-metrics-urls=http://127.0.0.1:2381'
    image: k8s.gcr.io/etcd:3.4.13-0
    livenessProbe:
      httpGet:
        path: /health
";

const IN_USE: &str = "/etc/kubernetes/manifests/etcd.yaml";
const ASIDE: &str = "/etc/kubernetes/etcd.yaml.stopped";
const MEMBER: &str = "ETCD_NAME=etcd1\nETCD_ADVERTISE_CLIENT_URLS=https://10.0.0.1:2379\n";

fn host() -> VirtualHost {
    VirtualHost::default()
}

/// `commands` has a part of each command line that succeeds, with its output.
async fn look_with(host: &VirtualHost, paths: &EtcdPaths, commands: &[(&str, &str)]) -> Look {
    let commands: Vec<[String; 2]> = commands
        .iter()
        .chain(&[(" ls ", ""), (" dd ", "")])
        .map(|it| [it.0, it.1].map(str::to_owned))
        .collect();
    let host = host.clone();
    let connection = FakeConnection::new("node1").answering(move |command| {
        let run = |line: &str| Some(commands.iter().find(|it| line.contains(&it[0]))?[1].clone());
        Some(Ok(FakeConnection::says(host.answer(&command.script, run))))
    });
    let limits = ProbeLimits::patient();
    Box::pin(Collector::new(&connection, None, &limits, "").read(|host| Look::read(host, paths)))
        .await
        .unwrap()
}

async fn look(host: &VirtualHost) -> Look {
    look_with(host, &EtcdPaths::default(), &[]).await
}

fn installation(etcd: EtcdHost) -> Installation {
    *etcd.layout.unwrap().installation
}

fn declared(deployment: Deployment, unit: &str) -> EtcdPaths {
    EtcdPaths { deployment: Some(deployment), unit: unit.to_owned(), ..EtcdPaths::default() }
}

/// Adds a process named etcd that is the first of its container.
fn with_process(host: VirtualHost, pid: u32, arguments: &str) -> VirtualHost {
    host.file(&format!("/proc/{pid}/comm"), "etcd")
        .file(&format!("/proc/{pid}/status"), &format!("NSpid:\t{pid}\t1"))
        .file(&format!("/proc/{pid}/cmdline"), &format!("etcd {arguments}").replace(' ', "\0"))
}

#[tokio::test]
async fn how_etcd_is_run_is_seen_on_the_host_unless_the_inventory_says_it() {
    assert_eq!(look(&host()).await.etcd.deployment, None);
    // A manifest that was put aside, and kubeadm's certificates, are signs of it.
    let with_ca = host().file("/etc/kubernetes/pki/etcd/ca.crt", "x");
    assert_eq!(look(&with_ca).await.etcd.deployment, Some(Deployment::Kubeadm));
    let host = host().file(ASIDE, MANIFEST);
    assert_eq!(look(&host).await.etcd.deployment, Some(Deployment::Kubeadm));
    // An environment file counts more than what may be left of earlier times.
    let host = host.file("/etc/etcd.env", "ETCD_NAME=etcd1\n");
    let etcd = look(&host).await.etcd;
    assert_eq!((etcd.deployment, &*etcd.config.unwrap().name), (Some(Deployment::Host), "etcd1"));
    let host = host.file(IN_USE, MANIFEST);
    assert_eq!(look(&host).await.etcd.deployment, Some(Deployment::Kubeadm));
    let etcd = look_with(&host, &declared(Deployment::Host, "etcd"), &[]).await.etcd;
    assert_eq!(etcd.deployment, Some(Deployment::Host));
}

#[tokio::test]
async fn the_intact_flags_and_the_image_of_a_damaged_manifest_count() {
    let etcd = look(&host().file(IN_USE, &format!("{MANIFEST}{{"))).await.etcd;
    let member = |name: &str, url: &str| (name.to_owned(), url.to_owned());
    assert_eq!(
        etcd.config.clone().unwrap().initial_cluster,
        [member("node1", "https://10.0.0.1:2380"), member("node2", "https://10.0.0.2:2380")]
    );
    let found = installation(etcd);
    assert_eq!(
        (found.settings.as_ref().unwrap().keys().len(), found.image_version()),
        (5, "3.4.13")
    );
    assert_eq!(found.setting("ETCD_LISTEN_METRICS_URLS"), "http://127.0.0.1:2381");
}

#[tokio::test]
async fn the_first_whole_set_of_client_certificates_is_taken_and_its_key_is_never_printed() {
    let with = |host, directory: &str, names: &[&str]| {
        names
            .iter()
            .fold(host, |host: VirtualHost, it| host.file(&format!("{directory}/{it}"), "c2VjcmV0"))
    };
    // Without its key a certificate is none; that of a former name is better than nothing.
    let host = with(
        host(),
        "/etc/ssl/etcd/ssl",
        &["ca.pem", "admin-node1.pem", "member-node10.pem", "member-node10-key.pem"],
    );
    let found = look(&host).await.credentials.unwrap();
    assert_eq!(
        (&*found.key_path, found.key.expose()),
        ("/etc/ssl/etcd/ssl/member-node10-key.pem", "c2VjcmV0")
    );
    assert!(!format!("{:?}", found.key).contains("c2Vj"));
    let host = with(
        host.file(IN_USE, MANIFEST),
        "/etc/kubernetes/ssl/etcd",
        &["ca.crt", "healthcheck-client.crt", "server.crt", "server.key"],
    );
    assert_eq!(
        look(&host).await.credentials.unwrap().certificate_path,
        "/etc/kubernetes/ssl/etcd/server.crt"
    );
}

#[tokio::test]
async fn a_pods_state_is_told_as_a_units() {
    let state = async |host: &VirtualHost| {
        let etcd = look(host).await.etcd;
        (etcd.unit, etcd.enabled)
    };
    let kubelet = host().unit("kubelet", "ActiveState=active");
    assert_eq!(state(&kubelet.clone().file(ASIDE, MANIFEST)).await, (Unit::Inactive, false));
    // The kubelet starts what lies there; without a kubelet nobody does.
    assert_eq!(state(&host().file(IN_USE, MANIFEST)).await, (Unit::Inactive, true));
    let started = with_process(
        kubelet.file(IN_USE, MANIFEST),
        7,
        "--advertise-client-urls=https://an-application",
    );
    assert_eq!(state(&started).await, (Unit::Activating, true));
    let running = with_process(started, 8, "--advertise-client-urls=https://10.0.0.1:2379");
    assert_eq!(state(&running).await, (Unit::Active, true));
}

#[tokio::test]
async fn units_are_what_systemd_says() {
    for (properties, expected) in [
        ("ActiveState=active", Unit::Active),
        ("ActiveState=activating", Unit::Activating),
        ("ActiveState=deactivating", Unit::Active),
        ("ActiveState=failed", Unit::Failed),
        ("ActiveState=inactive Job=", Unit::Inactive),
        // Its start job waits for other units.
        ("ActiveState=inactive Job=412", Unit::Activating),
    ] {
        let etcd = look(&host().unit("etcd", properties)).await.etcd;
        assert_eq!(
            (etcd.unit, etcd.enabled, etcd.running_for),
            (expected, false, None),
            "{properties}"
        );
    }
    assert_eq!(look(&host()).await.etcd.unit, Unit::Absent);
    // The unit's file is gone, but its process still runs.
    let mut gone = host()
        .file("/proc/uptime", "5.0")
        .file("/proc/42/stat", &format!("42 (a) b) S{}", " 200".repeat(20)));
    gone.units.insert(
        "etcd".into(),
        "LoadState=not-found\nActiveState=active\nUnitFileState=enabled\nMainPID=42".into(),
    );
    let etcd = look(&gone).await.etcd;
    assert_eq!((etcd.unit, etcd.enabled, etcd.running_for), (Unit::Active, true, Some(3)));
}

#[tokio::test]
async fn another_distributions_etcd_is_found_by_what_only_it_has() {
    let found = async |host: &VirtualHost| {
        let etcd = look(host).await.etcd;
        (
            etcd.deployment,
            etcd.distribution.unwrap_or_default(),
            etcd.config.unwrap_or_default().name,
        )
    };
    let host = host().file("/etc/etcd/etcd.conf", "ETCD_NAME=master1\n");
    assert_eq!(found(&host).await, (None, String::new(), String::new()), "a package has that, too");
    let host = host.file("/etc/etcd/peer.crt", "x");
    assert_eq!(found(&host).await, (Some(Deployment::Host), "okd3".into(), "master1".into()));
    // OpenShift's pod runs a gRPC proxy, too.
    let host = with_process(
        host.file("/etc/kubernetes/static-pod-resources/etcd-member/x", ""),
        7,
        "grpc-proxy --name=proxy",
    );
    assert_eq!(
        found(&with_process(host, 8, "--name=one")).await,
        (Some(Deployment::Process), "ocp4".into(), "one".into())
    );
}

#[tokio::test]
async fn the_configuration_file_of_k3s_is_read_as_settings() {
    let host = host().file(
        "/etc/etcd.env",
        "advertise-client-urls: https://10.0.0.1:2379\n\
         client-transport-security:\n  cert-file: /tls/server-client.crt\n  client-cert-auth: true\n\
         data-dir: /var/lib/rancher/k3s/server/db/etcd\nlog-outputs:\n- stderr\n\
         peer-transport-security:\n  cert-file: /tls/peer-server-client.crt\nsnapshot-count: 10000\nname: \"torn",
    );
    let found =
        installation(look_with(&host, &declared(Deployment::Embedded, "k3s"), &[]).await.etcd);
    assert_eq!(
        ["DATA_DIR", "ADVERTISE_CLIENT_URLS", "CERT_FILE", "PEER_CERT_FILE", "SNAPSHOT_COUNT"]
            .map(|it| found.setting(&format!("ETCD_{it}"))),
        [
            "/var/lib/rancher/k3s/server/db/etcd",
            "https://10.0.0.1:2379",
            "/tls/server-client.crt",
            "/tls/peer-server-client.crt",
            "10000"
        ]
    );
}

#[tokio::test]
async fn a_k0s_controller_has_the_settings_that_it_would_give_etcd_until_that_runs() {
    let host = host()
        .file("/proc/sys/kernel/hostname", "one")
        .file("/etc/k0s/k0s.yaml", "spec:\n  storage:\n    etcd: {peerAddress: 10.0.0.5}\n");
    let config = async |host| {
        look_with(host, &declared(Deployment::Server, "k0scontroller"), &[])
            .await
            .etcd
            .config
            .unwrap()
    };
    let stopped = config(&host).await;
    assert_eq!((&*stopped.name, &*stopped.peer_urls[0]), ("one", "https://10.0.0.5:2380"));
    assert_eq!(config(&with_process(host.clone(), 7, "--name=other")).await.name, "other");
}

#[tokio::test]
async fn a_container_is_described_by_docker_and_no_password_reaches_a_script() {
    let container = json!([{
        "State": {"Running": true, "Restarting": false, "Pid": 7},
        "HostConfig": {"RestartPolicy": {"Name": "always"}},
        "Config": {"Image": "etcd:v3.5.9", "Env": ["ETCD_NAME=one", "ETCD_ROOT_PASSWORD=secret"]},
        "Args": ["--data-dir=/data/", "--force-new-cluster"],
        "Mounts": [{"Destination": "/data", "Source": "/var/lib/etcd"}],
    }]);
    let paths = declared(Deployment::Container, "etcd");
    let etcd =
        look_with(&host(), &paths, &[("container inspect", &container.to_string())]).await.etcd;
    let config = etcd.config.unwrap();
    assert_eq!(
        (etcd.unit, etcd.enabled, &*config.name, &*config.data_dir),
        (Unit::Active, true, "one", "/var/lib/etcd")
    );
    assert_eq!(
        (&*etcd.unsafe_settings[0].source, etcd.tools.runs.as_deref()),
        ("docker", Some("etcd:v3.5.9"))
    );
    assert!(!rrecover_shell::for_etcd(&etcd.layout.unwrap(), &paths, "node1").contains("secret"));
    assert_eq!(look_with(&host(), &paths, &[]).await.etcd.unit, Unit::Absent);
}

#[tokio::test]
async fn a_container_that_has_yet_to_start_does_not_hide_the_last_log() {
    let log = |name: &str| format!("/var/log/pods/kube-system_etcd-node1_1/etcd/{name}.log");
    let host = host().file(IN_USE, MANIFEST).file(&log("1"), "x").file(&log("2"), "");
    let commands = [(&*format!("-n 200 -- {}", log("1")), "wal: crc mismatch")];
    assert_eq!(
        look_with(&host, &EtcdPaths::default(), &commands).await.etcd.log.signs,
        [LogSign::DiskBroken]
    );
}

#[tokio::test]
async fn data_that_nothing_runs_on_shows_its_revision() {
    let files = [
        "/var/lib/etcd/member/snap/db",
        "/var/lib/etcd/member/wal/0.wal",
        "/usr/local/bin/etcdutl",
    ];
    let host = files.iter().fold(host(), |host, path| host.file(path, "x"));
    for (said, expected) in [
        (r#"{"hash":1,"revision":31,"totalKey":38,"totalSize":24576}"#, Some(31)),
        ("Error: not a database", None),
        ("", None),
    ] {
        let content = look_with(&host, &EtcdPaths::default(), &[("snapshot status", said)])
            .await
            .etcd
            .data
            .content;
        assert_eq!(content, DataContent::Present { db_bytes: 1, revision: expected });
    }
}

#[tokio::test]
async fn the_quota_is_what_the_settings_say_or_etcds_default() {
    for (bytes, expected) in [("", 2 << 30), ("0", 2 << 30), ("8589934592", 8 << 30), ("-1", 0)] {
        let host =
            host().file("/etc/etcd.env", &format!("{MEMBER}ETCD_QUOTA_BACKEND_BYTES={bytes}\n"));
        assert_eq!(look(&host).await.quota, expected, "{bytes}");
    }
}

#[tokio::test]
async fn a_script_gets_each_setting() {
    let etcd = look(&host().file("/etc/etcd.env", &format!("{MEMBER}ETCD_A=\"it's $(x) *\"\n")))
        .await
        .etcd;
    let script = rrecover_shell::for_etcd(&etcd.layout.unwrap(), &EtcdPaths::default(), "node1");
    let script = format!("set -eu\n{script}for it in NAME A NONE; do setting ETCD_$it; done");
    let output = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&output.stdout), "etcd1\nit's$(x)*\n");
}
