//! Defines an address of a host's network interface.

use ipnet::IpNet;

/// One address of a network interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Interface {
    pub name: String,
    /// The address, with the length of its network's prefix.
    pub network: IpNet,
}

impl Interface {
    /// Parses a line of `ip -o address`.
    pub fn parse(line: &str) -> Option<Self> {
        let mut words = line.split_whitespace();
        let (name, address) = (words.nth(1)?.split('@').next()?, words.nth(1)?);
        // The address of a point-to-point link has no prefix.
        let network = address
            .parse()
            .ok()
            .or_else(|| address.parse::<std::net::IpAddr>().ok().map(IpNet::from))?;
        Some(Self { name: name.to_owned(), network })
    }

    pub fn address(&self) -> String {
        self.network.addr().to_string()
    }
}
