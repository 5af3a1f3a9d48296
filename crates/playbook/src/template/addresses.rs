//! Models IP addresses and networks like `ipaddr` of ansible.utils.

use super::numbers::Number;
use super::value::refuse;
use ipnet::{IpNet, ip_mask_to_prefix};
use minijinja::{Error, Value};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// An address, alone or with the prefix of its network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Address {
    pub(super) ip: IpAddr,
    pub(super) written_prefix: Option<u8>,
}

/// A network whose addresses can be counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Network(IpNet);

fn number(ip: IpAddr) -> u128 {
    match ip {
        IpAddr::V4(ip) => u128::from(u32::from(ip)),
        IpAddr::V6(ip) => u128::from(ip),
    }
}

fn ip(number: u128, v6: bool) -> Option<IpAddr> {
    if v6 {
        return Some(IpAddr::V6(Ipv6Addr::from(number)));
    }
    u32::try_from(number).ok().map(|number| IpAddr::V4(Ipv4Addr::from(number)))
}

impl Address {
    /// `10.0.0.1`, `10.0.0.1/24`, `10.0.0.1/255.255.255.0`, and the same for IPv6.
    pub(super) fn read(text: &str) -> Option<Self> {
        let (address, prefix) = match text.trim().split_once('/') {
            Some((address, prefix)) => (address, Some(prefix)),
            None => (text.trim(), None),
        };
        let ip: IpAddr = address.parse().ok()?;
        let written_prefix = match prefix {
            None => None,
            Some(prefix) => {
                let prefix = match prefix.parse::<u8>() {
                    Ok(prefix) => prefix,
                    Err(_) => ip_mask_to_prefix(prefix.parse().ok()?).ok()?,
                };
                Some(IpNet::new(ip, prefix).ok()?.prefix_len())
            }
        };
        Some(Self { ip, written_prefix })
    }

    pub(super) fn of_number(value: u128) -> Option<Self> {
        let ip = ip(value, u32::try_from(value).is_err())?;
        Some(Self { ip, written_prefix: None })
    }

    pub(super) fn version(&self) -> u8 {
        if self.ip.is_ipv6() { 6 } else { 4 }
    }

    fn prefix(&self) -> u8 {
        self.written_prefix.unwrap_or(IpNet::from(self.ip).prefix_len())
    }

    pub(super) fn network(&self) -> Network {
        self.supernet(self.prefix())
    }

    /// The network of that prefix that it is in; itself where a prefix is too long.
    pub(super) fn supernet(&self, prefix: u8) -> Network {
        Network(IpNet::new(self.ip, prefix).unwrap_or(self.ip.into()).trunc())
    }

    /// Whether it is the first address of a network that has others.
    fn is_network(&self) -> bool {
        self.network().size() > 2 && self.is_first()
    }

    /// Whether it is the first address of its network.
    pub(super) fn is_first(&self) -> bool {
        self.ip == self.network().0.network()
    }

    /// In brackets, as URLs want it.
    pub(super) fn wrapped(&self) -> String {
        match self.written_prefix {
            Some(prefix) => format!("[{}]/{prefix}", self.ip),
            None => format!("[{}]", self.ip),
        }
    }

