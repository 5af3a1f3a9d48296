//! Undoes a restore by rolling back to the data from before it.
//!
//! A restore saves a snapshot first, but a cluster with quorum keeps acknowledging writes until it is stopped. Those
//! writes exist only in the set-aside data directories, each on a majority of the members. The undo therefore reads all
//! these directories and restores the copy with the highest revision.

use super::history::{Attempt, Change, Operation};
use super::kept::{COPYING, Item, ItemKind, Kept, as_root};
use super::{Preparation, Prepared, Undo, refused};
use crate::salvage::write_snapshot;
use rrecover_base::error::Failure;
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_base::quote;
use rrecover_decisions::assess;
use rrecover_decisions::decision::Decision;
use rrecover_diagnosis::verdict::MemberVerdict;
use rrecover_formats::snapshot_file::inspect;
use rrecover_playbook::journal::{Record, State};
use rrecover_playbook::playbook;
use rrecover_ssh::{Command, Sink};
use rrecover_steps::snapshot_of_aside;
use serde_json::{Value, json};
use std::path::PathBuf;
use tempfile::NamedTempFile;

/// The file name of the snapshot that an undo downloads. The file is in the directory of the run being undone. A
/// resumed undo reuses the file, and can therefore detect that the snapshot is already restored.
const FETCHED: &str = "etcd-before.db";

/// A local copy of etcd's data from before the run that is being undone.
struct Candidate {
    file: SnapshotFile,
    /// A description of where the copy came from, for the operator.
    origin: String,
    /// The temporary file, if the copy was just fetched from a host.
    fetched: Option<NamedTempFile>,
}

/// The state of the search for the copy with the highest revision.
struct Search<'s> {
    main: &'s Attempt,
    with: &'s Preparation<'s>,
    best: Option<Candidate>,
    /// The number of data directories that were read together with their complete WAL.
    complete: usize,
    /// Copies that cannot be used, and why.
    problems: Vec<String>,
}

/// Prepares the rollback. In check mode, returns `None` if the only sources are old data directories, because these
/// cannot be read without modifying the hosts.
pub(super) async fn prepare(
    undo: &Undo<'_>,
    with: &Preparation<'_>,
) -> Result<Option<Prepared>, Failure> {
    let (operation, main) = (undo.operation, undo.operation.main());
    let Some(decision) = &main.decision else { return Ok(None) };
    let wanted = with.session.wanted("recover-control-plane", None)?;
    let hosts: Vec<String> = wanted.hosts.iter().map(|host| host.host.clone()).collect();
    let observed = with.session.observe(with.pool, &wanted);
    let (kept, status) = tokio::join!(Kept::on(&hosts, with.session, with.pool), observed);
    let kept = kept?;
    must_be_its_cluster(operation, decision, &kept, with)?;
    let asides = asides(operation, decision, &kept);
    // At least `enough` directories must be read to find every write that a quorum acknowledged.
    let quorum = decision.diagnosis.quorum;
    let enough = quorum.voters.saturating_sub(quorum.needed) + 1;
    let replaced = |one: &Attempt| one.succeeded() || kept.restored_by(&one.run.id);
    if !operation.attempts().any(replaced) && asides.len() < enough && kept.unseen.is_empty() {
        return Err(refused(format!("{} stopped before it replaced the data", operation.label()))
            .hint(
                "to start the members that the run stopped: `rrecover play recover-control-plane`",
            ));
    }
    let mut search = Search { main, with, best: None, complete: 0, problems: Vec::new() };
    search.snapshots(&kept).await;
    search.directories(&asides).await;
    let Some(best) = search.best else {
        if with.check && !asides.is_empty() {
            return Ok(None);
        }
        return Err(nothing_left(operation, search.problems, &kept));
    };
    let mut remarks = vec![
        format!(
            "undo {}: restores the data from before that run, at revision {}, from {}",
            operation.label(),
            best.file.revision,
            best.origin
        ),
        "everything written since that run is lost; a copy is kept, so this undo can be undone"
            .to_owned(),
    ];
    if quorum.present && search.complete < enough && !with.check {
        remarks.push(format!(
            "warning: writes from just before that run stopped etcd may be missing: {} of the \
             data directories that the run set aside could be read, but {enough} are needed to recover every write",
            search.complete
        ));
    }
    remarks.extend(search.problems.iter().map(|problem| format!("warning: {problem}")));
    remarks.extend(undo.overtaken(Change::Data));
    let seen = assess(&wanted, &status?).revision.unwrap_or(0).max(best.file.revision);
    let bump = wanted.bump_revision.saturating_add(unseen_revisions(undo, seen));
    let digest = json!(best.file.sha256);
    let (path, temporary) = best.keep(main, with.check)?;
    let variables = vec![
        ("etcd_snapshot", path),
        ("etcd_snapshot_sha256", digest),
        ("rr_bump_revision", json!(bump)),
    ];
    let playbook = playbook::load("restore-cluster-state", with.means.clone())?;
    Ok(Some(Prepared { playbook, variables, remarks, temporary }))
}

