//! Uploads an object to the store in pieces, and checks whether the upload completed.

use async_trait::async_trait;
use object_store::path::Path;
use object_store::{
    Extensions, MultipartUpload, ObjectStore, ObjectStoreExt as _, PutPayload, PutResult, Result,
    UploadPart,
};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// For a last word with a storage that may be gone.
const FAREWELL: Duration = Duration::from_secs(10);

/// An upload whose end is certain: the object is there, or the first error says why not.
#[derive(Debug)]
pub(super) struct Upload {
    inner: Box<dyn MultipartUpload>,
    objects: Arc<dyn ObjectStore>,
    path: Path,
    bytes: u64,
}

impl Upload {
    pub(super) async fn begin(objects: &Arc<dyn ObjectStore>, path: Path) -> Result<Self> {
        let inner = objects.put_multipart(&path).await?;
        Ok(Self { inner, objects: Arc::clone(objects), path, bytes: 0 })
    }
}

#[async_trait]
impl MultipartUpload for Upload {
    fn put_part(&mut self, data: PutPayload) -> UploadPart {
        self.bytes += data.content_length() as u64;
        self.inner.put_part(data)
    }

    /// When the answer is lost, the storage is asked again and knows no such upload: it is done.
    async fn complete(&mut self) -> Result<PutResult> {
        let error = match self.inner.complete().await {
            Ok(done) => return Ok(done),
            Err(error) => error,
        };
        match timeout(FAREWELL, self.objects.head(&self.path)).await {
            Ok(Ok(found)) if found.size == self.bytes => Ok(PutResult {
                e_tag: found.e_tag,
                version: found.version,
                extensions: Extensions::default(),
            }),
            _ => Err(error),
        }
    }

    /// Never fails: what is left is no object, and storages remove it in time when they are told to.
    async fn abort(&mut self) -> Result<()> {
        let _ = timeout(FAREWELL, self.inner.abort()).await;
        Ok(())
    }
}
