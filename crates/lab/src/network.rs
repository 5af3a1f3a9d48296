//! Creates the lab's Docker network: one subnet with fixed addresses.

use super::LabError;
use super::process::Process;
use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};

/// The labels and names of everything that one lab has in Docker.
pub(super) fn label(lab: &str) -> String {
    format!("rrecover.lab={lab}")
}

/// The name of a lab's network, and the beginning of all its other names.
pub(super) fn object(lab: &str) -> String {
    format!("rrecover-lab-{lab}")
}

/// The first three numbers of a /24, and the address plan inside it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Subnet {
    numbers: [u8; 3],
    /// Whether hosts use the addresses of the IPv6 subnet beside it.
    ipv6: bool,
}

impl Subnet {
    /// The bastion; the engine itself is `.1`.
    const BASTION: u8 = 10;
    /// A client beside the hosts.
    const WRITER: u8 = 5;
    /// The haproxy in front of the API servers.
    const BALANCER: u8 = 9;

    /// Reads `a.b.c.0/24`.
    pub(super) fn parse(text: &str, ipv6: bool) -> Result<Self, LabError> {
        let wrong = || LabError::invalid(format!("`{text}` is not a subnet like `10.20.30.0/24`"));
        let numbers = text.strip_suffix(".0/24").ok_or_else(wrong)?;
        let numbers: Result<Vec<u8>, _> = numbers.split('.').map(str::parse).collect();
        let numbers = numbers.ok().and_then(|numbers| numbers.try_into().ok());
        numbers.map(|numbers| Self { numbers, ipv6 }).ok_or_else(wrong)
    }

    /// This machine's address.
    pub(super) fn gateway(&self) -> String {
        self.address(1)
    }

    /// The bastion's address.
    pub(super) fn bastion(&self) -> String {
        self.address(Self::BASTION)
    }

    /// The load balancer's address.
    pub(super) fn balancer(&self) -> String {
        self.address(Self::BALANCER)
    }

    /// The address of a client that writes.
    pub(super) fn writer(&self) -> String {
        self.address(Self::WRITER)
    }

    /// The address of `nodeN`, N from 1.
    pub(super) fn node(&self, number: u8) -> String {
        self.address(Self::BASTION.saturating_add(number))
    }

    fn address(&self, last: u8) -> String {
        let [a, b, c] = self.numbers;
        if self.ipv6 { self.ipv6_address(last) } else { format!("{a}.{b}.{c}.{last}") }
    }

    fn ipv6_address(&self, last: u8) -> String {
        let [a, b, c] = self.numbers.map(u16::from);
        Ipv6Addr::new(0xfd00, a, b, c, 0, 0, 0, last.into()).to_string()
    }

    /// The option of Docker that gives a container one of these addresses.
    pub(super) fn option(address: &str) -> &'static str {
        if address.contains(':') { "--ip6" } else { "--ip" }
    }
}

impl std::fmt::Display for Subnet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let [a, b, c] = self.numbers;
        write!(f, "{a}.{b}.{c}.0/24")
    }
}

/// Where a running lab's files are. It stands on the network, so that a lab's name is enough to
/// find it and a wrong directory cannot be given.
const DIRECTORY: &str = "rrecover.directory";

/// The directory of the lab of that name. `None` when there is no such lab.
pub(super) async fn directory(lab: &str) -> Result<Option<PathBuf>, LabError> {
    let filter = format!("label={}", label(lab));
    let format = format!("{{{{.Label \"{DIRECTORY}\"}}}}");
    let list = ["network", "ls", "--filter", &filter, "--format", &format];
    let found = Process::docker().args(list).output().await?;
    Ok(found.lines().next().map(PathBuf::from))
}

/// The names of the labs that are up.
pub(super) async fn labs() -> Result<Vec<String>, LabError> {
    let format = "{{.Label \"rrecover.lab\"}}";
    let list = ["network", "ls", "--filter", "label=rrecover.lab", "--format", format];
    let found = Process::docker().args(list).output().await?;
    let mut names: Vec<String> = found.lines().map(str::to_owned).collect();
    names.sort();
    Ok(names)
}

/// Makes the lab's network on `wanted`, or on the first subnet that nothing on this machine uses.
pub(super) async fn create(
    lab: &str,
    directory: &Path,
    wanted: Option<&str>,
    ipv6: bool,
) -> Result<Subnet, LabError> {
    if let Some(wanted) = wanted {
        let subnet = Subnet::parse(wanted, ipv6)?;
        create_on(lab, directory, &subnet).await?;
        return Ok(subnet);
    }
    let routes = Process::new("ip").args(["-4", "route"]).finish().await;
    let routes = routes.map_or_default(|finished| finished.stdout);
    for third in 0..=255 {
        let subnet = Subnet { numbers: [10, 213, third], ipv6 };
        if routes.contains(&subnet.to_string()) {
            continue;
        }
        match create_on(lab, directory, &subnet).await {
            Ok(()) => return Ok(subnet),
            // Another lab, perhaps of another process, was first.
            Err(LabError::Command { said, .. }) if said.contains("overlap") => {}
            Err(error) => return Err(error),
        }
    }
    Err(LabError::NoSubnet)
}

async fn create_on(lab: &str, directory: &Path, subnet: &Subnet) -> Result<(), LabError> {
    let directory = format!("{DIRECTORY}={}", directory.display());
    let create = Process::docker().args(["network", "create", "--label", &label(lab)]);
    let create = create.args(["--label", &directory]);
    let mut create = create.args(["--subnet", &subnet.to_string()]);
    if subnet.ipv6 {
        create = create.args(["--ipv6", "--subnet", &format!("{}/64", subnet.ipv6_address(0))]);
    }
    create.arg(object(lab)).output().await.map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subnet_is_read_and_holds_the_address_plan() {
        let subnet = Subnet::parse("10.20.30.0/24", false).unwrap();
        assert_eq!(subnet.to_string(), "10.20.30.0/24");
        assert_eq!(subnet.bastion(), "10.20.30.10");
        assert_eq!(subnet.node(1), "10.20.30.11");
        assert_eq!(Subnet { ipv6: true, ..subnet }.node(1), "fd00:a:14:1e::b");
    }

    #[test]
    fn what_is_not_a_subnet_of_256_addresses_is_refused() {
        for text in ["10.0.0.0/16", "10.0.0/24", "auto", "10.0.256.0/24", "10.1.2.3.0/24"] {
            assert!(Subnet::parse(text, false).is_err(), "{text}");
        }
    }
}
