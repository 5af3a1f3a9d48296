//! Fetches a backup as of any recorded point in time: a real etcd replays the changes on the preceding backup.

use super::point::{Point, Target, first_backup_is_due, utc};
use super::reader::Reader;
use super::remote::EtcdHosts;
use super::scratch::{Scratch, has_etcd};
use super::segment::Revision;
use super::timeline::Object;
use crate::download::{download, rewrite};
use crate::{Backup, Console, Content, Identities, Part, Store, Trusted, inspect};
use futures_util::StreamExt as _;
use rrecover_base::error::{Failure, Kind};
use rrecover_base::units::exact_time;
use rrecover_etcd_api::{Client, RangeRequest, RequestOp};
use rrecover_state::version::Version;
use std::cmp::Reverse;
use std::collections::{BTreeSet, HashSet};
use std::path::Path;
use std::pin::pin;
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use tokio::time::{Instant, timeout};

/// How long etcd may take for one request.
const REQUEST: Duration = Duration::from_secs(300);
/// After so many revisions the older ones are compacted, so that the database stays as large as the cluster's was.
const HISTORY: i64 = 5000;
/// The least time to live, in seconds, that `prepare.sh` lets a lease have.
const LEAST_TTL: i64 = 7;

/// A request for the cluster as it was at some point.
#[derive(Clone, Copy)]
pub struct Replay<'a> {
    pub store: &'a Store,
    pub trusted: &'a Trusted,
    pub identities: &'a Identities,
    pub console: &'a dyn Console,
    /// Where etcd runs if it cannot run on this machine.
    pub hosts: &'a dyn EtcdHosts,
    pub at: Point,
    /// The backup to start from; by default the newest one before the point that has the most of `contents`.
    pub base: Option<&'a str>,
    /// What is fetched; empty is everything.
    pub contents: &'a [Content],
}

