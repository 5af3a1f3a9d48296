//! Unpacks the input of a recovery before it runs: a backup from the store (`-e backup=ID`, `-e backup=latest`, or
//! `--at`), or a snapshot that is zipped or on a host.

use super::remote_snapshot::RemoteSnapshot;
use super::source::StoredArgs;
use crate::cli::opening::Opening;
use crate::cli::options::{Selection, TargetOptions};
use crate::cli::screen::Screen;
use rrecover_backup::{Remover, RepairSource, Temporary, opened};
use rrecover_base::error::{Failure, Kind};
use rrecover_formats::snapshot_file::zipped::Archive;
use rrecover_recovery::Operator as _;
use rrecover_recovery::catalog::plain_name;
use rrecover_recovery::journal::{RESUMES, directory};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The playbooks that read a whole backup, and those that read its snapshot.
const OF_BACKUP: [&str; 3] = ["bootstrap-from-backup", "restore-etcd-v2", "restore-files"];
const OF_SNAPSHOT: [&str; 3] =
    ["recover-control-plane", "recover-single-node", "restore-cluster-state"];
/// The playbooks that repair hosts or sign certificates. With only `--identity`, they may take files and CA keys from
/// the newest backup.
const REPAIRING: [&str; 7] = [
    "add-control-plane",
    "grow-etcd",
    "recover-certificates",
    "recover-control-plane",
    "recover-single-node",
    "replace-control-plane",
    "replace-etcd",
];

/// A backup that was decrypted or unzipped for a run, and is deleted after it.
#[expect(dead_code, reason = "the directory and the lock are only held")]
pub(in crate::cli) enum Fetched {
    /// The run has none.
    Nothing,
    /// For a run that changes nothing.
    Temporary(Temporary),
    /// Only the hosts' files, for repairs.
    Files(Arc<RepairSource>),
    /// In the state directory, where a resumed run finds it. The file holds the directory's lock. The remover is for a run
    /// that is killed before it has begun.
    Resumable(Option<PathBuf>, File, Option<Arc<Remover>>),
}

impl StoredArgs {
    /// Fetches the backup that the command line names, and adds the variables that lead the playbook to its files.
    /// Only a run that `changes` hosts can be resumed.
    pub(in crate::cli) async fn fetch_for(
        &self,
        (selection, changes): (&Selection, bool),
        opening: &Opening,
        target: &mut TargetOptions,
        screen: &Screen,
    ) -> Result<Fetched, Failure> {
        let runs = |names: &[&str]| {
            // In the operator's own playbook, `backup` may mean something else.
            let mut built_in = selection.playbooks.iter().filter(|name| !Path::new(name).is_file());
            built_in.any(|name| names.contains(&plain_name(name).as_str()))
        };
        let is_stored = |id: &str| {
            !Path::new(id).exists() && (id == "latest" || id.parse::<ulid::Ulid>().is_ok())
        };
        // A file of variables may be shared with other playbooks, so a directory in it does not select a snapshot.
        let given = opening.extra("backup").and_then(|backup| {
            let counts = backup.location.is_none() || self.at.is_some();
            backup.value.as_str().filter(|id| counts || is_stored(id))
        });
        let (reads, stored) = (runs(&OF_BACKUP) || runs(&OF_SNAPSHOT), given.is_none_or(is_stored));
        if self.at.is_some() && !(reads && stored) {
            return Err(Failure::new(Kind::Usage, "`--at` works only in a recovery from the backup store")
                .hint("use `--at` with `restore-cluster-state` or `bootstrap-from-backup`, and do not set `backup` to a directory"));
        }
        let names_none = given.is_none() && self.at.is_none();
        if names_none
            && runs(&REPAIRING)
            && self.keys.store.identity.is_some()
            && opening.extra("etcd_snapshot").is_none()
        {
            let source = self.keys.repair_source(&target.sources.inventory, screen).await?;
            return Ok(Fetched::Files(Arc::new(source)));
        }
        if !reads || names_none {
            return unzip(opening, changes, target).await;
        }
        if stored && opening.extra("etcd_snapshot").is_some() {
            return Err(Failure::new(
                Kind::Usage,
                "both `etcd_snapshot` and a backup from the store are given",
            )
            .hint("nothing was changed; leave out `etcd_snapshot`, or `backup` and `--at`"));
        }
        let (fetched, place) = match given {
            Some(directory) if !stored => {
                (unzip(opening, changes, target).await?, directory.into())
            }
            id => {
                self.fetch((id, runs(&["bootstrap-from-backup"])), changes, target, screen).await?
            }
        };
        if runs(&OF_SNAPSHOT)
            && let Some(snapshot) = snapshot_in(&place)?
        {
            // First, so that an `etcd_snapshot` that was typed takes precedence.
            let snapshot = json!({"etcd_snapshot": snapshot});
            target.sources.extra_vars.insert(0, snapshot.to_string());
        }
        if stored {
            target.sources.extra_vars.push(json!({"backup": place}).to_string());
        }
        Ok(fetched)
    }

    /// Decrypts a backup of the store, and returns its directory too.
    async fn fetch(
        &self,
        (id, rebuilds): (Option<&str>, bool),
        resumable: bool,
        target: &TargetOptions,
        screen: &Screen,
    ) -> Result<(Fetched, PathBuf), Failure> {
        let unlocked = self.keys.unlock(&target.sources.inventory, screen).await?;
        let fetch = async |into: &Path| {
            let said = if rebuilds {
                unlocked.fetch_whole(id, self.at, into, &target.into(), screen).await?
            } else {
                unlocked.fetch(id, self.at, into, &target.into(), screen).await?
            };
            let summary = said
                .lines()
                .find(|line| line.starts_with("the snapshot is at"))
                .or(said.lines().next());
            screen.talk_to_people(summary.unwrap_or_default());
            Ok::<_, Failure>(())
        };
        let request =
            format!("{:?} {} {id:?} {:?}", unlocked.store, unlocked.store.cluster(), self.at);
        tokio::select! {
            fetched = Fetched::new(&request, resumable, fetch) => fetched,
            () = screen.interrupts() => {
                Err(Failure { chosen: true, ..Failure::new(Kind::Interrupted, "Interrupted").hint("nothing was changed") })
            }
        }
    }
}

