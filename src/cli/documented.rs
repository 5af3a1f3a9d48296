//! Tests that every command in the manual parses, and that its playbook and variables exist.

use super::{Cli, Command};
use clap::Parser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use regex::Regex;
use rrecover_recovery::catalog::reference::Reference;
use std::path::{Path, PathBuf};

/// The required options that the guides set through the environment.
const FROM_ENVIRONMENT: [&str; 2] = ["--store <PLACE>", "--cluster <NAME>"];

fn pages(directory: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    let paths = paths.flat_map(|path| if path.is_dir() { pages(&path) } else { vec![path] });
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "md")).collect()
}

/// The commands of a page, each with whether it is a line of a code block and so has to be complete. Commands within a
/// sentence that have a placeholder for a subcommand or for several arguments are left out.
fn commands(page: &str) -> Vec<(&str, bool)> {
    let pattern = Regex::new(r"(?m)^ {4,}(rrecover .*?)(?:  +#.*)?$|`(rrecover [^`]*)`").unwrap();
    let general = Regex::new(r" …|COMMAND").unwrap();
    let command = |found: regex::Captures<'_>| match found.get(1) {
        Some(line) => Some((&page[line.range()], true)),
        None => Some((&page[found.get(2)?.range()], false)).filter(|it| !general.is_match(it.0)),
    };
    pattern.captures_iter(page).filter_map(command).collect()
}

/// A command as a shell splits it, up to a pipe or a redirection, with its optional parts.
fn words(command: &str) -> Vec<String> {
    let words = Regex::new(r#"'[^']*'|"[^"]*"|\S+"#).unwrap();
    let words = words.find_iter(command).map(|word| word.as_str());
    let words = words.take_while(|word| !word.starts_with(['|', '>', '\\']));
    words.map(|word| word.replace(['[', ']', '\'', '"'], "")).collect()
}

/// What is wrong with a command.
fn check(command: &str, complete: bool) -> Result<(), String> {
    let words = words(command);
    let playbooks = match Cli::try_parse_from(&words).map(|cli| cli.command) {
        Ok(Command::Play(args)) => args.selection.playbooks,
        Ok(Command::Plan(args)) => args.selection.playbooks,
        Ok(_) => return Ok(()),
        Err(error) => {
            let tolerated = match (error.kind(), error.get(ContextKind::InvalidArg)) {
                (ErrorKind::MissingRequiredArgument, Some(ContextValue::Strings(missing))) => {
                    !complete || missing.iter().all(|one| FROM_ENVIRONMENT.contains(&one.as_str()))
                }
                (ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand, _) => !complete,
                // An option without its value.
                (ErrorKind::InvalidValue, _) if !complete => {
                    error.get(ContextKind::InvalidValue)
                        == Some(&ContextValue::String(String::new()))
                }
                _ => !error.use_stderr(),
            };
            return if tolerated { Ok(()) } else { Err(error.to_string()) };
        }
    };
    // Other names are the reader's own files, or placeholders.
    let is_built_in = |name: &&String| name.chars().all(|c| c.is_ascii_lowercase() || c == '-');
    for playbook in playbooks.iter().filter(is_built_in) {
        let reference =
            Reference::of(playbook).ok_or(format!("there is no playbook `{playbook}`"))?;
        let variables = words.windows(2).filter(|pair| pair[0] == "-e");
        for (variable, _) in variables.filter_map(|pair| pair[1].split_once('=')) {
            if !reference.variables().any(|known| known.name == variable) {
                return Err(format!("`{playbook}` has no variable `{variable}`"));
            }
        }
    }
    Ok(())
}

#[test]
fn every_command_in_the_manual_is_valid() {
    let (mut count, mut wrong) = (0, Vec::new());
    for page in pages(Path::new("docs")).into_iter().chain(["README.md".into()]) {
        for (command, complete) in commands(&std::fs::read_to_string(&page).unwrap()) {
            count += 1;
            if let Err(error) = check(command, complete) {
                wrong.push(format!("{}: `{command}`: {error}", page.display()));
            }
        }
    }
    assert!(count > 100, "only {count} commands were found");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn mistakes_are_found() {
    for command in [
        "rrecover diagnose --quickly",
        "rrecover backup fetch latest",
        "rrecover play recover-controlplane",
        "rrecover play recover-control-plane -e etcd_snapshoot=FILE",
    ] {
        assert!(check(command, true).is_err(), "{command}");
    }
}
