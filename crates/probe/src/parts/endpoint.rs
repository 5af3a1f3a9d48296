//! Finds the services through which a host takes part in the API endpoint: keepalived, which holds a virtual address,
//! and the load balancers that forward to the API servers.

use super::{Inspector, matches_any, uncommented};
use regex::regex;
use rrecover_base::url::Url;
use rrecover_state::kube::adapt::{file_name, places};
use rrecover_state::kube::keepalived::virtual_addresses;
use rrecover_state::layout::KubeLayout;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use std::collections::BTreeSet;
use std::net::IpAddr;
use x509_cert::der::Decode as _;
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;

/// The unit that holds the virtual address. Every other unit of the endpoint is a load balancer.
pub const HOLDER: &str = "keepalived";

/// Returns the kubelet's and the administrator's API endpoint.
fn endpoints(layout: &KubeLayout) -> [Url<'_>; 2] {
    [&layout.api_endpoint, &layout.admin_endpoint].map(|it| Url::split(it))
}

/// Returns the ports at which the kubelet and the administrator reach the API.
pub fn endpoint_ports(layout: &KubeLayout) -> BTreeSet<u16> {
    endpoints(layout).iter().flat_map(|it| it.port.parse()).collect()
}

impl Inspector<'_> {
    /// Returns the endpoint's units that are active or enabled.
    pub fn endpoint_units(&self) -> Vec<String> {
        let counts = |name: &&str| {
            let unit = self.unit(name);
            match *name {
                _ if !unit.is_active() && unit.get("UnitFileState") != "enabled" => false,
                HOLDER => !self.virtual_endpoints().is_empty(),
                _ => !self.listing_servers(self.balancer_files(name)).is_empty(),
            }
        };
        let known = ["haproxy", "nginx", HOLDER].into_iter().filter(counts);
        known.map(str::to_owned).chain(self.other_balancers()).collect()
    }

    /// Returns the addresses that a name resolves to on this host.
    pub fn addresses_of(&self, name: &str) -> Vec<IpAddr> {
        if let Ok(address) = name.parse() {
            return vec![address];
        }
        let lines = self.lines("timeout 2 getent ahosts", [name]).iter();
        let mut all = Vec::from_iter(lines.filter_map(|it| it.split(' ').next()?.parse().ok()));
        all.dedup();
        all
    }

    /// Returns the paths of keepalived's configuration files, for a unit or a static pod.
    pub fn keepalived_files(&self) -> BTreeSet<String> {
        let usual = self.find("-L", &["/etc/keepalived"], "-type f -name *.conf");
        let command = self.unit(HOLDER).lines().iter();
        let command = command.filter(|it| matches_any(it, "ExecStart=* Environment=*"));
        let mounts = self.mounts().into_iter().map(|it| it.1).filter(|it| it.contains(HOLDER));
        let named = command.flat_map(|it| named_paths(it)).chain(mounts);
        let named = named.filter(|it| matches_any(it, "*.conf") && self.is("-f", it));
        named.chain(usual.into_iter().map(str::to_owned)).collect()
    }

    /// Returns keepalived's virtual addresses that belong to the API. A control plane's own kubeconfigs may all point to
    /// the host itself, so the names in the API server's certificate count too.
    pub fn virtual_endpoints(&self) -> Vec<String> {
        let texts = self.keepalived_files().into_iter().map(|it| self.text(&it) + "\n");
        let held = virtual_addresses(&texts.collect::<String>());
        if held.is_empty() {
            return Vec::new();
        }
        let certificate = format!("{}/apiserver.crt", self.layout.kube_cert_dir);
        let certificate = self.public_text(&certificate).unwrap_or_default();
        let mut names = alternative_names(&certificate).unwrap_or_default();
        names.extend(endpoints(self.layout).map(|it| it.bare_host().to_owned()));
        names.retain(|it| !it.is_empty() && !matches_any(it, "kubernetes kubernetes.default*"));
        let addresses = names.iter().flat_map(|it| self.addresses_of(it));
        let both = addresses.filter(|it| held.contains(it)).map(|it| it.to_string());
        Vec::from_iter(BTreeSet::from_iter(both))
    }

    /// Returns the configuration files of `haproxy` or `nginx`, in the order in which they are read.
    pub fn balancer_files(&self, name: &str) -> Vec<String> {
        match name {
            "nginx" => ["/etc/nginx", "/usr/local/nginx/conf"]
                .map(|directory| self.with_includes(directory, "nginx.conf", 4))
                .concat(),
            "haproxy" => {
                let words = self.command_line(name);
                let named = words.windows(2).filter(|it| it[0] == "-f" && it[1].starts_with('/'));
                let mut named = Vec::from_iter(named.map(|it| it[1].trim_end_matches('/')));
                if named.is_empty() {
                    named = vec!["/etc/haproxy/haproxy.cfg", "/etc/haproxy/conf.d"];
                }
                let patterns = named.iter().flat_map(|it| [it.to_string(), format!("{it}/*.cfg")]);
                patterns.flat_map(|it| self.fetched(&it)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Returns the files that match, and fetches their texts with the same request.
    fn fetched(&self, pattern: &str) -> Vec<String> {
        self.get(self.host.texts(pattern)).into_iter().map(|it| it.0.to_owned()).collect()
    }

    /// Returns the files of nginx that match, each followed by those that it includes.
    pub(super) fn with_includes(&self, directory: &str, pattern: &str, depth: u8) -> Vec<String> {
        let Some(depth) = depth.checked_sub(1) else { return Vec::new() };
        let start = if pattern.starts_with('/') { String::new() } else { format!("{directory}/") };
        let pattern = start + pattern;
        // The collector knows no other wildcard than `*`.
        let wider = regex!(r"(\*|\?|\[[^\]]*\])+").replace_all(&pattern, "*");
        let mut all = Vec::new();
        for path in self.fetched(&wider) {
            if wider != pattern && !matches_any(&path, &pattern) {
                continue;
            }
            let text = self.text(&path).replace(['"', '\''], "");
            all.push(path);
            let include = regex!(r"(?:^|[\s{;])include\s+([^;\s]+)");
            for found in text.lines().flat_map(|it| include.captures_iter(uncommented(it))) {
                all.extend(self.with_includes(directory, &found[1], depth));
            }
        }
        all
    }

    /// Returns those of a load balancer's `files` that list API servers.
    pub fn listing_servers(&self, files: Vec<String>) -> BTreeSet<String> {
        let has_server = |line: &str| {
            let mut ports = regex!(":([0-9]+)").captures_iter(uncommented(line));
            regex!(r"^\s*server\s").is_match(line) && ports.any(|it| it[1] == *self.layout.api_port)
        };
        files.into_iter().filter(|path| self.text(path).lines().any(has_server)).collect()
    }

    /// Returns the one of those that is this cluster's. A load balancer may have one for each cluster. Then the file
    /// counts that has one of the `servers`, which are `HOST:PORT`.
    pub fn upstream_file(&self, files: Vec<String>, servers: &[&str]) -> Option<String> {
        let mut found = self.listing_servers(files);
        if found.len() > 1 {
            let is_own = |line| servers.iter().any(|it| !places(line, it).is_empty());
            let texts = Vec::from_iter(found.iter().map(|path| self.text(path)));
            let mut are_own = texts.iter().map(|it| it.lines().map(uncommented).any(is_own));
            found.retain(|_| are_own.next() == Some(true));
        }
        found.pop_first().filter(|_| found.is_empty())
    }

    /// Returns the running load balancer, and the file with its list of API servers. A host that is no node may not know
    /// their port, so haproxy counts even without such a list.
    pub fn running_balancer(&self, servers: &[&str]) -> Option<(&'static str, Option<String>)> {
        let runs = |name| ["active", "reloading"].contains(&self.unit(name).get("ActiveState"));
        let running = Vec::from_iter(["haproxy", "nginx"].into_iter().filter(|it| runs(it)));
        let file =
            |name| Some((name, Some(self.upstream_file(self.balancer_files(name), servers)?)));
        running.into_iter().find_map(file).or_else(|| {
            let is_bare =
                runs("haproxy") && self.listing_servers(self.balancer_files("haproxy")).is_empty();
            is_bare.then_some(("haproxy", None))
        })
    }

    /// Whether a load balancer has servers besides one list of API servers.
    pub fn has_other_uses(&self, name: &str) -> bool {
        self.balancer_files(name).iter().any(|path| {
            let text = self.text(path);
            upstreams(&text, None)
                != Vec::from_iter(upstreams(&text, Some(&self.layout.api_port)).pop())
        })
    }

    /// Returns the paths of a service's configuration: its units, what they name, and its directory in /etc.
    pub(super) fn unit_inputs(&self, name: &str) -> Vec<String> {
        let named = self.unit(name).lines().iter().flat_map(|it| named_paths(it));
        let named = named.filter(|it| self.may_be_path(it));
        let own = self.files(&[&format!("/etc/{name}")]).into_iter().map(str::to_owned);
        named.chain(own).chain(self.balancer_files(name)).collect()
    }

    /// Returns any other service that listens on the endpoint's port, and whose configuration names the API servers' port.
    fn other_balancers(&self) -> BTreeSet<String> {
        let sockets = |port| self.lines("timeout 10 ss -ltnp", [format!("sport = :{port}")]);
        let mut names = BTreeSet::new();
        for line in endpoint_ports(self.layout).into_iter().flat_map(sockets) {
            let Some(found) = regex!(".*,pid=([0-9]+)").captures(line) else { continue };
            let groups = self.text(&format!("/proc/{}/cgroup", &found[1]));
            let units = regex!(r"(?m)/system\.slice/([^/\n]*)\.service$").captures_iter(&groups);
            names.extend(units.map(|it| it[1].to_owned()));
        }
        let arguments = ["-Iw", "-e", &self.layout.api_port];
        names.retain(|name| {
            let names_port = |path: &&String| self.get(self.host.contains(&arguments, path));
            !matches_any(name, "containerd crio docker haproxy kubelet nginx ssh sshd")
                && self.unit_inputs(name).iter().filter(names_port).count() > 0
        });
        names
    }

    /// Whether a process listens on a TCP port.
    pub fn listens(&self, port: u16) -> bool {
        let lines = self.lines("timeout 10 ss -ltn", [format!("sport = :{port}")]);
        lines.iter().any(|it| it.contains("LISTEN"))
    }

    /// Whether this host can connect to `HOST:PORT`.
    pub fn connects(&self, address: &str) -> bool {
        let lines = self.lines("timeout 5 openssl s_client -connect", [address]);
        lines.iter().any(|it| it.starts_with("CONNECTED"))
    }

    /// Returns the names of the network interfaces.
    pub fn links(&self) -> Vec<String> {
        self.passing("-e", "/sys/class/net/*")
            .into_iter()
            .map(|it| file_name(it).to_owned())
            .collect()
    }
}

/// Returns the absolute paths in a text, except in comments.
pub(super) fn named_paths(text: &str) -> impl Iterator<Item = String> {
    let path = regex!(r#"(?:^|[=:,\s"'])-?(/[A-Za-z0-9_][A-Za-z0-9_./+@-]*)"#);
    let lines = text.lines().filter(|it| !it.trim_start().starts_with(['#', '!']));
    lines.flat_map(|it| path.captures_iter(it)).map(|it| it[1].trim_end_matches('/').to_owned())
}

/// Returns the lists of backends in a load balancer's configuration, each as `HOST:PORT`; only those on `port` if it is
/// given. nginx has `server HOST:PORT;`, and HAProxy `server NAME HOST:PORT …`.
pub fn upstreams<'a>(text: &'a str, port: Option<&str>) -> Vec<Vec<&'a str>> {
    let is_wanted = |address: &&str| {
        let own = address.rsplit_once(':').map(|it| it.1).filter(|it| it.parse::<u32>().is_ok());
        own.is_some() && (port.is_none() || own == port)
    };
    let backend = |line: &'a str| {
        let mut words = line.split_whitespace().map(|it| it.trim_end_matches(';'));
        words.next().filter(|it| *it == "server").and_then(|_| words.take(2).find(is_wanted))
    };
    let lines = text.lines().filter(|it| !uncommented(it).trim().is_empty());
    let backends = Vec::from_iter(lines.map(backend));
    let lists = backends.split(Option::is_none).filter(|it| !it.is_empty());
    lists.map(|list| list.iter().flatten().copied().collect()).collect()
}

/// Returns the DNS names and IP addresses of the first certificate in `pem`.
fn alternative_names(pem: &str) -> Option<Vec<String>> {
    let der = CertificateDer::from_pem_slice(pem.as_bytes()).ok()?;
    let certificate = x509_cert::Certificate::from_der(&der).ok()?;
    let (_, SubjectAltName(names)) = certificate.tbs_certificate().get_extension().ok()??;
    let text = |name: &GeneralName| match name {
        GeneralName::DnsName(name) => Some(name.to_string()),
        GeneralName::IpAddress(octets) => {
            let v4 = <[u8; 4]>::try_from(octets.as_bytes()).map(IpAddr::from);
            let v6 = <[u8; 16]>::try_from(octets.as_bytes()).map(IpAddr::from);
            Some(v4.or(v6).ok()?.to_string())
        }
        _ => None,
    };
    Some(names.iter().filter_map(text).collect())
}
