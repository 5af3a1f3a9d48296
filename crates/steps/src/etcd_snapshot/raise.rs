//! Uploads a snapshot with a raised revision, for a server whose own restore cannot raise it.

use super::Task;
use super::verify::local_digests;
use crate::ModuleError;
use rrecover_base::quote;
use rrecover_formats::snapshot_file::Digests;
use rrecover_salvage::etcd::raise_revision;
use std::io;
use std::path::Path;
use tempfile::NamedTempFile;

impl Task<'_> {
    /// Uploads a copy of the snapshot `local` that is at `revision`, and returns the copy's digests. The SHA-256 of the
    /// `original` goes next to it, because a later run recognizes the restored snapshot by that.
    pub(super) async fn upload_raised(
        &self,
        local: &Path,
        original: &str,
        revision: u64,
    ) -> Result<Digests, ModuleError> {
        let (from, directory) = (local.to_owned(), self.context.run_dir.clone());
        let raise = move || {
            let copy = NamedTempFile::with_prefix_in("etcd-raised-", directory)?;
            raise_revision(&from, revision.try_into().map_err(io::Error::other)?, copy.as_file())?;
            Ok(copy)
        };
        let raised = tokio::task::spawn_blocking(raise).await.map_err(io::Error::other).flatten();
        let copy = raised.map_err(|error| {
            let path = local.display();
            ModuleError::Failed(format!(
                "cannot raise the revision of `{path}`: {error}; etcd was not changed. To restore the snapshot \
                 at its own revision, add `-e rr_bump_revision=0`"
            ))
        })?;
        let digests = local_digests(copy.path()).await?;
        self.upload(copy.path(), &digests.whole).await?;
        let note = format!("echo {original} >{}.original", quote(&self.file));
        self.context.must("noting the snapshot's digest", note).await?;
        Ok(digests)
    }
}
