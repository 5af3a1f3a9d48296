//! Holds a host's units, processes and files as the probe has read them, and looks up flags and settings in them.

use super::located::{Located, Origin};
use crate::kube::adapt::file_name;
use crate::kube::interface::Interface;
use crate::kube::kubeconfig;
use crate::kube::last_ran::flags;
use crate::kube::manifest::PodManifest;
use crate::syntax::{self, file_value, inside_quotes};
use indexmap::{IndexMap, IndexSet};
use serde_json::Value;

/// The raw results of the probe. They may hold secrets, so there is no `Debug`.
pub struct Sources {
    pub hostname: String,
    pub interfaces: Vec<Interface>,
    /// The lines of `systemctl show` for each loaded unit, by name without `.service`.
    pub units: IndexMap<String, Vec<String>>,
    /// The command line of the API server and of each unit's main process, by the name of the process.
    pub processes: IndexMap<String, Vec<String>>,
    /// The text of each file by path.
    pub files: IndexMap<String, String>,
    /// The lines without secrets of each kubeconfig, by path.
    pub kubeconfigs: IndexMap<String, String>,
    /// Parses and redacts a manifest, given its path and text.
    pub manifest: fn(&str, &str) -> PodManifest,
}

/// The paths that a layout depends on. Each may have one `*` in its file name.
#[derive(Debug, Default)]
pub struct Needed {
    pub files: IndexSet<String>,
    pub kubeconfigs: IndexSet<String>,
}

/// How a binary is started: as configured, and then as it runs.
#[derive(Default)]
pub(super) struct Command {
    pub(super) binary: Option<Located>,
    pub(super) flags: Vec<(String, Located)>,
    /// The unit's own `PATH`.
    pub(super) path: String,
}

impl Command {
    /// Returns the values of a flag, the effective one last.
    pub(super) fn flag(&self, name: &str) -> Vec<Located> {
        self.flags.iter().filter(|(flag, _)| flag == name).map(|(_, value)| value.clone()).collect()
    }

    pub(super) fn add(&mut self, flags: IndexMap<String, String>, origin: Origin, source: &str) {
        self.flags.extend(
            flags.into_iter().map(|(name, value)| (name, Located::new(value, origin, source))),
        );
    }
}

/// Parsed configuration files with their paths. A later one overrides an earlier one.
#[derive(Default)]
pub(super) struct Documents(pub(super) Vec<(String, Value)>);

impl Documents {
    /// Returns the values at a JSON pointer, the effective one last. A list is joined with colons.
    pub(super) fn get(&self, pointer: &str) -> Vec<Located> {
        let value = |(path, document): &(String, Value)| {
            let text = match document.pointer(pointer)? {
                Value::String(text) => text.clone(),
                value @ (Value::Bool(_) | Value::Number(_)) => value.to_string(),
                Value::Array(items) => {
                    items.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(":")
                }
                _ => return None,
            };
            Some(Located::new(text, Origin::File, path))
        };
        self.0.iter().filter_map(value).collect()
    }
}

/// Looks things up in [`Sources`], and records which files were asked for.
pub(super) struct Reader<'a> {
    pub(super) sources: &'a Sources,
    pub(super) needed: Needed,
}

impl<'a> Reader<'a> {
    pub(super) fn new(sources: &'a Sources) -> Self {
        Self { sources, needed: Needed::default() }
    }

    /// Returns the path and text of each file that matches a pattern, sorted by path.
    pub(super) fn files(&mut self, pattern: &str) -> Vec<(&'a String, &'a String)> {
        let matches = |path: &str| match pattern.split_once('*') {
            Some((start, end)) => path
                .strip_prefix(start)
                .is_some_and(|rest| rest.ends_with(end) && !rest.contains('/')),
            None => path == pattern,
        };
        self.needed.files.extend(pattern.starts_with('/').then(|| pattern.to_owned()));
        let mut found: Vec<_> =
            self.sources.files.iter().filter(|(path, _)| matches(path)).collect();
        found.sort();
        found
    }

    /// Parses the files that match a pattern as [`documents`].
    pub(super) fn yaml(&mut self, pattern: &str) -> Documents {
        let of_file = |(path, text): (&'a String, &String)| {
            documents(text).into_iter().map(move |it| (path.clone(), it))
        };
        Documents(self.files(pattern).into_iter().flat_map(of_file).collect())
    }

