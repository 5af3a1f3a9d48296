//! Lists, writes and prunes timelines (recorded etcd history without gaps), and finds the backups to replay them on.
//!
//! New segments are objects in `changes/TIMELINE`. Merged ones are in `changes/merged/TIMELINE/DAY`, so that a reader
//! lists only the days that it needs.

use super::segment::Name;
use crate::{Backup, BackupError, Manifest, Store, Trusted};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _, stream};
use object_store::path::Path;
use object_store::{ObjectStore as _, ObjectStoreExt as _, PutPayload};
use std::fmt;
use std::num::NonZeroU64;
use ulid::Ulid;

/// In milliseconds.
const DAY: i64 = 86_400_000;
/// How many timelines are looked at at once.
pub(super) const AT_ONCE: usize = 8;
const MERGED: &str = "merged";

/// A stretch of one etcd cluster's history without a gap.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Timeline {
    /// It holds the time at which the timeline began, as the IDs of backups do.
    pub(super) id: Ulid,
    pub(super) cluster_id: u64,
}

impl fmt::Display for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:x}", self.id, self.cluster_id)
    }
}

/// An object of a timeline: one segment, or several that were merged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Object {
    /// Spans all of its segments.
    pub name: Name,
    /// The digest of a merged object.
    pub digest: Option<NonZeroU64>,
}

impl From<Name> for Object {
    fn from(name: Name) -> Self {
        Self { name, digest: None }
    }
}

impl Object {
    fn parse_merged(text: &str) -> Option<Self> {
        let digest =
            u64::from_str_radix(text.strip_suffix(".segments")?.rsplit('-').next()?, 16).ok()?;
        Some(Self { name: Name::at_start_of(text)?, digest: Some(NonZeroU64::new(digest)?) })
    }

    /// The day, counted from 1970, in whose directory it is or will be merged.
    pub(super) fn day(self) -> i64 {
        self.name.closed / DAY
    }
}

impl Timeline {
    /// All of a store, the oldest first.
    pub(crate) async fn all(store: &Store) -> Result<Vec<Self>, BackupError> {
        let parse = |name: &str| {
            let (id, cluster_id) = name.split_once('-')?;
            Some(Self {
                id: id.parse().ok()?,
                cluster_id: u64::from_str_radix(cluster_id, 16).ok()?,
            })
        };
        directories(store, None, parse).await
    }

    /// Those that have segments, each with its last one, in the order in which they end. The timelines of two followers
    /// overlap, so the one that began last may not have the newest changes.
    pub(super) async fn by_end(store: &Store) -> Result<Vec<(Self, Name)>, BackupError> {
        let with_end = async |timeline: Self| {
            Ok::<_, BackupError>(timeline.end(store).await?.map(|end| (timeline, end)))
        };
        let ends = stream::iter(Self::all(store).await?).map(with_end).buffered(AT_ONCE);
        let mut all: Vec<_> = ends.try_collect::<Vec<_>>().await?.into_iter().flatten().collect();
        all.sort_by_key(|(_, end)| end.closed);
        Ok(all)
    }

    /// When it began, in milliseconds since 1970.
    pub(super) fn began(self) -> i64 {
        i64::try_from(self.id.timestamp_ms()).unwrap_or(i64::MAX)
    }

    /// The path of an object below `changes`.
    pub(super) fn path(self, object: Object) -> Path {
        let Name { first, last, closed } = object.name;
        Path::from(match object.digest {
            None => format!("{self}/{}", object.name),
            Some(digest) => format!(
                "{MERGED}/{self}/{}/{first:012}-{last:012}-{closed}-{digest:016x}.segments",
                object.day()
            ),
        })
    }

    /// The segments that are not merged, in order. The timeline's last segment is always among them.
    pub(super) async fn single_segments(self, store: &Store) -> Result<Vec<Name>, BackupError> {
        objects(store, self.to_string(), Name::parse).await
    }

    /// The days that have merged objects, in order.
    async fn days(self, store: &Store) -> Result<Vec<i64>, BackupError> {
        directories(store, Some(&Path::from(format!("{MERGED}/{self}"))), |name| name.parse().ok())
            .await
    }

    /// The merged objects of a day, in order.
    pub(super) async fn merged(self, store: &Store, day: i64) -> Result<Vec<Object>, BackupError> {
        objects(store, format!("{MERGED}/{self}/{day}"), Object::parse_merged).await
    }

    /// Its last segment.
    pub(super) async fn end(self, store: &Store) -> Result<Option<Name>, BackupError> {
        Ok(self.single_segments(store).await?.pop())
    }

    /// Its first revision that is still stored; 0 if it has no segment.
    pub(super) async fn first_revision(self, store: &Store) -> Result<i64, BackupError> {
        let mut names = self.single_segments(store).await?;
        for day in self.days(store).await? {
            let merged = self.merged(store, day).await?;
            names.extend(merged.iter().map(|object| object.name));
            if !merged.is_empty() {
                break;
            }
        }
        Ok(names.iter().map(|name| name.first).min().unwrap_or(0))
    }

