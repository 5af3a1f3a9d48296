//! Keeps track of the backups that have a CA's key, which the hosts and newer backups may lack.
//!
//! Each backup has an unencrypted list of the cluster's CAs, so that `prune` needs no private key, and a recovery
//! decrypts only the older part that it needs.

use super::saved_files::list;
use super::{Backup, BackupError, Content, Identities, Manifest, Part, Store, Trusted};
use rrecover_probe::certificate;
use rrecover_state::kube::ca_key::{Authority, CaKey};
use rrecover_state::kube::saved::HostArchive;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::Path;

/// The list's object, next to the manifest.
const LIST: &str = "authorities.json";
/// The version of the list's format.
const VERSION: u32 = 1;
/// Starts the name of a decrypted archive from another backup: `ca-key.ID.HOST.files.tar`.
const OLDER: &str = "ca-key.";

/// The cluster's CAs when a backup was taken.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Authorities {
    version: u32,
    authorities: Vec<Authority>,
}

impl Authorities {
    /// Writes the list of a backup that has no manifest yet.
    pub(super) async fn write(
        store: &Store,
        id: &str,
        authorities: Vec<Authority>,
    ) -> Result<(), BackupError> {
        let text = serde_json::to_vec_pretty(&Self { version: VERSION, authorities });
        store.write(id, LIST, text.map_err(|error| unreadable(id, &error))?).await
    }

    /// Reads the list of a backup. The backups of earlier releases have none, and get an empty one.
    pub(super) async fn read(backup: &Backup<'_>) -> Result<Self, BackupError> {
        let Some(text) = backup.small_object(LIST).await? else { return Ok(Self::default()) };
        serde_json::from_slice(&text).map_err(|error| unreadable(&backup.manifest.id, &error))
    }

    /// Returns the identities of the CAs.
    fn identities(&self) -> impl Iterator<Item = &str> {
        self.authorities.iter().map(|ca| ca.identity.as_str())
    }

    /// Returns the part that has the key of a CA.
    fn part_with<'m>(&self, identity: &str, manifest: &'m Manifest) -> Option<&'m Part> {
        let ca = self.authorities.iter().find(|ca| ca.identity == identity)?;
        let mut files = manifest.parts.iter().filter(|part| part.content == Content::Files);
        files.find(|part| ca.hosts_with_key.contains(&part.host))
    }
}

fn unreadable(id: &str, error: &serde_json::Error) -> BackupError {
    BackupError::Part { name: format!("{id}/{LIST}"), reason: format!("cannot be read: {error}") }
}

/// Returns the IDs of those backups that have to stay in addition to the `kept` ones: for each CA that a kept backup has
/// without its key, the newest with that key. `backups` starts with the oldest.
pub(super) fn last_copies(
    backups: &[(Manifest, Authorities)],
    is_kept: impl Fn(&str) -> bool,
) -> BTreeSet<&str> {
    let kept = || backups.iter().filter(|(manifest, _)| is_kept(&manifest.id));
    let in_use: BTreeSet<&str> = kept().flat_map(|(_, list)| list.identities()).collect();
    let holder = |identity| {
        let mut candidates = kept().chain(backups.iter().rev());
        candidates.find(|(manifest, list)| list.part_with(identity, manifest).is_some())
    };
    in_use.into_iter().filter_map(holder).map(|(manifest, _)| manifest.id.as_str()).collect()
}

/// Decrypts into `directory` the CA keys that the backup `id` lacks and another has, each from the newest. Only warns of
/// a failure: most runs sign nothing, and the others say which key is missing.
pub async fn fetch_older_keys(
    store: &Store,
    keys: (&Trusted, &Identities),
    id: &str,
    directory: &Path,
) {
    if let Err(error) = search(store, keys, id, directory).await {
        tracing::warn!("warning: cannot look for CA keys in older backups: {error}");
    }
}

async fn search(
    store: &Store,
    (trusted, identities): (&Trusted, &Identities),
    id: &str,
    directory: &Path,
) -> Result<(), BackupError> {
    let backup = Backup::trusted(store, id, trusted).await?;
    let own = Authorities::read(&backup).await?;
    let is_lacking = |identity: &&str| own.part_with(identity, &backup.manifest).is_none();
    let mut lacking: Vec<&str> = own.identities().filter(is_lacking).collect();
    if lacking.is_empty() {
        return Ok(());
    }
    for other in store.backups().await?.iter().rev() {
        let Ok(older) = Backup::trusted(store, other, trusted).await else { continue };
        let Ok(list) = Authorities::read(&older).await else { continue };
        for identity in std::mem::take(&mut lacking) {
            let Some(part) = list.part_with(identity, &older.manifest) else {
                lacking.push(identity);
                continue;
            };
            let path = directory.join(format!("{OLDER}{other}.{}", part.opened()));
            if let Err(error) = older.fetch_once(part, identities, &path).await {
                tracing::warn!("warning: cannot take a CA's key from backup {other}: {error}");
                lacking.push(identity);
            }
        }
        if lacking.is_empty() {
            break;
        }
    }
    Ok(())
}

/// Returns the keys that [`fetch_older_keys`] has put into `directory` for the backup of `manifest`.
pub(super) fn older_keys(manifest: &Manifest, directory: &Path) -> Vec<CaKey> {
    let keys_in = |path: &Path| {
        let name = path.file_name()?.to_str()?.strip_prefix(OLDER)?;
        let host = name.split_once('.')?.1.strip_suffix(".files.tar")?;
        let is_withdrawn = manifest.hosts.iter().all(|it| it.host != host)
            || manifest.parts.iter().any(|it| it.content == Content::Files && it.host == host);
        let keys = keys_of(host, &list(path).ok()?).into_iter();
        Some(keys.map(move |key| CaKey { is_withdrawn, ..key }))
    };
    let mut paths: Vec<_> =
        std::fs::read_dir(directory).into_iter().flatten().flatten().map(|it| it.path()).collect();
    paths.sort();
    paths.iter().filter_map(|path| keys_in(path)).flatten().collect()
}

/// Returns the CA keys in the archive of `host`: those that are stored next to their certificates.
pub(super) fn keys_of(host: &str, archive: &HostArchive) -> Vec<CaKey> {
    let is_regular = |path: &str| archive.entries.get(Path::new(path)) == Some(&None);
    let texts = archive.contents.iter().filter(|(path, _)| is_regular(path));
    let cas = texts.filter_map(|(path, file)| certificate(path, file.text.as_ref()?));
    let keys = cas.filter(|ca| ca.authority.is_some()).filter_map(|ca| CaKey::next_to(&ca, host));
    let keys = keys.filter(|it| is_regular(&it.key));
    keys.map(|key| CaKey { archive: Some(archive.path.clone()), ..key }).collect()
}
