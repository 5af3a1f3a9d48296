//! A snapshot on its way from a host to this machine. It may have gigabytes, so it is read and hashed once: what holds
//! of the bytes that arrive holds of the host's file, too.

use crate::formats::snapshot_file::{Digests, PassingDigest};
use crate::steps::{Context, ModuleError};
use crate::transport::{Sink, files, quote};
use bytes::Bytes;
use std::io::{BufWriter, Write as _};
use std::path::Path;
use tempfile::NamedTempFile;
use tokio::sync::mpsc::{Receiver, channel};

/// Packets of SSH, of 32 KiB each, that may wait for the disk.
const WAITING: usize = 128;

/// A copy that has no name until it is kept.
pub(super) struct Fetched {
    file: NamedTempFile,
    pub(super) digests: Digests,
}

/// Fetches `path` into the run's directory.
pub(super) async fn fetch(context: &Context, path: &str) -> Result<Fetched, ModuleError> {
    let directory = &context.run_dir;
    let file = NamedTempFile::new_in(directory).map_err(|error| unwritable(directory, &error))?;
    let (sender, pieces) = channel(WAITING);
    let writing = tokio::task::spawn_blocking(move || write(pieces, file));
    let command = context.command(format!("cat <{}", quote(path))).stdout(Sink::Pieces(sender));
    let output = context.connection.run(command).await;
    // First, as a full disk here makes the command fail as well.
    let written = writing.await.unwrap_or_else(|error| Err(error.into()));
    let fetched = written.map_err(|error| unwritable(directory, &error))?;
    let output = output?;
    if !output.success() {
        return Err(ModuleError::Failed(format!("cannot read {path}: {}", files::words(&output))));
    }
    Ok(fetched)
}

fn write(mut pieces: Receiver<Bytes>, file: NamedTempFile) -> std::io::Result<Fetched> {
    let (mut digest, mut writer) =
        (PassingDigest::default(), BufWriter::with_capacity(1 << 20, file));
    while let Some(piece) = pieces.blocking_recv() {
        digest.add(&piece);
        writer.write_all(&piece)?;
    }
    Ok(Fetched { file: writer.into_inner()?, digests: digest.finish() })
}

impl Fetched {
    /// Gives it its name, if it has as many bytes as the host's file.
    pub(super) fn keep(self, path: &Path, bytes: u64) -> Result<(), ModuleError> {
        let found = self.file.as_file().metadata().map_err(|error| unwritable(path, &error))?.len();
        if found != bytes {
            let path = path.display();
            return Err(ModuleError::Failed(format!(
                "{path} arrived with {found} bytes, not {bytes}"
            )));
        }
        self.file.persist(path).map(drop).map_err(|error| unwritable(path, &error.error))
    }
}

fn unwritable(path: &Path, error: &std::io::Error) -> ModuleError {
    ModuleError::Failed(format!("cannot write the snapshot to `{}`: {error}", path.display()))
}
