//! Resolves a command's input to a snapshot file, a backup, or a recorded point in time.

use super::place::PlaceArgs;
use super::store::{HEADING, SignerArgs, StoreArgs, backup, named};
use crate::cli::screen::Screen;
use clap::Args;
use rrecover_backup::{
    Identities, KeyFile, Log, Manifest, Point, RepairSource, Replay, Replayed, Settings, Source,
    Store, Survey, Temporary, Trusted, complete, download, fetch_older_keys, inspect, manifest_in,
    opened, recorded,
};
use rrecover_base::error::{Failure, Kind};
use std::path::Path;

/// The store, and the keys that open what is in it.
#[derive(Debug, Clone, Default, Args)]
pub(in crate::cli) struct KeyArgs {
    #[command(flatten)]
    pub(super) store: StoreArgs,
    #[command(flatten)]
    pub(super) signer: SignerArgs,
}

/// The store, its keys, and an optional point in time.
#[derive(Debug, Clone, Args)]
pub(crate) struct StoredArgs {
    #[command(flatten)]
    pub(in crate::cli) keys: KeyArgs,
    /// Use the cluster's state at this time or etcd revision, from the changes that `backup follow` has recorded:
    /// `10 minutes ago`, `17:17`, `yesterday 14:00`, `2026-03-01T14:05:00Z`, `48113`, or `latest`.
    #[arg(long, value_name = "TIME|REVISION", help_heading = HEADING)]
    pub(in crate::cli) at: Option<Point>,
}

/// A store that can be decrypted.
pub(super) struct Unlocked {
    pub(super) store: Store,
    pub(super) trusted: Trusted,
    pub(super) identities: Identities,
}

impl KeyArgs {
    /// The same options, from a command that has its own.
    pub(in crate::cli) fn new(
        store: Option<&str>,
        cluster: Option<&str>,
        identity: Option<&Path>,
    ) -> Self {
        Self { store: StoreArgs::new(store, cluster, identity), signer: SignerArgs::default() }
    }

    /// The backup configuration, with what was given. If that cannot be read, the command that needs it says why.
    pub(in crate::cli) fn settings(&self, inventory: &[String]) -> Settings {
        self.store.settings(inventory).or_else(|_| Settings::of(inventory)).unwrap_or_default()
    }

    /// Finds the newest backup for repairs.
    pub(in crate::cli) async fn repair_source(
        &self,
        inventory: &[String],
        screen: &Screen,
    ) -> Result<RepairSource, Failure> {
        let Unlocked { store, trusted, identities } = self.unlock(inventory, screen).await?;
        let id = backup(&store, &trusted, None, screen).await?.manifest.id;
        Ok(RepairSource { store, identities, id, trusted, directory: Temporary::new()? })
    }

