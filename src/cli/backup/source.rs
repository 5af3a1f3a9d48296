//! What is opened: a snapshot or a backup, wherever it is.

use crate::backup::{Identities, Source, Store, Trusted, inspect, opened};
use crate::cli::screen::Screen;
use crate::error::{Failure, Kind};
use clap::Args;
use std::path::{Path, PathBuf};

/// Where backups are, for commands that also take files.
#[derive(Debug, Clone, Args)]
pub(super) struct StoredArgs {
    /// Where backups are kept, as for `backup create`.
    #[arg(long, value_name = "PLACE", env = "RRECOVER_BACKUP_STORE")]
    store: Option<String>,
    /// The cluster's name in the store.
    #[arg(long, value_name = "NAME", env = "RRECOVER_BACKUP_CLUSTER")]
    cluster: Option<String>,
    /// File with the public keys whose signatures are accepted.
    #[arg(long, value_name = "FILE")]
    signer: Option<PathBuf>,
    /// Decrypt with this private key file of `age`.
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
}

impl StoredArgs {
    /// Finds out what `from` means. What is mistyped or damaged is said before any host is contacted.
    pub(super) async fn source(
        &self,
        from: Option<&str>,
        screen: &Screen,
    ) -> Result<Source, Failure> {
        match from.map(Path::new) {
            Some(path) if path.is_dir() => Ok(Source::Fetched(opened(path)?)),
            Some(path) if path.exists() => {
                let message = match inspect(path).await {
                    Ok(found) if found.total_keys > 0 => {
                        return Ok(Source::Snapshot(path.to_owned()));
                    }
                    Ok(_) => "it has no keys".to_owned(),
                    Err(reason) => reason,
                };
                let message = format!("`{}` is not a snapshot: {message}", path.display());
                Err(Failure::new(Kind::Refused, message).hint("nothing was contacted"))
            }
            _ => self.stored(from, screen),
        }
    }

    fn stored(&self, id: Option<&str>, screen: &Screen) -> Result<Source, Failure> {
        let (Some(place), Some(cluster)) = (&self.store, &self.cluster) else {
            let what = id
                .map_or("no snapshot is given".to_owned(), |id| format!("there is no file `{id}`"));
            return Err(Failure::new(Kind::Usage, what).hint(
                "name a snapshot's file; or for a backup, give `--store PLACE --cluster NAME`",
            ));
        };
        let (Some(signer), Some(identity)) = (&self.signer, &self.identity) else {
            return Err(Failure::new(Kind::Usage, "a backup is opened with two keys")
                .hint("add `--signer FILE --identity FILE`, as for `backup fetch`"));
        };
        Ok(Source::Stored {
            store: Store::open(place, cluster)?.watched(screen.meter()),
            signers: Trusted::read(signer)?,
            identities: Identities::read(identity)?,
            id: id.map(str::to_owned),
        })
    }
}
