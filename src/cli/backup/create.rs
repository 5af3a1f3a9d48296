//! `rrecover backup create`: saves an etcd snapshot with the control planes' files and binaries.

use super::session;
use super::store::{HEADING, Located, StoreArgs, lacks};
use crate::cli::options::TargetOptions;
use crate::cli::options::secret::ask_secret;
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::settings::{CLUSTER, RECIPIENTS, SIGN_WITH, STORE};
use rrecover_backup::{
    Archive, Backup, BackupCreator, BackupError, Console, Manifest, Recipients, Store, Tag, Trusted,
};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::units::mebibytes;
use rrecover_playbook::journal::new_id;
use rrecover_recovery::Session;
use rrecover_ssh::private_key;
use rrecover_state::goal::Goal;
use rrecover_state::status::ClusterStatus;
use rrecover_state::wanted::WantedCluster;
use russh::keys::PrivateKey;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

const RESUME: &str = "to resume backups on a new machine, add `--identity FILE` with the key file, and no `--sign-with`";

/// The arguments of `rrecover backup create`.
#[derive(Debug, Args)]
pub(super) struct CreateArgs {
    /// What to back up.
    #[arg(short, long, value_delimiter = ',', value_enum, default_values = ["etcd", "control-plane", "programs"])]
    pub(super) tags: Vec<Tag>,
    #[command(flatten)]
    store: StoreArgs,
    /// Encrypt for this `age` public key, which `age-keygen` makes; may be repeated. Keep the private key off the
    /// cluster.
    #[arg(short, long = "recipient", value_name = "KEY", help_heading = HEADING)]
    recipients: Vec<String>,
    /// Sign with this SSH private key, so that a forged backup is never restored.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    sign_with: Option<PathBuf>,
    #[command(flatten)]
    pub(super) target: TargetOptions,
}

/// A store with the keys to write to it.
pub(super) struct Writer<'a> {
    pub(super) store: Store,
    pub(super) recipients: Recipients,
    pub(super) key: Arc<PrivateKey>,
    tags: &'a [Tag],
}

impl CreateArgs {
    /// Reads the keys and tests the store, so that typos are reported before any host is contacted.
    pub(super) async fn writer(&self, screen: &Screen) -> Result<Writer<'_>, Failure> {
        let inventory = &self.target.sources.inventory;
        let mut located = self.store.locate(inventory)?;
        let can_sign = self.sign_with.is_some()
            || located.settings.get(SIGN_WITH).is_some_and(|path| Path::new(&path).exists());
        if located.key.is_some() && !can_sign {
            screen.talk(&super::init::resume(&located, inventory, &[]).await?);
            located = self.store.locate(inventory)?;
        }
        let Located { place, cluster, settings, .. } = &located;
        let saved =
            || Some(settings.get(RECIPIENTS)?.split_whitespace().map(str::to_owned).collect());
        let recipients =
            Some(self.recipients.clone()).filter(|given| !given.is_empty()).or_else(saved);
        let recipients =
            recipients.ok_or_else(|| lacks("the encryption key", "`--recipient KEY`"))?;
        let key = self.sign_with.clone().or_else(|| settings.get(SIGN_WITH).map(PathBuf::from));
        let key = key.ok_or_else(|| lacks("the signing key", "`--sign-with FILE`"))?;
        if !key.exists() && self.sign_with.is_none() {
            return Err(Failure::new(
                Kind::Usage,
                format!("the signing key `{}` does not exist", key.display()),
            )
            .hint(RESUME));
        }
        Store::open(place, cluster)?;
        let (recipients, key) = (Recipients::parse(&recipients)?, signing_key(&key)?);
        let store = Store::for_writing(place, cluster).await?.watched(screen.meter());
        must_be_trusted(&key, &located, &store, screen).await?;
        Ok(Writer { store, recipients, key, tags: &self.tags })
    }
}

/// Refuses a signing key that the cluster's own settings do not trust: no restore would use its backups. One that has
/// signed backups before gets only a warning, so that a timer does not stop taking them.
async fn must_be_trusted(
    key: &PrivateKey,
    located: &Located,
    store: &Store,
    screen: &Screen,
) -> Result<(), Failure> {
    let (ids, signers) = (store.backups().await?, located.signers(store).await?);
    let settings = &located.settings;
    let is_other_store = [(STORE, &located.place), (CLUSTER, &located.cluster)]
        .iter()
        .any(|(name, used)| settings.file.get(name).is_some_and(|own| own != **used));
    if signers.is_empty()
        || is_other_store
        || Trusted::parse(&signers.join("\n"), &settings.path)?.has(key)
    {
        return Ok(());
    }
    let message = format!(
        "the signing key is not trusted by `{}`, so a restore would skip its backups",
        settings.path.display()
    );
    let hint = "to trust it, run `rrecover backup init --identity FILE --signer FILE` with the key file and its public key";
    if !ids.is_empty() && Backup::newest(store, Some(&Trusted::of(key)), |_, _| ()).await.is_ok() {
        screen.talk(&format!("warning: {message}; {hint}"));
        return Ok(());
    }
    Err(Failure::new(Kind::Refused, message).hint("no backup was taken").hint(hint).hint(RESUME))
}

/// Every host that can be rebuilt from a backup later.
pub(super) fn wanted(session: &Session) -> Result<WantedCluster, Failure> {
    Ok(WantedCluster { goal: Goal::Bootstrap, ..session.wanted("recover-control-plane", None)? })
}

impl Writer<'_> {
    /// Takes a backup, and returns it with what was seen of the hosts.
    pub(super) async fn take(
        &self,
        session: &mut Session,
        screen: &Screen,
    ) -> Result<(Manifest, ClusterStatus), Failure> {
        let (wanted, pool, id) = (wanted(session)?, session.pool()?, new_id());
        let taken = async {
            let status = session.observe(&pool, &wanted).await?;
            let archive = Archive { store: &self.store, id: &id, recipients: &self.recipients };
            let hosts = session.probe_hosts(&wanted)?;
            let replaces_cluster = session.names_other_cluster(self.store.cluster());
            let creator = BackupCreator {
                archive,
                pool: &pool,
                hosts,
                status: &status,
                console: screen,
                replaces_cluster,
            };
            let manifest = creator.take(self.tags, &wanted).await?;
            creator.archive.finish(&manifest, &self.key).await?;
            screen.result(&summary(&manifest, &self.store));
            Ok((manifest, status))
        };
        let taken = Box::pin(taken).await;
        pool.close().await;
        taken
    }
}

/// Takes a backup. Exits with 4 if hosts are missing from it because they were unreachable, or 2 if they failed.
pub(super) async fn run(args: CreateArgs, screen: &Screen) -> Result<ExitCode, Failure> {
    let writer = args.writer(screen).await?;
    let (manifest, status) = writer.take(&mut session(&args.target)?, screen).await?;
    Ok(exit_code(&manifest, &status))
}

pub(super) fn signing_key(path: &Path) -> Result<Arc<PrivateKey>, BackupError> {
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
        count => format!("; the backup is incomplete: {count} parts are missing"),
    };
    format!("backup {id} of {}: {parts} parts, {size} in the store{lacks}", store.cluster())
}
