//! Reads a systemd unit and all the files that configure etcd, applying the precedence rules of systemd and etcd.
//!
//! From lowest to highest precedence: `Environment=`, `EnvironmentFile=`, a wrapper script's variables, flags. If etcd
//! has a configuration file, etcd ignores all these sources.

use super::assignment::{Assignment, Place, Syntax};
use crate::layout::facts::Facts;
use crate::syntax::{self, file_value, inside_quotes};
use indexmap::{IndexMap, IndexSet};
use rrecover_base::yaml::{self, Node, NodeKind};
use serde_json::Value;

/// The configuration that a [`Reader`] has found.
#[derive(Debug, Clone, Default)]
pub(super) struct Reading {
    /// The effective assignment of each variable. A flag is stored under its variable's name.
    pub(super) assignments: IndexMap<String, Assignment>,
    /// The configuration files that were read.
    pub(super) files: IndexSet<String>,
    /// The environment file that overrides all others.
    pub(super) last_environment_file: Option<String>,
    /// The files that are referenced, but that the probe has not fetched.
    pub(super) missing: IndexSet<String>,
    /// The name or path of the etcd binary in the start command.
    pub(super) binary: Option<String>,
    pub(super) user: Option<String>,
    /// The unit's absolute working directory; empty for `/`.
    pub(super) working_directory: String,
    /// Whether the command starts an etcd proxy or gateway instead of a member.
    pub(super) is_proxy: bool,
    /// Whether etcd runs in a container, where paths may differ from those on the host.
    pub(super) in_container: bool,
}

/// Derives etcd's configuration from the probed units and files of one host.
pub(super) struct Reader<'a> {
    pub(super) facts: &'a Facts,
    /// The unit's name, used to expand specifiers such as `%N`.
    pub(super) unit: &'a str,
    /// Every variable that a command can refer to, exported or not.
    pub(super) variables: IndexMap<String, Assignment>,
    pub(super) found: Reading,
}

impl<'a> Reader<'a> {
    pub(super) fn new(facts: &'a Facts, unit: &'a str) -> Self {
        Self { facts, unit, variables: IndexMap::new(), found: Reading::default() }
    }

