//! Runs `backup follow` (the *follower*), which concurrently records etcd's changes, stores them, and takes backups.

use super::merged::PERIOD;
use super::reader::Reader;
use super::recorder::{ANSWER, Ended, Recorder, answer, head, now};
use super::segment::Name;
use super::timeline::{Timeline, taken};
use crate::{Console, Manifest, Recipients, Store, Trusted, merge};
use futures_util::future::select_ok;
use rrecover_base::error::{Failure, Kind};
use rrecover_etcd_api::Client;
use rrecover_formats::exposition::Exposition;
use rrecover_probe::{EtcdAccess, ProbeHost};
use rrecover_ssh::Pool;
use russh::keys::PrivateKey;
use std::cell::Cell;
use std::convert::Infallible;
use std::fs::File;
use std::io::{Read as _, Seek as _, Write as _};
use std::time::Duration;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep, timeout};

/// A segment is closed after this time, or at this size in bytes.
const SEGMENT_TIME: Duration = Duration::from_secs(4);
const SEGMENT_BYTES: usize = 2 << 20;
/// How many segments may wait for the store, encrypted, in temporary files: an hour of them, or 2 GiB.
const SPOOLED: usize = 900;
/// Between two checks of the member, and two attempts of anything.
const TICK: Duration = Duration::from_secs(1);
/// How long connecting to a member may take, and writing a segment.
const CONNECT: Duration = Duration::from_secs(30);
const WRITE: Duration = Duration::from_secs(60);
/// While this follower writes so many segments, another one writes at least one.
const COMPARED: usize = 3;
/// The pause after a backup that has failed.
const RETRY: Duration = Duration::from_secs(15);

/// How far a follower is. Times are milliseconds since 1970.
#[derive(Debug, Default, Clone, Copy)]
pub struct Following {
    timeline: Option<Timeline>,
    connected: bool,
    /// The last revision in the store, and the time up to which the store has every write.
    stored: (i64, i64),
    /// When the newest backup of the timeline was begun.
    base: Option<i64>,
    /// The bytes that were recorded since.
    bytes: u64,
    gaps: u64,
}

impl Following {
    /// Whether there is a backup to replay the changes on. Without one they are of no use.
    pub fn has_backup(&self) -> bool {
        self.base.is_some()
    }

    /// In Prometheus' text format.
    pub fn metrics(&self, cluster: &str) -> String {
        let mut metrics = Exposition::new(Some(cluster));
        let (revision, until) = self.stored;
        let until = if self.has_backup() { until } else { 0 };
        metrics.set(
            ("follow_connected", "Whether an etcd member is being watched."),
            &[],
            u8::from(self.connected),
        );
        metrics.set(("follow_stored_revision", "The last revision in the store."), &[], revision);
        metrics.set(
            (
                "follow_restorable_timestamp_seconds",
                "Every write before this time can be restored.",
            ),
            &[],
            until / 1000,
        );
        metrics.set(
            ("follow_gaps", "Gaps in the history since the follower started."),
            &[],
            self.gaps,
        );
        metrics.to_string()
    }
}

/// A segment that waits for the store.
struct Spooled {
    timeline: Timeline,
    name: Name,
    complete_until: i64,
    file: File,
}

/// What a follower works with.
pub struct Follower<'a> {
    pub store: &'a Store,
    pub recipients: &'a Recipients,
    pub key: &'a PrivateKey,
    pub pool: &'a Pool,
    /// The etcd hosts.
    pub hosts: Vec<ProbeHost>,
    pub console: &'a dyn Console,
    /// A backup is due at this age of the last one, or after so many bytes of changes.
    pub backup_after: (Duration, u64),
    pub state: Cell<Following>,
}

