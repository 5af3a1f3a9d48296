//! Prometheus' own checker, from Debian.

use std::path::Path;
use std::process::{Command, Output};

/// The command `promtool`, in the source tree.
pub(crate) fn promtool() -> Command {
    let tree = env!("CARGO_MANIFEST_DIR");
    let mut fetch = Command::new(Path::new(tree).join("tests/tools/debian.sh"));
    let fetched = succeeds(fetch.args(["promtool-trixie", "trixie", "promtool", "promtool"]));
    let directory = String::from_utf8_lossy(&fetched.stdout);
    let mut command = Command::new(Path::new(directory.trim_end()).join("promtool"));
    command.current_dir(tree);
    command
}

/// The output of a command that has to succeed.
pub(crate) fn succeeds(command: &mut Command) -> Output {
    let output = command.output().unwrap();
    let text = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    assert!(output.status.success(), "{command:?}: {}", text.concat());
    output
}

/// The text of a metrics file, in which promtool finds no error and nothing to criticize.
pub(crate) fn checked_metrics(file: &Path) -> String {
    succeeds(promtool().args(["check", "metrics"]).stdin(std::fs::File::open(file).unwrap()));
    std::fs::read_to_string(file).unwrap()
}
