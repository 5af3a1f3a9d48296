//! Reads the properties that a node and its peer should share.

use super::{Inspector, Parts, matches_any};
use regex::regex;
use rrecover_state::kube::adapt::file_name;

const FIREWALLD: &str = "timeout 10 firewall-cmd";
const IPTABLES: &str = "timeout 10 iptables -w -S INPUT";
const NFTABLES: &str = "timeout 10 nft list chain inet filter input";

impl Inspector<'_> {
    /// Returns lines with the keywords `unit`, `port`, `pod`, `flag`, `firewall`, `open` and `selinux`.
    pub fn describe(&self) -> Parts {
        let mut parts = Parts::default();
        // `systemctl list-unit-files` takes a second to find the same links.
        let links = ["wants", "requires"].map(|it| format!("/etc/systemd/system/*.{it}/*"));
        let units = links.iter().flat_map(|it| self.passing("-e", it)).map(file_name);
        parts.add("unit", units.filter(|it| matches_any(it, "*.service *.socket *.timer")));
        let sockets = self.output("timeout 10 ss -ltn").iter().skip(1);
        let ports = sockets.filter_map(|it| it.split_whitespace().nth(3)?.rsplit(':').next());
        // Ports above these are chosen at random, or belong to a Service.
        parts.add("port", ports.filter(|it| it.parse().is_ok_and(|port: u16| port < 30_000)));
        parts.add("pod", self.layout.distinct_pods().map(|it| &it.name));
        parts.add("flag", self.kubelet_flags().iter().map(|it| format!("{}={}", it.0, it.1)));
        self.add_firewall(&mut parts);
        let mode = self.output("getenforce").first();
        parts.add("selinux", [mode.map_or("disabled".to_owned(), |it| it.to_lowercase())]);
        let policy = Some("container-selinux").filter(|it| self.run("rpm --quiet -q", [*it]).1);
        parts.add("selinux", policy);
        parts
    }

    fn add_firewall(&self, parts: &mut Parts) {
        let [ufw, iptables, nftables] =
            ["timeout 10 ufw status", IPTABLES, NFTABLES].map(|it| self.output(it));
        if self.lines(FIREWALLD, ["--state"]) == ["running"] {
            parts.add("firewall", ["firewalld"]);
            let zones = ["--get-default-zone", "--get-active-zones"].into_iter();
            let zones = zones.flat_map(|it| self.lines(FIREWALLD, [it]));
            for zone in zones.filter_map(|it| it.split(' ').next()).filter(|it| !it.is_empty()) {
                for kind in ["--list-ports", "--list-services", "--list-protocols"] {
                    let lines = self.lines(FIREWALLD, [&format!("--zone={zone}"), kind]);
                    parts.add("open", lines.iter().flat_map(|it| it.split_whitespace()));
                }
            }
        } else if ufw.first().is_some_and(|it| it.starts_with("Status: active")) {
            parts.add("firewall", ["ufw"]);
            let allowed = ufw.iter().filter(|it| it.contains("ALLOW"));
            parts.add("open", allowed.filter_map(|it| it.split_whitespace().next()));
        } else {
            let of_iptables = regex!(r".* -p ([a-z]*) .*--dports? ([0-9:,]*) .*-j ACCEPT");
            let of_nftables = regex!(r".*(tcp|udp) dport (\{[^}]*\}|[0-9-]*).* accept");
            for (name, lines, drops, accepts) in [
                ("iptables", iptables, "-P INPUT DROP", of_iptables),
                ("nftables", nftables, "policy drop", of_nftables),
            ] {
                parts.add("firewall", lines.iter().any(|it| it.contains(drops)).then_some(name));
                let rules = lines.iter().filter_map(|it| accepts.captures(it));
                parts.add("open", rules.map(|it| format!("{}/{}", &it[2], &it[1])));
            }
        }
    }

    /// Whether a firewall drops incoming packets. The rules of Kubernetes and its network plugins are in chains of their own.
    pub fn filters_input(&self) -> bool {
        let said =
            [self.output(IPTABLES), self.output(NFTABLES), self.lines(FIREWALLD, ["--state"])];
        said.concat().iter().any(|it| regex!("DROP|REJECT|drop|reject|^running").is_match(it))
    }
}
