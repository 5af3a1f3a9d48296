//! Parses the command that starts etcd: its flags and any wrapper script.
//!
//! Scripts are never executed. If a value cannot be derived from a script's text, it is read from the running process.

use super::assignment::{Assignment, Place, Syntax};
use super::read::{Reader, variable_of_flag};
use crate::syntax::{self, Span, inside_quotes};

/// The name suffixes of etcd's boolean flags, which take no value.
const SWITCHES: [&str; 6] =
    ["cert-auth", "auto-tls", "force-new-cluster", "pre-vote", "enable-v2", "enable-pprof"];
/// Commands that start a container.
const ENGINES: [&str; 5] = ["docker", "podman", "nerdctl", "ctr", "rkt"];

/// A file and the spans of one command's words in it.
type Words<'a, 'w> = (Place<'a>, &'w [Span]);

impl<'a> Reader<'a> {
    /// Reads `ExecStart=`.
    pub(super) fn read_start(&mut self, unit: Place<'a>, command: &Span) {
        let words = syntax::words(unit.text, command);
        let binary = self.find_binary((unit, &words));
        let programs = words.iter().enumerate().take(binary.map_or(2, |at| at + 1));
        for (at, word) in programs {
            let path = self.program(unit, word);
            let text = path.starts_with('/').then(|| self.peek(&path)).flatten();
            let Some((path, _)) = self.facts.files.get_key_value(&path) else { continue };
            let script = Place { path, text: text.unwrap_or_default() };
            if self.read_script(script, (unit, &words[at + 1..])) {
                return;
            }
        }
        if let Some(at) = binary {
            self.read_command((unit, &words), at, None);
        }
    }

    /// Reads a wrapper script if it starts etcd, and returns whether it does. `arguments` are the script's arguments.
    fn read_script(&mut self, script: Place<'a>, arguments: Words<'a, '_>) -> bool {
        let before = (self.variables.clone(), self.found.assignments.clone());
        let commands = syntax::commands(script.text);
        let commands: Vec<_> = commands.iter().map(|it| syntax::words(script.text, it)).collect();
        let exports_all = script.text.contains("set -a") || script.text.contains("allexport");
        for words in &commands {
            if let [source, file, ..] = &words[..]
                && [".", "source"].contains(&script.word(source))
                && let Some(path) = self.value(script, file)
                && let Some(text) = self.open(&path)
            {
                self.read_variables(Place { path: &path, text }, exports_all);
            }
        }
        self.read_variables(script, exports_all);
        // Prefer a command with arguments after `etcd`, so that `cd /var/lib/etcd` is not mistaken for the start.
        let starts = commands.iter().filter_map(|it| Some((it, self.find_binary((script, it))?)));
        let Some((words, at)) = starts.max_by_key(|(words, at)| words.len() > at + 1) else {
            (self.variables, self.found.assignments) = before;
            return false;
        };
        self.found.files.insert(script.path.to_owned());
        self.read_command((script, words), at, Some(arguments));
        true
    }

    fn read_variables(&mut self, script: Place<'_>, exports_all: bool) {
        for pair in syntax::shell(script.text) {
            let assignment = Assignment {
                value: self.value(script, &pair.value),
                file: script.path.to_owned(),
                syntax: Syntax::Shell,
                span: inside_quotes(script.text, &pair.value),
                whole: pair.whole.clone(),
                insert_at: pair.whole.start,
            };
            let export = format!("export {}", pair.name);
            if exports_all || script.text.contains(&export) {
                self.export(pair.name, assignment);
            } else {
                self.variables.insert(pair.name.to_owned(), assignment);
            }
        }
    }

    /// Returns the index of etcd's binary: the first word named `etcd` that is not the value of an option.
    fn find_binary(&self, (place, words): Words<'_, '_>) -> Option<usize> {
        let program = |at: usize| self.program(place, &words[at]);
        (0..words.len()).find(|at| {
            let path = program(*at);
            let is_value = at.checked_sub(1).is_some_and(|before| {
                let option = place.word(&words[before]);
                option.starts_with('-') && !option.contains('=') && option != "-c"
            });
            let is_program = path.contains("bin/") || !(is_value || path.contains('='));
            is_program && path.rsplit('/').next() == Some("etcd")
        })
    }

    /// Evaluates a word as a binary's path, without systemd's `ExecStart=` prefixes such as `-` and `@`.
    fn program(&self, place: Place<'_>, word: &Span) -> String {
        let value = self.value(place, word).unwrap_or_default();
        let path = value.trim_start_matches(['@', '-', ':', '+', '!']);
        if path.starts_with('/') { path.to_owned() } else { value }
    }

    /// Reads the command that starts etcd. `binary` is the index of the etcd binary in `words`.
    fn read_command(
        &mut self,
        (place, words): Words<'a, '_>,
        binary: usize,
        arguments: Option<Words<'a, '_>>,
    ) {
        self.found.binary = Some(self.program(place, &words[binary]));
        for (at, word) in words[..binary].iter().enumerate() {
            let program = self.program(place, word);
            self.found.in_container |= ENGINES.contains(&program.rsplit('/').next().unwrap_or(""));
            let file = match program.strip_prefix("--env-file") {
                Some("") => self.value(place, &words[at + 1]),
                rest => rest.and_then(|rest| rest.strip_prefix('=')).map(str::to_owned),
            };
            if let Some(path) = file {
                self.read_environment_files(&path);
            }
        }
        self.read_flags((place, &words[binary + 1..]), arguments);
    }

