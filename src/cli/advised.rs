//! Tests that every command suggested in a message parses, and that its playbook exists.

use super::Cli;
use clap::Parser;
use std::path::Path;

/// The commands in the texts of `dir`, those of its tests aside, and where each stands.
fn commands(dir: &Path, found: &mut Vec<(String, String)>) {
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.file_stem().is_some_and(|name| name == "tests") {
            continue;
        }
        if path.is_dir() {
            commands(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = std::fs::read_to_string(&path).unwrap();
            let text = text.split("\nmod tests {").next().unwrap_or_default();
            let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
            // A text goes on in the next line behind a backslash.
            let text = code.map(str::trim).collect::<Vec<_>>().join("\n").replace("\\\n", "");
            // Inside a sentence, or a text of its own.
            for mark in ['`', '"'] {
                for part in text.split(&format!("{mark}rrecover ")).skip(1) {
                    let command = part.split(mark).next().unwrap_or_default();
                    found.push((path.display().to_string(), command.to_owned()));
                }
            }
        }
    }
}

/// A command as a shell splits it, with a host for whatever a text fills in.
fn words(command: &str) -> Vec<String> {
    let mut plain = String::new();
    let mut inside = false;
    for c in command.chars() {
        match c {
            '{' => {
                plain.push_str("node1");
                inside = true;
            }
            '}' => inside = false,
            c if !inside => plain.push(c),
            _ => {}
        }
    }
    let (plain, behind) = plain.split_once(" -- ").unwrap_or((&plain, ""));
    let behind = (!behind.is_empty()).then(|| ["--".to_owned(), behind.to_owned()]);
    let words = plain.split_whitespace().map(str::to_owned);
    ["rrecover".to_owned()].into_iter().chain(words).chain(behind.into_iter().flatten()).collect()
}

#[test]
fn every_command_in_a_message_can_be_typed() {
    let mut found = Vec::new();
    for dir in ["decisions", "diagnosis", "inventory", "report", "state"] {
        commands(Path::new(&format!("crates/{dir}/src")), &mut found);
    }
    assert!(found.len() > 30, "only {} commands were found", found.len());
    let mut wrong = Vec::new();
    for (file, command) in found {
        let words = words(&command);
        // Help is an answer, too.
        if let Err(error) = Cli::try_parse_from(&words)
            && error.use_stderr()
        {
            wrong.push(format!("{file}: `rrecover {command}`: {error}"));
        }
        let playbook = words.iter().skip_while(|word| *word != "play").nth(1);
        let known = |name: &String| {
            name == "node1" || rrecover_recovery::catalog::built_in_text(name).is_some()
        };
        if !playbook.is_none_or(known) {
            wrong.push(format!("{file}: `rrecover {command}`: there is no such playbook"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