impl Follower<'_> {
    /// Follows until `stop` ends; what has been recorded by then is stored. `back_up` takes a backup.
    ///
    /// # Errors
    /// If the store cannot be read at the start, or segments cannot be kept in temporary files. Anything else is retried.
    pub async fn run(
        &self,
        back_up: impl AsyncFnMut() -> Result<Manifest, Failure>,
        stop: impl Future<Output = ()>,
    ) -> Result<(), Failure> {
        let mut recorder = self.resume().await?;
        let (spool, spooled) = channel(SPOOLED);
        let mut storing = std::pin::pin!(self.store_segments(spooled));
        tokio::select! {
            failed = self.record(&mut recorder, &spool) => return failed.map(|never| match never {}),
            never = self.take_backups(back_up) => match never {},
            never = self.merge_segments() => match never {},
            () = &mut storing => return Ok(()),
            () = stop => {}
        }
        let closing = async move { self.close(recorder.as_mut(), &spool).await };
        let late = |_| {
            Failure::new(Kind::Unreachable, "the last changes could not be stored").hint("the next `rrecover backup follow` records these changes again, unless etcd has compacted them")
        };
        timeout(ANSWER * 3, async { tokio::join!(closing, storing).0 }).await.map_err(late)?
    }

    fn update(&self, change: impl FnOnce(&mut Following)) {
        let mut state = self.state.get();
        change(&mut state);
        self.state.set(state);
    }

    fn secret(&self) -> Vec<u8> {
        self.key.to_bytes().map_or_default(|bytes| bytes.to_vec())
    }

    /// Where the newest timeline of the store ends.
    async fn resume(&self) -> Result<Option<Recorder>, Failure> {
        let Some(timeline) = Timeline::all(self.store).await?.pop() else { return Ok(None) };
        let Some(last) = timeline.end(self.store).await? else { return Ok(None) };
        match Reader::new(timeline, self.store, &Trusted::of(self.key)).segment(last).await {
            Ok(segment) => {
                let header = segment.header;
                self.update(|state| state.stored = (last.last, header.complete_until));
                Ok(Some(Recorder::after(
                    timeline,
                    last.last,
                    header.complete_until,
                    header.last_digest,
                    &self.secret(),
                )))
            }
            Err(failure) if failure.kind == Kind::Refused => {
                let is_other_key = failure.message.contains("not a trusted key");
                let why = if is_other_key {
                    "the last changes were signed with another key"
                } else {
                    &failure.message
                };
                self.console.talk(&format!("{why}; starting a new timeline"));
                Ok(None)
            }
            Err(failure) => Err(failure),
        }
    }

    /// The first member that answers through its quorum.
    async fn connect(&self) -> Result<(&str, Client), String> {
        let connect = async |host: &ProbeHost| {
            let name = &host.name;
            let connection = self.pool.reconnect(name).await.map_err(|error| error.to_string())?;
            let access =
                EtcdAccess::open(connection, self.pool.run_as(name), name, &host.paths, CONNECT)
                    .await;
            let client = async { access?.client(&host.client_url).await };
            client.await.map_err(|error| format!("{name}: {error}"))
        };
        let attempts = self.hosts.iter().map(|host| {
            Box::pin(async move { Ok::<_, String>((&*host.name, connect(host).await?)) })
        });
        let first = timeout(CONNECT, select_ok(attempts)).await;
        first
            .map_err(|_| format!("no member answered within {} s", CONNECT.as_secs()))?
            .map(|(member, _)| member)
    }

    async fn record(
        &self,
        recorder: &mut Option<Recorder>,
        spool: &Sender<Spooled>,
    ) -> Result<Infallible, Failure> {
        let mut said = String::new();
        loop {
            let text = match self.connect().await {
                Err(reason) => format!("cannot watch etcd: {reason}"),
                Ok((host, client)) => {
                    let ended = self.watch((host, &client), recorder, spool).await?;
                    self.update(|state| state.connected = false);
                    self.close(recorder.as_mut(), spool).await?;
                    match ended {
                        Ended::Interrupted(reason) => {
                            format!("the watch on {host} has ended: {reason}")
                        }
                        Ended::Gap(reason) => {
                            let last = recorder.take().map_or(0, |recorder| recorder.revision);
                            self.update(|state| {
                                (state.gaps, state.timeline, state.base) =
                                    (state.gaps + 1, None, None);
                            });
                            format!(
                                "gap: {reason}; no change between revision {last} and the next backup can be restored"
                            )
                        }
                    }
                }
            };
            if text != said {
                self.console.talk(&text);
            }
            said = text;
            sleep(TICK / 4).await;
        }
    }

    /// Records what one member sends, for as long as it does.
    async fn watch(
        &self,
        (host, client): (&str, &Client),
        recorder: &mut Option<Recorder>,
        spool: &Sender<Spooled>,
    ) -> Result<Ended, Failure> {
        let started = async {
            let (asked, (cluster_id, revision)) = (now(), head(client).await?);
            let timeline = Timeline { id: ulid::Ulid::generate(), cluster_id };
            let recorder = recorder.get_or_insert_with(|| {
                Recorder::after(timeline, revision, asked, None, &self.secret())
            });
            recorder.check(client).await?;
            Ok((answer(client.watch(recorder.rewind())).await?, recorder))
        };
        let (mut responses, recorder) = match started.await {
            Ok(started) => started,
            Err(ended) => return Ok(ended),
        };
        self.console.talk(&format!("watching {host} from revision {}", recorder.revision));
        self.update(|state| (state.connected, state.timeline) = (true, Some(recorder.timeline)));
        let (mut ticks, mut opened) = (interval(TICK), Instant::now());
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let step = tokio::select! {
                response = responses.message() => match response {
                    Ok(Some(response)) => recorder.take(response, client).await,
                    Ok(None) => Err(Ended::Interrupted("the etcd member closed the watch".to_owned())),
                    Err(error) => Err(Ended::Interrupted(error.message().to_owned())),
                },
                _ = ticks.tick() => recorder.check(client).await,
            };
            if let Err(ended) = step {
                return Ok(ended);
            }
            if opened.elapsed() >= SEGMENT_TIME || recorder.open.len() >= SEGMENT_BYTES {
                self.spool(recorder, spool).await?;
                opened = Instant::now();
            }
        }
    }

    /// Closes the open segment, unless it is empty.
    async fn close(
        &self,
        recorder: Option<&mut Recorder>,
        spool: &Sender<Spooled>,
    ) -> Result<(), Failure> {
        match recorder.filter(|recorder| !recorder.open.is_empty()) {
            Some(recorder) => self.spool(recorder, spool).await,
            None => Ok(()),
        }
    }

    /// Closes the open segment. An empty one records that nothing has changed.
    async fn spool(&self, recorder: &mut Recorder, spool: &Sender<Spooled>) -> Result<(), Failure> {
        let unkept = |reason: String| {
            Failure::new(Kind::Usage, format!("cannot keep changes in a temporary file: {reason}"))
                .hint("set TMPDIR to a directory with free space")
        };
        // Before the segment is taken: the wait may be long, and be cut short.
        let place = spool.reserve().await.map_err(|error| unkept(error.to_string()))?;
        let (header, revisions) = recorder.close(self.store.cluster());
        let (name, complete_until) = (header.name, header.complete_until);
        let object = header.seal(&revisions, self.recipients, self.key).await?;
        let file = tempfile::tempfile().and_then(|mut file| file.write_all(&object).map(|()| file));
        let file = file.map_err(|error| unkept(error.to_string()))?;
        self.update(|state| state.bytes += revisions.len() as u64);
        place.send(Spooled { timeline: recorder.timeline, name, complete_until, file });
        Ok(())
    }

    /// Stores segments in their order, so that the store never has a hole.
    async fn store_segments(&self, mut spooled: Receiver<Spooled>) {
        let mut own = Vec::new();
        while let Some(Spooled { timeline, name, complete_until, mut file }) = spooled.recv().await
        {
            let mut write = async || {
                let mut object = Vec::new();
                file.rewind()
                    .and_then(|()| file.read_to_end(&mut object))
                    .map_err(|error| error.to_string())?;
                let written = timeout(WRITE, timeline.write(self.store, name, object)).await;
                written
                    .map_err(|_| "the store does not answer".to_owned())?
                    .map_err(|error| error.to_string())
            };
            if let Err(reason) = write().await {
                self.console.talk(&format!("changes are buffered on this machine: {reason}"));
                while write().await.is_err() {
                    sleep(TICK).await;
                }
                self.console.talk("the store accepts changes again");
            }
            self.update(|state| state.stored = (name.last, complete_until));
            if own.len() < COMPARED {
                own.push(name);
                self.warn_of_other_follower(timeline, &own).await;
            }
        }
    }

    /// Looks for segments that this follower has not written, once it has written enough of its `own`.
    async fn warn_of_other_follower(&self, timeline: Timeline, own: &[Name]) {
        let listed = async {
            tokio::try_join!(timeline.single_segments(self.store), Timeline::by_end(self.store))
        };
        if own.len() == COMPARED
            && let Ok(Ok((all, ends))) = timeout(ANSWER, listed).await
            && (all.iter().chain(ends.iter().map(|(_, end)| end)))
                .any(|name| name.closed > own[0].closed && !own.contains(name))
        {
            self.console.talk("warning: another follower is recording this cluster; one is enough");
        }
    }

    /// Merges the older segments of all timelines, now and after each period.
    async fn merge_segments(&self) -> Infallible {
        loop {
            if let Err(error) = merge(self.store).await {
                self.console.talk(&format!("warning: older segments were not merged, but `backup prune` merges them too: {error}"));
            }
            sleep(Duration::from_millis(PERIOD.unsigned_abs())).await;
        }
    }

    async fn take_backups(
        &self,
        mut back_up: impl AsyncFnMut() -> Result<Manifest, Failure>,
    ) -> Infallible {
        let (age, size) = self.backup_after;
        let is_old =
            |at: i64| u128::try_from(now() - at).is_ok_and(|since| since >= age.as_millis());
        loop {
            sleep(TICK / 4).await;
            let Following { timeline: Some(timeline), connected: true, base, bytes, .. } =
                self.state.get()
            else {
                continue;
            };
            if base.is_some_and(|at| !is_old(at)) && bytes < size {
                continue;
            }
            let taking = async {
                // An earlier follower or a timer may have taken one.
                let found =
                    timeline.bases(self.store, &Trusted::of(self.key), (i64::MAX, 1)).await?;
                let found = found.first().and_then(|backup| taken(&backup.manifest.id));
                if found > base && found.is_some_and(|at| !is_old(at)) {
                    return Ok::<_, Failure>(found);
                }
                self.console.talk(
                    "taking a backup; later changes can be restored once the backup is complete",
                );
                let manifest = back_up().await?;
                let other = || {
                    Failure::new(
                        Kind::Unverified,
                        format!(
                            "backup {} has no snapshot of the watched etcd cluster",
                            manifest.id
                        ),
                    )
                };
                timeline.may_have(&manifest).then(|| taken(&manifest.id)).ok_or_else(other)
            };
            match taking.await {
                Ok(base) if self.state.get().timeline == Some(timeline) => {
                    self.update(|state| (state.base, state.bytes) = (base, state.bytes - bytes));
                }
                Ok(_) => {}
                Err(failure) => {
                    self.console.talk(&format!(
                        "no backup was taken; trying again in {RETRY:?}: {}",
                        [&[failure.message][..], &failure.causes].concat().join("; ")
                    ));
                    sleep(RETRY).await;
                }
            }
        }
    }
}
