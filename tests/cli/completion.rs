//! Completion in interactive shells, on a terminal.

use super::{home, rrecover};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

/// What is typed, with a tab, and the words that the shell has afterwards.
const CASES: [(&str, &str); 10] = [
    ("diag\t", "diagnose"),
    ("play recover-con\t--take\t", "play recover-control-plane --take-over"),
    ("plan scale --output j\t", "plan scale --output json"),
    ("plan scale -i hos\t-l no\t", "plan scale -i hosts.ini -l node1"),
    ("plan scale -i ~/hosts.ini --limit=et\t", "plan scale -i HOME/hosts.ini --limit=etcd"),
    ("play remove-node -e reset\tf\t", "play remove-node -e reset_nodes=false"),
    (
        "diagnose -i a,b7, -e rr_fence_confirmed=a,b\t",
        "diagnose -i a,b7, -e rr_fence_confirmed=a,b7",
    ),
    ("diagnose -e etcd_snapshot=hos\t", "diagnose -e etcd_snapshot=hosts.ini"),
    ("runs show 01\t", "runs show RUN"),
    ("man backup cr\t", "man backup create"),
];

fn completes(shell: &[&str], setup: &str) {
    let home = home();
    rrecover(
        &home,
        &["exec", "all", "-i", "localhost,", "-e", "ansible_connection=local", "-m", "ping"],
    )
    .assert()
    .success();
    let mut runs = std::fs::read_dir(home.path().join(".local/state/rrecover/runs")).expect("runs");
    let run = runs.next().expect("a run").expect("a run").file_name();
    let binaries = Path::new(env!("CARGO_BIN_EXE_rrecover")).parent().expect("a directory");
    // Control-A goes to the start of the line, where `record` is put in front of it.
    let lines = CASES.map(|(typed, _)| format!("rrecover {typed}\x01record "));
    let output = Command::new("python3")
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/tools/type_into.py"))
        .args([&shell.join(" "), setup])
        .args(lines)
        .current_dir(home.path())
        .env_clear()
        .env("HOME", home.path())
        .env("TERM", "xterm")
        .env("LANG", "C.UTF-8")
        .env("PATH", format!("{}:/usr/bin:/bin", binaries.display()))
        .output()
        .expect("python3");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let words = std::fs::read_to_string(home.path().join("words")).expect("the recorded words");
    let words = words.replace(&*run.to_string_lossy(), "RUN");
    let words = words.replace(&*home.path().to_string_lossy(), "HOME");
    assert_eq!(
        words.lines().collect::<Vec<_>>(),
        CASES.map(|(_, words)| format!("rrecover {words}"))
    );
}

#[cfg(feature = "test-hosts")]
#[test]
fn bash_completes() {
    let setup = r#"record() { echo "$*" >>words; }; source <(rrecover completions bash)"#;
    completes(&["bash", "--norc"], setup);
}

#[cfg(feature = "test-hosts")]
#[test]
fn zsh_completes() {
    let setup = r#"record() { echo "$*" >>words; }; autoload compinit; compinit -u; source <(rrecover completions zsh)"#;
    completes(&["zsh", "-f"], setup);
}

#[cfg(feature = "test-hosts")]
#[test]
fn fish_completes() {
    let setup = "function record; echo $argv >>words; end; rrecover completions fish | source";
    completes(&["fish", "--no-config"], setup);
}

#[test]
fn completion_runs_no_inventory_script_and_offers_no_shell_syntax() {
    let home = home();
    let candidates =
        |line: &str| rrecover(&home, &[]).env("RRECOVER_COMPLETE", line).assert().success();
    let script = home.path().join("inventory/cloud");
    std::fs::create_dir(home.path().join("inventory")).expect("a directory");
    std::fs::write(&script, "#!/bin/sh\ntouch ran; echo '{}'\n").expect("a script");
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).expect("a mode");
    candidates("rrecover exec ").stdout("");
    let stray = rrecover(&home, &["diagnose", "-i", "none"]).env("RRECOVER_COMPLETE", "").assert();
    stray.code(1);
    assert!(!home.path().join("ran").exists());
    std::fs::write(home.path().join("odd.yml"), "all: {hosts: {'n$(x)': {}, n1: {}}}")
        .expect("a file");
    candidates("rrecover exec -i odd.yml n").stdout("n1\t\n");
}
