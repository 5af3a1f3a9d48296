//! Lists what another host needs to take part in the API endpoint as this one does.

use super::endpoint::named_paths;
use super::{HOLDER, Inspector, Parts, matches_any, uncommented};
use regex::regex;
use rrecover_base::url::Url;
use rrecover_state::distribution::kubespray::defaults::KUBELET_DIR;
use std::collections::BTreeSet;

/// The files of the kernel, or of one machine.
const OF_MACHINE: &str = "/proc/* /sys/* /dev/* /run/* /var/run/* /var/log/* /tmp/* *.log *.pid";

/// The files whose own references are not followed.
const OF_PACKAGES: &str =
    "/bin/* /sbin/* /lib/* /share/* /usr/bin/* /usr/sbin/* /usr/lib/* /usr/share/*";

fn is_of_system(path: &str) -> bool {
    matches_any(path, "/bin/* /sbin/* /lib/* /usr/*") && !path.starts_with("/usr/local/")
}

impl Inspector<'_> {
    /// Adds the parts of the endpoint's services. A `worker` needs only a load balancer that its kubelet reaches locally.
    pub fn with_endpoint(&self, mut parts: Parts, worker: bool) -> Parts {
        // A load balancer in a static pod does not start without its names either.
        let mounts = self.mounts().into_iter().map(|it| it.1);
        let of_balancers = mounts.filter(|it| matches_any(it, "*haproxy* *nginx*"));
        self.add_hosts(&mut parts, &self.texts(&of_balancers.collect()));
        let endpoint = Url::split(&self.layout.api_endpoint).bare_host();
        let is_local = matches_any(endpoint, "localhost 127.* ::1");
        for name in self.endpoint_units() {
            if worker && (name == HOLDER || !is_local) {
                continue;
            }
            parts.add(if name == HOLDER { "holder" } else { "balancer" }, [&name]);
            parts.add("serves", [&*self.layout.api_port]);
            parts.add("serves", self.virtual_endpoints());
            self.add_service(&mut parts, &name);
            // With this, a load balancer listens on a virtual address that another host holds.
            let settings = ["net/ipv4/ip_nonlocal_bind", "net/ipv6/ip_nonlocal_bind"].iter();
            let set = settings.filter(|it| self.sysctl(it).as_deref() == Some("1"));
            parts.add("sysctl", set.map(|it| format!("{it}=1")));
        }
        parts
    }

    fn add_service(&self, parts: &mut Parts, name: &str) {
        let (unit, tmpfiles) = (self.unit(name), format!("/usr/lib/tmpfiles.d/{name}.conf"));
        let inputs = self.transferable(self.unit_inputs(name).into_iter().chain([tmpfiles]));
        let text = self.texts(&inputs);
        let named = self.transferable(self.referenced(&text));
        let followed = named.iter().filter(|it| !matches_any(it, OF_PACKAGES)).cloned().collect();
        let maps = unit.pid().map_or_default(|pid| self.text(&format!("/proc/{pid}/maps")));
        let modules = regex!(r"(?m) (/\S*/modules/.*\.so)$").captures_iter(&maps);
        let more = self.referenced(&self.texts(&followed)).into_iter().chain(named);
        let more = self.transferable(more.chain(modules.map(|it| it[1].to_owned())));
        for path in &inputs {
            // A host that has the service keeps its own version of it, and gets only the configuration.
            parts.add("optional", is_of_system(path).then_some(path));
            parts.add(self.kind_of(path), [path]);
        }
        self.add_hosts(parts, &text);
        let site = "/etc/nginx/sites-enabled/default";
        parts.add("deleted", (name == "nginx" && !self.is("-e", site)).then_some(site));
        for path in more.difference(&inputs) {
            parts.add(self.kind_of(path), [path]);
            parts.add("optional", [path]);
        }
        let directories = ["lib", "log"].map(|it| format!("/var/{it}/{name}"));
        parts.add("directory", directories.iter().filter(|it| self.is("-d", it)));
        let users = regex!(r"(?m)^[ \t]*(?:script_)?user[ \t]+([^\s;]+)").captures_iter(&text);
        let users = users.map(|it| it[1].to_owned()).chain([unit.get("User").to_owned()]);
        self.add_users(parts, users.filter(|it| !it.is_empty()).collect::<BTreeSet<_>>());
    }

    /// Returns the content of those of these files that have text.
    fn texts(&self, paths: &BTreeSet<String>) -> String {
        paths.iter().filter(|it| self.has_text(it)).map(|it| self.text(it) + "\n").collect()
    }

    /// Returns the files that a text names, such as a check script and the commands that it calls.
    fn referenced(&self, text: &str) -> Vec<String> {
        let certificates = regex!(r"(?m)^[^#\n]* crt (/[^ \n]*)").captures_iter(text);
        let certificates = certificates.flat_map(|it| self.files(&[&it[1]])).map(str::to_owned);
        let command = regex!(r"\b(curl|killall|nc|pgrep|pidof|socat|wget)\b");
        let lines = text.lines().filter(|it| !it.trim_start().starts_with('#'));
        let commands = lines.flat_map(|it| command.find_iter(it));
        let commands = commands.filter_map(|it| self.binary(it.as_str()));
        named_paths(text).chain(certificates).chain(commands).collect()
    }

    /// Returns the regular files, except those of the kernel, of Kubernetes, or of this one machine.
    fn transferable(&self, paths: impl IntoIterator<Item = String>) -> BTreeSet<String> {
        let (config, certificates) = (&self.layout.config_dir, &self.layout.kube_cert_dir);
        let is_below = |path: &str, directory: &str| path.starts_with(&format!("{directory}/"));
        let is_transferable = |path: &String| {
            let is_excluded = matches_any(path, OF_MACHINE)
                || !self.may_be_path(path)
                || (is_below(path, config) && matches_any(path, "*.conf"))
                || (is_below(path, certificates) && !certificates.is_empty())
                || is_below(path, KUBELET_DIR);
            // Asking for its kind at once saves a round trip.
            !is_excluded && (self.kind_of(path), self.is("-f", path)).1
        };
        paths.into_iter().filter(is_transferable).collect()
    }

    /// Returns the keyword for a file.
    fn kind_of(&self, path: &str) -> &'static str {
        let [has_content, is_executable] = ["-s", "-x"].map(|it| self.is(it, path));
        match (self.has_text(path) || !has_content, is_of_system(path)) {
            (true, false) => "adapted",
            (false, is_of_system) if is_of_system || is_executable => "program",
            _ => "file",
        }
    }

    /// Adds the entries of /etc/hosts that a text uses as `NAME:PORT`.
    fn add_hosts(&self, parts: &mut Parts, text: &str) {
        let used = regex!("([A-Za-z][A-Za-z0-9._-]*):[0-9]").captures_iter(text);
        let used = BTreeSet::from_iter(used.map(|it| it.extract::<1>().1[0]));
        for line in self.text("/etc/hosts").lines() {
            let mut words = uncommented(line).split_whitespace();
            if let Some(address) = words.next().filter(|it| !matches_any(it, "127.* ::1")) {
                let names = words.filter(|it| used.contains(it));
                parts.add("host", names.map(|name| format!("{name}\t{address}")));
            }
        }
    }
}
