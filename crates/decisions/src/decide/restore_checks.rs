//! Checks the preconditions of every restore: a usable snapshot and enough disk space.

use super::draft::{DecisionBuilder, RefusalBuilder};
use super::survivor::db_bytes;
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_base::quote;
use rrecover_diagnosis::etcd_view::{EtcdNode, EtcdView};
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::status::EtcdHost;
use rrecover_state::version::Version;

/// Checks that the snapshot has a digest and matches the installed etcd's minor version.
pub(super) fn usable_snapshot(
    view: &EtcdView<'_>,
    snapshot: &SnapshotFile,
    etcd: &EtcdHost,
    draft: &mut DecisionBuilder,
) -> Result<(), RefusalBuilder> {
    let path = &snapshot.path;
    if !snapshot.has_digest {
        let wanted = view.wanted;
        if wanted.consent.unattended && !wanted.consent.without_digest {
            return Err(RefusalBuilder::new("I-14", snapshot.without_digest())
                .remedy("restore a file that `etcdctl snapshot save` wrote, if there is one")
                .remedy(
                    Remedy::from("if no other copy of the data exists")
                        .by("-e etcd_snapshot_without_digest=true"),
                ));
        }
        draft.confirm.push(snapshot.without_digest());
    }
    let server = etcd.tools.server();
    let held = snapshot.cluster_version.as_deref().and_then(Version::parse);
    match (held, server) {
        (Some(held), Some(server)) if !held.same_minor(server) => {
            let (held, server) = (held.short(), server.short());
            let reason = format!("`{path}` is from etcd {held}, but etcd {server} is installed");
            Err(RefusalBuilder::new("I-11", reason)
                .remedy(format!("install etcd {held} first, or use a snapshot from etcd {server}")))
        }
        (None, _) if view.salvaged.is_none() => {
            let text = format!("restore `{path}`, although the snapshot's etcd version is unknown");
            draft.confirm.push(text);
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Checks that the old data, the restored data and the snapshot fit on disk together. Returns the bytes needed.
pub(super) fn room(
    view: &EtcdView<'_>,
    node: &EtcdNode<'_>,
    etcd: &EtcdHost,
) -> Result<u64, RefusalBuilder> {
    let (host, data) = (node.label(), &etcd.data);
    if data.read_only {
        return Err(RefusalBuilder::new(
            "I-10",
            format!("`{}` on {host} is mounted read-only", data.path),
        )
        .remedy(format!("see `dmesg` on {host} for the cause, remount read-write, then retry")));
    }
    let external = snapshot_bytes(view);
    let database = db_bytes(node).max(external);
    let snapshot = if external > 0 { external } else { database };
    let needs = database.saturating_mul(2).saturating_add(snapshot);
    let Some(free) = data.free_bytes else {
        let reason = format!("the free space of `{}` on {host} is unknown", data.path);
        return Err(RefusalBuilder::new("I-10", reason).remedy(format!(
            "find out why `df -Pk {}` fails on {host}, then try again",
            quote(&data.path)
        )));
    };
    if free < needs {
        let reason =
            format!("`{}` on {host} has {free} bytes free, the restore needs {needs}", data.path);
        return Err(RefusalBuilder::new("I-10", reason)
            .seen([format!("the restore needs twice the database ({database} bytes) plus the snapshot ({snapshot})")])
            .remedy(format!("free up disk space on {host}, then try again")));
    }
    Ok(needs)
}

pub(super) fn snapshot_bytes(view: &EtcdView<'_>) -> u64 {
    view.snapshot.map_or(0, |snapshot| snapshot.bytes)
}
