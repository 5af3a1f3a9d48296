//! Reads the member list and latest revision from a database file on a host, fetching only the pages that it needs.
#![expect(
    clippy::redundant_closure_for_method_calls,
    reason = "a method is not generic over its type's lifetime"
)]

use super::access::EtcdAccess;
use rrecover_base::quote;
use rrecover_formats::snapshot_file::bolt::{BoltError, Bytes, Database};
use rrecover_ssh::{Command, Connection, RunAs};
use rrecover_state::status::{DataContent, DataTime, EtcdHost, Progress, StoredMember};
use rrecover_state::version::Version;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

/// The number of bytes fetched per read. Each read is aligned to `STEP`.
const PIECE: u64 = 16 * 1024;
const STEP: u64 = 4096;
/// The size of the first read, which covers both meta pages at any page size.
const BEGINNING: u64 = 64 * 1024 + STEP;
/// The maximum number of reads per query. Reaching the buckets and the last key takes fewer reads.
const MOST_PIECES: usize = 24;
/// The approximate number of remote commands needed to read a database's [`Progress`]. It scales the read's timeout.
const COMMANDS_PER_READ: u32 = 8;
/// A placeholder for an unknown file size. A short read reveals the real size.
const UNKNOWN_SIZE: u64 = 1 << 62;

/// The pieces of the file fetched so far, and the offset of the next piece needed.
#[derive(Default)]
struct Pieces {
    fetched: BTreeMap<u64, Vec<u8>>,
    /// The size of the file, once a read has reached its end.
    end: Option<u64>,
    missing: Cell<Option<u64>>,
}

impl Bytes for Pieces {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let holds = |(start, bytes): (&u64, &Vec<u8>)| {
            let at = usize::try_from(offset.checked_sub(*start)?).ok()?;
            bytes.get(at..at + buffer.len()).map(<[u8]>::to_vec)
        };
        let Some(bytes) = self.fetched.iter().find_map(holds) else {
            self.missing.set(Some(offset));
            return Err(io::ErrorKind::WouldBlock.into());
        };
        buffer.copy_from_slice(&bytes);
        Ok(())
    }
}

/// Returns the database's path and size; `None` unless this etcd version can store an outdated member list on disk.
pub(super) fn database(etcd: &EtcdHost) -> Option<(String, u64)> {
    let version = etcd.tools.etcd.as_deref().and_then(Version::parse)?;
    let DataContent::Present { db_bytes, .. } = etcd.data.content else { return None };
    let path = format!("{}/member/snap/db", etcd.data.path);
    version.may_store_others().then_some((path, db_bytes))
}

/// Reads the member list stored in a database file, given as path and size.
pub(super) async fn members(
    access: &EtcdAccess,
    database: Option<(String, u64)>,
    deadline: Duration,
) -> Option<Vec<StoredMember>> {
    let (path, bytes) = database?;
    let file = File::of(access, &path, bytes);
    tokio::time::timeout(deadline, file.read_twice(|database| database.members())).await.ok()?
}

/// Reads an unresponsive member's [`Progress`] from its database file. Also reads the revision of each data copy.
pub(super) async fn read_idle_data(
    etcd: &mut EtcdHost,
    access: &EtcdAccess,
    host: &str,
    deadline: Duration,
) {
    if let (DataContent::Present { db_bytes, revision }, Err(_)) =
        (&mut etcd.data.content, &etcd.own_view)
    {
        let path = format!("{}/member/snap/db", etcd.data.path);
        let file = File::of(access, &path, *db_bytes);
        let read = file.read_twice(|database| Ok((database.progress()?, database.members()?)));
        let read = tokio::time::timeout(deadline * COMMANDS_PER_READ, read);
        if let Ok(Some((progress, members))) = read.await {
            *revision = (*revision).max(Some(progress.revision));
            (etcd.stored.progress, etcd.stored.members) = (Some(progress), Some(members));
        }
    }
    let has_quorum = etcd.own_view.as_ref().is_ok_and(|view| view.linearizable_read);
    if let (DataContent::Present { db_bytes, .. }, false) = (&etcd.data.content, has_quorum) {
        let path = format!("{}/member/snap/db", etcd.data.path);
        let file = File::of(access, &path, *db_bytes);
        etcd.stored.data_time = tokio::time::timeout(deadline, file.time()).await.ok().flatten();
    }
    // Reads the newest copies first, so that only the oldest lack a revision if time runs out.
    etcd.marks.copies.sort_by_key(|copy| std::cmp::Reverse(copy.at));
    let end = tokio::time::Instant::now() + deadline;
    for copy in &mut etcd.marks.copies {
        let inside = if copy.kind == "directory" { "/member/snap/db" } else { "" };
        let path = format!("{}{inside}", copy.path);
        let read = progress_of(&*access.connection, access.run_as.clone(), &path);
        let progress = tokio::time::timeout_at(end, read).await.ok().flatten();
        (copy.host, copy.revision) = (Some(host.to_owned()), progress.map(|one| one.revision));
    }
}