    /// Its objects, the newest first. A day is listed only when the objects so far do not continue the history.
    pub(super) async fn backwards(
        self,
        store: &Store,
    ) -> Result<impl Stream<Item = Result<Object, BackupError>>, BackupError> {
        // In this order, a segment that is merged meanwhile is in one of the two.
        let listed: Vec<Object> =
            self.single_segments(store).await?.into_iter().map(Object::from).collect();
        let days = self.days(store).await?;
        let next = move |(mut listed, mut days, reached): (Vec<Object>, Vec<i64>, Option<i64>)| async move {
            loop {
                while listed.last().is_none_or(|next| Some(next.name.last + 1) < reached)
                    && let Some(day) = days.pop()
                {
                    listed.extend(self.merged(store, day).await?);
                    listed.sort();
                }
                let Some(next) = listed.pop() else { return Ok(None) };
                // An interrupted merge, or a second follower, leaves objects whose revisions others have too.
                if reached.is_none_or(|reached| next.name.first.min(next.name.last) < reached) {
                    let reached = reached.unwrap_or(i64::MAX).min(next.name.first);
                    return Ok(Some((next, (listed, days, Some(reached)))));
                }
            }
        };
        Ok(stream::try_unfold((listed, days, None), next))
    }

    /// Its newest objects for as long as `is_needed`, ordered by their first revisions.
    pub(super) async fn newest(
        self,
        store: &Store,
        is_needed: impl Fn(Name) -> bool,
    ) -> Result<Vec<Object>, BackupError> {
        let needed = self
            .backwards(store)
            .await?
            .try_take_while(|object| std::future::ready(Ok(is_needed(object.name))));
        let mut objects: Vec<Object> = needed.try_collect().await?;
        objects.sort_by_key(|object| (object.name.first, object.name));
        Ok(objects)
    }

    /// Stores a sealed segment. It appears whole or not at all.
    pub(super) async fn write(
        self,
        store: &Store,
        name: Name,
        object: Vec<u8>,
    ) -> Result<(), BackupError> {
        let written = store.changes().put(&self.path(name.into()), PutPayload::from(object)).await;
        written.map(drop).map_err(|error| store.failed(&error))
    }

    /// The content of an object; `None` if it is gone.
    pub(super) async fn get(
        self,
        store: &Store,
        object: Object,
    ) -> Result<Option<Bytes>, BackupError> {
        match async { store.changes().get(&self.path(object)).await?.bytes().await }.await {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            read => read.map(Some).map_err(|error| store.failed(&error)),
        }
    }

    /// Deletes objects. Another process may be deleting them too.
    pub(super) async fn delete(
        self,
        store: &Store,
        objects: Vec<Object>,
    ) -> Result<(), BackupError> {
        let paths = stream::iter(objects).map(move |object| Ok(self.path(object)));
        let mut deleted = store.changes().delete_stream(paths.boxed());
        while let Some(result) = deleted.next().await {
            match result {
                Ok(_) | Err(object_store::Error::NotFound { .. }) => {}
                Err(error) => return Err(store.failed(&error)),
            }
        }
        Ok(())
    }

    /// Whether a backup was taken of this timeline's cluster after it began. That it was taken before the timeline ended
    /// is for the caller to check.
    pub(crate) fn may_have(self, manifest: &Manifest) -> bool {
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

    /// Deletes the objects that none of the `kept` backups can use, unless this is a `check`, and returns how many. A
    /// follower may still write to the `newest` timeline, and be taking its first backup.
    pub(crate) async fn prune(
        self,
        store: &Store,
        kept: &[&Manifest],
        newest: bool,
        check: bool,
    ) -> Result<usize, BackupError> {
        let single = self.single_segments(store).await?;
        let Some(&end) = single.last() else { return Ok(0) };
        let during = |one: &&&Manifest| self.may_have(one) && taken(&one.id) <= Some(end.closed);
        let oldest =
            kept.iter().filter(during).filter_map(|one| Some(one.etcd.as_ref()?.revision)).min();
        let needed_from = oldest.unwrap_or(if newest { 0 } else { i64::MAX });
        let is_old =
            |object: &Object| object.name.last < needed_from && !(newest && *object == end.into());
        let mut old = Vec::new();
        for day in self.days(store).await? {
            let merged = self.merged(store, day).await?;
            old.extend(merged.iter().copied().filter(is_old));
            if !merged.iter().all(is_old) {
                break;
            }
        }
        let single: Vec<Object> = single.into_iter().map(Object::from).filter(is_old).collect();
        let count = old.len() + single.len();
        // The merged objects go first: without its last segment, a timeline is not found again.
        for objects in [old, single].into_iter().filter(|_| !check) {
            self.delete(store, objects).await?;
        }
        Ok(count)
    }
}

/// The directories in one below `changes` whose names can be parsed, in order.
async fn directories<T: Ord>(
    store: &Store,
    path: Option<&Path>,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Vec<T>, BackupError> {
    let list =
        store.changes().list_with_delimiter(path).await.map_err(|error| store.failed(&error))?;
    let mut all: Vec<T> =
        list.common_prefixes.iter().filter_map(|path| parse(path.filename()?)).collect();
    all.sort();
    Ok(all)
}

/// The same for objects. Only the parsed names are kept, because a store that was never merged has millions.
async fn objects<T: Ord>(
    store: &Store,
    path: String,
    parse: impl Fn(&str) -> Option<T>,
) -> Result<Vec<T>, BackupError> {
    let (mut listed, mut all) = (store.changes().list(Some(&Path::from(path))), Vec::new());
    while let Some(object) = listed.try_next().await.map_err(|error| store.failed(&error))? {
        all.extend(object.location.filename().and_then(&parse));
    }
    all.sort_unstable();
    Ok(all)
}

/// When the backup with this ID was begun, in milliseconds since 1970.
pub(super) fn taken(id: &str) -> Option<i64> {
    id.parse::<Ulid>().ok()?.timestamp_ms().try_into().ok()
}
