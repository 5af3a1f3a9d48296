//! Builds a sound database from the copy of a host's files, and writes the report of one with holes.

use super::Examined;
use super::copy::{Copier, Files};
use crate::journal;
use crate::session::Session;
use rrecover_backup::Temporary;
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_formats::{snapshot_file, sqlite};
use rrecover_inventory::wanted::names;
use rrecover_salvage::etcd::Member;
use rrecover_salvage::{self as salvage, Certainty, Damage, Options};
use rrecover_ssh::Pool;
use rrecover_state::status::{self, ClusterStatus, DataContent, Holes, Salvage, Salvaged};
use std::fmt::Display;
use std::fs::{DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

/// How many older copies on the hosts are fetched, the newest first. The log reaches back to few.
const MOST_COPIES: usize = 3;
/// How many databases of other members are fetched, the intact ones first.
const MOST_PEERS: usize = 2;

fn text(error: impl Display) -> String {
    error.to_string()
}

/// The work on one host's files.
struct Work<'a> {
    session: &'a Session,
    pool: &'a Pool,
    files: &'a Files,
    /// A private directory for the copy and the new database.
    directory: PathBuf,
    omit: Vec<String>,
}

impl Session {
    pub(super) async fn build(
        &self,
        pool: &Pool,
        status: &ClusterStatus,
        files: &Files,
        of: (String, String),
    ) -> Examined {
        let built = async {
            let temporary = Temporary::new().map_err(|failure| failure.message)?;
            let directory = temporary.path().join("salvage");
            DirBuilder::new().mode(0o700).create(&directory).map_err(text)?;
            let omit =
                self.lookup(&files.host, "rr_salvage_omit").map_err(|it| it.in_one_line())?;
            let work = Work { session: self, pool, files, directory, omit: names(omit.as_ref()) };
            let result = work.salvage(status).await;
            self.console.idle();
            result.map(|result| (result, temporary))
        };
        match built.await {
            Ok(((damage, found, members), temporary)) => {
                let is_database_damaged = damage.database.is_some() && !files.is_sqlite;
                let damage = damage.database.into_iter().chain(damage.log).collect();
                let salvage = Salvage { damage, unexamined: None, found, members };
                Examined { of, salvage, is_database_damaged, _directory: Some(temporary) }
            }
            Err(why) => {
                let salvage = Salvage { unexamined: Some(why), ..Salvage::default() };
                Examined { of, salvage, is_database_damaged: false, _directory: None }
            }
        }
    }
}

