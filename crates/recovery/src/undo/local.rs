//! Lists the unencrypted copies of the cluster's data that runs keep on this machine.

use super::history::{History, Operation};
use super::kept::{Item, ItemKind};
use crate::journal;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// What [`Item::host`] is for these. No host of an inventory has a space in its name.
pub(super) const THIS_MACHINE: &str = "this machine";

/// Returns the snapshots of the runs that `is_own` accepts, and the opened backups that no run is using.
pub(super) fn items(history: &History, is_own: impl Fn(&Operation) -> bool) -> Vec<Item> {
    let item = |kind, run: &str, path: PathBuf| {
        let files = if path.is_dir() { entries(&path) } else { vec![path.clone()] };
        let bytes = files.iter().filter_map(|it| it.metadata().ok()).map(|it| it.len()).sum();
        let (host, path) = (THIS_MACHINE.to_owned(), path.display().to_string());
        Item { host, kind, run: run.to_owned(), path, bytes }
    };
    let is_snapshot = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.starts_with("etcd-") || name.starts_with(".tmp")
    };
    let mut all = Vec::new();
    for attempt in history.0.iter().filter(|it| is_own(it)).flat_map(Operation::attempts) {
        let snapshots = entries(&attempt.run.directory).into_iter().filter(is_snapshot);
        all.extend(snapshots.map(|path| item(ItemKind::Snapshot, &attempt.run.id, path)));
    }
    let opened = journal::directory().map_or_default(|it| entries(&it.with_file_name("opened")));
    let unused = opened.into_iter().filter(|path| lock(path).is_ok());
    all.extend(unused.map(|path| item(ItemKind::Opened, "", path)));
    all
}

/// Removes an item of [`items`].
pub(super) fn remove(item: &Item) -> io::Result<()> {
    let path = Path::new(&item.path);
    if item.kind == ItemKind::Snapshot {
        return std::fs::remove_file(path);
    }
    lock(path).and_then(|_lock| std::fs::remove_dir_all(path))
}

/// Takes the lock that a run holds on its opened backup.
fn lock(directory: &Path) -> io::Result<File> {
    let file = File::open(directory)?;
    file.try_lock()?;
    Ok(file)
}

fn entries(directory: &Path) -> Vec<PathBuf> {
    directory.read_dir().into_iter().flatten().flatten().map(|it| it.path()).collect()
}
