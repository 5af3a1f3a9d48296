//! Reads and verifies the segments of a timeline, wherever they are stored.

use super::merged::split;
use super::segment::{Name, Segment};
use super::timeline::{Object, Timeline};
use crate::{Store, Trusted};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _, stream};
use rrecover_base::error::{Failure, Kind};
use tokio::sync::Mutex;

/// How many objects are read ahead.
const AHEAD: usize = 8;

/// A segment that is not verified yet. Damage to one that is not needed must not prevent a restore.
pub(super) type Unverified = (Name, Bytes);

/// Reads one timeline.
pub(super) struct Reader<'a> {
    timeline: Timeline,
    store: &'a Store,
    trusted: &'a Trusted,
    /// The last object into which segments were merged after they had been listed.
    merged: Mutex<Vec<Unverified>>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(timeline: Timeline, store: &'a Store, trusted: &'a Trusted) -> Self {
        Self { timeline, store, trusted, merged: Mutex::default() }
    }

    /// The segments of objects that are ordered by their first revisions, in the same order.
    pub(super) fn forwards(
        &self,
        objects: Vec<Object>,
    ) -> impl Stream<Item = Result<Unverified, Failure>> {
        let sorted = |mut segments: Vec<Unverified>| {
            segments.sort_by_key(|(name, _)| (name.first, *name));
            stream::iter(segments).map(Ok)
        };
        stream::iter(objects)
            .map(|object| self.read(object))
            .buffered(AHEAD)
            .map_ok(sorted)
            .try_flatten()
    }

    /// The segments of the timeline that have revisions, the newest first.
    pub(super) async fn backwards(
        &self,
    ) -> Result<impl Stream<Item = Result<Unverified, Failure>>, Failure> {
        let objects = self.timeline.backwards(self.store).await?.err_into::<Failure>();
        let objects = objects.try_filter(|object| std::future::ready(object.name.has_revisions()));
        let reversed = |segments: Vec<Unverified>| stream::iter(segments.into_iter().rev()).map(Ok);
        Ok(objects
            .map_ok(|object| self.read(object))
            .try_buffered(AHEAD)
            .map_ok(reversed)
            .try_flatten())
    }

    /// The segments of an object, in order.
    pub(super) async fn read(&self, object: Object) -> Result<Vec<Unverified>, Failure> {
        match self.timeline.get(self.store, object).await? {
            Some(bytes) if object.digest.is_none() => Ok(vec![(object.name, bytes)]),
            Some(bytes) => split(&bytes).map_err(|reason| self.timeline.refused(object, &reason)),
            None => Ok(vec![self.merged_meanwhile(object).await?]),
        }
    }

    async fn merged_meanwhile(&self, object: Object) -> Result<Unverified, Failure> {
        let find = |all: &[Unverified]| all.iter().find(|(name, _)| *name == object.name).cloned();
        let mut merged = self.merged.lock().await;
        if let Some(segment) = find(&merged) {
            return Ok(segment);
        }
        let Name { first, last, closed } = object.name;
        let may_have = |it: &Object| {
            it.name.first <= first && it.name.last >= last && it.name.closed >= closed
        };
        for candidate in
            self.timeline.merged(self.store, object.day()).await?.into_iter().filter(may_have)
        {
            let bytes = self.timeline.get(self.store, candidate).await?.unwrap_or_default();
            *merged = split(&bytes).unwrap_or_default();
            if let Some(segment) = find(&merged) {
                return Ok(segment);
            }
        }
        Err(self.timeline.refused(object, "was deleted while it was being read"))
    }

    /// Reads and verifies a segment that was listed as a single object.
    pub(super) async fn segment(&self, name: Name) -> Result<Segment, Failure> {
        self.verify(&self.read(name.into()).await?.pop().unwrap_or((name, Bytes::new())))
    }

    /// Verifies a segment.
    ///
    /// # Errors
    /// With its name, unless a trusted key has signed exactly this segment for this place.
    pub(super) fn verify(&self, (name, bytes): &Unverified) -> Result<Segment, Failure> {
        let refused = |reason: String| self.timeline.refused(Object::from(*name), &reason);
        let segment = Segment::read(bytes, self.trusted).map_err(refused)?;
        let header = &segment.header;
        if (header.name, &header.timeline, &*header.cluster)
            != (*name, &self.timeline.to_string(), self.store.cluster())
        {
            let own = format!("{}/changes/{}/{}", header.cluster, header.timeline, header.name);
            return Err(refused(format!("was written as `{own}`, and has been moved")));
        }
        Ok(segment)
    }
}

impl Timeline {
    /// The failure of a segment that is not what it has to be.
    pub(super) fn refused(self, object: Object, reason: &str) -> Failure {
        Failure::new(Kind::Refused, format!("the segment `changes/{}` {reason}", self.path(object)))
            .hint("nothing was changed; `--at` with an earlier time or revision does not need this segment")
    }
}
