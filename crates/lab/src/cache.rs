//! Caches the builds and downloads that all labs share, outside the source tree.

use super::LabError;
use sha2::{Digest, Sha256};
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Another process may be building everything from nothing, Kubernetes included.
const WAIT: Duration = Duration::from_mins(125);

/// The lab's part of the cache: `lab/` in `$RRECOVER_CACHE`, else in `~/.cache/rrecover`. Made when
/// missing.
pub(super) fn directory() -> Result<PathBuf, LabError> {
    let given = std::env::var_os("RRECOVER_CACHE").map(PathBuf::from);
    let home = || std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".cache/rrecover"));
    let directory = given.or_else(home).ok_or_else(|| {
        LabError::invalid("no cache directory: neither `RRECOVER_CACHE` nor `HOME` is set")
    })?;
    let directory = directory.join("lab");
    std::fs::create_dir_all(&directory).map_err(LabError::file("create", &directory))?;
    Ok(directory)
}

/// Hashes a recipe into a cache key, so that a changed recipe is built again.
pub(super) fn key(recipe: &[&str]) -> String {
    let hash = recipe.iter().fold(Sha256::new(), Digest::chain_update);
    hex::encode(hash.finalize())[..12].to_owned()
}

/// The directory `name`: as `$RRECOVER_LAB_PROGRAMS` has it, else as the cache does, where `make` makes it the
/// first time.
pub(super) async fn need(
    name: &str,
    make: impl AsyncFnOnce(&Path) -> Result<(), LabError>,
) -> Result<PathBuf, LabError> {
    let given = std::env::var_os("RRECOVER_LAB_PROGRAMS").map(|given| Path::new(&given).join(name));
    if let Some(given) = given.filter(|given| given.is_dir()) {
        return Ok(given);
    }
    let place = directory()?.join(name);
    if !place.is_dir() {
        let _lock = lock().await?;
        if !place.is_dir() {
            make(&place).await?;
        }
    }
    Ok(place)
}

/// The same, where `fill` writes into an empty directory.
pub(super) async fn filled(
    name: &str,
    fill: impl AsyncFnOnce(&Path) -> Result<(), LabError>,
) -> Result<PathBuf, LabError> {
    need(name, async |place| {
        let work = workbench()?;
        fill(work.path()).await?;
        std::fs::rename(work.path(), place).map_err(LabError::file("write", place))
    })
    .await
}

/// A temporary directory in the cache; what is finished in it is renamed into place.
pub(super) fn workbench() -> Result<tempfile::TempDir, LabError> {
    let cache = directory()?;
    tempfile::Builder::new()
        .prefix("building-")
        .tempdir_in(&cache)
        .map_err(LabError::file("create a directory in", cache))
}

/// Held while something in the cache is built, so that two processes do not build it twice.
pub(super) struct Lock {
    _file: File,
}

/// Waits for the build lock, which is released when the returned value is dropped or the process exits.
pub(super) async fn lock() -> Result<Lock, LabError> {
    let path = directory()?.join("lock");
    let file = File::create(&path).map_err(LabError::file("write", &path))?;
    let start = Instant::now();
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(Lock { _file: file }),
            Err(TryLockError::Error(source)) => {
                return Err(LabError::File { action: "lock", path, source });
            }
            Err(TryLockError::WouldBlock) if start.elapsed() > WAIT => {
                let what = format!("waiting for another process's lock on `{}`", path.display());
                return Err(LabError::Deadline { what, deadline: WAIT });
            }
            Err(TryLockError::WouldBlock) => {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        }
    }
}
