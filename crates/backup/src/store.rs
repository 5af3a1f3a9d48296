//! Reads and writes the store of backups, which is a local directory or an object storage bucket.

use super::object_store::Access;
use super::upload::Upload;
use super::{BackupError, MANIFEST};
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, TryStreamExt as _, stream};
use object_store::client::{HttpError, HttpErrorKind};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt as _, PutPayload, RetryConfig, WriteMultipart};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::error::Error;
use std::io::ErrorKind;
use std::sync::Arc;

/// What one request carries, and is sent again when its connection is cut. Storages allow 10,000 such
/// pieces: 80 GB.
const PIECE: usize = 8 << 20;
/// The same of a download, with so many requests at a time. What is freed of larger ones stays with the threads
/// that read them, and adds up.
const FETCHED: usize = 2 << 20;
const DOWNLOADS: usize = 4;
/// No manifest is longer; what is there may be anything.
const MANIFEST_MOST: u64 = 16 << 20;

/// The directory beside the backups that has the changes between them.
const CHANGES: &str = "changes";
/// The extension of an object that endorses a signing key.
const ENDORSEMENT: &str = "signer";
/// The reason why a local store cannot be opened.
pub(super) const NO_DIRECTORY: &str = "there is no such directory";

/// The backups of one cluster.
#[derive(Clone)]
pub struct Store {
    /// Gives up soon: whoever asks for a list waits for it.
    objects: Arc<dyn ObjectStore>,
    /// Waits for a storage that was there a moment ago: what is on its way may have taken hours.
    parts: Arc<dyn ObjectStore>,
    /// Where that is a directory of this machine.
    directory: Option<Arc<LocalFileSystem>>,
    place: String,
    cluster: String,
    watcher: Arc<dyn Fn(u64) + Send + Sync>,
}

impl std::fmt::Debug for Store {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Store").field("place", &self.place).finish_non_exhaustive()
    }
}

impl Store {
    /// The backups of `cluster` in `place`: a directory, or `s3://`, `gs://` or `az://` with a bucket and
    /// a path, and the storage's usual variables in the environment. Nothing is contacted yet.
    pub fn open(place: &str, cluster: &str) -> Result<Self, BackupError> {
        Self::with(place, cluster, &Access::default())
    }

    /// Whether a cluster can have this name, which becomes one visible directory.
    pub fn accepts_name(cluster: &str) -> bool {
        !(cluster.is_empty() || cluster.starts_with('.') || cluster.contains('/'))
    }

    /// As [`Self::open`], with other settings than the environment's.
    pub fn with(place: &str, cluster: &str, access: &Access) -> Result<Self, BackupError> {
        let unusable = |reason: String| BackupError::Store { place: place.to_owned(), reason };
        if !Self::accepts_name(cluster) {
            return Err(unusable(format!("`{cluster}` cannot be the name of a cluster")));
        }
        let (objects, parts, path, directory) = if place.contains("://") {
            let (objects, path) = access.open(place, RetryConfig::default())?;
            (objects, access.open(place, access.patient())?.0, path, None)
        } else {
            if !std::path::Path::new(place).is_dir() {
                return Err(unusable(NO_DIRECTORY.to_owned()));
            }
            let directory = LocalFileSystem::new_with_prefix(place);
            let directory = directory.map_err(|error| unusable(error.to_string()))?;
            let directory = Arc::new(directory.with_fsync(true).with_automatic_cleanup(true));
            let objects: Arc<dyn ObjectStore> = Arc::clone(&directory) as _;
            (Arc::clone(&objects), objects, Path::default(), Some(directory))
        };
        let path = path.join(cluster);
        Ok(Self {
            objects: Arc::new(PrefixStore::new(objects, path.clone())),
            parts: Arc::new(PrefixStore::new(parts, path)),
            directory,
            place: place.to_owned(),
            cluster: cluster.to_owned(),
            watcher: Arc::new(|_| ()),
        })
    }

    /// Tells `watcher` of every piece of a part that has passed, and how long it was.
    #[must_use]
    pub fn watched(self, watcher: impl Fn(u64) + Send + Sync + 'static) -> Self {
        Self { watcher: Arc::new(watcher), ..self }
    }

