//! Opens the copy of a server's SQLite database: a tar file with the database and its write-ahead log.

use rusqlite::{Connection, OpenFlags};
use std::error::Error;
use std::fs::File;
use std::path::{Path, PathBuf};

/// The files in the archive. No other name in it is used as a path.
const FILES: [&str; 2] = ["state.db", "state.db-wal"];
/// Each row of the table `kine` is one revision of a key.
const SUMMARY: &str = "SELECT (SELECT MAX(id) FROM kine), COUNT(*) FROM kine \
    WHERE id IN (SELECT MAX(id) FROM kine GROUP BY name) AND deleted = 0 AND name LIKE '/%'";

/// A database in one file, which has passed SQLite's integrity check.
#[derive(Debug)]
pub(crate) struct Database {
    pub(crate) path: PathBuf,
    pub(crate) revision: i64,
    pub(crate) keys: u64,
}

/// Unpacks `archive` into a private `directory`, applies the log, and checks the result.
///
/// # Errors
/// The reason why the archive has no intact database of a cluster.
pub(crate) async fn unpack(archive: &Path, directory: &Path) -> Result<Database, String> {
    let (archive, directory) = (archive.to_owned(), directory.to_owned());
    let opening = tokio::task::spawn_blocking(move || {
        open(&archive, &directory).map_err(|it| it.to_string())
    });
    let opened = opening.await.map_err(|error| error.to_string())?;
    opened.map_err(|error| format!("has no intact SQLite database: {error}"))
}

fn open(archive: &Path, directory: &Path) -> Result<Database, Box<dyn Error>> {
    for entry in tar::Archive::new(File::open(archive)?).entries()? {
        let mut entry = entry?;
        if let Some(name) = FILES.iter().find(|it| *entry.path_bytes() == *it.as_bytes()) {
            std::io::copy(&mut entry, &mut File::create(directory.join(name))?)?;
        }
    }
    let path = directory.join(FILES[0]);
    let database = Connection::open_with_flags(&path, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
    database.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))?;
    let verdict: String = database.query_row("PRAGMA integrity_check(1)", [], |row| row.get(0))?;
    if verdict != "ok" {
        return Err(verdict.into());
    }
    let (revision, keys): (i64, i64) = database.query_row(SUMMARY, [], |row| row.try_into())?;
    database.close().map_err(|(_, error)| error)?;
    Ok(Database { path, revision, keys: keys.unsigned_abs() })
}
