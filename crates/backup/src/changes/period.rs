//! Tells which moments of each timeline can be restored. It reads only names and manifests, and checks no signature.

use super::segment::Name;
use super::timeline::{AT_ONCE, Timeline, taken};
use crate::{Backup, BackupError, Store};
use futures_util::{StreamExt as _, stream};
use rrecover_base::units::exact_time;
use rrecover_state::status::StoredMoment;
use std::fmt;

/// What a timeline covers. Times are milliseconds since 1970.
#[derive(Debug, Clone, Copy)]
pub struct Period {
    timeline: Timeline,
    end: Name,
    /// The first moment that can be restored; `None` if no backup was completed during the timeline.
    pub(crate) from: Option<i64>,
}

/// The period of each timeline, in the order in which they end.
pub async fn recorded(store: &Store) -> Result<Vec<Period>, BackupError> {
    let (ids, timelines) = tokio::try_join!(store.backups(), Timeline::by_end(store))?;
    let periods = stream::iter(timelines)
        .map(|(timeline, end)| Period::of(timeline, end, store, &ids))
        .buffered(AT_ONCE);
    Ok(periods.collect().await)
}

impl Period {
    async fn of(timeline: Timeline, end: Name, store: &Store, ids: &[String]) -> Self {
        let during = |id: &&String| {
            taken(id).is_some_and(|at| (timeline.began()..=end.closed).contains(&at))
        };
        for id in ids.iter().filter(during) {
            let backup =
                Backup::read(store, id).await.ok().filter(|it| timeline.may_have(&it.manifest));
            if let Some(at) =
                backup.and_then(|it| it.manifest.taken_at.parse::<jiff::Timestamp>().ok())
            {
                let from = Some(at.as_millisecond() + 1).filter(|from| *from <= end.closed);
                return Self { timeline, end, from };
            }
        }
        Self { timeline, end, from: None }
    }

    pub(crate) fn began(self) -> i64 {
        self.timeline.began()
    }

    pub(crate) fn until(self) -> i64 {
        self.end.closed
    }

    /// Whether both are of the same etcd cluster. A restore creates a new one.
    pub(crate) fn has_cluster_of(self, other: Self) -> bool {
        self.timeline.cluster_id == other.timeline.cluster_id
    }

    /// Its last moment.
    pub(crate) async fn last_moment(self, store: &Store) -> Result<StoredMoment, BackupError> {
        Ok(StoredMoment {
            cluster_id: self.timeline.cluster_id,
            revision: self.end.last,
            at: self.end.closed / 1000,
            first_change: Some(self.timeline.first_revision(store).await?),
        })
    }
}

impl fmt::Display for Period {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (from, until) =
            (exact_time(self.from.unwrap_or(self.began())), exact_time(self.until()));
        write!(f, "changes: from {from} to {until} (revision {})", self.end.last)?;
        self.from.map_or_else(
            || f.write_str("; not restorable, as no backup was completed in that period"),
            |_| Ok(()),
        )
    }
}