impl Work<'_> {
    async fn copier(&self, host: &str) -> Result<Copier<'_>, String> {
        let connection = self.pool.connect(host).await.map_err(text)?;
        Ok(Copier { connection, run_as: self.pool.run_as(host), console: &*self.session.console })
    }

    /// Runs `work` on a thread of its own, so that the connections stay alive.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Path, Options<'_>) -> T + Send + 'static,
    ) -> Result<T, String> {
        let (directory, omit, progress) =
            (self.directory.clone(), self.omit.clone(), self.session.console.meter());
        let work = move || work(&directory, Options { omit: &omit, progress: &progress });
        tokio::task::spawn_blocking(work).await.map_err(text)
    }

    async fn salvage(
        &self,
        status: &ClusterStatus,
    ) -> Result<(Damage, Option<Salvaged>, Members), String> {
        let Files { host, paths, is_sqlite, .. } = self.files;
        let (fingerprint, bytes) =
            self.copier(host).await?.copy_all(self.files, &self.directory).await?;
        self.session.console.moving(&format!("Reading the data of {host}"), Some(bytes));
        let (result, members) = if *is_sqlite {
            (self.blocking(of_sqlite).await?, None)
        } else {
            self.of_etcd(status).await?
        };
        // Only the result is needed from here on.
        let _ = std::fs::remove_file(self.directory.join("db"));
        let (salvaged, snapshot) = match result {
            Ok(result) => result,
            Err(salvage::Error::Nothing(damage)) => return Ok((damage, None, members)),
            Err(error) => {
                return Err(format!("{error}; TMPDIR needs space for three times the database"));
            }
        };
        let holes =
            salvaged.doubt.as_ref().map(|reason| self.report(&salvaged, reason)).transpose()?;
        let salvage::Salvaged { damage, source, revision, last_entry, .. } = salvaged;
        let paths = paths.clone();
        let found = Salvaged { snapshot, source, revision, last_entry, holes, paths, fingerprint };
        Ok((damage, Some(found), members))
    }

    async fn of_etcd(&self, status: &ClusterStatus) -> Result<(Built, Members), String> {
        let read = |at: &Path, options: Options<'_>| {
            let member = Member::read(&at.join("db"), &at.join("log"), options)?;
            member.members(&at.join("log")).map(|members| (member, members))
        };
        let (mut member, members) = self.blocking(read).await?.map_err(text)?;
        for (number, base) in self.bases(status)?.into_iter().enumerate() {
            if !member.needs_copy() {
                break;
            }
            match self.fetch(base, number).await {
                Ok(Some((path, name))) => {
                    let add = move |_: &Path, options: Options<'_>| {
                        member.try_copy(&path, &name, options).map(|()| member)
                    };
                    member = self.blocking(add).await?.map_err(text)?;
                }
                Ok(None) => {}
                Err(why) => {
                    tracing::warn!("warning: an older copy is not used for the salvage: {why}");
                }
            }
        }
        self.session.console.moving("Writing the salvaged database", None);
        self.blocking(|directory, options| {
            let path = directory.join("salvaged.db");
            let file =
                File::options().read(true).write(true).create_new(true).mode(0o600).open(&path)?;
            let salvaged = member.write(&file, options)?;
            Ok((salvaged, snapshot_file::inspect(&path).map_err(io::Error::other)?))
        })
        .await
        .map(|built| (built, members))
    }

    /// Lists the databases that the log may continue, those that are cheapest to get first.
    fn bases(&self, status: &ClusterStatus) -> Result<Vec<Base>, String> {
        let given = self
            .session
            .lookup(&self.files.host, "rr_salvage_base")
            .map_err(|it| it.in_one_line())?;
        let given = given.as_ref().and_then(|it| it.as_str()).map(str::to_owned);
        if let Some(path) = given.as_ref().filter(|path| !Path::new(path).is_file()) {
            return Err(format!(
                "`rr_salvage_base` names `{path}`, which is no file on this machine"
            ));
        }
        let mut copies = self.session.snapshots(status);
        copies.extend(
            status.hosts.values().flat_map(|it| &it.etcd).flat_map(|it| it.marks.copies.clone()),
        );
        copies.sort_by_key(|copy| std::cmp::Reverse(copy.at));
        let copies = copies.into_iter().take(MOST_COPIES).map(|copy| {
            let inside = if copy.kind == "directory" { "/member/snap/db" } else { "" };
            Base::File(copy.host, copy.path + inside)
        });
        let others = status.hosts.iter().filter(|(host, _)| **host != self.files.host);
        let mut peers: Vec<_> = others
            .filter_map(|(host, it)| Some((host, it.etcd.as_ref()?)))
            .filter(|(_, etcd)| matches!(etcd.data.content, DataContent::Present { .. }))
            .collect();
        peers.sort_by_key(|(_, etcd)| super::is_suspect(etcd));
        let peers = peers.into_iter().take(MOST_PEERS).map(|(host, etcd)| {
            Base::File(Some(host.clone()), format!("{}/member/snap/db", etcd.data.path))
        });
        Ok(given
            .map(|path| Base::File(None, path))
            .into_iter()
            .chain(peers)
            .chain(copies)
            .chain([Base::Backup])
            .collect())
    }

    /// Returns the path of a copy on this machine, and its name for the operator.
    async fn fetch(&self, base: Base, number: usize) -> Result<Option<(PathBuf, String)>, String> {
        match (base, &self.session.repair_source) {
            (Base::File(None, path), _) => Ok(Some((PathBuf::from(&path), path))),
            (Base::File(Some(host), path), _) => {
                let to = self.directory.join(format!("copy-{number}"));
                self.session.console.moving(&format!("Copying {path} from {host}"), None);
                self.copier(&host).await?.copy(&path, &to).await?;
                Ok(Some((to, format!("{path} on {host}"))))
            }
            (Base::Backup, Some(source)) => {
                let path = source.snapshot().await.map_err(|failure| failure.message)?;
                Ok(path.map(|path| (path, format!("the backup {}", source.id))))
            }
            (Base::Backup, None) => Ok(None),
        }
    }

    /// Writes the report next to the directory of the runs, where it outlasts the command.
    fn report(&self, salvaged: &salvage::Salvaged, reason: &str) -> Result<Holes, String> {
        let (report, host) = (&salvaged.report, &self.files.host);
        let [certain, uncertain, missing] =
            [Certainty::Certain, Certainty::Uncertain, Certainty::Missing]
                .map(|it| report.total(it));
        let owners = report.absent_owners().len();
        let summary = format!(
            "objects: {certain} certain, {uncertain} uncertain, {missing} missing; absent owners: {owners}"
        );
        let directory =
            journal::directory().map_err(|failure| failure.message)?.with_file_name("salvages");
        let path =
            directory.join(format!("{}-{}.txt", self.session.run_id, host.replace('/', "_")));
        let write = || {
            DirBuilder::new().recursive(true).mode(0o700).create(&directory)?;
            let about = "Objects of which no trace is left are not listed.";
            let mut file = io::BufWriter::new(sqlite::create(&path)?);
            write!(
                file,
                "{summary}\n\nThe salvage of {host} has holes, because {reason}.\n{about}\n\n{report}"
            )?;
            file.flush()
        };
        write().map_err(|error| format!("cannot write the report {}: {error}", path.display()))?;
        Ok(Holes {
            reason: reason.to_owned(),
            summary,
            doubtful: if certain == 0 { u64::MAX } else { uncertain + missing },
            report: text(path.display()),
        })
    }
}

/// An older copy of etcd's database, or another member's.
enum Base {
    /// A path on a host, or on this machine.
    File(Option<String>, String),
    /// The snapshot of the backup that `--identity` opens.
    Backup,
}

/// etcd's members, if its files show them.
type Members = Option<Vec<status::Member>>;
type Built = Result<(salvage::Salvaged, SnapshotFile), salvage::Error>;

/// Salvages SQLite into an archive like that of a backup.
fn of_sqlite(directory: &Path, options: Options<'_>) -> Built {
    let (database, path) = (directory.join(sqlite::FILES[0]), directory.join("salvaged.tar"));
    let salvaged = salvage::sqlite::salvage(
        &directory.join("db"),
        &directory.join("log"),
        &database,
        options,
    )?;
    let mut archive = tar::Builder::new(sqlite::create(&path)?);
    archive.append_path_with_name(&database, sqlite::FILES[0])?;
    archive.finish()?;
    std::fs::remove_file(database)?;
    Ok((salvaged, SnapshotFile { path: text(path.display()), ..SnapshotFile::default() }))
}