    pub(super) fn with_prefix(&self) -> String {
        format!("{}/{}", self.ip, self.prefix())
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Network {
    pub(super) fn read(text: &str) -> Option<Self> {
        Address::read(text).map(|address| address.network())
    }

    pub(super) fn prefix(&self) -> u8 {
        self.0.prefix_len()
    }

    /// The longest prefix that it could have.
    pub(super) fn bits(&self) -> u8 {
        self.0.max_prefix_len()
    }

    fn first(&self) -> u128 {
        number(self.0.network())
    }

    fn last(&self) -> u128 {
        number(self.0.broadcast())
    }

    fn ip(&self, number: u128) -> Option<IpAddr> {
        ip(number, self.0.addr().is_ipv6())
    }

    /// The address at a place, counted from the end when the place is negative.
    pub(super) fn nth(&self, place: i128) -> Option<IpAddr> {
        let size = place.unsigned_abs();
        let at = if place < 0 {
            self.last().checked_sub(size - 1)?
        } else {
            self.first().checked_add(size)?
        };
        (self.first()..=self.last()).contains(&at).then(|| self.ip(at))?
    }

    /// How many networks of that prefix it has.
    pub(super) fn subnets(&self, prefix: u8) -> u128 {
        1_u128.checked_shl(u32::from(prefix - self.prefix())).unwrap_or(u128::MAX)
    }

    /// One of its networks of that prefix.
    pub(super) fn subnet(&self, prefix: u8, index: i128) -> Option<Self> {
        if prefix < self.prefix() {
            return None;
        }
        let count = self.subnets(prefix);
        let size = index.unsigned_abs();
        let index = if index < 0 { count.checked_sub(size)? } else { size };
        if index >= count {
            return None;
        }
        let step = 1_u128.checked_shl(u32::from(self.bits() - prefix)).unwrap_or(0);
        let first = self.ip(self.first() + index * step)?;
        IpNet::new(first, prefix).ok().map(Self)
    }

    fn size(&self) -> u128 {
        number(self.0.hostmask()).saturating_add(1)
    }

    /// The first and the last address that a host may have, where there are several.
    fn usable(&self) -> Option<(u128, u128)> {
        match self.size() {
            1 => None,
            2 => Some((self.first(), self.last())),
            _ => Some((self.first() + 1, self.last() - 1)),
        }
    }
}

fn text(found: Option<impl fmt::Display>) -> Value {
    found.map_or_else(|| Value::from(false), |found| Value::from(found.to_string()))
}

fn whole(number: u128) -> Value {
    match i128::try_from(number) {
        Ok(number) => Value::from(Number::Integer(number)),
        Err(_) => Value::from(number),
    }
}

/// What `ipaddr(query)` says of an address; `written` is how it was given. Where a query does not
/// fit, the answer is nothing or `false`, as ansible.utils has it.
pub(super) fn answer(address: &Address, written: &Value, query: &str) -> Result<Value, Error> {
    let network = address.network();
    let nothing = || Value::from(());
    let when = |holds: bool| if holds { written.clone() } else { nothing() };
    let with_prefix = || Value::from(address.with_prefix());
    Ok(match query {
        "" => match address.written_prefix {
            Some(_) => with_prefix(),
            None => Value::from(address.ip.to_string()),
        },
        "bool" => Value::from(true),
        "address" | "ip" if address.is_network() && address.version() == 4 => nothing(),
        "address" | "ip" => Value::from(address.ip.to_string()),
        "address/prefix" | "gateway" | "gw" | "host/prefix" | "hostnet" | "router" => {
            if address.is_network() { Value::from(false) } else { with_prefix() }
        }
        "host" => {
            if address.is_network() {
                nothing()
            } else {
                with_prefix()
            }
        }
        "ip/prefix" if address.is_network() || network.size() == 1 => nothing(),
        "ip/prefix" | "cidr" => with_prefix(),
        "broadcast" if network.size() <= 2 => nothing(),
        "broadcast" => Value::from(network.0.broadcast().to_string()),
        "first_usable" | "last_usable" | "range_usable" => usable(address, query)?,
        "hostmask" | "wildcard" => Value::from(network.0.hostmask().to_string()),
        "int" => match address.written_prefix {
            Some(prefix) => Value::from(format!("{}/{prefix}", number(address.ip))),
            None => whole(number(address.ip)),
        },
        "link-local" => when(is_link_local(address.ip)),
        "lo" | "loopback" => when(address.ip.is_loopback()),
        "multicast" => when(address.ip.is_multicast()),
        "unicast" => when(!address.ip.is_multicast()),
        "private" => when(is_private(address.ip)),
        "public" => when(!address.ip.is_multicast() && !is_private(address.ip)),
        "net" if network.size() > 1 && address.is_first() => with_prefix(),
        "net" => nothing(),
        "netmask" => Value::from(network.0.netmask().to_string()),
        "network" | "network_id" => Value::from(network.0.network().to_string()),
        "network/prefix" | "subnet" => Value::from(network.to_string()),
        "network_netmask" => {
            Value::from(format!("{} {}", network.0.network(), network.0.netmask()))
        }
        "prefix" | "prefixlen" => Value::from(address.prefix()),
        "size" => whole(network.size()),
        "size_usable" => whole(network.usable().map_or(0, |(first, last)| last - first + 1)),
        "type" if network.size() > 1 && address.is_first() => Value::from("network"),
        "type" => Value::from("address"),
        "version" => Value::from(address.version()),
        "wrap" if address.version() == 4 => written.clone(),
        "wrap" => Value::from(address.wrapped()),
        "revdns" => Value::from(reverse_name(address.ip)),
        other => return belonging(address, written, other),
    })
}

fn usable(address: &Address, query: &str) -> Result<Value, Error> {
    if address.written_prefix.is_none() {
        return Err(refuse(format!("`{}` is not a network, which `{query}` needs", address.ip)));
    }
    let network = address.network();
    let Some((first, last)) = network.usable() else { return Ok(Value::from(())) };
    Ok(match (query, network.ip(first), network.ip(last)) {
        ("first_usable", first, _) => text(first),
        ("last_usable", _, last) => text(last),
        (_, Some(first), Some(last)) => Value::from(format!("{first}-{last}")),
        _ => Value::from(()),
    })
}

fn is_link_local(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    }
}

/// What the registry of special addresses keeps out of the internet.
fn is_private(ip: IpAddr) -> bool {
    const NETWORKS: [&str; 21] = [
        "0.0.0.0/8",
        "10.0.0.0/8",
        "127.0.0.0/8",
        "169.254.0.0/16",
        "172.16.0.0/12",
        "192.0.0.0/29",
        "192.0.0.170/31",
        "192.0.2.0/24",
        "192.168.0.0/16",
        "198.18.0.0/15",
        "198.51.100.0/24",
        "203.0.113.0/24",
        "240.0.0.0/4",
        "::/127",
        "::ffff:0:0/96",
        "100::/64",
        "2001::/23",
        "2001:db8::/32",
        "2001:10::/28",
        "fc00::/7",
        "fe80::/10",
    ];
    NETWORKS.iter().filter_map(|network| network.parse::<IpNet>().ok()).any(|net| net.contains(&ip))
}

fn reverse_name(ip: IpAddr) -> String {
    match ip {
        IpAddr::V4(ip) => {
            let parts: Vec<String> = ip.octets().iter().rev().map(ToString::to_string).collect();
            format!("{}.in-addr.arpa.", parts.join("."))
        }
        IpAddr::V6(ip) => {
            let digits = format!("{:032x}", u128::from(ip));
            let parts: Vec<String> = digits.chars().rev().map(String::from).collect();
            format!("{}.ip6.arpa.", parts.join("."))
        }
    }
}

/// A number is a place in the network, a network a question of belonging.
fn belonging(address: &Address, written: &Value, query: &str) -> Result<Value, Error> {
    let network = address.network();
    if let Ok(place) = query.parse::<i128>() {
        if network.size() == 1 {
            return Ok(written.clone());
        }
        return Ok(match network.nth(place) {
            Some(found) => Value::from(format!("{found}/{}", network.prefix())),
            None => Value::from(false),
        });
    }
    match Network::read(query) {
        Some(outer) if outer.0.contains(&network.0) => Ok(written.clone()),
        Some(_) => Ok(Value::from(())),
        None => Err(refuse(format!("`ipaddr` does not support the query `{query}`"))),
    }
}
