//! What worked with an earlier commit still works (docs/upgrading.md). Each directory in `tests/fixtures/released/` has a
//! commit's name, and what its build printed, wrote and stored; `tests/recovery/released.rs` does the same on hosts.

mod playbooks;
mod stored;

use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use tempfile::TempDir;

/// Where a commit's files are.
fn released(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/released/1b431c5").join(name)
}

/// The binary in this home.
fn rrecover(home: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rrecover"));
    command.args(arguments).current_dir(home).env("HOME", home);
    for variable in ["XDG_STATE_HOME", "RRECOVER_INVENTORY", "ANSIBLE_INVENTORY", "ANSIBLE_CONFIG"]
    {
        command.env_remove(variable);
    }
    command
}

/// An empty home.
fn home() -> TempDir {
    tempfile::tempdir().unwrap()
}

/// Runs a command, which has to end well, and gives both outputs.
fn well(command: &mut Command) -> (String, String) {
    let Output { status, stdout, stderr } = command.output().unwrap();
    let [stdout, stderr] = [stdout, stderr].map(|text| String::from_utf8(text).unwrap());
    assert!(status.success(), "{command:?}\n{stdout}\n{stderr}");
    (stdout, stderr)
}
