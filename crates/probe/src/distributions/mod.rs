//! Registers the readers with which each distribution adapts how etcd, Kubernetes and its server are found.

mod k0s;
mod k3s;
mod microshift;
mod okd3;
mod openshift4;
mod rke1;
mod rke2;

use crate::collector::{Answers, Asked, all};
use crate::node::Adaptation;
use crate::server::ServerLayout;
use rrecover_state::distribution::Distribution;
use rrecover_state::layout::{Installation, KubeLayout};

/// Locates the server that a unit runs.
type ServerReader = fn(&Answers, &str) -> Asked<ServerLayout>;

/// Returns the reader for the server that a unit runs; `None` for any other unit.
pub(crate) fn server(unit: &str) -> Option<ServerReader> {
    Some(match Distribution::of_server(unit)? {
        Distribution::K3s => k3s::server,
        Distribution::Rke2 => rke2::server,
        Distribution::K0s => k0s::server,
        Distribution::MicroShift => microshift::server,
        _ => return None,
    })
}

/// Adapts etcd's installation. Each reader tests whether it applies.
pub(crate) fn adapt_etcd(host: &Answers, etcd: &mut Installation) -> Asked<()> {
    let readers =
        [openshift4::etcd, okd3::etcd, rke1::etcd, rke2::etcd, microshift::etcd, k0s::etcd];
    all(readers.map(|adapt| adapt(host, etcd))).map(drop)
}

/// Returns the version of the etcd that is part of a server's binaries.
pub(crate) fn etcd_version(host: &Answers, etcd: &Installation) -> Asked<Option<String>> {
    microshift::etcd_version(host, etcd)
}

/// Returns what differs in Kubernetes on this host. `etcd_certs` is the inventory's directory of etcd's certificates.
pub(crate) fn adaptation(
    host: &Answers,
    layout: &KubeLayout,
    etcd_certs: &str,
) -> Asked<Adaptation> {
    let mut found = Adaptation::default();
    let openshift4 = openshift4::kubernetes(host, &mut found);
    okd3::kubernetes(host, layout, etcd_certs, &mut found).and(openshift4)?;
    Ok(found)
}
