//! Decrypts the hosts' files of a backup, and lists them for a diagnosis or a repair.

use super::{Backup, Content, Identities, Part, Store, Temporary, Trusted};
use crate::cluster::kube::saved::{HostArchive, SavedFiles};
use crate::error::{Failure, Kind};
use crate::probe::manifest;
use std::io::{self, Read as _};
use std::path::Path;
use tokio::io::AsyncWriteExt as _;

/// How much of a manifest is read, in bytes.
const LARGEST_MANIFEST: u64 = 64 << 10;

/// The backup that repairs take files from. What is decrypted is deleted when this is dropped.
pub(crate) struct RepairSource {
    pub(crate) store: Store,
    pub(crate) identities: Identities,
    /// The backup's ID.
    pub(crate) id: String,
    pub(crate) trusted: Trusted,
    pub(crate) directory: Temporary,
}

impl RepairSource {
    /// Decrypts each host's archive of files, and `with_programs` also the binaries and images.
    ///
    /// # Errors
    /// The store or the key fails, or an archive cannot be written or read.
    pub(crate) async fn files(&self, with_programs: bool) -> Result<SavedFiles, Failure> {
        let backup = Backup::trusted(&self.store, &self.id, &self.trusted).await?;
        let mut saved = SavedFiles { taken_at: backup.manifest.taken(), ..SavedFiles::default() };
        for part in &backup.manifest.parts {
            match part.content {
                Content::Files => {
                    let host = backup.manifest.hosts.iter().find(|host| host.host == part.host);
                    let address = host.and_then(|host| host.address.clone());
                    let archive = HostArchive { address, ..self.decrypt(&backup, part).await? };
                    saved.hosts.insert(part.host.clone(), archive);
                }
                Content::Programs if with_programs => {
                    saved.programs.push(self.decrypt(&backup, part).await?);
                }
                Content::Images if with_programs => {
                    saved.images = Some(self.decrypt(&backup, part).await?.path);
                }
                _ => {}
            }
        }
        Ok(saved)
    }

    async fn decrypt(&self, backup: &Backup<'_>, part: &Part) -> Result<HostArchive, Failure> {
        let path = self.directory.path().join(part.opened());
        let unusable = |error: io::Error| {
            Failure::new(Kind::Usage, format!("cannot unpack `{}`: {error}", path.display()))
        };
        if !path.exists() {
            let mut file = super::download::create(&path).await.map_err(unusable)?;
            backup.fetch(part, &self.identities, &mut file).await?;
            file.flush().await.map_err(unusable)?;
        }
        list(&path).map_err(unusable)
    }
}

fn list(path: &Path) -> io::Result<HostArchive> {
    let mut found = HostArchive { path: path.display().to_string(), ..HostArchive::default() };
    for entry in tar::Archive::new(std::fs::File::open(path)?).entries_with_seek()? {
        let entry = entry?;
        let name = format!("/{}", entry.path()?.display());
        if entry.size() == 0 && !entry.header().entry_type().is_symlink() {
            continue;
        }
        if name.rsplit('/').nth(1) == Some("manifests") {
            let mut bytes = Vec::new();
            entry.take(LARGEST_MANIFEST).read_to_end(&mut bytes)?;
            found.manifests.push(manifest(&name, &String::from_utf8_lossy(&bytes)));
        }
        found.files.push(name);
    }
    Ok(found)
}
