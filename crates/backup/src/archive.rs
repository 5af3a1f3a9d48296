//! Writes one backup to the store: first its parts, then the manifest that completes it.

use super::encryption::{Passed, Seal};
use super::{BackupError, Content, MANIFEST, Manifest, Part, Recipients, SIGNATURE, Store, sign};
use bytes::Bytes;
use object_store::WriteMultipart;
use russh::keys::PrivateKey;
use std::fmt::Display;
use tokio::sync::mpsc::{Receiver, Sender, channel};

/// Pieces on their way from a host: few, since they are held in memory.
const AHEAD: usize = 16;
/// Uploads of one part at a time.
const UPLOADS: usize = 2;

/// A backup that is being written.
pub struct Archive<'a> {
    /// Where to.
    pub store: &'a Store,
    /// Its name.
    pub id: &'a str,
    /// Who will be able to read it.
    pub recipients: &'a Recipients,
}

impl Archive<'_> {
    /// Stores what `source` sends. When the source fails, no such part appears; nor when it has nothing.
    pub async fn part<E: Display>(
        &self,
        host: &str,
        content: Content,
        source: impl AsyncFnOnce(Sender<Bytes>) -> Result<(), E>,
    ) -> Result<Option<Part>, BackupError> {
        self.named_part(content.object(host), host, content, source).await
    }

    /// Like [`Self::part`], for a part whose name differs from the usual one of its content.
    pub(super) async fn named_part<E: Display>(
        &self,
        name: String,
        host: &str,
        content: Content,
        source: impl AsyncFnOnce(Sender<Bytes>) -> Result<(), E>,
    ) -> Result<Option<Part>, BackupError> {
        let mut upload = self.store.upload(self.id, &name).await?;
        let (sender, pieces) = channel(AHEAD);
        let sealing = self.seal(&mut upload, pieces);
        let (sent, sealed) = tokio::join!(source(sender), sealing);
        let failed = |reason: String| BackupError::Source {
            host: host.to_owned(),
            what: content.words(),
            reason,
        };
        // When the store fails, the source only says that nobody listens.
        let whole = sealed.and_then(|sealed| match sent {
            Ok(()) => Ok(sealed),
            Err(error) => Err(failed(error.to_string())),
        });
        let (open, stored) = match whole {
            Ok(passed) => passed,
            Err(error) => {
                // What is left of it is no part of any backup; the first error counts.
                let _ = upload.abort().await;
                return Err(error);
            }
        };
        let ((bytes, sha256), (stored_bytes, stored_sha256)) = (open.finish(), stored.finish());
        if bytes == 0 {
            upload.abort().await.map_err(|error| self.store.failed(&error))?;
            return Ok(None);
        }
        upload.finish().await.map_err(|error| self.store.failed(&error))?;
        let host = host.to_owned();
        Ok(Some(Part { name, host, content, bytes, sha256, stored_bytes, stored_sha256 }))
    }

    /// Seals what comes and sends it on; gives what passed, open and sealed.
    async fn seal(
        &self,
        upload: &mut WriteMultipart,
        mut pieces: Receiver<Bytes>,
    ) -> Result<(Passed, Passed), BackupError> {
        let broken = |error: std::io::Error| BackupError::Key {
            key: "the recipients".to_owned(),
            reason: error.to_string(),
        };
        let (mut open, mut stored) = (Passed::default(), Passed::default());
        let mut seal = Seal::new(self.recipients).await.map_err(broken)?;
        while let Some(piece) = pieces.recv().await {
            open.add(&piece);
            self.store.passed(&piece);
            let sealed = seal.add(&piece).await.map_err(broken)?;
            stored.add(&sealed);
            upload.put(sealed);
            let room = upload.wait_for_capacity(UPLOADS).await;
            room.map_err(|error| self.store.failed(&error))?;
        }
        let rest = seal.finish().await.map_err(broken)?;
        stored.add(&rest);
        upload.put(rest);
        Ok((open, stored))
    }

    /// Makes it a backup.
    pub async fn finish(&self, manifest: &Manifest, key: &PrivateKey) -> Result<(), BackupError> {
        let text = manifest.text()?;
        let signature = sign(key, &text)?;
        self.store.write(self.id, SIGNATURE, signature.into_bytes()).await?;
        self.store.write(self.id, MANIFEST, text).await
    }
}
