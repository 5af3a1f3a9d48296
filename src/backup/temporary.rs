//! Provides a directory for decrypted files that is removed even if this process is killed.

use crate::error::{Failure, Kind};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use tempfile::TempDir;

/// Removes `$1` when its standard input ends.
const REMOVER: &str = r#"trap '' HUP INT TERM; read -r _; rm -rf -- "$1""#;

/// Removed when it is dropped, and by a shell if the process is killed first.
#[derive(Debug)]
pub(crate) struct Temporary {
    directory: TempDir,
    remover: Child,
}

impl Temporary {
    /// A new one in `TMPDIR`, with the usual permissions: secrets belong in a private subdirectory.
    pub(crate) fn new() -> Result<Self, Failure> {
        let create = || {
            let directory = tempfile::Builder::new().prefix("rrecover-").tempdir()?;
            let mut shell = Command::new("sh");
            shell.args(["-c", REMOVER, "sh"]).arg(directory.path()).process_group(0);
            let remover =
                shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
            Ok(Self { directory, remover })
        };
        create().map_err(|error: std::io::Error| {
            Failure::new(Kind::Usage, format!("cannot create a temporary directory: {error}"))
                .hint("set TMPDIR to a directory with free space for the backup and twice etcd's database")
        })
    }

    /// Where it is.
    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        // Waiting closes its input. If it is gone already, `directory` removes itself.
        let _ = self.remover.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_removed_when_the_process_dies() {
        let mut temporary = Temporary::new().unwrap();
        std::fs::write(temporary.path().join("ca.key"), "secret").unwrap();
        // All that the shell sees of a death.
        drop(temporary.remover.stdin.take());
        temporary.remover.wait().unwrap();
        assert!(!temporary.path().exists());
    }
}
