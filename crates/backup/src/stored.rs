//! Reads, verifies and fetches a backup that is in the store.

use super::encryption::{Passed, open};
use super::{
    BackupError, Identities, MANIFEST, Manifest, ManifestAuthor, Part, REHEARSED, SIGNATURE, Store,
    Trusted,
};
use bytes::Bytes;
use futures_util::io::{AsyncRead, AsyncReadExt as _};
use futures_util::{StreamExt as _, TryStreamExt as _};
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use tokio::io::{AsyncWrite, AsyncWriteExt as _};

/// What is read at once.
const PIECE: usize = 256 << 10;

/// A backup with a manifest that somebody signed.
#[derive(Debug, Clone)]
pub struct Backup<'a> {
    store: &'a Store,
    /// What it holds.
    pub manifest: Manifest,
    /// Who signed that.
    pub signer: ManifestAuthor,
    /// The sizes of the objects that are there.
    objects: BTreeMap<String, u64>,
}

impl<'a> Backup<'a> {
    /// Reads the manifest. It is what its signer wrote; whether to trust that one is not asked.
    pub async fn read(store: &'a Store, id: &str) -> Result<Self, BackupError> {
        let text = store.read(id, MANIFEST).await?;
        let signature = store.read(id, SIGNATURE).await?;
        let signer = ManifestAuthor::of(id, &text, &signature)?;
        let manifest = Manifest::read(&text, id, store.cluster())?;
        Ok(Self { store, manifest, signer, objects: store.objects(id).await? })
    }

    /// The same, refused unless one of `trusted` has signed it.
    pub async fn trusted(
        store: &'a Store,
        id: &str,
        trusted: &Trusted,
    ) -> Result<Self, BackupError> {
        let backup = Self::read(store, id).await?;
        trusted.check(id, &backup.signer)?;
        Ok(backup)
    }

    /// The newest whole one that one of `trusted` has signed, or anybody when nobody is asked for. Newer ones that
    /// are none are told to `passed_over`; while one cannot be read, nothing older is taken for the newest.
    pub async fn newest(
        store: &'a Store,
        trusted: Option<&Trusted>,
        passed_over: impl Fn(&str, &BackupError),
    ) -> Result<Self, BackupError> {
        for id in store.backups().await?.iter().rev() {
            let found = match trusted {
                Some(trusted) => Self::trusted(store, id, trusted).await,
                None => Self::read(store, id).await,
            };
            match found.and_then(|backup| backup.whole().map(|()| backup)) {
                Err(error) if error.is_of_store() => return Err(error),
                Err(error) => passed_over(id, &error),
                found => return found,
            }
        }
        Err(BackupError::None { cluster: store.cluster().to_owned() })
    }

    /// Refuses when a part is missing or has another size: seen at once, without reading it.
    pub fn whole(&self) -> Result<(), BackupError> {
        for part in &self.manifest.parts {
            let reason = match self.objects.get(&part.name) {
                None => "is missing".to_owned(),
                Some(found) if *found != part.stored_bytes => {
                    format!("has {found} bytes, not {}", part.stored_bytes)
                }
                Some(_) => continue,
            };
            return Err(BackupError::Part { name: part.name.clone(), reason });
        }
        Ok(())
    }

    /// Whether a rehearsal has verified that the backup can restore the cluster.
    pub fn is_rehearsed(&self) -> bool {
        self.objects.contains_key(REHEARSED) && self.manifest.missing.is_empty()
    }

    /// Reads an object next to the manifest; `None` if the backup has none of that name.
    pub(super) async fn small_object(&self, name: &str) -> Result<Option<Bytes>, BackupError> {
        if !self.objects.contains_key(name) {
            return Ok(None);
        }
        self.store.read(&self.manifest.id, name).await.map(Some)
    }

