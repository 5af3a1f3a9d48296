//! Lists the values that an argument can take, without contacting a host, prompting or running a program.

use super::{Candidate, Position, behind};
use crate::cli::configuration::Configuration;
use crate::cli::options::sources::SourceArgs;
use crate::cli::runs::Standing;
use crate::cli::state::Runs;
use clap::{Arg, CommandFactory as _};
use rrecover_playbook::inventory::Inventory;
use rrecover_playbook::journal::Run;
use rrecover_playbook::vault::Vault;
use rrecover_recovery::catalog::reference::{self, Reference, Variable};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

/// How many levels of an inventory directory are searched for scripts; links may form a cycle.
const DEEPEST: usize = 8;

/// The candidates for a value of `argument` that starts with `word`.
pub(super) fn of(position: &Position<'_>, argument: &Arg, word: &str) -> Vec<Candidate> {
    let mut path = position.command.get_bin_name().unwrap_or_default().split(' ');
    match (path.nth(1).unwrap_or_default(), argument.get_id().as_str()) {
        (_, "playbooks") | ("playbooks", "name") => playbooks(),
        ("man", "command") => topics(&position.values("command")),
        (_, "run") => runs(),
        (_, "extra_vars") => variables(position, word),
        (_, "limit" | "pattern") => in_list(word, [hosts(position), groups(position)].concat()),
        ("inventory", "host") | (_, "on") => hosts(position),
        (_, "group") => groups(position),
        ("exec", "module") => {
            plain(rrecover_steps::modules::REGISTRY.iter().map(|module| module.name()))
        }
        _ => {
            let candidate = |value: &clap::builder::PossibleValue| {
                let about = value.get_help().map_or_default(ToString::to_string);
                (value.get_name().to_owned(), about)
            };
            in_list(word, argument.get_possible_values().iter().map(candidate).collect())
        }
    }
}

fn plain<'t>(texts: impl IntoIterator<Item = &'t str>) -> Vec<Candidate> {
    texts.into_iter().map(|text| (text.to_owned(), String::new())).collect()
}

/// The candidates as the last item of the list or pattern in `word`.
fn in_list(word: &str, candidates: Vec<Candidate>) -> Vec<Candidate> {
    behind(word.rfind([',', ':']).map_or("", |at| &word[..=at]), candidates)
}

fn playbooks() -> Vec<Candidate> {
    Reference::all().iter().map(|playbook| (playbook.name.clone(), playbook.title())).collect()
}

/// The next word of the name of a manual page.
fn topics(words: &[String]) -> Vec<Candidate> {
    let grammar = crate::cli::Cli::command();
    let command = words.iter().try_fold(&grammar, |command, word| command.find_subcommand(word));
    let below = command.into_iter().flat_map(clap::Command::get_subcommands);
    let playbooks = if words.is_empty() { playbooks() } else { Vec::new() };
    [plain(below.map(clap::Command::get_name)), playbooks].concat()
}

fn runs() -> Vec<Candidate> {
    let candidate = |run: &Run| {
        let playbooks = run.invocation.as_ref().map(|call| call.playbooks.join(" "));
        (run.id.clone(), format!("{}, {}", playbooks.unwrap_or_default(), Standing::of(run)))
    };
    Runs::here().and_then(|runs| runs.list()).unwrap_or_default().iter().map(candidate).collect()
}

/// `NAME=` for the variables of the playbooks that were typed, or else of all; after that, their values.
fn variables(position: &Position<'_>, word: &str) -> Vec<Candidate> {
    let playbooks: Vec<Reference> =
        position.values("playbooks").iter().filter_map(|name| Reference::of(name)).collect();
    let variables: Vec<&Variable> = if playbooks.is_empty() {
        reference::variables().collect()
    } else {
        playbooks.iter().flat_map(Reference::variables).collect()
    };
    let Some((name, _)) = word.split_once('=') else {
        return variables.iter().map(|it| (format!("{}=", it.name), it.about.clone())).collect();
    };
    let Some(variable) = variables.iter().find(|variable| variable.name == name) else {
        return Vec::new();
    };
    let values = if variable.value.starts_with("HOST") {
        hosts(position)
    } else {
        plain(variable.choices())
    };
    behind(word.rfind([',', '=']).map_or("", |at| &word[..=at]), values)
}

fn hosts(position: &Position<'_>) -> Vec<Candidate> {
    inventory(position).map_or_default(|inventory| plain(inventory.hosts()))
}

fn groups(position: &Position<'_>) -> Vec<Candidate> {
    let groups = inventory(position).map_or_default(|inventory| inventory.groups());
    plain(groups.keys().map(String::as_str))
}

/// What can be read of the inventory without a vault password; `None` if that would run a script.
fn inventory(position: &Position<'_>) -> Option<Inventory> {
    // The shell has not expanded the line.
    let expanded = |path: String| match (path.strip_prefix("~/"), std::env::var("HOME")) {
        (Some(rest), Ok(home)) => format!("{home}/{rest}"),
        _ => path,
    };
    let inventory = position.values("inventory").into_iter().map(expanded).collect();
    let arguments = SourceArgs { inventory, ..SourceArgs::default() };
    let configuration = Configuration::what_can_be_read();
    let sources = arguments.sources(Vec::new(), &configuration, Vault::default()).ok()?;
    let is_static = !sources.inventory.iter().any(|source| may_run(Path::new(source), DEEPEST));
    is_static.then(|| Inventory::load_what_can_be_read(&sources).0)
}

/// Whether there may be an executable file at or below `path`.
fn may_run(path: &Path, levels: usize) -> bool {
    match std::fs::read_dir(path) {
        Ok(entries) => levels == 0 || entries.flatten().any(|it| may_run(&it.path(), levels - 1)),
        Err(_) => path.metadata().is_ok_and(|file| file.permissions().mode() & 0o111 != 0),
    }
}
