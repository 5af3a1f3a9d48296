//! `rrecover backup create`: a snapshot of etcd and what its hosts are made of.

use super::{StoreArgs, session};
use crate::backup::{Archive, BackupError, Manifest, Recipients, Store, Tag, Taking};
use crate::cli::options::TargetOptions;
use crate::cli::screen::{Screen, ask_secret};
use crate::cluster::decision::WantedCluster;
use crate::cluster::goal::Goal;
use crate::cluster::status::ClusterStatus;
use crate::error::{Failure, Kind};
use crate::report::mebibytes;
use crate::transport::private_key;
use clap::Args;
use russh::keys::PrivateKey;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

/// What `rrecover backup create` takes.
#[derive(Debug, Args)]
pub(super) struct CreateArgs {
    #[command(flatten)]
    store: StoreArgs,
    /// Encrypt for this `age` public key, which `age-keygen` makes; may be repeated. Keep the private key off the
    /// cluster.
    #[arg(short, long = "recipient", value_name = "KEY", required = true)]
    recipients: Vec<String>,
    /// Sign with this SSH private key, so that a forged backup is never restored.
    #[arg(long, value_name = "FILE")]
    sign_with: PathBuf,
    /// What to back up.
    #[arg(short, long, value_delimiter = ',', value_enum, default_values = ["etcd", "control-plane", "programs"])]
    tags: Vec<Tag>,
    #[command(flatten)]
    target: TargetOptions,
}

/// Takes a backup. Exits with 4 or 2 when it lacks hosts that were off or failed.
pub(super) async fn run(args: CreateArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    // What is mistyped is said before any host is contacted.
    let store = args.store.open(screen)?;
    let recipients = Recipients::parse(&args.recipients)?;
    let key = signing_key(&args.sign_with)?;
    store.backups().await?;
    let mut session = session(&args.target)?;
    // Every host that can be made anew from it later.
    let goal = Goal::Bootstrap;
    let wanted = WantedCluster { goal, ..session.wanted("recover-control-plane", None)? };
    let pool = session.pool()?;
    let status = session.observe(&pool, &wanted).await?;
    let archive = Archive { store: &store, id: &session.run_id, recipients: &recipients };
    let hosts = session.probe_hosts(&wanted)?;
    let taking = Taking { archive, pool: &pool, hosts, status: &status, console: screen };
    let manifest = taking.take(&args.tags, &wanted).await?;
    taking.archive.finish(&manifest, &key).await?;
    pool.close().await;
    screen.result(&summary(&manifest, &store));
    Ok(exit_code(&manifest, &status))
}

fn signing_key(path: &Path) -> Result<Arc<PrivateKey>, BackupError> {
    let ask: Arc<dyn Fn(&Path) -> Option<_> + Send + Sync> =
        Arc::new(|path| ask_secret(&format!("passphrase of `{}`: ", path.display())).ok());
    let wrong = |reason| BackupError::Key { key: path.display().to_string(), reason };
    private_key(path, Some(&ask)).map_err(wrong)
}

fn exit_code(manifest: &Manifest, status: &ClusterStatus) -> ExitCode {
    let seen = |host: &str| {
        status.hosts.get(host).is_some_and(|host| host.etcd.is_some() || host.kube.is_some())
    };
    match manifest.missing.as_slice() {
        [] => ExitCode::SUCCESS,
        missing if missing.iter().all(|one| seen(&one.host)) => {
            ExitCode::from(Kind::HostFailed.exit_code())
        }
        _ => ExitCode::from(Kind::Unreachable.exit_code()),
    }
}

fn summary(manifest: &Manifest, store: &Store) -> String {
    let stored: u64 = manifest.parts.iter().map(|part| part.stored_bytes).sum();
    let (id, parts, size) = (&manifest.id, manifest.parts.len(), mebibytes(stored));
    let lacks = match manifest.missing.len() {
        0 => String::new(),
        count => format!("; it is incomplete: {count} parts are missing"),
    };
    format!("backup {id} of {}: {parts} parts, {size} in the store{lacks}", store.cluster())
}