/// Fails unless the hosts belong to the cluster that the run changed. The inventory may have been edited since.
fn must_be_its_cluster(
    operation: &Operation,
    decision: &Decision,
    kept: &Kept,
    with: &Preparation<'_>,
) -> Result<(), Failure> {
    let label = operation.label();
    if let (Some(events), Some(restore)) = (with.session.for_events()?, &decision.etcd.restore)
        && events.paths(&restore.host)?.data_dir == restore.data_dir
    {
        return Err(refused(format!(
            "{label} restored the etcd for events, which cannot be undone"
        )));
    }
    if operation.attempts().any(|attempt| kept.knows(&attempt.run.id)) {
        return Ok(());
    }
    let mut failure =
        refused(format!("no etcd host has a record of {label}, so this may be another cluster"));
    failure.causes.extend(kept.unseen.values().cloned());
    let saved = local_snapshots(operation.main()).into_iter().find(|path| path.is_file());
    failure.hints.extend(saved.map(|path| {
        let path = quote(&format!("etcd_snapshot={}", path.display()));
        format!(
            "if the cluster has moved to new hosts: `rrecover play restore-cluster-state -e {path}`"
        )
    }));
    Err(failure)
}

/// Returns the first data directory that the operation set aside on each host. It holds the data from before the
/// operation. Skips the directories of other clusters and of corrupt members, regardless of their revision.
pub(super) fn asides<'k>(
    operation: &Operation,
    decision: &Decision,
    kept: &'k Kept,
) -> Vec<&'k Item> {
    // Ignores attempts after the one that installed the restored data, because they set aside only restored data.
    let mut runs = Vec::new();
    for attempt in operation.attempts() {
        runs.push(&attempt.run.id);
        if kept.restored_by(&attempt.run.id) {
            break;
        }
    }
    let members = decision.diagnosis.findings.iter().filter(|member| match member.verdict {
        MemberVerdict::ForeignCluster
        | MemberVerdict::Corrupt
        | MemberVerdict::StorageLost
        | MemberVerdict::NotAMember => false,
        // If the cluster had quorum, a stopped member's data is at best stale, and may belong to another cluster.
        MemberVerdict::EtcdDown => !decision.diagnosis.quorum.present,
        _ => true,
    });
    let first = |host: &String| {
        let own =
            kept.items.iter().filter(|item| item.kind == ItemKind::Aside && item.host == *host);
        own.filter(|item| runs.contains(&&item.run)).min_by_key(|item| &item.run)
    };
    members.filter_map(|member| first(member.host.as_ref()?)).collect()
}

