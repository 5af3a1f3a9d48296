//! Lists, reads and prunes timelines (recorded etcd history without gaps), and finds the backups to replay them on.

use super::point::moment;
use super::segment::{Name, Segment};
use crate::backup::{Backup, BackupError, Manifest, Store, Trusted};
use crate::error::{Failure, Kind};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use object_store::path::Path;
use object_store::{ObjectStore as _, ObjectStoreExt as _, PutPayload};
use std::fmt;
use ulid::Ulid;

/// A stretch of one etcd cluster's history without a gap.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::backup) struct Timeline {
    /// It holds the time at which the timeline began, as the IDs of backups do.
    pub(super) id: Ulid,
    pub(super) cluster_id: u64,
}

impl fmt::Display for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:x}", self.id, self.cluster_id)
    }
}

/// A sentence for each timeline of a store: which moments it can restore. Signatures are not checked.
pub(crate) async fn recorded(store: &Store) -> Result<Vec<String>, BackupError> {
    let (mut lines, ids) = (Vec::new(), store.backups().await?);
    for timeline in Timeline::all(store).await? {
        let Some((_, end)) = timeline.ends(store).await? else { continue };
        let (until, mut from) = (format!("{} (revision {})", moment(end.closed), end.last), None);
        for id in ids
            .iter()
            .filter(|id| taken(id).is_some_and(|at| (timeline.began()..=end.closed).contains(&at)))
        {
            let backup =
                Backup::read(store, id).await.ok().filter(|it| timeline.may_have(&it.manifest));
            from =
                backup.and_then(|backup| backup.manifest.taken_at.parse::<jiff::Timestamp>().ok());
            if from.is_some() {
                break;
            }
        }
        lines.push(
            match from.map(jiff::Timestamp::as_millisecond).filter(|from| *from < end.closed) {
                Some(from) => format!("changes: from {} to {until}", moment(from + 1)),
                None => format!(
                    "changes: from {} to {until}; not restorable, as no backup was completed in that period",
                    moment(timeline.began())
                ),
            },
        );
    }
    Ok(lines)
}

impl Timeline {
    /// All of a store, the oldest first.
    pub(in crate::backup) async fn all(store: &Store) -> Result<Vec<Self>, BackupError> {
        let list = store.changes().list_with_delimiter(None).await;
        let list = list.map_err(|error| store.failed(&error))?;
        let parse = |path: &Path| {
            let (id, cluster_id) = path.filename()?.split_once('-')?;
            Some(Self {
                id: id.parse().ok()?,
                cluster_id: u64::from_str_radix(cluster_id, 16).ok()?,
            })
        };
        let mut all: Vec<Self> = list.common_prefixes.iter().filter_map(parse).collect();
        all.sort();
        Ok(all)
    }

    /// When it began, in milliseconds since 1970.
    pub(super) fn began(self) -> i64 {
        i64::try_from(self.id.timestamp_ms()).unwrap_or(i64::MAX)
    }

    fn path(self, name: Name) -> Path {
        Path::from_iter([self.to_string(), name.to_string()])
    }

    /// Shows the name of each segment to `each`, in any order. Weeks of them need not fit in memory.
    pub(super) async fn each(
        self,
        store: &Store,
        mut each: impl FnMut(Name),
    ) -> Result<(), BackupError> {
        let mut objects = store.changes().list(Some(&Path::from(self.to_string())));
        while let Some(object) = objects.try_next().await.map_err(|error| store.failed(&error))? {
            object.location.filename().and_then(Name::parse).map(&mut each);
        }
        Ok(())
    }

    /// The segments that are `wanted`, in order.
    pub(super) async fn segments(
        self,
        store: &Store,
        wanted: impl Fn(&Name) -> bool,
    ) -> Result<Vec<Name>, BackupError> {
        let mut names = Vec::new();
        self.each(store, |name| names.extend(wanted(&name).then_some(name))).await?;
        names.sort();
        Ok(names)
    }

    /// Its first and its last segment.
    pub(super) async fn ends(self, store: &Store) -> Result<Option<(Name, Name)>, BackupError> {
        let mut ends: Option<(Name, Name)> = None;
        let widen = |name: Name| {
            ends =
                Some(ends.map_or((name, name), |(first, last)| (first.min(name), last.max(name))));
        };
        self.each(store, widen).await?;
        Ok(ends)
    }

