//! Parses the point in time that `--at` names, and finds its revision.

use super::segment::Name;
use super::timeline::{Timeline, recorded, taken};
use crate::backup::{Backup, Console, Identities, Store, Trusted};
use crate::error::{Failure, Kind};
use jiff::tz::TimeZone;
use jiff::{Timestamp, civil};
use std::str::FromStr;

/// A time is known well enough to within so many milliseconds.
const PRECISE: i64 = 5000;

/// What `--at` names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// The last change that was recorded.
    Latest,
    /// The cluster just after this revision.
    Revision(i64),
    /// The cluster at this time, in milliseconds since 1970.
    Time(i64),
}

impl FromStr for Point {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        // As times are printed.
        let utc = text.strip_suffix(" UTC").map(|time| format!("{time}Z"));
        let local = || text.parse::<civil::DateTime>().ok()?.to_zoned(TimeZone::system()).ok();
        if text == "latest" {
            Ok(Self::Latest)
        } else if let Ok(revision @ 1..) = text.parse() {
            Ok(Self::Revision(revision))
        } else if let Some(time) =
            utc.as_deref().unwrap_or(text).parse().ok().or_else(|| Some(local()?.timestamp()))
        {
            Ok(Self::Time(Timestamp::as_millisecond(time)))
        } else {
            Err("write `latest`, a revision, or a time such as `2026-03-01T14:05:00Z` or `2026-03-01 15:05` (local time)".to_owned())
        }
    }
}

/// Milliseconds since 1970 as `--at` reads them.
pub(crate) fn moment(milliseconds: i64) -> String {
    let time = Timestamp::from_millisecond(milliseconds).unwrap_or_default();
    time.strftime("%Y-%m-%dT%H:%M:%S%.3fZ").to_string()
}

/// A revision of a timeline.
#[derive(Debug, Clone, Copy)]
pub(super) struct Target {
    pub timeline: Timeline,
    pub revision: i64,
    /// The timeline's last segment.
    pub end: Name,
}

impl Point {
    /// Finds the revision.
    ///
    /// # Errors
    /// If the point lies in a gap; the failure names what was recorded.
    pub(super) async fn locate(
        self,
        store: &Store,
        (trusted, identities): (&Trusted, &Identities),
        console: &dyn Console,
    ) -> Result<Target, Failure> {
        let mut found: Option<Target> = None;
        for timeline in Timeline::all(store).await?.into_iter().rev() {
            let Some((start, end)) = timeline.ends(store).await? else { continue };
            let target = |revision| Target { timeline, revision, end };
            match self {
                Self::Latest
                    if timeline.bases(store, trusted, (end.closed, 1)).await?.is_empty() =>
                {
                    let until = moment(end.closed);
                    console.talk(&format!("warning: the changes up to {until} are left out: no backup was completed in that period"));
                }
                Self::Latest => {
                    return must_be_newest(store, trusted, end).await.map(|()| target(end.last));
                }
                Self::Revision(revision) if (start.first - 1..=end.last).contains(&revision) => {
                    if found.is_some_and(|newer| newer.timeline.cluster_id != timeline.cluster_id) {
                        console.talk(&format!(
                            "warning: revision {revision} occurred both before and after a restore, and the later occurrence is \
                             used; `--at TIME` can select either"
                        ));
                    }
                    found.get_or_insert(target(revision));
                }
                Self::Time(time) if (timeline.began()..=end.closed).contains(&time) => {
                    let keys = (trusted, identities);
                    return revision_at(time, store, keys, (timeline, start, end), console)
                        .await
                        .map(target);
                }
                _ => {}
            }
        }
        if let Some(target) = found {
            return Ok(target);
        }
        let what = match self {
            Self::Latest => "the store has no restorable changes".to_owned(),
            Self::Revision(revision) => format!("revision {revision} is not recorded"),
            Self::Time(time) => format!("the moment {} is not recorded", moment(time)),
        };
        let mut failure = Failure::new(Kind::Refused, what);
        failure.causes = recorded(store).await?;
        let hint = if failure.causes.is_empty() {
            "nothing was changed; leave out `--at` for the newest backup; `rrecover backup follow` records changes"
        } else {
            "nothing was changed; name a moment that can be restored, or leave out `--at` for the newest backup"
        };
        Err(failure.hint(hint))
    }
}

/// The last revision before a time, in a timeline with its first and its last segment.
async fn revision_at(
    time: i64,
    store: &Store,
    (trusted, identities): (&Trusted, &Identities),
    (timeline, start, end): (Timeline, Name, Name),
    console: &dyn Console,
) -> Result<i64, Failure> {
    let mut next = end;
    timeline
        .each(store, |name| next = if name.closed >= time { next.min(name) } else { next })
        .await?;
    let segment = timeline.read(store, next, trusted).await?;
    let later = segment.revisions(identities).await?.into_iter().find(|one| one.at > time);
    let (revision, known) =
        later.map_or((next.last, segment.header.complete_until), |one| (one.number - 1, one.after));
    // The segment with the revision before may be missing or pruned.
    if revision < next.first
        && timeline.segments(store, |name| name.last == revision).await?.is_empty()
        && next != start
    {
        return Err(timeline.refused(next, "follows a segment that is missing"));
    }
    if time - known > PRECISE {
        console.talk(&format!(
            "warning: the changes after {} are left out: they were recorded late, so their times are unknown; \
             `--at REVISION` is exact",
            moment(known)
        ));
    }
    Ok(revision)
}

/// Refuses a last segment that is older than a backup of etcd, as when the follower had stopped and a timer had not.
async fn must_be_newest(store: &Store, trusted: &Trusted, end: Name) -> Result<(), Failure> {
    let is_later = |id: &&String| taken(id).is_some_and(|at| at > end.closed + PRECISE);
    for id in store.backups().await?.iter().rev().filter(is_later) {
        if Backup::trusted(store, id, trusted).await.is_ok_and(|it| it.manifest.etcd.is_some()) {
            let message = format!(
                "backup {id} is newer than the recorded changes, which end at {}",
                moment(end.closed)
            );
            return Err(Failure::new(Kind::Refused, message).hint(format!(
                "nothing was changed; leave out `--at` for that backup, or use `--at {}`",
                end.last
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_is_read_as_it_is_printed_or_typed() {
        for text in [
            "1970-01-01T00:01:00Z",
            "1970-01-01 00:01:00 UTC",
            "1970-01-01T01:01+01:00",
            &moment(60_000),
        ] {
            assert_eq!(text.parse(), Ok(Point::Time(60_000)), "{text}");
        }
        assert!(matches!("2026-03-01 15:05".parse(), Ok(Point::Time(_))));
        assert_eq!("20260301".parse(), Ok(Point::Revision(20_260_301)));
        assert!("yesterday".parse::<Point>().is_err() && "0".parse::<Point>().is_err());
    }
}
