//! Opens a snapshot or a backup in a sandbox API server on a control plane.

use super::api_server::saved_keys;
use super::{Material, Twin, TwinError};
use crate::console::{Console, fetch};
use crate::{
    Api, Backup, BorrowedEtcd, Comparison, Content, Host, Identities, Living, Manifest, Part,
    Replay, Store, Temporary, Trusted, manifest_in, opened,
};
use rrecover_base::error::{Failure, Kind};
use rrecover_ssh::Pool;
use rrecover_state::kube::paths::KubePaths;
use rrecover_state::paths::EtcdPaths;
use rrecover_state::wanted::OpenedBackup;
use std::path::{Path, PathBuf};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use zeroize::Zeroizing;

/// What may wait between the store and the host.
const AHEAD: usize = 1 << 20;

/// What a sandbox is started from.
pub enum Source {
    /// The file of a snapshot.
    Snapshot(PathBuf),
    /// What `backup fetch` made of a backup.
    Fetched(OpenedBackup),
    /// The same for a point in time, with the store that it comes from.
    Replayed { store: Store, signers: Trusted, identities: Identities, replayed: Box<Replayed> },
    /// A backup in the store, the newest one without an ID.
    Stored { store: Store, signers: Trusted, identities: Identities, id: String },
}

/// The snapshot and the files of the cluster at a point in time, in a temporary directory.
pub struct Replayed {
    /// The manifest of the backup that the changes were replayed on, with the resulting snapshot.
    pub manifest: Manifest,
    backup: OpenedBackup,
    _directory: Temporary,
}

impl Replayed {
    /// Fetches the cluster at the point that `replay` names.
    pub async fn fetch(replay: Replay<'_>) -> Result<Self, Failure> {
        let directory = Temporary::new()?;
        let into = directory.path().join("opened");
        let said = Replay { contents: &[Content::EtcdSnapshot, Content::Files], ..replay }
            .fetch(&into)
            .await?;
        replay.console.talk(said.lines().last().unwrap_or_default());
        Ok(Self { manifest: manifest_in(&into)?, backup: opened(&into)?, _directory: directory })
    }
}

/// A connected control plane host, which can run a sandbox.
pub struct ControlPlane {
    pub pool: std::sync::Arc<Pool>,
    pub host: Host,
    pub etcd: EtcdPaths,
    pub kube: KubePaths,
    /// All control planes of the inventory.
    pub planes: Vec<String>,
    /// The hosts that may lend etcd's binaries to a control plane that has none.
    pub members: Vec<(String, EtcdPaths)>,
}