    /// Reads the keys. Only the store is contacted.
    pub(super) async fn unlock(
        &self,
        inventory: &[String],
        screen: &Screen,
    ) -> Result<Unlocked, Failure> {
        let located = self.store.locate(inventory)?;
        let store = located.open(screen)?;
        let identities = located.key.as_ref().map(KeyFile::identities).transpose()?;
        let trusted = located.trusted(&self.signer, &store).await?;
        let identities = identities.ok_or_else(|| {
            Failure::new(Kind::Usage, "backups are encrypted")
                .hint("add `--identity FILE` with the private key that decrypts the backups")
        })?;
        Ok(Unlocked { store, trusted, identities })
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
        hosts: &'a PlaceArgs,
        screen: &'a Screen,
    ) -> Replay<'a> {
        let Self { store, trusted, identities } = self;
        Replay {
            store,
            trusted,
            identities,
            console: screen,
            hosts,
            at,
            base: named(id),
            contents: &[],
        }
    }

    /// Decrypts a backup or a moment into the new directory `into`, and names its files.
    pub(super) async fn fetch(
        &self,
        id: Option<&str>,
        at: Option<Point>,
        into: &Path,
        hosts: &PlaceArgs,
        screen: &Screen,
    ) -> Result<String, Failure> {
        let said = if let Some(at) = self.moment(at).await? {
            Box::pin(self.replay(at, id, hosts, screen).fetch(into)).await?
        } else {
            let chosen = backup(&self.store, &self.trusted, id, screen).await?;
            download(&chosen, &self.identities, into, screen).await?
        };
        let manifest = manifest_in(into)?;
        fetch_older_keys(&self.store, (&self.trusted, &self.identities), &manifest.id, into).await;
        if at != Some(Point::Latest) {
            self.warn_of_unused(&manifest, screen).await;
        }
        Ok(said)
    }

    /// The same for rebuilding hosts, which needs more than the newest backup may have.
    pub(super) async fn fetch_whole(
        &self,
        id: Option<&str>,
        at: Option<Point>,
        into: &Path,
        hosts: &PlaceArgs,
        screen: &Screen,
    ) -> Result<String, Failure> {
        let said = self.fetch(id, at, into, hosts, screen).await?;
        if named(id).is_none() && at.is_none_or(|at| at == Point::Latest) {
            complete(&self.store, (&self.trusted, &self.identities), into, screen).await?;
        }
        Ok(said)
    }

    /// The point to replay to. In a store without recorded changes, the latest moment is that of the newest backup.
    async fn moment(&self, at: Option<Point>) -> Result<Option<Point>, Failure> {
        let is_backup = at == Some(Point::Latest) && recorded(&self.store).await?.is_empty();
        Ok(at.filter(|_| !is_backup))
    }

    /// Says how many recorded changes are newer than a backup or a moment.
    async fn warn_of_unused(&self, manifest: &Manifest, screen: &Screen) {
        let newest = Survey::of(&self.store, self.trusted.public_keys())
            .await
            .ok()
            .and_then(|survey| survey.newest);
        let unused = manifest
            .etcd
            .as_ref()
            .zip(newest)
            .and_then(|(etcd, newest)| newest.changes_after(etcd.revision));
        if let Some(unused) = unused {
            screen.talk_to_people(&format!(
                "warning: this leaves {unused} unused; --at latest selects the newest moment"
            ));
        }
    }
}

impl StoredArgs {
    /// Resolves `from` to a source. Typos and damaged files are reported before any host is contacted.
    pub(super) async fn source(
        &self,
        from: Option<&str>,
        hosts: &PlaceArgs,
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
            None => self.stored(from, hosts, screen).await,
        }
    }

    async fn stored(
        &self,
        id: Option<&str>,
        hosts: &PlaceArgs,
        screen: &Screen,
    ) -> Result<Source, Failure> {
        let inventory = &hosts.target.sources.inventory;
        if let Some(id) = named(id).filter(|_| self.keys.store.locate(inventory).is_err()) {
            return Err(Failure::new(Kind::Usage, format!("there is no file `{id}`")).hint(
                "give the path of a snapshot file or, for a backup, `--store PLACE --cluster NAME`",
            ));
        }
        let unlocked = self.keys.unlock(inventory, screen).await?;
        if let Some(at) = unlocked.moment(self.at).await? {
            let replayed =
                Box::pin(Replayed::fetch(unlocked.replay(at, id, hosts, screen))).await?;
            if at != Point::Latest {
                unlocked.warn_of_unused(&replayed.manifest, screen).await;
            }
            let Unlocked { store, trusted: signers, identities } = unlocked;
            return Ok(Source::Replayed { store, signers, identities, replayed: replayed.into() });
        }
        let manifest = backup(&unlocked.store, &unlocked.trusted, id, screen).await?.manifest;
        unlocked.warn_of_unused(&manifest, screen).await;
        let Unlocked { store, trusted, identities } = unlocked;
        Ok(Source::Stored { store, signers: trusted, identities, id: manifest.id })
    }
}
