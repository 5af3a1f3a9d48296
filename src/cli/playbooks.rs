//! `rrecover playbooks`: lists, prints and exports the built-in playbooks.

use clap::error::{ContextKind, ContextValue};
use clap::{Args, Subcommand};
use rrecover_base::error::{Failure, Kind, did_you_mean, near_matches};
use rrecover_base::quote;
use rrecover_playbook::journal::clean_arguments;
use rrecover_recovery::catalog::reference::Reference;
use rrecover_recovery::catalog::{built_in_names, built_in_text, built_in_title, export};
use std::io::Write;
use std::path::{Path, PathBuf};

/// List, print or export the built-in playbooks.
#[derive(Debug, Args)]
pub(crate) struct PlaybooksArgs {
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// List the playbooks and what they do (the default).
    List,
    /// Print a playbook.
    Show {
        /// The playbook's name; `.yml` may be left out, and `_` is the same as `-`.
        name: String,
    },
    /// Write all playbooks to a directory, to change them there.
    Export {
        /// The directory; existing files are not overwritten.
        directory: PathBuf,
    },
}

impl PlaybooksArgs {
    /// Whether the result is a list for people, not the text of a file.
    pub(crate) fn is_list(&self) -> bool {
        matches!(self.action, None | Some(Action::List))
    }

    /// Where the variables of the playbook that is shown are explained: its file does not list them.
    pub(super) fn hint(&self) -> Option<String> {
        let Some(Action::Show { name }) = &self.action else { return None };
        let name = Reference::of(name)?.name;
        Some(format!("hint: `rrecover man {name}` explains the playbook's variables"))
    }

    /// Does what was asked; the result goes to `out`.
    pub(crate) fn run(&self, out: &mut dyn Write) -> Result<(), Failure> {
        match self.action.as_ref().unwrap_or(&Action::List) {
            Action::List => list(out),
            Action::Show { name } => show(name, out),
            Action::Export { directory } => {
                let written = export(directory).map_err(|error| {
                    Failure::new(Kind::Usage, format!("cannot export to `{}`", directory.display()))
                        .cause(error)
                        .hint("choose a directory that has no exported playbooks yet")
                })?;
                let lines: Vec<String> =
                    written.iter().map(|path| path.display().to_string()).collect();
                print(out, &lines.join("\n"))
            }
        }
    }
}

fn list(out: &mut dyn Write) -> Result<(), Failure> {
    let names = built_in_names();
    let width = names.iter().map(String::len).max().unwrap_or_default();
    let lines: Vec<String> = names
        .iter()
        .map(|name| format!("{name:width$}  {}", built_in_title(name).unwrap_or_default()))
        .collect();
    print(out, &lines.join("\n"))
}

fn show(name: &str, out: &mut dyn Write) -> Result<(), Failure> {
    let Some(text) = built_in_text(name) else {
        let names = built_in_names();
        let failure = Failure::new(Kind::Usage, format!("there is no built-in playbook `{name}`"));
        let near = near_matches(name, names.iter().map(String::as_str));
        let hint = did_you_mean(&near);
        return Err(failure
            .hint(hint.unwrap_or_else(|| format!("built-in playbooks: {}", names.join(", ")))));
    };
    print(out, text.trim_end())
}

/// Suggests `rrecover play NAME` when a playbook is typed in place of a subcommand.
pub(crate) fn meant(error: &clap::Error, words: &[String]) -> Option<Failure> {
    let Some(ContextValue::String(name)) = error.get(ContextKind::InvalidSubcommand) else {
        return None;
    };
    let file = Path::new(name).extension().is_some_and(|end| end == "yml" || end == "yaml");
    if !file && built_in_text(name).is_none() {
        return None;
    }
    let mut words = clean_arguments(words).split_off(1);
    let place = words.iter().position(|word| word == name)?;
    words.insert(place, "play".to_owned());
    let words: Vec<String> = words.iter().map(|word| quote(word)).collect();
    let message = format!("`{name}` is a playbook, not a command");
    Some(
        Failure::new(Kind::Usage, message)
            .hint(format!("did you mean `rrecover {}`?", words.join(" "))),
    )
}

fn print(out: &mut dyn Write, text: &str) -> Result<(), Failure> {
    writeln!(out, "{text}")
        .map_err(|error| Failure::new(Kind::Usage, "cannot write to standard output").cause(error))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(action: Action) -> Result<String, Failure> {
        let mut out = Vec::new();
        PlaybooksArgs { action: Some(action) }.run(&mut out)?;
        Ok(String::from_utf8(out).unwrap())
    }

    #[test]
    fn the_list_says_what_each_playbook_does() {
        let list = run(Action::List).unwrap();
        assert!(
            list.lines().any(|line| line.starts_with("ping ") && line.contains("answer")),
            "{list}"
        );
    }

    #[test]
    fn one_playbook_is_shown_as_it_is() {
        let text = run(Action::Show { name: "ping.yml".to_owned() }).unwrap();
        assert_eq!(text, built_in_text("ping").unwrap());
        let failure = run(Action::Show { name: "pnig".to_owned() }).unwrap_err();
        assert_eq!(failure.hints, ["did you mean `ping`?"]);
    }

    #[test]
    fn an_export_writes_every_file() {
        let directory = tempfile::tempdir().unwrap();
        run(Action::Export { directory: directory.path().to_owned() }).unwrap();
        for name in built_in_names() {
            let text = std::fs::read_to_string(directory.path().join(format!("{name}.yml")));
            assert_eq!(text.unwrap(), built_in_text(&name).unwrap());
        }
        let again = run(Action::Export { directory: directory.path().to_owned() }).unwrap_err();
        assert_eq!(again.kind, Kind::Usage);
    }
}
