//! Exports images into a temporary file on this machine.

use crate::host_script::HostScript;
use crate::{Context, ModuleError};
use rrecover_base::quote;
use rrecover_ssh::{Sink, compression_pays};
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};
use tempfile::{NamedTempFile, TempPath};
use tokio::sync::OnceCell;

/// An archive of images. Hosts that need the same images at the same time share it, because an export takes longer
/// than an import. The last of them removes it.
pub(super) struct Archive {
    path: PathBuf,
    is_compressed: bool,
    /// Keeps the file, and lets later callers find it.
    _export: Arc<Export>,
}

/// The result of one export, once it has succeeded.
type Export = OnceCell<TempPath>;

/// The exports in progress or in use, by host and images.
static EXPORTS: LazyLock<Mutex<HashMap<[String; 2], Weak<Export>>>> = LazyLock::new(Mutex::default);

impl Archive {
    /// Exports the images with the `save` function of `runtime`, unless the same export is in progress or in use. The
    /// archive is compressed if that shortens its way from one host to the other.
    pub(super) async fn export(
        (from, to): (&Context, &Context),
        (client, runtime): (&str, &HostScript),
        images: &[String],
    ) -> Result<Self, ModuleError> {
        let names = images.iter().map(|image| quote(image)).collect::<Vec<_>>().join(" ");
        let is_compressed = compression_pays(&*from.connection, &*to.connection).await;
        let send = format!("{} {names}", if is_compressed { "send_compressed" } else { "send" });
        let save = runtime.clone().then(include_str!("send.sh")).then(&send);
        let export = async || {
            let file = NamedTempFile::new().map_err(|error| {
                ModuleError::Failed(format!("cannot store images locally: {error}"))
            })?;
            let output = save.output_to(from, Sink::File(file.path().to_owned())).await?;
            if output.success() {
                return Ok(file.into_temp_path());
            }
            Err(ModuleError::Command {
                what: format!("exporting {}", images.join(", ")),
                command: "images export".to_owned(),
                rc: output.rc,
                stderr: output.stderr_text(),
            })
        };
        let shared = in_progress([from.connection.host().to_owned(), format!("{client} {send}")]);
        let path = shared.get_or_try_init(export).await?.to_path_buf();
        Ok(Self { path, is_compressed, _export: shared })
    }

    /// The shell command that imports the archive from its standard input. It takes the names of the images.
    pub(super) fn load(&self) -> &'static str {
        if self.is_compressed { "gzip -d | load" } else { "load" }
    }

    /// The file, which exists as long as this value does.
    pub(super) fn path(&self) -> PathBuf {
        self.path.clone()
    }
}

/// Returns the export with this key, or registers a new one.
fn in_progress(key: [String; 2]) -> Arc<Export> {
    let mut all = EXPORTS.lock().unwrap_or_else(PoisonError::into_inner);
    all.retain(|_, export| export.strong_count() > 0);
    let known = all.entry(key).or_default();
    known.upgrade().unwrap_or_else(|| {
        let export = Arc::default();
        *known = Arc::downgrade(&export);
        export
    })
}
