//! Lists the files that a joining host needs from a control plane, and that kubeadm does not create.

use super::{Inspector, matches_any};
use rrecover_state::kube::manifest::PodManifest;
use rrecover_state::layout::parent;
use std::collections::BTreeSet;

const COMPONENTS: &str = "kube-apiserver kube-controller-manager kube-scheduler";

/// Prints the fields of a configuration that name a file. The others stay on the host, because they may be keys.
const NAMED: &str = r#"(path|file|config|certificate|authority|client-key)"?: *[^ ,}]+"#;

impl Inspector<'_> {
    /// Whether this host has an API server's manifest and the cluster's CA.
    pub fn can_share_files(&self) -> bool {
        !self.layout.api_manifest.is_empty() && self.is("-f", &self.in_certificates("ca.crt"))
    }

    fn in_certificates(&self, name: &str) -> String {
        format!("{}/{name}", self.layout.kube_cert_dir)
    }

    /// Returns the files that every control plane needs, even if they are missing. An `external` CA needs no key.
    pub fn shared_files(&self, external: bool) -> BTreeSet<String> {
        let of_etcd = if self.is_stacked() { "etcd/ca.crt etcd/ca.key" } else { "" };
        let names =
            format!("ca.crt ca.key sa.pub sa.key front-proxy-ca.crt front-proxy-ca.key {of_etcd}");
        let paths = names.split_whitespace().map(|it| self.in_certificates(it));
        let mut all: BTreeSet<String> =
            paths.filter(|it| !external || !it.ends_with("ca.key") || self.is("-f", it)).collect();
        for pod in self.pods().filter(|it| matches_any(&it.name, COMPONENTS)) {
            let is_log = |path| pod.flags.iter().any(|it| it.1 == path && it.0.contains("log-"));
            let flags = pod.flags.values().map(String::as_str).chain(pod.inputs().map(|it| it.1));
            let paths = flags.chain(pod.mounts.keys().map(|it| it.trim_end_matches('/')));
            for path in paths.filter(|it| it.starts_with('/') && !is_log(*it)) {
                self.follow(&pod, path, 3, &mut all);
            }
        }
        all
    }

    /// Returns the files below /etc that another static pod mounts, such as keepalived.
    pub fn files_of_other_pods(&self) -> BTreeSet<String> {
        let (config, certificates) = (&*self.layout.config_dir, self.in_certificates(""));
        let mounts = self.mounts().into_iter().filter(|(pod, path)| {
            let is_elsewhere = pod == "etcd"
                || matches_any(pod, COMPONENTS)
                || path == config
                || format!("{path}/").starts_with(&certificates)
                || matches_any(path, "/etc/ssl* /etc/pki* /etc/ca-certificates*");
            !is_elsewhere && matches_any(path, "/etc/?*") && !self.is_generated(path)
        });
        let files = mounts.flat_map(|(_, path)| self.find("-H", &[&path], "-maxdepth 2 -type f"));
        files.map(str::to_owned).collect()
    }

    /// Whether etcd runs in a static pod. The manifest of one that is stopped is elsewhere.
    fn is_stacked(&self) -> bool {
        let local = ["-E", r"https://(127\.0\.0\.1|\[::1\])"];
        self.mounts().iter().any(|it| it.0 == "etcd")
            || (self.is("-f", &self.in_certificates("etcd/ca.key"))
                & self.get(self.host.contains(&local, &self.layout.api_manifest)))
    }

    /// Whether kubeadm generates this file separately on each host.
    fn is_generated(&self, path: &str) -> bool {
        let is_among = |directory: &str, names| {
            path.strip_prefix(&format!("{directory}/")).is_some_and(|it| matches_any(it, names))
        };
        let (config, certificates) = (&self.layout.config_dir, &self.layout.kube_cert_dir);
        is_among(config, "admin.conf super-admin.conf kubelet.conf")
            || is_among(config, "controller-manager.conf scheduler.conf")
            || is_among(certificates, "apiserver.* apiserver-kubelet-client.* front-proxy-client.*")
            || (is_among(certificates, "apiserver-etcd-client.*") && self.is_stacked())
    }

    /// Adds the host's path of a file in a pod, and of the files that it refers to, to `depth` levels.
    fn follow(&self, pod: &PodManifest, path: &str, depth: u8, all: &mut BTreeSet<String>) {
        let file = pod.on_host(path).unwrap_or(path.to_owned());
        if !self.is("-f", &file) || self.is_generated(&file) {
            return;
        }
        if depth > 0 && !matches_any(&file, "*.crt *.key *.pem *.pub") {
            for (_, value) in
                self.lines("grep -Eio", [NAMED, &file]).iter().filter_map(|it| it.split_once(':'))
            {
                let mut named = value.trim().replace(['"', '\''], "");
                if !named.starts_with('/') {
                    named = format!("{}/{}", parent(path), named.trim_start_matches("./"));
                }
                self.follow(pod, &named, depth - 1, all);
            }
        }
        all.insert(file);
    }
}
