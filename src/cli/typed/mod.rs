//! Adds the operator's options to the commands that messages suggest, so that each can be pasted.
//!
//! Messages contain short commands in backticks, such as `rrecover play recover-control-plane`, and hints contain
//! options for the running command, such as `-e rr_fence_confirmed=node1`. Both are expanded to complete commands.

mod line;

use clap::Command;
use line::Line;
use rrecover_base::error::{Failure, Kind};
use rrecover_playbook::event::{Event, Status};
use rrecover_playbook::journal::Invocation;
use serde_json::Value;
use std::ffi::OsString;
use std::sync::OnceLock;

/// What stands before an option that is to be left out, not added.
const NOT_ADDED: [&str; 3] = ["without ", "leave out ", "remove "];

/// A command line, and the grammar that it was read with.
struct Typed {
    grammar: Command,
    line: Line,
    /// Variables that nothing reads: a command that gets them may be refused for them.
    unread: OnceLock<Vec<String>>,
}

static TYPED: OnceLock<Typed> = OnceLock::new();

/// Keeps the command line of this process for the messages to come.
pub(crate) fn remember(grammar: Command, arguments: impl IntoIterator<Item = OsString>) {
    let words = arguments.into_iter().map(|word| word.to_string_lossy().into_owned());
    if let Some(line) = Line::read(&grammar, words.collect()) {
        // Only a second command line could be refused, and a process has one.
        let _ = TYPED.set(Typed { grammar, line, unread: OnceLock::new() });
    }
}

/// Keeps these variables out of the commands to come.
pub(crate) fn leave_out(variables: Vec<String>) {
    if let Some(typed) = TYPED.get() {
        // A process looks at its variables once.
        let _ = typed.unread.set(variables);
    }
}

/// The inventories that a command line names, as they were typed.
pub(crate) fn inventories(grammar: &Command, arguments: &[String]) -> Vec<String> {
    values(grammar, arguments, "inventory")
}

/// The values that a command line gives to the argument with this ID, as they were typed.
pub(crate) fn values(grammar: &Command, arguments: &[String], id: &str) -> Vec<String> {
    let line = Line::read(grammar, arguments.to_vec()).unwrap_or_default();
    line.given.get(id).cloned().unwrap_or_default().concat()
}

/// The arguments of this process for the undo of `run`, with the inventory, variables and connection options of that
/// run's own command line. Typed options win.
pub(crate) fn undoing(run: &str, earlier: &Invocation) -> Option<Vec<String>> {
    let Typed { grammar, line, .. } = TYPED.get()?;
    let old = Line::read(grammar, earlier.arguments.clone())?;
    let mut whole = old.inherited_by(grammar, line, |name| earlier.variables.contains_key(name))?;
    whole.given.insert("run".to_owned(), vec![vec![run.to_owned()]]);
    whole.given.remove("directory");
    rrecover_playbook::modules::split_words(&whole.text(grammar)?)
        .ok()?
        .get(1..)
        .map(<[String]>::to_vec)
}

/// The text with its commands completed.
pub(crate) fn complete(text: &str) -> String {
    TYPED.get().map_or_else(|| text.to_owned(), |typed| typed.text(text, false))
}

/// The same for every text of a value.
pub(crate) fn complete_value(value: &mut Value) {
    match value {
        Value::String(text) => *text = complete(text),
        Value::Array(items) => items.iter_mut().for_each(complete_value),
        Value::Object(map) => map.values_mut().for_each(complete_value),
        _ => {}
    }
}

/// A failure as it is shown: options in its hints are added to the command that failed.
pub(crate) fn failure(failure: &Failure) -> String {
    let text = failure.to_string();
    // After a usage error the command itself is wrong: it would be repeated with its mistake.
    let options = failure.kind != Kind::Usage;
    TYPED.get().map_or_else(|| text.clone(), |typed| typed.text(&text, options))
}

