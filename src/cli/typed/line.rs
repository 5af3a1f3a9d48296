//! Parses a command line into its arguments, and merges two command lines.

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command};
use rrecover_base::quote;
use rrecover_playbook::journal::clean_arguments;
use std::collections::BTreeMap;

/// What says which cluster is reached, how, and with which variables; and which backups.
const REACH: [&str; 25] = [
    "inventory",
    EXTRA_VARS,
    "vault_id",
    "vault_password_file",
    "ask_vault_pass",
    "user",
    "private_key",
    "ask_pass",
    "jump",
    "ssh_common_args",
    "ssh_extra_args",
    "become",
    "become_user",
    "become_method",
    "ask_become_pass",
    "become_password_file",
    "become_each_command",
    "host_keys",
    "connect_timeout",
    "probe_timeout",
    "state",
    "store",
    "cluster",
    "signer",
    "identity",
];
const EXTRA_VARS: &str = "extra_vars";

/// Variables that apply to one playbook only, and are not passed on to another.
const OF_ONE_PLAYBOOK: [&str; 7] = [
    "node",
    "rr_endpoint",
    "backup",
    "etcd_snapshot",
    "etcd_snapshot_sha256",
    "reset_nodes",
    "node_bootstrap",
];

/// Statements that hold only for now, and are not passed on to a later command: a host that was gone may be
/// back, and a member that was healthy may have to stay.
const OF_THIS_MOMENT: [&str; 6] = [
    "rr_fence_confirmed",
    "rr_may_lack_writes",
    "rr_other_cluster",
    "rr_repair",
    "skip_confirmation",
    "trust_declared",
];

/// What a run was told about its own restore, each with the value that says nothing. An undo must not inherit these.
const NOT_INHERITED: [(&str, &str); 8] = [
    ("etcd_snapshot", "null"),
    ("etcd_events_snapshot", "null"),
    ("etcd_snapshot_without_digest", "false"),
    ("rr_fence_confirmed", "null"),
    ("rr_may_lack_writes", "false"),
    ("rr_restore_from", "null"),
    ("skip_confirmation", "false"),
    ("trust_declared", "false"),
];

/// Passwords among the variables, and the options that ask for them.
const ASKED: [(&str, &str); 6] = [
    ("ansible_password", "ask_pass"),
    ("ansible_ssh_pass", "ask_pass"),
    ("ansible_ssh_password", "ask_pass"),
    ("ansible_become_password", "ask_become_pass"),
    ("ansible_become_pass", "ask_become_pass"),
    ("ansible_sudo_pass", "ask_become_pass"),
];

/// A command line taken apart.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Line {
    /// The subcommands: `backup`, `create`.
    pub(super) path: Vec<String>,
    /// The values of each time that an argument was given, by the argument's name in the grammar. A switch
    /// has none.
    pub(super) given: BTreeMap<String, Vec<Vec<String>>>,
}

impl Line {
    /// Reads words, the program's name first; what is missing or wrong is passed over.
    pub(super) fn read(grammar: &Command, words: Vec<String>) -> Option<Self> {
        let found = grammar.clone().ignore_errors(true).try_get_matches_from(words).ok()?;
        let (mut command, mut matches, mut line) = (grammar, &found, Self::default());
        while let Some((name, below)) = matches.subcommand() {
            command = command.find_subcommand(name)?;
            matches = below;
            line.path.push(name.to_owned());
        }
        for argument in command.get_arguments() {
            let id = argument.get_id().as_str();
            let typed = matches.value_source(id) == Some(ValueSource::CommandLine);
            let values = if typed { values(argument, matches) } else { Vec::new() };
            if !values.is_empty() {
                line.given.insert(id.to_owned(), values);
            }
        }
        Some(line)
    }

    /// `bare` with what this line says about the cluster; `None` when it names no command.
    pub(super) fn reach(&self, grammar: &Command, bare: &Self) -> Option<Self> {
        let command = bare.command(grammar).filter(|_| !bare.path.is_empty())?;
        let discovers = bare.path == ["inventory", "discover"];
        let takes = |id: &str| {
            command.get_arguments().any(|argument| argument.get_id() == id)
                && !(discovers && id == "inventory")
        };
        let same = self.path == bare.path && self.playbooks() == bare.playbooks();
        let mut whole = bare.clone();
        for (id, values) in &self.given {
            let counts = REACH.contains(&id.as_str()) || (same && id == "limit");
            if counts && takes(id) && id != EXTRA_VARS && !bare.given.contains_key(id) {
                whole.given.insert(id.clone(), values.clone());
            }
        }
        // What changes the inventory's file reads none.
        let edits = whole.path.len() > 1 && whole.path[0] == "inventory" && !discovers;
        let variables = self.variables().into_iter().filter(|_| !edits);
        let variables = variables.filter(|one| same || !OF_ONE_PLAYBOOK.contains(&name(one)));
        let variables = variables.filter(|one| !OF_THIS_MOMENT.contains(&name(one)));
        // `exec` needs only the variables that may say how to reach a host.
        let of_recovery = |name: &str| name.starts_with("rr_") || name.starts_with("etcd_");
        let variables = variables.filter(|one| bare.path != ["exec"] || !of_recovery(name(one)));
        whole.add_variables(variables.collect(), &takes);
        Some(whole)
    }

