//! Lets a load balancer start on a new host, where the names of its API servers may not resolve, and checks that it serves.

use super::Host;
use crate::ModuleError;
use crate::api_proxy::upstreams::{Proxy, Server, with_servers};
use crate::peer_copy::{look, read, write};
use rrecover_clients::kube_layout::{inspect, kube_layout};
use rrecover_clients::kubectl::POLL;
use rrecover_probe::parts::{Inspector, endpoint_ports};
use rrecover_state::layout::KubeLayout;
use rrecover_state::url::{bracketed, host_of};
use std::net::IpAddr;
use std::time::Duration;
use tokio::time::Instant;

/// How long a load balancer may take to listen. The kubelet may have just got its static pod.
const START: Duration = Duration::from_secs(45);

impl Host<'_> {
    /// Checks that this host listens on the endpoint's port, and can be reached there, as far as `peer` does and can.
    ///
    /// # Errors
    /// It would drop the API's traffic while it holds the virtual address.
    pub(super) async fn serves_like(&self, peer: &Host<'_>) -> Result<(), ModuleError> {
        let (from, end) = (peer.context.connection.host(), Instant::now() + START);
        for port in endpoint_ports(&peer.layout) {
            let listens = |host: &Inspector<'_>| host.listens(port);
            while !self.inspect("port", listens).await? && peer.inspect("port", listens).await? {
                if Instant::now() >= end {
                    let why = format!(
                        "nothing listens on the endpoint's port {port}, unlike on `{from}`"
                    );
                    return Err(ModuleError::Failed(why));
                }
                tokio::time::sleep(POLL).await;
            }
            let connects = async |from: &Host<'_>, to: &Host<'_>| {
                let address = format!("{}:{port}", bracketed(&to.layout.node_address));
                inspect(from.context, &from.layout, None, |it| it.connects(&address)).await
            };
            if !connects(peer, self).await? && connects(self, peer).await? {
                let why = format!(
                    "`{from}` cannot connect to the endpoint's port {port}: check the firewall"
                );
                return Err(ModuleError::Failed(why));
            }
        }
        Ok(())
    }

    /// If one of these `units` lists API servers by name, gives it the addresses of the task's `hosts`, or else this
    /// host's. Neither HAProxy nor nginx starts with a name that does not resolve. `api_proxy` completes the list later.
    pub(super) async fn use_addresses(&self, units: &[String]) -> Result<(), ModuleError> {
        for (unit, proxy) in [("haproxy", Proxy::HaProxy), ("nginx", Proxy::Nginx)] {
            if self.context.check || units.iter().all(|it| it != unit) {
                continue;
            }
            let find = |host: &Inspector<'_>| host.upstream_file(host.balancer_files(unit), &[]);
            let Some(path) = self.inspect("balancer", find).await? else { continue };
            let text = read(self.context, &path).await?;
            let port = format!(":{}", self.layout.api_port);
            let mut listed = text
                .lines()
                .filter_map(|line| proxy.address(line))
                .filter(|it| it.ends_with(&port));
            if listed.all(|it| host_of(it).parse::<IpAddr>().is_ok()) {
                continue;
            }
            let mut servers = Vec::new();
            for other in self.others().await? {
                let layout = kube_layout(&other, self.args).await?;
                servers.extend(
                    server(other.connection.host(), &layout).filter(|_| layout.is_control_plane()),
                );
            }
            if servers.is_empty() {
                servers.extend(server(self.context.connection.host(), &self.layout));
            }
            // A configuration that is not understood may start as it is.
            let changed = with_servers(proxy, &text, &servers).ok().filter(|_| !servers.is_empty());
            if let Some((text, file)) = changed.zip(look(self.context, &path).await?) {
                write(self.context, &path, text, &file).await?;
            }
        }
        Ok(())
    }
}

/// Returns a control plane's API server; `None` if its address is unknown.
fn server(name: &str, layout: &KubeLayout) -> Option<Server> {
    let address = format!("{}:{}", bracketed(&layout.node_address), layout.api_port);
    (!layout.node_address.is_empty()).then(|| Server { name: name.to_owned(), address })
}