impl Replay<'_> {
    /// Writes it into the new directory `into`, as `backup fetch` does, and returns a line for each file. After a failure
    /// the directory is gone.
    pub async fn fetch(&self, into: &Path) -> Result<String, Failure> {
        let target =
            self.at.locate(self.store, (self.trusted, self.identities), self.console).await?;
        let all = target
            .timeline
            .bases(self.store, self.trusted, (target.end.closed, usize::MAX))
            .await?;
        if all.is_empty() {
            first_backup_is_due(target.end)?;
        }
        let is_before = |backup: &&Backup<'_>| {
            let manifest = &backup.manifest;
            manifest.etcd.as_ref().is_some_and(|etcd| etcd.revision <= target.revision)
                && self.base.is_none_or(|id| id == manifest.id)
        };
        let mut bases: Vec<Backup<'_>> = all.iter().filter(is_before).cloned().collect();
        for backup in &mut bases {
            backup
                .manifest
                .parts
                .retain(|part| self.contents.is_empty() || self.contents.contains(&part.content));
        }
        let has_files =
            |it: &&Backup<'_>| it.manifest.parts.iter().any(|part| part.content == Content::Files);
        let newest_files = bases.iter().find(has_files).map(|backup| backup.manifest.id.clone());
        let contents =
            |it: &Backup<'_>| it.manifest.parts.iter().map(|part| part.content).collect();
        bases.sort_by_key(|backup| Reverse(BTreeSet::len(&contents(backup))));
        if let Some(id) = bases.first().map(|backup| &backup.manifest.id)
            && let Some(newer) = newest_files.filter(|newer| newer > id)
        {
            self.console.talk(&format!(
                    "warning: certificates and keys come from backup {id}; backup {newer} is newer, but has fewer \
                     parts. To use the newer backup, give its ID"
                ));
        }
        for backup in &bases {
            let said = download(backup, self.identities, into, self.console).await?;
            let replayed = self.replay(backup, target, into).await;
            if let Ok(Some(reached)) = replayed {
                return Ok(format!("{said}\n{reached}"));
            }
            std::fs::remove_dir_all(into).map_err(|error| failed(&error.to_string()))?;
            replayed?;
        }
        let which = self.base.map_or("no backup is".to_owned(), |id| format!("backup {id} is not"));
        Err(Failure::new(Kind::Refused, format!("{which} a usable base for revision {}: a base must be older, and all changes since the base must be recorded", target.revision))
            .hint("nothing was changed; `rrecover backup list` shows which moments can be restored")
            .hint("changes can be restored only after a backup that was taken while `rrecover backup follow` ran; that command takes backups automatically"))
    }

    /// Brings a fetched backup to the target, and says so; `None` if its snapshot turns out to be later.
    async fn replay(
        &self,
        backup: &Backup<'_>,
        target: Target,
        into: &Path,
    ) -> Result<Option<String>, Failure> {
        let mut manifest = backup.manifest.clone();
        let part = manifest.parts.iter_mut().find(|part| part.content == Content::EtcdSnapshot);
        let (Some(part), Some(etcd)) = (part, &mut manifest.etcd) else { return Ok(None) };
        let io = |error: std::io::Error| failed(&error.to_string());
        let snapshot = std::path::absolute(into.join(part.opened())).map_err(io)?;
        // The file shows the revision of its last key, which is lower in an empty etcd, or after a compacted deletion.
        let from =
            inspect(&snapshot).await.map_err(|reason| failed(&reason))?.revision.max(etcd.revision);
        if from >= target.revision {
            return Ok(
                (from == target.revision).then(|| format!("the snapshot is at revision {from}"))
            );
        }
        let mut objects = target.timeline.newest(self.store, |name| name.last > from).await?;
        objects.retain(|object| object.name.first <= target.revision.min(object.name.last));
        must_be_complete(target, from, &objects)?;
        let directory = snapshot.with_file_name(".replay");
        std::fs::create_dir(&directory).map_err(io)?;
        let scratch =
            Box::pin(self.start_etcd(&directory, &snapshot, &etcd.version, &backup.manifest.parts))
                .await?;
        self.console.talk(&format!("replaying {} revisions", target.revision - from));
        let replayed = async {
            let at = self.apply(&scratch.client, target, objects).await?;
            save(&scratch.client, &snapshot).await.map(|()| at)
        };
        let replayed = replayed.await;
        scratch.stop().await;
        std::fs::remove_dir_all(&directory).map_err(io)?;
        let (at, saved) = (replayed?, inspect(&snapshot).await.map_err(|reason| failed(&reason))?);
        if saved.revision != target.revision {
            return Err(failed(&format!(
                "the replayed snapshot is at revision {}, not {}",
                saved.revision, target.revision
            )));
        }
        (part.bytes, part.sha256, etcd.revision) = (saved.bytes, saved.sha256, saved.revision);
        manifest.taken_at = utc(at);
        rewrite(&manifest, into)?;
        Ok(Some(format!(
            "the snapshot is at revision {}, which was written at {}",
            saved.revision,
            exact_time(at)
        )))
    }

    /// Starts etcd on the snapshot: on this machine, from `PATH` or else from a backup, or else on a host.
    async fn start_etcd(
        &self,
        directory: &Path,
        snapshot: &Path,
        version: &str,
        fetched: &[Part],
    ) -> Result<Scratch, Failure> {
        let mut reasons = Vec::new();
        for from_backup in [false, true] {
            if from_backup && let Err(failure) = self.fetch_etcd(directory, version, fetched).await
            {
                reasons.push(failure.message);
            }
            if has_etcd(directory, Version::parse(version)).await {
                match Scratch::start(directory, snapshot).await {
                    Ok(scratch) => return Ok(scratch),
                    Err(reason) => reasons.push(format!("this machine: {reason}")),
                }
            }
        }
        let hosts = self.hosts.reached().await.map_err(|failure| reasons.push(failure.message));
        for host in hosts.unwrap_or_default() {
            let name = host.0.connection.host();
            self.console.talk(&format!(
                "etcd {version} does not run on this machine, so a temporary one starts on {name}"
            ));
            match Scratch::start_on(&host, directory, snapshot, version).await {
                Ok(scratch) => return Ok(scratch),
                Err(reason) => reasons.push(format!("{name}: {reason}")),
            }
        }
        reasons.dedup();
        let failure = failed(&format!("no etcd {version} runs on this machine or on a host"));
        Err(Failure { causes: reasons, ..failure }.hint(
        "give an inventory with a reachable host, or install `etcd` and `etcdutl` of that version here; backups with the tag `programs` have them",
    ))
    }

    /// Writes the revisions that etcd lacks, and returns when the last one was recorded.
    async fn apply(
        &self,
        client: &Client,
        target: Target,
        objects: Vec<Object>,
    ) -> Result<i64, Failure> {
        let reader = Reader::new(target.timeline, self.store, self.trusted);
        let mut segments = pin!(reader.forwards(objects));
        let mut etcd = Etcd::new(client).await?;
        let mut at = 0;
        loop {
            let segment = tokio::select! {
                segment = segments.next() => segment,
                () = tokio::time::sleep(Duration::from_secs(1)) => {
                    etcd.keep_leases().await?;
                    continue;
                }
            };
            let Some(segment @ (name, _)) = &segment.transpose()? else { return Ok(at) };
            if name.last <= etcd.revision || name.first > target.revision {
                continue;
            }
            must_follow(target, etcd.revision, (*name).into())?;
            for revision in reader.verify(segment)?.revisions(self.identities).await? {
                if revision.number > etcd.revision && revision.number <= target.revision {
                    self.warn_of_deletion(&revision, target);
                    at = revision.at;
                    etcd.write(revision).await?;
                }
            }
        }
    }

    /// `backup log` shows the revision of a deletion, but the deleted keys are only in the one before.
    fn warn_of_deletion(&self, revision: &Revision, target: Target) {
        let deleted = revision.events.iter().filter(|event| event.deleted).count();
        if matches!(self.at, Point::Revision(_))
            && revision.number == target.revision
            && deleted > 1
        {
            let (number, before) = (revision.number, revision.number - 1);
            self.console.talk(&format!("warning: revision {number} deletes {deleted} keys; the state before is `--at {before}`"));
        }
    }
}

