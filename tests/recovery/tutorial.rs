//! Runs the commands of `docs/tutorial.md` in one shell, and compares their output with what the page quotes.

use crate::rehearsal::Ran;
use regex::Regex;
use rrecover_lab::Lab;
use std::path::Path;
use std::process::{Command, Stdio};

slow!(the_tutorial_works_as_written);

/// The reader's `rrecover`, except that the lab has a name of its own, and `--yes` answers the questions.
const PRELUDE: &str = r#"set -eu
exec 2>&1
rrecover() {
    case $1 in
    lab) action=$2; shift 2
        [ "$action" != up ] || set -- --dir .lab/lab "$@"
        "$BINARY" lab "$action" --name "$LAB" "$@" ;;
    play) "$BINARY" "$@" --yes ;;
    *) "$BINARY" "$@" ;;
    esac
}
"#;

/// Ends the output of one block of commands.
const SEPARATOR: &str = "--- end of block";

/// Each indented block of commands, with the lines that the page quotes before the next block.
fn steps(page: &str) -> Vec<(&str, Vec<&str>)> {
    let mut steps: Vec<(&str, Vec<&str>)> = Vec::new();
    let blocks = Regex::new(r"(?m)^```text\n((?s:.*?))^```|^\n((?: {4}.*\n)+)").unwrap();
    for block in blocks.captures_iter(page) {
        match (block.get(1), block.get(2)) {
            (Some(quoted), _) => steps.last_mut().unwrap().1.extend(quoted.as_str().lines()),
            (_, commands) => steps.push((commands.unwrap().as_str(), Vec::new())),
        }
    }
    steps
}

/// Whether the output has a quoted line, however it is wrapped or aligned. `…` stands for any text.
fn has(output: &str, quoted: &str) -> bool {
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let parts: Vec<String> = quoted.split('…').map(|part| regex::escape(&words(part))).collect();
    Regex::new(&parts.join(".*")).unwrap().is_match(&words(output))
}

async fn the_tutorial_works_as_written() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/tutorial.md");
    let page = std::fs::read_to_string(page).unwrap();
    let steps = steps(&page);
    assert!(steps.len() > 5, "{steps:?}");
    let script = steps.iter().map(|(commands, _)| format!("{commands}echo '{SEPARATOR}'\n"));
    let script: Vec<String> = [PRELUDE.to_owned()].into_iter().chain(script).collect();

    let home = tempfile::tempdir().unwrap();
    let lab = format!("test-tutorial-{}", std::process::id());
    let ran = Ran::of(
        Command::new("timeout")
            .args(["1800", "sh", "-c", &script.concat()])
            .current_dir(home.path())
            .env("BINARY", env!("CARGO_BIN_EXE_rrecover"))
            .env("LAB", &lab)
            .env("XDG_STATE_HOME", home.path().join("state"))
            .stdin(Stdio::null()),
    );
    Lab::remove(&lab).await.unwrap();

    let ran = ran.exits(0);
    crate::say(&ran.stdout);
    for ((commands, quoted), output) in steps.iter().zip(ran.stdout.split(SEPARATOR)) {
        for line in quoted {
            assert!(has(output, line), "no `{line}` after\n{commands}in\n{output}");
        }
    }
}
