//! Provides a directory for decrypted files that is removed even if this process is killed.

use rrecover_base::error::{Failure, Kind};
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use tempfile::TempDir;

/// Removes `$1` when its standard input ends, unless that has a line.
const REMOVER: &str = r#"trap '' HUP INT TERM; read -r _ || rm -rf -- "$1""#;

/// A shell that removes a directory when this is dropped, or when the process is killed first.
#[derive(Debug)]
pub struct Remover(Mutex<Child>);

impl Remover {
    /// Watches over `directory`, which need not exist yet.
    pub fn of(directory: &Path) -> Result<Self, Failure> {
        let mut shell = Command::new("sh");
        shell.args(["-c", REMOVER, "sh"]).arg(directory).process_group(0);
        let child = shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let child =
            child.map_err(|error| Failure::new(Kind::Usage, "cannot start `sh`").cause(error))?;
        Ok(Self(Mutex::new(child)))
    }

    /// Whether the directory stays.
    pub fn keeps(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).stdin.is_none()
    }

    /// Lets the directory stay.
    pub fn keep(&self) {
        if let Some(mut input) = self.0.lock().unwrap_or_else(PoisonError::into_inner).stdin.take()
        {
            // A shell that is gone removes nothing.
            let _ = input.write_all(b"\n");
        }
    }
}

impl Drop for Remover {
    fn drop(&mut self) {
        // Waiting closes its input.
        let _ = self.0.get_mut().unwrap_or_else(PoisonError::into_inner).wait();
    }
}

/// A directory in `TMPDIR` with a [`Remover`].
#[derive(Debug)]
pub struct Temporary {
    _remover: Remover,
    directory: TempDir,
}

impl Temporary {
    /// A new one, with the usual permissions: secrets belong in a private subdirectory.
    pub fn new() -> Result<Self, Failure> {
        let directory = tempfile::Builder::new().prefix("rrecover-").tempdir().map_err(|error| {
            Failure::new(Kind::Usage, format!("cannot create a temporary directory: {error}"))
                .hint("set TMPDIR to a directory with free space for the backup and twice etcd's database")
        })?;
        Ok(Self { _remover: Remover::of(directory.path())?, directory })
    }

    /// Where it is.
    pub fn path(&self) -> &Path {
        self.directory.path()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_removed_when_the_process_dies_unless_it_is_kept() {
        for is_kept in [false, true] {
            let directory = tempfile::tempdir().unwrap();
            std::fs::write(directory.path().join("ca.key"), "secret").unwrap();
            let remover = Remover::of(directory.path()).unwrap();
            if is_kept {
                remover.keep();
            }
            // The shell sees the same of a death: the end of its input.
            drop(remover);
            assert_eq!(directory.path().exists(), is_kept);
        }
    }
}
