//! Parses the point in time that `--at` names, and finds its revision.

use super::period::recorded;
use super::reader::Reader;
use super::segment::Name;
use super::timeline::{Timeline, taken};
use super::typed_time::{self, EXAMPLES};
use crate::{Backup, Console, Identities, Store, Trusted};
use futures_util::TryStreamExt as _;
use jiff::{Timestamp, ZonedDateTime};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::units::exact_time;
use std::pin::pin;
use std::str::FromStr;

/// A time is known well enough to within so many milliseconds.
const PRECISE: i64 = 5000;
/// A follower counts as running for so many milliseconds after its last segment.
const RUNNING: i64 = 30_000;

/// What `--at` names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Point {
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
        if text == "latest" {
            Ok(Self::Latest)
        } else if let Ok(revision @ 1..) = text.parse() {
            Ok(Self::Revision(revision))
        } else {
            time(text)
                .map(Self::Time)
                .map_err(|_| format!("write `latest`, a revision, or a time such as {EXAMPLES}"))
        }
    }
}

/// Parses a time, as milliseconds since 1970. The error has examples.
pub fn time(text: &str) -> Result<i64, String> {
    let time = typed_time::parse(text, &ZonedDateTime::now())
        .filter(|_| text.trim().parse::<i64>().is_err());
    time.map(Timestamp::as_millisecond).ok_or_else(|| format!("write a time such as {EXAMPLES}"))
}

/// Formats milliseconds since 1970 in UTC, for programs.
pub fn utc(milliseconds: i64) -> String {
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
    /// Its time in milliseconds since 1970, if it is given as one.
    pub fn as_time(self) -> Option<i64> {
        if let Self::Time(time) = self { Some(time) } else { None }
    }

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
        for (timeline, end) in Timeline::by_end(store).await?.into_iter().rev() {
            let target = |revision| Target { timeline, revision, end };
            match self {
                Self::Latest
                    if timeline.bases(store, trusted, (end.closed, 1)).await?.is_empty() =>
                {
                    must_be_trusted(Reader::new(timeline, store, trusted), end).await?;
                    let until = exact_time(end.closed);
                    console.talk(&format!("warning: the changes up to {until} are left out: no backup was completed in that period"));
                }
                Self::Latest => {
                    return must_be_newest(store, trusted, end).await.map(|()| target(end.last));
                }
                Self::Revision(revision)
                    if revision <= end.last
                        && revision + 1 >= timeline.first_revision(store).await? =>
                {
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
                    return revision_at(time, store, keys, timeline, console).await.map(target);
                }
                _ => {}
            }
        }
        if let Some(target) = found {
            return Ok(target);
        }
        Err(self.not_recorded(store).await?)
    }

    /// Names what was recorded instead. Fails if the follower has just started.
    async fn not_recorded(self, store: &Store) -> Result<Failure, Failure> {
        if let (Self::Latest, Some((_, end))) = (self, Timeline::by_end(store).await?.pop()) {
            first_backup_is_due(end)?;
        }
        let what = match self {
            Self::Latest => "the store has no restorable changes".to_owned(),
            Self::Revision(revision) => format!("revision {revision} is not recorded"),
            Self::Time(time) => format!("the moment {} is not recorded", exact_time(time)),
        };
        let mut failure = Failure::new(Kind::Refused, what);
        failure.causes = recorded(store).await?.iter().map(ToString::to_string).collect();
        let hint = if failure.causes.is_empty() {
            "nothing was changed; for the newest backup, leave out `--at` (a playbook then needs -e backup=latest); `rrecover backup follow` records changes"
        } else {
            "nothing was changed; name a moment that can be restored, or leave out `--at` and name a backup from `rrecover backup list` (in a playbook: -e backup=ID)"
        };
        Ok(failure.hint(hint))
    }
}

