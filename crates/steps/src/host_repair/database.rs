//! Replaces a server's SQLite database: with that of a backup, with one that a run has kept, or with a deleted one.

use super::Task;
use crate::{ModuleError, Outcome};
use rrecover_base::quote;
use rrecover_formats::sqlite;
use rrecover_playbook::modules::find;
use rrecover_state::kube::server::DeletedDatabase;
use serde_json::json;

/// Calls a function of `database.sh`.
async fn call(task: Task<'_>, path: &str, words: &[&str]) -> Result<(), ModuleError> {
    let words: Vec<_> = words.iter().map(|word| quote(word)).collect();
    let script = task.script()?.set("database", path).then(include_str!("database.sh"));
    script.then(&words.join(" ")).run(task.context, "replacing the database", "mv").await.map(drop)
}

/// The server is stopped only after the copy has been checked, and is on its disk.
///
/// Pods outlive the server, and would resume their watches at revisions that the old data has yet to reach. So the
/// revision becomes the time in milliseconds, which exceeds that of any earlier database, also of one that is lost.
pub(super) async fn restore(
    task: Task<'_>,
    path: &str,
    archive: &str,
    unit: &str,
) -> Result<Outcome, ModuleError> {
    let directory = tempfile::tempdir().map_err(|error| {
        ModuleError::Failed(format!("cannot create a temporary directory: {error}"))
    })?;
    let unusable = |why| ModuleError::Failed(format!("`{archive}` {why}"));
    let copy = sqlite::unpack(archive.as_ref(), directory.path()).await.map_err(unusable)?;
    copy.raise_revision(jiff::Timestamp::now().as_millisecond()).map_err(unusable)?;
    let bytes = std::fs::metadata(&copy.path).map_err(|error| unusable(error.into()))?.len();
    call(task, path, &["make_room", &bytes.div_ceil(1024).to_string()]).await?;
    let upload = find("copy").ok_or_else(|| ModuleError::Failed("no `copy` module".into()))?;
    task.delegate(upload, json!({"src": copy.path, "dest": format!("{path}.new"), "mode": "0600"}))
        .await?;
    call(task, path, &["install_database", unit]).await?;
    Ok(Outcome::changed(format!("restored {path} at revision {}", copy.revision)))
}

/// Puts back the database that this run has replaced.
pub(super) async fn put_back(
    task: Task<'_>,
    path: &str,
    unit: &str,
) -> Result<Outcome, ModuleError> {
    call(task, path, &["put_back", unit]).await?;
    Ok(Outcome::changed(format!("put the earlier {path} back")))
}

pub(super) async fn undelete(
    task: Task<'_>,
    path: &str,
    from: &DeletedDatabase,
) -> Result<Outcome, ModuleError> {
    call(task, path, &["undelete", &from.database, from.log.as_deref().unwrap_or_default()])
        .await?;
    Ok(Outcome::changed(format!("wrote {path} back")))
}
