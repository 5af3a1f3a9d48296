//! Tests how `on_host.sh` finds etcd and reads its configuration.

use rrecover_state::paths::{Deployment, EtcdPaths};
use rrecover_testing::write_script;
use std::io::Read as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};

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

/// A host in a directory.
struct Host {
    directory: tempfile::TempDir,
    paths: EtcdPaths,
}

impl Host {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name).display().to_string();
        let paths = EtcdPaths {
            env_file: at("etcd.env"),
            cert_dir: at("ssl"),
            bin_dir: at("bin"),
            manifest: at("kubernetes/manifests/etcd.yaml"),
            pod_cert_dir: at("kubernetes/ssl/etcd"),
            ..EtcdPaths::default()
        };
        std::fs::create_dir_all(directory.path().join("kubernetes/manifests")).unwrap();
        Self { directory, paths }
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.place(name), text).unwrap();
    }

    /// A path whose directory is there.
    fn place(&self, name: &str) -> PathBuf {
        let path = self.directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        path
    }

    /// What a script prints that stands behind the one that finds etcd.
    fn says(&self, script: &str) -> String {
        let script = format!(
            "set -eu\n{}\n{script}",
            rrecover_shell::for_declared_etcd(&self.paths, "node1")
        );
        let output = Command::new("sh").args(["-c", &script]).output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        assert!(output.status.success(), "{}", text(output.stderr));
        text(output.stdout).trim_end().to_owned()
    }

    fn deployment(&self) -> String {
        self.says("echo \"$deployment\"")
    }
}

#[test]
fn how_etcd_is_run_is_seen_on_the_host_unless_the_inventory_says_it() {
    let mut host = Host::new();
    assert_eq!(host.deployment(), "");
    // A manifest that was put aside, and kubeadm's certificates, are signs of it.
    host.write("kubernetes/etcd.yaml.stopped", MANIFEST);
    assert_eq!(host.deployment(), "kubeadm");
    // An environment file counts more than what may be left of earlier times.
    host.write("etcd.env", "ETCD_NAME=etcd1\n");
    assert_eq!(host.deployment(), "host");
    assert_eq!(host.says("setting ETCD_NAME"), "etcd1");
    host.write("kubernetes/manifests/etcd.yaml", MANIFEST);
    assert_eq!(host.deployment(), "kubeadm");
    host.paths.deployment = Some(Deployment::Host);
    assert_eq!(host.deployment(), "host");
}

#[test]
fn a_static_pods_arguments_are_settings_as_in_an_environment_file() {
    let host = Host::new();
    host.write("kubernetes/manifests/etcd.yaml", MANIFEST);
    let file = rrecover_state::env_file::EnvFile::parse(&host.says("settings"));
    assert_eq!(
        file.keys(),
        [
            "ETCD_ADVERTISE_CLIENT_URLS",
            "ETCD_CLIENT_CERT_AUTH",
            "ETCD_DATA_DIR",
            "ETCD_INITIAL_CLUSTER",
            "ETCD_LISTEN_METRICS_URLS"
        ]
    );
    let members = file.config().initial_cluster;
    let member = |name: &str, url: &str| (name.to_owned(), url.to_owned());
    assert_eq!(
        members,
        [member("node1", "https://10.0.0.1:2380"), member("node2", "https://10.0.0.2:2380")]
    );
    assert_eq!(host.says("setting ETCD_LISTEN_METRICS_URLS"), "http://127.0.0.1:2381");
}

#[test]
fn the_first_whole_set_of_client_certificates_is_taken() {
    let host = Host::new();
    let found = "find_client_certificate && echo \"$client_ca $client_certificate $client_key\"";
    let names = |text: &str| text.replace(&format!("{}/", host.directory.path().display()), "");
    for file in ["ca.pem", "admin-node1.pem", "member-node10.pem", "member-node10-key.pem"] {
        host.write(&format!("ssl/{file}"), "x");
    }
    // Without its key a certificate is none; that of a former name is better than nothing.
    assert_eq!(
        names(&host.says(found)),
        "ssl/ca.pem ssl/member-node10.pem ssl/member-node10-key.pem"
    );
    host.write("kubernetes/manifests/etcd.yaml", MANIFEST);
    for file in ["ca.crt", "healthcheck-client.crt", "server.crt", "server.key"] {
        host.write(&format!("kubernetes/ssl/etcd/{file}"), "x");
    }
    let at = "kubernetes/ssl/etcd";
    assert_eq!(names(&host.says(found)), format!("{at}/ca.crt {at}/server.crt {at}/server.key"));
}

