//! Reads a copy of a host's etcd database on this machine. This works while etcd and the API are down.

use rrecover_base::quote;
use rrecover_formats::snapshot_file::bolt::{BoltError, Database};
use rrecover_ssh::{Command, Connection, RunAs, Sink, files};
use std::io::Write;
use std::time::Duration;

/// The timeout for one copy. A database has up to 8 GiB.
const COPYING: Duration = Duration::from_mins(15);
/// A copy that was made while etcd wrote may be inconsistent.
const ATTEMPTS: usize = 3;

/// Copies the database at `path`, and runs `ask` on it. The copy has no name, so it ends with this process.
///
/// # Errors
/// The reason why the file could not be copied or read.
pub async fn read_copy<T>(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    path: &str,
    ask: impl Fn(&mut Database<'_>) -> Result<T, BoltError>,
) -> Result<T, String> {
    let mut reason = String::new();
    for _ in 0..ATTEMPTS {
        let file = tempfile::tempfile().map_err(|why| format!("cannot copy {path}: {why}"))?;
        let bytes = download(connection, run_as.clone(), path, &file)
            .await
            .map_err(|why| format!("cannot copy {path}: {why}"))?;
        match Database::open(&file, bytes).and_then(|mut database| ask(&mut database)) {
            Ok(answer) => return Ok(answer),
            Err(error) => reason = format!("cannot read {path}: {error}"),
        }
    }
    Err(reason)
}

/// Copies a host's file into `file`, and returns its size in bytes, or the reason for a failure.
pub async fn download(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    path: &str,
    file: impl Write,
) -> Result<u64, String> {
    save_output(connection, run_as, format!("cat -- {}", quote(path)), file).await
}

/// Like [`download`], for what a script prints.
pub async fn save_output(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    script: String,
    mut file: impl Write,
) -> Result<u64, String> {
    let (sender, mut pieces) = tokio::sync::mpsc::channel::<bytes::Bytes>(16);
    let command = Command::new(script).run_as(run_as);
    let write = async move {
        let mut bytes = 0;
        while let Some(piece) = pieces.recv().await {
            file.write_all(&piece)?;
            bytes += piece.len() as u64;
        }
        Ok::<_, std::io::Error>(bytes)
    };
    let (output, written) =
        tokio::join!(connection.run(command.stdout(Sink::Pieces(sender)).deadline(COPYING)), write);
    let (written, output) =
        (written.map_err(|error| error.to_string())?, output.map_err(|error| error.to_string())?);
    if output.success() { Ok(written) } else { Err(files::words(&output)) }
}
