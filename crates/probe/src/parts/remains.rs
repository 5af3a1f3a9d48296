//! Finds what Kubernetes has left on a host, for the step that resets a node.

use super::{Inspector, matches_any};
use regex::regex;
use rrecover_state::distribution::kubespray::defaults::KUBELET_DIR;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::layout::{STOPPED_MANIFEST, parent};
use std::collections::BTreeSet;

/// Matches the chains of Kubernetes and of its network plugins, and the rules that jump to them.
pub const OWN_RULES: &str =
    r#"(^:|-A |-j |-g |--comment "?)(KUBE-|CNI-|cali-|cali:|FLANNEL-|flanneld|(OLD_)?CILIUM_)"#;
/// On newer kernels, Cilium attaches its programs with links, which end when they are no longer pinned here.
pub const PINNED_LINKS: &str = "/sys/fs/bpf/cilium";

/// The label that tells Kubernetes' containers from others on the same runtime.
const LABEL: &str = "io.kubernetes.pod.uid";
/// The state of network plugins.
const PLUGIN_STATE: [&str; 4] = ["/var/lib/cni", "/run/calico", "/run/cilium", "/run/flannel"];
/// The state in the kubelet's directory that it creates again.
const KUBELET_STATE: &str = "pods plugins plugins_registry device-plugins pod-resources checkpoints \
    cpu_manager_state memory_manager_state";
/// The interfaces of network plugins and of kube-proxy.
const INTERFACES: &str = "cni0 flannel.1 flannel-v6.1 vxlan.calico kube-ipvs0 cali??????????? cilium_host \
    cilium_net cilium_vxlan cilium_geneve cilium_wg0 cilium_ipip[46] lxc_health \
    lxc[0-9a-f][0-9a-f][0-9a-f][0-9a-f]????????";
/// The container runtime watches this directory.
const NETWORKS: &str = "/etc/cni/net.d";

/// One thing that a node has left.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Remain {
    /// The kubelet's unit runs.
    RunningKubelet,
    /// The ID of a kubelet's process outside that unit.
    OtherKubelet(u32),
    EnabledKubelet,
    /// A pod or container, with the client that lists it and the runtime's socket.
    Container {
        client: &'static str,
        socket: String,
        id: String,
    },
    /// The ID and the name of a process in a pod that no client lists.
    Process(u32, String),
    Mount(String),
    /// State that can be created again. A mount below it holds a volume's files.
    State {
        path: String,
        has_mounts: bool,
    },
    Interface(String),
    /// The kernel's own tunnel is up. It cannot be deleted.
    Tunnel,
    /// The path of the network namespace of a deleted pod, which a client that is unaware of pods leaves behind.
    Namespace(String),
    /// One of Cilium's BPF filters, as arguments of `tc filter`. It also attaches them to the host's own interfaces.
    Filter(Vec<String>),
    /// There are [`PINNED_LINKS`].
    Links,
    /// The paths of Cilium's maps.
    Maps(Vec<String>),
    /// `iptables` or `ip6tables`, and how many of its lines match [`OWN_RULES`].
    Rules(&'static str, usize),
    /// The family of kube-proxy's table in nftables.
    Table(String),
    /// Files that cannot be created again. A directory `stays` if it is watched, a link or a mount point.
    Files {
        path: String,
        stays: bool,
    },
}