    /// A piece of a part has passed.
    pub(super) fn passed(&self, piece: &[u8]) {
        (self.watcher)(piece.len() as u64);
    }

    /// The cluster's name.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Every backup, the oldest first, those without a manifest included.
    pub async fn backups(&self) -> Result<Vec<String>, BackupError> {
        let list = self.objects.list_with_delimiter(None).await;
        let list = list.map_err(|error| self.failed(&error))?;
        let mut ids: Vec<String> = list
            .common_prefixes
            .iter()
            .filter_map(|path| Some(path.filename()?.to_owned()))
            .filter(|name| name != CHANGES)
            .collect();
        ids.sort();
        Ok(ids)
    }

    /// Where the changes between backups are.
    pub(super) fn changes(&self) -> impl ObjectStore + use<> {
        PrefixStore::new(Arc::clone(&self.objects), CHANGES)
    }

    /// The unverified endorsements of signing keys. They are next to the backups, where earlier releases ignore them.
    pub(super) async fn endorsements(&self) -> Result<Vec<String>, BackupError> {
        let read = async {
            let (list, mut all) = (self.objects.list_with_delimiter(None).await?, Vec::new());
            for object in list
                .objects
                .iter()
                .filter(|it| it.location.extension() == Some(ENDORSEMENT) && it.size < 16 << 10)
            {
                all.push(
                    String::from_utf8_lossy(
                        &self.objects.get(&object.location).await?.bytes().await?,
                    )
                    .into_owned(),
                );
            }
            Ok(all)
        };
        read.await.map_err(|error| self.failed(&error))
    }

    pub(super) async fn add_endorsement(&self, text: String) -> Result<(), BackupError> {
        let path =
            Path::from(format!("{}.{ENDORSEMENT}", hex::encode(&Sha256::digest(&text)[..8])));
        self.objects.put(&path, text.into()).await.map(drop).map_err(|error| self.failed(&error))
    }

    /// Writes, reads and deletes a small object.
    pub async fn try_out(&self) -> Result<(), BackupError> {
        let path = Path::from("write-test");
        let tried = async {
            self.objects.put(&path, PutPayload::from_static(b"rrecover")).await?;
            self.objects.get(&path).await?.bytes().await?;
            self.objects.delete(&path).await
        };
        tried.await.map_err(|error| self.failed(&error))
    }

    /// Opens a store to write to. An S3 bucket with Object Lock takes objects only with checksums, which some other
    /// S3 servers refuse; so they are sent only where a write without one is refused for that reason.
    pub async fn for_writing(place: &str, cluster: &str) -> Result<Self, BackupError> {
        let (mut access, store) = (Access::default(), Self::open(place, cluster)?);
        let needs_checksums =
            |error: BackupError| error.to_string().to_lowercase().contains("object lock");
        if !place.starts_with("s3") || !store.try_out().await.is_err_and(needs_checksums) {
            return Ok(store);
        }
        access.settings.push(("AWS_CHECKSUM_ALGORITHM".to_owned(), "sha256".to_owned()));
        Self::with(place, cluster, &access)
    }

    /// The objects of a backup, with their sizes.
    pub async fn objects(&self, id: &str) -> Result<BTreeMap<String, u64>, BackupError> {
        let found = self.objects.list(Some(&Path::from(id))).try_collect::<Vec<_>>().await;
        let found = found.map_err(|error| self.failed(&error))?;
        let named = |meta: &object_store::ObjectMeta| {
            Some((meta.location.filename()?.to_owned(), meta.size))
        };
        Ok(found.iter().filter_map(named).collect())
    }

    /// A small object: the manifest or its signature.
    pub async fn read(&self, id: &str, name: &str) -> Result<Bytes, BackupError> {
        let found = match self.objects.get(&object(id, name)).await {
            Err(object_store::Error::NotFound { .. }) => {
                return Err(BackupError::NoManifest { id: id.to_owned() });
            }
            found => found.map_err(|error| self.failed(&error))?,
        };
        if found.meta.size > MANIFEST_MOST {
            let reason = format!("`{name}` is too large for a manifest or a signature");
            return Err(BackupError::Manifest { id: id.to_owned(), reason });
        }
        found.bytes().await.map_err(|error| self.failed(&error))
    }

