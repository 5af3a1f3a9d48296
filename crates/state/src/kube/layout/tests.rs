//! Derives layouts from units and files in the spellings that installers use.

use super::*;
use crate::kube::interface::Interface;
use crate::kube::last_ran::PodSpec;
use crate::kube::manifest::PodManifest;
use crate::kube::paths::KubePaths;
use indexmap::IndexMap;

const KUBELET: &str =
    "ExecStart={ path=/usr/bin/kubelet ; argv[]=/usr/bin/kubelet $ARGS $MORE ; ignore_errors=no }
Environment=\"ARGS=--config /k/config --root-dir=/old\"
EnvironmentFiles=/k/env (ignore_errors=yes)";

/// A host with a stopped kubelet, and with these files.
fn host(files: &[(&str, &str)]) -> Sources {
    let files: IndexMap<_, _> =
        files.iter().map(|(path, text)| ((*path).into(), (*text).into())).collect();
    Sources {
        hostname: "One".into(),
        interfaces: Vec::from_iter(Interface::parse("2: eth0 inet 10.0.0.1/24")),
        units: [("kubelet".into(), KUBELET.lines().map(Into::into).collect())].into(),
        processes: IndexMap::new(),
        kubeconfigs: files.clone(),
        files,
        manifest: |path, text| PodManifest {
            path: path.into(),
            ..PodSpec::parse(text).map_or_default(|it| it.summary())
        },
    }
}

fn read(sources: &Sources) -> Box<KubeLayout> {
    KubeLayout::usual().read(sources).0
}

fn pod(name: &str, container: &str) -> String {
    format!(
        "{{kind: Pod, metadata: {{name: {name}}}, spec: {{containers: [{{image: a, {container}}}]}}}}"
    )
}

#[test]
fn the_runtime_is_the_kubelets_in_every_spelling_although_another_runs() {
    for config in [
        "containerRuntimeEndpoint : unix:///var/run/crio/crio.sock",
        "\u{feff}\"containerRuntimeEndpoint\": 'unix:///var/run/crio/crio.sock' # ours\r\n",
        r#"{"kind":"KubeletConfiguration","containerRuntimeEndpoint":"unix:///var/run/crio/crio.sock"}"#,
        "containerRuntimeEndpoint: unix:///var/run/crio/crio.sock\n  damaged: [",
    ] {
        let mut sources = host(&[("/k/config", config)]);
        sources.units.insert("containerd".into(), vec!["ActiveState=active".into()]);
        let layout = read(&sources);
        assert_eq!(
            [&*layout.runtime, &layout.runtime_socket],
            ["crio", "/var/run/crio/crio.sock"],
            "{config}"
        );
    }
}

#[test]
fn an_imported_file_tells_where_containerd_listens() {
    let mut sources = host(&[
        ("/etc/containerd/config.toml", "imports = ['conf.d/*.toml']\nroot = '/a/b'"),
        ("/etc/containerd/conf.d/1.toml", "grpc.address = '/run/own.sock'"),
    ]);
    sources.units.insert("containerd".into(), vec!["ActiveState=inactive".into()]);
    let layout = read(&sources);
    assert_eq!([&*layout.runtime_root, &layout.runtime_socket], ["/a/b", "/run/own.sock"]);
}

#[test]
fn configuration_version_4_has_the_socket_in_a_plugin() {
    let config = "version = 4\ngrpc.address = '/run/old.sock'\n\
                  [plugins.'io.containerd.server.v1.grpc']\naddress = '/run/own.sock'";
    let mut sources = host(&[("/etc/containerd/config.toml", config)]);
    sources.units.insert("containerd".into(), vec!["ActiveState=active".into()]);
    assert_eq!(read(&sources).cri_endpoint, "unix:///run/own.sock");
}

#[test]
fn containers_start_with_the_binaries_of_the_default_runtime() {
    let table = "[plugins.'io.containerd.cri.v1.runtime'.containerd]\ndefault_runtime_name = 'own'";
    for (config, expected) in [
        (String::new(), "containerd-shim-runc-v2 runc"),
        (
            format!("{table}\nruntimes.own.options.BinaryName = '/a/crun'"),
            "containerd-shim-runc-v2 /a/crun",
        ),
        (format!("{table}\nruntimes.own.runtime_type = 'io.containerd.kata.v2'"), ""),
    ] {
        let mut sources = host(&[("/etc/containerd/config.toml", &config)]);
        sources.units.insert("containerd".into(), vec!["ActiveState=active".into()]);
        assert_eq!(read(&sources).runtime_helpers.join(" "), expected);
    }
}

