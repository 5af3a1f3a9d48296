//! Finds the container runtime that serves the kubelet, and reads its configuration.

use super::kube_layout::KubeLayout;
use super::located::{Located, Origin};
use super::sources::{Command, Documents, Reader};
use crate::directory::{parent, usable};
use crate::kube::adapt::file_name;
use indexmap::IndexSet;
use serde_json::Value;

/// A setting's flag, its JSON pointers in the configuration, and its default. Spaces separate the pointers; the last wins.
type Setting = [&'static str; 3];

/// Where a runtime keeps its settings.
struct Runtime {
    unit: &'static str,
    binary: &'static str,
    /// The units that may serve CRI.
    servers: &'static [&'static str],
    config: Setting,
    /// The configuration files that it reads without being told to.
    drop_ins: &'static str,
    socket: Setting,
    root: Setting,
    state: Setting,
}

/// Docker comes first, because its hosts run containerd too.
#[rustfmt::skip]
const RUNTIMES: [Runtime; 3] = [
    Runtime {
        unit: "docker", binary: "dockerd", servers: &["cri-docker", "cri-dockerd"],
        config: ["config-file", "", "/etc/docker/daemon.json"], drop_ins: "",
        socket: ["", "", "/run/cri-dockerd.sock"],
        root: ["data-root", "/data-root", "/var/lib/docker"], state: ["", "", "/run/containerd"],
    },
    Runtime {
        unit: "crio", binary: "crio", servers: &["crio"],
        config: ["config", "", "/etc/crio/crio.conf"], drop_ins: "/etc/crio/crio.conf.d/*",
        socket: ["listen", "/crio/api/listen", "/run/crio/crio.sock"],
        root: ["root", "/crio/root", "/var/lib/containers/storage"], state: ["runroot", "/crio/runroot", "/run/containers/storage"],
    },
    Runtime {
        unit: "containerd", binary: "containerd", servers: &["containerd"],
        config: ["config", "", "/etc/containerd/config.toml"], drop_ins: "",
        socket: ["address", "/grpc/address /plugins/io.containerd.server.v1.grpc/address", "/run/containerd/containerd.sock"],
        root: ["root", "/root", "/var/lib/containerd"], state: ["state", "/state", "/run/containerd"],
    },
];

/// The settings for the directories of CNI plugins: containerd 1, containerd 2, and CRI-O.
const CNI: [&str; 4] = [
    "/plugins/io.containerd.grpc.v1.cri/cni/bin_dir",
    "/plugins/io.containerd.cri.v1.runtime/cni/bin_dir",
    "/plugins/io.containerd.cri.v1.runtime/cni/bin_dirs",
    "/crio/network/plugin_dirs",
];

/// The settings for the directory of the CNI configuration, in the same order.
const CNI_CONFIG: [&str; 3] = [
    "/plugins/io.containerd.grpc.v1.cri/cni/conf_dir",
    "/plugins/io.containerd.cri.v1.runtime/cni/conf_dir",
    "/crio/network/network_dir",
];

/// The tables of containerd 1 and 2 that define its runtimes.
const OF_CONTAINERD: [&str; 2] = [
    "/plugins/io.containerd.grpc.v1.cri/containerd",
    "/plugins/io.containerd.cri.v1.runtime/containerd",
];

/// A runtime as one host has configured it.
struct Configured {
    runtime: &'static Runtime,
    command: Command,
    files: Documents,
}

impl Configured {
    fn read(runtime: &'static Runtime, reader: &mut Reader<'_>) -> Self {
        let mut found = Self {
            runtime,
            command: reader.command(runtime.unit, runtime.binary),
            files: Documents::default(),
        };
        let main = found.get(runtime.config);
        found.add(reader, &main);
        let imports = found.files.get("/imports").pop().unwrap_or_default();
        for pattern in imports.split(':').chain([runtime.drop_ins]).filter(|it| !it.is_empty()) {
            let directory = if pattern.starts_with('/') {
                String::new()
            } else {
                format!("{}/", parent(&main))
            };
            found.add(reader, &(directory + pattern));
        }
        found
    }

    fn add(&mut self, reader: &mut Reader<'_>, pattern: &str) {
        let parse = |text: &str| {
            toml::from_str(text).or_else(|_| serde_json::from_str(text)).unwrap_or_default()
        };
        self.files.0.extend(
            reader.files(pattern).into_iter().map(|(path, text)| (path.clone(), parse(text))),
        );
    }

