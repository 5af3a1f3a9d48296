//! Finds the files that a server starts with.

use crate::parts::{Inspector, is_of_system, matches_any, mentioned};
use crate::server::ServerLayout;
use std::collections::BTreeSet;

impl Inspector<'_> {
    /// Returns the files that the command and the configuration of a server name, such as its binary or an audit policy.
    /// It does not start without them.
    pub fn named_by_server(&self, unit: &str) -> Vec<String> {
        // An agent has such files too.
        self.named_in("/etc/rancher/*", unit)
    }

    /// The same, with only the usual files in this directory.
    fn named_in(&self, directory: &str, unit: &str) -> Vec<String> {
        let server = self.get(ServerLayout::read(self.host, unit));
        let usual = ["config.yaml", "config.yaml.d/*", "registries.yaml"]
            .map(|it| format!("{directory}/{it}"));
        let files = usual.iter().chain(&server.config).flat_map(|it| self.passing("-f", it));
        let unit = self.unit(if server.root.is_empty() { super::K3S } else { unit });
        let words = unit.command().chain(unit.binaries()).map(str::to_owned);
        let texts = Vec::from_iter(files.map(|it| self.text(it)).chain(words));
        // A variable may name the system's CA bundle.
        let of_variables = mentioned(unit.get("Environment")).filter(|it| !is_of_system(it));
        let named = texts.iter().flat_map(|it| mentioned(it)).chain(of_variables);
        let named = named.filter(|it| !matches_any(it, "/run/* /proc/* /var/log/* *.log"));
        named.filter(|it| self.may_be_path(it) && self.is("-f", it)).collect()
    }

    /// Returns the files that a new k3s or RKE2 server gets from this one.
    pub fn server_files(&self, unit: &str) -> BTreeSet<String> {
        let ServerLayout { root, config, .. } = self.get(ServerLayout::read(self.host, unit));
        let product = unit.trim_end_matches("-server");
        // Other directories there have the identity of this machine.
        let directory = format!("/etc/rancher/{product}");
        let config = config.first().map_or("", String::as_str);
        let roots = [
            directory.clone(),
            config.to_owned(),
            format!("{config}.d"),
            format!("{root}/server/token"),
            format!("{root}/agent/images"),
        ];
        let others = [
            self.files(&roots.each_ref().map(String::as_str)),
            self.passing("-f", &format!("{root}/agent/etc/containerd/*.tmpl")),
            self.get(self.host.search(&["-E", "panic_on_oo(m|ps)"], "/etc/sysctl.d/*.conf")),
        ];
        let killall = ["/usr/local/bin", "/usr/bin", "/opt/rke2/bin"]
            .map(|it| format!("{it}/{product}-killall.sh"));
        let own = self.unit_files(unit).into_iter().chain(killall).filter(|it| self.is("-f", it));
        let all = own.chain(others.concat().into_iter().map(str::to_owned));
        let is_state = |path: &str| {
            let below = path.strip_prefix(&root).unwrap_or_default();
            matches_any(below, "/server/db/* /server/tls/* /server/cred/* /server/logs/*")
                || matches_any(path, &format!("*/{product}.yaml /etc/resolv.conf /etc/hosts"))
        };
        all.chain(self.named_in(&directory, unit)).filter(|it| !is_state(it)).collect()
    }
}