/// Returns the path of a fetched backup's snapshot; `None` if it has a SQLite database instead.
fn snapshot_in(place: &Path) -> Result<Option<String>, Failure> {
    let backup = opened(place)?;
    let message = format!("backup {} has no snapshot of etcd", backup.id);
    let has_data = backup.snapshot.is_some() || backup.database.is_some();
    has_data.then_some(backup.snapshot).ok_or_else(|| Failure::new(Kind::Refused, message))
}

/// Unpacks `etcd_snapshot` if it is a zip archive or on a host, and lets the variable name the result.
async fn unzip(
    opening: &Opening,
    resumable: bool,
    target: &mut TargetOptions,
) -> Result<Fetched, Failure> {
    let given = opening.extra("etcd_snapshot").and_then(|given| given.value.as_str());
    if let Some(remote) = given.and_then(RemoteSnapshot::parse) {
        let download = async |into: &Path| remote.download(target, into).await;
        let request = format!("{:?} {given:?}", target.sources.inventory);
        let (fetched, place) = Fetched::new(&request, resumable, download).await?;
        target
            .sources
            .extra_vars
            .push(json!({"etcd_snapshot": remote.file_in(&place)}).to_string());
        return Ok(fetched);
    }
    let Some(archive) = given.and_then(|given| Archive::at(Path::new(given))) else {
        return Ok(Fetched::Nothing);
    };
    let unpack = async |into: &Path| {
        archive.unpack(into).map_err(|error| {
            Failure::new(
                Kind::Refused,
                format!("cannot unpack the zip archive `{archive}`: {error}"),
            )
            .hint("nothing was contacted and nothing was changed")
            .hint("unpack the archive yourself, and give the snapshot file as `etcd_snapshot`")
        })
    };
    let (fetched, place) = Fetched::new(&archive.to_string(), resumable, unpack).await?;
    target
        .sources
        .extra_vars
        .push(json!({"etcd_snapshot": archive.snapshot_in(&place)}).to_string());
    Ok(fetched)
}

impl Fetched {
    /// Has `fetch` create a directory, and returns that too. If the run is `resumable`, `request` determines its path.
    async fn new(
        request: &str,
        resumable: bool,
        fetch: impl AsyncFnOnce(&Path) -> Result<(), Failure>,
    ) -> Result<(Self, PathBuf), Failure> {
        if !resumable {
            let temporary = Temporary::new()?;
            let into = temporary.path().join("opened");
            return fetch(&into).await.map(|()| (Self::Temporary(temporary), into));
        }
        let parent = directory()?.with_file_name("opened");
        let into = parent.join(hex::encode(&Sha256::digest(request)[..8]));
        let lock = || {
            let locked = File::open(&into).ok().filter(|file| file.try_lock().is_ok());
            locked.ok_or_else(|| {
                Failure::new(
                    Kind::Refused,
                    format!("another run is using the backup in `{}`", into.display()),
                )
                .hint("nothing was changed; `rrecover runs` lists that run")
            })
        };
        if into.exists() {
            lock()?;
        }
        // A resumed run needs the very same files, and `latest` may be another backup by then.
        let (resumes, mut remover) = (std::env::var_os(RESUMES).is_some(), None);
        if !resumes || opened(&into).is_err() {
            remover = Some(Arc::new(Remover::of(&into)?));
            // If either call fails, the fetch reports the problem.
            let _ = (std::fs::create_dir_all(&parent), std::fs::remove_dir_all(&into));
            fetch(&into).await?;
        }
        Ok((Self::Resumable(Some(into.clone()), lock()?, remover), into))
    }

    /// Returns the backup that repairs may use.
    pub(in crate::cli) fn repair_source(&self) -> Option<Arc<RepairSource>> {
        if let Self::Files(source) = self { Some(Arc::clone(source)) } else { None }
    }

    /// Returns what deletes the files, unless the run tells it that it has begun.
    pub(in crate::cli) fn remover(&self) -> Option<Arc<Remover>> {
        if let Self::Resumable(_, _, remover) = self { remover.clone() } else { None }
    }

    /// Keeps the files of a run that has stopped half-way, for `resume`.
    pub(in crate::cli) fn keep_if_unfinished(mut self, exit_code: u8, screen: &Screen) {
        if [Kind::Interrupted, Kind::HostFailed, Kind::Unreachable]
            .map(Kind::exit_code)
            .contains(&exit_code)
            && let Self::Resumable(path, _, remover) = &mut self
            && remover.as_ref().is_none_or(|remover| remover.keeps())
            && let Some(path) = path.take()
        {
            screen.talk(&format!(
                "the unpacked backup stays in `{}` until the run is finished",
                path.display()
            ));
        }
    }
}

impl Drop for Fetched {
    fn drop(&mut self) {
        if let Self::Resumable(Some(path), ..) = self
            && let Err(error) = std::fs::remove_dir_all(&*path)
        {
            tracing::warn!(
                "warning: cannot delete the unpacked backup in `{}`: {error}",
                path.display()
            );
        }
    }
}
