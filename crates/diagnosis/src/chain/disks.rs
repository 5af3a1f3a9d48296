//! Finds disks that are not mounted, full, nearly full, read-only or slow.

use super::finding::{Fault, State, on_hosts};
use super::subject::{Host, Node};
use crate::etcd_view::{EtcdNode, EtcdView, names};
use crate::kube_view::{KubeView, NodeVerdict};
use crate::remedy::Remedy;
use rrecover_base::units::mebibytes;
use rrecover_state::kube::status::FileSystem;
use rrecover_state::status::HostStatus;
use rrecover_state::wanted::WantedCluster;
use rrecover_state::warning::Warning;
use rrecover_state::words::listed;
use std::path::Path;

/// The free space, in bytes, below which a file system counts as full. The kubelet evicts pods much earlier.
const FULL_BYTES: u64 = 64 << 20;

/// The data of a disk that is not mounted only seems to be lost.
pub(super) fn mounted(host: &Host<'_>) -> Option<State> {
    let (seen, remedy) = unmounted(host.cluster.wanted, "WHO", host.status?)?;
    Some(Fault::new("a disk of WHO is not mounted", remedy).seen([seen]).into())
}

/// Returns the evidence and the remedy, if a directory of etcd or Kubernetes is on or above such a disk.
pub fn unmounted(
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
        host.facts().flat_map(|it| &it.system.unmounted).find(|(point, _)| is_used(point))?;
    let seen = Warning::UNMOUNTED.raise(
        &wanted.consent.acknowledged,
        &format!("{point} is in {file}, but is not mounted"),
    )?;
    let remedy = format!(
        "attach the disk for {point} on {name}, and reboot; only if it is gone for good, take it out of {file}"
    );
    Some((seen, remedy.into()))
}

pub(super) fn writable(node: &Node<'_>) -> Option<State> {
    let full: Vec<String> = node.kube.disks.iter().filter_map(full).collect();
    if !full.is_empty() {
        let fault = Fault::new("the disk of WHO is full", "free up disk space on WHO");
        return Some(fault.seen(full).verdict(NodeVerdict::DiskFull).into());
    }
    let read_only = Some(&node.kube.facts.system.read_only).filter(|paths| !paths.is_empty())?;
    let remedy = on_hosts(
        "check the disk of WHO for errors, then remount it read-write",
        "dmesg --level err",
    );
    let seen = format!("cannot write to {}", listed(read_only, "and"));
    Some(Fault::new("a file system on WHO is read-only", remedy).seen([seen]).into())
}

fn full(disk: &FileSystem) -> Option<String> {
    if disk.free_bytes < FULL_BYTES.min(disk.size_bytes / 50) {
        let free = mebibytes(disk.free_bytes);
        return Some(format!("the file system at {} has {free} left", disk.mount));
    }
    let used = disk.inodes_used_percent.filter(|used| *used >= 99)?;
    Some(format!("the file system at {} has {used} % of its inodes in use", disk.mount))
}

pub fn full_for_etcd(view: &EtcdView<'_>) -> Option<Remedy> {
    let list = names(&Some(view.full_disks()).filter(|full| !full.is_empty())?);
    Some(
        format!(
            "free up disk space on {list}: etcd has no space for its next WAL file, and will stop"
        )
        .into(),
    )
}

pub fn nearly_full(view: &EtcdView<'_>) -> Option<Remedy> {
    let short = |node: &&EtcdNode<'_>| {
        node.etcd().and_then(|etcd| etcd.data.space()).is_some_and(|(free, size)| free < size / 10)
    };
    let short: Vec<&EtcdNode<'_>> = view.members().filter(short).collect();
    let list = names(&short);
    (!short.is_empty()).then(|| {
        format!("free up disk space on {list}: less than a tenth of etcd's data disk is free")
            .into()
    })
}

/// etcd's disks keep up at the moment. Otherwise writes time out, and the controllers lose their leases.
pub(super) fn latency(cluster: &KubeView<'_>, view: &EtcdView<'_>) -> Option<State> {
    let seen = view.members().filter_map(|node| {
        let etcd = node.etcd().filter(|it| it.running_for.is_some())?;
        Some(format!("on {}, {}", node.label(), etcd.log.slow_disk_now.as_ref()?))
    });
    let seen = Some(seen.collect::<Vec<_>>())
        .filter(|it| !it.is_empty() && !cluster.hosts().is_empty())?;
    Some(Fault::new("etcd's disk is slow", slow(view)?).seen(seen).into())
}

/// Warns of a disk on which writes time out and leaders change, whatever state the cluster is in at the moment.
pub fn slow(view: &EtcdView<'_>) -> Option<Remedy> {
    let slow: Vec<&EtcdNode<'_>> = view
        .members()
        .filter(|it| it.etcd().is_some_and(|it| it.log.slow_disk.is_some()))
        .collect();
    let advice =
        format!("give etcd on {} a faster disk, or one that nothing else writes to", names(&slow));
    Warning::SLOW_DISK
        .raise(&view.wanted.consent.acknowledged, &advice)
        .filter(|_| !slow.is_empty())
        .map(Remedy::from)
}