    /// Writes a small object. Hours of work may lie behind its backup.
    pub async fn write(&self, id: &str, name: &str, content: Vec<u8>) -> Result<(), BackupError> {
        let written = self.parts.put(&object(id, name), PutPayload::from(content)).await;
        written.map(|_| ()).map_err(|error| self.failed(&error))
    }

    /// Whether nothing but a name is left of a backup: some S3 servers go on listing it.
    pub(super) async fn is_removed(&self, id: &str) -> Result<bool, BackupError> {
        Ok(self.directory.is_none() && self.objects(id).await?.is_empty())
    }

    /// Removes a backup, its manifest first: what is half removed is none.
    pub async fn remove(&self, id: &str) -> Result<(), BackupError> {
        let mut names: Vec<String> = self.objects(id).await?.into_keys().collect();
        names.sort_by_key(|name| name != MANIFEST);
        for name in names {
            let removed = self.objects.delete(&object(id, &name)).await;
            removed.map_err(|error| self.failed(&error))?;
        }
        // An upload that was cut off leaves a file there that the library does not list.
        let Some(directory) = &self.directory else { return Ok(()) };
        let path = directory.path_to_filesystem(&object(&self.cluster, id));
        let path = path.map_err(|error| self.failed(&error))?;
        match tokio::fs::remove_dir_all(&path).await {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(BackupError::Store {
                place: self.place.clone(),
                reason: format!("`{}` cannot be removed: {error}", path.display()),
            }),
            _ => Ok(()),
        }
    }

    /// Begins an object of any size.
    pub(super) async fn upload(&self, id: &str, name: &str) -> Result<WriteMultipart, BackupError> {
        let upload = Upload::begin(&self.parts, object(id, name)).await;
        let upload = upload.map_err(|error| self.failed(&error))?;
        Ok(WriteMultipart::new_with_chunk_size(Box::new(upload), PIECE))
    }

    /// An object of any size, piece by piece. Each is a request of its own, so that an outage is no longer
    /// for a long object than for a short one.
    pub(super) async fn download(
        &self,
        id: &str,
        name: &str,
    ) -> Result<impl Stream<Item = object_store::Result<Bytes>> + Send + use<>, BackupError> {
        let path = object(id, name);
        let size = match self.objects.head(&path).await {
            Ok(found) => found.size,
            Err(object_store::Error::NotFound { .. }) => {
                return Err(BackupError::Part {
                    name: name.to_owned(),
                    reason: "is missing".to_owned(),
                });
            }
            Err(error) => return Err(self.failed(&error)),
        };
        let parts = Arc::clone(&self.parts);
        let pieces = stream::iter((0..size).step_by(FETCHED)).map(move |from| {
            let (parts, path) = (Arc::clone(&parts), path.clone());
            async move { parts.get_range(&path, from..size.min(from + FETCHED as u64)).await }
        });
        Ok(pieces.buffered(DOWNLOADS))
    }

    pub(super) fn failed(&self, error: &object_store::Error) -> BackupError {
        let place = self.place.clone();
        let causes = || std::iter::successors(error.source(), |&cause| cause.source());
        let reason = match causes().last() {
            // The library leaves out what the system said.
            Some(last) if !error.to_string().contains(&last.to_string()) => {
                format!("{error}: {last}")
            }
            _ => error.to_string(),
        };
        let transport = causes().find_map(|cause| cause.downcast_ref::<HttpError>());
        if let Some(cause) = super::object_store::cause(&reason) {
            return BackupError::Store { place, reason: format!("{cause}: {reason}") };
        }
        // Of an unknown kind are the requests that were never sent.
        if transport.is_some_and(|error| error.kind() != HttpErrorKind::Unknown) {
            return BackupError::Away { place, reason };
        }
        BackupError::Store { place, reason }
    }
}

fn object(id: &str, name: &str) -> Path {
    Path::from_iter([id, name])
}