/// An event as it is shown.
pub(crate) fn event(mut event: Event) -> Event {
    match &mut event {
        Event::Notice { message } => *message = complete(message),
        Event::Verified { findings, .. } => {
            // What is left may be on the very hosts that `--limit` has kept the run from.
            if let Some(typed) = TYPED.get().map(Typed::without_limit) {
                for finding in findings {
                    *finding = typed.text(finding, false);
                }
            }
        }
        // A task that stops the run may name the option that lets it go on.
        Event::HostResult(result) => {
            let options = result.status == Status::Failed;
            if let Some(typed) = TYPED.get() {
                result.msg = typed.text(&result.msg, options);
            }
        }
        _ => {}
    }
    event
}

impl Typed {
    fn without_limit(&self) -> Self {
        let mut line = self.line.clone();
        line.given.remove("limit");
        Self { grammar: self.grammar.clone(), line, unread: self.unread.clone() }
    }

    /// `options`: whether hints may name options of the same command, as warnings do.
    fn text(&self, text: &str, options: bool) -> String {
        let names_options =
            |line: &str| line.contains("warning:") || (options && line.starts_with("hint: "));
        let lines = text.split('\n').map(|line| self.one(line, names_options(line)));
        lines.collect::<Vec<_>>().join("\n")
    }

    fn one(&self, line: &str, options: bool) -> String {
        let parts: Vec<&str> = line.split('`').collect();
        if parts.len() < 3 {
            return self.without_marks(line);
        }
        let mut text = String::new();
        for (index, part) in parts.iter().enumerate() {
            let is_code = index % 2 == 1 && index + 1 < parts.len();
            let added =
                options && !NOT_ADDED.iter().any(|word| text.ends_with(&format!("{word}`")));
            let whole = if is_code && part.starts_with("rrecover ") {
                self.command(part)
            } else if is_code && added && part.starts_with('-') {
                self.option(part)
            } else {
                None
            };
            text.push_str(whole.as_deref().unwrap_or(part));
            if index + 1 < parts.len() {
                text.push('`');
            }
        }
        text
    }

    /// A command that ends its line, as in `next: rrecover diagnose`.
    fn without_marks(&self, line: &str) -> String {
        let starts = |at: &usize| line[..*at].trim().is_empty() || line[..*at].ends_with(": ");
        let place = line.match_indices("rrecover ").map(|(at, _)| at).find(starts);
        let Some((before, bare)) = place.map(|at| line.split_at(at)) else {
            return line.to_owned();
        };
        self.command(bare).map_or_else(|| line.to_owned(), |whole| format!("{before}{whole}"))
    }

    /// A bare command with what was typed; `None` when there is nothing to add.
    fn command(&self, bare: &str) -> Option<String> {
        let bare = Line::read(&self.grammar, rrecover_playbook::modules::split_words(bare).ok()?)?;
        // An undo takes its options from the run, and then works from any directory.
        if bare.path == ["undo"] {
            return None;
        }
        let unread = self.unread.get().map_or(&[][..], Vec::as_slice);
        let whole = self.line.without_variables(unread).reach(&self.grammar, &bare)?;
        (whole != bare).then(|| whole.text(&self.grammar))?
    }

    /// The command that was typed, with one more option; `None` when that is none.
    fn option(&self, option: &str) -> Option<String> {
        if option.contains('…') {
            return None;
        }
        let mut words = vec!["rrecover".to_owned()];
        words.extend(self.line.path.iter().cloned());
        words.extend(rrecover_playbook::modules::split_words(option).ok()?);
        let option = Line::read(&self.grammar, words).filter(|option| !option.given.is_empty())?;
        let unread = self.unread.get().map_or(&[][..], Vec::as_slice);
        let whole = self.line.without_variables(unread).with(&option);
        let words = rrecover_playbook::modules::split_words(&whole.text(&self.grammar)?).ok()?;
        let can_be = self.grammar.clone().try_get_matches_from(words).is_ok();
        (can_be && whole != self.line).then(|| whole.text(&self.grammar))?
    }
}

#[cfg(test)]
mod tests;
