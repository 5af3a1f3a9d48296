//! Fetches a snapshot from a host to this machine. It may be gigabytes in size, so it is read and hashed only once: the
//! checksums of the received bytes also verify the file on the host.

use crate::{Context, ModuleError};
use bytes::Bytes;
use rrecover_base::quote;
use rrecover_formats::snapshot_file::{Digests, PassingDigest};
use rrecover_ssh::{Sink, files};
use std::io::{BufWriter, Write as _};
use std::path::Path;
use tempfile::NamedTempFile;
use tokio::sync::mpsc::{Receiver, channel};

/// How many SSH packets, of 32 KiB each, may be queued for writing to disk.
const WAITING: usize = 128;

/// A downloaded snapshot in a temporary file, which is deleted unless `keep` is called.
pub(super) struct Fetched {
    file: NamedTempFile,
    pub(super) digests: Digests,
}

pub(super) async fn fetch(context: &Context, path: &str) -> Result<Fetched, ModuleError> {
    let directory = &context.run_dir;
    let file = NamedTempFile::new_in(directory).map_err(|error| unwritable(directory, &error))?;
    let (sender, pieces) = channel(WAITING);
    let writing = tokio::task::spawn_blocking(move || write(pieces, file));
    let command = context.command(format!("cat <{}", quote(path))).stdout(Sink::Pieces(sender));
    let output = context.connection.run(command).await;
    // The write error is checked first, because a full local disk also makes the command fail.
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
    /// Renames the file to `path`. Fails unless its size is `bytes`, the size of the file on the host.
    pub(super) fn keep(self, path: &Path, bytes: u64) -> Result<(), ModuleError> {
        let found = self.file.as_file().metadata().map_err(|error| unwritable(path, &error))?.len();
        if found != bytes {
            let path = path.display();
            return Err(ModuleError::Failed(format!(
                "downloaded {found} bytes of {path}, expected {bytes}"
            )));
        }
        self.file.persist(path).map(drop).map_err(|error| unwritable(path, &error.error))
    }
}

fn unwritable(path: &Path, error: &std::io::Error) -> ModuleError {
    ModuleError::Failed(format!("cannot write the snapshot to `{}`: {error}", path.display()))
}
