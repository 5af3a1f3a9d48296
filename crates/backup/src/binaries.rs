//! Gets etcd's binaries for a host that has none: from another host, or from a backup.

use super::console::{Console, fetch};
use super::{
    Backup, Content, Host, Identities, Manifest, Part, Temporary, manifest_in, manifest_of,
};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::etcd_data::SnapshotFile;
use rrecover_clients::etcd_binaries::{pack, unpack};
use rrecover_ssh::files::words;
use rrecover_ssh::{Command, Output, Pool, Sink};
use rrecover_state::paths::EtcdPaths;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The time limit for taking the binaries out of an image and sending them.
const DEADLINE: Duration = Duration::from_mins(30);
/// Succeeds if a host can run a temporary etcd.
const HAS_BINARIES: &str = "has_etcd_and_client || find_etcd_image";
/// The name of the `tar` in the temporary directory.
const PACKED: &str = "binaries.tar";

/// A temporary `tar` of etcd's binaries on this machine.
#[derive(Debug)]
pub struct BorrowedEtcd(Temporary);

impl BorrowedEtcd {
    /// Returns the binaries of the first of `members` that has them; `None` if `host` has its own.
    ///
    /// # Errors
    /// None of the hosts has them. The message has the reason for each.
    pub async fn for_host(
        host: &Host,
        paths: &EtcdPaths,
        pool: &Pool,
        members: &[(String, EtcdPaths)],
    ) -> Result<Option<Self>, String> {
        if host.with_etcd(paths, HAS_BINARIES, Sink::Capture).await?.success() {
            return Ok(None);
        }
        let own = host.connection.host();
        let mut reasons = vec![format!("`{own}` has neither etcd's binaries nor its image")];
        for (name, paths) in members.iter().filter(|(name, _)| name != own) {
            let lent = async {
                let connection = pool.connect(name).await.map_err(|error| error.to_string())?;
                Self::from_host(&Host { connection, run_as: pool.run_as(name) }, paths).await
            };
            match lent.await {
                Ok(Some(binaries)) => return Ok(Some(binaries)),
                Ok(None) => reasons.push(format!("nor has `{name}`")),
                Err(why) => reasons.push(format!("`{name}` cannot send them: {why}")),
            }
        }
        Err(reasons.join("; "))
    }

    /// Downloads a host's binaries; `None` if it has none.
    pub(crate) async fn from_host(host: &Host, paths: &EtcdPaths) -> Result<Option<Self>, String> {
        let binaries = Self(Temporary::new().map_err(|failure| failure.message)?);
        let script = format!("{HAS_BINARIES} || exit 0\nsend_programs");
        let output = host.with_etcd(paths, &script, Sink::File(binaries.path())).await?;
        if !output.success() {
            return Err(words(&output));
        }
        Ok(binaries.path().metadata().is_ok_and(|it| it.len() > 0).then_some(binaries))
    }

    /// Takes the binaries of this etcd version out of the first archive of binaries or images that has them.
    ///
    /// # Errors
    /// An archive cannot be read.
    pub async fn from_archives(
        archives: Vec<PathBuf>,
        version: String,
    ) -> Result<Option<Self>, Failure> {
        let binaries = Self(Temporary::new()?);
        let unpacking = tokio::task::spawn_blocking(move || {
            let directory = binaries.0.path();
            for archive in archives {
                unpack(File::open(archive)?, directory, &version)?;
                if ["etcd", "etcdctl"].iter().all(|name| directory.join(name).exists()) {
                    pack(directory, File::create(binaries.path())?)?;
                    return Ok(Some(binaries));
                }
            }
            Ok(None)
        });
        unpacking.await.map_err(io::Error::other).and_then(|found| found).map_err(unusable)
    }

    /// The same for the fetched backup that has this snapshot.
    pub(crate) async fn from_fetched(snapshot: &Path) -> Result<Option<Self>, Failure> {
        let directory = snapshot.parent().unwrap_or(snapshot);
        let manifest = manifest_in(directory)?;
        let archives = parts(&manifest).iter().map(|part| directory.join(part.opened())).collect();
        Self::from_archives(archives, version(&manifest)).await
    }

    /// The same for a backup in the store. The archives are large, so they are fetched one at a time.
    pub(crate) async fn from_stored(
        backup: &Backup<'_>,
        identities: &Identities,
        console: &dyn Console,
    ) -> Result<Option<Self>, Failure> {
        for part in parts(&backup.manifest) {
            let directory = Temporary::new()?;
            let path = directory.path().join(part.opened());
            let mut file = super::download::create(&path).await.map_err(unusable)?;
            fetch(backup, part, identities, &mut file, console).await?;
            if let Some(found) = Self::from_archives(vec![path], version(&backup.manifest)).await? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Opens the `tar`, and returns its size in bytes too.
    pub(crate) async fn open(&self) -> io::Result<(u64, tokio::fs::File)> {
        let file = tokio::fs::File::open(self.path()).await?;
        Ok((file.metadata().await?.len(), file))
    }

    /// Writes another `tar` that also has a snapshot, as `snapshot.db`, and returns its path.
    pub(crate) fn with_snapshot(&self, snapshot: &Path) -> io::Result<PathBuf> {
        let path = self.0.path().join("trial.tar");
        let mut builder = tar::Builder::new(File::create(&path)?);
        for entry in tar::Archive::new(File::open(self.path())?).entries()? {
            let entry = entry?;
            builder.append(&entry.header().clone(), entry)?;
        }
        builder.append_path_with_name(snapshot, "snapshot.db")?;
        builder.finish().map(|()| path)
    }

    fn path(&self) -> PathBuf {
        self.0.path().join(PACKED)
    }
}

impl Host {
    /// Runs shell code after the script that locates etcd.
    async fn with_etcd(&self, paths: &EtcdPaths, code: &str, into: Sink) -> Result<Output, String> {
        let script =
            rrecover_shell::for_etcd(&self.layout(paths).await?, paths, self.connection.host())
                + code;
        let command = Command::new(script).run_as(self.run_as.clone());
        let output = self.connection.run(command.stdout(into).deadline(DEADLINE)).await;
        output.map_err(|error| error.to_string())
    }
}

/// Returns the paths of the archives of binaries and images, if a snapshot is part of a fetched backup.
pub fn binaries_next_to(snapshot: &SnapshotFile) -> Vec<String> {
    let Some(manifest) = manifest_of(snapshot) else { return Vec::new() };
    let path = |part: &Part| Path::new(&snapshot.path).with_file_name(part.opened());
    parts(&manifest).into_iter().map(|part| path(part).display().to_string()).collect()
}

/// Returns the parts that may have etcd's binaries. Images come first, because a host that runs one may have binaries
/// of another version installed. Smaller ones come before larger ones: an etcd host has less than a control plane.
fn parts(manifest: &Manifest) -> Vec<&Part> {
    let mut parts: Vec<&Part> = manifest.parts.iter().collect();
    parts.retain(|part| matches!(part.content, Content::Programs | Content::Images));
    parts.sort_by_key(|part| (part.content != Content::Images, part.bytes));
    parts
}

fn version(manifest: &Manifest) -> String {
    manifest.etcd.as_ref().map_or_default(|etcd| etcd.version.clone())
}

fn unusable(error: io::Error) -> Failure {
    Failure::new(Kind::Refused, "cannot unpack etcd's binaries from the backup")
        .cause(error)
        .hint("set TMPDIR to a directory with free space, and check the backup with `rrecover backup verify`")
}