impl ControlPlane {
    /// Its own API server.
    pub fn living(&self) -> Living<'_> {
        Living { host: &self.host, etcd: &self.etcd, kube: &self.kube }
    }

    /// Opens a snapshot or a backup.
    pub async fn open(&self, source: &Source, console: &dyn Console) -> Result<Twin, Failure> {
        let twin = match source {
            Source::Snapshot(path) => {
                let borrowed = self.borrow(async || Ok(None)).await?;
                self.open_files(borrowed, None, path, true).await?
            }
            Source::Fetched(backup) => {
                let saved = async |snapshot: &Path| BorrowedEtcd::from_fetched(snapshot).await;
                self.open_fetched(backup, saved, true).await?
            }
            Source::Replayed { store, signers, identities, replayed } => {
                self.open_replayed(replayed, (store, signers, identities), true, console).await?
            }
            Source::Stored { store, signers, identities, id } => {
                let backup = Backup::trusted(store, id, signers).await?;
                self.open_backup(&backup, identities, true, console).await?
            }
        };
        if let Some(path) = &twin.lacks {
            console.talk(&format!(
                "the backup lacks `{path}`, which has the encryption keys: Secrets cannot be read"
            ));
        }
        Ok(twin)
    }

    /// Compares `source` with `other`, or with the running cluster. `all` includes what the cluster generates itself.
    pub async fn compare(
        &self,
        source: &Source,
        other: Option<&Source>,
        all: bool,
        console: &dyn Console,
    ) -> Result<Comparison, Failure> {
        let twin = self.open(source, console).await?;
        let snapshot = Api::Twin(&twin);
        let compared = async {
            let Some(other) = other else {
                return Ok(Comparison::of(&snapshot, &Api::Living(self.living()), all).await?);
            };
            let other = self.open(other, console).await?;
            let compared = Comparison::of(&snapshot, &Api::Twin(&other), all).await;
            other.close().await?;
            Ok::<_, Failure>(compared?)
        }
        .await;
        let closed = twin.close().await;
        let comparison = compared?;
        closed?;
        Ok(comparison)
    }

    /// Opens a point in time; `host_keys` as for [`Self::open_backup`]. The store is read only for etcd's binaries.
    pub async fn open_replayed(
        &self,
        replayed: &Replayed,
        (store, signers, identities): (&Store, &Trusted, &Identities),
        host_keys: bool,
        console: &dyn Console,
    ) -> Result<Twin, Failure> {
        let saved = async |_: &Path| {
            let base = Backup::trusted(store, &replayed.manifest.id, signers).await?;
            BorrowedEtcd::from_stored(&base, identities, console).await
        };
        self.open_fetched(&replayed.backup, saved, host_keys).await
    }

    /// Opens what was fetched of a backup. `saved` finds etcd's binaries for its snapshot if no host has them.
    async fn open_fetched(
        &self,
        backup: &OpenedBackup,
        saved: impl AsyncFnOnce(&Path) -> Result<Option<BorrowedEtcd>, Failure>,
        host_keys: bool,
    ) -> Result<Twin, Failure> {
        let snapshot = backup.snapshot.as_ref().ok_or_else(|| without_etcd(&backup.id))?;
        let files = self.of_plane(&backup.hosts, |host| &host.host);
        let (files, snapshot) = (files.map(|host| Path::new(&host.files)), Path::new(snapshot));
        let borrowed = self.borrow(async || saved(snapshot).await).await?;
        self.open_files(borrowed, files, snapshot, host_keys).await
    }

    async fn open_files(
        &self,
        borrowed: Option<BorrowedEtcd>,
        files: Option<&Path>,
        snapshot: &Path,
        host_keys: bool,
    ) -> Result<Twin, Failure> {
        let unreadable = |path: &Path, error: std::io::Error| {
            Failure::new(Kind::Usage, format!("cannot read `{}`: {error}", path.display()))
        };
        let read =
            |path| std::fs::read(path).map(Zeroizing::new).map_err(|it| unreadable(path, it));
        let files = files.map(read).transpose()?;
        let mut file =
            tokio::fs::File::open(snapshot).await.map_err(|it| unreadable(snapshot, it))?;
        let bytes = file.metadata().await.map_err(|it| unreadable(snapshot, it))?.len();
        let fill = async |into: &mut DuplexStream| {
            tokio::io::copy(&mut file, into).await.map(drop).map_err(|it| unreadable(snapshot, it))
        };
        self.start(borrowed, (files, host_keys), bytes, fill).await
    }

    /// Opens a backup. One without keys is opened with those of the host, unless it has to do without.
    pub async fn open_backup(
        &self,
        backup: &Backup<'_>,
        identities: &Identities,
        host_keys: bool,
        console: &dyn Console,
    ) -> Result<Twin, Failure> {
        let manifest = &backup.manifest;
        console.talk(&format!("backup {}, taken at {}", manifest.id, manifest.taken_at));
        let of = |content| manifest.parts.iter().filter(move |part| part.content == content);
        let snapshot = of(Content::EtcdSnapshot)
            .find(|it| !it.is_sqlite())
            .ok_or_else(|| without_etcd(&manifest.id))?;
        let files: Vec<&Part> = of(Content::Files).collect();
        let mut archive = None;
        if let Some(part) = self.of_plane(&files, |part| &part.host) {
            let into = &mut **archive.insert(Zeroizing::new(Vec::new()));
            fetch(backup, part, identities, into, console).await?;
        }
        let fill = async |into: &mut DuplexStream| {
            Ok(fetch(backup, snapshot, identities, into, console).await?)
        };
        let saved = async || BorrowedEtcd::from_stored(backup, identities, console).await;
        self.start(self.borrow(saved).await?, (archive, host_keys), snapshot.bytes, fill).await
    }

    /// Gets etcd's binaries if this host has none: from an etcd host, or else from the backup with `saved`.
    async fn borrow(
        &self,
        saved: impl AsyncFnOnce() -> Result<Option<BorrowedEtcd>, Failure>,
    ) -> Result<Option<BorrowedEtcd>, Failure> {
        let of_hosts = BorrowedEtcd::for_host(&self.host, &self.etcd, &self.pool, &self.members);
        match of_hosts.await {
            Ok(borrowed) => Ok(borrowed),
            Err(why) => saved().await?.map(Some).ok_or_else(|| {
                Failure::new(Kind::Refused, why).hint(
                    "bring an etcd host online, use a backup with the tag `programs`, or install `etcd`, `etcdctl` and \
                     `etcdutl` on this control plane",
                )
            }),
        }
    }

    /// Of what a backup has of hosts, that of a control plane. Without one, the keys of the live host are taken.
    fn of_plane<'a, T>(&self, all: &'a [T], host: impl Fn(&T) -> &String) -> Option<&'a T> {
        all.iter().find(|one| self.planes.contains(host(one)))
    }

    /// Starts a sandbox on the `bytes` of a snapshot, with the keys in a control plane's archive of `files`.
    async fn start(
        &self,
        borrowed: Option<BorrowedEtcd>,
        (files, host_keys): (Option<Zeroizing<Vec<u8>>>, bool),
        bytes: u64,
        fill: impl AsyncFnOnce(&mut DuplexStream) -> Result<(), Failure>,
    ) -> Result<Twin, Failure> {
        let saved = files.as_ref().map(|it| saved_keys(it)).transpose().map_err(|error| {
            Failure::new(Kind::Usage, format!("cannot read the files in the backup: {error}"))
        })?;
        let keys = saved.as_ref().and_then(|it| it.as_deref().ok()).map_or(&[][..], |it| it);
        let host_keys = host_keys && files.is_none();
        let material = Material { keys: keys.len() as u64, snapshot: bytes, host_keys };
        let (mut into, from) = duplex(AHEAD);
        let filling = async {
            let filled = fill(&mut into).await;
            // A host that takes no more says why.
            let _ = into.shutdown().await;
            filled
        };
        let opening = Twin::open(
            self.host.clone(),
            (&self.etcd, &self.kube),
            borrowed.as_ref(),
            material,
            keys.chain(from),
        );
        let mut twin = match tokio::join!(filling, opening) {
            (Err(failure), Ok(_) | Err(TwinError::Cut(_))) => return Err(failure),
            (_, twin) => twin?,
        };
        twin.lacks = saved.and_then(Result::err);
        Ok(twin)
    }
}

fn without_etcd(id: &str) -> Failure {
    Failure::new(Kind::Refused, format!("the backup {id} has no etcd snapshot"))
        .hint("`rrecover backup list` shows which backups have a snapshot")
}
