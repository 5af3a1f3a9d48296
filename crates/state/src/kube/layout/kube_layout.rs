//! Defines where Kubernetes has its files, ports and sockets on one host.

use super::located::{Located, Origin};
use super::sources::{Needed, Reader, Sources};
use crate::distribution::kubespray::defaults;
use crate::kube::interface::Interface;
use crate::kube::last_ran::PodSpec;
use crate::kube::manifest::PodManifest;
use crate::kube::paths::KubePaths;
use indexmap::IndexMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The layout of Kubernetes on one host. Scripts get each [`Located`] field as a variable of the same name, and
/// `docs/reference/layout.md` lists the sources of each.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct KubeLayout {
    pub config_dir: Located,
    /// The directory that has the static pod manifests, even if the kubelet is wrongly configured to read another.
    pub manifest_dir: Located,
    /// If this default does not exist, scripts use `pki` in `config_dir`.
    pub kube_cert_dir: Located,
    /// The directory of kubeadm's patches, which need not exist.
    pub patch_dir: Located,
    /// The directories that are searched for binaries before `bin_dir` and the host's `PATH`, separated by colons.
    pub binary_path: Located,
    pub bin_dir: Located,

    pub kubelet_binary: Located,
    pub kubelet_config: Located,
    /// The directory of the drop-in files for `kubelet_config`.
    pub kubelet_config_dir: Located,
    pub kubelet_kubeconfig: Located,
    /// The CA with which the kubelet verifies its clients.
    pub kubelet_ca: Located,
    pub kubelet_cert_dir: Located,
    /// The directory of the pods' volumes.
    pub kubelet_root: Located,
    pub pod_log_dir: Located,
    pub node_name: Located,
    /// The address that the API server advertises, or else the kubelet's first `--node-ip`.
    pub node_address: Located,

    /// The systemd unit: `containerd`, `crio` or `docker`.
    pub runtime: Located,
    pub runtime_binary: Located,
    pub runtime_config: Located,
    /// The path of the CRI socket.
    pub runtime_socket: Located,
    /// The directory of the images.
    pub runtime_root: Located,
    /// The directory of the running containers.
    pub runtime_state: Located,
    /// The directories of the CNI plugins, separated by colons.
    pub cni_path: Located,

    pub api_manifest: Located,
    /// The address at which the host reaches its own API server, as in a URL.
    pub api_host: Located,
    pub api_port: Located,
    /// The URL in `kubelet_kubeconfig`.
    pub api_endpoint: Located,
    /// The URL in `admin.conf`.
    pub admin_endpoint: Located,
    /// The most privileged credential for the API on this host.
    pub kubeconfig: Located,

    /// The global IP addresses of the host's interfaces.
    pub addresses: Vec<String>,
    /// The same addresses, with their interfaces and networks.
    #[serde(skip)]
    pub interfaces: Vec<Interface>,
    /// The directory of the CNI configuration; empty if the runtime is unknown.
    #[serde(skip)]
    pub cni_config_dir: String,
    /// The configuration files of the runtime, and the paths that these name.
    #[serde(skip)]
    pub runtime_files: Vec<String>,
    /// The names or paths of the binaries with which the runtime starts a container by default.
    #[serde(skip)]
    pub runtime_helpers: Vec<String>,
    /// The URL at which the runtime itself is configured to serve CRI; empty if it is unknown.
    #[serde(skip)]
    pub cri_endpoint: String,
    /// The paths of the files in `patch_dir`.
    #[serde(skip)]
    pub patches: Vec<String>,
    /// Whether `kubelet_kubeconfig` exists.
    #[serde(skip)]
    pub has_joined: bool,
    /// The kubelet's `staticPodPath`: empty if it is not set, `None` if its configuration cannot be read.
    #[serde(skip)]
    pub static_pod_path: Option<String>,
    /// The names of the flags in the kubelet's unit.
    #[serde(skip)]
    pub kubelet_flags: Vec<String>,
    /// Every file in `manifest_dir`.
    #[serde(skip)]
    pub pods: Vec<PodManifest>,
    /// Every file in the declared directory, if `manifest_dir` is another.
    #[serde(skip)]
    pub unread_pods: Vec<PodManifest>,
    /// The kubelet's `maxPods`, if it is set.
    #[serde(skip)]
    pub max_pods: Option<usize>,
    /// The kubelet's hard eviction thresholds that are set, by signal.
    #[serde(skip)]
    pub eviction: IndexMap<String, String>,
    /// etcd's manifest, also if it was moved aside.
    #[serde(skip)]
    pub etcd_pod: Option<PodManifest>,
    /// The controllers that hold no Lease under their own name in `kube-system`.
    #[serde(skip)]
    pub without_lease: Vec<String>,
}

