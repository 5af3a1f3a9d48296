//! Replaces a server's SQLite database with that of a backup.

use super::super::{ModuleError, Outcome};
use super::Task;
use crate::formats::sqlite;
use serde_json::json;
use std::os::unix::fs::PermissionsExt as _;

/// The old files get second names first, so that the path has a database at every moment: without one, the server
/// would start empty. The old log has to go before the new file arrives, because SQLite would apply it to that.
/// A server that keeps trying to open a damaged database ignores SIGTERM.
const SWAP: &str = r#"timeout 10 systemctl stop "$unit" || kill -KILL $(systemctl show "$unit" -p MainPID | sed -n 's/.*=\([1-9]\)/\1/p') || :
systemctl stop "$unit"
aside=$(mktemp -d "$database.rrecover-${directory##*/}.XXXX")
for file in "$database" "$database-wal"; do [ ! -e "$file" ] || ln "$file" "$aside/"; done
rmdir "$aside" 2>/dev/null || :
sync_disks "$database.new"
rm -f "$database-wal" "$database-shm"
mv -f "$database.new" "$database"
relabel "$database"
sync_disks "$database"
systemctl enable --quiet "$unit""#;

/// The server is stopped only after the copy has been checked, and is on its disk.
pub(super) async fn restore(
    task: Task<'_>,
    path: &str,
    archive: &str,
    unit: &str,
) -> Result<Outcome, ModuleError> {
    let private =
        tempfile::Builder::new().permissions(std::fs::Permissions::from_mode(0o700)).tempdir();
    let private = private.map_err(|error| {
        ModuleError::Failed(format!("cannot create a temporary directory: {error}"))
    })?;
    let copy = sqlite::unpack(archive.as_ref(), private.path()).await;
    let copy = copy.map_err(|why| ModuleError::Failed(format!("`{archive}` {why}")))?;
    let script = task.script()?.set("database", path).set("unit", unit);
    let directory = script.clone().then(r#"umask 077; mkdir -p "${database%/*}""#);
    directory.run(task.context, "creating the database's directory", "mkdir").await?;
    task.delegate("copy", json!({"src": copy.path, "dest": format!("{path}.new"), "mode": "0600"}))
        .await?;
    script.then(SWAP).run(task.context, "replacing the database", "mv").await?;
    Ok(Outcome::changed(format!("restored {path} at revision {}", copy.revision)))
}
