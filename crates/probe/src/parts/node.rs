//! Lists what makes a host a running node.

use super::{Inspector, Parts, matches_any};
use regex::regex;
use rrecover_state::distribution::kubespray::defaults::{CNI_DIR, KUBELET_DIR};

const CONTAINERD: &str =
    "containerd containerd-shim containerd-shim-runc-v1 containerd-shim-runc-v2 ctr nerdctl runc";
const DOCKER: &str = "docker dockerd docker-init docker-proxy cri-dockerd";
const CRIO: &str = "crio crio-status conmon conmonrs pinns crun runc skopeo";

/// The tools that kubeadm requires. They come from OS packages.
const TOOLS: [&str; 5] = ["conntrack", "ip", "iptables", "mount", "nsenter"];
const MODULES: &str = "overlay br_netfilter nf_conntrack ip_vs ip_vs_rr ip_vs_wrr ip_vs_sh";
const SYSCTLS: &str = "net/ipv4/ip_forward net/ipv6/conf/all/forwarding \
    net/bridge/bridge-nf-call-iptables net/bridge/bridge-nf-call-ip6tables vm/overcommit_memory \
    kernel/panic kernel/panic_on_oops net/ipv4/ip_local_reserved_ports vm/panic_on_oom \
    kernel/keys/root_maxkeys kernel/keys/root_maxbytes";

/// The kubelet's flags whose files are listed otherwise, are credentials, or are written.
const NOT_COPIED: &str =
    "config config-dir kubeconfig bootstrap-kubeconfig client-ca-file tls-* log-file lock-file";
const OF_SYSTEM: &str = "/proc/* /sys/* /dev/* /run/* /var/run/* /etc/resolv.conf";

