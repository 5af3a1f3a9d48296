//! Downloads `-e etcd_snapshot=HOST:/PATH`, so that it is checked like any other snapshot before a host is changed.
//! The path may also be a directory with the data of a member that does not run.

use super::place::PlaceArgs;
use crate::cli::options::TargetOptions;
use rrecover_backup::{EtcdHosts as _, Silent};
use rrecover_base::error::{Failure, Kind};
use rrecover_base::quote;
use rrecover_formats::snapshot_file::zipped::Archive;
use rrecover_probe::download;
use rrecover_recovery::write_snapshot;
use rrecover_ssh::Command;
use std::error::Error;
use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

/// A snapshot on a host of the inventory.
pub(super) struct RemoteSnapshot<'a> {
    host: &'a str,
    path: &'a str,
}

impl<'a> RemoteSnapshot<'a> {
    /// Returns `None` for a path on this machine.
    pub(super) fn parse(given: &'a str) -> Option<Self> {
        let at = given.find(":/").filter(|_| !Path::new(given).exists())?;
        let (host, path) = (&given[..at], &given[at + 1..]);
        (!host.contains('/') && !path.starts_with("//")).then_some(Self { host, path })
    }

    /// Where [`Self::download`] writes the snapshot.
    pub(super) fn file_in(&self, directory: &Path) -> PathBuf {
        directory.join(Path::new(self.path).file_name().unwrap_or_default()).with_extension("db")
    }

    /// Writes the snapshot into a new private directory, unzipped.
    pub(super) async fn download(
        &self,
        target: &TargetOptions,
        into: &Path,
    ) -> Result<(), Failure> {
        let Self { host: name, path } = *self;
        let place = PlaceArgs { on: Some(name.to_owned()), target: target.clone() };
        let (host, _) = place.reached().await?.swap_remove(0);
        let fetch = async {
            DirBuilder::new().mode(0o700).create(into)?;
            let test = format!(
                r#"for it in {0} {0}/member; do [ ! -f "$it/snap/db" ] || printf %s "$it"; done"#,
                quote(path)
            );
            let member = host
                .connection
                .run(Command::new(test).run_as(host.run_as.clone()))
                .await?
                .stdout_text();
            if !member.is_empty() {
                let file = File::options()
                    .read(true)
                    .write(true)
                    .create_new(true)
                    .open(self.file_in(into))?;
                let written =
                    write_snapshot(host.connection, host.run_as, &Silent, &member, file).await;
                return Ok(written.map_err(|why| format!("its data may lack writes: {why}"))?);
            }
            let (mut file, unzipped) = (into.join("download.zip"), into.join("unzipped"));
            download(&*host.connection, host.run_as, path, &File::create(&file)?).await?;
            if let Some(archive) = Archive::at(&file) {
                archive.unpack(&unzipped)?;
                file = archive.snapshot_in(&unzipped);
            }
            Ok::<_, Box<dyn Error + Send + Sync>>(fs::rename(file, self.file_in(into))?)
        };
        fetch.await.map_err(|error| {
            Failure::new(Kind::Refused, format!("cannot download `{path}` from {name}: {error}"))
                .hint("nothing was changed; `rrecover diagnose` lists the copies on the hosts")
        })
    }
}
