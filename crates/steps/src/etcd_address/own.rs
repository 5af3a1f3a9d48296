//! Compares a host's IP addresses with the addresses that its member will listen on.

use rrecover_state::url;
use std::net::{IpAddr, Ipv6Addr};

#[derive(Debug, Default)]
pub(super) struct Own {
    pub(super) listen: Vec<String>,
    /// The host's addresses; empty if they could not be read.
    addresses: Vec<IpAddr>,
}

impl Own {
    /// Parses the output of `look.sh`. If etcd is not configured yet, the listen URL is built from `address` if given,
    /// and is `peer_url` otherwise.
    pub(super) fn read(text: &str, peer_url: &str, address: Option<String>) -> Self {
        let mut own = Self::default();
        for line in text.lines() {
            match line.split_once(' ') {
                Some(("listen", urls)) => {
                    let urls = urls.split(',').map(str::trim).filter(|url| !url.is_empty());
                    own.listen.extend(urls.map(str::to_owned));
                }
                Some(("own", address)) => own.addresses.extend(address.parse::<IpAddr>()),
                Some(("own6", digits)) => {
                    let number = u128::from_str_radix(digits, 16);
                    own.addresses.extend(number.map(|number| IpAddr::V6(Ipv6Addr::from(number))));
                }
                _ => {}
            }
        }
        if own.listen.is_empty() {
            own.listen.push(address.map_or_else(|| peer_url.to_owned(), |ip| in_url(&ip)));
        }
        own
    }

    /// Returns a listen address that the host does not have. Host names are not checked.
    pub(super) fn strange(&self) -> Option<String> {
        let is_strange = |ip: &IpAddr| {
            let same_kind = |own: &IpAddr| own.is_ipv4() == ip.is_ipv4();
            let known = self.addresses.iter().any(same_kind);
            known && !ip.is_unspecified() && !ip.is_loopback() && !self.addresses.contains(ip)
        };
        let mut hosts = self.listen.iter().filter_map(|one| url::host(one)?.parse::<IpAddr>().ok());
        hosts.find(is_strange).map(|ip| ip.to_string())
    }

    /// Lists up to six of the host's addresses, without loopback and link-local ones, for messages.
    pub(super) fn shown(&self) -> Option<String> {
        let local = |ip: &IpAddr| match ip {
            IpAddr::V4(ip) => ip.is_loopback() || ip.is_link_local(),
            IpAddr::V6(ip) => ip.is_loopback() || ip.is_unicast_link_local(),
        };
        let others = self.addresses.iter().filter(|ip| !local(ip)).take(6);
        let others: Vec<String> = others.map(ToString::to_string).collect();
        (!others.is_empty()).then(|| others.join(", "))
    }
}

fn in_url(address: &str) -> String {
    let address = if address.contains(':') && !address.starts_with('[') {
        format!("[{address}]")
    } else {
        address.to_owned()
    };
    format!("https://{address}:2380")
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEEN: &str = "own 127.0.0.1\nown 10.0.0.2\nown6 fd000000000000000000000000000002\n";

    #[test]
    fn an_address_to_listen_at_has_to_be_the_hosts_own() {
        let strange = |listen: &str| {
            let text = format!("listen {listen}\n{SEEN}");
            Own::read(&text, "https://10.0.0.2:2380", None).strange()
        };
        for own in [
            "https://10.0.0.2:2380",
            "https://0.0.0.0:2380",
            "https://[::]:2380",
            "https://[fd00::2]:2380",
            "https://127.0.0.1:2380,https://10.0.0.2:2380",
            "https://node2:2380",
        ] {
            assert_eq!(strange(own), None, "{own}");
        }
        assert_eq!(strange("https://10.0.0.22:2380").as_deref(), Some("10.0.0.22"));
        assert_eq!(strange("https://[fd00::3]:2380").as_deref(), Some("fd00::3"));
        // No address is reported as missing if the host's addresses are unknown.
        let silent = Own::read("listen https://10.0.0.9:2380\n", "", None);
        assert_eq!(silent.strange(), None);
    }

    #[test]
    fn without_settings_the_inventory_says_where_it_listens() {
        let text = format!("listen \n{SEEN}");
        let translated = |ip: Option<&str>| {
            let own = Own::read(&text, "https://192.0.2.7:2380", ip.map(str::to_owned));
            own.strange()
        };
        assert_eq!(translated(Some("10.0.0.2")), None);
        assert_eq!(translated(Some("fd00::2")), None);
        assert_eq!(translated(None).as_deref(), Some("192.0.2.7"));
        assert_eq!(Own::read(&text, "", None).shown().unwrap(), "10.0.0.2, fd00::2");
    }
}
