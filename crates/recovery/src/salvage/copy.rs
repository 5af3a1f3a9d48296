//! Copies a datastore's files to this machine.

use crate::screen::Screen;
use rrecover_formats::sqlite;
use rrecover_model::script::{PREAMBLE, variables};
use rrecover_model::status::{DataContent, EtcdHost};
use rrecover_probe::save_output;
use rrecover_ssh::{Command, Connection, RunAs, files, quote};
use rrecover_steps::FINGERPRINT;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The timeout for listing the files, which reads the log's last segment or all of SQLite's files.
const LISTING: Duration = Duration::from_secs(300);
/// A copy that was made while the datastore wrote may be inconsistent.
const ATTEMPTS: usize = 3;

/// Prints the fingerprint, then `BYTES MTIME PATH` for each file. `.broken` is a segment before etcd repaired it.
/// Raft's snapshots have the members; a large one also has the data of etcd's API v2, and is left out.
const LIST: &str = r#"fingerprint "$database" "$log"
for file in "$database" "$log" "$log"/*.wal "$log"/*.wal.broken; do
    [ ! -f "$file" ] || stat -L -c '%s %Y %n' -- "$file" || exit
done
find -L "${database%/*}" -maxdepth 1 -name '*.snap' -size -1024k -exec stat -L -c '%s %Y %n' -- {} + 2>/dev/null || :"#;

/// The files of one host's datastore.
pub(super) struct Files {
    pub(super) host: String,
    /// The database, and its log: a directory of segments for etcd, and a file for SQLite.
    pub(super) paths: [String; 2],
    pub(super) is_sqlite: bool,
    /// The size of the database, if known.
    pub(super) bytes: u64,
}

impl Files {
    pub(super) fn of_sqlite(host: &str, path: &str) -> Self {
        Self {
            host: host.to_owned(),
            paths: [path.to_owned(), format!("{path}-wal")],
            is_sqlite: true,
            bytes: 0,
        }
    }

    /// In data that was moved aside, `member/wal` is a link to a log that has a directory of its own.
    pub(super) fn of_etcd(host: &str, etcd: &EtcdHost, directory: &str) -> Self {
        let own = etcd
            .layout
            .as_ref()
            .and_then(|it| it.wal_dir.clone())
            .filter(|_| directory == etcd.data.path);
        let paths = [
            format!("{directory}/member/snap/db"),
            own.unwrap_or(format!("{directory}/member/wal")),
        ];
        let bytes = if let DataContent::Present { db_bytes, .. } = etcd.data.content {
            db_bytes
        } else {
            0
        };
        Self { host: host.to_owned(), paths, is_sqlite: false, bytes }
    }
}

/// Reads a host's files, and shows the progress.
pub(super) struct Copier<'a> {
    pub(super) connection: Arc<dyn Connection>,
    pub(super) run_as: Option<RunAs>,
    pub(super) screen: &'a Screen,
}

struct Metered<F>(File, F);

impl<F: Fn(u64)> Write for Metered<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes).inspect(|written| self.1(*written as u64))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl Copier<'_> {
    /// Copies the files to `db` and `log` in `into`. Returns their fingerprint and their size in bytes.
    pub(super) async fn copy_all(
        &self,
        files: &Files,
        into: &Path,
    ) -> Result<(String, u64), String> {
        let [database, log] = &files.paths;
        let mut listing = self.list(files).await?;
        for _ in 0..ATTEMPTS {
            let listed = listing.lines().skip(1).filter_map(|line| {
                let mut words = line.splitn(3, ' ');
                Some((words.next()?.parse::<u64>().ok()?, words.nth(1)?))
            });
            let bytes = listed.clone().map(|(bytes, _)| bytes).sum();
            self.screen.moving(&format!("Copying the data of {}", files.host), Some(bytes));
            if !files.is_sqlite {
                // An earlier attempt may have copied a segment that is now purged.
                let _ = std::fs::remove_dir_all(into.join("log"));
                std::fs::create_dir(into.join("log")).map_err(|error| error.to_string())?;
            }
            for (_, path) in listed {
                let name = match Path::new(path).file_name() {
                    _ if path == database => "db".into(),
                    Some(name) if path != log => Path::new("log").join(name),
                    _ => "log".into(),
                };
                self.copy(path, &into.join(name)).await?;
            }
            let before = std::mem::replace(&mut listing, self.list(files).await?);
            if before == listing {
                return Ok((listing.lines().next().unwrap_or_default().trim().to_owned(), bytes));
            }
        }
        Err("the files change while they are copied: stop the datastore, and try again".to_owned())
    }

    async fn list(&self, Files { paths: [database, log], .. }: &Files) -> Result<String, String> {
        let script =
            [&variables(&[("database", database), ("log", log)]), PREAMBLE, FINGERPRINT, LIST]
                .concat();
        let command = Command::new(script).run_as(self.run_as.clone()).deadline(LISTING);
        let output = self.connection.run(command).await.map_err(|error| error.to_string())?;
        if output.success() { Ok(output.stdout_text()) } else { Err(files::words(&output)) }
    }

    /// Copies one file. If the disk fails to read it, the sectors that it cannot read become zeros.
    pub(super) async fn copy(&self, path: &str, to: &Path) -> Result<(), String> {
        let quoted = quote(path);
        let mut reason = String::new();
        for script in
            [format!("cat -- {quoted}"), format!("dd if={quoted} bs=4096 conv=noerror,sync")]
        {
            let file = sqlite::create(to)
                .map_err(|error| format!("cannot write {}: {error}", to.display()))?;
            let file = Metered(file, self.screen.meter());
            match save_output(&*self.connection, self.run_as.clone(), script, file).await {
                Ok(_) => return Ok(()),
                Err(why) if reason.is_empty() => reason = why,
                Err(_) => {}
            }
            if !reason.contains("Input/output error") {
                break;
            }
        }
        Err(format!("cannot copy {path}: {reason}"))
    }
}