    fn read_flags(&mut self, (place, words): Words<'a, '_>, arguments: Option<Words<'a, '_>>) {
        let mut words = words.iter().peekable();
        while let Some(span) = words.next() {
            let word = place.word(span);
            if word.starts_with(['|', '&', '>']) || word.starts_with("2>") {
                return;
            }
            self.found.is_proxy |= ["grpc-proxy", "gateway"].contains(&word);
            if let Some(arguments) = arguments.filter(|_| ["$@", "${@}", "$*"].contains(&word)) {
                self.read_flags(arguments, None);
            } else if let Some(variable) = syntax::variable(word) {
                self.read_flags_in(variable);
            } else if word.starts_with('-') {
                let (flag, value) = match word.split_once('=') {
                    Some((flag, _)) => {
                        let start = inside_quotes(place.text, span).start + flag.len() + 1;
                        (flag, Some(start..span.end))
                    }
                    None if SWITCHES.iter().any(|end| word.ends_with(end)) => (word, None),
                    None => (word, words.next_if(|it| !place.word(it).starts_with('-')).cloned()),
                };
                let assignment = self.flag(place, span, value.as_ref());
                let name = variable_of_flag(flag.trim_start_matches('-'));
                self.found.assignments.insert(name, assignment);
            }
        }
    }

    /// Reads the flags that a variable such as `DAEMON_ARGS` holds.
    fn read_flags_in(&mut self, name: &str) {
        // Remove the variable while reading it, because `OPTS="$OPTS --debug"` refers to itself.
        let Some(variable) = self.variables.shift_remove(name) else { return };
        if let Some((path, file)) = self.facts.files.get_key_value(&variable.file) {
            let mut inner = inside_quotes(&file.text, &variable.span);
            let value = &file.text[inner.clone()];
            if value.len() > 1 && value.starts_with('(') && value.ends_with(')') {
                inner = inner.start + 1..inner.end - 1;
            }
            let words = syntax::words(&file.text, &inner);
            self.read_flags((Place { path, text: &file.text }, &words), None);
        }
        self.variables.insert(name.to_owned(), variable);
    }

    /// Returns a flag's assignment. If its value is a variable used nowhere else, returns that variable's assignment.
    fn flag(&self, place: Place<'_>, flag: &Span, value: Option<&Span>) -> Assignment {
        let variable = value.and_then(|value| syntax::variable(place.word(value)));
        let uses = |name| ["$", "${"].map(|it| place.text.matches(&format!("{it}{name}")).count());
        let variable = variable.filter(|name| uses(*name).iter().sum::<usize>() == 1);
        if let Some(assignment) = variable.and_then(|name| self.variables.get(name)) {
            return assignment.clone();
        }
        // The quote that closes `sh -c '…'` is not part of the last flag.
        let last = value.unwrap_or(flag);
        let quotes = place.text[flag.start..last.end].matches(['"', '\'']).count();
        let inner = inside_quotes(place.text, last);
        let end = if quotes.is_multiple_of(2) { last.end } else { inner.end };
        // An unclosed quote means that the value contains a space, so this word is only its first part.
        let is_cut = end == last.end && !quotes.is_multiple_of(2);
        let known = value.map_or(Some("true".to_owned()), |value| self.value(place, value));
        Assignment {
            value: known.filter(|_| !is_cut),
            file: place.path.to_owned(),
            syntax: Syntax::Flag,
            span: if value.is_some() { inner } else { inner.end..inner.end },
            whole: flag.start..end,
            insert_at: flag.start,
        }
    }

    /// Evaluates a word; `None` if that would require running a shell.
    fn value(&self, place: Place<'_>, word: &Span) -> Option<String> {
        let is_unit =
            self.facts.units.values().any(|it| it.files.iter().any(|it| it == place.path));
        let word = place.word(word).replace("\\\n", "");
        let word = if is_unit { self.with_specifiers(&word) } else { word };
        let hostname = &self.facts.hostname;
        syntax::expanded(&word, |name| match (self.variables.get(name), name) {
            (Some(variable), _) => variable.value.clone(),
            (None, "HOSTNAME" | "hostname" | "uname -n") => Some(hostname.clone()),
            (None, "hostname -s") => hostname.split('.').next().map(str::to_owned),
            (None, _) => None,
        })
    }

    /// Fills in the unknown values from the running etcd process.
    pub(super) fn read_process(&mut self) {
        let unknown = self.found.assignments.values().any(|one| one.value.is_none());
        let pid = self.facts.units.get(self.unit).and_then(|unit| unit.pid).filter(|_| unknown);
        let Some(pid) = pid else { return };
        // If the wrapper script does not use `exec`, etcd is a child of the unit's main process.
        let children = self.peek(&format!("/proc/{pid}/task/{pid}/children")).unwrap_or_default();
        let pid = children.split_whitespace().next().map_or(pid.to_string(), str::to_owned);
        let [arguments, environment] = ["cmdline", "environ"]
            .map(|file| self.peek(&format!("/proc/{pid}/{file}")).unwrap_or_default());
        let arguments: Vec<&str> = arguments.split('\0').collect();
        let flags = arguments.windows(2).filter(|pair| pair[0].starts_with('-')).map(|pair| {
            let (flag, value) = pair[0].split_once('=').unwrap_or((pair[0], pair[1]));
            (variable_of_flag(flag.trim_start_matches('-')), value)
        });
        let variables = environment.split('\0').filter_map(|line| line.split_once('='));
        for (name, value) in flags.chain(variables.map(|(name, value)| (name.to_owned(), value))) {
            if let Some(assignment) = self.found.assignments.get_mut(&name) {
                assignment.value.get_or_insert_with(|| value.to_owned());
            }
        }
    }
}