    /// Returns the text of a file, or records the file as missing if the probe has not fetched it.
    pub(super) fn peek(&mut self, path: &str) -> Option<&'a str> {
        let file = self.facts.files.get(path);
        if file.is_none() {
            self.found.missing.insert(path.to_owned());
        }
        file.map(|file| file.text.as_str())
    }

    /// Like `peek`, but also records the file as part of the configuration.
    pub(super) fn open(&mut self, path: &str) -> Option<&'a str> {
        let text = self.peek(path)?;
        self.found.files.insert(path.to_owned());
        Some(text)
    }

    /// Reads the unit, its drop-ins, and whatever they refer to.
    pub(super) fn read_unit(&mut self) {
        let Some(unit) = self.facts.units.get(self.unit) else { return };
        let (mut environment_files, mut start) = (Vec::new(), None);
        for path in &unit.files {
            let Some(text) = self.open(path) else { continue };
            for directive in syntax::directives(text) {
                let value = self.with_specifiers(&text[directive.value.clone()]);
                let value = value.trim_start_matches('-');
                match directive.name {
                    // An empty value resets the list.
                    "Environment" if value.is_empty() => self.variables.clear(),
                    "Environment" => self.read_environment(path, text, &directive),
                    "EnvironmentFile" if value.is_empty() => environment_files.clear(),
                    "EnvironmentFile" => environment_files.push(value.to_owned()),
                    "ExecStart" => start = Some((path, text, directive.value)),
                    "User" => self.found.user = Some(value.to_owned()).filter(|it| !it.is_empty()),
                    _ => value.trim_end_matches('/').clone_into(&mut self.found.working_directory),
                }
            }
        }
        self.found.assignments.clone_from(&self.variables);
        for pattern in &environment_files {
            self.read_environment_files(pattern);
        }
        if let Some((path, text, command)) = start {
            self.read_start(Place { path, text }, &command);
        }
    }

    /// Reads the assignments of one `Environment=`.
    fn read_environment(&mut self, path: &str, text: &str, directive: &syntax::Pair<'_>) {
        let words = syntax::quoted_words(text, &directive.value);
        for word in &words {
            let inner = inside_quotes(text, word);
            let Some((name, _)) = text[inner.clone()].split_once('=') else { continue };
            let span = inside_quotes(text, &(inner.start + name.len() + 1..word.end));
            let value = text[span.clone()].replace("\\\n", " ");
            let assignment = Assignment {
                value: Some(self.with_specifiers(&value)),
                file: path.to_owned(),
                syntax: Syntax::Unit,
                span,
                // Removing the only assignment must remove the directive: an empty one resets the list.
                whole: if words.len() == 1 { directive.whole.clone() } else { word.clone() },
                insert_at: directive.whole.start,
            };
            self.variables.insert(name.to_owned(), assignment);
        }
    }

    /// Reads the environment files that match `pattern`, which may contain one `*`.
    pub(super) fn read_environment_files(&mut self, pattern: &str) {
        let paths = self.facts.matching(pattern);
        if paths.is_empty() || pattern.contains('*') {
            self.found.missing.insert(pattern.to_owned());
        }
        for path in paths {
            let Some(text) = self.open(&path) else { continue };
            self.found.last_environment_file = Some(path.clone());
            for pair in syntax::environment(text) {
                let assignment = Assignment {
                    value: Some(file_value(text, &pair)),
                    file: path.clone(),
                    syntax: Syntax::EnvironmentFile,
                    span: pair.value,
                    whole: pair.whole,
                    insert_at: text.len(),
                };
                self.export(pair.name, assignment);
            }
        }
    }

    /// Records a variable that is exported to etcd.
    pub(super) fn export(&mut self, name: &str, assignment: Assignment) {
        self.variables.insert(name.to_owned(), assignment.clone());
        self.found.assignments.insert(name.to_owned(), assignment);
    }

    /// Expands systemd's specifiers, such as `%H`, in the text.
    pub(super) fn with_specifiers(&self, text: &str) -> String {
        let (prefix, instance) = self.unit.split_once('@').unwrap_or((self.unit, ""));
        let hostname = self.facts.hostname.as_str();
        let specifiers = [
            ("%H", hostname),
            ("%l", hostname.split('.').next().unwrap_or(hostname)),
            ("%m", &self.facts.machine_id),
            ("%N", self.unit),
            ("%p", prefix),
            ("%i", instance),
            ("%E", "/etc"),
            ("%S", "/var/lib"),
        ];
        let replaced = |part: &str| {
            specifiers.iter().fold(part.to_owned(), |part, (name, value)| part.replace(name, value))
        };
        text.split("%%").map(replaced).collect::<Vec<_>>().join("%")
    }

    /// Reads etcd's configuration file, if there is one. Its values replace all of etcd's variables and flags.
    pub(super) fn read_configuration_file(&mut self) {
        const KEY: &str = "ETCD_CONFIG_FILE";
        let named = self.found.assignments.get(KEY).and_then(|one| one.value.as_ref());
        let Some(path) = named.filter(|path| !path.is_empty()) else { return };
        let path = self.found.absolute(path);
        self.found.assignments.retain(|name, _| name == KEY || !name.starts_with("ETCD_"));
        let Some(text) = self.open(&path) else { return };
        self.read_yaml(&path, text);
    }

    pub(super) fn read_yaml(&mut self, path: &str, text: &str) {
        if let Some(document) = yaml::parse(path, text).unwrap_or_default().first() {
            self.read_mapping(path, text, document, "");
        }
    }

    fn read_mapping(&mut self, path: &str, text: &str, mapping: &Node, prefix: &str) {
        for (key, node) in mapping.mapping("").unwrap_or_default() {
            let name = match key.as_str().unwrap_or_default() {
                "client-transport-security" => {
                    self.read_mapping(path, text, node, "");
                    continue;
                }
                "peer-transport-security" => {
                    self.read_mapping(path, text, node, "peer-");
                    continue;
                }
                name @ ("allowed-cn" | "allowed-hostname") => {
                    format!("{}cert-{name}", if prefix.is_empty() { "client-" } else { prefix })
                }
                name => format!("{prefix}{name}"),
            };
            let Some(start) = offset(text, key) else { continue };
            let Some(span) = syntax::yaml_value(text, start) else { continue };
            let line = syntax::line_start(text, start);
            let end = text[span.end..].find('\n').map_or(text.len(), |at| span.end + at + 1);
            let assignment = Assignment {
                value: Some(plain(node)),
                file: path.to_owned(),
                syntax: Syntax::Yaml,
                span,
                whole: line..end,
                insert_at: start,
            };
            self.found.assignments.insert(variable_of_flag(&name), assignment);
        }
    }
}

impl Reading {
    /// Resolves a relative path against the unit's working directory, as etcd does.
    pub(super) fn absolute(&self, path: &str) -> String {
        if path.starts_with('/') {
            return path.to_owned();
        }
        format!("{}/{}", self.working_directory, path.trim_start_matches("./"))
    }
}

/// Converts a flag name to its environment variable: `data-dir` to `ETCD_DATA_DIR`.
pub fn variable_of_flag(flag: &str) -> String {
    format!("ETCD_{}", flag.to_ascii_uppercase().replace('-', "_"))
}

/// Returns the byte offset of a YAML node in the text.
fn offset(text: &str, node: &Node) -> Option<usize> {
    let lines = text.split_inclusive('\n').take(node.location.line.checked_sub(1)?);
    let line = lines.map(str::len).sum::<usize>();
    let characters = text[line..].char_indices().filter(|(_, c)| *c != '\u{feff}');
    characters.map(|(at, _)| line + at).nth(node.location.column.checked_sub(1)?)
}

/// Formats a YAML value as it would be written in a flag.
fn plain(node: &Node) -> String {
    match &node.kind {
        NodeKind::Scalar(Value::Null) | NodeKind::Mapping(_) => String::new(),
        NodeKind::Sequence(items) => items.iter().map(plain).collect::<Vec<_>>().join(","),
        _ => node.key_text().trim_end().to_owned(),
    }
}

/// Returns the last `ExecStart` of a unit file or drop-in on one line, with its quotes and specifiers.
pub fn start_command(text: &str) -> Option<String> {
    let start = syntax::directives(text).into_iter().rfind(|it| it.name == "ExecStart")?;
    let lines = text[start.value].lines().map(str::trim).filter(|it| !it.starts_with(['#', ';']));
    Some(
        Vec::from_iter(lines.map(|it| it.strip_suffix('\\').unwrap_or(it)))
            .join(" ")
            .trim()
            .to_owned(),
    )
}