#[test]
fn a_probe_may_name_its_port() {
    let probe = "ports: [{name: p, containerPort: 1}], livenessProbe: {httpGet: {host: '::1', port: p, path: /livez}}";
    let spec = PodSpec::parse(&pod("etcd", probe)).unwrap();
    assert_eq!(spec.probes().collect::<Vec<_>>(), ["http://[::1]:1/livez"]);
}

#[test]
fn an_address_that_a_restart_would_change_is_shown() {
    let mut sources = host(&[("/k/env", "MORE=--node-ip=10.0.0.2")]);
    sources.processes.insert("kubelet".into(), vec!["kubelet".into(), "--node-ip=10.0.0.1".into()]);
    assert_eq!(
        read(&sources).disagreements().collect::<Vec<_>>(),
        [
            "`/k/env` has `10.0.0.2` for node_address, but rrecover uses `10.0.0.1` (the running kubelet)"
        ]
    );
}

#[test]
fn a_process_wins_over_a_file_and_that_over_the_inventory() {
    let server = pod("kube-apiserver", "command: [a, --secure-port=8443]");
    let mut sources = host(&[
        ("/k/env", "MORE=\"--v=2 \\\n --root-dir=/new\""),
        ("/etc/kubernetes/manifests/a", &server),
    ]);
    sources.processes.insert("kubelet".into(), vec!["kubelet".into(), "--root-dir=/now".into()]);
    let (layout, _) =
        KubeLayout::declared(&KubePaths { port: 7443, ..KubePaths::default() }, "/bin")
            .read(&sources);
    assert_eq!(
        layout.disagreements().collect::<Vec<_>>(),
        [
            "`/k/env` has `/new` for kubelet_root, but rrecover uses `/now` (the running kubelet)",
            "`kube_apiserver_port` has `7443` for api_port, but rrecover uses `8443` (/etc/kubernetes/manifests/a)",
        ]
    );
}

#[test]
fn a_pods_flags_are_read_in_every_spelling() {
    for container in [
        "command: [a], args: [--secure-port, '443', '--bind-address=fd00::1']",
        r#"command: [/bin/sh, -ec], args: ["mkdir -p /x; exec a --secure-port=443 \\\n --bind-address 'fd00::1' 2>&1 | tee /x/log"]"#,
    ] {
        let layout = read(&host(&[
            ("/k/config", "staticPodPath: pods"),
            ("/k/pods/a", &pod("kube-apiserver", container)),
        ]));
        assert_eq!(
            [&*layout.manifest_dir, &layout.api_host, &layout.api_port],
            ["/k/pods", "[fd00::1]", "443"]
        );
    }
}

#[test]
fn a_wrong_static_pod_path_hides_no_manifest() {
    let scheduler = pod("kube-scheduler", "command: [a, --leader-elect=false]");
    let layout = read(&host(&[
        ("/k/config", "staticPodPath: /k"),
        ("/etc/kubernetes/manifests/a", &scheduler),
    ]));
    assert_eq!((&*layout.manifest_dir, layout.read_pods().len()), ("/etc/kubernetes/manifests", 0));
    assert_eq!(layout.without_lease, ["kube-scheduler"]);
}

#[test]
fn roots_kubeconfig_is_used_only_for_this_cluster() {
    for (ca, expected) in
        [("ours", "/root/.kube/config"), ("other", "/etc/kubernetes/controller-manager.conf")]
    {
        let sources = host(&[
            ("/etc/kubernetes/kubelet.conf", "certificate-authority-data: ours"),
            ("/etc/kubernetes/controller-manager.conf", ""),
            (
                "/root/.kube/config",
                &format!("certificate-authority-data: {ca}\nclient-certificate-data: a"),
            ),
        ]);
        assert_eq!(&*read(&sources).kubeconfig, expected);
    }
}

#[test]
fn a_host_cannot_put_a_template_or_a_command_into_its_layout() {
    for path in ["/{{lookup('pipe','id')}}", "/$(id)", "/a/../..", "/"] {
        assert_eq!(
            &*read(&host(&[("/k/config", &format!("podLogsDir: \"{path}\""))])).pod_log_dir,
            "/var/log/pods"
        );
    }
}