    /// Returns the names or paths of the binaries with which a container starts by default.
    fn helpers(&self) -> Vec<String> {
        let setting = |tables: &[&str], key: &str| {
            let values = tables.iter().flat_map(|table| self.files.get(&format!("{table}/{key}")));
            values.map(|it| it.value).rfind(|it| !it.is_empty())
        };
        let mut all = Vec::new();
        if self.runtime.unit == "containerd" {
            let name = setting(&OF_CONTAINERD, "default_runtime_name").unwrap_or("runc".into());
            let own = |key: &str| setting(&OF_CONTAINERD, &format!("runtimes/{name}/{key}"));
            if own("runtime_type").is_none_or(|it| it == "io.containerd.runc.v2") {
                all.push(own("runtime_path").unwrap_or("containerd-shim-runc-v2".into()));
                all.push(own("options/BinaryName").unwrap_or("runc".into()));
            }
        } else if let Some(name) = setting(&["/crio/runtime"], "default_runtime") {
            let own = |key: &str| setting(&["/crio/runtime"], &format!("runtimes/{name}/{key}"));
            all.extend(["monitor_path", "runtime_path"].into_iter().filter_map(own));
        }
        all.retain(|it| it.chars().all(|it| it.is_ascii_alphanumeric() || "_./+@-".contains(it)));
        all
    }

    fn get(&self, [flag, pointers, default]: Setting) -> Located {
        let mut value = Located::usual(default);
        let configured = pointers.split(' ').flat_map(|pointer| self.files.get(pointer));
        value.offer_path(configured.chain(self.command.flag(flag)).collect::<Vec<_>>());
        value
    }
}

impl KubeLayout {
    /// `endpoint` is the socket in the kubelet's configuration. Without one, a runtime that runs wins over one that is
    /// only installed.
    pub(super) fn read_runtime(&mut self, reader: &mut Reader<'_>, endpoint: &Located) {
        let all: Vec<_> = RUNTIMES.iter().map(|it| Configured::read(it, reader)).collect();
        // Only the kubelet's built-in Docker support had this flag.
        let has_dockershim =
            endpoint.is_empty() && self.kubelet_flags.iter().any(|it| it == "network-plugin");
        let rank = |it: &Configured| {
            let socket = it.get(it.runtime.socket);
            let servers = if has_dockershim { &[it.runtime.unit] } else { it.runtime.servers };
            let states: Vec<_> =
                servers.iter().flat_map(|unit| reader.property(unit, "ActiveState")).collect();
            [
                socket.trim_start_matches("/var") == endpoint.trim_start_matches("/var"),
                file_name(&socket) == file_name(endpoint),
                states.contains(&"active"),
                !states.is_empty(),
            ]
        };
        let found =
            all.iter().rev().max_by_key(|it| rank(it)).filter(|it| rank(it).contains(&true));
        if let Some(found) = found {
            self.take_runtime(found, endpoint);
            if has_dockershim && !self.runtime_socket.is_found() {
                (self.runtime_socket, self.cri_endpoint) = Default::default();
            }
        }
        let directories = [&self.kubelet_binary, &self.runtime_binary].map(|path| parent(path));
        let of_unit = found.into_iter().flat_map(|it| it.command.path.split(':'));
        let path: IndexSet<&str> =
            directories.into_iter().chain(of_unit).filter(|it| it.starts_with('/')).collect();
        self.binary_path.offer([Located::new(
            Vec::from_iter(path).join(":"),
            Origin::File,
            "the units",
        )]);
    }

    fn take_runtime(&mut self, found: &Configured, endpoint: &Located) {
        let runtime = found.runtime;
        self.runtime =
            Located::new(runtime.unit, Origin::File, &format!("{}.service", runtime.unit));
        self.runtime_binary.offer_path(found.command.binary.clone());
        self.runtime_config = found.get(runtime.config);
        self.runtime_socket =
            if endpoint.is_empty() { found.get(runtime.socket) } else { endpoint.clone() };
        self.cri_endpoint = format!("unix://{}", found.get(runtime.socket));
        self.runtime_helpers = found.helpers();
        self.runtime_root = found.get(runtime.root);
        self.runtime_state = found.get(runtime.state);
        self.cni_path.offer(CNI.iter().flat_map(|pointer| found.files.get(pointer)));
        let mut directory = Located::usual("/etc/cni/net.d");
        directory.offer_path(CNI_CONFIG.iter().flat_map(|pointer| found.files.get(pointer)));
        self.cni_config_dir = directory.value;
        for (path, document) in &found.files.0 {
            self.runtime_files.push(path.clone());
            add_paths(document, &mut self.runtime_files);
        }
    }
}

/// Adds the absolute paths that a configuration names.
fn add_paths(value: &Value, paths: &mut Vec<String>) {
    match value {
        Value::String(text) => paths.extend(usable(Some(text.clone()))),
        Value::Array(items) => items.iter().for_each(|it| add_paths(it, paths)),
        Value::Object(fields) => fields.values().for_each(|it| add_paths(it, paths)),
        _ => {}
    }
}
