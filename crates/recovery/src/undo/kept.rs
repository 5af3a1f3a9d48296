//! Lists the items that runs keep on hosts: set-aside data directories, snapshots, and copies of replaced files.

use crate::session::Session;
use futures_util::future::join_all;
use indexmap::IndexMap;
use rrecover_base::error::Problem;
use rrecover_base::quote;
use rrecover_probe as probe;
use rrecover_ssh::{Command, Output, Pool, RunAs, files};
use rrecover_state::layout::Layout;
use rrecover_state::paths::EtcdPaths;
use std::time::Duration;

/// The deadline for listing a host's items. `du` may have to read large directories from a busy disk.
pub(crate) const LISTING: Duration = Duration::from_secs(120);
/// The deadline for copying or removing a database, as in the playbooks.
pub(super) const COPYING: Duration = Duration::from_mins(30);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ItemKind {
    /// A data directory that a run replaced.
    Aside,
    /// Restored data that was never installed as the data directory, or was rolled back.
    Unused,
    /// A temporary copy that was left behind when a run was killed.
    Temporary,
    /// A snapshot that a run saved or uploaded.
    Snapshot,
    /// The run's directory on the host. It holds the originals of the files that the run replaced.
    Files,
    /// A backup or snapshot that was unpacked on this machine for a run that did not finish.
    Opened,
}

impl ItemKind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Aside => "data set aside",
            Self::Unused => "unused restore",
            Self::Temporary => "temporary copy",
            Self::Snapshot => "snapshot",
            Self::Files => "kept files",
            Self::Opened => "opened backup",
        }
    }
}

/// A file or directory that a run keeps on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    pub host: String,
    pub kind: ItemKind,
    /// The ID of the run that created the item.
    pub run: String,
    pub path: String,
    pub bytes: u64,
}

impl Item {
    /// Parses `KIND KIBIBYTES PATH`. Returns `None` for a path without a run ID, because rrecover did not create it.
    fn parse(host: &str, line: &str) -> Option<Self> {
        let (word, rest) = line.split_once(' ')?;
        let (size, path) = rest.split_once(' ')?;
        let (kind, named) = match word {
            "rrecover" => (ItemKind::Aside, path),
            "new" | "undone" | "empty" => (ItemKind::Unused, path),
            "trial" | "scratch" | "part" => (ItemKind::Temporary, path),
            "snapshot" => (ItemKind::Snapshot, path.rsplit_once('/')?.0),
            "files" => (ItemKind::Files, path),
            _ => return None,
        };
        let before = if matches!(kind, ItemKind::Snapshot | ItemKind::Files) { "/" } else { word };
        let run = named.rsplit_once(before)?.1.trim_start_matches('-');
        ulid::Ulid::from_string(run).ok()?;
        let bytes = size.parse::<u64>().ok()?.saturating_mul(1024);
        Some(Self {
            host: host.to_owned(),
            kind,
            run: run.to_owned(),
            path: path.to_owned(),
            bytes,
        })
    }
}

/// The items, restore records and locks that runs have left on a set of hosts.
#[derive(Debug, Default)]
pub(super) struct Kept {
    pub items: Vec<Item>,
    /// The cluster tokens of all restores that were installed on these hosts.
    pub restored: Vec<String>,
    /// The content of each host's lock file, which names the lock's holder.
    pub locks: Vec<String>,
    /// The journal checkpoints (final hashes) of finished runs.
    ended: Vec<String>,
    /// The hosts that could not be listed, and why.
    pub unseen: IndexMap<String, String>,
}

impl Kept {
    /// Lists the kept items on these hosts in parallel. A host that does not answer is recorded in `unseen`.
    pub(super) async fn on(
        hosts: &[String],
        session: &Session,
        pool: &Pool,
    ) -> Result<Self, Problem> {
        let mut listings = Vec::new();
        for host in hosts {
            let paths = session.paths(host)?;
            listings.push(async move {
                let layout = layout(pool, host, &paths).await?;
                let (on_host, data) =
                    (rrecover_shell::for_etcd(&layout, &paths, host), quote(&layout.data_dir));
                let script = format!("{on_host}data={data}\n{}", include_str!("kept.sh"));
                as_root(pool, host, Command::new(script).deadline(LISTING)).await
            });
        }
        let mut kept = Self::default();
        for (host, listing) in hosts.iter().zip(join_all(listings).await) {
            match listing {
                Ok(output) => kept.add(host, &output.stdout_text()),
                Err(reason) => drop(kept.unseen.insert(host.clone(), reason)),
            }
        }
        Ok(kept)
    }

    /// Parses a host's output of `kept.sh` and adds its entries.
    pub(super) fn add(&mut self, host: &str, listing: &str) {
        for (word, rest) in listing.lines().filter_map(|line| line.split_once(' ')) {
            match word {
                "item" => self.items.extend(Item::parse(host, rest)),
                "restored" => self.restored.push(rest.to_owned()),
                "lock" => self.locks.push(rest.to_owned()),
                "ended" => self.ended.push(rest.to_owned()),
                _ => {}
            }
        }
    }

    /// Whether `run` installed restored data on any host.
    pub(super) fn restored_by(&self, run: &str) -> bool {
        self.restored.iter().any(|token| token.contains(run))
    }

    /// Whether any host has a record of `run`.
    pub(super) fn knows(&self, run: &str) -> bool {
        let mut marks = self.restored.iter().chain(&self.locks).chain(&self.ended);
        self.items.iter().any(|item| item.run == run) || marks.any(|mark| mark.contains(run))
    }
}

/// Reads a host's etcd layout as root.
pub(crate) async fn layout(
    pool: &Pool,
    host: &str,
    declared: &EtcdPaths,
) -> Result<Layout, String> {
    let run_as = pool.run_as(host).or_else(|| Some(RunAs::default()));
    let connection = pool.connect(host).await.map_err(|error| error.to_string())?;
    probe::layout(&*connection, run_as, declared).await.map_err(|error| error.to_string())
}

/// Runs a command as root. Fails only if the command could not be run, not on a non-zero exit code.
pub(crate) async fn send(pool: &Pool, host: &str, command: Command) -> Result<Output, String> {
    let run_as = pool.run_as(host).or_else(|| Some(RunAs::default()));
    let connection = pool.connect(host).await.map_err(|error| error.to_string())?;
    connection.run(command.run_as(run_as)).await.map_err(|error| error.to_string())
}

/// Like [`send`], but a non-zero exit code is an error.
pub(super) async fn as_root(pool: &Pool, host: &str, command: Command) -> Result<Output, String> {
    let output = send(pool, host, command).await?;
    if output.success() { Ok(output) } else { Err(files::words(&output)) }
}