/// Returns how far the highest revision in any journal exceeds `seen`. Clients may have seen the higher revision, even
/// though the hosts no longer report it because the members are down or their data is lost.
fn unseen_revisions(undo: &Undo<'_>, seen: i64) -> u64 {
    let operations = undo.history.after(undo.operation).chain([undo.operation]);
    let highest =
        operations.flat_map(Operation::attempts).filter_map(Attempt::highest_revision).max();
    u64::try_from(highest.unwrap_or(0).saturating_sub(seen)).unwrap_or(0)
}

/// Returns the local paths where the old data may be: an earlier undo's download, and the run's own snapshot.
fn local_snapshots(main: &Attempt) -> Vec<PathBuf> {
    let survivor = main.decision.as_ref().and_then(|decision| decision.etcd.survivor.as_ref());
    let saved = survivor.map(|host| format!("etcd-snapshot-{host}.db"));
    [FETCHED.to_owned()]
        .into_iter()
        .chain(saved)
        .map(|name| main.run.directory.join(name))
        .collect()
}

/// Returns when the run began to replace the data, after it had stopped etcd. Otherwise the time of its last step.
fn replaced_at(main: &Attempt) -> Option<jiff::Timestamp> {
    let (names, mut time, mut replaces) = (main.run.task_names(), None, false);
    let read = State::read_with(&main.run.directory, |line| {
        if let (Record::StepStarted { step }, false) = (&line.record, replaces) {
            time = line.at.parse().ok();
            replaces = matches!(names.module(step), Some("etcd_restore" | "embedded_etcd"));
        }
    });
    read.ok().and(time)
}

fn nothing_left(operation: &Operation, problems: Vec<String>, kept: &Kept) -> Failure {
    let message = format!("no copy of the data from before {} was found", operation.label());
    let mut failure = refused(message).hint(
        "to roll back to a backup: `rrecover play restore-cluster-state -e etcd_snapshot=FILE`",
    );
    failure.causes = problems;
    failure.causes.extend(kept.unseen.values().cloned());
    failure
}

