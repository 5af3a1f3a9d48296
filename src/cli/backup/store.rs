//! Finds the backup store and the trusted keys in the options, the environment, or the backup configuration.

use crate::cli::configuration::Configuration;
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::Console;
use rrecover_backup::settings::{CLUSTER, STORE};
use rrecover_backup::{Backup, BackupError, KeyFile, Settings, Store, Trusted, newest};
use rrecover_base::error::{Failure, Kind};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The heading of these options in the help.
pub(super) const HEADING: &str = "Backup store";

/// Where backups are kept.
#[derive(Debug, Clone, Default, Args)]
pub(super) struct StoreArgs {
    /// Where backups are kept: a directory, or `s3://BUCKET/PATH`, `gs://BUCKET/PATH` or `az://CONTAINER/PATH` with the storage's
    /// usual `AWS_…`, `GOOGLE_…` or `AZURE_…` variables in the environment [default: as set by `backup init`].
    #[arg(long, value_name = "PLACE", env = STORE, help_heading = HEADING)]
    store: Option<String>,
    /// The cluster's name in the store.
    #[arg(long, value_name = "NAME", env = CLUSTER, help_heading = HEADING)]
    cluster: Option<String>,
    /// The key file from `backup init`, or another `age` private key. It decrypts backups; without a backup configuration,
    /// it also names the store, and lets `create` and `follow` set one up.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(super) identity: Option<PathBuf>,
    /// The file is read once, because it may be a pipe.
    #[arg(skip)]
    key: OnceLock<Result<KeyFile, BackupError>>,
}

/// The keys whose signatures are trusted.
#[derive(Debug, Clone, Default, Args)]
pub(super) struct SignerArgs {
    /// File with the public keys whose signatures are accepted, one per line, as in `id_ed25519.pub`.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(super) signer: Option<PathBuf>,
}

/// `-i` of a command that contacts no host.
#[derive(Debug, Args)]
pub(super) struct InventoryArg {
    /// The inventory that was given to `backup init`; the backup configuration is next to it.
    #[arg(short, long, value_name = "INVENTORY")]
    pub(super) inventory: Vec<String>,
}

/// The store of one cluster, and its settings.
pub(super) struct Located {
    pub(super) place: String,
    pub(super) cluster: String,
    pub(super) settings: Settings,
    pub(super) key: Option<KeyFile>,
}

/// The inventories that are given, or else the usual one.
pub(super) fn inventories(given: &[String]) -> Vec<String> {
    let usual = || Configuration::what_can_be_read().inventory().unwrap_or_default();
    if given.is_empty() { usual() } else { given.to_vec() }
}

/// Refuses an inventory that is neither a path nor a list of hosts.
pub(super) fn must_exist(given: &[String]) -> Result<(), Failure> {
    let missing = given.iter().find(|one| !one.contains(',') && !Path::new(one).exists());
    missing.map_or(Ok(()), |one| {
        Err(Failure::new(Kind::Usage, format!("the inventory `{one}` does not exist"))
            .hint("nothing was changed; `-i` takes a file or a directory"))
    })
}

/// The failure of a command that lacks a setting.
pub(super) fn lacks(what: &str, options: &str) -> Failure {
    Failure::new(Kind::Usage, format!("{what} is not set"))
        .hint("if backups are set up, pass the `-i` that `backup init` got, or its key file: `--identity FILE`")
        .hint("otherwise set them up once with `rrecover backup init STORE`")
        .hint(format!("or add {options}"))
}

impl StoreArgs {
    /// The same options, from a command that has its own.
    pub(super) fn new(store: Option<&str>, cluster: Option<&str>, identity: Option<&Path>) -> Self {
        let (store, cluster) = (store.map(str::to_owned), cluster.map(str::to_owned));
        Self { store, cluster, identity: identity.map(Path::to_owned), key: OnceLock::new() }
    }

    fn key(&self) -> Result<Option<KeyFile>, BackupError> {
        self.identity
            .as_ref()
            .map(|path| self.key.get_or_init(|| KeyFile::read(path)).clone())
            .transpose()
    }

    /// The backup configuration, with what was given.
    pub(super) fn settings(&self, inventory: &[String]) -> Result<Settings, Failure> {
        let settings = Settings::of(&inventories(inventory))?;
        let settings =
            settings.with(STORE, self.store.as_deref()).with(CLUSTER, self.cluster.as_deref());
        Ok(self.key()?.iter().fold(settings, Settings::with_key))
    }

    /// Fills in what was not given. Nothing is contacted.
    pub(super) fn locate(&self, inventory: &[String]) -> Result<Located, Failure> {
        let settings = self.settings(inventory)?;
        match (settings.get(STORE), settings.get(CLUSTER)) {
            (Some(place), Some(cluster)) => {
                Ok(Located { place, cluster, settings, key: self.key()? })
            }
            (place, _) => {
                must_exist(inventory)?;
                Err(match place {
                    Some(_) => lacks(
                        "the cluster's name in the store",
                        "`--cluster NAME`, which is a directory of the store",
                    ),
                    None => lacks("the backup store", "`--store PLACE --cluster NAME`"),
                })
            }
        }
    }
}

impl Located {
    pub(super) fn open(&self, screen: &Screen) -> Result<Store, Failure> {
        Ok(Store::open(&self.place, &self.cluster)?.watched(screen.meter()))
    }

    /// The public keys of the settings, and those that were endorsed with the key file.
    pub(super) async fn signers(&self, store: &Store) -> Result<Vec<String>, Failure> {
        let mut signers = self.settings.signers();
        if let Some(key) = &self.key {
            let endorsed = key.endorsed(store).await?;
            signers.retain(|signer| !endorsed.contains(signer));
            signers.extend(endorsed);
        }
        Ok(signers)
    }

    /// The keys whose signatures count.
    pub(super) async fn trusted(
        &self,
        given: &SignerArgs,
        store: &Store,
    ) -> Result<Trusted, Failure> {
        if let Some(file) = &given.signer {
            return Ok(Trusted::read(file)?);
        }
        let signers = self.signers(store).await?;
        if signers.is_empty() {
            return Err(no_signer());
        }
        Ok(Trusted::parse(&signers.join("\n"), &self.settings.path)?)
    }
}

/// The failure of a command that knows no signer.
pub(super) fn no_signer() -> Failure {
    Failure::new(Kind::Usage, "the key that verifies backup signatures is not set")
        .hint("add `--signer FILE`, or pass the `-i` that has the backup configuration")
        .hint("if both are lost, `rrecover backup show` prints the public key that signed the newest backup; put it into FILE only if nobody else can write to the store")
}

/// Returns the backup `id` if a trusted key signed it; without an ID or for `latest`, the newest usable one.
pub(super) async fn backup<'a>(
    store: &'a Store,
    trusted: &Trusted,
    id: Option<&str>,
    screen: &Screen,
) -> Result<Backup<'a>, BackupError> {
    let Some(id) = named(id) else { return newest(store, Some(trusted), screen).await };
    let backup = Backup::trusted(store, id, trusted).await?;
    backup.whole().map(|()| backup)
}

/// The ID, unless it is `latest`.
pub(super) fn named(id: Option<&str>) -> Option<&str> {
    id.filter(|id| *id != "latest")
}
