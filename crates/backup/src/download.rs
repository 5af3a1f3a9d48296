//! Downloads the parts of a backup and decrypts them into local files for a restore.

use super::console::{Console, fetch};
use super::{
    Backup, Content, Identities, MANIFEST, Manifest, Store, Trusted, commands, manifest_in,
};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_base::units::local_time;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;
use tokio::fs::{File, OpenOptions};
use tokio::io::AsyncWriteExt as _;

/// Decrypts every part into a file in the new directory `into`, and returns a line for each. After a failure the
/// directory is gone.
pub async fn download(
    backup: &Backup<'_>,
    identities: &Identities,
    into: &Path,
    console: &dyn Console,
) -> Result<String, Failure> {
    if let Some(gaps) = backup.manifest.gaps() {
        console.talk(&format!("warning: backup {} is incomplete: {gaps}", backup.manifest.id));
    }
    let made = DirBuilder::new().mode(0o700).create(into);
    made.map_err(|error| unusable(into, &error))?;
    match open(backup, identities, into, console).await {
        Ok(said) => Ok(said.join("\n")),
        Err(failure) => {
            // What did not come whole must not be taken for what was saved.
            std::fs::remove_dir_all(into).map_err(|error| unusable(into, &error))?;
            Err(failure)
        }
    }
}

/// Adds what a fetched backup lacks to rebuild hosts, each kind of part from the newest backup that has it.
pub async fn complete(
    store: &Store,
    (trusted, identities): (&Trusted, &Identities),
    into: &Path,
    console: &dyn Console,
) -> Result<(), Failure> {
    let mut manifest = manifest_in(into)?;
    let mut lacking =
        vec![Content::EtcdSnapshot, Content::Files, Content::Programs, Content::Images];
    for id in store.backups().await?.iter().rev() {
        lacking.retain(|content| manifest.parts.iter().all(|part| part.content != *content));
        // Hosts can pull images, so they are not searched for.
        if lacking.iter().all(|content| *content == Content::Images) {
            break;
        }
        let whole = Backup::trusted(store, id, trusted).await.ok().filter(|it| it.whole().is_ok());
        let Some(mut older) = whole else { continue };
        older.manifest.parts.retain(|part| lacking.contains(&part.content));
        if older.manifest.parts.is_empty() {
            continue;
        }
        let taken_at = local_time(older.manifest.taken());
        console.talk(&format!(
            "warning: backup {} lacks these parts, which come from backup {id} of {taken_at}:",
            manifest.id
        ));
        open(&older, identities, into, console).await?;
        if manifest.etcd.is_none() && older.manifest.etcd.is_some() {
            (manifest.etcd, manifest.taken_at) = (older.manifest.etcd, older.manifest.taken_at);
        }
        manifest.parts.extend(older.manifest.parts);
    }
    rewrite(&manifest, into)
}

async fn open(
    backup: &Backup<'_>,
    identities: &Identities,
    into: &Path,
    console: &dyn Console,
) -> Result<Vec<String>, Failure> {
    let (id, taken_at) = (&backup.manifest.id, local_time(backup.manifest.taken()));
    let mut said = vec![format!("backup {id}, taken at {taken_at}")];
    for part in &backup.manifest.parts {
        let path = into.join(part.opened());
        let mut file = create(&path).await.map_err(|error| unusable(&path, &error))?;
        fetch(backup, part, identities, &mut file, console).await?;
        said.push(path.display().to_string());
        match part.content {
            Content::EtcdSnapshot if !part.is_sqlite() => {
                let value = quote(&format!("etcd_snapshot={}", path.display()));
                let play = "rrecover play restore-cluster-state -i INVENTORY -e";
                said.push(format!("  to roll the cluster back to this backup: {play} {value}"));
            }
            Content::Containers => said.push(runnable(&path).await?),
            _ => {}
        }
    }
    // Last: without it this is no backup.
    rewrite(&backup.manifest, into)?;
    let value = quote(&format!("backup={}", into.display()));
    let play = "rrecover play bootstrap-from-backup -i INVENTORY -e";
    said.push(format!("to rebuild a lost control plane from this backup: {play} {value}"));
    Ok(said)
}

/// Writes the manifest of a fetched backup.
pub(super) fn rewrite(manifest: &Manifest, into: &Path) -> Result<(), Failure> {
    let path = into.join(MANIFEST);
    std::fs::write(&path, manifest.text()?).map_err(|error| unusable(&path, &error))
}

/// Writes beside the definitions of containers a script that starts them, and says so. Without it the backup is as
/// good.
async fn runnable(definitions: &Path) -> Result<String, Failure> {
    let path = definitions.with_extension("sh");
    let text = std::fs::read(definitions).map_err(|error| unusable(definitions, &error))?;
    let script = match commands(&text) {
        Ok(script) => script,
        Err(error) => {
            return Ok(format!(
                "  cannot write a script that starts the containers again: {error}"
            ));
        }
    };
    let mut file = create(&path).await.map_err(|error| unusable(&path, &error))?;
    file.write_all(script.as_bytes()).await.map_err(|error| unusable(&path, &error))?;
    file.flush().await.map_err(|error| unusable(&path, &error))?;
    Ok(format!("  to start the containers again: {}", path.display()))
}

/// A file that only this user reads.
pub(super) async fn create(path: &Path) -> std::io::Result<File> {
    OpenOptions::new().write(true).create_new(true).mode(0o600).open(path).await
}

fn unusable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::new(Kind::Usage, format!("cannot write `{}`: {error}", path.display()))
        .hint("`--into` takes a new directory, on a disk with enough free space")
}
