//! Verifies a backup: its checksums, its decryption, and a trial restore that etcd starts from.

use super::console::{Console, Transfer, fetch};
use super::trial_restore::TrialError;
use super::{Backup, BackupError, Content, Host, Identities, Part, Temporary};
use rrecover_base::error::{Failure, Kind};
use rrecover_formats::{snapshot_file, sqlite};
use rrecover_model::paths::EtcdPaths;
use std::path::Path;

/// Compares every stored part with its checksum. Needs no key.
pub async fn check_parts(backup: &Backup<'_>, console: &dyn Console) -> Result<(), BackupError> {
    for part in &backup.manifest.parts {
        let transfer = Transfer::begin(console, part.name.clone(), Some(part.stored_bytes));
        backup.check(part).await?;
        transfer.done(part.stored_bytes);
    }
    Ok(())
}

/// The verification of a backup with its key.
pub struct Verification<'a> {
    pub backup: &'a Backup<'a>,
    pub identities: &'a Identities,
    pub console: &'a dyn Console,
    /// The hint for a trial restore that fails on the chosen host.
    pub elsewhere: &'a str,
}

impl Verification<'_> {
    /// Decrypts every part, and restores the snapshot on the first host with etcd's binaries that `place` connects to.
    ///
    /// Returns the snapshot's revision and the number of keys that etcd finds; `None` for a backup without a snapshot.
    pub async fn run(
        &self,
        place: impl AsyncFn() -> Result<Vec<(Host, EtcdPaths)>, Failure>,
    ) -> Result<Option<(i64, u64)>, Failure> {
        let mut restored = None;
        for part in &self.backup.manifest.parts {
            if part.content == Content::EtcdSnapshot {
                restored = Some(self.snapshot(part, &place).await?);
            } else {
                let nowhere = &mut tokio::io::sink();
                fetch(self.backup, part, self.identities, nowhere, self.console).await?;
            }
        }
        Ok(restored)
    }

    async fn snapshot(
        &self,
        part: &Part,
        place: impl AsyncFn() -> Result<Vec<(Host, EtcdPaths)>, Failure>,
    ) -> Result<(i64, u64), Failure> {
        let directory = Temporary::new()?;
        let path = directory.path().join("snapshot.db");
        let mut file = super::download::create(&path).await.map_err(|error| no_copy(&error))?;
        fetch(self.backup, part, self.identities, &mut file, self.console).await?;
        let damaged = |reason: String| BackupError::Part { name: part.name.clone(), reason };
        if part.is_sqlite() {
            let found = sqlite::unpack(&path, directory.path()).await;
            let found = found.map_err(|error| damaged(error.to_string()))?;
            return Ok((found.revision, found.keys));
        }
        let found = inspect(&path).await.map_err(damaged)?;
        if found.total_keys == 0 {
            let empty = damaged(
                "is a snapshot of an empty etcd: a restore would refuse this snapshot".to_owned(),
            );
            return Err(Failure::from(empty)
                .hint("if this etcd is new, as in a lab, write a key and take another backup"));
        }
        let mut without = Vec::new();
        for (host, paths) in place().await? {
            let name = host.connection.host();
            match host.trial(&paths, &path).await {
                Ok(keys) => return Ok((found.revision, keys)),
                Err(TrialError::NoBinary(_)) => without.push(format!("`{name}`")),
                Err(TrialError::Failed(reason)) => {
                    return Err(
                        self.untested(&format!("could not be tested on `{name}`: {reason}"))
                    );
                }
            }
        }
        let have = if without.len() == 1 { "has" } else { "have" };
        Err(self
            .untested(&format!("was not tested: {} {have} no etcd binaries", without.join(", "))))
    }

    fn untested(&self, but: &str) -> Failure {
        let message = format!("every part can be decrypted and is intact, but the restore {but}");
        Failure::new(Kind::Unverified, message).hint(self.elsewhere)
    }
}

/// Checks a snapshot file on a thread that may block.
pub async fn inspect(path: &Path) -> Result<snapshot_file::SnapshotFile, String> {
    let path = path.to_owned();
    let inspecting = tokio::task::spawn_blocking(move || snapshot_file::inspect(&path));
    let found = inspecting.await.map_err(|error| error.to_string())?;
    found.map_err(|error| error.to_string())
}

fn no_copy(error: &std::io::Error) -> Failure {
    Failure::new(
        Kind::Unverified,
        format!("cannot write a temporary copy of the snapshot: {error}"),
    )
    .hint("set TMPDIR to a directory with free space for etcd's database")
}
