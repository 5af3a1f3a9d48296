//! Collects the revisions from etcd's watch responses into segments, and detects gaps in the recorded history.

use super::segment::{Header, Name, Revision};
use super::timeline::Timeline;
use jiff::Timestamp;
use prost::Message as _;
use rrecover_etcd_api::{Client, Event, RangeRequest, WatchResponse};
use sha2::{Digest as _, Sha256};
use std::collections::HashMap;
use std::time::Duration;

/// How long a member may take to answer before another one is asked.
pub(super) const ANSWER: Duration = Duration::from_secs(3);
/// The time to live, in seconds, of a lease that had ended before it could be asked for.
const UNKNOWN_TTL: i64 = 60;
/// How many leases are remembered.
const MOST_LEASES: usize = 10_000;

/// Why a watch has ended.
#[derive(Debug)]
pub(super) enum Ended {
    /// This member cannot go on; another may.
    Interrupted(String),
    /// The history does not continue where it was recorded.
    Gap(String),
}

/// The end of a timeline, and the segment that is being filled.
pub(super) struct Recorder {
    pub timeline: Timeline,
    /// The last revision that was recorded.
    pub revision: i64,
    digest: Option<String>,
    /// Every write before this time has been recorded. Milliseconds since 1970.
    complete_until: i64,
    /// A time, and the cluster's revision then, which has not been reached yet.
    ahead: Option<(i64, i64)>,
    /// The first revision of the open segment, and its revisions.
    first: i64,
    pub open: Vec<u8>,
    /// The events of a revision that may have more.
    partial: Vec<Event>,
    leases: HashMap<i64, i64>,
    /// Keeps the digest, which is not encrypted, from confirming a guess of a value.
    secret: Vec<u8>,
}

/// Milliseconds since 1970.
pub(super) fn now() -> i64 {
    Timestamp::now().as_millisecond()
}

/// A member's answer, in time.
pub(super) async fn answer<T>(
    call: impl Future<Output = Result<T, tonic::Status>>,
) -> Result<T, Ended> {
    let late = |_| Ended::Interrupted(format!("no answer within {ANSWER:?}"));
    let answered = tokio::time::timeout(ANSWER, call).await.map_err(late)?;
    answered.map_err(|error| Ended::Interrupted(error.message().to_owned()))
}

/// The cluster's ID and revision, as its quorum confirms them.
pub(super) async fn head(client: &Client) -> Result<(u64, i64), Ended> {
    let header = answer(client.range(RangeRequest::key("rrecover-probe"))).await?.header;
    Ok((header.cluster_id, header.revision))
}

impl Recorder {
    /// Records what follows `revision`, which was the last one at the time `complete_until`.
    pub(super) fn after(
        timeline: Timeline,
        revision: i64,
        complete_until: i64,
        digest: Option<String>,
        secret: &[u8],
    ) -> Self {
        let (open, partial, leases) = (Vec::new(), Vec::new(), HashMap::new());
        let (first, secret) = (revision + 1, secret.to_owned());
        Self {
            timeline,
            revision,
            digest,
            complete_until,
            ahead: None,
            first,
            open,
            partial,
            leases,
            secret,
        }
    }

    /// Asks the quorum how far the cluster is. That also notices a member that is cut off, whose watch is only silent.
    pub(super) async fn check(&mut self, client: &Client) -> Result<(), Ended> {
        let asked = now();
        let (cluster_id, revision) = head(client).await?;
        if cluster_id != self.timeline.cluster_id || revision < self.revision {
            return Err(Ended::Gap("etcd has been restored".to_owned()));
        }
        self.ahead.get_or_insert((asked, revision));
        self.catch_up();
        Ok(())
    }

    fn catch_up(&mut self) {
        if let Some((time, _)) = self.ahead.take_if(|(_, revision)| *revision <= self.revision) {
            self.complete_until = time;
        }
    }

    /// The revision at which a new watch starts: the last one again, to see that it is the same.
    pub(super) fn rewind(&mut self) -> i64 {
        self.partial.clear();
        self.revision
    }

    /// Records a response of the watch.
    pub(super) async fn take(
        &mut self,
        response: WatchResponse,
        client: &Client,
    ) -> Result<(), Ended> {
        if response.compact_revision != 0 {
            return Err(Ended::Gap(format!(
                "etcd has compacted its history up to revision {}",
                response.compact_revision
            )));
        }
        if response.canceled {
            return Err(Ended::Interrupted(format!(
                "the watch was canceled: {}",
                response.cancel_reason
            )));
        }
        let at = now();
        for event in response.events {
            if self
                .partial
                .first()
                .is_some_and(|first| first.kv.mod_revision != event.kv.mod_revision)
            {
                self.finish_revision(at, client).await?;
            }
            self.partial.push(event);
        }
        if response.fragment { Ok(()) } else { self.finish_revision(at, client).await }
    }

    async fn finish_revision(&mut self, at: i64, client: &Client) -> Result<(), Ended> {
        let events = std::mem::take(&mut self.partial);
        let Some(number) = events.first().map(|event| event.kv.mod_revision) else { return Ok(()) };
        let hash = events.iter().fold(Sha256::new_with_prefix(&self.secret), |hash, event| {
            hash.chain_update(event.encode_to_vec())
        });
        let digest = hex::encode(hash.finalize());
        if number == self.revision && *self.digest.get_or_insert_with(|| digest.clone()) == digest {
            return Ok(());
        }
        if number != self.revision + 1 {
            return Err(Ended::Gap(format!(
                "etcd's history differs from the recorded history at revision {}",
                self.revision
            )));
        }
        let mut revision =
            Revision { number, at, after: self.complete_until, events, ..Revision::default() };
        for lease in revision.events.iter().map(|event| event.kv.lease).filter(|lease| *lease != 0)
        {
            revision.leases.insert(lease, self.ttl(lease, client).await?);
        }
        self.open.extend(revision.encode_length_delimited_to_vec());
        (self.revision, self.digest) = (number, Some(digest));
        self.catch_up();
        Ok(())
    }

    async fn ttl(&mut self, lease: i64, client: &Client) -> Result<i64, Ended> {
        if let Some(ttl) = self.leases.get(&lease) {
            return Ok(*ttl);
        }
        if self.leases.len() >= MOST_LEASES {
            self.leases.clear();
        }
        let ttl = answer(client.lease(lease, false)).await?.granted_ttl;
        Ok(*self.leases.entry(lease).or_insert(if ttl > 0 { ttl } else { UNKNOWN_TTL }))
    }

    /// Closes the open segment, and returns its header and its revisions.
    pub(super) fn close(&mut self, cluster: &str) -> (Header, Vec<u8>) {
        let first = std::mem::replace(&mut self.first, self.revision + 1);
        let name = Name { first, last: self.revision, closed: now() };
        let mut header = Header::new(cluster, self.timeline.to_string(), name, self.complete_until);
        header.last_digest.clone_from(&self.digest);
        (header, std::mem::take(&mut self.open))
    }
}
