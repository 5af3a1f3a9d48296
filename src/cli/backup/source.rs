//! Resolves a command's input to a snapshot file, a backup, or a recorded point in time.

use super::store::{HEADING, SignerArgs, StoreArgs, backup, named};
use crate::backup::{
    Identities, Log, Point, RepairSource, Replay, Source, Store, Temporary, Trusted, download,
    inspect, opened,
};
use crate::cli::screen::Screen;
use crate::error::{Failure, Kind};
use clap::Args;
use std::path::{Path, PathBuf};

/// The store, and the keys that open what is in it.
#[derive(Debug, Clone, Default, Args)]
pub(in crate::cli) struct KeyArgs {
    #[command(flatten)]
    pub(super) store: StoreArgs,
    #[command(flatten)]
    pub(super) signer: SignerArgs,
    /// Decrypt with this `age` private key file.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(super) identity: Option<PathBuf>,
}

/// The store, its keys, and an optional point in time.
#[derive(Debug, Clone, Args)]
pub struct StoredArgs {
    #[command(flatten)]
    pub(super) keys: KeyArgs,
    /// Use the cluster's state at this time or etcd revision, from the changes that `backup follow` has recorded:
    /// `2026-03-01T14:05:00Z`, `2026-03-01 15:05` in local time, `48113`, or `latest`.
    #[arg(long, value_name = "TIME|REVISION", help_heading = HEADING)]
    pub(super) at: Option<Point>,
}

/// A store that can be decrypted.
pub(super) struct Unlocked {
    pub(super) store: Store,
    pub(super) trusted: Trusted,
    pub(super) identities: Identities,
}

impl KeyArgs {
    /// Uses this private key, and the store and signers of the backup configuration.
    pub(in crate::cli) fn of(identity: &Path) -> Self {
        Self { identity: Some(identity.to_owned()), ..Self::default() }
    }

    /// Finds the newest backup for repairs.
    pub(in crate::cli) async fn repair_source(
        &self,
        inventory: &[String],
        screen: &Screen,
    ) -> Result<RepairSource, Failure> {
        let Unlocked { store, trusted, identities } = self.unlock(inventory, screen)?;
        let id = backup(&store, &trusted, None, screen).await?.manifest.id;
        Ok(RepairSource { store, identities, id, trusted, directory: Temporary::new()? })
    }

    /// Reads the keys. Nothing is contacted.
    pub(super) fn unlock(
        &self,
        inventory: &[String],
        screen: &Screen,
    ) -> Result<Unlocked, Failure> {
        let located = self.store.locate(inventory)?;
        let (store, trusted) = (located.open(screen)?, located.trusted(&self.signer)?);
        let identity = self.identity.as_ref().ok_or_else(|| {
            Failure::new(Kind::Usage, "backups are encrypted")
                .hint("add `--identity FILE` with the private key that decrypts the backups")
        })?;
        Ok(Unlocked { store, trusted, identities: Identities::read(identity)? })
    }
}

impl Unlocked {
    pub(super) fn log(&self) -> Log<'_> {
        Log { store: &self.store, trusted: &self.trusted, identities: &self.identities }
    }

    /// The request for a moment, on the backup `id` or on the best one.
    pub(super) fn replay<'a>(
        &'a self,
        at: Point,
        id: Option<&'a str>,
        screen: &'a Screen,
    ) -> Replay<'a> {
        let Self { store, trusted, identities } = self;
        Replay { store, trusted, identities, console: screen, at, base: named(id), contents: &[] }
    }

    /// Decrypts a backup or a moment into the new directory `into`, and names its files.
    pub(super) async fn fetch(
        &self,
        id: Option<&str>,
        at: Option<Point>,
        into: &Path,
        screen: &Screen,
    ) -> Result<String, Failure> {
        if let Some(at) = at {
            return Box::pin(self.replay(at, id, screen).fetch(into)).await;
        }
        download(
            &backup(&self.store, &self.trusted, id, screen).await?,
            &self.identities,
            into,
            screen,
        )
        .await
    }
}

impl StoredArgs {
    /// Resolves `from` to a source. Typos and damaged files are reported before any host is contacted.
    pub(super) async fn source(
        &self,
        from: Option<&str>,
        inventory: &[String],
        screen: &Screen,
    ) -> Result<Source, Failure> {
        match from.map(Path::new).filter(|path| path.exists()) {
            Some(path) if self.at.is_some() => Err(Failure::new(
                Kind::Usage,
                format!("`--at` needs a backup store, not the path `{}`", path.display()),
            )
            .hint("omit the path, or name a backup by its ID")),
            Some(path) if path.is_dir() => Ok(Source::Fetched(opened(path)?)),
            Some(path) => {
                let message = match inspect(path).await {
                    Ok(found) if found.total_keys > 0 => {
                        return Ok(Source::Snapshot(path.to_owned()));
                    }
                    Ok(_) => "the file contains no etcd keys".to_owned(),
                    Err(reason) => reason,
                };
                let message = format!("`{}` is not a snapshot: {message}", path.display());
                Err(Failure::new(Kind::Refused, message).hint("nothing was contacted"))
            }
            None => self.stored(from, inventory, screen).await,
        }
    }

    async fn stored(
        &self,
        id: Option<&str>,
        inventory: &[String],
        screen: &Screen,
    ) -> Result<Source, Failure> {
        if let Some(id) = named(id).filter(|_| self.keys.store.locate(inventory).is_err()) {
            return Err(Failure::new(Kind::Usage, format!("there is no file `{id}`")).hint(
                "give the path of a snapshot file or, for a backup, `--store PLACE --cluster NAME`",
            ));
        }
        let unlocked = self.keys.unlock(inventory, screen)?;
        if let Some(at) = self.at {
            return Box::pin(Source::replayed(unlocked.replay(at, id, screen))).await;
        }
        let Unlocked { store, trusted, identities } = unlocked;
        Ok(Source::Stored { store, signers: trusted, identities, id: named(id).map(str::to_owned) })
    }
}