impl KubeLayout {
    /// Returns the layout that the inventory's `paths` and `bin_dir` describe, with defaults for the rest.
    pub fn declared(paths: &KubePaths, bin_dir: &str) -> Self {
        let (config, usual) = (&paths.config_dir, KubePaths::below(&paths.config_dir));
        let variable = |name, value: &str, default: &str| {
            if value == default {
                Located::usual(value)
            } else {
                Located::new(value, Origin::Inventory, name)
            }
        };
        Self {
            config_dir: variable("kube_config_dir", config, defaults::CONFIG_DIR),
            manifest_dir: variable("kube_manifest_dir", &paths.manifest_dir, &usual.manifest_dir),
            kube_cert_dir: variable("kube_cert_dir", &paths.cert_dir, &usual.cert_dir),
            api_port: variable(
                "kube_apiserver_port",
                &paths.port.to_string(),
                &usual.port.to_string(),
            ),
            bin_dir: variable("bin_dir", bin_dir, defaults::BIN_DIR),
            patch_dir: Located::usual(format!("{config}/patches")),
            kubelet_config: Located::usual(format!("{}/config.yaml", defaults::KUBELET_DIR)),
            kubelet_kubeconfig: Located::usual(format!("{config}/kubelet.conf")),
            kubelet_cert_dir: Located::usual(format!("{}/pki", defaults::KUBELET_DIR)),
            kubelet_root: Located::usual(defaults::KUBELET_DIR),
            pod_log_dir: Located::usual(defaults::POD_LOG_DIR),
            cni_path: Located::usual(defaults::CNI_DIR),
            api_host: Located::usual("127.0.0.1"),
            kubeconfig: Located::usual(format!("{config}/admin.conf")),
            ..Self::default()
        }
    }

    /// Returns the layout of a host that has all defaults.
    pub fn usual() -> Box<Self> {
        Box::new(Self::declared(&KubePaths::default(), defaults::BIN_DIR))
    }

    pub(crate) fn is_usual(&self) -> bool {
        *self == *Self::usual()
    }

    /// Completes this declared layout from a host's `sources`. Also returns the files that were looked up: the result
    /// is final if the probe has fetched all of them.
    pub fn read(&self, sources: &Sources) -> (Box<Self>, Needed) {
        let (mut layout, mut reader) = (Box::new(self.clone()), Reader::new(sources));
        layout.interfaces.clone_from(&sources.interfaces);
        layout.addresses = sources.interfaces.iter().map(Interface::address).collect();
        let endpoint = layout.read_kubelet(&mut reader);
        layout.read_runtime(&mut reader, &endpoint);
        layout.read_control_plane(&mut reader);
        (layout, reader.needed)
    }

    /// Takes what a host needs before it is a node from the layout of the control plane `name`.
    pub fn inherit(&mut self, name: &str, peer: &Self) {
        for (own, theirs) in [
            (&mut self.config_dir, &peer.config_dir),
            (&mut self.manifest_dir, &peer.manifest_dir),
            (&mut self.kube_cert_dir, &peer.kube_cert_dir),
            (&mut self.api_port, &peer.api_port),
        ] {
            own.offer(
                (theirs.origin >= Origin::Peer)
                    .then(|| Located::new(&theirs.value, Origin::Peer, name)),
            );
        }
    }

    /// Returns the [`Located`] fields by name.
    pub fn fields(&self) -> IndexMap<String, Located> {
        let serde_json::Value::Object(all) = serde_json::json!(self) else {
            return IndexMap::new();
        };
        let located = all.into_iter().filter(|(_, value)| value.is_object());
        located
            .filter_map(|(name, value)| Some((name, serde_json::from_value(value).ok()?)))
            .collect()
    }

