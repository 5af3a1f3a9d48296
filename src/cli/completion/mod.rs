//! Completes command lines in bash, zsh and fish.
//!
//! The completion scripts only pass the command line to rrecover, which can also suggest hosts, runs, and the
//! variables of the playbook that was typed. If rrecover prints no candidate, the shell completes file names.

mod values;

use clap::{Arg, Command};
use clap_complete::Shell;

/// The environment variable in which a script passes the command line up to the cursor. It is not an argument because
/// the line may have secrets.
pub(super) const LINE: &str = "RRECOVER_COMPLETE";

/// A whole word that can follow, and its description.
type Candidate = (String, String);

/// The script for a shell; `None` if there is only a static one.
pub(super) fn script(shell: Shell) -> Option<&'static str> {
    match shell {
        Shell::Bash => Some(include_str!("rrecover.bash")),
        Shell::Zsh => Some(include_str!("rrecover.zsh")),
        Shell::Fish => Some(include_str!("rrecover.fish")),
        _ => None,
    }
}

/// The candidates for the last word of `line`, one on each line, with a tab before the description.
pub(super) fn complete(mut grammar: Command, line: &str) -> String {
    grammar.build();
    let (before, word) = line.rsplit_once(' ').unwrap_or((line, ""));
    let words = rrecover_playbook::modules::split_words(before).unwrap_or_default();
    let mut position = Position::new(&grammar);
    words.iter().skip(1).for_each(|word| position.pass(word));
    // Shells insert candidates without quoting, and inventories may name hosts as they like.
    let is_plain =
        |text: &str| text.chars().all(|c| c.is_alphanumeric() || "-_.,:=/@+".contains(c));
    let mut lines = indexmap::IndexMap::new();
    for (text, about) in position.candidates(word) {
        if text.starts_with(word) && is_plain(&text) {
            let about = about.split(". ").next().unwrap_or_default().trim_end_matches('.');
            let line = format!("{text}\t{}", about.replace(char::is_control, " "));
            lines.entry(text).or_insert(line);
        }
    }
    lines.into_values().collect::<Vec<_>>().join("\n")
}

/// A place in a command line.
struct Position<'g> {
    /// The innermost command so far.
    command: &'g Command,
    /// The option whose value comes next.
    pending: Option<&'g Arg>,
    /// The values so far, with their arguments.
    given: Vec<(&'g Arg, String)>,
    /// Whether `--` has ended the words that are ours.
    ended: bool,
}

impl<'g> Position<'g> {
    fn new(command: &'g Command) -> Self {
        Self { command, pending: None, given: Vec::new(), ended: false }
    }

    /// Moves behind a word.
    fn pass(&mut self, word: &str) {
        if let Some(option) = self.pending.take() {
            self.given.push((option, word.to_owned()));
        } else if word == "--" || self.ended {
            self.ended = true;
        } else if let Some((option, value)) = self.option(word) {
            self.pending = value.is_none().then_some(option);
            self.given.extend(value.map(|value| (option, value.to_owned())));
        } else if let Some(command) = self.command.find_subcommand(word) {
            self.command = command;
        } else if let Some(argument) = self.positional().filter(|_| !word.starts_with('-')) {
            self.given.push((argument, word.to_owned()));
        }
    }

    /// The option in `word` that takes a value, and the value if it is attached: `--limit=node1`, `-bihosts`.
    fn option<'w>(&self, word: &'w str) -> Option<(&'g Arg, Option<&'w str>)> {
        let options = || self.command.get_arguments().filter(|it| it.get_action().takes_values());
        if let Some(long) = word.strip_prefix("--") {
            let (name, value) = long.split_once('=').map_or((long, None), |(a, b)| (a, Some(b)));
            return Some((options().find(|it| it.get_long() == Some(name))?, value));
        }
        let letters = word.strip_prefix('-')?;
        letters.char_indices().find_map(|(at, letter)| {
            let option = options().find(|it| it.get_short() == Some(letter))?;
            Some((option, letters.get(at + 1..).filter(|value| !value.is_empty())))
        })
    }

    /// The positional argument that the next word would be a value of.
    fn positional(&self) -> Option<&'g Arg> {
        self.command.get_positionals().filter(|it| !it.is_last_set()).find(|argument| {
            let repeats = argument.get_num_args().is_some_and(|range| range.max_values() > 1);
            repeats || self.values(argument.get_id().as_str()).is_empty()
        })
    }

    /// The values that were given for the argument with this ID.
    fn values(&self, id: &str) -> Vec<String> {
        let given = self.given.iter().filter(|(argument, _)| argument.get_id() == id);
        given.map(|(_, value)| value.clone()).collect()
    }

    fn candidates(&self, word: &str) -> Vec<Candidate> {
        let help = |text: Option<&clap::builder::StyledStr>| text.map(ToString::to_string);
        if self.ended {
            return Vec::new();
        }
        if let Some(option) = self.pending {
            return values::of(self, option, word);
        }
        if let Some((option, Some(value))) = self.option(word) {
            return behind(&word[..word.len() - value.len()], values::of(self, option, value));
        }
        if word.starts_with('-') {
            let option = |it: &Arg| Some((format!("--{}", it.get_long()?), help(it.get_help())?));
            return self.command.get_arguments().filter_map(option).collect();
        }
        let command = |it: &Command| Some((it.get_name().to_owned(), help(it.get_about())?));
        let values = self.positional().map(|argument| values::of(self, argument, word));
        self.command
            .get_subcommands()
            .filter_map(command)
            .chain(values.into_iter().flatten())
            .collect()
    }
}

/// The candidates with `prefix` in front of each.
fn behind(prefix: &str, candidates: Vec<Candidate>) -> Vec<Candidate> {
    candidates.into_iter().map(|(text, about)| (format!("{prefix}{text}"), about)).collect()
}
