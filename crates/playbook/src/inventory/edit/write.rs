//! Writes an edited file atomically.

use super::Change;
use rrecover_base::error::Problem;
use rrecover_base::text;
use std::io::{self, Write};
use std::path::Path;

impl Change {
    /// Puts the new text in place of the old one, with its mode and owner. Refuses when somebody
    /// changed the file in between.
    pub fn write(&self) -> Result<(), Problem> {
        let shown = self.path.display();
        let failed = |error: io::Error| {
            Problem::new(format!("cannot write `{shown}`: {error}"))
                .hint("the file is unchanged; check its permissions")
        };
        // A link stays a link.
        let path = self.path.canonicalize().map_err(failed)?;
        let found = std::fs::read(&path).map_err(failed)?;
        let (text, form) = text::decode_with_form(&found).map_err(|error| failed(error.into()))?;
        if text != self.before {
            return Err(Problem::new(format!(
                "`{shown}` was changed by another process during this edit"
            ))
            .hint("the file was not overwritten; run this command again"));
        }
        replace(&path, &form.encode(&self.after)).map_err(failed)
    }
}

fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let directory = path.parent().unwrap_or(Path::new("/"));
    let metadata = std::fs::metadata(path)?;
    let mut file = tempfile::Builder::new().prefix(".rrecover-").tempfile_in(directory)?;
    file.write_all(bytes)?;
    file.as_file().set_permissions(metadata.permissions())?;
    keep_owner(file.as_file(), &metadata)?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    std::fs::File::open(directory)?.sync_all()
}

/// Somebody else's file stays theirs, where this user may say so.
fn keep_owner(file: &std::fs::File, metadata: &std::fs::Metadata) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, fchown};
    let own = file.metadata()?;
    if own.uid() == metadata.uid() && own.gid() == metadata.gid() {
        return Ok(());
    }
    fchown(file, Some(metadata.uid()), Some(metadata.gid()))
}
