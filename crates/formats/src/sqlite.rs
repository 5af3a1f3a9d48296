//! Opens the copy of a server's SQLite database: the database and its write-ahead log, usually in a tar file.
//! Also writes a new one.

use crate::snapshot_file::bolt;
use rusqlite::{Connection, ErrorCode, OpenFlags};
use std::fs::File;
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// The files of a copy. No other name in an archive is used as a path.
pub const FILES: [&str; 2] = ["state.db", "state.db-wal"];
/// Each row of the table `kine` is one revision of a key.
const KEYS: &str = "FROM kine WHERE id IN (SELECT MAX(id) FROM kine GROUP BY name) AND deleted = 0";

/// A database in one file, which has passed SQLite's integrity check.
#[derive(Debug)]
pub struct Database {
    pub path: PathBuf,
    pub revision: i64,
    pub keys: u64,
    /// The keys under `/bootstrap/`, each of which is named after the token that decrypts it.
    pub bootstrap_keys: Vec<String>,
    /// Whether the API server has encrypted any object.
    pub is_encrypted: bool,
}

/// Why a copy is not known to be an intact database of a cluster.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// SQLite rejects the content.
    #[error("has no intact SQLite database: {0}")]
    Damaged(String),
    /// A failure on this machine, which says nothing about the content.
    #[error("cannot be checked: {0}")]
    Local(#[from] io::Error),
}

impl From<rusqlite::Error> for Error {
    fn from(error: rusqlite::Error) -> Self {
        match error.sqlite_error_code() {
            // The generic code is that of a missing table, and of an unknown file format.
            None
            | Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::Unknown) => {
                Self::Damaged(error.to_string())
            }
            Some(_) => Self::Local(io::Error::other(error)),
        }
    }
}

impl Database {
    /// Raises the revision to `at_least`, and marks all earlier ones as compacted. Returns the new revision.
    ///
    /// The row that records the last compaction becomes the newest. Otherwise the server would compact the gap in batches.
    pub fn raise_revision(&self, at_least: i64) -> Result<i64, Error> {
        let revision = at_least.max(self.revision + 1);
        let database = Connection::open_with_flags(&self.path, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
        database.execute_batch(&format!(
            "DELETE FROM kine WHERE name = 'compact_rev_key';
            INSERT INTO kine (id, name, created, deleted, create_revision, prev_revision, lease, value)
            VALUES ({revision}, 'compact_rev_key', 1, 0, 0, {revision}, 0, x'')"
        ))?;
        database.close().map_err(|(_, error)| error)?;
        Ok(revision)
    }
}

/// Writes a new database with the table of a server, which adds the indexes when it starts.
pub struct Writer(Connection);

impl Writer {
    /// Creates the database, which only this user can read.
    pub fn create(path: &Path) -> Result<Self, Error> {
        create(path)?;
        let database = Connection::open(path)?;
        database.execute_batch(
            "PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF; BEGIN;
            CREATE TABLE kine (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT, created INTEGER, deleted INTEGER,
                create_revision INTEGER, prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB)",
        )?;
        Ok(Self(database))
    }

    /// Adds a row. `numbers` are its columns from `created` to `lease`.
    pub fn insert(
        &self,
        id: i64,
        name: &[u8],
        numbers: [i64; 5],
        value: &[u8],
    ) -> Result<(), Error> {
        let (name, [created, deleted, first, previous, lease]) =
            (String::from_utf8_lossy(name), numbers);
        self.0.execute(
            "INSERT INTO kine VALUES (?, ?, ?, ?, ?, ?, ?, ?, x'')",
            (id, name, created, deleted, first, previous, lease, value),
        )?;
        Ok(())
    }

    /// Adds the keys of an etcd snapshot that has no history, and does [`Self::finish`].
    pub fn copy_snapshot(self, snapshot: &Path) -> Result<(), Error> {
        let (file, mut id, mut result) = (File::open(snapshot)?, 1, Ok(()));
        let read = bolt::Database::open(&file, file.metadata()?.len()).and_then(|mut database| {
            database.revisions("/", |key, value| {
                if let (Some(value), Ok(())) = (value, &result) {
                    id += 1;
                    result = self.insert(id, key.as_bytes(), [1, 0, 0, 0, 0], &value);
                }
            })
        });
        read.map_err(|error| Error::Damaged(error.to_string())).and(result)?;
        self.finish(id + 1)
    }

    /// Marks all revisions before this new one as compacted, and closes the database.
    pub fn finish(self, revision: i64) -> Result<(), Error> {
        self.insert(revision, b"compact_rev_key", [1, 0, 0, revision, 0], &[])?;
        self.0.execute_batch("COMMIT")?;
        Ok(self.0.close().map_err(|(_, error)| error)?)
    }
}

/// Creates one of the [`FILES`], which only this user can read.
pub fn create(path: &Path) -> io::Result<File> {
    File::options().write(true).create(true).truncate(true).mode(0o600).open(path)
}

/// Unpacks `archive` into `directory`, and then does [`check`].
pub async fn unpack(archive: &Path, directory: &Path) -> Result<Database, Error> {
    let (archive, into) = (archive.to_owned(), directory.to_owned());
    let unpacking = tokio::task::spawn_blocking(move || {
        for entry in tar::Archive::new(File::open(archive)?).entries()? {
            let mut entry = entry?;
            if let Some(name) = FILES.iter().find(|it| *entry.path_bytes() == *it.as_bytes()) {
                io::copy(&mut entry, &mut create(&into.join(name))?)?;
            }
        }
        Ok::<_, io::Error>(())
    });
    unpacking.await.map_err(io::Error::from)??;
    check(directory).await
}

/// Applies the log to the database in `directory`, and checks the result.
pub async fn check(directory: &Path) -> Result<Database, Error> {
    let path = directory.join(FILES[0]);
    tokio::task::spawn_blocking(|| open(path)).await.map_err(io::Error::from)?
}

fn open(path: PathBuf) -> Result<Database, Error> {
    let database = Connection::open_with_flags(&path, OpenFlags::SQLITE_OPEN_READ_WRITE)?;
    database.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()))?;
    let verdict: String = database.query_row("PRAGMA integrity_check(1)", [], |row| row.get(0))?;
    if verdict != "ok" {
        return Err(Error::Damaged(verdict.replace('\n', " ")));
    }
    let summary = format!("SELECT (SELECT MAX(id) FROM kine), COUNT(*) {KEYS} AND name LIKE '/%'");
    let (revision, keys): (i64, i64) = database.query_row(&summary, [], |row| row.try_into())?;
    let bootstrap_keys = database
        .prepare(&format!("SELECT name {KEYS} AND name LIKE '/bootstrap/%'"))?
        .query_map([], |row| row.get(0))?
        .collect::<Result<_, _>>()?;
    let encrypted =
        format!("SELECT COUNT(*) > 0 {KEYS} AND substr(value, 1, 8) = CAST('k8s:enc:' AS BLOB)");
    let is_encrypted = database.query_row(&encrypted, [], |row| row.get(0))?;
    database.close().map_err(|(_, error)| error)?;
    Ok(Database { path, revision, keys: keys.unsigned_abs(), bootstrap_keys, is_encrypted })
}
