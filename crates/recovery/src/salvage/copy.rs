//! Copies a datastore's files to this machine.

use rrecover_backup::Console;
use rrecover_base::quote;
use rrecover_formats::sqlite;
use rrecover_probe::save_output;
use rrecover_shell::{PREAMBLE, variables};
use rrecover_ssh::{Command, Connection, RunAs, files};
use rrecover_state::status::{DataContent, EtcdHost};
use rrecover_steps::FINGERPRINT;
use std::fs::File;
use std::io::{self, Seek as _, SeekFrom, Write};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The timeout for listing the files, which reads the log's last segment or all of SQLite's files.
const LISTING: Duration = Duration::from_secs(300);
/// A copy that was made while the datastore wrote may be inconsistent.
const ATTEMPTS: usize = 3;
/// The size in bytes of what a bad sector costs.
const BLOCK: u64 = 4096;
/// The most unreadable blocks of one file. A disk may take seconds for each.
const MOST_BAD_BLOCKS: usize = 1000;

/// Prints the fingerprint, then `BYTES MTIME PATH` for each file. `.broken` is a segment before etcd repaired it.
/// Raft's snapshots have the members; a large one also has the data of etcd's API v2, and is left out.
const LIST: &str = r#"fingerprint "$database" "$log"
for file in "$database" "$log" "$log"/*.wal "$log"/*.wal.broken; do
    [ ! -f "$file" ] || stat -L -c '%s %Y %n' -- "$file" || exit
done
find -L "${database%/*}" -maxdepth 1 -name '*.snap' -size -1024k -exec stat -L -c '%s %Y %n' -- {} + 2>/dev/null || :"#;

/// The files of one host's datastore.
pub(crate) struct Files {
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

    /// `directory` has `snap` and `wal`.
    pub(super) fn of_member(host: &str, directory: &str) -> Self {
        let paths = [format!("{directory}/snap/db"), format!("{directory}/wal")];
        Self { host: host.to_owned(), paths, is_sqlite: false, bytes: 0 }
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
    pub(super) console: &'a dyn Console,
}

struct Metered<'a, F>(&'a File, F);

impl<F: Fn(u64)> Write for Metered<'_, F> {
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
            self.console.moving(&format!("Copying the data of {}", files.host), Some(bytes));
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

    /// Copies one file. If the disk fails to read it, the blocks that it cannot read become zeros.
    pub(super) async fn copy(&self, path: &str, to: &Path) -> Result<(), String> {
        let file = sqlite::create(to)
            .map_err(|error| format!("cannot write {}: {error}", to.display()))?;
        let read = async |block| {
            let script = match block {
                None => format!("cat -- {}", quote(path)),
                Some(block) => format!("dd if={} bs={BLOCK} skip={block}", quote(path)),
            };
            let file = Metered(&file, self.console.meter());
            save_output(&*self.connection, self.run_as.clone(), script, file).await.map(drop)
        };
        around_bad_blocks(&file, read).await.map_err(|why| format!("cannot copy {path}: {why}"))
    }
}

/// Calls `read`, which writes to `file` all at once, or else block by block from the given one, until it reaches the
/// end. `dd conv=noerror` would do that, but that of uutils takes a bad block for the end of the file, and succeeds.
async fn around_bad_blocks(
    mut file: &File,
    read: impl AsyncFn(Option<u64>) -> Result<(), String>,
) -> Result<(), String> {
    let mut next = None;
    for _ in 0..=MOST_BAD_BLOCKS {
        match read(next).await {
            Err(why) if why.contains("Input/output error") => {}
            result => return result,
        }
        let mut skip = || {
            // `cat` reads many blocks at once, so only `dd` shows which one is bad.
            let block = file.stream_position()? / BLOCK + u64::from(next.is_some());
            file.set_len(block * BLOCK)?;
            file.seek(SeekFrom::End(0)).map(|_| block)
        };
        next = Some(skip().map_err(|error| error.to_string())?);
    }
    Err(format!(
        "the disk cannot read more than {MOST_BAD_BLOCKS} of its blocks; copy it with ddrescue"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read as _;

    /// The closure is a stand-in for a disk with bad blocks.
    #[tokio::test]
    async fn what_follows_a_bad_block_is_copied() {
        let (mut file, bad) = (tempfile::tempfile().unwrap(), [2, 3, 6]);
        let block = |byte: u8| vec![byte; usize::try_from(BLOCK).unwrap()];
        let read = async |first: Option<u64>| {
            for number in (1..=8).skip(first.unwrap_or(0).try_into().unwrap()) {
                if bad.contains(&number) || first.is_none() {
                    return Err("dd: error reading 'db': Input/output error".to_owned());
                }
                (&file).write_all(&block(number)).unwrap();
            }
            Ok(())
        };
        around_bad_blocks(&file, read).await.unwrap();
        let mut copied = Vec::new();
        file.rewind().and_then(|()| file.read_to_end(&mut copied)).unwrap();
        assert!(copied == [1, 0, 0, 4, 5, 0, 7, 8].map(block).concat());
    }
}
