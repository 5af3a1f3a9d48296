//! Checks a copy of a datastore's files: those of SQLite, which k3s serves as long as it reads no damaged page, and those
//! that a log calls damaged. Such a line may be old, or about something else.

use super::session::Session;
use rrecover_backup::Temporary;
use rrecover_base::quote;
use rrecover_formats::{sqlite, wal};
use rrecover_probe::{blames_data, download, read_copy};
use rrecover_ssh::{Command, Connection, Pool, RunAs};
use rrecover_state::kube::server::{Datastore, ServerFacts};
use rrecover_state::status::{ClusterStatus, DataContent, EtcdHost, HostStatus, LogSign, Unit};
use rrecover_state::wanted::WantedCluster;
use std::path::Path;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

/// The timeout for listing a datastore's files.
const LISTING: Duration = Duration::from_secs(30);

/// How often a SQLite database is copied. Its log starts over after about 4 MB of writes.
const ATTEMPTS: usize = 3;

/// A server usually starts within so many seconds.
const STARTS_WITHIN: i64 = 60;

/// Whether the files are intact, or else what is wrong with them.
pub(super) type Integrity = Result<(), String>;

impl Session {
    /// Adds the result of the check to each host that needs one. Copies no database of more than `most_bytes`.
    pub(super) async fn check_datastores(
        &self,
        pool: &Pool,
        wanted: &WantedCluster,
        status: &mut ClusterStatus,
        most_bytes: u64,
    ) {
        let past = || self.past.lock().unwrap_or_else(PoisonError::into_inner);
        for (name, host) in &mut status.hosts {
            let database = sqlite_to_check(host);
            let etcd = host.etcd.as_mut().filter(|etcd| is_suspect(etcd, most_bytes));
            if database.is_none() && etcd.is_none() {
                continue;
            }
            // Only a repair replaces the files.
            let key = (name.clone(), wanted.progress.repaired.len());
            let mut integrity = past().integrity.get(&key).cloned();
            if integrity.is_none()
                && let Ok(connection) = pool.connect(name).await
            {
                let files = Files { connection, run_as: pool.run_as(name) };
                integrity = match (&database, &etcd) {
                    (Some(path), _) => files.of_sqlite(path, most_bytes).await,
                    (_, Some(etcd)) => files.of_etcd(etcd).await,
                    (None, None) => None,
                };
                past().integrity.extend(integrity.clone().map(|it| (key, it)));
            }
            if let Some(etcd) = etcd.filter(|_| database.is_none() && integrity == Some(Ok(()))) {
                etcd.log.signs.retain(|sign| *sign != LogSign::DiskBroken);
                etcd.marks.copies.clear();
            } else if let (Some(Ok(kube)), Some(_)) = (&mut host.kube, database)
                && let Some(server) = &mut kube.facts.server
            {
                server.integrity = integrity;
            }
        }
    }
}

/// Returns the path of the host's SQLite database, if its server runs, has logged that one is damaged, was stopped for a
/// salvage, exits, or hangs in its start. k3s logs that error for five minutes, and then nothing.
fn sqlite_to_check(host: &HostStatus) -> Option<String> {
    let (server, now) = (host.server()?, host.kube()?.facts.system.now);
    let is_pending = host.etcd.as_ref().is_some_and(|it| it.marks.salvage_marks.is_pending);
    suspect_database(server, now, is_pending)
}

fn suspect_database(server: &ServerFacts, now: i64, is_pending: bool) -> Option<String> {
    let hangs = server.service.started.is_some_and(|at| now - at > STARTS_WITHIN);
    let is_suspect = match server.state {
        Unit::Active => server.deleted.is_none(),
        Unit::Activating => is_pending || hangs,
        _ => is_pending,
    };
    (is_suspect || server.has_exited() || server.suspicion().is_some()).then_some(())?;
    let Datastore::Sqlite { path, .. } = &server.datastore else { return None };
    Some(path.clone())
}

/// Whether only the log calls a member's data damaged. If etcd exits with that error, it has checked the files itself.
fn is_suspect(etcd: &EtcdHost, most_bytes: u64) -> bool {
    etcd.log.signs.contains(&LogSign::DiskBroken)
        && etcd.own_view.is_err()
        && !etcd.stored.database_damaged
        && !etcd.log.crash.as_deref().is_some_and(blames_data)
        && matches!(etcd.data.content, DataContent::Present { db_bytes, .. } if db_bytes <= most_bytes)
}

/// Reads a host's files, and writes nothing there.
struct Files {
    connection: Arc<dyn Connection>,
    run_as: Option<RunAs>,
}

impl Files {
    async fn output(&self, script: &str) -> Option<String> {
        let command = Command::new(script).run_as(self.run_as.clone()).deadline(LISTING);
        let output = self.connection.run(command).await.ok()?;
        output.success().then(|| output.stdout_text())
    }

