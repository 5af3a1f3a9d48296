//! Finds the rule of a host's firewall that blocks a connection.

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// How many chains may jump to each other.
const DEEPEST: usize = 16;

/// A host's firewall. It is read only if a connection to the host fails.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Firewall {
    /// The output of `iptables -S`.
    #[serde(skip)]
    pub rules: Vec<String>,
    /// The same for IPv6.
    #[serde(skip)]
    pub ipv6_rules: Vec<String>,
    /// The active unit that maintains the rules: `firewalld` or `ufw`.
    pub manager: Option<String>,
    /// The hosts that fail to connect to the API server's port, but connect to another port of this host.
    pub reached_from: Vec<String>,
}

/// A new TCP connection to the host.
#[derive(Debug, Clone, Copy)]
pub struct Packet {
    pub from: IpAddr,
    pub to: IpAddr,
    pub port: u16,
    /// Whether it comes from the host itself, through the loopback interface.
    pub is_local: bool,
}

impl Firewall {
    /// Returns the rule or policy that drops or rejects a packet. Rules with a match that is not known are skipped.
    pub fn blocking(&self, packet: Packet) -> Option<&str> {
        let rules = if packet.to.is_ipv4() { &self.rules } else { &self.ipv6_rules };
        let policy = || rules.iter().find(|it| it.starts_with("-P INPUT "));
        let rule = deciding(rules, "INPUT", packet, 0).or_else(policy)?;
        (!rule.ends_with("ACCEPT")).then_some(rule)
    }
}

/// Returns the first rule of a chain that accepts, drops or rejects the packet.
fn deciding<'a>(
    rules: &'a [String],
    chain: &str,
    packet: Packet,
    depth: usize,
) -> Option<&'a String> {
    let start = format!("-A {chain} ");
    for rule in rules.iter().filter(|_| depth < DEEPEST) {
        let Some(rest) = rule.strip_prefix(&start) else { continue };
        let words = regex::regex!(r#""(?:[^"\\]|\\.)*"|[^ ]+"#).find_iter(rest);
        match target(words.map(|it| it.as_str()), packet) {
            None => {}
            Some("RETURN") => return None,
            Some("ACCEPT" | "DROP" | "REJECT") => return Some(rule),
            Some(other) => {
                if let Some(rule) = deciding(rules, other, packet, depth + 1) {
                    return Some(rule);
                }
            }
        }
    }
    None
}

/// Returns the target of a rule that matches the packet.
fn target<'a>(mut words: impl Iterator<Item = &'a str>, packet: Packet) -> Option<&'a str> {
    loop {
        let first = words.next()?;
        let (is_negated, option) =
            if first == "!" { (true, words.next()?) } else { (false, first) };
        let value = words.next()?;
        let has = |address| Some(value.parse::<IpNet>().ok()?.contains(&address));
        let has_port = |range: &str| {
            let (low, high) = range.split_once(':').unwrap_or((range, range));
            let ends = low.parse().ok().zip(high.parse().ok());
            ends.is_some_and(|(low, high)| (low..=high).contains(&packet.port))
        };
        let is_match = match option {
            "-j" | "-g" => return Some(value),
            "-m" | "--comment" => true,
            "-p" => value == "tcp",
            "-i" if value == "lo" || packet.is_local => value == "lo" && packet.is_local,
            "-s" => has(packet.from)?,
            "-d" => has(packet.to)?,
            "--dport" | "--dports" => value.split(',').any(has_port),
            "--ctstate" | "--state" => value.split(',').any(|it| it == "NEW"),
            _ => return None,
        };
        (is_match != is_negated).then_some(())?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of the line that blocks a connection from an address to port 6443 of 10.0.0.1.
    fn blocking(rules: &[&str], from: &str) -> Option<usize> {
        let firewall = Firewall {
            rules: rules.iter().map(ToString::to_string).collect(),
            ..Default::default()
        };
        let (from, to) = (from.parse().unwrap(), "10.0.0.1".parse().unwrap());
        let rule = firewall.blocking(Packet { from, to, port: 6443, is_local: from == to })?;
        rules.iter().position(|it| *it == rule)
    }

    #[test]
    fn the_first_rule_that_matches_decides() {
        let rules = [
            "-P INPUT DROP",
            "-A INPUT -j KUBE-FIREWALL",
            "-A INPUT -i lo -p tcp -m multiport --dports 2379,6000:7000 -j DROP",
            "-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
            "-A INPUT -p tcp -m tcp --dport 22 -j ACCEPT",
            "-A INPUT -m mark --mark 0x1 -j DROP",
            "-A INPUT -j SITE",
            r#"-A KUBE-FIREWALL ! -s 127.0.0.0/8 -d 127.0.0.0/8 -m comment --comment "no -j" -j DROP"#,
            "-A SITE -s 10.0.0.2/32 -j ACCEPT",
            "-A SITE ! -s 10.0.0.0/24 -j RETURN",
            "-A SITE -j REJECT --reject-with icmp-host-prohibited",
        ];
        for (from, line) in [
            ("10.0.0.1", Some(2)),
            ("10.0.0.2", None),
            ("10.0.0.3", Some(10)),
            ("10.1.0.1", Some(0)),
        ] {
            assert_eq!(blocking(&rules, from), line, "{from}");
        }
    }

    #[test]
    fn no_rules_and_chains_that_jump_to_each_other_block_nothing() {
        assert_eq!(blocking(&[], "10.0.0.2"), None);
        assert_eq!(blocking(&["-P INPUT ACCEPT", "-A INPUT -j A", "-A A -j A"], "10.0.0.2"), None);
    }
}
