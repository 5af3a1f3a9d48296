//! Lists what a node has beyond OS packages and the parts that make it a node.

use super::{Inspector, Parts, matches_any};
use indexmap::IndexMap;
use regex::regex;
use rrecover_state::kube::adapt::file_name;
use rrecover_state::layout::parent;

/// Files in these directories are safe to copy: they do nothing on their own, or only configure the OS.
const INERT: &str = "/etc/modules-load.d /etc/modprobe.d /etc/bash_completion.d /etc/logrotate.d \
    /etc/NetworkManager/conf.d /etc/systemd/resolved.conf.d /usr/local/share/ca-certificates \
    /etc/pki/ca-trust/source/anchors";

impl Inspector<'_> {
    /// Returns the extras that a new control plane or `worker` gets, and the `other` files that it does not.
    pub fn extras(&self, worker: bool) -> Parts {
        let (layout, mut parts) = (self.layout, Parts::default());
        let directories = Vec::from_iter([&*layout.bin_dir].into_iter().chain(INERT.split(' ')));
        let files = self.find("", &directories, "-maxdepth 1 -type f ! -path /usr/bin/*");
        for path in self.unpackaged(files) {
            if let Some(word) = self.kind_of_extra(path, worker) {
                parts.add(word, [path]);
            }
        }
        // The certificates with which a network plugin reaches etcd.
        parts.add("file", self.files(&["/etc/calico/certs", "/etc/cilium/certs"]));
        let units = "-maxdepth 1 -type f ( -name *.timer -o -name *.service )";
        for path in self.unpackaged(self.find("", &["/etc/systemd/system"], units)) {
            self.add_unit(&mut parts, path, worker);
        }
        let swap = "/etc/systemd/system/swap.target";
        parts.add("link", (self.link(swap) == "/dev/null").then(|| format!("{swap}\t/dev/null")));
        let kubeadm = format!("{}/kubeadm-config.yaml", layout.config_dir);
        parts.add("own", Some(kubeadm).filter(|it| !worker && self.is("-f", it)));
        parts.add("configured", self.configured_sysctls());
        self.add_identity(&mut parts);
        parts
    }

    /// Returns the keyword for a file of no package; `None` if it is not listed.
    fn kind_of_extra(&self, path: &str, worker: bool) -> Option<&'static str> {
        let (layout, name, is_script) = (self.layout, file_name(path), self.has_text(path));
        // A member gets these files when it joins, and a worker needs none of them.
        let skipped = if worker { "etcd* k8s-certs-renew*" } else { "etcd etcd-events" };
        let is_stacked = self.is("-e", &format!("{}/etcd.yaml", layout.manifest_dir));
        if matches_any(name, skipped) || (matches_any(name, "etcdctl etcdutl") && !is_stacked) {
            return None;
        }
        // A control plane's script may hold credentials.
        let is_private =
            worker && parent(path) == &*layout.bin_dir && self.is("-e", &layout.admin_conf());
        let cluster = regex!("(?i)kube|k8s|etcd|calico|cilium|flannel|containerd|crictl|nerdctl");
        Some(match (cluster.is_match(name), is_script) {
            (true, false) => "file",
            // A script may name this host.
            (true, true) if !is_private => "own",
            _ => "other",
        })
    }

    /// Adds an enabled unit of no package. Only a timer that runs kubeadm is copied, and only to a control plane.
    fn add_unit(&self, parts: &mut Parts, path: &str, worker: bool) {
        let name = file_name(path);
        if matches_any(name, "etcd*.service kubelet.service")
            || self.lines("systemctl is-enabled", [name]) != ["enabled"]
        {
            return;
        }
        // `systemctl show` rejects a template.
        let is_timer = matches_any(name, "*[!@].timer");
        let service = is_timer.then(|| self.unit(name).get("Unit")).filter(|it| !it.is_empty());
        let service = service.map_or_default(|it| self.unit(it));
        let is_kubeadm = |line: &String| line.starts_with("ExecStart=") && line.contains("kubeadm");
        let calls_kubeadm = |script| self.get(self.host.contains(&["-I", "kubeadm"], script));
        if !service.lines().iter().any(is_kubeadm) && !service.binary().is_some_and(calls_kubeadm) {
            parts.add("other", (!matches_any(name, "etcd* kubelet.*")).then_some(path));
        } else if !worker {
            parts.add("timer", [name]);
            parts.add("file", [path].into_iter().chain(service.fragment()));
            parts.add("file", self.unpackaged(Vec::from_iter(service.binary())));
        }
    }

    /// Returns `net/ipv4/ip_forward=1` for each setting that the host's own files apply at boot.
    pub(super) fn configured_sysctls(&self) -> Vec<String> {
        let files = ["/etc/sysctl.d/*.conf", "/etc/sysctl.conf"];
        let texts = files.into_iter().flat_map(|it| self.get(self.host.texts(it)));
        sysctls(&texts.map(|it| it.1).collect::<String>())
    }
}

/// Parses the text of `sysctl.conf`. The last value of a setting wins.
pub(super) fn sysctls(text: &str) -> Vec<String> {
    let settings = text.lines().filter_map(|line| line.trim_start().split_once('='));
    let settings = settings.filter(|it| it.0.starts_with(|it: char| it.is_ascii_lowercase()));
    let last = IndexMap::<_, _>::from_iter(settings.map(|(name, value)| {
        let name = name.replace([' ', '\t'], "");
        (if name.contains('/') { name } else { name.replace('.', "/") }, value.trim())
    }));
    last.into_iter().map(|(name, value)| format!("{name}={value}")).collect()
}
