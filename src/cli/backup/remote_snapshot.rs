//! Downloads `-e etcd_snapshot=HOST:/PATH`, so that it is checked like any other snapshot before a host is changed.

use super::place::PlaceArgs;
use crate::cli::options::TargetOptions;
use rrecover_backup::EtcdHosts as _;
use rrecover_base::error::{Failure, Kind};
use rrecover_formats::snapshot_file::zipped::Archive;
use rrecover_probe::download;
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
