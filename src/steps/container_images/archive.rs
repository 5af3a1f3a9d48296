//! Exports images into a temporary file on this machine.

use crate::steps::host_script::HostScript;
use crate::steps::{Context, ModuleError};
use crate::transport::{Sink, quote};
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex, PoisonError, Weak};
use tempfile::{NamedTempFile, TempPath};
use tokio::sync::OnceCell;

/// An archive of images. Hosts that need the same images at the same time share it, because an export takes longer
/// than an import. The last of them removes it.
pub(super) struct Archive(Arc<TempPath>);

/// The result of one export, once it has succeeded.
type Export = OnceCell<Arc<TempPath>>;

/// The exports in progress, by host and script.
static EXPORTS: LazyLock<Mutex<HashMap<[String; 2], Weak<Export>>>> = LazyLock::new(Mutex::default);

impl Archive {
    /// Exports the images with the `save` function of `runtime`, or waits for the same export if it is in progress.
    pub(super) async fn export(
        from: &Context,
        runtime: &HostScript,
        images: &[String],
    ) -> Result<Self, ModuleError> {
        let names: Vec<String> = images.iter().map(|image| quote(image)).collect();
        let save = runtime.clone().then(&format!("save {}", names.join(" ")));
        let export = async || {
            let file = NamedTempFile::new().map_err(|error| {
                ModuleError::Failed(format!("cannot store images locally: {error}"))
            })?;
            let output = save.output_to(from, Sink::File(file.path().to_owned())).await?;
            if output.success() {
                return Ok(Arc::new(file.into_temp_path()));
            }
            Err(ModuleError::Command {
                what: format!("exporting {}", images.join(", ")),
                command: "images export".to_owned(),
                rc: output.rc,
                stderr: output.stderr_text(),
            })
        };
        let shared = in_progress([from.connection.host(), save.text()].map(str::to_owned));
        shared.get_or_try_init(export).await.cloned().map(Self)
    }

    /// The file, which exists as long as this value does.
    pub(super) fn path(&self) -> PathBuf {
        self.0.to_path_buf()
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