    /// Returns the variables for scripts: the fields, and these lists with an item on each line:
    ///
    /// - `pod_images`;
    /// - `pod_mounts`: the pod, a mount point and its path on the host, separated by tabs, the longest mount point first.
    pub fn variables(&self) -> Vec<(String, String)> {
        let mut mounts = Vec::new();
        for spec in self.distinct_pods().filter_map(|pod| pod.spec.as_ref()) {
            // A path that looks like a secret is redacted in `pods`.
            let pod = spec.summary();
            let points = pod.mounts.keys().map(|it| it.trim_end_matches('/'));
            mounts.extend(
                points.filter_map(|it| Some(format!("{}\t{it}\t{}", pod.name, pod.on_host(it)?))),
            );
        }
        let lists = [("pod_images", self.pod_images()), ("pod_mounts", mounts)];
        let lists = lists.map(|(name, mut items)| {
            items.sort_by(|a, b| b.cmp(a));
            items.dedup();
            (name.to_owned(), items.join("\n"))
        });
        self.fields().into_iter().map(|(name, it)| (name, it.value)).chain(lists).collect()
    }

    /// Describes each field on which two sources disagree.
    pub fn disagreements(&self) -> impl Iterator<Item = String> {
        self.fields().into_iter().filter_map(|(name, used)| {
            let (value, source) =
                used.overruled.as_ref().filter(|(value, _)| *value != used.value)?;
            Some(format!(
                "`{source}` has `{value}` for {name}, but rrecover uses `{used}` ({})",
                used.source
            ))
        })
    }

    pub fn port(&self) -> u16 {
        self.api_port.parse().unwrap_or(defaults::API_PORT)
    }

    /// The path of kubeadm's kubeconfig for administrators, which need not exist.
    pub fn admin_conf(&self) -> String {
        format!("{}/admin.conf", self.config_dir)
    }

    /// The same for the kubeconfig that depends on no role binding.
    pub fn super_admin_conf(&self) -> String {
        format!("{}/super-admin.conf", self.config_dir)
    }

    /// Whether `kubeconfig` is more than the controller manager's.
    pub fn has_administrator(&self) -> bool {
        self.kubeconfig.value != format!("{}/controller-manager.conf", self.config_dir)
    }

    /// Returns the files in `manifest_dir` without the copies of a pod's manifest.
    pub fn distinct_pods(&self) -> impl Iterator<Item = &PodManifest> {
        self.pods.iter().filter(|pod| {
            pod.error.is_some() || self.pod(&pod.name).is_some_and(|it| it.path == pod.path)
        })
    }

    /// Returns the manifests, if the kubelet is configured to read them.
    pub fn read_pods(&self) -> &[PodManifest] {
        let path = self.static_pod_path.as_deref().unwrap_or_default();
        if path.trim_end_matches('/') == self.manifest_dir.value { &self.pods } else { &[] }
    }

    /// Returns the files without which the kubelet cannot work, as far as it is configured with them.
    pub fn kubelet_needs(&self) -> Vec<&str> {
        let all = [&self.kubelet_config, &self.kubelet_kubeconfig, &self.kubelet_ca];
        all.into_iter().filter(|it| it.is_found()).map(|it| &**it).collect()
    }

    /// Returns the paths of those manifests and of all that they name, also if they are damaged.
    pub fn paths_of_pods(&self) -> Vec<String> {
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "_./+@-".contains(it);
        let of_pod = |pod: &PodManifest| -> Vec<String> {
            let text = pod.searchable();
            let words = text.split(|it| !is_plain(it)).chain([&*pod.path]).map(str::to_owned);
            let is_path =
                |word: &String| word.len() > 1 && word.starts_with('/') && !word.starts_with("//");
            words
                .chain(pod.inputs_on_host())
                .filter(|it| is_path(it) && it.chars().all(is_plain))
                .collect()
        };
        self.read_pods().iter().flat_map(of_pod).collect()
    }

    /// Returns the images of the static pods, each once.
    pub fn pod_images(&self) -> Vec<String> {
        let specs = self.distinct_pods().filter_map(|pod| pod.spec.as_ref());
        let images: BTreeSet<&str> = specs.flat_map(PodSpec::images).collect();
        images.into_iter().rev().map(str::to_owned).collect()
    }

    /// Returns the pod and the URL of each probe whose failure makes the kubelet kill a static pod.
    pub fn pod_probes(&self) -> Vec<(&str, String)> {
        let specs = self.read_pods().iter().filter_map(|pod| pod.spec.as_ref());
        specs.flat_map(|it| it.probes().map(|url| (it.name(), url))).collect()
    }

    /// Returns the manifest of a static pod. A copy next to it has a longer name.
    pub fn pod(&self, name: &str) -> Option<&PodManifest> {
        self.pods.iter().filter(|it| it.name == name).min_by_key(|it| it.path.len())
    }
}
