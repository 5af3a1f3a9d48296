//! `rrecover backup verify`: a backup that was never restored is a hope.

use super::transfer::{Transfer, fetch};
use super::{SignedArgs, complete};
use crate::backup::{Backup, BackupError, Content, Host, Identities, Part};
use crate::cli::options::TargetOptions;
use crate::cli::screen::Screen;
use crate::cli::session::{Opening, Session};
use crate::cluster::paths::EtcdPaths;
use crate::error::{Failure, Kind};
use crate::formats::snapshot_file;
use crate::transport::LocalConnection;
use clap::Args;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

/// What `rrecover backup verify` takes.
#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    #[command(flatten)]
    signed: SignedArgs,
    /// Decrypt with this private key file of `age`; without it, only the stored files are checked.
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
    /// Test the restore on this host of the inventory instead of this machine.
    #[arg(long, value_name = "HOST", requires = "identity")]
    on: Option<String>,
    #[command(flatten)]
    target: TargetOptions,
}

/// Proves a backup as far as the keys that are given allow. Exits with 6 if it is incomplete.
pub(super) async fn run(args: VerifyArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    let store = args.signed.store.open(screen)?;
    let identities = args.identity.as_deref().map(Identities::read).transpose()?;
    let backup = args.signed.backup(&store, screen).await?;
    let id = &backup.manifest.id;
    let every =
        if backup.manifest.missing.is_empty() { "every part" } else { "every part that it has" };
    let Some(identities) = identities else {
        for part in &backup.manifest.parts {
            let transfer = Transfer::begin(screen, part.name.clone(), Some(part.stored_bytes));
            backup.check(part).await?;
            transfer.done(part.stored_bytes);
        }
        screen.result(&format!(
            "backup {id}: {every} is intact; add `--identity FILE` to decrypt them and test the restore"
        ));
        return complete([&backup.manifest]);
    };
    let verifying = Verifying { backup: &backup, identities: &identities, screen };
    let said = verifying.all(&args).await.map_err(|mut failure| {
        let gaps = backup.manifest.gaps();
        failure.causes.extend(gaps.map(|gaps| format!("the backup is also incomplete: {gaps}")));
        failure
    })?;
    screen.result(&format!("backup {id}: {every} can be decrypted and is intact{said}"));
    complete([&backup.manifest])
}

/// What a host without etcd says to a trial restore.
const NO_PROGRAM: &str = "here to try the restore with";

struct Verifying<'a> {
    backup: &'a Backup<'a>,
    identities: &'a Identities,
    screen: &'a Screen,
}

impl Verifying<'_> {
    /// Opens every part; gives what the restore showed.
    async fn all(&self, args: &VerifyArgs) -> Result<String, Failure> {
        let mut said = String::new();
        for part in &self.backup.manifest.parts {
            if part.content == Content::EtcdSnapshot {
                said = self.snapshot(part, args).await?;
            } else {
                let nowhere = &mut tokio::io::sink();
                fetch(self.backup, part, self.identities, nowhere, self.screen).await?;
            }
        }
        Ok(said)
    }

    /// Restores the snapshot and has etcd start on it.
    async fn snapshot(&self, part: &Part, args: &VerifyArgs) -> Result<String, Failure> {
        // It holds every Secret: a file without a name, which nobody else can open and which is gone with this
        // process, however that ends.
        let resting = tempfile::tempfile().map_err(|error| resting_failed(&error))?;
        let path = PathBuf::from(format!("/proc/self/fd/{}", resting.as_raw_fd()));
        let mut file = tokio::fs::File::from_std(resting);
        fetch(self.backup, part, self.identities, &mut file, self.screen).await?;
        let damaged = |reason: String| BackupError::Part { name: part.name.clone(), reason };
        let found = inspect(&path).await.map_err(damaged)?;
        if found.total_keys == 0 {
            return Err(damaged("has no keys: a restore would refuse it".to_owned()).into());
        }
        let (host, paths) = place(args).await?;
        let name = host.connection.host().to_owned();
        let keys = host.try_restore(&paths, &path).await.map_err(|reason| {
            let proved = "every part can be decrypted and is intact";
            let message = if reason.contains(NO_PROGRAM) {
                format!("{proved}, but the restore was not tested: `{name}` has no etcd programs")
            } else {
                format!("{proved}, but the restore could not be tested on `{name}`: {reason}")
            };
            let inventory = match args.target.sources.inventory.as_slice() {
                [] => " -i INVENTORY",
                _ => "",
            };
            let on =
                format!("test it on a host of the inventory that has etcd: `--on HOST{inventory}`");
            Failure::new(Kind::Unverified, message).hint(on)
        })?;
        Ok(format!(
            "; etcd starts on it at revision {} with {keys} {}",
            found.revision,
            if keys == 1 { "key" } else { "keys" }
        ))
    }
}

pub(super) async fn inspect(path: &Path) -> Result<snapshot_file::SnapshotFile, String> {
    let path = path.to_owned();
    let inspecting = tokio::task::spawn_blocking(move || snapshot_file::inspect(&path));
    let found = inspecting.await.map_err(|error| error.to_string())?;
    found.map_err(|error| error.to_string())
}

fn resting_failed(error: &std::io::Error) -> Failure {
    Failure::new(
        Kind::Unverified,
        format!("cannot write a temporary copy of the snapshot: {error}"),
    )
    .hint("set TMPDIR to a directory with room for etcd's database")
}

/// Where the restore is tried.
async fn place(args: &VerifyArgs) -> Result<(Host, EtcdPaths), Failure> {
    let Some(name) = &args.on else {
        let connection = Arc::new(LocalConnection::new("localhost"));
        return Ok((Host { connection, run_as: None }, EtcdPaths::default()));
    };
    let mut session = Session::load(Opening::of(&args.target)?, &args.target, Vec::new())?;
    session.for_its_cluster()?;
    session.warn_of_unread_variables();
    crate::cli::typed::leave_out(session.unread_variables());
    let paths = session.paths(name)?;
    let pool = session.pool()?;
    let connection = pool.connect(name).await.map_err(|error| {
        Failure::new(Kind::Unreachable, error.to_string())
            .hint("`--on` takes any host that has etcd's programs")
    })?;
    Ok((Host { connection, run_as: pool.run_as(name) }, paths))
}