    /// Returns the values of a public field of a kubeconfig; `None` if the file does not exist.
    pub(super) fn kubeconfig(&mut self, path: &str, field: &str) -> Option<Vec<&'a str>> {
        self.needed.kubeconfigs.insert(path.to_owned());
        Some(kubeconfig::values(self.sources.kubeconfigs.get(path)?, field))
    }

    pub(super) fn property(
        &self,
        unit: &str,
        name: &'static str,
    ) -> impl Iterator<Item = &'a str> + use<'a> {
        let lines = self.sources.units.get(unit).into_iter().flatten();
        lines.filter_map(move |line| line.strip_prefix(name)?.strip_prefix('='))
    }

    /// Returns the command with which `unit` starts the binary `name`.
    pub(super) fn command(&self, unit: &str, name: &str) -> Command {
        let source = format!("{unit}.service");
        // Old versions of systemd have the singular.
        let files =
            self.property(unit, "EnvironmentFiles").chain(self.property(unit, "EnvironmentFile"));
        let files = files.filter_map(|it| self.sources.files.get_key_value(it.split(" (").next()?));
        let variables = unit_variables(
            &source,
            self.property(unit, "Environment").next().unwrap_or_default(),
            files,
        );
        let start = self.property(unit, "ExecStart").last().unwrap_or_default();
        let line =
            start.split(" ; ").find_map(|part| part.strip_prefix("argv[]=")).unwrap_or_default();
        let binary = line.split(' ').find(|word| word.starts_with('/') && file_name(word) == name);
        let mut command = Command {
            binary: binary.map(|path| Located::new(path, Origin::File, &source)),
            path: variables.get("PATH").map_or_default(|it| it.value.clone()),
            flags: Vec::new(),
        };
        let mut expanded = line.to_owned();
        for (name, variable) in &variables {
            expanded = expanded.replace(&format!("${{{name}}}"), variable);
        }
        let value = |word: &str| variables.get(word.strip_prefix('$')?).map(|it| &**it);
        // A wrapper script is not run here. It is assumed to pass on the flags in all variables.
        let passed = variables.values().filter(|_| binary.is_none()).map(|it| &**it);
        let parts = passed.chain(expanded.split(' ').map(|word| value(word).unwrap_or(word)));
        for (flag, value) in
            flags(parts.flat_map(str::split_whitespace).map(|word| word.trim_matches(['"', '\''])))
        {
            let value = value.trim_matches(['"', '\'']);
            let from = variables
                .values()
                .rfind(|it| it.contains(&format!("--{flag}")) && it.contains(value));
            command.flags.push((
                flag,
                Located::new(value, Origin::File, from.map_or(&source, |it| &it.source)),
            ));
        }
        self.add_process(&mut command, name);
        command
    }

    /// Adds the binary and the flags of a process, if it runs.
    pub(super) fn add_process(&self, command: &mut Command, name: &str) {
        let Some(words) = self.sources.processes.get(name) else { return };
        let source = format!("the running {name}");
        if let Some(path) =
            words.first().filter(|path| path.starts_with('/') && command.binary.is_none())
        {
            command.binary = Some(Located::new(path, Origin::Process, &source));
        }
        command.add(flags(words.iter().map(String::as_str)), Origin::Process, &source);
    }
}

/// Parses a text as YAML or JSON. Of a damaged one, the intact lines count.
pub fn documents(text: &str) -> Vec<Value> {
    let parse = |text| rrecover_base::yaml::parse("", text);
    let by_line = |_| text.lines().flat_map(parse).flatten().collect();
    parse(text).unwrap_or_else(by_line).iter().map(rrecover_base::yaml::Node::value).collect()
}

/// Returns the variables of a loaded `unit`: its `Environment`, as `systemctl show` prints it, and then its environment
/// `files`, each with its path.
pub fn unit_variables<'a>(
    unit: &str,
    shown: &str,
    files: impl Iterator<Item = (&'a String, &'a String)>,
) -> IndexMap<String, Located> {
    let mut all: IndexMap<String, Located> = IndexMap::new();
    for word in syntax::quoted_words(shown, &(0..shown.len())) {
        let word = &shown[inside_quotes(shown, &word)];
        if let Some((name, value)) = word.split_once('=').filter(|_| !word.starts_with('-')) {
            all.insert(name.to_owned(), Located::new(value, Origin::File, unit));
        } else if let Some((_, last)) = all.last_mut() {
            // Old versions of systemd do not quote a value with spaces.
            last.value = format!("{last} {word}");
        }
    }
    for (path, text) in files {
        for pair in syntax::environment(text) {
            all.insert(
                pair.name.to_owned(),
                Located::new(file_value(text, &pair), Origin::File, path),
            );
        }
    }
    all
}
