//! Configures a running kubeadm cluster as other sites do. `scripts/kube/sites.sh` defines the sites.

use crate::state::{Host, write};
use crate::{Groups, Lab, LabError};
use futures_util::future::try_join_all;

const FUNCTIONS: &str = include_str!("../scripts/kube/site-functions.sh");
const SITES: &str = include_str!("../scripts/kube/sites.sh");

/// Returns the names of all sites, in the order in which they are applied.
pub fn sites() -> Vec<String> {
    let name = |line: &str| Some(line.strip_prefix("site_")?.split_once('(')?.0.replace('_', "-"));
    SITES.lines().filter_map(name).collect()
}

/// Checks the name of a site.
///
/// # Errors
/// There is no such site. The message lists all.
pub fn site(name: &str) -> Result<String, String> {
    let found = sites().into_iter().find(|it| it == name);
    found.ok_or_else(|| format!("`{name}` is not a site; there are {}", sites().join(", ")))
}

impl Lab {
    /// Applies sites to a lab of the flavour `kubeadm`, once, and waits for the API. The lab's own probes and faults keep
    /// assuming kubeadm's defaults.
    ///
    /// # Errors
    /// A name is unknown, the lab has another flavour, or the cluster does not start again.
    pub async fn apply_sites(&mut self, names: &[&str]) -> Result<(), LabError> {
        names.iter().try_for_each(|name| site(name).map(drop)).map_err(LabError::invalid)?;
        if self.state.spec.flavour != crate::Flavour::Kubeadm {
            return Err(LabError::invalid("sites need `--flavour kubeadm`"));
        }
        let groups = self.groups().clone();
        let nodes = groups.kube_control_plane.iter().chain(&groups.kube_node);
        let nodes = nodes.map(|name| self.host(name).cloned()).collect::<Result<Vec<_>, _>>()?;
        let chosen = sites().into_iter().filter(|it| names.contains(&it.as_str()));
        let calls: Vec<_> = chosen.map(|it| format!("site_{}", it.replace('-', "_"))).collect();
        for (hosts, step) in [
            (nodes.len(), "save_cluster".to_owned()),
            (nodes.len(), format!("stop_node; {}; start_node", calls.join("; "))),
            (1, "store_cluster".to_owned()),
        ] {
            try_join_all(nodes.iter().take(hosts).map(|host| self.site_step(host, &step))).await?;
        }
        if names.contains(&"autoscaled-workers") {
            self.set_groups(Groups { kube_node: Vec::new(), ..groups })?;
        }
        if names.contains(&"management-address") {
            for file in ["known_hosts", "inventory/inventory.ini", "inventory-direct/inventory.ini"]
            {
                let path = self.directory().join(file);
                let text = std::fs::read_to_string(&path).map_err(LabError::file("read", &path))?;
                write(
                    &path,
                    &nodes.iter().fold(text, |text, host| {
                        text.replace(&host.address, &second_address(host))
                    }),
                )?;
            }
        }
        Ok(())
    }

    async fn site_step(&self, host: &Host, step: &str) -> Result<String, LabError> {
        let variables = format!(
            "host={} address={} second_address={}",
            host.name,
            host.address,
            second_address(host)
        );
        self.exec(&host.name, &format!("{variables}\n{FUNCTIONS}{SITES}{step}")).await
    }
}

/// An address in the lab's network that no host has.
fn second_address(host: &Host) -> String {
    format!("{}{}", host.address.trim_end_matches(char::is_numeric), 220 + u32::from(host.number))
}