impl Inspector<'_> {
    /// Returns the parts of this node; `None` if its kubelet does not run. A `worker` also needs the API proxy.
    pub fn node(&self, worker: bool) -> Option<Parts> {
        let (layout, mut parts) = (self.layout, self.runtime(self.runtime_name()));
        let providers = self.kubelet_flag("image-credential-provider-bin-dir");
        parts.add("program", self.files(&[&providers]));
        let drop_ins = Some(&layout.kubelet_config_dir).filter(|it| !it.is_empty());
        let drop_ins = drop_ins.map_or_default(|it| self.passing("-e", &format!("{it}/*.conf")));
        let generated = format!("{}/config.yaml", self.kubeadm_files());
        let configuration = [&*layout.kubelet_config].into_iter().chain(drop_ins);
        parts.add("own", configuration.filter(|it| !it.is_empty() && *it != generated));
        parts.add("file", self.named_by_kubelet());
        let proxies =
            [("nginx-proxy", "/etc/nginx/nginx.conf"), ("haproxy", "/etc/haproxy/haproxy.cfg")];
        for (pod, configuration) in proxies.into_iter().filter(|_| worker) {
            let manifests = ["yml", "yaml"].map(|it| format!("{}/{pod}.{it}", layout.manifest_dir));
            for manifest in manifests.iter().filter(|it| self.is("-f", it)) {
                parts.add("file", [configuration, manifest]);
            }
        }
        self.add_system(&mut parts);
        self.add_identity(&mut parts);
        self.unit("kubelet").pid().map(|_| parts)
    }

    /// Returns the binaries, units and configuration of a container runtime. Docker may run etcd without a kubelet.
    pub fn runtime(&self, name: &str) -> Parts {
        let (layout, mut parts) = (self.layout, Parts::default());
        let (services, binaries, configuration): (&[_], &[_], _) = match name {
            "crio" => (&["crio"], &[CRIO], ["/etc/crio", "/etc/containers"]),
            "containerd" => (&["containerd"], &[CONTAINERD], ["/etc/containerd", "/etc/nerdctl"]),
            _ => (
                &["containerd", "docker", "cri-dockerd", "cri-docker"],
                &[CONTAINERD, DOCKER],
                ["/etc/containerd", "/etc/docker/daemon.json"],
            ),
        };
        if name == "crio" {
            // The CRI-O bundle keeps its helper binaries in a separate directory.
            parts.add("program", self.files(&["/usr/libexec/crio"]));
        }
        let binaries = ["kubelet kubeadm kubectl crictl"].iter().chain(binaries);
        parts
            .add("program", binaries.flat_map(|it| it.split(' ')).filter_map(|it| self.binary(it)));
        parts.add("program", Some(&*layout.runtime_binary).filter(|it| self.is("-x", it)));
        // The runtime's configuration may name more files, such as a GPU vendor's runtime.
        let lines = self.lines("grep -rhsoI ^[^#]*\"/[^#\"]*\"", configuration).iter();
        let quoted = lines.flat_map(|it| regex!(r#""/[^"]*""#).find_iter(it));
        let named = layout.runtime_files.iter().map(String::as_str);
        let quoted = quoted.map(|it| it.as_str().trim_matches('"'));
        for pattern in named.chain(quoted.filter(|it| self.may_be_path(it))) {
            let executable = self.passing("-x", pattern);
            for path in self.passing("-f", pattern) {
                if matches_any(path, "*.toml *.json *.conf") {
                    parts.add("file", [path]);
                } else if executable.contains(&path) {
                    parts.add("program", [path]);
                }
            }
        }
        let cni = if layout.cni_path.is_empty() { CNI_DIR } else { &layout.cni_path };
        let mut plugins = self.files(&Vec::from_iter(cni.split(':')));
        plugins.sort_unstable();
        plugins.dedup();
        parts.add("program", plugins);
        self.add_units(&mut parts, services);
        parts.add("file", self.files(&[&["/etc/crictl.yaml"], &configuration[..]].concat()));
        parts
    }

    /// Returns the layout's runtime, or else the first that has a socket.
    fn runtime_name(&self) -> &str {
        if !self.layout.runtime.is_empty() {
            return &self.layout.runtime;
        }
        let sockets = [
            ("docker", "/run/cri-dockerd.sock"),
            ("crio", "/run/crio/crio.sock"),
            ("containerd", "/run/containerd/containerd.sock"),
        ];
        sockets.into_iter().find(|it| self.is("-S", it.1)).map_or("", |it| it.0)
    }

    /// Returns the directory of the files that kubeadm writes. It writes none for a standalone kubelet.
    fn kubeadm_files(&self) -> &'static str {
        let kubeconfig = &self.layout.kubelet_kubeconfig;
        if kubeconfig.is_empty() || self.is("-e", kubeconfig) { KUBELET_DIR } else { "/nowhere" }
    }

    /// Adds those of the runtime's `services` that exist, and the files of their units and of the kubelet's.
    fn add_units(&self, parts: &mut Parts, services: &[&str]) {
        let is_used = |name: &&str| !name.starts_with("cri-docker") || self.is_loaded(name);
        let services = Vec::from_iter(services.iter().copied().filter(is_used));
        for name in services.iter().filter(|it| self.is_loaded(it)) {
            parts.add("service", [name]);
            let socket = Some(format!("{name}.socket"));
            parts
                .add("socket", socket.filter(|it| self.unit(it).get("UnitFileState") == "enabled"));
        }
        if services.contains(&"docker") {
            // Docker does not start without the group that owns its socket.
            parts.add("group", [self.unit("docker.socket").get("SocketGroup")]);
        }
        let sockets =
            "docker.socket cri-docker.socket cri-dockerd.socket containerd.socket crio.socket";
        let generated = format!("{}/", self.kubeadm_files());
        for name in ["kubelet"].into_iter().chain(services).chain(sockets.split(' ')) {
            let unit = self.unit(name);
            let environment = unit.environment_files().map(|it| it.0);
            parts.add(
                "own",
                environment.filter(|it| !it.starts_with(&generated) && self.is("-f", it)),
            );
            let files = unit.fragment().into_iter().chain(unit.drop_ins());
            parts.add("file", files.filter(|it| !it.starts_with("/run/")));
        }
    }

    /// Returns the other files that the kubelet's flags and configuration name.
    fn named_by_kubelet(&self) -> impl Iterator<Item = String> {
        let flags = self.kubelet_flags().into_iter().filter(|it| !matches_any(&it.0, NOT_COPIED));
        let documents = rrecover_base::yaml::parse("", &self.text(&self.layout.kubelet_config));
        let resolvers = documents.into_iter().flatten();
        let resolvers =
            resolvers.filter_map(|it| Some(it.value()["resolvConf"].as_str()?.to_owned()));
        let named = flags.map(|it| it.1).chain(resolvers);
        named.filter(|it| !matches_any(it, OF_SYSTEM) && self.is("-f", it))
    }

    /// Adds what the node needs of its operating system.
    fn add_system(&self, parts: &mut Parts) {
        for path in [&self.layout.config_dir, CNI_DIR] {
            let owner = self.get(self.host.status(path)).map(|it| it.permissions()[1].clone());
            self.add_users(parts, owner.filter(|it| it != "root" && it != "UNKNOWN"));
        }
        let pki = format!("{}/pki", self.layout.config_dir);
        let target = Some(self.link(&pki)).filter(|it| !it.is_empty());
        parts.add("link", target.map(|target| format!("{pki}\t{target}")));
        parts.add("tool", TOOLS.iter().filter(|it| self.binary(it).is_some()));
        let modules = self.text("/proc/modules");
        let is_loaded = |name: &&str| modules.lines().any(|it| it.split(' ').next() == Some(name));
        parts.add("module", MODULES.split(' ').filter(is_loaded));
        let setting = |name| Some(format!("{name}={}", self.sysctl(name)?));
        parts.add("sysctl", SYSCTLS.split(' ').filter_map(setting));
        parts.add("swap", (!self.has_swap()).then_some("off"));
    }

    /// Adds those of these users that exist, with their groups.
    pub(super) fn add_users(&self, parts: &mut Parts, users: impl IntoIterator<Item = String>) {
        for user in users {
            if let ([group], true) = self.run("id -gn --", [&user]) {
                parts.add("group", [group]);
                parts.add("user", [format!("{user}\t{group}")]);
            }
        }
    }

    /// Adds the values by which the node's own files name it.
    pub(super) fn add_identity(&self, parts: &mut Parts) {
        parts.add("address", [self.kubelet_flag("node-ip")]);
        parts.add("name", [self.kubelet_flag("hostname-override")]);
    }
}