    /// Stores a sealed segment. It appears whole or not at all.
    pub(super) async fn write(
        self,
        store: &Store,
        name: Name,
        object: Vec<u8>,
    ) -> Result<(), BackupError> {
        let written = store.changes().put(&self.path(name), PutPayload::from(object)).await;
        written.map(drop).map_err(|error| store.failed(&error))
    }

    /// Reads a segment.
    ///
    /// # Errors
    /// With its name, unless one of `trusted` has written exactly this segment for this place.
    pub(super) async fn read(
        self,
        store: &Store,
        name: Name,
        trusted: &Trusted,
    ) -> Result<Segment, Failure> {
        let object = async { store.changes().get(&self.path(name)).await?.bytes().await };
        let object = object.await.map_err(|error| store.failed(&error))?;
        let segment =
            Segment::read(&object, trusted).map_err(|reason| self.refused(name, &reason))?;
        let header = &segment.header;
        if (header.name, &header.timeline, &*header.cluster)
            != (name, &self.to_string(), store.cluster())
        {
            let own = format!("{}/changes/{}/{}", header.cluster, header.timeline, header.name);
            return Err(self.refused(name, &format!("was written as `{own}`, and has been moved")));
        }
        Ok(segment)
    }

    /// The failure of a segment that is not what it has to be.
    pub(super) fn refused(self, name: Name, reason: &str) -> Failure {
        Failure::new(Kind::Refused, format!("the segment `changes/{self}/{name}` {reason}"))
            .hint("nothing was changed; `--at` with an earlier time or revision does not need this segment")
    }

    /// Whether a backup was taken of this timeline's cluster after it began. That it was taken before the timeline ended
    /// is for the caller to check.
    pub(in crate::backup) fn may_have(self, manifest: &Manifest) -> bool {
        let same = manifest
            .etcd
            .as_ref()
            .is_some_and(|etcd| etcd.cluster_id == format!("{:x}", self.cluster_id));
        same && manifest
            .id
            .parse::<Ulid>()
            .is_ok_and(|id| id.timestamp_ms() >= self.id.timestamp_ms())
    }

    /// The whole backups of `trusted` that were begun in this timeline before `until` (milliseconds since 1970), the
    /// newest first, and at most so many.
    pub(super) async fn bases<'a>(
        self,
        store: &'a Store,
        trusted: &Trusted,
        (until, most): (i64, usize),
    ) -> Result<Vec<Backup<'a>>, BackupError> {
        let during =
            |id: &&String| taken(id).is_some_and(|at| (self.began()..=until).contains(&at));
        let mut bases = Vec::new();
        for id in store.backups().await?.iter().rev().filter(during) {
            match Backup::trusted(store, id, trusted).await.and_then(|it| it.whole().map(|()| it)) {
                Ok(backup) if self.may_have(&backup.manifest) => bases.push(backup),
                Err(error) if error.is_of_store() => return Err(error),
                _ => {}
            }
            if bases.len() == most {
                break;
            }
        }
        Ok(bases)
    }

    /// Deletes the segments that none of the `kept` backups can use, and returns how many. A follower may still write to
    /// the `newest` timeline, and be taking its first backup.
    pub(in crate::backup) async fn prune(
        self,
        store: &Store,
        kept: &[&Manifest],
        newest: bool,
    ) -> Result<usize, BackupError> {
        let Some((_, end)) = self.ends(store).await? else { return Ok(0) };
        let during = |one: &&&Manifest| self.may_have(one) && taken(&one.id) <= Some(end.closed);
        let oldest =
            kept.iter().filter(during).filter_map(|one| Some(one.etcd.as_ref()?.revision)).min();
        let needed_from = oldest.unwrap_or(if newest { 0 } else { i64::MAX });
        let names = self
            .segments(store, |name| name.last < needed_from && !(newest && *name == end))
            .await?;
        let paths: Vec<Path> = names.iter().map(|name| self.path(*name)).collect();
        let deleted = store.changes().delete_stream(stream::iter(paths).map(Ok).boxed());
        deleted.try_for_each(async |_| Ok(())).await.map_err(|error| store.failed(&error))?;
        Ok(names.len())
    }
}

/// When the backup with this ID was begun, in milliseconds since 1970.
pub(super) fn taken(id: &str) -> Option<i64> {
    id.parse::<Ulid>().ok()?.timestamp_ms().try_into().ok()
}
