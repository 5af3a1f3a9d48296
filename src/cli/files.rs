//! Writes the output files of commands atomically.

use rrecover_base::error::{Failure, Kind};
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

/// The mode of a file that other users read, such as Prometheus' node exporter.
pub(super) const PUBLIC: u32 = 0o644;
/// The mode of a file that only the operator reads.
pub(super) const PRIVATE: u32 = 0o600;

/// Replaces a file atomically: a reader sees the old contents or the new ones. A device or a pipe is written to.
pub(super) fn replace(path: &Path, contents: &[u8], mode: u32) -> Result<(), Failure> {
    let write = || {
        if path.metadata().is_ok_and(|found| !found.is_file()) {
            return std::fs::write(path, contents);
        }
        // A link stays a link.
        let path = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty());
        let mut file = tempfile::NamedTempFile::new_in(directory.unwrap_or(Path::new(".")))?;
        file.write_all(contents)?;
        file.as_file().set_permissions(std::fs::Permissions::from_mode(mode))?;
        file.as_file().sync_all()?;
        file.persist(&path).map(drop).map_err(|error| error.error)
    };
    write().map_err(|error| {
        let is_lost = error.kind() == std::io::ErrorKind::NotFound;
        let reason = if is_lost {
            "its directory does not exist".to_owned()
        } else {
            error.kind().to_string()
        };
        Failure::new(Kind::Usage, format!("cannot write `{}`: {reason}", path.display()))
            .hint("name a file in a directory that exists and that you can write to")
    })
}
