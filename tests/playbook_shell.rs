//! Checks the shell scripts in the built-in playbooks with `shellcheck`, which must be in `PATH`.

use regex::Regex;
use serde_json::Value;
use std::process::Command;

/// Replaces each Jinja expression.
const PLACEHOLDER: &str = "JINJA";

/// Warnings that a loop, a test or a `case` is about a constant, which the placeholder is.
const CONSTANT: &str = "--exclude=SC2043,SC2050,SC2194";

/// Returns the name and the script of every `shell` task, and of every `kubectl` task with a script.
fn scripts(tree: &Value) -> Vec<(&str, &str)> {
    let places = [&tree["shell"], &tree["shell"]["cmd"], &tree["kubectl"]["script"]];
    if let Some(script) = places.into_iter().find_map(Value::as_str) {
        return vec![(tree["name"].as_str().unwrap(), script)];
    }
    match tree {
        Value::Array(items) => items.iter().flat_map(scripts).collect(),
        Value::Object(map) => map.values().flat_map(scripts).collect(),
        _ => Vec::new(),
    }
}

#[test]
fn every_script_passes_shellcheck() {
    let expression = Regex::new(r"(?s)\{\{.*?\}\}").unwrap();
    let statement = Regex::new(r"(?s)\{%.*?%\}").unwrap();
    let directory = tempfile::tempdir().unwrap();
    let mut files = Vec::new();
    for text in rrecover_recovery::catalog::built_in_texts() {
        for document in &rrecover_base::yaml::parse("playbook", text).unwrap() {
            for (name, script) in scripts(&document.value()) {
                let script = statement.replace_all(script, "");
                let script = expression.replace_all(&script, PLACEHOLDER);
                assert_ne!(script.trim(), PLACEHOLDER, "{name}: a variable hides the script");
                let file = format!("{} {}", files.len(), name.replace('/', " "));
                std::fs::write(directory.path().join(&file), script.as_bytes()).unwrap();
                files.push(file);
            }
        }
    }
    assert!(files.len() > 50, "only {} scripts were found", files.len());
    let mut shellcheck = Command::new("shellcheck");
    shellcheck.args(["--norc", "--shell=sh", CONSTANT]).args(files).current_dir(&directory);
    let output = shellcheck.output().expect("shellcheck must be in PATH");
    let findings = [output.stdout, output.stderr].concat();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&findings));
}