/// Reads a stopped member's [`Progress`] from its database file; `None` if the file is missing or unreadable.
pub async fn progress_of(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    path: &str,
) -> Option<Progress> {
    File { connection, run_as, path, bytes: UNKNOWN_SIZE }
        .read(|database| database.progress())
        .await
}

/// Reads when a database was last written to; `None` if the file is missing.
pub(super) async fn time_of(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    path: &str,
) -> Option<DataTime> {
    File { connection, run_as, path, bytes: UNKNOWN_SIZE }.time().await
}

struct File<'a> {
    connection: &'a dyn Connection,
    run_as: Option<RunAs>,
    path: &'a str,
    bytes: u64,
}

impl<'a> File<'a> {
    fn of(access: &'a EtcdAccess, path: &'a str, bytes: u64) -> Self {
        Self { connection: &*access.connection, run_as: access.run_as.clone(), path, bytes }
    }

    /// Returns the time of the last write. Uses the database's content if possible, or else the file's mtime.
    async fn time(&self) -> Option<DataTime> {
        if let Some(at) = self.read(|database| database.last_renewal()).await.flatten() {
            return Some(DataTime { at, from_content: true });
        }
        let command = Command::new(format!("stat -c %Y -- {}", quote(self.path)));
        let output = self.connection.run(command.run_as(self.run_as.clone())).await.ok()?;
        Some(DataTime { at: output.stdout_text().trim().parse().ok()?, from_content: false })
    }

    /// Reads twice and accepts the result only if both reads agree, because etcd may be writing to the file.
    async fn read_twice<T: PartialEq>(
        &self,
        ask: impl Fn(&mut Database<'_>) -> Result<T, BoltError>,
    ) -> Option<T> {
        let mut pieces = Pieces::default();
        let first = self.read_with(&mut pieces, &ask).await?;
        // One command fetches the same pieces again, the meta pages first.
        let ranges =
            Vec::from_iter(pieces.fetched.iter().map(|(start, it)| (*start, it.len() as u64)));
        let again = self.fetch(&ranges).await?;
        let mut rest = again.as_slice();
        for piece in pieces.fetched.values_mut() {
            *piece = rest.split_off(..piece.len())?.to_vec();
        }
        (rest.is_empty() && first == self.read_with(&mut pieces, &ask).await?).then_some(first)
    }

    /// Runs a query on the database.
    async fn read<T>(&self, ask: impl Fn(&mut Database<'_>) -> Result<T, BoltError>) -> Option<T> {
        self.read_with(&mut Pieces::default(), ask).await
    }

    /// The same with the `pieces` that are known. Fetches those that the query lacks one by one.
    async fn read_with<T>(
        &self,
        pieces: &mut Pieces,
        ask: impl Fn(&mut Database<'_>) -> Result<T, BoltError>,
    ) -> Option<T> {
        let mut missing = pieces.fetched.is_empty().then_some((0, BEGINNING));
        for _ in 0..MOST_PIECES {
            if let Some((start, length)) = missing {
                let piece = self.fetch(&[(start, length)]).await?;
                pieces.end = pieces
                    .end
                    .or(((piece.len() as u64) < length).then_some(start + piece.len() as u64));
                pieces.fetched.insert(start, piece);
            }
            let bytes = pieces.end.map_or(self.bytes, |it| it.min(self.bytes));
            if let Ok(answer) =
                Database::open(&*pieces, bytes).and_then(|mut database| ask(&mut database))
            {
                return Some(answer);
            }
            missing = Some((pieces.missing.take()?, PIECE));
        }
        None
    }

    /// Fetches parts of the file, one after the other. Each has its start, which must be page-aligned, and its length.
    async fn fetch(&self, ranges: &[(u64, u64)]) -> Option<Vec<u8>> {
        let read = |(start, bytes): &(u64, u64)| {
            let (file, skip, count) = (quote(self.path), start / STEP, bytes.div_ceil(STEP));
            format!("dd if={file} bs={STEP} skip={skip} count={count} 2>/dev/null")
        };
        // The shell becomes the last one, which saves a process.
        let (last, others) = ranges.split_last()?;
        let script =
            others.iter().map(|it| read(it) + " && ").collect::<String>() + "exec " + &read(last);
        let output =
            self.connection.run(Command::new(script).run_as(self.run_as.clone())).await.ok()?;
        (output.success() && !output.stdout.is_empty()).then_some(output.stdout)
    }
}
