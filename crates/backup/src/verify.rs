//! Verifies a backup: its checksums, its decryption, and a trial restore that etcd starts from.

use super::console::{Console, Transfer, fetch};
use super::trial_restore::TrialError;
use super::{Backup, BackupError, BorrowedEtcd, Content, Host, Identities, Part, Temporary};
use rrecover_base::error::{Failure, Kind};
use rrecover_formats::{snapshot_file, sqlite};
use rrecover_state::paths::EtcdPaths;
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
    /// Whether the backup's own binaries may run. They come from the cluster, so they never do on the operator's machine.
    pub lends_binaries: bool,
}

impl Verification<'_> {
    /// Decrypts every part, and restores the snapshot on the first host with etcd's binaries that `place` connects to.
    /// If none has them, as after a total loss, they come from the backup.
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
        let hosts = place().await?;
        let mut keys = self.trial(&hosts, &path, None).await?;
        if keys.is_none()
            && self.lends_binaries
            && let Some(saved) =
                BorrowedEtcd::from_stored(self.backup, self.identities, self.console).await?
        {
            keys = self.trial(&hosts, &path, Some(&saved)).await?;
        }
        keys.map(|keys| (found.revision, keys)).ok_or_else(|| {
            let names = hosts.iter().map(|(host, _)| format!("`{}`", host.connection.host()));
            let have = if hosts.len() == 1 { "has" } else { "have" };
            let names = names.collect::<Vec<_>>().join(", ");
            self.untested(&format!("was not tested: {names} {have} no etcd binaries"))
        })
    }

    /// Returns the number of keys that etcd finds on the first host that can run it; `None` if no host can.
    async fn trial(
        &self,
        hosts: &[(Host, EtcdPaths)],
        snapshot: &Path,
        borrowed: Option<&BorrowedEtcd>,
    ) -> Result<Option<u64>, Failure> {
        for (host, paths) in hosts {
            match host.trial(paths, snapshot, borrowed).await {
                Ok(keys) => return Ok(Some(keys)),
                Err(TrialError::NoBinary(_)) => {}
                Err(TrialError::Failed(reason)) => {
                    let name = host.connection.host();
                    return Err(
                        self.untested(&format!("could not be tested on `{name}`: {reason}"))
                    );
                }
            }
        }
        Ok(None)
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
