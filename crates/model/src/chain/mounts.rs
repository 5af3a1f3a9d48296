//! Finds a disk of the cluster that should be mounted, but is not. Its data then only seems to be lost.

use super::Host;
use super::finding::{Fault, State};
use crate::decision::{Remedy, WantedCluster};
use crate::status::HostStatus;
use crate::warning::Warning;
use std::path::Path;

pub(super) fn check(host: &Host<'_>) -> Option<State> {
    let (seen, remedy) = unmounted(host.cluster.wanted, "WHO", host.status?)?;
    Some(Fault::new("a disk of WHO is not mounted", remedy).seen([seen]).into())
}

/// Returns the evidence and the remedy, if a directory of etcd or Kubernetes is on or above such a disk.
pub(crate) fn unmounted(
    wanted: &WantedCluster,
    name: &str,
    host: &HostStatus,
) -> Option<(String, Remedy)> {
    let mut used: Vec<&str> = host.server().map(|it| &*it.root).into_iter().collect();
    if let Some(etcd) = &host.etcd {
        used.extend([&etcd.data.path, etcd.data.directory()]);
        used.extend(etcd.config.as_ref().map(|it| &*it.wal_dir));
    }
    if let Some(layout) = host.kube().map(|it| &it.layout) {
        used.extend([&*layout.config_dir, &layout.kubelet_root, &layout.runtime_root]);
    }
    used.retain(|it| !it.is_empty());
    let is_used = |point: &str| {
        used.iter().any(|it| Path::new(it).starts_with(point) || Path::new(point).starts_with(it))
    };
    let (point, file) =
        host.facts().flat_map(|it| &it.unmounted).find(|(point, _)| is_used(point))?;
    let seen = Warning::UNMOUNTED
        .raise(&wanted.acknowledged, &format!("{point} is in {file}, but is not mounted"))?;
    let remedy = format!(
        "attach the disk for {point} on {name}, and reboot; only if it is gone for good, take it out of {file}"
    );
    Some((seen, remedy.into()))
}
