//! Names the process that uses a port of the control plane, and plans to stop its unit.

use super::super::finding::{Fault, Link};
use crate::chain::subject::Host;
use rrecover_state::distribution::Distribution;
use rrecover_state::kube::facts::Listener;
use rrecover_state::repair::{HostRepair, RepairAction};

/// The beginnings of the names of processes and units that are never stopped. They may hold a member that counts
/// towards quorum, as a distribution's server does, run the control plane's containers, or carry the connection.
const ESSENTIAL: [&str; 6] = ["etcd", "kubelet.", "containerd", "crio", "docker", "ssh"];

/// Adds the listener on the port that a fault's process cannot bind to the evidence, and returns it.
pub(super) fn name_listener<'a>(host: &Host<'a>, fault: &mut Fault) -> Option<&'a Listener> {
    let (address, port) = fault.socket?;
    let status = host.status?;
    let of_etcd = status.etcd.iter().flat_map(|etcd| &etcd.facts.system.listeners);
    let mut all =
        status.kube().into_iter().flat_map(|kube| &kube.facts.system.listeners).chain(of_etcd);
    let listener =
        all.find(|it| it.port == port && it.address.zip(address).is_none_or(|(a, b)| a == b))?;
    let unit = listener.unit.as_ref().map_or_default(|unit| format!(" ({unit})"));
    fault.evidence.push(format!("port {port} is used by {}{unit}", listener.process));
    Some(listener)
}

/// Returns the repair that stops and disables the listener's unit. Somebody has installed it, so it needs consent.
pub(super) fn free(host: &Host<'_>, link: Link, listener: &Listener) -> Option<Vec<HostRepair>> {
    let (unit, port) = (listener.unit.as_ref()?, listener.port);
    let is = |name: &str| unit.starts_with(name) || listener.process.starts_with(name);
    let server = Distribution::find(|it| it.server.as_ref().is_some_and(|server| is(server.unit)));
    if server.is_some() || ESSENTIAL.into_iter().any(is) {
        return None;
    }
    let restarted = match link {
        Link::EtcdUnit => host.etcd?.1.etcd()?.layout.as_ref()?.unit.clone(),
        _ => "kubelet".to_owned(),
    };
    let what = format!("stop and disable {unit}, which uses port {port}");
    Some(vec![HostRepair {
        caveat: "whatever it serves is down afterwards".to_owned(),
        units: vec![restarted],
        ..HostRepair::new(&host.name, what, RepairAction::Stop { unit: unit.clone() })
    }])
}
