//! The newest backup: whether there is a way back, for whoever is about to go on.

use crate::backup::{Backup, BackupError, Settings, Store};
use crate::cluster::status::SeenBackup;
use jiff::Timestamp;

/// Looks into the store of these inventories, as `rrecover backup` does. Who has signed the backup is not asked: nothing is
/// restored from it here.
pub(super) async fn newest_backup(inventories: &[String]) -> Option<Result<SeenBackup, String>> {
    let store = Settings::of(inventories).ok()?.store()?;
    Some(async { newest_in(&store?).await }.await.map_err(|error| error.to_string()))
}

/// The newest usable backup of a cluster in a store, whoever signed it.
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
