//! Tells what a store can restore, and what is wrong with its backups. It needs no key, and is only advice:
//! a restore verifies what it reads.

use super::changes::Period;
use super::{Backup, BackupError, Manifest, Store, Trusted, recorded};
use rrecover_base::units::local_time;
use rrecover_diagnosis::remedy::Remedy;
use rrecover_state::status::{SeenBackup, StoredMoment};
use std::path::Path;

/// In seconds.
const DAY: i64 = 86_400;
/// A follower that has stored nothing for so many seconds is not working.
const SILENT: i64 = 60;

/// The state of a cluster's store.
#[derive(Debug, Clone, Default)]
pub struct Survey {
    /// The newest usable backup.
    pub backup: Option<SeenBackup>,
    /// The newest data that can be restored.
    pub newest: Option<StoredMoment>,
    /// The revision of `backup`.
    pub backup_revision: Option<i64>,
    periods: Vec<Period>,
}

impl Survey {
    /// Counts only the backups of `signers` (public SSH keys) and of later signing keys, unless no signer is known.
    pub async fn of(store: &Store, mut signers: Vec<String>) -> Result<Self, BackupError> {
        let backup = async {
            if !signers.is_empty() {
                let endorsed = store.endorsements().await?;
                signers.extend(
                    endorsed.iter().filter_map(|text| Some(text.lines().next()?.to_owned())),
                );
            }
            let trusted = Trusted::parse(&signers.join("\n"), Path::new("")).ok();
            match Backup::newest(store, trusted.as_ref(), |_, _| ()).await {
                Err(BackupError::None { .. }) => Ok(None),
                found => found.map(Some),
            }
        };
        let (backup, periods) = tokio::try_join!(backup, recorded(store))?;
        let of_backup = backup.as_ref().and_then(|backup| moment_of(&backup.manifest));
        let restorable = periods.iter().rfind(|period| period.from.is_some());
        let is_newest =
            |period: &&Period| of_backup.is_none_or(|backup| backup.at * 1000 <= period.until());
        let newest = match restorable.filter(is_newest) {
            Some(period) => Some(period.last_moment(store).await?),
            None => of_backup,
        };
        let backup = backup.map(|it| SeenBackup {
            taken_at: it.manifest.taken(),
            rehearsed: it.is_rehearsed(),
            id: it.manifest.id,
        });
        Ok(Self { backup, newest, backup_revision: of_backup.map(|it| it.revision), periods })
    }

    /// When the follower last stored changes, in seconds since 1970; `None` if none are recorded.
    pub fn recorded_until(&self) -> Option<i64> {
        self.periods.last().map(|period| period.until() / 1000)
    }

    /// The start and end of each gap in the day before `now`, in seconds since 1970. A restore of etcd interrupts the
    /// recording too, but is not counted: nothing was written meanwhile.
    pub fn gaps(&self, now: i64) -> impl Iterator<Item = (i64, i64)> {
        let pairs = self.periods.windows(2).filter(|pair| pair[0].has_cluster_of(pair[1]));
        let gaps = pairs
            .map(|pair| (pair[0].until() / 1000, pair[1].from.unwrap_or(pair[1].until()) / 1000));
        gaps.filter(move |(start, end)| start <= end && now - end < DAY)
    }

    /// What needs attention at `now` (seconds since 1970), each with its name in the settings.
    pub fn warnings(&self, now: i64) -> Vec<(&'static str, Remedy)> {
        let mut all = Vec::new();
        let mut warn =
            |name, what: String, command| all.push((name, Remedy::from(what).by(command)));
        let create = "rrecover backup create";
        match &self.backup {
            None => warn("age", "the backup store has no usable backup".to_owned(), create),
            Some(backup) if now - backup.taken_at > DAY => {
                warn(
                    "age",
                    format!("the newest backup is {} hours old", (now - backup.taken_at) / 3600),
                    create,
                );
            }
            Some(_) => {}
        }
        if let Some(until) = self.recorded_until().filter(|until| now - until > SILENT) {
            let what = format!(
                "the follower has stopped, and no changes are recorded since {}",
                local_time(until)
            );
            warn("follower", what, "rrecover backup follow");
        } else if let Some(period) = self
            .periods
            .last()
            .filter(|it| it.from.is_none() && now - it.began() / 1000 > 10 * SILENT)
        {
            let since = local_time(period.began() / 1000);
            warn(
                "follower",
                format!("the changes since {since} cannot be restored without a newer backup"),
                create,
            );
        }
        if let Some((from, until)) = self.gaps(now).last() {
            let what = format!(
                "the recorded changes have a gap from {} to {}",
                local_time(from),
                local_time(until)
            );
            warn("gap", what, "rrecover backup list");
        }
        all
    }
}

fn moment_of(manifest: &Manifest) -> Option<StoredMoment> {
    let etcd = manifest.etcd.as_ref()?;
    let cluster_id = u64::from_str_radix(&etcd.cluster_id, 16).ok()?;
    Some(StoredMoment {
        cluster_id,
        revision: etcd.revision,
        at: manifest.taken(),
        first_change: None,
    })
}
