//! The members that a host's database has and how far it goes, read from the few pages of it that hold them.
#![expect(
    clippy::redundant_closure_for_method_calls,
    reason = "a method is not generic over its type's lifetime"
)]

use super::access::EtcdAccess;
use crate::cluster::status::{DataContent, DataTime, EtcdHost, Progress, StoredMember};
use crate::cluster::version::Version;
use crate::formats::snapshot_file::bolt::{BoltError, Bytes, Database};
use crate::transport::{Command, Connection, RunAs, quote};
use std::cell::Cell;
use std::collections::HashMap;
use std::io;
use std::time::Duration;

/// What is read at a time, in bytes, and where a piece may begin.
const PIECE: u64 = 16 * 1024;
const STEP: u64 = 4096;
/// Both copies of the meta data lie in here, whatever the page size.
const BEGINNING: u64 = 64 * 1024 + STEP;
/// More pieces than the tree of buckets and the path to the last key take.
const MOST_PIECES: usize = 24;
/// About how many commands it takes to read how far a database goes. Each may take as long as a member's answer.
const COMMANDS_PER_READ: u32 = 8;
/// The end of such a file is found by reading.
const UNKNOWN_SIZE: u64 = 1 << 62;

/// The pieces that were fetched, and the one that is missing.
#[derive(Default)]
struct Pieces {
    fetched: HashMap<u64, Vec<u8>>,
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

/// A host's database and its size, where it may have other members than the cluster.
pub(super) fn database(etcd: &EtcdHost) -> Option<(String, u64)> {
    let version = etcd.tools.etcd.as_deref().and_then(Version::parse)?;
    let DataContent::Present { db_bytes, .. } = etcd.data.content else { return None };
    let path = format!("{}/member/snap/db", etcd.data.path);
    version.may_store_others().then_some((path, db_bytes))
}

/// The members of that database.
pub(super) async fn members(
    access: &EtcdAccess,
    database: Option<(String, u64)>,
    deadline: Duration,
) -> Option<Vec<StoredMember>> {
    let (path, bytes) = database?;
    let file = File::of(access, &path, bytes);
    tokio::time::timeout(deadline, file.read_twice(|database| database.members())).await.ok()?
}

/// Adds what no member tells: how far the host's data goes if its member does not answer, and how far its copies go.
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
            (etcd.progress, etcd.stored_members) = (Some(progress), Some(members));
        }
    }
    let has_quorum = etcd.own_view.as_ref().is_ok_and(|view| view.linearizable_read);
    if let (DataContent::Present { db_bytes, .. }, false) = (&etcd.data.content, has_quorum) {
        let path = format!("{}/member/snap/db", etcd.data.path);
        let file = File::of(access, &path, *db_bytes);
        etcd.data_time = tokio::time::timeout(deadline, file.time()).await.ok().flatten();
    }
    // Newest first: the oldest are the ones without a revision if time runs out.
    etcd.copies.sort_by_key(|copy| std::cmp::Reverse(copy.at));
    let end = tokio::time::Instant::now() + deadline;
    for copy in &mut etcd.copies {
        let inside = if copy.kind == "directory" { "/member/snap/db" } else { "" };
        let path = format!("{}{inside}", copy.path);
        let read = progress_of(&*access.connection, access.run_as.clone(), &path);
        let progress = tokio::time::timeout_at(end, read).await.ok().flatten();
        (copy.host, copy.revision) = (Some(host.to_owned()), progress.map(|one| one.revision));
    }
}

/// How far a database file goes that no process writes to; `None` if it is missing or cannot be read.
pub(crate) async fn progress_of(
    connection: &dyn Connection,
    run_as: Option<RunAs>,
    path: &str,
) -> Option<Progress> {
    File { connection, run_as, path, bytes: UNKNOWN_SIZE }
        .read(|database| database.progress())
        .await
}

/// A database file on a host.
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

    /// When it was last written to: by its content, else by its modification time.
    async fn time(&self) -> Option<DataTime> {
        if let Some(at) = self.read(|database| database.last_renewal()).await.flatten() {
            return Some(DataTime { at, from_content: true });
        }
        let command = Command::new(format!("stat -c %Y -- {}", quote(self.path)));
        let output = self.connection.run(command.run_as(self.run_as.clone())).await.ok()?;
        Some(DataTime { at: output.stdout_text().trim().parse().ok()?, from_content: false })
    }

    /// etcd may be writing: what is read twice the same is taken for true.
    async fn read_twice<T: PartialEq>(
        &self,
        ask: impl Fn(&mut Database<'_>) -> Result<T, BoltError>,
    ) -> Option<T> {
        let first = self.read(&ask).await?;
        (first == self.read(&ask).await?).then_some(first)
    }

    /// Asks the database, and fetches the pieces that the answer needs one by one.
    async fn read<T>(&self, ask: impl Fn(&mut Database<'_>) -> Result<T, BoltError>) -> Option<T> {
        let mut pieces = Pieces::default();
        let (mut start, mut length, mut bytes) = (0, BEGINNING, self.bytes);
        for _ in 0..MOST_PIECES {
            let piece = self.fetch(start, length).await?;
            if (piece.len() as u64) < length {
                bytes = bytes.min(start + piece.len() as u64);
            }
            pieces.fetched.insert(start, piece);
            let answer = Database::open(&pieces, bytes).and_then(|mut database| ask(&mut database));
            if let Ok(answer) = answer {
                return Some(answer);
            }
            (start, length) = (pieces.missing.take()?, PIECE);
        }
        None
    }

    /// Up to `bytes` bytes of the file from `start` on, which lies on a page.
    async fn fetch(&self, start: u64, bytes: u64) -> Option<Vec<u8>> {
        let (file, skip, count) = (quote(self.path), start / STEP, bytes.div_ceil(STEP));
        let script = format!("dd if={file} bs={STEP} skip={skip} count={count} 2>/dev/null");
        let command = Command::new(script).run_as(self.run_as.clone());
        let output = self.connection.run(command).await.ok()?;
        (output.success() && !output.stdout.is_empty()).then_some(output.stdout)
    }
}
