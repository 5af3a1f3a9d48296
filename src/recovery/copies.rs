//! Finds copies of etcd's data outside the hosts: snapshots that runs saved on this machine, and backups.

use super::journal::directory;
use super::session::Session;
use crate::backup::{Backup, Settings};
use crate::cluster::status::{ClusterStatus, DataCopy};
use crate::formats::snapshot_file::revision_of;
use crate::journal::{Run, list};
use jiff::Timestamp;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The timeout for looking up the newest backup in the backup store.
const STORE_DEADLINE: Duration = Duration::from_secs(10);

impl Session {
    /// Returns this cluster's saved snapshots and newest backup. Empty if no host was probed or any host has etcd data.
    pub(super) async fn copies(&self, status: &ClusterStatus) -> Vec<DataCopy> {
        let mut hosts = status.hosts.values().flat_map(|host| &host.etcd).peekable();
        let probed = hosts.peek().is_some();
        if !probed
            || hosts
                .any(|etcd| etcd.own_view.is_ok() || (etcd.has_data() && !etcd.database_damaged))
        {
            return Vec::new();
        }
        let runs = directory().ok().and_then(|root| list(&root).ok()).unwrap_or_default();
        let files = runs.iter().filter(|run| self.has_inventory_of(run)).flat_map(|run| {
            status.hosts.keys().map(|host| run.directory.join(format!("etcd-snapshot-{host}.db")))
        });
        let mut copies: Vec<DataCopy> = files.filter_map(|file| snapshot(&file)).collect();
        copies.extend(
            tokio::time::timeout(STORE_DEADLINE, newest_backup(&self.sources)).await.ok().flatten(),
        );
        copies
    }

    /// Whether a past run used one of this session's inventories. Host names alone do not identify a cluster.
    fn has_inventory_of(&self, run: &Run) -> bool {
        let own: Vec<PathBuf> =
            self.inventory.sources().iter().flat_map(|path| path.canonicalize()).collect();
        run.invocation.iter().any(|call| {
            let paths = call.inventories.iter().map(|path| Path::new(&call.directory).join(path));
            paths.flat_map(|path| path.canonicalize()).any(|path| own.contains(&path))
        })
    }
}

fn snapshot(file: &Path) -> Option<DataCopy> {
    let written = Timestamp::try_from(file.metadata().ok()?.modified().ok()?).ok()?;
    Some(DataCopy {
        kind: "snapshot".to_owned(),
        host: None,
        path: file.display().to_string(),
        at: written.as_second(),
        revision: revision_of(file),
    })
}

async fn newest_backup(inventories: &[String]) -> Option<DataCopy> {
    let store = Settings::of(inventories).ok()?.store()?.ok()?;
    let manifest = Backup::newest(&store, None, |_, _| ()).await.ok()?.manifest;
    Some(DataCopy {
        kind: "backup".to_owned(),
        host: None,
        at: manifest.taken_at.parse().map_or(0, Timestamp::as_second),
        revision: manifest.etcd.map(|etcd| etcd.revision),
        path: manifest.id,
    })
}