impl Inspector<'_> {
    /// Returns what runs the kubelet, now or at boot.
    pub fn remaining_kubelet(&self) -> Vec<Remain> {
        let state = |verb| self.lines("systemctl", [verb, "kubelet.service"]).concat();
        let mut found = vec![Remain::RunningKubelet];
        if !matches_any(&state("is-active"), "active activating reloading deactivating") {
            // A process with more than one ID is in a container, and belongs to another node.
            let is_own = |pid: &u32| {
                let status = format!("/proc/{pid}/status");
                self.contains(&["^NSpid:[[:space:]]*[0-9]*$"], &status)
            };
            found = self.named("kubelet").filter(is_own).map(Remain::OtherKubelet).collect();
        }
        let is_enabled = matches_any(&state("is-enabled"), "enabled enabled-runtime");
        found.extend(is_enabled.then_some(Remain::EnabledKubelet));
        found
    }

    /// Returns the pods or containers, according to the first client that works for each runtime. Without any, returns
    /// the processes in pods.
    pub fn remaining_containers(&self) -> Vec<Remain> {
        let own = &*self.layout.runtime_socket;
        let is_own = self.layout.runtime.value == "containerd" && self.is("-S", own);
        let containerd = if is_own { own } else { "/run/containerd/containerd.sock" };
        let runtimes: [(_, &[_]); 4] = [
            (containerd, &["crictl", "ctr", "nerdctl"]),
            ("/run/crio/crio.sock", &["crictl"]),
            ("/run/cri-dockerd.sock", &["crictl"]),
            ("/var/run/docker.sock", &["docker"]),
        ];
        let mut found = Vec::new();
        for (socket, clients) in runtimes.into_iter().filter(|it| self.is("-S", it.0)) {
            let listed = clients.iter().find_map(|it| self.containers(it, socket));
            found.extend(listed.into_iter().flatten());
        }
        let in_pods = self.get(self.host.search(&["kubepods"], "/proc/*/cgroup"));
        let ended = self.get(self.host.search(&["^State:[[:space:]]*Z"], "/proc/*/status"));
        let mut processes = self.processes();
        // If the host is itself a pod, every process is in one.
        if !found.is_empty() || in_pods.contains(&"/proc/self/cgroup") {
            return found;
        }
        processes.retain(|(pid, _)| {
            in_pods.contains(&&*format!("/proc/{pid}/cgroup"))
                && !ended.contains(&&*format!("/proc/{pid}/status"))
        });
        processes.into_iter().map(|(pid, name)| Remain::Process(pid, name.to_owned())).collect()
    }

    /// Returns what a client lists; `None` if it fails.
    fn containers(&self, client: &'static str, socket: &str) -> Option<Vec<Remain>> {
        let (url, filter) = (format!("unix://{socket}"), format!("label={LABEL}"));
        let (selector, all) =
            (format!("labels.\"{LABEL}\""), ["ps", "-aq", "--no-trunc", "--filter", &filter]);
        let at = ["--address", socket, "-n", "k8s.io"];
        let arguments = match client {
            "crictl" => vec!["--runtime-endpoint", &url, "--timeout", "50s", "pods", "-q"],
            "ctr" => [&at[..], &["containers", "ls", "-q", &selector]].concat(),
            "nerdctl" => [&at[..], &all].concat(),
            _ => all.to_vec(),
        };
        let binary = self.binary(client)?;
        let (ids, has_succeeded) = self.run(
            if client == "crictl" { "timeout 60" } else { "timeout 20" },
            [&*binary].into_iter().chain(arguments),
        );
        let found =
            |id: &String| Remain::Container { client, socket: socket.into(), id: id.clone() };
        has_succeeded.then(|| ids.iter().map(found).collect())
    }

    /// Returns the mounts of pods and of network plugins, deepest first.
    pub fn remaining_mounts(&self) -> Vec<Remain> {
        let (own, root) = (self.real_path(KUBELET_DIR), &self.layout.kubelet_root);
        // Another root directory may be a disk that the kubelet shares with others.
        let is_other = self.real_path(root) != own;
        let others = ["pods", "plugins"].into_iter().filter(|_| is_other);
        let all = [own].into_iter().chain(others.map(|it| format!("{root}/{it}")));
        let all = all.chain(PLUGIN_STATE.map(str::to_owned));
        all.flat_map(|it| self.mounts_below(&it)).map(Remain::Mount).collect()
    }

    fn mounts_below(&self, directory: &str) -> Vec<String> {
        let (start, mut points) = (self.real_path(directory) + "/", self.mount_points());
        points.retain(|it| it.starts_with(&start));
        points.sort_by(|a, b| b.cmp(a));
        points
    }

    /// Returns the state that the kubelet and the network plugins create again.
    pub fn remaining_state(&self) -> Vec<Remain> {
        let own = self.real_path(KUBELET_DIR);
        let paths = KUBELET_STATE.split_whitespace().map(|it| format!("{own}/{it}"));
        let paths = paths.chain(PLUGIN_STATE.map(str::to_owned)).filter(|it| self.holds(it));
        let found = |path: String| {
            let has_mounts = !self.mounts_below(&path).is_empty() & !self.is("-L", &path);
            Remain::State { path, has_mounts }
        };
        paths.map(found).collect()
    }

    /// Whether a path exists, and is not an empty directory.
    fn holds(&self, path: &str) -> bool {
        self.is("-L", path) | !self.lines("ls -A --", [path]).is_empty()
    }

    /// Returns the namespaces, interfaces and BPF objects of network plugins.
    pub fn remaining_network(&self) -> Vec<Remain> {
        let names = self.passing("-d", "/sys/class/net/*").into_iter().map(file_name);
        let [used, mut namespaces] =
            ["/proc/*/ns/net", "/run/netns/cni-*"].map(|it| self.get(self.host.statuses(it)));
        namespaces.retain(|(_, file)| used.iter().all(|it| it.1.id != file.id));
        let mut found = Vec::from_iter(namespaces.iter().map(|it| Remain::Namespace(it.0.into())));
        let own = names.clone().filter(|it| matches_any(it, INTERFACES));
        found.extend(own.map(|it| Remain::Interface(it.to_owned())));
        let flags = self.get(self.host.first_line("/sys/class/net/tunl0/flags"));
        let flags = flags.and_then(|it| u32::from_str_radix(it.strip_prefix("0x")?, 16).ok());
        found.extend(flags.is_some_and(|it| it & 1 == 1).then_some(Remain::Tunnel));
        let has_tc = self.binary("tc").is_some();
        let filters = Vec::from_iter(names.filter(|_| has_tc).flat_map(|it| self.filters(it)));
        // Without its maps, a program that may still be attached drops the host's packets.
        let has_xdp = self.output("ip link show").iter().any(|it| it.contains(" xdp"));
        let maps = self.passing("-e", "/sys/fs/bpf/tc/globals/cilium_*");
        let has_free_maps = has_tc && filters.is_empty() && !has_xdp && !maps.is_empty();
        found.extend(filters);
        found.extend(self.holds(PINNED_LINKS).then_some(Remain::Links));
        found.extend(
            has_free_maps.then(|| Remain::Maps(maps.into_iter().map(Into::into).collect())),
        );
        found
    }

    fn filters(&self, device: &str) -> Vec<Remain> {
        let of_cilium = regex!(
            r" pref (\d+) bpf .*handle (\S+) (?:cil_|cilium|bpf_(?:host|netdev|network|overlay|lxc))"
        );
        let mut found = Vec::new();
        for side in ["ingress", "egress"] {
            let lines = self.lines("tc filter show dev", [device, side]).iter();
            for it in lines.filter_map(|it| of_cilium.captures(it)) {
                let words = [device, side, "pref", &it[1], "handle", &it[2]];
                found.push(Remain::Filter(words.map(str::to_owned).to_vec()));
            }
        }
        found
    }

    /// Returns Kubernetes' rules in the packet filter.
    pub fn remaining_rules(&self) -> Vec<Remain> {
        let rules = ["iptables", "ip6tables"].into_iter().filter_map(|tool| {
            // A large cluster has megabytes of them.
            let count = self.lines("sh -c", [r#""$0-save" | grep -cE -e "$1""#, tool, OWN_RULES]);
            Some(Remain::Rules(tool, count.concat().parse().ok().filter(|it| *it > 0)?))
        });
        let tables = self.output("nft list tables").iter().filter_map(|it| {
            Some(Remain::Table(regex!("^table (ip6?) kube-proxy$").captures(it)?[1].to_owned()))
        });
        rules.chain(tables).collect()
    }

    /// Returns the certificates and the configuration. Manifests come last: they are the evidence that a proxy's files
    /// belong to Kubernetes.
    pub fn remaining_files(&self) -> Vec<Remain> {
        let (layout, own) = (self.layout, self.real_path(KUBELET_DIR));
        let has_pod = |name: &str| {
            let manifest = |end| self.is("-f", &format!("{}/{name}.{end}", layout.manifest_dir));
            manifest("yml") | manifest("yaml")
        };
        let proxies = [("nginx-proxy", "/etc/nginx"), ("haproxy", "/etc/haproxy")];
        let proxies = proxies.into_iter().filter(|it| has_pod(it.0)).map(|it| it.1);
        let of_kubelet =
            ["config.yaml", "kubeadm-flags.env", "pki"].map(|it| format!("{own}/{it}"));
        let pattern = format!("{}/kubelet-*.pem", layout.kubelet_cert_dir);
        let certificates = ["-L", "-e"].into_iter().flat_map(|it| self.passing(it, &pattern));
        let certificates = Vec::from_iter(BTreeSet::from_iter(certificates));
        let mut others =
            [&[&*layout.kubelet_kubeconfig], &*certificates, &[&*layout.manifest_dir]].concat();
        let moved = [format!("{}/", layout.config_dir), format!("{KUBELET_DIR}/pki/")];
        others.retain(|path| !moved.iter().any(|it| path.starts_with(it)));
        let paths = proxies.chain([NETWORKS]).chain(of_kubelet.iter().map(String::as_str));
        let paths =
            paths.chain([parent(STOPPED_MANIFEST)]).chain(others).chain([&*layout.config_dir]);
        let points = self.mount_points();
        let found = |path: &str| {
            let is_fixed =
                (path == NETWORKS) | self.is("-L", path) | points.iter().any(|it| it == path);
            let stays = is_fixed & self.is("-d", path);
            let content = format!("{path}{}", if stays { "/" } else { "" });
            self.holds(&content).then(|| Remain::Files { path: path.to_owned(), stays })
        };
        paths.filter_map(found).collect()
    }
}
