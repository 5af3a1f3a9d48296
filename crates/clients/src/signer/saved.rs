//! Reads a CA's certificate and key from a host's archive in a backup.

use rrecover_playbook::modules::ModuleError;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

/// Returns the content of the file that a host had at `path`.
///
/// # Errors
/// The archive cannot be read, or lacks the file.
pub fn saved_file(archive: &str, path: &str) -> Result<Vec<u8>, ModuleError> {
    let read = || {
        for entry in tar::Archive::new(File::open(archive)?).entries_with_seek()? {
            let mut entry = entry?;
            if Path::new("/").join(entry.path()?) == Path::new(path) {
                let mut content = Vec::new();
                return entry.read_to_end(&mut content).map(|_| content);
            }
        }
        Err(io::Error::from(io::ErrorKind::NotFound))
    };
    read()
        .map_err(|error| ModuleError::Failed(format!("cannot read {path} in `{archive}`: {error}")))
}