/// Refuses an object that starts later than just after the revision `reached`.
fn must_follow(target: Target, reached: i64, next: Object) -> Result<(), Failure> {
    let (first, last) = (reached + 1, next.name.first - 1);
    if last < first {
        return Ok(());
    }
    Err(target.timeline.refused(
        next,
        &format!("follows a missing segment, which has revisions {first} to {last}"),
    ))
}

/// Refuses segments that leave out a revision between `from` and the target.
fn must_be_complete(target: Target, from: i64, objects: &[Object]) -> Result<(), Failure> {
    let mut reached = from;
    for object in objects {
        must_follow(target, reached, *object)?;
        reached = reached.max(object.name.last);
    }
    if reached >= target.revision {
        return Ok(());
    }
    let message = format!(
        "the segment with revision {} is missing in `changes/{}`",
        reached + 1,
        target.timeline
    );
    Err(Failure::new(Kind::Refused, message).hint(format!(
        "nothing was changed; revision {reached} is the last one before the missing segment"
    )))
}

fn failed(reason: &str) -> Failure {
    Failure::new(Kind::Refused, format!("the changes cannot be replayed: {reason}"))
        .hint("nothing was changed")
}

async fn ask<T>(call: impl Future<Output = Result<T, tonic::Status>>) -> Result<T, Failure> {
    let answer = timeout(REQUEST, call).await.map_err(|_| failed("etcd does not answer"))?;
    answer.map_err(|error| failed(error.message()))
}

/// Replaces the file with a snapshot of this etcd.
async fn save(client: &Client, path: &Path) -> Result<(), Failure> {
    let io = |error: std::io::Error| failed(&format!("cannot write `{}`: {error}", path.display()));
    let mut file = tokio::fs::File::create(path).await.map_err(io)?;
    let mut pieces = ask(client.snapshot()).await?;
    while let Some(piece) = ask(pieces.message()).await? {
        file.write_all(&piece.blob).await.map_err(io)?;
    }
    file.flush().await.map_err(io)
}

/// The etcd that revisions are written to. A lease that expired there would delete keys in a revision of its own, so
/// each is renewed for as long as it has keys.
struct Etcd<'a> {
    client: &'a Client,
    revision: i64,
    leases: HashSet<i64>,
    /// When each lease is looked at next.
    due: BTreeSet<(Instant, i64)>,
}

impl<'a> Etcd<'a> {
    async fn new(client: &'a Client) -> Result<Self, Failure> {
        // An etcd that was full when it was saved accepts no writes.
        ask(client.disarm()).await?;
        let revision =
            ask(client.range(RangeRequest::key("rrecover-probe"))).await?.header.revision;
        let leases: HashSet<i64> = ask(client.leases()).await?.into_iter().collect();
        let due = leases.iter().map(|lease| (Instant::now(), *lease)).collect();
        Ok(Self { client, revision, leases, due })
    }

    fn look_again(&mut self, lease: i64, ttl: i64) {
        let pause = Duration::from_secs(ttl.clamp(LEAST_TTL, 86_400).unsigned_abs()) / 3;
        self.due.insert((Instant::now() + pause, lease));
    }

    async fn keep_leases(&mut self) -> Result<(), Failure> {
        let now = Instant::now();
        while let Some((at, id)) = self.due.first().copied().filter(|(at, _)| *at <= now) {
            self.due.remove(&(at, id));
            let lease = ask(self.client.lease(id, true)).await?;
            if lease.keys.is_empty() {
                self.leases.remove(&id);
                // It may have expired already, which is as good.
                let _ = ask(self.client.revoke_lease(id)).await;
            } else {
                ask(self.client.renew_lease(id)).await?;
                self.look_again(id, lease.granted_ttl);
            }
        }
        Ok(())
    }

    /// Writes the next revision as one transaction, so that its keys get the revisions that they had.
    async fn write(&mut self, revision: Revision) -> Result<(), Failure> {
        self.keep_leases().await?;
        for (lease, ttl) in revision.leases {
            if self.leases.insert(lease) {
                ask(self.client.grant_lease_as(lease, ttl)).await?;
                self.look_again(lease, ttl);
            }
        }
        self.revision =
            ask(self.client.write(revision.events.into_iter().map(RequestOp::causing).collect()))
                .await?;
        if self.revision != revision.number {
            return Err(failed(&format!(
                "the change recorded at revision {} was replayed at revision {}",
                revision.number, self.revision
            )));
        }
        if self.revision % HISTORY == 0 {
            // The snapshot may have been compacted further.
            let _ = ask(self.client.compact(self.revision - HISTORY)).await;
        }
        Ok(())
    }
}