    /// `undo` with what this line says about the cluster. `was_set` says whether this line set a variable, which may
    /// have been in a file or in JSON: those are kept for their other variables, and the one is overridden.
    pub(super) fn inherited_by(
        &self,
        grammar: &Command,
        undo: &Self,
        was_set: impl Fn(&str) -> bool,
    ) -> Option<Self> {
        let names = NOT_INHERITED.map(|(name, _)| name.to_owned());
        let mut old = self.without_variables(&names);
        // As another command: the undo of an undo inherits no more than that of a playbook.
        old.path.clear();
        let opaque = old.variables().iter().any(|one| one.contains(['@', '{', ' ']));
        let set = NOT_INHERITED.iter().filter(|(name, _)| opaque && was_set(name));
        let overrides: Vec<String> =
            set.map(|(name, value)| format!("\"{name}\":{value}")).collect();
        let mut undo = undo.clone();
        if !overrides.is_empty() {
            let first = vec![format!("{{{}}}", overrides.join(","))];
            undo.given.entry(EXTRA_VARS.to_owned()).or_default().insert(0, first);
        }
        old.reach(grammar, &undo)
    }

    /// This line with an option of `more`, which wins over one that was typed.
    pub(super) fn with(&self, more: &Self) -> Self {
        let mut whole = self.clone();
        whole.given.remove(EXTRA_VARS);
        whole.given.extend(more.given.clone());
        whole.add_variables(self.variables(), &|_| true);
        whole
    }

    /// This line without variables of these names.
    pub(super) fn without_variables(&self, names: &[String]) -> Self {
        let mut line = self.clone();
        let kept = self.variables().into_iter();
        let kept: Vec<Vec<String>> = kept
            .filter(|one| !names.iter().any(|unread| unread == name(one)))
            .map(|one| vec![one])
            .collect();
        if !names.is_empty() {
            line.given.remove(EXTRA_VARS);
            line.given.extend((!kept.is_empty()).then(|| (EXTRA_VARS.to_owned(), kept)));
        }
        line
    }

    /// The command for a shell.
    pub(super) fn text(&self, grammar: &Command) -> Option<String> {
        let (mut words, mut options, mut last) =
            (vec!["rrecover".to_owned()], Vec::new(), Vec::new());
        words.extend(self.path.iter().cloned());
        for argument in self.command(grammar)?.get_arguments() {
            for values in self.given.get(argument.get_id().as_str()).into_iter().flatten() {
                let values = values.iter().map(|value| quote(value));
                match spelled(argument) {
                    Some(option) => {
                        options.push(option);
                        let joined = values.collect::<Vec<_>>().join(",");
                        options.extend((!joined.is_empty()).then_some(joined));
                    }
                    None if argument.is_last_set() => last.extend(values),
                    None => words.extend(values),
                }
            }
        }
        words.append(&mut options);
        if !last.is_empty() {
            words.push("--".to_owned());
            words.append(&mut last);
        }
        Some(words.join(" "))
    }

    /// Built-in playbooks have several spellings.
    fn playbooks(&self) -> Vec<String> {
        let given = self.given.get("playbooks").into_iter().flatten().flatten();
        given.map(|name| name.trim_end_matches(".yml").replace('_', "-")).collect()
    }

    fn command<'g>(&self, grammar: &'g Command) -> Option<&'g Command> {
        self.path.iter().try_fold(grammar, |command, name| command.find_subcommand(name))
    }

    /// The values of `-e`, one variable each where they can be told apart.
    fn variables(&self) -> Vec<String> {
        let given = self.given.get(EXTRA_VARS).into_iter().flatten().flatten();
        let split = |text: &String| -> Vec<String> {
            let words: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
            let plain = !text.contains(['\'', '"', '\\', '{', '[', '@']);
            let each = plain && words.iter().all(|word| word.contains('='));
            if each { words } else { vec![text.clone()] }
        };
        given.flat_map(split).collect()
    }

    /// Puts typed variables before its own, which win. Secrets are asked for instead.
    fn add_variables(&mut self, typed: Vec<String>, takes: &dyn Fn(&str) -> bool) {
        if !takes(EXTRA_VARS) {
            return;
        }
        let own = self.variables();
        let mut all = Vec::new();
        for variable in typed {
            let variable = clean_arguments(&["-e".to_owned(), variable]).pop().unwrap_or_default();
            let known = own.iter().any(|one| *one == variable || name(one) == name(&variable));
            let asked = ASKED.iter().find(|(secret, _)| *secret == name(&variable));
            if let Some((_, option)) = asked.filter(|(_, option)| takes(option)) {
                self.given.insert((*option).to_owned(), vec![Vec::new()]);
            } else if !known {
                all.push(variable);
            }
        }
        all.extend(own);
        if !all.is_empty() {
            let values = all.into_iter().map(|variable| vec![variable]).collect();
            self.given.insert(EXTRA_VARS.to_owned(), values);
        }
    }
}

/// The name in `name=value`; the whole text of anything else.
fn name(variable: &str) -> &str {
    variable.split_once('=').map_or(variable, |(name, _)| name)
}

fn values(argument: &Arg, matches: &ArgMatches) -> Vec<Vec<String>> {
    let id = argument.get_id().as_str();
    match argument.get_action() {
        ArgAction::SetTrue | ArgAction::SetFalse => vec![Vec::new()],
        ArgAction::Count => vec![Vec::new(); usize::from(matches.get_count(id))],
        _ => {
            let given = matches.get_raw_occurrences(id).into_iter().flatten();
            let texts = given.map(|one| one.map(|value| value.to_string_lossy().into_owned()));
            texts.map(Iterator::collect).collect()
        }
    }
}

/// `-i`, `--become-user`; `None` for what has no name on the command line.
fn spelled(argument: &Arg) -> Option<String> {
    let short = argument.get_short().map(|letter| format!("-{letter}"));
    short.or_else(|| argument.get_long().map(|name| format!("--{name}")))
}