#[test]
fn a_pods_state_is_told_as_a_units() {
    let host = Host::new();
    let systemctl = host.place("bin/systemctl");
    write_script(&systemctl, "#!/bin/sh\n[ \"$*\" = 'is-active --quiet kubelet' ]\n");
    let state = || host.says("service_state").replace('\n', " ");
    host.write("kubernetes/etcd.yaml.stopped", MANIFEST);
    assert_eq!(state(), "LoadState=loaded ActiveState=inactive UnitFileState=disabled MainPID=0");
    // The kubelet starts what lies there; without a kubelet nobody does.
    host.write("kubernetes/manifests/etcd.yaml", MANIFEST);
    assert_eq!(state(), "LoadState=loaded ActiveState=activating UnitFileState=enabled MainPID=0");
    std::fs::remove_file(&systemctl).unwrap();
    assert!(state().contains("ActiveState=inactive UnitFileState=enabled"), "{}", state());
}

#[test]
fn another_installers_etcd_is_found_by_what_only_it_has() {
    let host = Host::new();
    let place = host.directory.path().display().to_string();
    let with = |script: &str| {
        let text = rrecover_shell::for_declared_etcd(&host.paths, "node1")
            .replace("/etc/", &format!("{place}/etc/"));
        let output =
            Command::new("sh").args(["-c", &format!("set -eu\n{text}\n{script}")]).output();
        String::from_utf8(output.unwrap().stdout).unwrap().trim_end().to_owned()
    };
    assert_eq!(with("echo \"$deployment$profile\""), "");
    host.write("etc/etcd/etcd.conf", "ETCD_NAME=master1\n");
    assert_eq!(with("echo \"$deployment$profile\""), "", "a package has that, too");
    host.write("etc/etcd/peer.crt", "x");
    assert_eq!(with("echo \"$deployment $profile\""), "host okd3");
    assert_eq!(with("setting ETCD_NAME"), "master1");
    host.write("etc/kubernetes/static-pod-resources/etcd-member/x", "");
    assert_eq!(with("echo \"$deployment $profile\""), "process ocp4");
}

#[test]
fn the_configuration_file_of_k3s_is_read_as_settings() {
    let host = Host::new();
    host.write(
        "config",
        "advertise-client-urls: https://10.0.0.1:2379\n\
         client-transport-security:\n  cert-file: /tls/server-client.crt\n  client-cert-auth: true\n\
         data-dir: /var/lib/rancher/k3s/server/db/etcd\nlog-outputs:\n- stderr\n\
         peer-transport-security:\n  cert-file: /tls/peer-server-client.crt\nsnapshot-count: 10000\n",
    );
    let file = host.directory.path().join("config").display().to_string();
    let paths =
        EtcdPaths { env_file: file, deployment: Some(Deployment::Embedded), ..host.paths.clone() };
    let says = |name: &str| {
        let script = format!(
            "set -eu\n{}\nsetting {name}",
            rrecover_shell::for_declared_etcd(&paths, "node1")
        );
        let output = Command::new("sh").args(["-c", &script]).output().unwrap();
        String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
    };
    assert_eq!(says("ETCD_DATA_DIR"), "/var/lib/rancher/k3s/server/db/etcd");
    assert_eq!(says("ETCD_ADVERTISE_CLIENT_URLS"), "https://10.0.0.1:2379");
    assert_eq!(says("ETCD_CERT_FILE"), "/tls/server-client.crt");
    assert_eq!(says("ETCD_PEER_CERT_FILE"), "/tls/peer-server-client.crt");
    assert_eq!(says("ETCD_SNAPSHOT_COUNT"), "10000");
}

/// OpenShift's pod runs both. The processes are stand-ins.
#[test]
fn a_grpc_proxy_is_not_taken_for_a_member() {
    let host = Host::new();
    let etcd = host.place("etcd");
    write_script(&etcd, "#!/bin/sh\necho; read -r line");
    for (argument, is_member) in [("grpc-proxy", false), ("--name=one", true)] {
        let mut command = Command::new(&etcd);
        command.arg(argument).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().unwrap();
        process.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        let found = host.says("etcd_processes").lines().any(|id| id == process.id().to_string());
        process.wait().unwrap();
        assert_eq!(found, is_member, "{argument}");
    }
}

/// A script stands in for `systemctl`.
#[test]
fn a_unit_whose_start_job_waits_is_activating() {
    let host = Host::new();
    for (job, state) in [("Job=", "inactive"), ("Job=412", "activating")] {
        let script = format!("#!/bin/sh\necho ActiveState=inactive; echo {job}");
        write_script(host.place("bin/systemctl"), &script);
        assert!(host.says("service_state").starts_with(&format!("ActiveState={state}\n")));
    }
}

#[test]
fn a_container_that_has_yet_to_start_does_not_hide_the_last_log() {
    let host = Host::new();
    host.write("logs/1.log", "panic: the database is damaged\n");
    let logs = host.place("logs").display().to_string();
    let script = format!(
        "touch -d '1 minute ago' {logs}/1.log; touch {logs}/2.log; pod=pod pod_logs='{logs}/*.log'; etcd_log 1"
    );
    assert_eq!(host.says(&script), "panic: the database is damaged");
}
