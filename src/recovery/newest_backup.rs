//! Finds the newest backup, so that the operator knows whether a rollback is possible before proceeding.

use crate::backup::{Backup, BackupError, Settings, Store};
use crate::cluster::status::SeenBackup;
use jiff::Timestamp;

/// Returns the newest backup in the store that the inventories configure, like `rrecover backup` does. The backup's
/// signer is not checked, because nothing is restored here.
pub(super) async fn newest_backup(inventories: &[String]) -> Option<Result<SeenBackup, String>> {
    let store = Settings::of(inventories).ok()?.store()?;
    Some(async { newest_in(&store?).await }.await.map_err(|error| error.to_string()))
}

/// Returns a cluster's newest usable backup in a store, without checking the signer.
pub(crate) async fn newest_backup_in(
    place: &str,
    cluster: &str,
) -> Result<SeenBackup, BackupError> {
    newest_in(&Store::open(place, cluster)?).await
}

async fn newest_in(store: &Store) -> Result<SeenBackup, BackupError> {
    let backup = Backup::newest(store, None, |_, _| ()).await?;
    let taken_at = backup.manifest.taken_at.parse::<Timestamp>();
    Ok(SeenBackup {
        id: backup.manifest.id.clone(),
        taken_at: taken_at.map_or(0, Timestamp::as_second),
        rehearsed: backup.is_rehearsed(),
    })
}
