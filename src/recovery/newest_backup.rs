//! The newest backup: whether there is a way back, for whoever is about to go on.

use crate::backup::{Backup, BackupError, Store};
use crate::cluster::status::SeenBackup;
use jiff::Timestamp;
use std::env;

/// Looks into the store that the environment names, as it does for `rrecover backup`. Who has signed the backup is not asked:
/// nothing is restored from it here.
pub(super) async fn newest_backup() -> Option<Result<SeenBackup, String>> {
    let place = env::var("RRECOVER_BACKUP_STORE").ok()?;
    let cluster = env::var("RRECOVER_BACKUP_CLUSTER").ok()?;
    Some(newest_backup_in(&place, &cluster).await.map_err(|error| error.to_string()))
}

/// The newest usable backup of a cluster in a store, whoever signed it.
pub(crate) async fn newest_backup_in(
    place: &str,
    cluster: &str,
) -> Result<SeenBackup, BackupError> {
    let store = Store::open(place, cluster)?;
    let backup = Backup::newest(&store, None, |_, _| ()).await?;
    let taken_at = backup.manifest.taken_at.parse::<Timestamp>();
    Ok(SeenBackup {
        id: backup.manifest.id.clone(),
        taken_at: taken_at.map_or(0, Timestamp::as_second),
        rehearsed: backup.is_rehearsed(),
    })
}
