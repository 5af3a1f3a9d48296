//! Renders `rrecover play NAME --help`. The tests of this module generate the reference page from the same text.

use super::Cli;
use crate::cli::typed;
use clap::CommandFactory as _;
use clap::error::ErrorKind;
use rrecover_recovery::catalog::reference::{Reference, Variable};
use std::path::Path;

/// The help of the built-in playbooks on a command line that asks for help; `None` if it names none.
pub(super) fn requested(error: &clap::Error, words: &[String]) -> Option<String> {
    if error.kind() != ErrorKind::DisplayHelp {
        return None;
    }
    let mut words = words.to_vec();
    words.retain(|word| word != "--help" && word != "-h");
    let names = typed::values(&Cli::command(), &words, "playbooks");
    // A file wins over the built-in playbook of the same name.
    let names = names.iter().filter(|name| !Path::new(name).is_file());
    let pages: Vec<String> = names.filter_map(|name| Some(text(&Reference::of(name)?))).collect();
    (!pages.is_empty()).then(|| pages.join("\n"))
}

/// A playbook's help. Paragraphs are single lines, which a terminal wraps.
pub(super) fn text(playbook: &Reference) -> String {
    let name = &playbook.name;
    let mut parts = vec![playbook.purpose.clone()];
    parts.extend(playbook.notes.iter().cloned());
    parts.push(format!("Usage: rrecover play {name} [OPTIONS]"));
    let variables = |inventory: bool| {
        let groups = playbook.groups.iter().filter(move |group| group.inventory == inventory);
        groups.flat_map(|group| &group.variables)
    };
    let with_default = |variable: &Variable| match variable.literal_default() {
        Some(default) => format!("{}={default}", variable.name),
        None => variable.name.clone(),
    };
    let option = |variable: &Variable| {
        format!("  -e {}={}\n      {}", variable.name, variable.value, meaning(variable))
    };
    let options: Vec<String> = variables(false).map(option).collect();
    if !options.is_empty() {
        parts.push(format!("Variables:\n{}", options.join("\n")));
    }
    parts.push(format!("Examples:\n  {}", playbook.examples.join("\n  ")));
    let inventory: Vec<String> = variables(true).map(with_default).collect();
    if !inventory.is_empty() {
        parts
            .push(format!("Inventory variables, with their defaults:\n  {}", inventory.join(", ")));
    }
    parts.push(format!("Options: rrecover play --help\nManual: rrecover man {name}\n"));
    parts.join("\n\n")
}

/// What a variable means, with its default.
pub(super) fn meaning(variable: &Variable) -> String {
    match variable.when_unset() {
        Some(note) => format!("{} [{note}]", variable.about),
        None => variable.about.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser as _;
    use rrecover_recovery::catalog::reference::{Group, groups};

    const PAGE: &str = "docs/reference/built-in-playbooks.md";

    const INTRODUCTION: &str = "\
<!-- Generated from playbooks/ and crates/recovery/src/catalog/variables.yml by `make snapshots`. -->

# Built-in playbooks

`rrecover play NAME --help` and `rrecover man NAME` show the same for one playbook. Set a variable with
`-e NAME=VALUE`, or in the inventory. [Connection variables](ssh.md) apply to every playbook. Defaults are Kubespray's;
other distributions have their own, and [what is found on a host](layout.md) wins.
";

    fn link(title: &str) -> String {
        format!("[{title}](#{})", title.to_lowercase().replace('\'', "").replace(' ', "-"))
    }

    fn playbook_section(playbook: &Reference) -> String {
        let Reference { name, purpose, notes, examples, groups } = playbook;
        let mut parts = vec![format!("### {name}"), purpose.clone()];
        parts.push(format!("    {}", examples.join("\n    ")));
        parts.extend(notes.iter().cloned());
        let (inventory, options): (Vec<&Group>, Vec<&Group>) =
            groups.iter().partition(|group| group.inventory);
        let item = |group: &&Group| {
            let names: Vec<_> = group.variables.iter().map(|it| format!("`{}`", it.name)).collect();
            format!("- {}: {}", link(&group.title), names.join(", "))
        };
        let mut items: Vec<String> = options.iter().map(item).collect();
        let links: Vec<String> = inventory.iter().map(|group| link(&group.title)).collect();
        items.extend(
            (!links.is_empty()).then(|| format!("- From the inventory: {}", links.join(", "))),
        );
        parts.extend((!items.is_empty()).then(|| items.join("\n")));
        parts.join("\n\n")
    }

    fn group_section(group: &Group) -> String {
        let mut text =
            format!("### {}\n\n| variable | meaning | default |\n|---|---|---|", group.title);
        for variable in &group.variables {
            let default = match (variable.literal_default(), variable.when_unset()) {
                (Some(default), _) => format!("`{default}`"),
                (None, note) => note.map_or("unset".to_owned(), |it| it.replace("default: ", "")),
            };
            let (name, value) = (&variable.name, variable.value.replace('|', "\\|"));
            text.push_str(&format!("\n| `{name}={value}` | {} | {default} |", variable.about));
        }
        text
    }

    #[test]
    fn the_reference_page_is_current() {
        let playbooks = Reference::all();
        let mut index = format!("{INTRODUCTION}\n| playbook | purpose |\n|---|---|");
        for playbook in &playbooks {
            index.push_str(&format!("\n| {} | {} |", link(&playbook.name), playbook.title()));
        }
        let mut parts = vec![index, "## Playbooks".to_owned()];
        parts.extend(playbooks.iter().map(playbook_section));
        parts.push("## Variables".to_owned());
        parts.extend(groups().iter().map(group_section));
        let page = parts.join("\n\n") + "\n";
        if std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always") {
            std::fs::write(PAGE, &page).unwrap();
        }
        assert!(
            std::fs::read_to_string(PAGE).unwrap() == page,
            "run `make snapshots` to update {PAGE}"
        );
    }

    #[test]
    fn every_example_parses_and_sets_only_variables_of_its_playbook() {
        for playbook in Reference::all() {
            for example in &playbook.examples {
                let words: Vec<String> = example.split(' ').map(str::to_owned).collect();
                // The environment may name the backup store.
                if let Err(error) = Cli::try_parse_from(&words) {
                    assert_eq!(error.kind(), ErrorKind::MissingRequiredArgument, "{error}");
                }
                for given in typed::values(&Cli::command(), &words, "extra_vars") {
                    let (name, _) = given.split_once('=').unwrap();
                    assert!(playbook.variables().any(|it| it.name == name), "{example}");
                }
            }
        }
    }
}