    async fn copy(&self, path: &str, to: &Path) -> Option<u64> {
        download(&*self.connection, self.run_as.clone(), path, &sqlite::create(to).ok()?).await.ok()
    }

    /// Returns `None` without a consistent copy.
    async fn of_sqlite(&self, path: &str, most_bytes: u64) -> Option<Integrity> {
        let bytes = self.output(&format!("wc -c <{}", quote(path))).await?;
        (bytes.trim().parse::<u64>().ok()? <= most_bytes).then_some(())?;
        for _ in 0..ATTEMPTS {
            if let Some(integrity) = self.of_sqlite_copy(path).await {
                return Some(integrity);
            }
        }
        None
    }

    /// As in a backup, the log must not start over while the copy is made.
    async fn of_sqlite_copy(&self, path: &str) -> Option<Integrity> {
        let log = format!("{path}-wal");
        let (database, directory) = (quote(path), Temporary::new().ok()?);
        let generation = format!(
            "od -An -tx1 -N 32 {} 2>/dev/null | grep . || stat -L -c 'no log %y' {database}",
            quote(&log)
        );
        let before = self.output(&generation).await?;
        let [first, second] = sqlite::FILES.map(|name| directory.path().join(name));
        self.copy(path, &first).await?;
        if !before.starts_with("no log") {
            self.copy(&log, &second).await?;
        }
        (self.output(&generation).await? == before).then_some(())?;
        match sqlite::check(directory.path()).await {
            Ok(_) => Some(Ok(())),
            Err(sqlite::Error::Damaged(why)) => Some(Err(why)),
            Err(sqlite::Error::Local(_)) => None,
        }
    }

    /// Checks every page of the database, and every record of the write-ahead log.
    async fn of_etcd(&self, etcd: &EtcdHost) -> Option<Integrity> {
        let member = format!("{}/member", etcd.data.path);
        let database = format!("{member}/snap/db");
        #[expect(
            clippy::redundant_closure_for_method_calls,
            reason = "a method is not generic over its type's lifetime"
        )]
        let pages = read_copy(&*self.connection, self.run_as.clone(), &database, |it| it.check());
        if let Err(why) = pages.await {
            return Some(Err(why));
        }
        let own = etcd.layout.as_ref().and_then(|it| it.wal_dir.clone());
        let (log, directory) = (own.unwrap_or(format!("{member}/wal")), Temporary::new().ok()?);
        let copy = directory.path().join("segment");
        for name in self.output(&format!("cd {} && ls -- *.wal", quote(&log))).await?.lines() {
            let bytes = self.copy(&format!("{log}/{name}"), &copy).await?;
            // A segment ends with the first record past its nominal size.
            (bytes <= 2 * wal::MAX_BYTES as u64).then_some(())?;
            let bytes = std::fs::read(&copy).ok()?;
            if let Err(why) =
                (wal::Tail { name, size: bytes.len(), start: 0, bytes: &bytes }).commit()
            {
                return Some(Err(why.to_string()));
            }
        }
        Some(Ok(()))
    }
}

#[cfg(test)]
#[cfg(feature = "test-hosts")]
mod tests {
    use super::*;
    use rrecover_ssh::LocalConnection;
    use std::os::unix::fs::FileExt as _;

    #[test]
    fn the_database_of_a_server_that_keeps_exiting_is_checked_whatever_it_logs() {
        let datastore = Datastore::Sqlite { path: "/state.db".into(), is_lost: false };
        for (state, is_checked) in
            [(Unit::Failed, true), (Unit::Activating, true), (Unit::Inactive, false)]
        {
            let server =
                ServerFacts { state, datastore: datastore.clone(), ..ServerFacts::default() };
            assert_eq!(suspect_database(&server, 0, false).is_some(), is_checked, "{state:?}");
        }
    }

    #[tokio::test]
    async fn a_sqlite_database_is_damaged_only_if_its_file_is() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("state.db").display().to_string();
        let database = rusqlite::Connection::open(&path).unwrap();
        let rows = "PRAGMA journal_mode=WAL; CREATE TABLE kine (id INTEGER PRIMARY KEY, name, deleted, value);
            INSERT INTO kine VALUES (1, '/a', 0, zeroblob(20000))";
        database.execute_batch(rows).unwrap();
        let files = Files { connection: Arc::new(LocalConnection::new("here")), run_as: None };
        assert_eq!(files.of_sqlite(&path, u64::MAX).await, Some(Ok(())));
        assert_eq!(files.of_sqlite(&path, 1).await, None);
        drop(database);
        std::fs::File::options()
            .write(true)
            .open(&path)
            .unwrap()
            .write_at(&[7; 9000], 4096)
            .unwrap();
        assert!(matches!(files.of_sqlite(&path, u64::MAX).await, Some(Err(_))));
    }
}