/// For a timeline without a backup: fails with the advice to wait if its last segment shows that the follower runs.
pub(super) fn first_backup_is_due(end: Name) -> Result<(), Failure> {
    if Timestamp::now().as_millisecond() - end.closed > RUNNING {
        return Ok(());
    }
    Err(Failure::new(Kind::Refused, "the follower has not completed its first backup, on which changes are replayed")
        .hint("nothing was changed; wait until `rrecover backup list` shows that backup, then run this command again"))
}

/// The last revision before a time, in a timeline that has that time.
async fn revision_at(
    time: i64,
    store: &Store,
    (trusted, identities): (&Trusted, &Identities),
    timeline: Timeline,
    console: &dyn Console,
) -> Result<i64, Failure> {
    let reader = Reader::new(timeline, store, trusted);
    let (mut objects, mut oldest, mut before) =
        (pin!(timeline.backwards(store).await?), None, None);
    while before.is_none()
        && let Some(object) = objects.try_next().await?
    {
        *(if object.name.closed >= time { &mut oldest } else { &mut before }) = Some(object);
    }
    let mut segments = Vec::new();
    if let Some(object) = oldest {
        segments = reader.read(object).await?;
    }
    let (earlier, later): (Vec<_>, Vec<_>) =
        segments.into_iter().partition(|(name, _)| name.closed < time);
    let Some(found @ (next, _)) = later.first() else {
        return Err(Failure::new(
            Kind::Refused,
            format!("the segment with the moment {} is missing", exact_time(time)),
        ));
    };
    let segment = reader.verify(found)?;
    let later = segment.revisions(identities).await?.into_iter().find(|one| one.at > time);
    let (revision, known) =
        later.map_or((next.last, segment.header.complete_until), |one| (one.number - 1, one.after));
    let reached =
        earlier.iter().map(|(name, _)| name.last).chain(before.map(|it| it.name.last)).max();
    if revision < next.first && reached.is_some_and(|reached| reached < revision) {
        return Err(timeline.refused((*next).into(), "follows a segment that is missing"));
    }
    if time - known > PRECISE {
        console.talk(&format!(
            "warning: the changes after {} are left out: they were recorded late, so their times are unknown; \
             `--at REVISION` is exact",
            exact_time(known)
        ));
    }
    Ok(revision)
}

/// Refuses to pass over changes that another key has signed: they may be the newest data, from another machine.
async fn must_be_trusted(reader: Reader<'_>, end: Name) -> Result<(), Failure> {
    reader.segment(end).await.map(drop).map_err(|failure| {
        let message = format!("the changes up to {} cannot be used: {}", exact_time(end.closed), failure.message);
        let hint = "if that key is yours, run `rrecover backup init` with `--identity FILE` on its machine, or add `--signer FILE` here";
        Failure { message, ..failure }.hint(hint)
    })
}

/// Refuses a last segment that is older than a backup of etcd, as when the follower had stopped and a timer had not.
async fn must_be_newest(store: &Store, trusted: &Trusted, end: Name) -> Result<(), Failure> {
    let is_later = |id: &&String| taken(id).is_some_and(|at| at > end.closed + PRECISE);
    for id in store.backups().await?.iter().rev().filter(is_later) {
        if Backup::trusted(store, id, trusted).await.is_ok_and(|it| it.manifest.etcd.is_some()) {
            let message = format!(
                "backup {id} is newer than the recorded changes, which end at {}",
                exact_time(end.closed)
            );
            return Err(Failure::new(Kind::Refused, message).hint(format!(
                "nothing was changed; for that backup, leave out `--at` (a playbook then needs -e backup=latest); for the changes, use `--at {}`",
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
            &exact_time(60_000),
        ] {
            assert_eq!(text.parse(), Ok(Point::Time(60_000)), "{text}");
        }
        assert!(matches!("2026-03-01 15:05".parse(), Ok(Point::Time(_))));
        assert_eq!("20260301".parse(), Ok(Point::Revision(20_260_301)));
        assert!("yesterday".parse::<Point>().is_err() && "0".parse::<Point>().is_err());
    }
}
