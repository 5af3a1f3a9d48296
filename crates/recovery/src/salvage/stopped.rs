//! Reads a copy of a member's files on this machine, where no etcd on its host can read them.

use super::copy::{Copier, Files};
use rrecover_backup::{Console, Temporary};
use rrecover_salvage::{Error, Options, etcd};
use rrecover_ssh::{Connection, RunAs};
use rrecover_state::status::{EtcdHost, Member};
use std::fs::File;
use std::path::Path;
use std::sync::Arc;

/// Returns the members at the end of the host's log.
///
/// # Errors
/// The reason why the files cannot be copied, or do not show the members.
pub async fn logged_members(
    connection: Arc<dyn Connection>,
    run_as: Option<RunAs>,
    console: &dyn Console,
    etcd: &EtcdHost,
) -> Result<Vec<Member>, String> {
    let files = Files::of_etcd(connection.host(), etcd, &etcd.data.path);
    let members =
        read(connection, run_as, console, &files, |member, log| Ok(member.members(log)?)).await?;
    members.ok_or_else(|| format!("the write-ahead log in {} has a gap", etcd.data.path))
}

/// Writes a snapshot with every write of the member directory `path` into the empty `file`.
///
/// # Errors
/// The reason why the files cannot be copied, or may lack writes.
pub async fn write_snapshot(
    connection: Arc<dyn Connection>,
    run_as: Option<RunAs>,
    console: &dyn Console,
    path: &str,
    file: File,
) -> Result<(), String> {
    let files = Files::of_member(connection.host(), path);
    let write = move |member: etcd::Member, _: &Path| member.write(&file, Options::default());
    read(connection, run_as, console, &files, write).await?.doubt.map_or(Ok(()), Err)
}

/// Copies the files, and calls `work` with the member and the directory of its log.
async fn read<T: Send + 'static>(
    connection: Arc<dyn Connection>,
    run_as: Option<RunAs>,
    console: &dyn Console,
    files: &Files,
    work: impl FnOnce(etcd::Member, &Path) -> Result<T, Error> + Send + 'static,
) -> Result<T, String> {
    let directory = Temporary::new().map_err(|failure| failure.message)?;
    let copier = Copier { connection, run_as, console };
    let copied = copier.copy_all(files, directory.path()).await;
    console.idle();
    copied?;
    let read = move || {
        let (database, log) = (directory.path().join("db"), directory.path().join("log"));
        work(etcd::Member::read(&database, &log, Options::default())?, &log)
    };
    let result = tokio::task::spawn_blocking(read).await.map_err(|error| error.to_string())?;
    result.map_err(|error| error.to_string())
}