impl Search<'_> {
    /// Looks for the snapshot that the run saved, first on this machine and then on the hosts.
    async fn snapshots(&mut self, kept: &Kept) {
        for path in local_snapshots(self.main).into_iter().filter(|path| path.exists()) {
            let origin = format!("`{}`", path.display());
            match inspect(&path) {
                Ok(file) => self.offer_snapshot(Candidate { file, origin, fetched: None }),
                Err(error) => self.problems.push(error.to_string()),
            }
        }
        let run = &self.main.run.id;
        let saved = |item: &&Item| item.run == *run && item.path.ends_with("/etcd-snapshot.db");
        for item in kept.items.iter().filter(saved) {
            if self.best.is_none()
                && let Some((Some(candidate), _)) =
                    self.fetch(item, format!("cat <{}", quote(&item.path))).await
            {
                self.offer_snapshot(candidate);
            }
        }
    }

    /// Adds a snapshot as a candidate, unless it was taken after the restore. A resumed run can save such a snapshot.
    fn offer_snapshot(&mut self, candidate: Candidate) {
        if self.main.restored_revision().is_none_or(|restored| candidate.file.revision < restored) {
            self.offer(candidate);
        }
    }

    /// Reads the data directories in turn. A host sends a snapshot only if it is newer than the best candidate so far.
    async fn directories(&mut self, asides: &[&Item]) {
        let session = self.with.session;
        for item in asides {
            let verb = if self.with.check { "would read" } else { "reading" };
            self.with
                .notice(format!("{verb} `{}` on {} for the latest writes", item.path, item.host));
            let Some(paths) = session.paths(&item.host).ok().filter(|_| !self.with.check) else {
                continue;
            };
            if self.main.decision.as_ref().is_some_and(|it| it.etcd.embedded.is_some()) {
                self.read_here(item).await;
                continue;
            }
            let known = self.best.as_ref().map_or(-1, |best| best.file.revision);
            let (run, pool, host) = (&session.run_id, self.with.pool, &item.host);
            let read = |script| as_root(pool, host, Command::new(script).deadline(COPYING));
            let script = match super::kept::layout(pool, host, &paths).await {
                Ok(layout) => {
                    snapshot_of_aside((&layout, &paths), host, &item.path, run, known, read).await
                }
                Err(reason) => Err(reason),
            };
            let note = |reason| {
                self.problems.push(format!("cannot read `{}` on {host}: {reason}", item.path));
            };
            let Ok(script) = script.map_err(note) else { continue };
            let Some((candidate, said)) = self.fetch(item, script).await else { continue };
            self.complete += usize::from(said.lines().any(|line| line == "complete"));
            if let Some(candidate) = candidate {
                self.offer(candidate);
            }
        }
    }

    /// Reads a data directory on this machine, because a server with embedded etcd has no etcd binary.
    async fn read_here(&mut self, item: &Item) {
        let (pool, origin) = (self.with.pool, format!("`{}` on {}", item.path, item.host));
        let read = async {
            let local = NamedTempFile::new_in(&self.main.run.directory);
            let local = local.map_err(|error| error.to_string())?;
            let connection = pool.connect(&item.host).await.map_err(|error| error.to_string())?;
            let file = local.reopen().map_err(|error| error.to_string())?;
            write_snapshot(
                connection,
                pool.run_as(&item.host),
                &*self.with.session.console,
                &format!("{}/member", item.path),
                file,
            )
            .await?;
            let file = inspect(local.path()).map_err(|error| error.to_string())?;
            Ok::<_, String>(Candidate { file, origin: origin.clone(), fetched: Some(local) })
        };
        match read.await {
            Ok(candidate) => {
                self.complete += 1;
                self.offer(candidate);
            }
            Err(reason) => self.problems.push(format!("cannot read {origin}: {reason}")),
        }
    }

    fn offer(&mut self, candidate: Candidate) {
        if self.best.as_ref().is_none_or(|best| candidate.file.revision > best.file.revision) {
            self.best = Some(candidate);
        }
    }

    /// Runs a script that may print a snapshot of `item`. Returns the snapshot, if any, and the script's standard
    /// error. On failure, records the problem and returns `None`.
    async fn fetch(&mut self, item: &Item, script: String) -> Option<(Option<Candidate>, String)> {
        let origin = format!("`{}` on {}", item.path, item.host);
        let fetched = async {
            let local = NamedTempFile::new_in(&self.main.run.directory);
            let local = local.map_err(|error| error.to_string())?;
            let sink = Sink::File(local.path().to_owned());
            let command = Command::new(script).stdout(sink).deadline(COPYING);
            let said = as_root(self.with.pool, &item.host, command).await?.stderr_text();
            if local.path().metadata().is_ok_and(|metadata| metadata.len() == 0) {
                return Ok((None, said));
            }
            let file = inspect(local.path()).map_err(|error| error.to_string())?;
            let origin = origin.clone();
            Ok::<_, String>((Some(Candidate { file, origin, fetched: Some(local) }), said))
        };
        let fetched = fetched.await;
        fetched.map_err(|reason| self.problems.push(format!("cannot read {origin}: {reason}"))).ok()
    }
}

impl Candidate {
    /// Saves a downloaded snapshot and returns its path. Check mode saves nothing and also returns the temporary file.
    fn keep(self, main: &Attempt, check: bool) -> Result<(Value, Option<NamedTempFile>), Failure> {
        let path = main.run.directory.join(FETCHED);
        // The question tells the data's age by the file's time. If that cannot be set, it says "or earlier" of a later time.
        let _ = self
            .fetched
            .as_ref()
            .zip(replaced_at(main).and_then(|time| time.try_into().ok()))
            .map(|(file, time)| file.as_file().set_modified(time));
        match self.fetched {
            Some(fetched) if !check => match fetched.persist(&path) {
                Ok(_) => Ok((json!(path.display().to_string()), None)),
                Err(error) => {
                    Err(refused(format!("cannot write `{}`", path.display())).cause(error))
                }
            },
            fetched => Ok((json!(self.file.path), fetched)),
        }
    }
}