    /// Reads a part as it is stored and compares its digest: needs no key.
    pub async fn check(&self, part: &Part) -> Result<(), BackupError> {
        let mut stream = Box::pin(self.store.download(&self.manifest.id, &part.name).await?);
        let mut passed = Passed::default();
        while let Some(piece) = stream.next().await {
            let piece = piece.map_err(|error| self.store.failed(&error))?;
            passed.add(&piece);
            self.store.passed(&piece);
        }
        same(part, "in the store", passed, &part.stored_sha256)
    }

    /// Decrypts a part into `into` and compares its digest. Fails after something was written: what is
    /// there then is not to be used.
    pub async fn fetch(
        &self,
        part: &Part,
        identities: &Identities,
        into: &mut (impl AsyncWrite + Unpin),
    ) -> Result<(), BackupError> {
        let stream = self.store.download(&self.manifest.id, &part.name).await?;
        let sealed = Box::pin(stream).map_err(io::Error::other).into_async_read();
        let fetched = match open(&part.name, sealed, identities).await {
            Ok(open) => self.pour(part, open, into).await,
            Err(error) => Err(error),
        };
        match fetched {
            Ok(passed) => same(part, "after decryption", passed, &part.sha256),
            Err(error) if error.is_of_store() => Err(error),
            Err(error @ BackupError::Unwritten { .. }) => Err(error),
            // A damaged part may look like one of another key: what is true is said first.
            Err(error) => self.check(part).await.and(Err(error)),
        }
    }

    /// Decrypts a part into a file that only this user reads, unless it exists. After a failure it does not.
    pub(super) async fn fetch_once(
        &self,
        part: &Part,
        identities: &Identities,
        path: &Path,
    ) -> Result<(), BackupError> {
        if path.exists() {
            return Ok(());
        }
        let unwritten = |error| BackupError::Unwritten {
            name: part.name.clone(),
            reason: format!("`{}`: {error}", path.display()),
        };
        let mut file = super::download::create(path).await.map_err(unwritten)?;
        let fetched = self.fetch(part, identities, &mut file).await;
        if fetched.is_err() {
            std::fs::remove_file(path).map_err(unwritten)?;
        }
        fetched
    }

    async fn pour(
        &self,
        part: &Part,
        mut from: impl AsyncRead + Unpin,
        into: &mut (impl AsyncWrite + Unpin),
    ) -> Result<Passed, BackupError> {
        let unwritten = |error: io::Error| BackupError::Unwritten {
            name: part.name.clone(),
            reason: error.to_string(),
        };
        let (mut passed, mut buffer) = (Passed::default(), vec![0; PIECE]);
        loop {
            let count = from.read(&mut buffer).await.map_err(|error| self.unread(part, &error))?;
            let piece = &buffer[..count];
            if piece.is_empty() {
                break;
            }
            passed.add(piece);
            // What was made to fill a disk never ends.
            if passed.bytes() > part.bytes {
                let reason =
                    format!("is damaged: it is longer than the manifest's {} bytes", part.bytes);
                return Err(BackupError::Part { name: part.name.clone(), reason });
            }
            self.store.passed(piece);
            into.write_all(piece).await.map_err(unwritten)?;
        }
        into.flush().await.map_err(unwritten)?;
        Ok(passed)
    }

    /// Whether the store failed, or what it gave cannot be read.
    fn unread(&self, part: &Part, error: &io::Error) -> BackupError {
        match error.get_ref().and_then(|error| error.downcast_ref()) {
            Some(error) => self.store.failed(error),
            None => BackupError::Part {
                name: part.name.clone(),
                reason: format!("cannot be read: {error}"),
            },
        }
    }
}

fn same(part: &Part, place: &str, passed: Passed, expected: &str) -> Result<(), BackupError> {
    let (_, found) = passed.finish();
    if found == expected {
        return Ok(());
    }
    let reason = format!("is damaged: {place} its digest is {found}, the manifest says {expected}");
    Err(BackupError::Part { name: part.name.clone(), reason })
}
