//! Reads the kubelet's effective configuration: its configuration file, the drop-in files, and the flags over both.

use super::kube_layout::KubeLayout;
use super::located::{Located, Origin};
use super::sources::Reader;
use crate::directory::parent;
use crate::kube::adapt::file_name;

/// What the kubelet measures to decide whether it evicts pods.
const EVICTION_SIGNALS: [&str; 6] = [
    "memory.available",
    "nodefs.available",
    "nodefs.inodesFree",
    "imagefs.available",
    "imagefs.inodesFree",
    "pid.available",
];

impl KubeLayout {
    /// Returns the path of the socket at which the kubelet expects its runtime; empty if none is configured.
    pub(super) fn read_kubelet(&mut self, reader: &mut Reader<'_>) -> Located {
        // Asking for kubeadm's and Kubespray's files at once saves a round trip.
        reader.files(&self.kubelet_config);
        reader.files(&format!("{}/kubelet-config.yaml", self.config_dir));

        let command = reader.command("kubelet", "kubelet");
        self.kubelet_flags = command
            .flags
            .iter()
            .filter(|it| it.1.origin == Origin::File)
            .map(|it| it.0.clone())
            .collect();
        self.kubelet_binary.offer_path(command.binary.clone());
        self.kubelet_config.offer_path(command.flag("config"));
        self.kubelet_config_dir.offer_path(command.flag("config-dir"));
        self.kubelet_cert_dir.offer_path(command.flag("cert-dir"));
        self.kubelet_root.offer_path(command.flag("root-dir"));
        self.node_name = Located::usual(reader.sources.hostname.to_lowercase());
        self.node_name.offer(command.flag("hostname-override"));
        let first = |all: Located| all.with(all.split(',').next().unwrap_or_default());
        self.node_address.offer(command.flag("node-ip").into_iter().map(first));
        self.read_kubeconfig(reader, command.flag("kubeconfig"));

        let mut files =
            reader.yaml(if self.kubelet_config.is_found() { &self.kubelet_config } else { "" });
        if !self.kubelet_config_dir.is_empty() {
            files.0.extend(reader.yaml(&format!("{}/*.conf", self.kubelet_config_dir)).0);
        }
        let setting = |flag, pointer| {
            Some(command.flag(flag))
                .filter(|it| !it.is_empty())
                .unwrap_or_else(|| files.get(pointer))
        };
        // A relative path starts at the directory of the configuration file.
        let absolute = |it: Located| {
            if it.is_empty() || it.starts_with('/') {
                it
            } else {
                it.with(format!("{}/{it}", parent(&self.kubelet_config)))
            }
        };
        self.pod_log_dir.offer_path(files.get("/podLogsDir"));
        self.kubelet_ca.offer_path(
            setting("client-ca-file", "/authentication/x509/clientCAFile")
                .into_iter()
                .map(absolute),
        );
        let pods = setting("pod-manifest-path", "/staticPodPath").pop().map(absolute);
        self.static_pod_path = pods
            .as_ref()
            .map(ToString::to_string)
            .or(files.get("/kind").first().map(|_| String::new()));
        self.find_manifests(reader, pods);
        self.max_pods = setting("max-pods", "/maxPods").pop().and_then(|it| it.parse().ok());
        let by_flag = command.flag("eviction-hard").pop().unwrap_or_default();
        let threshold = |signal: &str| {
            let flagged =
                by_flag.split(',').find_map(|it| it.strip_prefix(signal)?.strip_prefix('<'));
            let configured = files.get(&format!("/evictionHard/{signal}")).pop().map(|it| it.value);
            Some((signal.to_owned(), flagged.map(str::to_owned).or(configured)?))
        };
        self.eviction = EVICTION_SIGNALS.into_iter().filter_map(threshold).collect();

        let mut socket = Located::default();
        let endpoints = setting("container-runtime-endpoint", "/containerRuntimeEndpoint");
        socket.offer_path(endpoints.iter().map(|it| it.with(it.trim_start_matches("unix://"))));
        socket
    }

    /// kubeadm keeps `kubelet.conf` with the rest of the configuration, so it also shows that directory.
    fn read_kubeconfig(&mut self, reader: &mut Reader<'_>, flag: Vec<Located>) {
        let is_usual = reader.kubeconfig(&self.kubelet_kubeconfig, "server").is_some()
            || reader
                .kubeconfig(&format!("{}/scheduler.conf", self.config_dir), "server")
                .is_some();
        self.kubelet_kubeconfig.offer_path(flag);
        let path = &self.kubelet_kubeconfig;
        let Some(servers) = reader.kubeconfig(path, "server") else { return };
        self.has_joined = true;
        self.api_endpoint.offer(servers.first().map(|url| Located::new(*url, Origin::File, path)));
        let beside = format!("{}/scheduler.conf", parent(path));
        if !is_usual
            && file_name(path) == "kubelet.conf"
            && reader.kubeconfig(&beside, "server").is_some()
        {
            self.config_dir.offer_path([path.with(parent(path))]);
        }
    }

    /// Takes the kubelet's directory, unless it has no pod but other files, or the declared one has files: then
    /// the kubelet is misconfigured.
    fn find_manifests(&mut self, reader: &mut Reader<'_>, configured: Option<Located>) {
        let mut directory = self.manifest_dir.clone();
        directory.offer_path(configured);
        let mut read = |directory: &str| -> Vec<_> {
            reader
                .files(&format!("{directory}/*"))
                .iter()
                .map(|(path, text)| (reader.sources.manifest)(path, text))
                .collect()
        };
        self.pods = read(&self.manifest_dir);
        if directory.value == self.manifest_dir.value {
            self.manifest_dir = directory;
            return;
        }
        let pods = read(&directory);
        if pods.iter().any(|it| !it.name.is_empty())
            || (self.pods.is_empty() && pods.iter().all(|it| it.stem().is_some()))
        {
            self.unread_pods = std::mem::replace(&mut self.pods, pods);
            self.manifest_dir = directory;
        }
    }
}
