//! Reads etcd's members from a host's write-ahead log, for when its database cannot be read.

use super::copy::{Copier, Files};
use crate::screen::Screen;
use rrecover_backup::Temporary;
use rrecover_model::status::{EtcdHost, Member};
use rrecover_options::shared::OutputForm;
use rrecover_salvage::{Options, etcd};
use rrecover_ssh::{Connection, RunAs};
use std::sync::Arc;

/// Returns the members at the end of the host's log.
///
/// # Errors
/// The reason why the files cannot be copied, or do not show the members.
pub async fn logged_members(
    connection: Arc<dyn Connection>,
    run_as: Option<RunAs>,
    etcd: &EtcdHost,
) -> Result<Vec<Member>, String> {
    let files = Files::of_etcd(connection.host(), etcd, &etcd.data.path);
    let directory = Temporary::new().map_err(|failure| failure.message)?;
    let screen = Screen::new(OutputForm::Human, 0);
    let copier = Copier { connection, run_as, screen: &screen };
    let copied = copier.copy_all(&files, directory.path()).await;
    screen.idle();
    copied?;
    let read = move || {
        let (database, log) = (directory.path().join("db"), directory.path().join("log"));
        etcd::Member::read(&database, &log, Options::default())?.members(&log)
    };
    let members = tokio::task::spawn_blocking(read).await.map_err(|error| error.to_string())?;
    let members = members.map_err(|error| error.to_string())?;
    members.ok_or_else(|| format!("the write-ahead log in {} has a gap", etcd.data.path))
}
