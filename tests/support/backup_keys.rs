//! Keys as operators have them: from `age-keygen` and `ssh-keygen`.

#![allow(dead_code, reason = "each test binary uses its own part")]

use rrecover_backup::{Identities, Recipients, Trusted};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Two operators' keys.
pub(crate) struct Keys {
    /// Where `age` and `zstd` are.
    pub(crate) programs: PathBuf,
    directory: tempfile::TempDir,
}

impl Keys {
    pub(crate) fn new() -> Self {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tools/debian.sh");
        let programs =
            said(Command::new("sh").arg(script).args(["age", "bookworm", "age", "age", "zstd"]));
        let keys = Self { programs: programs.into(), directory: tempfile::tempdir().unwrap() };
        for name in ["ours", "theirs"] {
            said(Command::new(keys.programs.join("age-keygen")).arg("-o").arg(keys.file(name)));
            said(
                Command::new("ssh-keygen")
                    .args(["-q", "-t", "ed25519", "-N", "", "-f"])
                    .arg(keys.file(&format!("{name}.ssh"))),
            );
        }
        keys
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(crate) fn recipient(&self, name: &str) -> String {
        said(Command::new(self.programs.join("age-keygen")).arg("-y").arg(self.file(name)))
    }

    pub(crate) fn recipients(&self, name: &str) -> Recipients {
        Recipients::parse(&[self.recipient(name)]).unwrap()
    }

    pub(crate) fn identities(&self, name: &str) -> Identities {
        Identities::read(&self.file(name)).unwrap()
    }

    pub(crate) fn trusted(&self, name: &str) -> Trusted {
        Trusted::read(&self.file(&format!("{name}.ssh.pub"))).unwrap()
    }
}

/// What a command prints; it has to succeed.
pub(crate) fn said(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
}
